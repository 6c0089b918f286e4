//! Sends requests to the services that have a health check.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use http_body_util::Empty;
use hyper::body::Bytes;
use hyper::{Request, header};
use hyper_util::rt::TokioIo;
use lockstep_model::cluster::base_name;
use lockstep_model::executor::{Executor, Input};
use lockstep_model::orders::{NEVER_ANSWERED, OrderKey};
use lockstep_model::watching::{HealthCheck, Target};
use tokio::net::TcpStream;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};

use super::{Settings, Symptom};

/// The services that keep failing their checks during their warm-up, each with the reason.
pub(in crate::host::executor) type WarmUps = watch::Sender<BTreeMap<String, String>>;

#[derive(Default)]
pub(super) struct HealthChecks {
    /// The checks that are under way, by resource. Each belongs to one order of a monitor.
    running: BTreeMap<String, (OrderKey, HealthCheck, JoinSet<()>)>,
    pub(super) warm_ups: WarmUps,
}

/// The entry of a service among the warm-ups. It ends with this value.
struct WarmUp {
    resource: String,
    until: Instant,
    all: WarmUps,
}

impl WarmUp {
    fn fails(&self, why: String) {
        self.all.send_modify(|all| drop(all.insert(self.resource.clone(), why)));
    }
}

impl Drop for WarmUp {
    fn drop(&mut self) {
        self.all.send_if_modified(|all| all.remove(&self.resource).is_some());
    }
}

impl HealthChecks {
    /// Checks exactly those services that run and have a check. Returns the inputs that withdraw earlier results.
    pub(super) fn follow(
        &mut self,
        core: &Executor,
        settings: &Settings,
        symptoms: &mpsc::Sender<Symptom>,
    ) -> Vec<Input> {
        if self.running.is_empty() && settings.is_empty() {
            return Vec::new();
        }
        let mut earlier = std::mem::take(&mut self.running);
        let mut replaced = Vec::new();
        for (resource, order) in core.running_services() {
            let check = settings.get(base_name(resource)).and_then(|it| it.check.as_ref());
            let Some(check) = check else { continue };
            let entry = match earlier.remove(resource) {
                Some(entry) if (entry.0, &entry.1) == (order, check) => entry,
                other => {
                    replaced.extend(other.map(|_| resource.to_owned()));
                    let (symptoms, warm_ups) = (symptoms.clone(), self.warm_ups.clone());
                    let task =
                        repeat(resource.to_owned(), order, check.clone(), symptoms, warm_ups);
                    (order, check.clone(), JoinSet::from_iter([task]))
                }
            };
            self.running.insert(resource.to_owned(), entry);
        }
        let ended = earlier.into_keys().chain(replaced);
        ended.map(|resource| Input::Checked { resource, failure: None }).collect()
    }

    /// Whether a result is about the present run of a service.
    pub(super) fn is_current(&self, resource: &str, order: OrderKey) -> bool {
        self.running.get(resource).is_some_and(|entry| entry.0 == order)
    }
}

/// Reports each change between passing and failing.
async fn repeat(
    resource: String,
    order: OrderKey,
    check: HealthCheck,
    symptoms: mpsc::Sender<Symptom>,
    warm_ups: WarmUps,
) {
    let until = Instant::now() + Duration::from_millis(check.warm_up_ms);
    let mut warm_up = Some(WarmUp { resource: resource.clone(), until, all: warm_ups });
    let mut ticks = interval(Duration::from_millis(check.interval_ms.max(1)));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let (mut failures, mut excused) = (0_u32, 0_u32);
    let mut address = None;
    loop {
        ticks.tick().await;
        let limit = Duration::from_millis(check.timeout_ms);
        let answer = timeout(limit, ask(&check.target, &mut address)).await;
        let answer = answer.unwrap_or_else(|_| Err(format!("no answer within {limit:?}")));
        let answer =
            answer.map_err(|why| format!("its health check at {} fails: {why}", check.target));
        let failure = match (answer, &warm_up) {
            (Ok(()), _) => {
                warm_up = None;
                if std::mem::take(&mut failures) < check.failures {
                    continue;
                }
                None
            }
            (Err(why), Some(warm_up)) if Instant::now() < warm_up.until => {
                excused = excused.saturating_add(1);
                if excused == check.failures {
                    warm_up.fails(why);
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

/// Connects to the address that has worked last, if it still does. A name server that fails must not fail the service.
async fn connect(target: &Target, known: &mut Option<SocketAddr>) -> std::io::Result<TcpStream> {
    let again = match known.take() {
        Some(address) => TcpStream::connect(address).await.ok(),
        None => None,
    };
    let stream = match again {
        Some(stream) => stream,
        None => TcpStream::connect((target.host.as_str(), target.port)).await?,
    };
    *known = stream.peer_addr().ok();
    Ok(stream)
}

/// Connects, and for HTTP expects a success or a redirection.
async fn ask(target: &Target, address: &mut Option<SocketAddr>) -> Result<(), String> {
    let stream = TokioIo::new(connect(target, address).await.map_err(|error| error.to_string())?);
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
        let warm_ups = WarmUps::default();
        let _task =
            JoinSet::from_iter([repeat("web".into(), order, check, send, warm_ups.clone())]);
        for (at, status) in [503, 503, 200, 500, 302, 500, 404, 200].into_iter().enumerate() {
            let (mut stream, _) = listener.accept().await.unwrap();
            assert_eq!(warm_ups.borrow().contains_key("web"), at == 2, "before request {at}");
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
