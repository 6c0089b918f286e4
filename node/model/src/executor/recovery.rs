//! Rebuilds the executor's state from its journal, and writes checkpoints for it.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::process::{KillScope, Process};

use super::{Effects, Executor, Holdings, Identity, JobKind, KnownOrder, Record};
use crate::orders::{Order, OrderKey, Outcome, Report, Work};

/// An agent that an earlier executor started, and that may still run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Orphan {
    /// The agent's process.
    pub process: Process,
    /// The processes to kill with it.
    pub scope: KillScope,
}

impl Executor {
    /// Takes up where a journal ends. What it began and did not finish has an unknown outcome:
    /// that is reported as an error, and the caller kills what may still run of it.
    pub fn recover(identity: Identity, records: Vec<Record>) -> (Self, Effects, Vec<Orphan>) {
        let mut executor = Self {
            identity,
            tenancy: None,
            clearing: None,
            term: 0,
            leader: None,
            led_at_ms: None,
            connections: BTreeSet::new(),
            newest_transition: 0,
            ledger: BTreeMap::new(),
            alone: BTreeSet::new(),
            is_inventory_current: false,
            lanes: BTreeMap::new(),
            running: BTreeMap::new(),
            repeats: BTreeMap::new(),
            holdings: Holdings::default(),
            roles: BTreeMap::new(),
            advised: BTreeMap::new(),
            look_at_ms: None,
            found_ms: None,
            outbox: BTreeMap::new(),
            next_sequence: 1,
            acknowledged: 0,
            next_run: 1,
            waiting: 0,
        };
        let mut begun: BTreeMap<OrderKey, (Order, Option<Process>)> = BTreeMap::new();
        for record in records {
            match record {
                Record::Term(term) => executor.term = executor.term.max(term),
                Record::Began(order) => {
                    executor.newest_transition =
                        executor.newest_transition.max(order.key.transition);
                    begun.insert(order.key, (order, None));
                }
                Record::Started { key, process } => {
                    if let Some((_, orphan)) = begun.get_mut(&key) {
                        *orphan = Some(process);
                    }
                }
                Record::Ended(report) => {
                    if report.repeated {
                        executor.holdings.note_repeated(&report);
                    } else {
                        if let Some((order, _)) = begun.remove(&report.key) {
                            executor.holdings.note(&order, &report);
                        }
                        executor.ledger.insert(report.key, KnownOrder::Done(report.clone()));
                    }
                    executor.next_sequence = executor.next_sequence.max(report.sequence + 1);
                    executor.outbox.insert(report.sequence, report);
                }
                Record::Acknowledged(upto) => executor.acknowledge(upto),
                // The newest transition counts even if all of its orders were trimmed.
                Record::Newest(transition) => {
                    executor.newest_transition = executor.newest_transition.max(transition);
                }
            }
        }
        let mut effects = Effects::default();
        let mut orphans = Vec::new();
        for (_, (order, orphan)) in begun {
            let scope = match &order.work {
                Work::Operate(operation) => operation.kill_scope(),
                _ => KillScope::Group,
            };
            orphans.extend(orphan.map(|process| Orphan { process, scope }));
            executor.finish(&order, Outcome::interrupted(), &mut effects);
        }
        executor.holdings.take_over();
        (executor, effects, orphans)
    }

    /// The machine was restarted since the journal was last written: what ran then runs now only if
    /// another program started it.
    pub fn after_boot(&mut self) {
        self.holdings.booted();
    }

    /// The records that say all that this executor must remember: what a compacted journal holds.
    pub fn checkpoint(&self) -> Vec<Record> {
        let mut records = vec![Record::Term(self.term), Record::Newest(self.newest_transition)];
        let mut reports: BTreeMap<u64, &Report> = BTreeMap::new();
        for holding in self.holdings.all() {
            records.push(Record::Began(holding.order.clone()));
        }
        let waiting = self.lanes.values().flat_map(|lane| &lane.waiting).map(|job| (job, None));
        let running = self.running.values().map(|running| (&running.job, running.process));
        for (job, process) in waiting.chain(running) {
            if let JobKind::Order(order) = &job.what {
                records.push(Record::Began(order.clone()));
                let started = process.map(|process| Record::Started { key: order.key, process });
                records.extend(started);
            }
        }
        for entry in self.ledger.values() {
            if let KnownOrder::Done(report) = entry {
                reports.insert(report.sequence, report);
            }
        }
        // Reports by which resources are held are kept, too, whatever became of their orders.
        let held = self.holdings.all().map(|holding| &holding.report);
        reports.extend(held.map(|report| (report.sequence, report)));
        reports.extend(self.outbox.iter().map(|(sequence, report)| (*sequence, report)));
        records.extend(reports.into_values().cloned().map(Record::Ended));
        // Last: replaying the reports above must not bring acknowledged ones back.
        records.push(Record::Acknowledged(self.acknowledged));
        records
    }
}
