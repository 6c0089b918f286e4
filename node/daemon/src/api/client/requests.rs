//! The requests that several clients make, each with its path and the type of its answer.

use super::{Client, ClientError};
use crate::api::types::{
    AppliedAnswer, AttributeRequest, CleanupRequest, ConfigAnswer, Events, LinksAnswer,
    MembersAnswer, SavedPlanText, StateDigest, Status, TicketRequest,
};

impl Client {
    /// The state of the cluster, as this controller knows it.
    pub async fn status(&self) -> Result<Status, ClientError> {
        self.get("/v1/status").await
    }

    /// The status without nodes, resources and actions. Earlier versions send all of it.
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

    /// The CIB with an entry for each operation under way, as Pacemaker has it. Controllers of version 0.1 leave these
    /// entries out.
    pub async fn cib_with_pending(&self) -> Result<String, ClientError> {
        self.get_text("/v1/cib?pending=true").await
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
        self.post(&format!("/v1/config?expected={expected}"), cib.into_bytes()).await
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
}
