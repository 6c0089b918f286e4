//! The requests that clients make, each with its path and the type of its answer.

use super::{Client, ClientError};
use crate::api::types::behalf::encoded;
use crate::api::types::{
    AppliedAnswer, AttributeBody, AttributeRequest, CleanupRequest, ConfigAnswer, ConfigText,
    ConfigVersion, ConfirmFencedRequest, DisableRequest, DrillConditions, Drills, Events,
    FailRequest, Failures, FenceAnswer, FenceRequest, ForgetFencingsRequest, LinksAnswer,
    LoginAnswer, MemberAnswer, MembersAnswer, PlannedGraph, QuorumAnswer, RemovalAnswer,
    RenameRequest, RestartProgress, RestartRequest, SavedPlanText, StateDigest, Status,
    TicketRequest,
};

impl Client {
    /// The state of the cluster, as this controller knows it.
    pub async fn status(&self) -> Result<Status, ClientError> {
        self.get("/v1/status").await
    }

    /// The status without nodes, resources and actions.
    pub async fn brief_status(&self) -> Result<Status, ClientError> {
        self.get("/v1/status?brief=true").await
    }

    /// The status with the cluster's problems, which cost the controller a run of the engine.
    pub async fn status_with_problems(&self) -> Result<Status, ClientError> {
        self.get("/v1/status?amiss=true").await
    }

    /// The controllers of the group.
    pub async fn members(&self) -> Result<MembersAnswer, ClientError> {
        self.get("/v1/members").await
    }

    /// The links to the other controllers, and the timers.
    pub async fn links(&self) -> Result<LinksAnswer, ClientError> {
        self.get("/v1/links").await
    }

    /// The digest of the replicated state.
    pub async fn digest(&self) -> Result<StateDigest, ClientError> {
        self.get("/v1/digest").await
    }

    /// The configuration and the status, as XML.
    pub async fn cib(&self) -> Result<String, ClientError> {
        self.get_text("/v1/cib").await
    }

    /// The CIB with an entry for each operation under way, as Pacemaker has it.
    pub async fn cib_with_pending(&self) -> Result<String, ClientError> {
        self.get_text("/v1/cib?pending=true").await
    }

    /// The part of that CIB which every user may read.
    pub async fn cib_outline(&self) -> Result<String, ClientError> {
        self.get_text("/v1/cib/outline").await
    }

    /// The events behind a log index. If there are none, the controller waits for one, up to `wait_ms`.
    pub async fn events(&self, after: u64, wait_ms: u64) -> Result<Events, ClientError> {
        self.get(&format!("/v1/events?after={after}&wait_ms={wait_ms}")).await
    }

    /// The saved plans, the oldest first.
    pub async fn history(&self) -> Result<Vec<SavedPlanText>, ClientError> {
        self.get("/v1/history").await
    }

    /// The saved plans without their details.
    pub async fn brief_history(&self) -> Result<Vec<SavedPlanText>, ClientError> {
        self.get("/v1/history?brief=true").await
    }

    /// The input of a saved plan, as XML.
    pub async fn plan_input(&self, plan: u64) -> Result<String, ClientError> {
        self.get_text(&format!("/v1/history/{plan}/cib")).await
    }

    /// Replaces the configuration, if its version is still the expected one.
    pub async fn replace_config(
        &self,
        expected: &str,
        cib: String,
    ) -> Result<ConfigAnswer, ClientError> {
        self.put_config(Some(expected), false, cib.into_bytes()).await
    }

    /// Sets or removes a node attribute.
    pub async fn set_attribute(
        &self,
        request: &AttributeRequest,
    ) -> Result<AppliedAnswer, ClientError> {
        self.post_json("/v1/attribute", request).await
    }

    /// Deletes the history of resources, so that they are probed.
    pub async fn cleanup(&self, request: &CleanupRequest) -> Result<AppliedAnswer, ClientError> {
        self.post_json("/v1/cleanup", request).await
    }

    /// Changes a ticket.
    pub async fn change_ticket(
        &self,
        request: &TicketRequest,
    ) -> Result<AppliedAnswer, ClientError> {
        self.post_json("/v1/ticket", request).await
    }

    /// Whether Corosync would say that this machine has a quorum.
    pub async fn quorum(&self) -> Result<QuorumAnswer, ClientError> {
        self.get("/v1/quorum").await
    }

    /// The latest failures, with the output of their agents.
    pub async fn failures(&self) -> Result<Failures, ClientError> {
        self.get("/v1/failures").await
    }

    /// The results of the latest drills.
    pub async fn drills(&self) -> Result<Drills, ClientError> {
        self.get("/v1/drills").await
    }

    /// What drills need to know besides the CIB.
    pub async fn drill_conditions(&self) -> Result<DrillConditions, ClientError> {
        self.get("/v1/drills/conditions").await
    }

    /// The latest plan without its details, if there is one.
    pub async fn latest_plan(&self) -> Result<Vec<SavedPlanText>, ClientError> {
        self.get("/v1/history?last=1&brief=true").await
    }

    /// A saved plan.
    pub async fn saved_plan(&self, plan: u64) -> Result<SavedPlanText, ClientError> {
        self.get(&format!("/v1/history/{plan}")).await
    }

    /// The graph of a saved plan.
    pub async fn plan_graph(&self, plan: u64) -> Result<PlannedGraph, ClientError> {
        self.get(&format!("/v1/history/{plan}/plan")).await
    }

