//! Lets an absent node count as lost, because the [log may be old](crate::cluster::nodes::old_log).

use crate::cluster::event::What;
use crate::cluster::refusal::Refusal;
use crate::cluster::{Cluster, status};

/// A take-over by force skips about twice this number of terms, and any other at most 512.
const FORCED_LEAP: u64 = 1 << 19;

impl Cluster {
    /// Recognises a take-over by force by the term of a new leader. Unlike a proposal, that term survives a restart.
    pub(in crate::cluster) fn detect_force(&mut self, term: u64, news: &mut Vec<What>) {
        let leap = self.leadership.map_or(0, |last| term.saturating_sub(last.term));
        if leap >= FORCED_LEAP {
            self.nodes.log_age.note_force(self.plans.planned);
            self.interrupt("a controller has gone on by force", news);
        }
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
        let is_due = life.is_some_and(|life| !life.phase.is_open())
            && !self.nodes.is_remote(node)
            && !self.nodes.log_age.has_seen(node);
        if !is_due || !self.nodes.log_age.distrust(node) {
            return Err(Refusal::Superseded);
        }
        status::doubt_departure(&mut self.cib.xml, node);
        status::bump(&mut self.cib.xml, "num_updates");
        news.push(What::NodeLost { node: node.to_owned(), clean: false });
        self.interrupt(&format!("node {node} was not seen since the cluster started"), news);
        Ok(())
    }
}
