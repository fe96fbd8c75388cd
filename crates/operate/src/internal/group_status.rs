//! Fetches the status of consumer groups from the console that `up` runs. Whether a group keeps up depends on the
//! history of its lag, which only the console has.

use std::collections::BTreeMap;
use std::time::Duration;

use launch::status::Status;
use serde::Deserialize;
use ureq::Agent;

use crate::internal::local::console::{PROCESS, TOKEN};

/// If the console takes longer than this to respond, `status` omits the column with the group status.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

/// The status of each group, by group id.
pub type GroupStatuses = BTreeMap<String, GroupVerdict>;

/// A group in the console's `/api/groups`.
#[derive(Debug, Deserialize)]
pub struct GroupVerdict {
    group: String,
    pub verdict: String,
    pub behind_ms: u64,
}

impl GroupVerdict {
    /// The status as the console displays it.
    pub fn label(&self) -> &str {
        match self.verdict.as_str() {
            "keeps-up" => "healthy",
            "falls-behind" => "falling behind",
            other => other,
        }
    }
}

#[derive(Deserialize)]
struct Document {
    groups: Vec<GroupVerdict>,
    #[serde(default)]
    freshness: serde_json::Value,
}

/// `None` if no console is running, it does not respond, or its data is stale.
pub fn of(status: &Status) -> Option<GroupStatuses> {
    let address = status.endpoints.get(PROCESS)?;
    let agent: Agent = Agent::config_builder().timeout_global(Some(REQUEST_TIMEOUT)).proxy(None).build().into();
    let mut request = agent.get(format!("{address}/api/groups"));
    if let Ok(token) = std::env::var(TOKEN) {
        request = request.header("Authorization", format!("Bearer {token}"));
    }
    let document: Document = request.call().ok()?.body_mut().read_json().ok()?;
    if document.freshness["groups"]["stale"] == true {
        return None;
    }
    Some(document.groups.into_iter().map(|status| (status.group.clone(), status)).collect())
}
