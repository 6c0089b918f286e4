//! Keeps a shutdown from ending the login session of a service before the cluster has stopped that service.
//!
//! The processes stay in their session: once it is empty, logind may remove the user's shared memory. A running scope
//! only gets a new order with a reload of systemd, so a small unit stands between the session and Lockstep.

use zbus::Variant;

use super::Systemd;
use super::unit::OWN_UNITS;

impl Systemd {
    /// Has a shutdown stop the scope of a session after Lockstep. The unit for that ends with the session.
    pub(in crate::host::agent) async fn order_session(&self, scope: &str) {
        let unit = format!("lockstep-{}.service", scope.trim_suffix(".scope"));
        let exists = async || self.about(&unit, "ActiveState").await.is_ok_and(|it| it == "active");
        if !self.is_own_unit || exists().await {
            return;
        }
        let properties = [
            ("Description", Variant::from(format!("Keeps {scope} until Lockstep has ended"))),
            ("BindsTo", Variant::from(vec![scope])),
            ("After", Variant::from(vec![scope])),
            ("Before", Variant::from(OWN_UNITS.to_vec())),
            ("Type", Variant::from("oneshot")),
            ("RemainAfterExit", Variant::from(true)),
            ("ExecStart", Variant::from(vec![("/bin/true", vec!["true"], false)])),
            ("CollectMode", Variant::from("inactive-or-failed")),
        ];
        let result = self.manager.start_transient(&unit, &properties).await;
        if !matches!(&result, Ok(word) if word == "done") {
            tracing::warn!(scope, ?result, "a shutdown may end this session before its service");
        }
    }
}
