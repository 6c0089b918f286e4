//! Measures how many changes of node attributes a controller's API accepts per second.
//!
//! Three controllers and executors run as processes on this machine, with real fsync. Each client
//! has a connection to the leader's API and one change under way, like agents and monitoring.

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use lockstep_daemon::api::socket;
use lockstep_node::cli::local_cluster::{LocalCluster, cluster};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufStream};
use tokio::net::UnixStream;
use tokio::time::Instant;

use super::{Figure, median};
use crate::live::observer::{Observer, Seen};
use crate::record::report::chronicle::Chronicle;

const CLIENTS: usize = 64;
/// Duration of each run.
const TIME: Duration = Duration::from_secs(5);
/// Time limit for a cluster that was just started to have nothing left to do.
const PATIENCE: Duration = Duration::from_secs(60);
/// The rate to reach.
const TARGET: f64 = 2_000.0;

/// Measures, with everything in `folder`; its disk is measured, too.
///
/// # Errors
/// If a process cannot be run, or a change is refused.
pub fn run(folder: &Path, runs: usize, tell: &dyn Fn(&str)) -> io::Result<Figure> {
    let folder = folder.join("attributes");
    std::fs::create_dir_all(&folder)?;
    let runtime = crate::base::runtime::runtime(1)?;
    runtime.block_on(async {
        let local = LocalCluster::start(&folder, &cluster::built_in()).map_err(io::Error::other)?;
        let measured = measure(&local, runs, tell).await;
        local.stop().await;
        measured
    })
}

async fn measure(local: &LocalCluster, runs: usize, tell: &dyn Fn(&str)) -> io::Result<Figure> {
    let leader = leader(local).await?;
    let mut rates = Vec::new();
    for run in 1..=runs {
        let rate = crowd(leader).await?;
        tell(&format!("run {run}: {CLIENTS} clients {rate:.0} changes per s"));
        rates.push(rate);
    }
    Ok(Figure {
        work: "attributes changed through the API, 64 clients",
        value: median(rates)?,
        unit: "per s",
        peer: None,
        target: TARGET,
    })
}

/// The API of the leader, once the cluster has done what there was to do.
async fn leader(local: &LocalCluster) -> io::Result<SocketAddr> {
    let all: Vec<usize> = (1..=local.controllers.len()).collect();
    let apis = (0..all.len()).map(|at| local.client(at));
    let observer = Observer::watch(apis, Chronicle::begin(false));
    let is_settled = |seen: &Seen| seen.check().map(|()| seen.is_settled(&all));
    observer.until(PATIENCE, is_settled).await.map_err(io::Error::other)?;
    let seen = observer.seen();
    let leader = seen.leader().filter(|_| seen.is_settled(&all));
    let leader = leader.ok_or_else(|| io::Error::other(seen.standing()))?;
    Ok(local.controllers[leader - 1].api)
}

/// Many clients at once: changes a second.
async fn crowd(leader: SocketAddr) -> io::Result<f64> {
    let begun = Instant::now();
    let tasks: Vec<_> =
        (0..CLIENTS).map(|client| tokio::spawn(change(leader, client, begun + TIME))).collect();
    let mut count = 0.0;
    for task in tasks {
        count += f64::from(task.await.map_err(io::Error::other)??);
    }
    Ok(count / begun.elapsed().as_secs_f64())
}

/// Changes an attribute of its own, again and again; returns how often.
async fn change(api: SocketAddr, client: usize, end: Instant) -> io::Result<u32> {
    let path = socket::paths(api).into_iter().find(|path| path.exists());
    let path = path.ok_or(io::ErrorKind::NotFound)?;
    let mut stream = BufStream::new(UnixStream::connect(path).await?);
    let mut count = 0;
    while Instant::now() < end {
        let body = format!(
            r#"{{"node":"n1","name":"client{client}","value":"{count}","lifetime":"reboot"}}"#
        );
        let length = body.len();
        let request = format!(
            "POST /v1/attribute HTTP/1.1\r\nhost: {api}\r\ncontent-length: {length}\r\n\r\n{body}"
        );
        stream.write_all(request.as_bytes()).await?;
        stream.flush().await?;
        read_answer(&mut stream).await?;
        count += 1;
    }
    Ok(count)
}

/// Reads a whole answer, so that the next one begins behind it.
async fn read_answer(stream: &mut BufStream<UnixStream>) -> io::Result<()> {
    let mut line = String::new();
    stream.read_line(&mut line).await?;
    if !line.starts_with("HTTP/1.1 200") {
        return Err(io::Error::other(format!("refused: {}", line.trim_end())));
    }
    let mut length = 0;
    loop {
        line.clear();
        stream.read_line(&mut line).await?;
        let Some((name, value)) = line.split_once(':') else {
            break;
        };
        if name.eq_ignore_ascii_case("content-length") {
            length = value.trim().parse().map_err(io::Error::other)?;
        }
    }
    let mut body = vec![0; length];
    stream.read_exact(&mut body).await?;
    Ok(())
}
