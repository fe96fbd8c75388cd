//! Restores a task's state, writes its changelogs before each commit, and saves the state on revocation.

use std::io;
use std::sync::Arc;

use topology_codec::pack::may_hold_packs;

use super::misrouted::CommandRouter;
use super::{StreamTask, StreamTaskState, missing_state};
use crate::client::producer::format_gate::FormatGate;
use crate::client::producer::{AckTracker, Producer};
use crate::engine::RawRecord;
use crate::engine::offline::SpillConfig;
use crate::engine::partition_state::PartitionState;
use crate::engine::queue::RecordQueue;
use crate::engine::task::Lifecycle;
use crate::engine::transactions::ProcessedOffset;
use crate::engine::worker::TaskContext;
use crate::librdkafka::Outgoing;
use crate::record::error::SendError;
use crate::record::time;
use crate::service::ServiceError;
use crate::streams::checkpoint::placement::{self, StateTopics};
use crate::streams::checkpoint::{Repair, TaskCheckpoint};
use crate::streams::state::changelog::Changelogs;
use crate::streams::state::disk::budget::Budget;
use crate::streams::state::disk::checkpoint::Sealed;
use crate::streams::state::disk::directory::StateDirectory;
use crate::streams::state::local::{position_of, service_error};
use crate::streams::state::restore;
use crate::streams::state::standby::Replica;
use crate::streams::watermark::checkpoint;
use crate::streams::watermark::sequencer::Sequencer;
use crate::streams::watermark::tracker::Tracker;

impl StreamTask {
    /// The indices of the inputs whose partition gets no packs until this task has committed a checkpoint.
    fn closed_inputs(&self, partition: i32) -> impl Iterator<Item = (usize, &Arc<FormatGate>)> {
        let gate = self.resources.engine.producer.as_ref().map(Producer::format_gate);
        self.inputs.iter().enumerate().filter_map(move |(index, input)| {
            Some((index, gate.filter(|gate| gate.is_closed(input.schemas().topic, partition))?))
        })
    }
}

impl Lifecycle for StreamTask {
    fn is_stateful(&self) -> bool {
        true
    }

    fn assign(&self, task_state: &mut StreamTaskState, partition: i32) {
        task_state.awaited = self.closed_inputs(partition).next().and_then(|(_, gate)| gate.await_reader());
    }

    async fn restore(
        &self,
        task_state: &mut StreamTaskState,
        partition_state: &PartitionState,
        task_context: &TaskContext,
    ) -> Result<(), ServiceError> {
        let (partition, sizes) = (partition_state.partition(), &mut task_state.sizes);
        let (active, replica) = self.replicas.as_ref().map(|replicas| replicas.take(partition)).unzip();
        task_state.active = active;
        task_state.output.attach(task_context, partition);
        let restored = restore::restore(
            &self.resources.changelogs,
            replica.flatten(),
            &mut task_state.stores,
            partition_state,
            task_context,
        )
        .await;
        let service = task_context.context.service().name;
        let mut restored =
            restored.map_err(|error| task_state.stores.explain(error, service, self.resources.engine.settings()))?;
        task_state.positions = restored.positions;
        if let Some(transactions) = task_context.transactions.as_ref().filter(|_| task_state.stores.has_disks()) {
            transactions.memory.restrict();
        }
        if let Changelogs::Cluster(cluster) = &self.resources.changelogs {
            let repair = Repair { service, is_aggregate: self.events.is_some() };
            if let Some(guard) = &cluster.guard
                && TaskCheckpoint::may_be_copied(&task_state.stores, &restored.logs)
            {
                guard.check_cluster(partition_state).await?;
                if partition_state.is_halted() {
                    // The check may be unfinished, so no checkpoint may be written, as after a halted restore.
                    restored.logs.clear();
                }
            }
            let (logs, guard) = ((partition, restored.logs), cluster.guard.clone());
            task_state.checkpoint = TaskCheckpoint::verify(&mut task_state.stores, logs, guard, repair)?;
            if !partition_state.is_halted() {
                task_state.stores.verify_identities(repair.service, self.resources.engine.settings())?;
                task_state.partial_conversions = task_state.stores.partial_conversions();
            }
            let clients = cluster.guard.clone().zip(self.resources.engine.producer.clone());
            task_state.router = clients
                .filter(|_| self.resources.calls.is_some())
                .map(|(guard, producer)| CommandRouter::new(self.inputs[0].schemas().topic, guard, producer));
            if let Some(events) = self.events {
                missing_state::check(cluster, events, &mut task_state.stores.state, partition_state).await?;
            } else if let Some(guard) =
                cluster.guard.as_ref().filter(|_| task_state.router.is_none() && !partition_state.is_halted())
            {
                let inputs: Vec<&'static str> = self.inputs.iter().map(|input| input.schemas().topic).collect();
                let topics = StateTopics::of(self.state_type, inputs.clone());
                let restored = (&mut task_state.stores, &mut task_state.waiting);
                task_state.placement =
                    placement::verify(guard, topics, restored, (partition_state, task_context)).await?;
                let is_moved = task_state.placement.is_some_and(|placement| placement.original.is_some());
                task_state.checked_inputs =
                    (0..inputs.len()).filter(|index| is_moved && !guard.is_internal(inputs[*index])).collect();
            }
        }
        task_state.latest = self.latest(&mut task_state.stores.state, partition);
        task_state.waiting = None;
        for (topic, _) in &task_state.positions {
            self.written(topic, partition);
        }
        task_state.stores.state.each(&mut |topic, store| sizes.report(topic, partition, store.len()));
        if !partition_state.is_halted() {
            task_state.queries = Some(self.resources.queries.open(self.sub_topology, partition));
        }
        Ok(())
    }

