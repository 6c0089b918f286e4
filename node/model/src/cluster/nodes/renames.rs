//! The renames that executors have yet to carry out.
//!
//! The log renames a service at once, and each executor when its order arrives. Until its report is in the log, the node
//! gets no other order, and what it says is translated. So a crash in between leaves the service on record.
//!
//! A service that leaves the cluster while it runs gets the name [`RELEASED`], under which nothing is kept.

use std::collections::{BTreeMap, VecDeque};

use bincode::{Decode, Encode};
use lockstep_engine::parse::Document;

use super::Nodes;
use crate::cluster::command::{Command, NodeNews};
use crate::edit::rename::agents_attributes;
use crate::orders::tenure::Services;
use crate::orders::{Order, OrderKey, RELEASED, Report};

/// The open renames of each node that has some, the oldest first.
pub(in crate::cluster) type Renames = BTreeMap<String, VecDeque<Rename>>;

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(in crate::cluster) struct Rename {
    /// The log index of its entry.
    pub(in crate::cluster) index: u64,
    old: String,
    new: String,
}

impl Rename {
    fn key(&self, plan: u64) -> OrderKey {
        let digest = blake3::hash(format!("{} {}", self.index, self.old).as_bytes());
        let [a, b, c, d, ..] = *digest.as_bytes();
        OrderKey::unplanned(plan, [a, b, c, d])
    }

    fn apply_to(&self, services: &mut Services) {
        if let Some(service) = services.remove(&self.old).filter(|_| self.new != RELEASED) {
            services.insert(self.new.clone(), service);
        }
    }
}

impl Nodes {
    /// Takes in the rename of an entry, which the executors of these nodes have to carry out.
    pub(in crate::cluster) fn begin_rename<'n>(
        &mut self,
        index: u64,
        [old, new]: [&str; 2],
        nodes: impl Iterator<Item = &'n String>,
    ) {
        let rename = Rename { index, old: old.to_owned(), new: new.to_owned() };
        self.lives.values_mut().for_each(|life| rename.apply_to(&mut life.spared.services));
        self.renames.retain(|node, _| self.records.contains_key(node));
        for node in nodes {
            self.renames.entry(node.clone()).or_default().push_back(rename.clone());
        }
    }

    /// Takes in the result of such an order. An executor carries it out even if it reports an interruption.
    pub(in crate::cluster) fn confirm_rename(&mut self, node: &str, key: OrderKey) {
        let Some(open) = self.renames.get_mut(node) else { return };
        if open.front().is_some_and(|first| first.key(key.transition) == key) {
            open.pop_front();
        }
        self.renames.retain(|_, open| !open.is_empty());
    }

    pub(crate) fn has_open_rename(&self, node: &str) -> bool {
        self.renames.contains_key(node)
    }

    /// The next order for each node with open renames, while this plan is the latest.
    pub(crate) fn rename_orders(&self, plan: u64) -> impl Iterator<Item = (&str, Order)> {
        self.renames.iter().filter_map(move |(node, open)| {
            let first = open.front()?;
            Some((node.as_str(), Order::rename(first.key(plan), &first.old, &first.new)))
        })
    }

    fn open_renames(&self, node: &str) -> impl Iterator<Item = &Rename> {
        self.renames.get(node).into_iter().flatten()
    }

    /// Gives the services that an executor has named their present names.
    pub(in crate::cluster) fn translate(&self, node: &str, services: &mut Services) {
        self.open_renames(node).for_each(|rename| rename.apply_to(services));
    }

    fn present_name<'n>(&'n self, node: &str, name: &'n str) -> &'n str {
        self.open_renames(node).fold(name, |name, it| if it.old == name { &it.new } else { name })
    }

    /// The same for a whole command.
    pub(in crate::cluster) fn with_present_names(
        &self,
        cib: &Document,
        mut command: Command,
    ) -> Command {
        match &mut command {
            _ if self.renames.is_empty() => {}
            Command::Report { node, report, .. } => self.translate_report(node, report),
            Command::Life { node, news } => self.translate_news(node, news),
            // A monitor that still runs under the old name may set the score of any node.
            Command::SetAttribute { name, .. } | Command::HoldAttribute { name, .. } => {
                let online = self.renames.iter().filter(|(node, _)| self.is_online(node));
                let mut open = online.flat_map(|(_, open)| open).filter(|it| it.new != RELEASED);
                if let Some(new) =
                    open.find_map(|it| agents_attributes(cib, [&it.old, &it.new])(name))
                {
                    *name = new;
                }
            }
            _ => {}
        }
        command
    }

    fn translate_report(&self, node: &str, report: &mut Report) {
        let name = self.present_name(node, &report.resource);
        if name == report.resource || report.is_of_rename() {
            return;
        }
        // A monitor may fail only because the cluster no longer knows its name. It begins again under the new one.
        if name == RELEASED || report.repeated && report.interval_ms > 0 {
            return report.void();
        }
        report.resource = name.to_owned();
        // Its action has the old name, so the result cannot be recorded. The service is probed instead.
        if !report.repeated {
            report.key = OrderKey::unplanned(report.key.transition, [0; 4]);
        }
    }

    fn translate_news(&self, node: &str, news: &mut NodeNews) {
        match news {
            NodeNews::Hello { services, .. } | NodeNews::Doubt { services, .. } => {
                self.translate(node, services)
            }
            NodeNews::SignOff(said) => {
                self.translate(node, &mut said.running);
                let stopped = said.stopped.iter().map(|name| self.present_name(node, name));
                said.stopped = stopped.map(str::to_owned).collect();
            }
            // The node's controller has taken these names from its log.
            NodeNews::Spare { spared, .. } => {
                let later = self.open_renames(node).filter(|it| it.index > spared.as_of);
                later.for_each(|rename| rename.apply_to(&mut spared.services));
            }
            NodeNews::ConfirmedDown { .. } | NodeNews::Located { .. } | NodeNews::Unseen { .. } => {
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::orders::{Outcome, ResultCode, Status};

    #[test]
    fn a_monitor_that_fails_under_the_old_name_neither_counts_nor_confirms_the_rename() {
        let mut nodes = Nodes::default();
        nodes.begin_rename(7, ["db", "pg"], ["n1".to_owned()].iter());
        let mut report = Report {
            sequence: 3,
            key: OrderKey::NONE,
            repeated: true,
            resource: "db".into(),
            task: "monitor".into(),
            interval_ms: 1000,
            outcome: Outcome::new(ResultCode::NOT_RUNNING, Status::Done, String::new()),
        };
        nodes.translate_report("n1", &mut report);
        assert!(report.is_of_rename() && report.sequence == 3);
        nodes.confirm_rename("n1", report.key);
        assert!(nodes.has_open_rename("n1"));
    }
}
