//! Takes one cluster through the story, and measures each step.

use std::io;
use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_daemon::host::agent::bundled::{Phase, Testimony};

use super::calls::Calls;
use super::subject::Subject;
use super::usage::{own_memory, processor_time};
use super::{Size, cib};
use crate::bench::cluster::median;

/// Number of resources that are disabled, without and with `--wait`.
pub(super) const DISABLED: usize = 5;
/// Time limit for the whole story.
const PATIENCE: Duration = Duration::from_secs(900);

/// Takes the name of a figure, and its value.
type Record<'r> = &'r mut dyn FnMut(&'static str, String);

pub(super) struct Story<'s, S> {
    cluster: &'s mut S,
    size: Size,
    clock: Clock,
}

impl<'s, S: Subject> Story<'s, S> {
    pub(super) fn new(cluster: &'s mut S, size: Size) -> Self {
        Self { cluster, size, clock: Clock::start() }
    }

    pub(super) async fn tell(self, rest: Duration, record: Record<'_>) -> io::Result<()> {
        let steps = async {
            let mut calls = Calls::open(&self.cluster.witness())?;
            self.cluster.await_workers().await?;
            self.cluster.settle().await?;
            self.start_all(&mut calls, record).await?;
            self.rest(rest, record).await?;
            self.disable(&mut calls, record).await?;
            self.lose_worker(&mut calls, record).await
        };
        let late = |_| io::Error::other(format!("not finished after {} s", PATIENCE.as_secs()));
        tokio::time::timeout(PATIENCE, steps).await.map_err(late)?
    }

    async fn start_all(&self, calls: &mut Calls, record: Record<'_>) -> io::Result<()> {
        let leader = self.cluster.leader()?;
        let (began_us, used) = (self.clock.unix_us(), processor_time(&leader)?);
        self.cluster.set_option("stop-all-resources", "false")?;
        let monitors = calls.next(self.size.resources, "monitor", Phase::End).await?;
        let used = processor_time(&leader)? - used;
        record("all started after", format!("{:.1} s", ms_until(began_us, &monitors) / 1e3));
        record("… processor time of the leader", format!("{:.2} s", used.as_secs_f64()));
        let actions = 2.0 * self.size.resources as f64;
        record("… for each action", format!("{:.2} ms", used.as_secs_f64() * 1e3 / actions));
        self.cluster.settle().await
    }

    async fn rest(&self, time: Duration, record: Record<'_>) -> io::Result<()> {
        let (leader, workers) = (self.cluster.leader()?, self.cluster.workers()?);
        let all = workers.concat();
        let before = [processor_time(&leader)?, processor_time(&all)?];
        tokio::time::sleep(time).await;
        let percent = |used: Duration| 100.0 * used.div_duration_f64(time);
        let of_leader = percent(processor_time(&leader)? - before[0]);
        let of_worker = percent(processor_time(&all)? - before[1]) / workers.len() as f64;
        let memory: f64 = workers[0].iter().copied().map(own_memory).sum::<io::Result<_>>()?;
        record("at rest: the leader, of one core", format!("{of_leader:.1} %"));
        record("… a worker", format!("{of_worker:.2} %"));
        record("… memory of a worker", format!("{memory:.1} MiB"));
        Ok(())
    }

    async fn disable(&self, calls: &mut Calls, record: Record<'_>) -> io::Result<()> {
        let (mut until_stop, mut waited) = (Vec::new(), Vec::new());
        for number in 0..DISABLED {
            let began_us = self.clock.unix_us();
            self.cluster.disable(&cib::resource(number))?;
            until_stop.push(ms_until(began_us, &calls.next(1, "stop", Phase::Begin).await?));
            self.cluster.settle().await?;
        }
        record(
            "`resource disable` until the agent is called",
            format!("{:.0} ms", median(until_stop)?),
        );
        for number in DISABLED..2 * DISABLED {
            let began_us = self.clock.unix_us();
            self.cluster.disable_and_wait(&cib::resource(number))?;
            waited.push((self.clock.unix_us() - began_us) as f64 / 1e6);
        }
        record(
            "`resource disable --wait`, with 0.25 s for the agent",
            format!("{:.2} s", median(waited)?),
        );
        Ok(())
    }

    async fn lose_worker(&self, calls: &mut Calls, record: Record<'_>) -> io::Result<()> {
        // So that no order waits for an agent.
        self.cluster.set_option("node-action-limit", "1000")?;
        self.cluster.settle().await?;
        let services = self.cluster.lose_worker().await?;
        let lost_us = self.clock.unix_us();
        let starts = calls.next(services, "start", Phase::Begin).await?;
        let took = format!("{:.0} ms ({services})", ms_until(lost_us, &starts));
        record("a worker is lost, until agents are called for all its resources", took);
        Ok(())
    }
}

/// The time until the last of these calls, in milliseconds.
fn ms_until(began_us: u64, calls: &[Testimony]) -> f64 {
    let last_us = calls.iter().map(|call| call.at_us).max().unwrap_or(began_us);
    last_us.saturating_sub(began_us) as f64 / 1e3
}
