//! Fetches the status of consumer groups from the console that `up` runs. Whether a group keeps up depends on the
//! history of its lag, which only the console has.

use std::collections::BTreeMap;
use std::time::Duration;

use launch::status::Status;
use serde::Deserialize;
use ureq::Agent;

use crate::local::console::PROCESS;
use crate::local::console::TOKEN;

/// `status` omits the column rather than wait longer.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

/// The status of each group, by group id.
pub(super) type Verdicts = BTreeMap<String, GroupVerdict>;

/// A group in the console's `/api/groups`.
#[derive(Debug, Deserialize)]
pub(super) struct GroupVerdict {
    group: String,
    pub(super) verdict: String,
    pub(super) behind_ms: u64,
}

impl GroupVerdict {
    /// The status as the console displays it.
    pub(super) fn label(&self) -> &str {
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
}

/// `None` if no console is running or it does not respond.
pub(super) fn of(status: &Status) -> Option<Verdicts> {
    let address = status.endpoints.get(PROCESS)?;
    let agent: Agent = Agent::config_builder().timeout_global(Some(REQUEST_TIMEOUT)).proxy(None).build().into();
    let mut request = agent.get(format!("{address}/api/groups"));
    if let Ok(token) = std::env::var(TOKEN) {
        request = request.header("Authorization", format!("Bearer {token}"));
    }
    let document: Document = request.call().ok()?.body_mut().read_json().ok()?;
    Some(document.groups.into_iter().map(|status| (status.group.clone(), status)).collect())
}
