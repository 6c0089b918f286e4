use axum::routing::post;
use lockstep_consensus::names;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use super::*;

const REQUEST: &[u8] = b"POST / HTTP/1.1\r\nHost: here\r\nContent-Length: 2\r\n\r\nhi";

/// Serves one page; returns a way to connect to it.
async fn served(max_connections: usize) -> impl AsyncFn() -> TcpStream {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("it is bound");
    let routes = Router::new().route("/", post(async |body: String| body));
    tokio::spawn(serve(listener, max_connections, Handle::current(), routes, |stream, _| async {
        Some(Admitted::over_tcp(stream, ()))
    }));
    async move || names::connect(address).await.expect("it listens")
}

async fn ask(connection: &mut TcpStream) -> Option<String> {
    connection.write_all(REQUEST).await.ok()?;
    let mut answer = vec![0; 1_000];
    let length = connection.read(&mut answer).await.ok().filter(|length| *length > 0)?;
    answer.truncate(length);
    String::from_utf8(answer).ok()
}

#[tokio::test]
async fn clients_are_answered_while_others_leave_connections_open() {
    let connect = served(4).await;
    let mut idle = Vec::new();
    for _ in 0..20 {
        idle.push(connect().await);
    }
    let mut connection = connect().await;
    for _ in 0..2 {
        let answer = ask(&mut connection).await.expect("it is answered");
        assert!(answer.starts_with("HTTP/1.1 200") && answer.ends_with("hi"), "{answer}");
    }
    let mut byte = [0; 1];
    let closed = idle[0].read(&mut byte).await;
    assert!(!matches!(closed, Ok(1..)), "the oldest was closed");
}

/// In virtual time.
#[tokio::test(start_paused = true)]
async fn a_silent_connection_is_closed_wherever_its_request_ends() {
    let connect = served(4).await;
    for sent in [0, 10, REQUEST.len() - 1] {
        let mut connection = connect().await;
        connection.write_all(&REQUEST[..sent]).await.expect("it is connected");
        let began = Instant::now();
        let mut rest = Vec::new();
        // It may be reset instead of closed.
        let _ = connection.read_to_end(&mut rest).await;
        assert!(began.elapsed() < MAX_SILENCE * 3, "{sent} bytes were sent");
        let answer = String::from_utf8_lossy(&rest);
        assert!(!answer.starts_with("HTTP/1.1 200"), "{answer}");
    }
}
