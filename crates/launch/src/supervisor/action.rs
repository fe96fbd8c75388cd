//! Starting, stopping and restarting single processes, from the specifications that they have.
//!
//! What a person does to one process holds until the next reconciliation, which makes everything run that should.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Changes, Supervisor};
use crate::Error;

/// What to do with single processes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Action {
    /// Those that do not run begin, also one that has finished.
    Start,
    /// Those that run end, and stay down.
    Stop,
    /// All begin anew.
    Restart,
}

impl Supervisor {
    /// Starts, stops or restarts the named processes. Returns once the stops are done and the starts have begun.
    ///
    /// # Errors
    ///
    /// [`Error::UnknownProcess`] for a name that no process has; then nothing is done.
    pub async fn act(&self, action: Action, names: &[String]) -> Result<Changes, Error> {
        let _turn = self.inner.reconciling.lock().await;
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
            Action::Stop => self.stop_and_remember(&running).await?,
            Action::Restart => self.stop_some(&running).await?,
        }
        let begun = changes.started.iter().chain(&changes.restarted);
        self.start_some(begun.map(|name| specs[name].as_ref().clone()).collect())?;
        Ok(changes)
    }

    /// Ends processes that can be started again by their names.
    async fn stop_and_remember(&self, names: &BTreeSet<String>) -> Result<(), Error> {
        self.end_some(names).await;
        self.inner.shared.state.change(|state| {
            for record in state.processes.values_mut().filter(|record| names.contains(&record.name)) {
                record.detail = Some(format!("`topology start {}` starts it", record.name));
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
