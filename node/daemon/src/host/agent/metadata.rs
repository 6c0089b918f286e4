//! Asks agents for their meta-data, and writes it for services that have none.

use std::time::Duration;

use lockstep_base::text::for_xml;
use lockstep_engine::parse::escape_attribute;
use lockstep_model::metadata::{MAX_BYTES, MetadataSource};

use super::process::{self, Ended, Invocation};
pub use lockstep_model::metadata::{Action, Metadata, MetadataError, Parameter};

/// Time limit for an agent to print its meta-data.
const METADATA_TIMEOUT: Duration = Duration::from_secs(30);

impl MetadataSource for Invocation {
    async fn print(mut self) -> Result<Vec<u8>, MetadataError> {
        self.keep = Some(MAX_BYTES + 1);
        self.timeout.get_or_insert(METADATA_TIMEOUT);
        let finished = process::run_verbatim(self, |_| ()).await;
        let why = match &finished.ended {
            Ended::Exited(status) if status.success() => return Ok(finished.stdout),
            Ended::Exited(status) => status.to_string(),
            Ended::TimedOut => "it took too long".to_owned(),
            Ended::NotStarted(error) => error.to_string(),
        };
        // The agent has got no parameters, so it knows no secret.
        let stderr = String::from_utf8_lossy(&finished.stderr);
        let said = stderr.trim().lines().last().map(|line| format!(": {line:.200}"));
        Err(MetadataError::NotGiven(why + &said.unwrap_or_default()))
    }
}

/// The description of a service that has no meta-data.
pub(super) struct Described<'a> {
    pub(super) name: &'a str,
    pub(super) long: &'a str,
    pub(super) short: &'a str,
    pub(super) actions: &'a [&'a str],
    /// The timeout of every action but `meta-data`.
    pub(super) timeout: &'a str,
    /// The interval of the monitor.
    pub(super) interval: &'a str,
    /// `<special>`, as a line of XML or several.
    pub(super) special: &'a str,
}

/// The meta-data that Pacemaker makes up for services that have none.
pub(super) fn service_description(of: &Described<'_>) -> String {
    let actions: String = of
        .actions
        .iter()
        .map(|action| {
            let (timeout, interval) = match *action {
                "meta-data" => ("5s", String::new()),
                "monitor" => (of.timeout, format!(" interval=\"{}\"", of.interval)),
                _ => (of.timeout, String::new()),
            };
            format!("    <action name=\"{action}\" timeout=\"{timeout}\"{interval}/>\n")
        })
        .collect();
    let [name, long, short] = [of.name, of.long, of.short].map(escape);
    let special = of.special;
    format!(
        "<?xml version=\"1.0\"?>\n\
         <resource-agent name=\"{name}\" version=\"0.1\">\n  \
           <version>1.1</version>\n  \
           <longdesc lang=\"en\">\n{long}\n  </longdesc>\n  \
           <shortdesc lang=\"en\">{short}</shortdesc>\n  \
           <parameters/>\n  <actions>\n{actions}  </actions>\n{special}\
         </resource-agent>\n"
    )
}

/// A text as it stands in XML, in its lines.
pub(super) fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for (number, line) in for_xml(text).split('\n').enumerate() {
        if number > 0 {
            escaped.push('\n');
        }
        escape_attribute(line, &mut escaped);
    }
    escaped
}
