//! Restarts a task from its last commit, within the process.
//!
//! State is committed for many records at once, so when a broker refuses a write, the record that caused it can no
//! longer be undone individually. The task then discards its uncommitted state, restores the committed state and reads
//! its inputs again. The producer remembers the refusal, so this time the record fails while it is processed.
//!
//! A task also restarts when an input topic was recreated, so that nothing of the old topic is in flight when it begins
//! to read the new one.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use tokio::sync::Notify;

use super::{Halted, IdleTimer, Worker};
use crate::engine::EngineTask;
use crate::engine::partition_state::PartitionState;
use crate::engine::queue::RecordQueue;
use crate::record::error::SendError;
use crate::service::ServiceError;

/// How many refusals or corrupt stores in a row may roll a task back without a commit in between.
const MAX_ROLLBACKS: u32 = 10;

/// Lets the commit thread roll a task back. After that, nothing that the task has submitted is committed.
#[derive(Debug)]
pub(crate) struct Rollback {
    cause: OnceLock<RollbackCause>,
    wake: Arc<Notify>,
}

#[derive(Clone, Debug)]
pub(crate) enum RollbackCause {
    /// An output or a changelog entry cannot be written. The key is that of the refused record, for display.
    Refused { error: SendError, key: Option<String> },
    /// A state store on disk is corrupt or stalled, for this reason. The rollback deletes and rebuilds the store.
    CorruptStore(String),
    /// An input topic was deleted and recreated.
    Recreated,
    /// It is unknown whether a transaction was committed. `committed` has the group's offsets, by topic and partition.
    InDoubt { committed: BTreeMap<(&'static str, i32), Option<i64>> },
}

impl Rollback {
    pub(super) fn new(wake: &Arc<Notify>) -> Arc<Self> {
        Arc::new(Self { cause: OnceLock::new(), wake: Arc::clone(wake) })
    }

    pub(crate) fn request(&self, cause: RollbackCause) {
        self.cause.set(cause).ok();
        self.wake.notify_one();
    }

    pub(crate) fn cause(&self) -> Option<&RollbackCause> {
        self.cause.get()
    }
}

impl<H: EngineTask> Worker<H> {
    /// Stops processing if an input topic was recreated. The task is then rolled back.
    pub(super) fn check_topic_ids(&mut self) -> Result<(), Halted> {
        if self.partition_states.iter().any(|partition_state| partition_state.topic.is_outdated()) {
            self.stop_cause = Some(RollbackCause::Recreated);
            return Err(Halted);
        }
        Ok(())
    }

    /// Discards all uncommitted work, and rewinds the inputs. The state is then ready to be restored.
    pub(super) fn roll_back(&mut self, cause: RollbackCause) -> Result<(), Halted> {
        if self.partition_state().is_halted() || self.task_context.shutdown.is_set() {
            return Err(Halted);
        }
        let (topic, partition) = (self.task.topic(0), self.partition_state().partition());
        match cause {
            RollbackCause::Refused { error, key } => {
                self.rollbacks += 1;
                self.backlog.note_refusal();
                if self.rollbacks > MAX_ROLLBACKS || !matches!(error, SendError::Refused { .. }) {
                    self.task_context.shutdown.fail(self.unattributed(&error, key));
                    return Err(Halted);
                }
                tracing::warn!(topic, partition, "rolling back to the last commit to find the input record: {error}");
            }
            RollbackCause::CorruptStore(reason) => {
                self.rollbacks += 1;
                if self.rollbacks > MAX_ROLLBACKS {
                    self.task_context.shutdown.fail(ServiceError::CorruptStore(std::io::Error::other(reason)));
                    return Err(Halted);
                }
                tracing::warn!(topic, partition, "rebuilding a state store from its changelog: {reason}");
            }
            RollbackCause::Recreated => {}
            RollbackCause::InDoubt { committed } => {
                tracing::warn!(
                    topic,
                    partition,
                    "the outcome of a transaction is unknown; restarting from the last commit"
                );
                for (input, partition_state) in self.partition_states.iter().enumerate() {
                    if let Some(Some(offset)) = committed.get(&(self.task.topic(input), partition)) {
                        partition_state.advance_to(*offset);
                    }
                }
            }
        }
        for (input, partition_state) in self.partition_states.iter().enumerate() {
            partition_state.serving.clear();
            self.task_context.start_over_if_recreated(self.task.topic(input), partition_state);
        }
        self.in_flight.clear();
        self.sent.fill(None);
        (self.has_failed, self.unacknowledged, self.outage) = (false, None, None);
        self.rollback = Rollback::new(&self.settled);
        self.idle_timer = self.task.punctuates().then(IdleTimer::new);
        self.task_state = self.task.new_state();
        self.task.assign(&mut self.task_state, self.partition_states[0].partition());
        self.inputs = std::mem::replace(&mut self.record_queue, RecordQueue::closed()).into_inputs();
        self.inputs
            .iter_mut()
            .zip(&self.partition_states)
            .for_each(|(input, partition_state)| input.rewind(partition_state.next()));
        Ok(())
    }

    /// The error for a refusal that cannot be traced to one input record.
    fn unattributed(&self, error: &SendError, key: Option<String>) -> ServiceError {
        let range = |(input, partition_state): (usize, &Arc<PartitionState>)| {
            let from = partition_state
                .next()
                .map_or_else(|| "the committed offset".to_owned(), |next| format!("offset {next}"));
            let to = self.in_flight.front().and_then(|batch| batch.ends[input]);
            let to = to.map(|end| format!(" up to offset {}", end - 1)).unwrap_or_default();
            format!("{}[{}] from {from}{to}", self.task.topic(input), partition_state.partition())
        };
        let ranges: Vec<String> = self.partition_states.iter().enumerate().map(range).collect();
        let key = key.map(|key| format!(" with key {key}")).unwrap_or_default();
        ServiceError::Record {
            record: format!("the records at {} cause a write{key} that fails: {error}", ranges.join(" and ")),
            help: "compare the configuration and the partitions of that topic with the manifest (`topology plan`), \
                   and restart: none of these records was committed"
                .to_owned(),
        }
    }
}
