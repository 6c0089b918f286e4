//! Answers `corosync-qdevice-tool` and `corosync-qnetd-tool`. They send one line, and print what follows the line `OK`.

use std::io;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{UnixListener, UnixStream};

use super::QdeviceError;

/// Longest request in bytes.
const MAX_REQUEST: u64 = 1024;
/// Time limit for one request.
const TIME: Duration = Duration::from_secs(5);

/// Serves the socket of a unit, whose folder systemd makes at each start. `answer` gets the words of a request.
pub(super) async fn serve(
    unit: &str,
    answer: impl Fn(&[&str]) -> Option<String>,
) -> Result<(), QdeviceError> {
    let path = format!("/run/{unit}/{unit}.sock");
    let failed = |error| QdeviceError::Listen { place: path.clone(), error };
    let listener = UnixListener::bind(&path).map_err(failed)?;
    loop {
        let (stream, _) = listener.accept().await.map_err(failed)?;
        // The tool reports a missing answer.
        let _ = tokio::time::timeout(TIME, attend(stream, &answer)).await;
    }
}

async fn attend(
    mut stream: UnixStream,
    answer: impl Fn(&[&str]) -> Option<String>,
) -> io::Result<()> {
    let mut line = String::new();
    BufReader::new((&mut stream).take(MAX_REQUEST)).read_line(&mut line).await?;
    let words: Vec<&str> = line.split_whitespace().map(|word| word.trim_matches('"')).collect();
    let text = match answer(&words) {
        Some(text) => format!("OK\n{text}"),
        None => "Error\nLockstep only reports the status here: use systemctl\n".to_owned(),
    };
    stream.write_all(text.as_bytes()).await
}
