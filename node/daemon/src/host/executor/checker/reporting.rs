//! Sends the cluster this node's report: the results of its checks, and the present warnings.
//!
//! A warning does not wait for checks that are under way. Those may hang for the same reason.

use std::collections::BTreeSet;

use lockstep_model::checks::{Demand, Finding, Report};
use serde::de::IgnoredAny;
use tokio::sync::{Notify, watch};
use tokio::time::sleep;

use super::{RETRY, ask, printable, shortened};
use crate::host::executor::relay::Relay;
use crate::host::executor::warnings::Warnings;
use crate::host::fabric::peer_request::PeerRequest;

/// Never ends. `checked` has the results of the latest checks, and `check_again` makes the next ones due.
pub(super) async fn report(
    relay: Relay,
    mut checked: watch::Receiver<Option<Report>>,
    warnings: Warnings,
    demands: watch::Receiver<Demand>,
    check_again: &Notify,
) {
    let (mut warnings, mut sent, mut topics) = (warnings.subscribe(), None, BTreeSet::new());
    let mut has_failed = false;
    loop {
        tokio::select! {
            Ok(()) = checked.changed() => {}
            Ok(()) = warnings.changed() => {}
            () = sleep(RETRY), if has_failed => {}
        }
        let present = warnings.borrow_and_update().clone();
        let earlier = std::mem::replace(&mut topics, present.keys().cloned().collect());
        let results = checked.borrow_and_update().clone();
        // Without results, a report would erase those of the previous executor.
        if results.is_none() && sent.is_none() && demands.borrow().has_report {
            check_again.notify_one();
            continue;
        }
        let mut report = results.unwrap_or_default();
        // A completed migration, or a hypervisor that is back, disproves what a check has found.
        if !earlier.is_subset(&topics) && report.findings.iter().any(|it| it.verdict.is_defect()) {
            check_again.notify_one();
        }
        let warned = present.into_iter();
        report.findings.extend(
            warned.map(|((subject, _), verdict)| Finding { subject, verdict: printable(verdict) }),
        );
        let report = shortened(report);
        if has_failed || sent.as_ref() != Some(&report) || !demands.borrow().has_report {
            let request = PeerRequest::ReportChecks(report.clone());
            has_failed = ask::<IgnoredAny>(&relay, request).await.is_none();
            sent = Some(report);
        }
    }
}