    /// The versions of the configuration since a time, in seconds since the epoch. With a name, only those that changed
    /// this resource or node.
    pub async fn config_history(
        &self,
        since: u32,
        name: Option<&str>,
    ) -> Result<Vec<ConfigVersion>, ClientError> {
        let name = name.map_or_else(String::new, |name| format!("&name={}", encoded(name)));
        self.get(&format!("/v1/config/history?since={since}{name}")).await
    }

    /// The present configuration without the operators' changes since a version, or without the latest change.
    pub async fn reverted_config(&self, version: Option<&str>) -> Result<ConfigText, ClientError> {
        let query =
            version.map_or_else(String::new, |version| format!("?version={}", encoded(version)));
        self.get(&format!("/v1/config/reverted{query}")).await
    }

    /// Replaces the configuration. `force` accepts options that this version ignores, even if that can do damage.
    pub async fn put_config(
        &self,
        expected: Option<&str>,
        force: bool,
        cib: Vec<u8>,
    ) -> Result<ConfigAnswer, ClientError> {
        self.put_config_with_message(expected, force, None, cib).await
    }

    /// The same, with a message for the history.
    pub async fn put_config_with_message(
        &self,
        expected: Option<&str>,
        force: bool,
        message: Option<&str>,
        cib: Vec<u8>,
    ) -> Result<ConfigAnswer, ClientError> {
        let message = message.map(|message| format!("message={}", encoded(message)));
        let expected = expected.map(|epoch| format!("expected={epoch}"));
        let force = force.then(|| "force=true".to_owned());
        let query: Vec<String> = [expected, force, message].into_iter().flatten().collect();
        self.post(&format!("/v1/config?{}", query.join("&")), cib).await
    }

    /// Sets or removes a node attribute that the engine does not see, or not yet.
    pub async fn hide_attribute(
        &self,
        request: &AttributeBody,
    ) -> Result<AppliedAnswer, ClientError> {
        self.post_json("/v1/attribute", request).await
    }

    /// Disables a resource.
    pub async fn disable(&self, request: &DisableRequest) -> Result<AppliedAnswer, ClientError> {
        self.post_json("/v1/disable", request).await
    }

    /// Renames resources. A read-only client may ask for a dry run.
    pub async fn rename(&self, request: &RenameRequest) -> Result<ConfigAnswer, ClientError> {
        let client = self.clone().read_only(self.is_read_only && !request.dry_run);
        client.post_json("/v1/rename", request).await
    }

    /// Records a failure of a resource.
    pub async fn fail(&self, request: &FailRequest) -> Result<AppliedAnswer, ClientError> {
        self.post_json("/v1/fail", request).await
    }

    /// Asks for the fencing of a node.
    pub async fn fence(&self, request: &FenceRequest) -> Result<AppliedAnswer, ClientError> {
        self.post_json("/v1/fence", request).await
    }

    /// The result of the latest request to fence a node.
    pub async fn fencing_result(&self, node: &str) -> Result<FenceAnswer, ClientError> {
        self.get(&format!("/v1/fence?node={}", encoded(node))).await
    }

    /// Confirms that a node is off.
    pub async fn confirm_fenced(
        &self,
        request: &ConfirmFencedRequest,
    ) -> Result<AppliedAnswer, ClientError> {
        self.post_json("/v1/confirm-fenced", request).await
    }

    /// Deletes past fencings.
    pub async fn forget_fencings(
        &self,
        request: &ForgetFencingsRequest,
    ) -> Result<AppliedAnswer, ClientError> {
        self.post_json("/v1/forget-fencings", request).await
    }

    /// Begins or cancels a rolling restart.
    pub async fn restart(&self, request: &RestartRequest) -> Result<AppliedAnswer, ClientError> {
        self.post_json("/v1/restart", request).await
    }

    /// The progress of a rolling restart.
    pub async fn restart_progress(&self) -> Result<RestartProgress, ClientError> {
        self.get("/v1/restart").await
    }

    /// Begins to replace the cluster's certificate authority.
    pub async fn renew_authority(&self) -> Result<AppliedAnswer, ClientError> {
        self.post("/v1/authority/renew", Vec::new()).await
    }

    /// Hands the lead to a controller, or to any other one.
    pub async fn transfer_lead(&self, to: Option<&str>) -> Result<MemberAnswer, ClientError> {
        let query = to.map_or_else(String::new, |to| format!("?to={}", encoded(to)));
        self.post(&format!("/v1/members/transfer{query}"), Vec::new()).await
    }

    /// Lets this controller continue without the missing ones.
    pub async fn take_over(&self, force: bool) -> Result<MemberAnswer, ClientError> {
        self.post(&format!("/v1/members/take-over?force={force}"), Vec::new()).await
    }

    /// Removes a controller by its id.
    pub async fn remove_controller(&self, id: u64) -> Result<MemberAnswer, ClientError> {
        self.post(&format!("/v1/members/remove?who={id}"), Vec::new()).await
    }

    /// Removes a machine by its name or id.
    pub async fn remove_machine(&self, who: &str) -> Result<RemovalAnswer, ClientError> {
        self.post(&format!("/v1/members/remove?who={}", encoded(who)), Vec::new()).await
    }

    /// Removes a machine, unless it still runs.
    pub async fn remove_stopped_machine(&self, node: &str) -> Result<RemovalAnswer, ClientError> {
        self.post(&format!("/v1/members/remove?who={}&stopped=true", encoded(node)), Vec::new())
            .await
    }

    /// Removes this machine from the cluster.
    pub async fn leave(&self) -> Result<MemberAnswer, ClientError> {
        self.post("/v1/members/leave", Vec::new()).await
    }

    /// Creates a login link for the web page.
    pub async fn login(&self) -> Result<LoginAnswer, ClientError> {
        self.post("/v1/login", Vec::new()).await
    }
}
