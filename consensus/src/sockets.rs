//! Queries the kernel about a TCP socket (`sock_diag(7)`), in microseconds.

use std::net::{IpAddr, SocketAddr};

use rustix::net::{
    AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, netlink, recv, send, socket_with,
};

/// What the kernel says of a socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Socket {
    /// The user who made it.
    pub uid: u32,
    /// 0 if no process has the socket any more; then the user says nothing.
    pub inode: u32,
    /// Whether the other system leaves what it was sent unanswered. One that answers and takes
    /// nothing, because its process does not read, is not silent.
    pub is_unanswered: bool,
}

/// The numbers of a socket's packets with data, since it was opened.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Packets {
    pub sent: u32,
    /// Those that were repeated, and did not arrive twice. So the packets for a machine that pauses do not count.
    pub lost: u32,
}

/// `SOCK_DIAG_BY_FAMILY` of the kernel's headers.
const BY_FAMILY: u16 = 20;
/// `NLM_F_REQUEST` of the kernel's headers.
const REQUEST: u16 = 1;
const HEADER_BYTES: usize = 16;
/// The size of `inet_diag_sockid`.
const SOCKET_BYTES: usize = 48;
/// The size of `inet_diag_req_v2`.
const QUESTION_BYTES: usize = 8 + SOCKET_BYTES;
/// The offset of the timer that runs in `inet_diag_msg`; the number of its repetitions comes next.
const TIMER_AT: usize = HEADER_BYTES + 2;
/// The offset of the user in `inet_diag_msg`; the inode comes next.
const UID_AT: usize = HEADER_BYTES + 4 + SOCKET_BYTES + 12;

/// The offset of the attributes that follow `inet_diag_msg`.
const ATTRIBUTES_AT: usize = UID_AT + 8;
/// `INET_DIAG_INFO`: the attribute with `tcp_info`.
const INFO: u16 = 2;
/// The offsets of `tcpi_total_retrans`, `tcpi_data_segs_out` and `tcpi_dsack_dups` in it.
const REPEATED_AT: usize = 100;
const SENT_AT: usize = 156;
const DOUBLED_AT: usize = 216;

/// The timer by which data is sent again.
const REPEATS_DATA: u8 = 1;
/// The timer by which a system that takes nothing is asked whether it does again.
const PROBES_WINDOW: u8 = 4;

/// The socket with the first address that is connected to the second. `None` if there is no answer,
/// or none about it.
pub fn find(ends: (SocketAddr, SocketAddr)) -> Option<Socket> {
    ask(&question(ends, 0), read)
}

/// The packets of that socket. `None` also while they are unanswered, because their fate is open.
pub fn packets(ends: (SocketAddr, SocketAddr)) -> Option<Packets> {
    ask(&question(ends, 1 << (INFO - 1)), read_packets)
}

fn ask<T>(question: &[u8], read: fn(&[u8]) -> Option<T>) -> Option<T> {
    let socket = socket_with(
        AddressFamily::NETLINK,
        SocketType::DGRAM,
        SocketFlags::CLOEXEC,
        Some(netlink::SOCK_DIAG),
    );
    let socket = socket.ok()?;
    send(&socket, question, SendFlags::empty()).ok()?;
    let mut answer = [0; 1024];
    // The kernel has answered when the question is sent.
    let (_, length) = recv(&socket, &mut answer, RecvFlags::DONTWAIT).ok()?;
    read(answer.get(..length)?)
}

/// `nlmsghdr` and `inet_diag_req_v2`.
fn question((near, far): (SocketAddr, SocketAddr), extensions: u8) -> Vec<u8> {
    let [near_ip, far_ip] = [near, far].map(|end| end.ip().to_canonical());
    let family = match near_ip {
        IpAddr::V4(_) => AddressFamily::INET,
        IpAddr::V6(_) => AddressFamily::INET6,
    };
    let length = u32::try_from(HEADER_BYTES + QUESTION_BYTES).unwrap_or(0);
    let mut bytes = Vec::with_capacity(HEADER_BYTES + QUESTION_BYTES);
    bytes.extend(length.to_ne_bytes());
    bytes.extend(BY_FAMILY.to_ne_bytes());
    bytes.extend(REQUEST.to_ne_bytes());
    // Sequence and port: there is one question.
    bytes.extend([0; 8]);
    let tcp = rustix::net::ipproto::TCP.as_raw().get();
    bytes.push(family.as_raw() as u8);
    bytes.push(tcp as u8);
    bytes.extend([extensions, 0]);
    let any_state = u32::MAX;
    bytes.extend(any_state.to_ne_bytes());
    for end in [near, far] {
        bytes.extend(end.port().to_be_bytes());
    }
    for ip in [near_ip, far_ip] {
        let mut words = [0; 16];
        match ip {
            IpAddr::V4(ip) => words[..4].copy_from_slice(&ip.octets()),
            IpAddr::V6(ip) => words = ip.octets(),
        }
        bytes.extend(words);
    }
    // Any interface, and no cookie.
    bytes.extend([0; 4]);
    bytes.extend([0xFF; 8]);
    bytes
}

