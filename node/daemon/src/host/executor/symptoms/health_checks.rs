//! Sends requests to the services that have a health check.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use http_body_util::Empty;
use hyper::body::Bytes;
use hyper::{Request, header};
use hyper_util::rt::TokioIo;
use lockstep_consensus::names;
use lockstep_model::checks::Verdict;
use lockstep_model::cluster::base_name;
use lockstep_model::executor::{Executor, Input};
use lockstep_model::orders::{NEVER_ANSWERED, OrderKey};
use lockstep_model::watching::{HealthCheck, Target};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};

use super::host_addresses::HostAddresses;
use super::{Settings, Symptom};
use crate::host::executor::warnings::{Topic, Warning, Warnings};

#[derive(Default)]
pub(super) struct HealthChecks {
    /// The checks that are under way, by resource. Each belongs to one order of a monitor.
    running: BTreeMap<String, (OrderKey, HealthCheck, JoinSet<()>)>,
    /// The addresses of the hosts that checks name. They outlast the restart of a service.
    hosts: BTreeMap<String, HostAddresses>,
    /// The resources whose checks have to begin again.
    restarted: BTreeSet<String>,
}

impl HealthChecks {
    /// Checks exactly those services that run and have a check. Returns the inputs that withdraw earlier results.
    pub(super) fn follow(
        &mut self,
        core: &Executor,
        settings: &Settings,
        symptoms: &mpsc::Sender<Symptom>,
        warnings: &Warnings,
    ) -> Vec<Input> {
        let restarted = std::mem::take(&mut self.restarted);
        if self.running.is_empty() && settings.is_empty() {
            return Vec::new();
        }
        let mut earlier = std::mem::take(&mut self.running);
        let mut replaced = Vec::new();
        for (resource, order) in core.running_services() {
            let check = settings.get(base_name(resource)).and_then(|it| it.check.as_ref());
            let Some(check) = check else { continue };
            let entry = match earlier.remove(resource) {
                Some(entry)
                    if (entry.0, &entry.1) == (order, check) && !restarted.contains(resource) =>
                {
                    entry
                }
                other => {
                    replaced.extend(other.map(|_| resource.to_owned()));
                    let host = self.addresses_of(&check.target.host, settings);
                    let warning = |topic| Warning::new(warnings, resource, topic);
                    let look_up = async |name: String| names::look_up_aside(&name).await;
                    let mut tasks = JoinSet::new();
                    tasks.spawn(host.clone().keep_current(look_up, warning(Topic::Name)));
                    let (resource, warm_up) = (resource.to_owned(), warning(Topic::WarmUp));
                    tasks.spawn(repeat(
                        resource,
                        order,
                        check.clone(),
                        host,
                        symptoms.clone(),
                        warm_up,
                    ));
                    (order, check.clone(), tasks)
                }
            };
            self.running.insert(resource.to_owned(), entry);
        }
        let ended = earlier.into_keys().chain(replaced);
        ended.map(|resource| Input::Checked { resource, failure: None }).collect()
    }

    /// Gives a service another warm-up, because it was stopped or restarted by hand.
    pub(super) fn begin_again(&mut self, resource: &str) {
        self.restarted.insert(resource.to_owned());
    }

    /// The addresses of a host. Those of hosts that no check names any more are forgotten.
    fn addresses_of(&mut self, host: &str, settings: &Settings) -> HostAddresses {
        if !self.hosts.contains_key(host) {
            let checks = || settings.values().filter_map(|it| it.check.as_ref());
            self.hosts.retain(|known, _| checks().any(|check| check.target.host == *known));
        }
        self.hosts.entry(host.to_owned()).or_insert_with(|| HostAddresses::new(host)).clone()
    }

    /// Whether a result is about the present run of a service.
    pub(super) fn is_current(&self, resource: &str, order: OrderKey) -> bool {
        self.running.get(resource).is_some_and(|entry| entry.0 == order)
    }
}

