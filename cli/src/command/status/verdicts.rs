//! What the console of `up` says of consumer groups: one look cannot tell whether a group keeps up, and it has looked all along.

use std::collections::BTreeMap;
use std::time::Duration;

use launch::status::Status;
use serde::Deserialize;
use ureq::Agent;

use crate::command::console::TOKEN;
use crate::local::console::PROCESS;

/// `status` does without verdicts rather than wait for longer.
const PATIENCE: Duration = Duration::from_secs(1);

/// What the console says of each group, by its id.
pub(super) type Verdicts = BTreeMap<String, Told>;

/// A group in the console's `/api/groups`.
#[derive(Debug, Deserialize)]
pub(super) struct Told {
    group: String,
    pub(super) verdict: String,
    pub(super) behind_ms: u64,
}

#[derive(Deserialize)]
struct Document {
    groups: Vec<Told>,
}

/// None where no console runs, or it does not answer.
pub(super) fn of(status: &Status) -> Option<Verdicts> {
    let address = status.endpoints.get(PROCESS)?;
    let agent: Agent = Agent::config_builder().timeout_global(Some(PATIENCE)).proxy(None).build().into();
    let mut question = agent.get(format!("{address}/api/groups"));
    if let Ok(token) = std::env::var(TOKEN) {
        question = question.header("Authorization", format!("Bearer {token}"));
    }
    let document: Document = question.call().ok()?.body_mut().read_json().ok()?;
    Some(document.groups.into_iter().map(|told| (told.group.clone(), told)).collect())
}
