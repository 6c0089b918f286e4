//! Changes the configuration, and records whether the change was acknowledged.
//!
//! Every change also sets a node attribute of its own, by which it is recognised. It names the
//! version from which it was made, so that a repeated change cannot undo another.

use lockstep_daemon::api::client::{Client, ClientError};
use lockstep_engine::parse::{Document, Limits};
use lockstep_model::cluster::{attributes, status};

use super::schedule::{NODES, Work};

#[cfg(test)]
mod tests;

/// The result of one attempt to make a change.
#[derive(Debug)]
pub(super) enum Attempt {
    /// The change is in force, and made this epoch.
    Acknowledged(u64),
    /// Not confirmed; the change may be in force all the same.
    Unknown,
    /// The change was refused and will never be in force.
    Refused(ClientError),
}

/// A change of the configuration.
#[derive(Clone, Debug)]
pub(super) struct Change {
    /// The node attribute that it sets.
    pub(super) mark: String,
    /// Work that it causes in the cluster, if any.
    pub(super) work: Option<Work>,
}

impl Change {
    /// Asks a controller once.
    pub(super) async fn attempt(&self, client: Client) -> Attempt {
        let sent = async {
            let text = client.cib().await?;
            let Ok(mut cib) = Document::parse(text.as_bytes(), &Limits::default()) else {
                return Ok(None);
            };
            let number = |name| status::number(&cib, name);
            let expected = format!("{}.{}", number("admin_epoch"), number("epoch"));
            self.edit(&mut cib);
            let answer = client.replace_config(&expected.to_string(), cib.to_xml()).await?;
            let epoch = answer.epoch.rsplit('.').next().map(str::parse);
            Ok::<_, ClientError>(epoch.and_then(Result::ok))
        };
        match sent.await {
            Ok(Some(epoch)) => Attempt::Acknowledged(epoch),
            Ok(None) => Attempt::Unknown,
            Err(error @ ClientError::Refused { code: 400..=408 | 410..=499, .. }) => {
                Attempt::Refused(error)
            }
            // 409: the configuration has changed in the meantime; 5xx: the result is unknown.
            Err(_) => Attempt::Unknown,
        }
    }

    fn edit(&self, cib: &mut Document) {
        attributes::set_permanent(cib, NODES[0], &self.mark, Some("1"));
        match &self.work {
            None => {}
            Some(Work::Standby { node }) => {
                attributes::set_permanent(cib, node, "standby", Some("on"));
            }
            Some(Work::Active { node }) => {
                attributes::set_permanent(cib, node, "standby", None);
            }
            Some(Work::Restart { resource, takes_ms }) => {
                let id = format!("{resource}-op_sleep");
                let pair = cib.descendants(cib.root()).find(|e| cib.id(*e) == Some(id.as_str()));
                if let Some(pair) = pair {
                    let seconds = format!("{}.{:03}", takes_ms / 1000, takes_ms % 1000);
                    cib.set_attr(pair, "value", &seconds);
                }
            }
        }
    }
}
