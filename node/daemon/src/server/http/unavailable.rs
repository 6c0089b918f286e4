//! The API of a controller that cannot answer any request yet.

use std::fmt::Debug;
use std::io;
use std::time::Duration;

use axum::Router;
use axum::http::{StatusCode, header};
use axum::serve::Listener;
use tokio::time::{sleep, timeout};

use super::server::problem;

/// Time after which a listener asks again whether refusals are due.
const RECHECK: Duration = Duration::from_millis(10);

/// Accepts connections only while `is_due`. Others stay in the kernel's queue, where the real API finds them.
struct WhileDue<L, F> {
    listener: L,
    is_due: F,
}

impl<L: Listener, F: Fn() -> bool + Send + 'static> Listener for WhileDue<L, F> {
    type Io = L::Io;
    type Addr = L::Addr;

    async fn accept(&mut self) -> (L::Io, L::Addr) {
        loop {
            if !(self.is_due)() {
                sleep(RECHECK).await;
            } else if let Ok(client) = timeout(RECHECK, Listener::accept(&mut self.listener)).await
            {
                return client;
            }
        }
    }

    fn local_addr(&self) -> io::Result<L::Addr> {
        self.listener.local_addr()
    }
}

/// Answers every request with an error, and a hint. No connection outlasts its request, so the real API can take over.
pub(crate) async fn refuse_all(
    listener: impl Listener<Addr: Debug>,
    is_due: impl Fn() -> bool + Send + 'static,
    reason: impl Fn() -> (String, Option<String>) + Clone + Send + Sync + 'static,
) -> io::Result<()> {
    let refuse = move || {
        let (text, hint) = reason();
        let answer = problem(StatusCode::SERVICE_UNAVAILABLE, text, hint.as_deref());
        std::future::ready(([(header::CONNECTION, "close")], answer))
    };
    axum::serve(WhileDue { listener, is_due }, Router::new().fallback(refuse)).await
}

#[cfg(test)]
mod tests {
    use std::os::fd::AsFd;

    use lockstep_consensus::names;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;
    use tokio::sync::mpsc;

    use super::*;

    #[tokio::test]
    async fn keeps_a_client_waiting_until_a_refusal_is_due() {
        let api = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let copy = || TcpListener::from_std(api.as_fd().try_clone_to_owned().unwrap().into());
        let reason = || ("it waits".to_owned(), None);
        let mut client = names::connect(api.local_addr().unwrap()).await.unwrap();
        client.write_all(b"GET /v1/status HTTP/1.1\r\nHost: n1\r\n\r\n").await.unwrap();

        let (ask, mut asked) = mpsc::unbounded_channel();
        let asked_twice = async {
            asked.recv().await;
            asked.recv().await;
        };
        tokio::select! {
            ended = refuse_all(copy().unwrap(), move || ask.send(()).is_err(), reason) => panic!("{ended:?}"),
            () = asked_twice => {}
        }

        let mut answer = String::new();
        tokio::select! {
            ended = refuse_all(copy().unwrap(), || true, || ("it is stuck".to_owned(), None)) => panic!("{ended:?}"),
            read = client.read_to_string(&mut answer) => read.unwrap(),
        };
        assert!(answer.starts_with("HTTP/1.1 503") && answer.contains("it is stuck"), "{answer}");
    }
}