/// Reads `nlmsghdr` and `inet_diag_msg`.
fn read(answer: &[u8]) -> Option<Socket> {
    // An error, as for a socket that is not there, has another kind.
    (half_word(answer, 4)? == BY_FAMILY).then_some(())?;
    let is_unanswered = match (*answer.get(TIMER_AT)?, *answer.get(TIMER_AT + 1)?) {
        (REPEATS_DATA, times) => times > 0,
        // The last one may just be under way, and one may have been lost.
        (PROBES_WINDOW, times) => times > 2,
        _ => false,
    };
    Some(Socket { uid: word(answer, UID_AT)?, inode: word(answer, UID_AT + 4)?, is_unanswered })
}

fn read_packets(answer: &[u8]) -> Option<Packets> {
    read(answer).filter(|socket| !socket.is_unanswered)?;
    let mut rest = answer.get(ATTRIBUTES_AT..)?;
    // Each attribute begins with its length and its kind.
    while half_word(rest, 2)? != INFO {
        rest = rest.get(usize::from(half_word(rest, 0)?).max(1).next_multiple_of(4)..)?;
    }
    let info = rest.get(4..usize::from(half_word(rest, 0)?))?;
    let lost = word(info, REPEATED_AT)?.saturating_sub(word(info, DOUBLED_AT)?);
    Some(Packets { sent: word(info, SENT_AT)?, lost })
}

fn half_word(bytes: &[u8], at: usize) -> Option<u16> {
    Some(u16::from_ne_bytes(*bytes.get(at..)?.first_chunk()?))
}

fn word(bytes: &[u8], at: usize) -> Option<u32> {
    Some(u32::from_ne_bytes(*bytes.get(at..)?.first_chunk()?))
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn a_system_that_takes_nothing_is_not_silent() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let address = listener.local_addr().expect("it is bound");
        let mut near = TcpStream::connect(address).expect("it listens");
        let _far = listener.accept().expect("it is connected");
        near.set_nonblocking(true).expect("it is open");
        while near.write(&[1; 1 << 20]).is_ok() {}
        let Some(found) = find((near.local_addr().expect("it is open"), address)) else {
            std::io::Write::write_all(
                &mut std::io::stdout(),
                b"SKIPPED: this kernel does not tell of its sockets (inet_diag)\n",
            )
            .expect("the output is open");
            return;
        };
        let own = rustix::process::geteuid().as_raw();
        assert_eq!((found.uid, found.is_unanswered), (own, false));
        assert!(found.inode > 0);
        assert!(
            packets((near.local_addr().expect("it is open"), address))
                .is_some_and(|it| it.sent > 0)
        );
    }

    #[test]
    fn repeated_data_is_unanswered() {
        let mut answer = vec![0; 200];
        answer[4..6].copy_from_slice(&BY_FAMILY.to_ne_bytes());
        for (timer, times, is_unanswered) in
            [(0, 9, false), (1, 0, false), (1, 1, true), (2, 9, false), (4, 1, false), (4, 3, true)]
        {
            answer[TIMER_AT..TIMER_AT + 2].copy_from_slice(&[timer, times]);
            let found = read(&answer).expect("it is an answer");
            assert_eq!(found.is_unanswered, is_unanswered, "timer {timer}, {times} times");
        }
    }

    #[test]
    fn a_packet_that_arrived_twice_was_not_lost() {
        let mut answer = vec![0; ATTRIBUTES_AT];
        answer[4..6].copy_from_slice(&BY_FAMILY.to_ne_bytes());
        let mut info = [0; 232];
        for (at, number) in [(SENT_AT, 50_u32), (REPEATED_AT, 7), (DOUBLED_AT, 2)] {
            info[at..at + 4].copy_from_slice(&number.to_ne_bytes());
        }
        answer.extend([5, 8, 0, 0, 236, INFO].map(u16::to_ne_bytes).concat());
        answer.extend(info);
        assert_eq!(read_packets(&answer), Some(Packets { sent: 50, lost: 5 }));
        assert!((0..answer.len()).all(|end| read_packets(&answer[..end]).is_none()));
    }

    #[test]
    fn an_answer_about_nothing_is_not_read() {
        for answer in [&[][..], &[0; 5], &[0; 400]] {
            assert_eq!(read(answer), None);
        }
    }
}
