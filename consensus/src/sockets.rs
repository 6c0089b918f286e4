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

/// The timer by which data is sent again.
const REPEATS_DATA: u8 = 1;
/// The timer by which a system that takes nothing is asked whether it does again.
const PROBES_WINDOW: u8 = 4;

/// The socket with the first address that is connected to the second. `None` if there is no answer,
/// or none about it.
pub fn find((near, far): (SocketAddr, SocketAddr)) -> Option<Socket> {
    let socket = socket_with(
        AddressFamily::NETLINK,
        SocketType::DGRAM,
        SocketFlags::CLOEXEC,
        Some(netlink::SOCK_DIAG),
    );
    let socket = socket.ok()?;
    send(&socket, &question((near, far)), SendFlags::empty()).ok()?;
    let mut answer = [0; 512];
    // The kernel has answered when the question is sent.
    let (_, length) = recv(&socket, &mut answer, RecvFlags::DONTWAIT).ok()?;
    read(answer.get(..length)?)
}

/// `nlmsghdr` and `inet_diag_req_v2`.
fn question((near, far): (SocketAddr, SocketAddr)) -> Vec<u8> {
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
    // No extensions.
    bytes.extend([0; 2]);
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
    let kind = u16::from_ne_bytes(answer.get(4..6)?.try_into().ok()?);
    let word = |at: usize| {
        let bytes = answer.get(at..at + 4)?;
        Some(u32::from_ne_bytes(bytes.try_into().ok()?))
    };
    // An error, as for a socket that is not there, has another kind.
    (kind == BY_FAMILY).then_some(())?;
    let is_unanswered = match (*answer.get(TIMER_AT)?, *answer.get(TIMER_AT + 1)?) {
        (REPEATS_DATA, times) => times > 0,
        // The last one may just be under way, and one may have been lost.
        (PROBES_WINDOW, times) => times > 2,
        _ => false,
    };
    Some(Socket { uid: word(UID_AT)?, inode: word(UID_AT + 4)?, is_unanswered })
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
    fn an_answer_about_nothing_is_not_read() {
        for answer in [&[][..], &[0; 5], &[0; 400]] {
            assert_eq!(read(answer), None);
        }
    }
}
