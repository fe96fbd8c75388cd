//! Starts, stops and restarts individual processes, using their existing specifications.
//!
//! Such an action lasts until the next reconciliation, which starts stopped processes again.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Changes, Supervisor};
use crate::Error;

/// An action on individual processes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Action {
    /// Starts the processes that are not running, including those that have finished.
    Start,
    /// Stops the running processes. They stay down.
    Stop,
    /// Restarts the running processes, and starts the others.
    Restart,
}

impl Supervisor {
    /// Starts, stops or restarts the named processes. Returns once the stops are complete and the starts have begun.
    ///
    /// # Errors
    ///
    /// [`Error::UnknownProcess`] if any name is unknown. No process is changed in that case.
    pub async fn act(&self, action: Action, names: &[String]) -> Result<Changes, Error> {
        let _guard = self.inner.reconciling.lock().await;
        self.check_running()?;
        let specs = self.current_specs();
        if let Some(unknown) = names.iter().find(|name| !specs.contains_key(*name)) {
            return Err(Error::UnknownProcess { name: unknown.clone(), known: specs.into_keys().collect() });
        }
        let state = self.inner.shared.state.snapshot();
        let is_down = |name: &String| state.processes.get(name).is_none_or(|record| record.phase.is_over());
        let (down, running): (BTreeSet<String>, BTreeSet<String>) = names.iter().cloned().partition(is_down);
        let changes = changes(action, &down, &running);
        match action {
            Action::Start => {}
            Action::Stop => self.stop_and_keep_spec(&running).await?,
            Action::Restart => self.stop_and_remove(&running).await?,
        }
        let started = changes.started.iter().chain(&changes.restarted);
        self.start_all(started.map(|name| specs[name].as_ref().clone()).collect())?;
        Ok(changes)
    }

    /// Stops processes but keeps their specifications, so that they can be started again by name.
    async fn stop_and_keep_spec(&self, names: &BTreeSet<String>) -> Result<(), Error> {
        self.stop_in_order(names).await;
        self.inner.shared.state.change(|state| {
            for record in state.processes.values_mut().filter(|record| names.contains(&record.name)) {
                record.detail = Some(format!("run `topology start {}` to start it again", record.name));
            }
        })
    }
}

fn changes(action: Action, down: &BTreeSet<String>, running: &BTreeSet<String>) -> Changes {
    let list = |names: &BTreeSet<String>| names.iter().cloned().collect();
    match action {
        Action::Start => Changes { started: list(down), unchanged: list(running), ..Changes::default() },
        Action::Stop => Changes { stopped: list(running), unchanged: list(down), ..Changes::default() },
        Action::Restart => Changes { started: list(down), restarted: list(running), ..Changes::default() },
    }
}
