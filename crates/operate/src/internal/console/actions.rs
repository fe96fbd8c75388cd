//! Previews and runs the actions of the console, with guards against changing another environment.

use std::fmt::Display;
use std::str::FromStr;
use std::sync::{Arc, RwLock, mpsc};
use std::thread;
use std::time::Duration;

use launch::supervisor;
use monitoring::messages::ProduceRequest;
use provision::Plan;
use records::Place;
use serde_json::Value;

use super::reassignment::Reassignment;
use super::{Backend, Loaded, UP_EXITED, lock};
use crate::dlq::{DeadLetterQueue, DlqFilter, DlqReplay, DlqReplayOptions};
use crate::event::Observer;
use crate::failure::Failure;
use crate::internal::local::names;
use crate::interrupt;
use crate::offsets::{self, OffsetChange, Selection};
use crate::operations::monitor;
use crate::operations::plan::compare::blocked;
use crate::operations::replicas::{self, ReplicaOperation};
use crate::pause::ChangeOptions;

/// How long a request waits for a reassignment. After that, the reassignment continues in the background.
const REASSIGNMENT_WAIT: Duration = Duration::from_secs(3);

const IN_PROGRESS: &str = "The reassignment is in progress. The Brokers page shows its progress and can cancel it. \
                           While this console runs, it removes any throttle on completion and reports a failure on \
                           the overview.";

/// Whether an action is only previewed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    DryRun,
    Execute,
}

/// Tracks the running actions. Each action holds a read lock while it runs.
#[derive(Clone, Debug, Default)]
pub struct ActionTracker(Arc<RwLock<()>>);

impl ActionTracker {
    /// Blocks until no action is running.
    pub fn wait(&self) {
        drop(self.0.write());
    }
}

impl Backend {
    /// Runs an action, and tracks it unless it is a dry run. The manifest is reloaded first, so that the action's
    /// guards do not use an outdated version.
    pub fn run_action<T>(&self, mode: Mode, action: impl FnOnce() -> T) -> Result<T, Failure> {
        self.reload()
            .map_err(|failure| Failure::findings(format!("cannot use the manifest: {}", failure.sentence())))?;
        let _running = (mode == Mode::Execute).then(|| self.config.actions.0.read());
        Ok(action())
    }

    /// Encodes a record without producing it. Returns the record as consumers would decode it, and any warnings.
    pub fn preview_record(&self, request: &ProduceRequest) -> Result<(Value, Vec<String>), Failure> {
        self.run_action(Mode::DryRun, || monitor::preview_record(&self.for_topic(&request.topic)?.context, request))?
    }

    /// Produces a record, and returns its partition and offset.
    pub fn produce(&self, request: &ProduceRequest) -> Result<(i32, i64), Failure> {
        self.run_action(Mode::Execute, || monitor::produce_record(&self.for_topic(&request.topic)?.context, request))?
    }

    /// Fails for a topic of another environment: the console lists such topics, but must not write to them.
    fn for_topic(&self, topic: &str) -> Result<Arc<Loaded>, Failure> {
        let loaded = self.loaded();
        loaded.context.require_own_topic(topic)?;
        Ok(loaded)
    }

    /// Resets the offsets of a group to a point such as `earliest`, and restarts its service.
    pub fn reset_offsets(
        &self,
        group: &str,
        to: &str,
        mode: Mode,
        observer: &dyn Observer,
    ) -> Result<OffsetChange, Failure> {
        let context = &self.loaded().context;
        context.require_own_group(group)?;
        let options = ChangeOptions { dry_run: mode == Mode::DryRun, restart: true, observer };
        offsets::reset(context, group, Selection::default(), parse("position", to)?, options)
    }

