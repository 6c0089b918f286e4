//! Checks of whether machines could take over: what executors are asked, and what they have found.
//!
//! Requests and reports are private node attributes. So every controller has them, they end with their node's
//! membership, and the engine never sees them.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use lockstep_engine::parse::Document;
use serde::{Deserialize, Serialize};

use crate::cluster::command::RolloutJob;
use crate::cluster::nodes::hidden_attributes;
use crate::cluster::nodes::prerequisites::{self, Question};
use crate::cluster::rollout::{Rollout, Stage};
use crate::cluster::{base_name, view};
use crate::edit;
use crate::edit::rename::Names;
use crate::orders::{AgentName, Operation};

/// Fence agents that call a guest of another host off, but fail to fence it. With other agents, a wrong "off" is dangerous
/// whatever further devices say: their fencing would succeed.
const ONE_HOST_AGENTS: [&str; 2] = ["fence_virt", "fence_xvm"];

/// The private attribute by which an operator asks a node for a check. Its value identifies the request.
pub const REQUEST: &str = "lockstep-check";

/// The private attribute with a node's latest [`Report`], as JSON.
pub const REPORT: &str = "lockstep-checked";

/// The private attribute with the fence device that a node's check is asking. Some devices take only one session.
pub const ASKING: &str = "lockstep-asking";

/// The private attribute by which an operator cancels a migration from a node. Its value is the order of that migration.
pub const CANCEL: &str = "lockstep-cancel";

/// The private attribute by which a controller asks a node for a [`NameTrial`], as JSON.
pub const TRIAL: &str = "lockstep-trial";

/// The private attribute with the node's answer: the same trial, with the names under which a service was not found.
pub const TRIED: &str = "lockstep-tried";

/// Less free space than this in a data folder is a warning, in bytes.
pub const LITTLE_SPACE: u64 = 100 << 20;

/// What makes a node's checks due.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Demand {
    /// The version of the configuration. Without a controller, the node's services with health checks follow. Executors
    /// of every release ask for their settings again when this text changes.
    pub epoch: String,
    /// The latest request of an operator.
    pub request: Option<String>,
    /// Whether the cluster has a report of this node.
    pub has_report: bool,
    /// Its part in a rolling restart, while it has one.
    #[serde(default)]
    pub chore: Option<Chore>,
    /// The order of a migration that an operator has cancelled, until it ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cancelled: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trial: Option<NameTrial>,
    /// The links and file systems that have a fault on some node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub questions: Vec<Question>,
}

/// Asks whether agents find their services under new names. Some name a container or a file after the resource. Under
/// another name, they would miss the service, and start a second one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameTrial {
    /// Tells it from earlier ones.
    pub id: u64,
    pub names: Names,
}

/// What a rolling restart wants of an executor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chore {
    pub version: u64,
    pub job: RolloutJob,
    pub stage: Stage,
}

impl Chore {
    pub fn of(rollout: &Rollout, node: &str) -> Option<Self> {
        let turn =
            rollout.turn.as_ref().filter(|turn| turn.node == node && rollout.is_under_way())?;
        matches!(turn.stage, Stage::Preparing | Stage::Restarting { .. }).then(|| Self {
            version: rollout.version,
            job: rollout.job.clone(),
            stage: turn.stage.clone(),
        })
    }
}

/// The checks of one node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checklist {
    /// The time on the controller's machine, in seconds since the epoch.
    pub now: i64,
    pub checks: Vec<Check>,
    /// Number of further checks, for which the list has no room.
    pub left_out: usize,
}

/// A question to one agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Check {
    pub subject: Subject,
    pub agent: AgentName,
    pub timeout_ms: u64,
    pub parameters: Vec<(String, String)>,
    /// A storage resource that the service needs, and that is not active on this node.
    pub storage: Option<String>,
    /// Any other resource that the service needs, and that is not active on this node.
    #[serde(default)]
    pub needs: Option<String>,
    /// The nodes to which the path of a migration is to be tried.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub peers: Vec<String>,
}

/// What was checked.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Subject {
    Service {
        resource: String,
    },
    Device {
        device: String,
        target: String,
    },
    /// The node's own clock, disk and hypervisor.
    Machine,
}