    fn open(&self, task_state: &mut StreamTaskState, partition: i32, mut inputs: Vec<RecordQueue>) -> RecordQueue {
        let topics: Vec<&'static str> = self.inputs.iter().map(|input| input.schemas().topic).collect();
        task_state.output.enable_holding();
        if task_state.output.writes_plain_records() {
            task_state.stores.state.each(&mut |_, store| store.start_no_new_format());
        }
        task_state.checkpoint.align(&topics, &mut inputs);
        // The checkpoint that opens a partition needs an offset, even before the first record. A sequencer finds its own.
        for (input, _) in self.closed_inputs(partition).filter(|_| !self.needs_ends()) {
            inputs[input].locate_start();
            if inputs[input].positions().contains(&None) {
                // It commits nothing before its first record, so the source tasks must not wait for it.
                task_state.awaited = None;
            }
        }
        task_state.tracker = Tracker::new(&self.plan, &self.resources, partition);
        task_state.tracker.restore(&mut task_state.stores);
        // Tests create a new task for each step, and track the idle time themselves.
        if let Changelogs::Cluster(_) = self.resources.changelogs {
            task_state.tracker.resume_idle_timeout();
            task_state.stores.step_limit().into_iter().for_each(|limit| task_state.tracker.pace(limit));
        }
        self.resources.engine.metrics.watermarks.add(Arc::downgrade(&task_state.tracker.report) as _);
        let mut inputs = task_state.tracker.unpack(inputs);
        if self.needs_ends() {
            return RecordQueue::Sequenced(Box::new(Sequencer::new(
                inputs,
                &task_state.tracker,
                task_state.stores.has_disks(),
            )));
        }
        inputs.pop().unwrap_or_else(RecordQueue::closed)
    }

    fn needs_ends(&self) -> bool {
        self.plan.is_sequenced() || self.idle.is_some()
    }

    fn consume(&self, raw: &RawRecord<'_>, task_state: &mut StreamTaskState) {
        task_state.tracker.consume(raw);
    }

    fn needs_commit(&self, task_state: &mut StreamTaskState) -> bool {
        // A faulty store is rebuilt when a commit is attempted.
        task_state.tracker.needs_markers()
            || task_state.tracker.has_pending_expiry()
            || task_state.stores.check_disks().is_err()
    }

    fn take_interruption(&self, task_state: &mut StreamTaskState) -> bool {
        task_state.tracker.take_interruption()
    }

    fn needs_flush(&self, task_state: &StreamTaskState) -> bool {
        task_state.tracker.needs_flush() || task_state.output.deferred.is_full()
    }

    fn is_congested(&self, task_state: &StreamTaskState) -> bool {
        task_state.stores.is_congested()
    }

    fn spill(&self, task_state: &mut StreamTaskState, partition: i32, config: &SpillConfig) -> io::Result<()> {
        let new = || Arc::new(StateDirectory::new(config.directory.clone(), Budget::new(config.memory))) as _;
        let directory = config.shared.get_or_init(new).downcast_ref().expect("only stream tasks spill");
        task_state.stores.spill(directory, partition)
    }

