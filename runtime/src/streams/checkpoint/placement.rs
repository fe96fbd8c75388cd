//! The placement of a state store: the partition count by which its keys are distributed.
//!
//! When partitions are added to a topic, producers send some keys to other partitions, but the state of those keys does
//! not move. So each changelog partition records its partition count, and the task of an added partition waits until
//! `topology processors repartition` has moved state into it.
//!
//! If the new count is a multiple of the old one, an old partition receives only keys that it had before, so its task
//! can continue. The exception is a task whose results depend on event time or on another input: those results would be
//! wrong, because the task no longer sees all records of its keys.

use std::sync::Arc;

use rdkafka::error::KafkaError;
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;
pub(crate) use topology_codec::placement::{KEY, Placement};

use super::guard::CheckpointGuard;
use crate::engine::RawRecord;
use crate::engine::partition_state::PartitionState;
use crate::engine::worker::TaskContext;
use crate::schema::topic::Partitioner;
use crate::service::ServiceError;
use crate::service::backoff::Backoff;
use crate::streams::erased::StateType;
use crate::streams::operator::global_table::follow::join_blocking;
use crate::streams::state::key::KeyLayout;
use crate::streams::state::restore::RestoreInProgress;
use crate::streams::watermark::checkpoint::Checkpointed;

/// The topics of a stateful sub-topology, which all have the same number of partitions.
#[derive(Clone, Debug)]
pub(crate) struct StateTopics {
    pub(crate) inputs: Vec<&'static str>,
    /// The changelogs, each with the layout of its keys.
    pub(crate) changelogs: Vec<(&'static str, Option<KeyLayout>)>,
    /// Whether its results depend on event time, or on the order of several inputs.
    is_ordered: bool,
}

/// The partition to which the state of a record's key has moved, if the producer still uses an earlier partition count.
#[inline]
pub(crate) fn moved_state(placement: Placement, partitioner: Partitioner, raw: &RawRecord<'_>) -> Option<i32> {
    let (original, partition) = (placement.original?, partitioner.partition_of(raw.key?, placement.count));
    (partition != raw.partition && partition % original == raw.partition % original).then_some(partition)
}

impl StateTopics {
    pub(crate) fn of(state_type: StateType, inputs: Vec<&'static str>) -> Self {
        let (mut changelogs, mut is_ordered) = (Vec::new(), inputs.len() > 1);
        state_type.create().each(&mut |changelog, store| {
            changelogs.push((changelog, store.key_layout()));
            is_ordered |= store.has_clock();
        });
        Self { inputs, changelogs, is_ordered }
    }

    pub(crate) fn changelog_names(&self) -> Vec<&'static str> {
        self.changelogs.iter().map(|(changelog, _)| *changelog).collect()
    }

    /// Checks that tasks can continue with state built for `placed` partitions, now that `topic` has `count`.
    pub(super) fn check(&self, service: &str, placed: i32, (topic, count): (&str, i32)) -> Result<(), ServiceError> {
        let is_multiple = count % placed == 0;
        if count == placed || (is_multiple && !self.is_ordered) {
            return Ok(());
        }
        let help = if is_multiple {
            format!("run `topology apply`, and then `topology processors repartition {service}` to move the state")
        } else {
            format!(
                "state can move only to a multiple of {placed} partitions: add more, run `topology apply`, and then `topology \
                 processors repartition {service}`. If the keys have stayed in their partitions, pass `--no-move` to it"
            )
        };
        let record = format!(
            "topic `{topic}` has {count} partitions, but its state is in {placed}: continuing would give wrong results for the keys \
             that have moved"
        );
        Err(ServiceError::Record { record, help })
    }
}

/// Checks the placement of restored state, and returns the placement that its changelogs must record.
/// In an added partition, it instead drops `restore`, reports the reason as a readiness stall, and waits until the task
/// is halted. State can be moved only after that.
pub(crate) async fn verify(
    guard: &Arc<CheckpointGuard>,
    topics: StateTopics,
    (stores, restore): (&mut Checkpointed, &mut Option<RestoreInProgress>),
    (partition_state, task_context): (&PartitionState, &TaskContext),
) -> Result<Option<Placement>, ServiceError> {
    /// Limits the concurrent lookups, because each blocks a thread.
    static LOOKUPS: Semaphore = Semaphore::const_new(32);
    let (topics, partition) = (Arc::new(topics), partition_state.partition());
    let own = stores.placements.iter().flatten().min().copied();
    let mut has_run = stores.offsets.iter().any(Option::is_some);
    stores.state.each(&mut |_, store| has_run |= !store.is_empty());
    let mut backoff = Backoff::startup();
    let (input, recorded) = loop {
        let (guard, topics) = (Arc::clone(guard), Arc::clone(&topics));
        let look_up = move || {
            let input = guard.widest(&topics.inputs)?;
            // State from an earlier release has no placement, and is adopted. An empty partition may be newly added.
            let recorded = if own.is_none() && !has_run { guard.narrowest_placement(&topics, input.1)? } else { own };
            Ok::<_, KafkaError>((input, recorded))
        };
        let limited = async {
            let _permit = LOOKUPS.acquire().await;
            join_blocking(spawn_blocking(look_up)).await
        };
        tokio::select! {
            () = partition_state.halted() => return Ok(None),
            found = limited => match found {
                Ok(found) => break found,
                Err(error) => tracing::debug!(partition, "cannot check the partition count of the state yet: {error}"),
            },
        }
        tokio::time::timeout(backoff.pause(), partition_state.halted()).await.ok();
    };
    // A lagging broker may not report the partition of this task yet.
    let (input, service) = ((input.0, input.1.max(partition + 1)), task_context.context.service().name);
    let placement = recorded.unwrap_or(Placement { count: input.1, original: None });
    topics.check(service, placement.count, input)?;
    if partition < placement.count {
        guard.monitor.watch_inputs(topics, placement.count);
        return Ok(Some(placement));
    }
    let reason = format!(
        "partition {partition} of `{}` was added, and waits for its state: run `topology processors repartition {service}`",
        input.0
    );
    let _stall = task_context.readiness.stall(reason);
    *restore = None;
    partition_state.halted().await;
    Ok(None)
}