/// The result of a check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    Works,
    /// A start, or a fencing, would fail with this code.
    Fails {
        code: i32,
        why: String,
    },
    /// The agent's validation fails with this code. Some agents start what they call invalid, so it only counts if the service
    /// runs on a node that does not say the same.
    Invalid {
        code: i32,
        why: String,
    },
    /// The agent cannot be run, so the stop of a running service would fail, too.
    NoAgent {
        why: String,
    },
    /// The service would start, but systemd also starts its unit at boot.
    StartsAtBoot {
        unit: String,
    },
    /// The timer would start, but it would repeat a run that another node has done.
    CatchesUp {
        unit: String,
    },
    /// The service would start, but it is promotable, and lacks the notifications that its agent takes.
    LacksNotifications,
    /// The fence device works, but not for this target.
    OutOfReach,
    /// The fence device says that its target is off, although that is online.
    SaysOff,
    /// The node's clock is ahead of a controller's by this time.
    ClockDiffers {
        seconds: i64,
    },
    LittleSpace {
        folder: String,
        bytes: u64,
    },
    /// It cannot be checked here and now.
    Unchecked {
        why: String,
    },
    /// Processes of the service have outlived its stop, in this scope of systemd.
    Outlives {
        scope: String,
    },
    /// The service would start, but could not migrate from here to these nodes.
    CannotMigrate {
        to: Vec<String>,
        why: String,
    },
    /// The service has not passed its health check since its start.
    WarmsUp {
        why: String,
    },
    /// The service's monitor takes much longer than before. It fails at this timeout.
    Overdue {
        timeout_s: u64,
    },
    /// The worker could not start again without this file.
    LostKeys {
        missing: PathBuf,
    },
    /// The executor's folder cannot be written.
    CannotWrite {
        why: String,
    },
    /// A write to a worker's folder does not end. A controller measures the disk of its own machine.
    DiskPauses,
    /// The host name of the service's health check has no address at present.
    Unresolved {
        why: String,
        /// Whether the check goes on with an earlier address.
        is_checked: bool,
    },
    /// The file system with the service's data, which is mounted at this folder, has little or no room left.
    DiskFills {
        folder: String,
        is_full: bool,
    },
    /// The machine's hypervisor does not answer.
    NoHypervisor {
        why: String,
    },
    /// The guest is paused until an operator resumes it. The reason is in libvirt's words.
    Paused {
        why: String,
    },
    /// The guest runs, although its agent does not find it.
    Overlooked,
    /// The guest is migrating to another node.
    Migrates {
        to: String,
        /// In seconds since the epoch.
        since: i64,
        /// 0 if it has none.
        timeout_s: u64,
        /// The share of its memory that has been sent, if libvirt tells.
        percent: Option<u8>,
    },
    Wraps(Wrapper),
    OtherManager(OtherManager),
}

/// A unit that runs nothing, and only starts other units. It stays active whatever happens to them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wrapper {
    pub unit: String,
    pub parts: Vec<String>,
    /// The parts that have failed.
    pub failed: Vec<String>,
}

/// The real Pacemaker or Corosync, on a machine of Lockstep.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OtherManager {
    /// Its units that run or are enabled.
    pub units: Vec<String>,
    pub is_running: bool,
    /// Whether `lockstep migrate` is handing this machine over.
    pub is_migrating: bool,
}

impl Wrapper {
    /// Why its monitor cannot fail.
    pub fn reason(&self) -> String {
        format!(
            "{} only starts {}, and stays active without them",
            self.unit,
            self.parts.join(", ")
        )
    }

    /// The agents to use instead.
    pub fn advice(&self) -> String {
        let agent = |part: &String| format!("systemd:{}", part.trim_end_matches(".service"));
        format!("use {} instead", Vec::from_iter(self.parts.iter().map(agent)).join(" or "))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    pub subject: Subject,
    pub verdict: Verdict,
}

/// What a node has found.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// The request that it answers.
    pub request: Option<String>,
    /// Number of checks that were carried out.
    pub checked: usize,
    /// Number of checks and findings for which there was no room.
    pub left_out: usize,
    /// Everything but the services that work.
    pub findings: Vec<Finding>,
}

/// Whether an agent runs a guest of libvirt.
pub fn is_libvirt(agent: &AgentName) -> bool {
    agent.class == "ocf" && agent.kind == "VirtualDomain"
}