    /// Replays the dead letters of a service: those of the space-separated `records`, or else all.
    pub fn replay_dead_letters(
        &self,
        service: &str,
        records: Option<&str>,
        mode: Mode,
        observer: &dyn Observer,
    ) -> Result<DlqReplay, Failure> {
        let (loaded, dry_run) = (self.loaded(), mode == Mode::DryRun);
        // `split(' ')` makes a blank selection fail to parse. As an empty list, it would select every dead letter.
        let places = records.iter().flat_map(|places| places.split(' '));
        let records: Vec<Place> = places.map(|place| parse("record", place)).collect::<Result<_, _>>()?;
        let _exclusive = (!dry_run).then(|| lock(&self.replay));
        let options = DlqReplayOptions { filter: DlqFilter { records: &records, kinds: &[] }, again: false, dry_run };
        DeadLetterQueue::open(&loaded.context, service)?.replay(options, observer)
    }

    /// Restarts a process of `topology up`, or every instance of a service.
    pub fn restart(&self, name: &str, mode: Mode, observer: &dyn Observer) -> Result<String, Failure> {
        let running = self.state().zip(self.loaded().context.folder.clone());
        let (state, folder) = running.ok_or_else(|| Failure::environment(UP_EXITED))?;
        let processes = names::resolve(&names::running(&state), name);
        if processes.is_empty() {
            return Err(Failure::usage(format!("`topology up` runs no process named `{name}`")));
        }
        if mode == Mode::DryRun {
            return Ok(format!("would restart {}", processes.join(", ")));
        }
        crate::operations::processes::control(&folder, supervisor::Action::Restart, &processes, observer)
            .map(|_| String::new())
    }

    /// Plans an election or a reassignment, passes the plan to `show`, and applies it.
    pub fn change_replicas(
        &self,
        operation: &ReplicaOperation,
        topic: Option<&String>,
        mode: Mode,
        show: impl FnOnce(&Plan),
    ) -> Result<String, Failure> {
        let loaded = self.loaded();
        topic.iter().try_for_each(|name| loaded.context.require_own_topic(name))?;
        let connection = loaded.context.connection.clone();
        let topology = loaded.context.manifest();
        let mut plan = crate::operations::replicas::plan_for(
            operation,
            topology,
            &connection,
            &topic.into_iter().cloned().collect(),
        )?;
        if plan.is_empty() {
            let notices: String = plan.notices.iter().map(|notice| format!("{notice}\n")).collect();
            return Ok(notices + operation.nothing_to_do());
        }
        if plan.throttle().is_some() {
            interrupt::block_on(async { Ok(provision::note_replaced_throttles(&connection, &mut plan).await?) })?;
        }
        let plan = Plan { target: Some(self.config.target.clone()), ..plan };
        show(&plan);
        if plan.is_blocked() {
            return Err(blocked(&plan));
        }
        if mode == Mode::DryRun {
            return Ok(String::new());
        }
        if !matches!(operation, ReplicaOperation::Elect) {
            *lock(&self.reassignment) = Reassignment::Idle;
        }
        let (sender, result) = mpsc::channel();
        thread::spawn(move || {
            let applied = replicas::apply(&connection, &plan);
            drop(sender.send(applied.map(|report| format!("{} of {} steps done", report.done(), report.steps.len()))));
        });
        // Copying replicas can take days.
        let wait =
            if matches!(operation, ReplicaOperation::Reassign { .. }) { REASSIGNMENT_WAIT } else { Duration::MAX };
        result.recv_timeout(wait).unwrap_or_else(|_| {
            *lock(&self.reassignment) = Reassignment::Running(result);
            Ok(IN_PROGRESS.to_owned())
        })
    }
}

/// Parses a value from a form. `kind` names it in the error.
pub fn parse<T: FromStr<Err: Display>>(kind: &str, text: &str) -> Result<T, Failure> {
    text.parse().map_err(|error| invalid(kind, text, error))
}

pub fn invalid(kind: &str, text: &str, why: impl Display) -> Failure {
    Failure::usage(format!("`{text}` is not a valid {kind}: {why}"))
}