    async fn flush(
        &self,
        task_state: &mut StreamTaskState,
        partition: i32,
        acks: &mut AckTracker,
    ) -> Result<(), ServiceError> {
        if let Changelogs::Memory(memory) = &self.resources.changelogs {
            memory.latest(self.sub_topology, partition, |_| task_state.latest);
        }
        let Some(producer) = &self.resources.engine.producer else { return Ok(()) };
        self.emit_deferred(task_state, acks).await?;
        task_state.output.release(acks).await.map_err(ServiceError::Lost)?;
        task_state.tracker.before_flush(&mut task_state.stores.state);
        let (mut topics, sizes) = (Vec::new(), &mut task_state.sizes);
        task_state.stores.state.each(&mut |topic, store| {
            topics.push(topic);
            sizes.report(topic, partition, store.len());
        });
        let numbers: Result<Vec<usize>, SendError> = topics.into_iter().map(|topic| producer.number(topic)).collect();
        let (numbers, mut changes, mut written) = (numbers.map_err(ServiceError::Lost)?, 0, Ok(()));
        let mut log = |store: usize, key: &[u8], value: Option<&[u8]>, time: i64| {
            let (topic, partition, key, timestamp) = (numbers[store], Some(partition), Some(key), Some(time));
            let record = Outgoing { topic, partition, key, value, timestamp, ..Outgoing::default() };
            changes += 1;
            if written.is_ok() {
                let is_queued = producer.try_write_for(&record, acks);
                written = is_queued.map(|is_queued| assert!(is_queued, "a stateful task buffers its records"));
            }
        };
        if let Changelogs::Cluster(_) = self.resources.changelogs {
            for (store, catalog) in task_state.stores.catalogs.iter_mut().enumerate() {
                let mut push = |key: &[u8], value: &[u8]| log(store, key, Some(value), time::now());
                catalog.iter_mut().for_each(|catalog| catalog.announce(&mut push));
            }
        }
        for (store, recorded) in task_state.stores.placements.iter_mut().enumerate() {
            if let Some(placement) = task_state.placement.filter(|_| recorded.is_none()) {
                log(store, placement::KEY, Some(&recorded.insert(placement).to_bytes()), time::now());
            }
        }
        // A store has no time before its first watermark, and Kafka rejects negative timestamps.
        task_state.stores.emit_changes(|store, key, value, time| log(store, key, value, time.max(0)));
        let markers = task_state.tracker.markers(&mut task_state.stores.state);
        if task_state.tracker.needs_checkpoint(&task_state.stores.checkpoints) {
            task_state.tracker.checkpoint(&mut task_state.stores.checkpoints);
            for (store, checkpoint) in task_state.stores.checkpoints.iter().flatten().enumerate() {
                log(store, checkpoint::KEY, Some(&checkpoint.to_bytes()), time::now());
            }
        }
        if let Changelogs::Memory(_) = self.resources.changelogs {
            // The files of an offline task are temporary, so there is no commit to wait for.
            task_state.stores.seal_due(|_| Some(None)).into_iter().for_each(Sealed::flush);
        }
        task_state.stores.check_disks().map_err(service_error)?;
        written.map_err(ServiceError::Lost)?;
        task_state.checkpoint.add_changes(changes);
        producer.broadcast(markers, acks).await.map_err(ServiceError::Lost)
    }

    fn checkpoint(&self, task_state: &mut StreamTaskState, ends: &[ProcessedOffset], acks: &mut AckTracker) {
        task_state.checkpoint.write(&mut task_state.stores, ends, acks);
        if task_state.stores.checkpoints.iter().flatten().any(|checkpoint| checkpoint.may_have_packs) {
            for end in ends.iter().filter(|end| may_hold_packs(end.topic) && !end.partition_state.reads_packs()) {
                let partition_state = Arc::clone(&end.partition_state);
                acks.on_commit(Box::new(move || partition_state.set_reads_packs()));
            }
            if let Some(partition) = ends.first().map(|end| end.partition_state.partition()) {
                for (input, gate) in self.closed_inputs(partition) {
                    let (topic, gate) = (self.inputs[input].schemas().topic, Arc::clone(gate));
                    acks.on_commit(Box::new(move || gate.open(topic, partition)));
                }
            }
            if let Some(awaited) = task_state.awaited.take() {
                acks.on_commit(Box::new(move || drop(awaited)));
            }
        }
        let Some(end) = ends.first().filter(|_| task_state.stores.has_disks()) else { return };
        // The positions cover only earlier batches, so a restore from these checkpoints reapplies the current batch.
        self.advance_positions(&mut task_state.positions, end.partition_state.partition());
        task_state.positions.iter().for_each(|(changelog, _)| task_state.stores.mark_complete(changelog));
        for sealed in task_state.stores.seal_due(|changelog| Some(position_of(&task_state.positions, changelog))) {
            acks.on_commit(Box::new(move || sealed.flush()));
        }
    }

    fn close(&self, mut task_state: StreamTaskState, partition: i32) {
        let Changelogs::Cluster(cluster) = &self.resources.changelogs else { return };
        let mut positions = task_state.positions;
        self.advance_positions(&mut positions, partition);
        task_state.stores.write_checkpoints(&positions);
        if task_state.stores.check_disks().is_err() {
            return;
        }
        let replica = Replica::new(task_state.stores, positions);
        let replica = match task_state.active {
            Some(active) => active.leave(replica),
            None => Some(replica),
        };
        if let (Some(Replica { mut state, mut positions, .. }), Some(snapshots)) = (replica, &cluster.snapshots) {
            let in_memory = state.in_memory();
            positions.retain(|(changelog, _)| in_memory.contains(changelog));
            // Without a snapshot to write, the state is dropped now, so that the next owner finds its files unlocked.
            if !positions.is_empty() {
                snapshots.write(state, partition, positions);
            }
        }
    }
}