impl Check {
    /// The operation that asks the agent.
    pub fn operation(&self, task: &str) -> Operation {
        let resource = match &self.subject {
            Subject::Service { resource: id } | Subject::Device { device: id, .. } => id.clone(),
            Subject::Machine => String::new(),
        };
        Operation {
            resource,
            timeout_ms: self.timeout_ms,
            parameters: self.parameters.clone(),
            ..Operation::alone(self.agent.clone(), task)
        }
    }
}

impl Report {
    /// Drops the findings by which a service would not start, now that it has. Returns whether there were any.
    pub fn disprove(&mut self, resource: String) -> bool {
        let (subject, before) = (Subject::Service { resource }, self.findings.len());
        self.findings
            .retain(|finding| finding.subject != subject || !finding.verdict.prevents_start());
        self.findings.len() < before
    }
}

impl Verdict {
    fn prevents_start(&self) -> bool {
        matches!(self, Self::Fails { .. } | Self::Invalid { .. } | Self::NoAgent { .. })
    }

    /// Whether an operator has to do something.
    pub fn is_defect(&self) -> bool {
        !matches!(
            self,
            Self::Works | Self::OutOfReach | Self::Unchecked { .. } | Self::Migrates { .. }
        )
    }
}

/// The reports that this version can read, each with its node.
fn as_sent(cib: &Document) -> impl Iterator<Item = (&str, Report)> {
    hidden_attributes::of_all_nodes(cib, REPORT)
        .filter_map(|(node, text)| Some((node, serde_json::from_str(text).ok()?)))
}

/// The reports of all nodes. A failed validation becomes a failure if the service runs on a node that has found it valid,
/// and otherwise counts as not checked. A guest that one hypervisor calls off and another one on is out of the first
/// one's reach.
pub fn reports(cib: &Document) -> BTreeMap<&str, Report> {
    let sent: BTreeMap<&str, Report> = as_sent(cib).collect();
    let resources = LazyCell::new(|| view::resources(cib));
    let is_confirmed = |finding: &Finding| {
        let Subject::Service { resource } = &finding.subject else { return false };
        let named = resources.iter().filter(|one| one.id == base_name(resource));
        let hosts = named.flat_map(|one| &one.active).filter(|active| !active.failed);
        let mut of_hosts = hosts.filter_map(|active| sent.get(active.node.as_str()));
        let proves_nothing = |other: &Finding| {
            other.subject == finding.subject
                && matches!(other.verdict, Verdict::Invalid { .. } | Verdict::Unchecked { .. })
        };
        of_hosts.any(|report| !report.findings.iter().any(proves_nothing))
    };
    let is_on_another_host = |finding: &Finding| {
        let Subject::Device { device, target } = &finding.subject else { return false };
        let agent = edit::update::agent_of(cib, device);
        let is_on = |other: &Finding| {
            other.verdict == Verdict::Works
                && matches!(&other.subject, Subject::Device { device: by, target: same } if same == target && by != device)
        };
        agent.is_some_and(|agent| ONE_HOST_AGENTS.contains(&agent.kind.as_str()))
            && sent.values().flat_map(|report| &report.findings).any(is_on)
    };
    let mut weighed = sent.clone();
    for finding in weighed.values_mut().flat_map(|report| &mut report.findings) {
        if finding.verdict == Verdict::SaysOff && is_on_another_host(finding) {
            finding.verdict = Verdict::OutOfReach;
        }
        if let Verdict::Invalid { code, why } = finding.verdict.clone() {
            finding.verdict = if is_confirmed(finding) {
                Verdict::Fails { code, why }
            } else {
                Verdict::Unchecked {
                    why: format!("its agent finds it valid on no node that runs it ({why})"),
                }
            };
        }
    }
    weighed
}

/// Removes from a user's view of the CIB what checks say about other resources than these.
pub(crate) fn restrict(view: &mut Document, readable: &BTreeSet<&str>) {
    for pair in hidden_attributes::pairs_named(view, ASKING) {
        if !view.attr(pair, "value").is_some_and(|device| readable.contains(device)) {
            view.remove(pair);
        }
    }
    prerequisites::restrict(view, readable);
    edit_findings(view, |findings| {
        findings.retain(|finding| match &finding.subject {
            Subject::Service { resource: id } | Subject::Device { device: id, .. } => {
                readable.contains(base_name(id))
            }
            Subject::Machine => true,
        });
    });
}