/// Reports each change between passing and failing. Without an address, the service is not checked.
async fn repeat(
    resource: String,
    order: OrderKey,
    check: HealthCheck,
    host: HostAddresses,
    symptoms: mpsc::Sender<Symptom>,
    warm_up: Warning,
) {
    host.get().await;
    let warm_at = Instant::now() + Duration::from_millis(check.warm_up_ms);
    let mut warm_up = Some(warm_up);
    let mut ticks = interval(Duration::from_millis(check.interval_ms.max(1)));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let (mut failures, mut excused) = (0_u32, 0_u32);
    let mut working = None;
    loop {
        ticks.tick().await;
        let limit = Duration::from_millis(check.timeout_ms);
        let answer = timeout(limit, ask(&check.target, host.get().await, &mut working)).await;
        let answer = answer.unwrap_or_else(|_| Err(format!("no answer within {limit:?}")));
        let answer =
            answer.map_err(|why| format!("its health check at {} fails: {why}", check.target));
        if working.is_none() {
            host.doubt();
        }
        let failure = match (answer, &warm_up) {
            (Ok(()), _) => {
                warm_up = None;
                if std::mem::take(&mut failures) < check.failures {
                    continue;
                }
                None
            }
            (Err(why), Some(warm_up)) if Instant::now() < warm_at => {
                excused = excused.saturating_add(1);
                if excused == check.failures {
                    warm_up.raise(Verdict::WarmsUp { why });
                }
                continue;
            }
            (Err(why), _) => {
                failures = failures.saturating_add(1);
                if failures < check.failures {
                    continue;
                }
                let has_answered = warm_up.take().is_none();
                Some(if has_answered { why } else { format!("{NEVER_ANSWERED}: {why}") })
            }
        };
        if symptoms
            .send(Symptom::Checked { resource: resource.clone(), order, failure })
            .await
            .is_err()
        {
            return;
        }
    }
}

/// Connects to the first address that accepts, beginning with the one that has worked last.
async fn connect(
    mut addresses: Vec<IpAddr>,
    port: u16,
    working: &mut Option<IpAddr>,
) -> io::Result<TcpStream> {
    let last = working.take();
    addresses.sort_by_key(|address| Some(*address) != last);
    let mut failure = None;
    for address in addresses {
        match names::connect(SocketAddr::new(address, port)).await {
            Ok(stream) => {
                *working = Some(address);
                return Ok(stream);
            }
            Err(error) => failure = failure.or(Some(error)),
        }
    }
    Err(failure.unwrap_or_else(|| io::ErrorKind::AddrNotAvailable.into()))
}

/// Connects, and for HTTP expects a success or a redirection.
async fn ask(
    target: &Target,
    addresses: Vec<IpAddr>,
    working: &mut Option<IpAddr>,
) -> Result<(), String> {
    let stream = connect(addresses, target.port, working).await;
    let stream = TokioIo::new(stream.map_err(|error| error.to_string())?);
    let Some(path) = &target.path else { return Ok(()) };
    let request = Request::get(path)
        .header(header::HOST, target.to_string())
        .header(header::USER_AGENT, "lockstep-health-check")
        .header(header::CONNECTION, "close")
        .body(Empty::<Bytes>::new())
        .map_err(|error| error.to_string())?;
    let exchange = async {
        let (mut sender, connection) = hyper::client::conn::http1::handshake(stream).await?;
        // It ends with this request.
        let _connection = JoinSet::from_iter([connection]);
        sender.send_request(request).await.map(|response| response.status())
    };
    match exchange.await {
        Ok(status) if status.is_success() || status.is_redirection() => Ok(()),
        Ok(status) => {
            Err(format!("it answers {status} for {}", path.split('?').next().unwrap_or(path)))
        }
        Err(error) => Err(error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn only_failures_in_a_row_count_and_none_before_the_first_answer() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let target = format!("http://{}/up", listener.local_addr().unwrap()).parse().unwrap();
        let hour_ms = 3_600_000;
        let check = HealthCheck {
            target,
            interval_ms: 1,
            timeout_ms: hour_ms,
            failures: 2,
            warm_up_ms: hour_ms,
        };
        let (send, mut symptoms) = mpsc::channel(8);
        let order = OrderKey { transition: 1, action: 1 };
        let (host, warnings) = (HostAddresses::new("localhost"), Warnings::default());
        let warm_up = Warning::new(&warnings, "web", Topic::WarmUp);
        let _task = JoinSet::from_iter([repeat("web".into(), order, check, host, send, warm_up)]);
        for (at, status) in [503, 503, 200, 500, 302, 500, 404, 200].into_iter().enumerate() {
            let (mut stream, _) = listener.accept().await.unwrap();
            assert_eq!(warnings.borrow().is_empty(), at != 2, "before request {at}");
            let mut request = [0; 7];
            stream.read_exact(&mut request).await.unwrap();
            assert_eq!(&request, b"GET /up");
            let answer = format!("HTTP/1.1 {status} X\r\ncontent-length: 0\r\n\r\n");
            stream.write_all(answer.as_bytes()).await.unwrap();
            let _ = stream.read_to_end(&mut Vec::new()).await;
        }
        let mut next = async || match symptoms.recv().await {
            Some(Symptom::Checked { failure, .. }) => failure,
            other => panic!("{other:?}"),
        };
        assert!(next().await.unwrap().ends_with("it answers 404 Not Found for /up"));
        assert_eq!(next().await, None);
    }
}
