//! Begins an [epoch](crate::cluster::safety::epoch) of the log, and lets its absent strangers count as lost.

use crate::cluster::command::EpochCause;
use crate::cluster::event::What;
use crate::cluster::refusal::Refusal;
use crate::cluster::safety::life::Phase;
use crate::cluster::{Cluster, status};

impl Cluster {
    pub(in crate::cluster) fn begin_epoch(&mut self, cause: &EpochCause, news: &mut Vec<What>) {
        let (planned, nodes) = (self.plans.planned, &mut self.nodes);
        let covers = if let EpochCause::Force { index } = cause { *index } else { 0 };
        nodes.epoch.begin(covers, planned, nodes.lives.keys());
        self.interrupt(&cause.to_string(), news);
        if *cause == EpochCause::Restart {
            return self.keep_news_of_restart();
        }
        // An unfencing restarts services, so it needs more than a suspicion that entries are lost.
        let online = self.nodes.records.keys().filter(|node| self.nodes.is_online(node));
        for node in Vec::from_iter(online.cloned()) {
            self.doubt_unfencing(&node, news);
        }
    }

    /// The arrivals and proofs since the last plan are younger than the restart.
    fn keep_news_of_restart(&mut self) {
        let (planned, epoch) = (self.plans.planned, &mut self.nodes.epoch);
        for (node, life) in &self.nodes.lives {
            if life.joined_after.max(epoch.known_after(node)) < planned || epoch.is_missing(node) {
                continue;
            }
            if life.phase == Phase::Up {
                epoch.meet(node, planned);
            } else {
                epoch.excuse(node);
            }
        }
    }

    /// Whether each of these nodes that takes part has restarted since the last plan. Their data may be from a snapshot.
    pub(crate) fn have_all_restarted<'n>(&self, voters: impl Iterator<Item = &'n String>) -> bool {
        let lives = voters.filter_map(|node| self.nodes.lives.get(node));
        let mut online = lives.filter(|life| life.phase == Phase::Up).peekable();
        self.nodes.epoch.has_plan(self.plans.planned)
            && online.peek().is_some()
            && online.all(|life| life.resumed_after == self.plans.planned)
    }

    /// Applies [`NodeNews::Unseen`](crate::cluster::command::NodeNews::Unseen). The life stays as it is, because that
    /// tenure has ended. The engine fences the node for the one that the log may lack.
    pub(in crate::cluster) fn doubt_absence(
        &mut self,
        node: &str,
        process: u64,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let life = self.nodes.lives.get(node).filter(|life| life.tenant.process == process);
        let is_due = life.is_some_and(|life| !life.phase.is_open()) && !self.nodes.is_remote(node);
        if !is_due || !self.nodes.epoch.miss(node) {
            return Err(Refusal::Superseded);
        }
        status::doubt_departure(&mut self.cib.xml, node);
        status::bump(&mut self.cib.xml, "num_updates");
        news.push(What::NodeLost { node: node.to_owned(), clean: false });
        self.interrupt(&format!("node {node} was not seen since the cluster started"), news);
        Ok(())
    }
}