/// Replaces the agents' words in the findings in a copy of the CIB.
pub fn replace_exit_reasons(view: &mut Document, by: &str) {
    edit_findings(view, |findings| {
        for finding in findings {
            if let Verdict::Fails { why, .. }
            | Verdict::Invalid { why, .. }
            | Verdict::Unchecked { why }
            | Verdict::CannotMigrate { why, .. } = &mut finding.verdict
            {
                by.clone_into(why);
            }
        }
    });
}

/// Changes the findings of each node. A report that cannot be read is removed.
fn edit_findings(view: &mut Document, edit: impl Fn(&mut Vec<Finding>)) {
    for pair in hidden_attributes::pairs_named(view, REPORT) {
        let edited = view.attr(pair, "value").and_then(|text| {
            let mut report: Report = serde_json::from_str(text).ok()?;
            edit(&mut report.findings);
            serde_json::to_string(&report).ok()
        });
        match edited {
            Some(text) => view.set_attr(pair, "value", &text),
            None => view.remove(pair),
        }
    }
}

/// The findings of all nodes, each with its node.
pub fn findings(cib: &Document) -> impl Iterator<Item = (&str, Finding)> {
    let reports = reports(cib).into_iter();
    reports.flat_map(|(node, report)| report.findings.into_iter().map(move |one| (node, one)))
}

/// The defects of services, by node and service.
pub fn of_services(cib: &Document) -> BTreeMap<(String, String), Verdict> {
    let defects = findings(cib).filter_map(|(node, Finding { subject, verdict })| match subject {
        Subject::Service { resource } => {
            Some(((node.to_owned(), base_name(&resource).to_owned()), verdict))
        }
        _ => None,
    });
    defects.collect()
}

/// Why a device cannot fence a node, if no node that asked it had success.
pub(crate) fn device_fault(cib: &Document, device: &str, target: &str) -> Option<String> {
    let subject = Subject::Device { device: device.to_owned(), target: target.to_owned() };
    let mut fault = None;
    let findings = as_sent(cib).flat_map(|(_, report)| report.findings);
    for finding in findings.filter(|finding| finding.subject == subject) {
        match finding.verdict {
            Verdict::Fails { why, .. } => fault = Some(format!("{device} fails its check: {why}")),
            Verdict::OutOfReach => fault = Some(format!("{device} does not know {target}")),
            _ => return None,
        }
    }
    fault
}

/// Whether a device has called a node off while that was online.
pub(crate) fn says_off(cib: &Document, device: &str, target: &str) -> bool {
    let subject = Subject::Device { device: device.to_owned(), target: target.to_owned() };
    let finding = Finding { subject, verdict: Verdict::SaysOff };
    as_sent(cib).any(|(_, report)| report.findings.contains(&finding))
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;

    fn report(verdict: Option<&Verdict>) -> String {
        let subject = Subject::Service { resource: "db".into() };
        let findings = Vec::from_iter(verdict.map(|it| Finding { subject, verdict: it.clone() }));
        let text = serde_json::to_string(&Report { findings, ..Report::default() }).unwrap();
        format!(
            "<attributes_held_back><nvpair name='{REPORT}' value='{text}'/></attributes_held_back>"
        )
    }

    #[test]
    fn a_failed_validation_only_counts_if_it_has_passed_where_the_service_runs() {
        let invalid = Verdict::Invalid { code: 6, why: "no URL".into() };
        let unchecked = Verdict::Unchecked { why: "it needs disk".into() };
        let agent = "id='db' class='systemd' type='db'";
        let up = "in_ccm='true' crmd='online' join='member'";
        for (on_host, counts) in [(None, true), (Some(&invalid), false), (Some(&unchecked), false)]
        {
            let xml = format!(
                "<cib validate-with='pacemaker-4.0' have-quorum='1'><configuration><crm_config/>
                <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>
                <resources><primitive {agent}/></resources><constraints/></configuration><status>
                <node_state id='1' uname='n1' {up}>{}<lrm id='1'><lrm_resources><lrm_resource {agent}>
                <lrm_rsc_op id='db_last_0' operation='start' interval='0' call-id='1' rc-code='0' op-status='0'/>
                </lrm_resource></lrm_resources></lrm></node_state>
                <node_state id='2' uname='n2' {up}>{}</node_state></status></cib>",
                report(on_host),
                report(Some(&invalid))
            );
            let cib = Document::parse(xml.as_bytes(), &Limits::default()).unwrap();
            assert_eq!(reports(&cib)["n2"].findings[0].verdict.is_defect(), counts, "{on_host:?}");
        }
    }
}
