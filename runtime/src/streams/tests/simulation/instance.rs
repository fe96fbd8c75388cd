//! One process of a service: its handlers, state and transactions are real; its group membership is simulated.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::thread::JoinHandle;

use tokio::runtime::Handle;
use tokio::task;

use super::arrivals::PRODUCER_DELAY;
use super::broker::TopicPartition;
use super::client::{Client, Process};
use super::files::Files;
use super::logs::Logs;
use super::world::{Fault, World};
use crate::client::producer::Producer;
use crate::client::producer::packing::PACK_BYTES;
use crate::client::producer::transactor::WriterSlot;
use crate::engine::Route;
use crate::engine::failure_router::FailureRouter;
use crate::engine::partition_state::PartitionState;
use crate::engine::policy::OnError;
use crate::engine::queue::{MemoryPartition, RecordQueue};
use crate::engine::savepoint::SavepointExchange;
use crate::engine::transactions::{GroupOffsets, ProcessedOffset, Sizing, Transactions};
use crate::engine::worker::TaskContext;
use crate::librdkafka::GroupMetadata;
use crate::processor::Processor;
use crate::processor::stateful::offline::OfflineConfig;
use crate::record::time::{self, EventTimeLimit};
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::Shutdown;
use crate::service::metrics::Metrics;
use crate::service::readiness::Readiness;
use crate::service::settings::WriteFormat;
use crate::streams::state::changelog::Changelogs;
use crate::streams::state::restore::ClusterChangelogs;
use crate::streams::watermark::ends::{Ends, History};
use crate::testing::{context, register};

pub(super) struct Instance {
    pub(super) group: &'static str,
    pub(super) shutdown: Shutdown,
    pub(super) assignment: BTreeMap<TopicPartition, Partition>,
    pub(super) membership: Arc<Membership>,
    pub(super) is_evicted: bool,
    pub(super) savepoint: Arc<SavepointExchange>,
    /// The end offsets that its tasks see.
    ends: (Arc<Ends>, History),
    process: Arc<Process>,
    producer: Producer,
    transactions: Arc<Transactions>,
    routes: Vec<Arc<dyn Route>>,
    on_error: OnError,
    failure_router: Option<FailureRouter>,
    commit_thread: JoinHandle<()>,
}

/// The instance's own view of its group membership, which can be stale.
pub(super) struct Membership {
    pub(super) member: String,
    pub(super) generation: Mutex<Option<i32>>,
    world: Arc<World>,
}

/// A partition that the instance owns, or believes it owns. Its state is restored during or after the lookup of its
/// committed offset.
#[derive(Debug)]
pub(super) struct Partition {
    inputs: Vec<Fetch>,
    task: task::JoinHandle<()>,
}

/// The fetch state of one input topic of a task.
#[derive(Debug)]
struct Fetch {
    topic: &'static str,
    partition_state: Arc<PartitionState>,
    records: MemoryPartition,
    /// The offset of the next fetch, known once no open transaction can change the committed offset.
    next: Option<i64>,
}

impl GroupOffsets for Arc<Membership> {
    fn metadata(&self) -> Option<GroupMetadata> {
        let generation = *self.generation.lock().unwrap_or_else(PoisonError::into_inner);
        generation.map(|generation| GroupMetadata::of_member(&self.member, generation))
    }

    fn committed(&self, partitions: &[(&'static str, i32)]) -> Option<Vec<Option<i64>>> {
        let broker = self.world.broker();
        partitions.iter().map(|tp| broker.position(*tp)).collect()
    }
}

impl Membership {
    pub(super) fn catch_up(&self) {
        let generation = self.world.broker().generation(&self.member);
        *self.generation.lock().unwrap_or_else(PoisonError::into_inner) = generation;
    }
}

impl Instance {
    /// Starts process `number` as instance `slot`, reading these topics.
    pub(super) fn begin(
        (world, files): (&Arc<World>, &Files),
        service: Processor,
        read: Vec<&'static str>,
        (slot, number): (usize, usize),
    ) -> Self {
        let (mut created, group) = (None, service.application.group);
        let savepoint = SavepointExchange::new(read.clone(), service.application.own_topics.clone(), PRODUCER_DELAY);
        let logs = Box::new(Logs(Arc::clone(world)));
        let shutdown = Shutdown::new();
        let mut changelogs =
            ClusterChangelogs::of(logs, Some(Arc::clone(&files.snapshots)), Arc::new(Readiness::new()));
        changelogs.directory = Some(files.directory());
        // The first instance writes snapshots regularly. Instances with standby replicas do so only at shutdown.
        changelogs.has_standby = (service.streams.has_standby && slot > 0).then(|| shutdown.clone());
        let connect = |written: &[TopicSchemas]| {
            let topics = written.iter().map(|schemas| schemas.topic).chain(read).collect();
            let process = Arc::new(Process::new(world, format!("{group}-{slot}"), topics));
            created = Some(Arc::clone(&process));
            Producer::simulated(
                written,
                Box::new(move |writer_slot| {
                    Box::new(Client::of(&process, writer_slot.transactional_id(&process.transactional_id)))
                }),
            )
        };
        // Some processes write no packs, as during an upgrade.
        let has_packs = world.has_packs && !number.is_multiple_of(5);
        let packed =
            service.repartition_formats(if has_packs { WriteFormat::Automatic } else { WriteFormat::Plain }).packed;
        let parts = service.max_producer_delay(PRODUCER_DELAY).into_offline(
            connect,
            OfflineConfig {
                changelogs: Some(Changelogs::Cluster(Arc::new(changelogs))),
                horizon: EventTimeLimit::ONE_DAY,
                buffer: world.buffer,
            },
        );
        register(&parts.application.schemas, &BTreeMap::new());
        parts.application.producer.format_gate().add_window_boundary(world.window_boundary.load(Ordering::Relaxed));
        for topic in &packed {
            parts.application.producer.set_partition_count(topic, world.partitions);
            parts.application.producer.pack(topic, [PACK_BYTES, 200][number % 2]);
            // Some processes write the new formats to the first partition only once they have committed as its reader.
            parts.application.producer.close_to_new_formats(topic);
            let open = i32::from(number % 4 == 2)..world.partitions;
            open.for_each(|partition| parts.application.producer.format_gate().open(topic, partition));
        }
        let process = created.expect("every service has a producer here");
        let membership =
            Membership { member: format!("{group}-{number}"), generation: Mutex::default(), world: Arc::clone(world) };
        let membership = Arc::new(membership);
        let (transactions, commit_thread) =
            Transactions::open(&parts.application.producer, &shutdown, Arc::default(), Sizing::default())
                .expect("the simulated producer can be initialized");
        transactions.of(Arc::clone(&membership));
        if !packed.is_empty() && number.is_multiple_of(3) {
            // A batch then ends with every record that has output, and so commits end within packs.
            transactions.memory.has_tiny_batches.store(true, Ordering::Relaxed);
        }
        let own = Arc::clone(&process);
        let commit_thread = thread::spawn(move || {
            own.scheduler.await_control();
            commit_thread.run();
            own.scheduler.end();
        });
        lock(&world.metrics).push(Arc::clone(&parts.state.metrics));
        Self {
            group,
            shutdown,
            assignment: BTreeMap::new(),
            membership,
            is_evicted: false,
            savepoint: Arc::new(savepoint),
            ends: (Arc::clone(&parts.state.ends), History::new(&parts.state.ends)),
            process,
            on_error: parts.application.on_error,
            failure_router: FailureRouter::new(
                parts.application.failure_topics,
                parts.application.producer.clone(),
                super::INFO.name,
            )
            .map(FailureRouter::without_pauses),
            producer: parts.application.producer,
            transactions: Arc::new(transactions),
            routes: parts.application.routes,
            commit_thread,
        }
    }

    fn world(&self) -> &World {
        &self.process.world
    }

    pub(super) fn is_idle(&self) -> bool {
        self.process.is_idle.load(Ordering::Relaxed)
    }

    /// Runs the commit thread until its next request to the cluster.
    pub(super) fn commit(&self) {
        self.process.scheduler.run(self.commit_thread.thread());
        for topic in lock(&self.process.lost).drain(..) {
            self.producer.lose(topic);
        }
        for ((topic, partition), end) in std::mem::take(&mut *lock(&self.process.ends)) {
            self.producer.reach(topic, partition, end);
        }
    }

    /// The topics that are co-partitioned with `topic`. The first of them identifies their task.
    pub(super) fn together(&self, topic: &str) -> Vec<&'static str> {
        self.route(topic).co_partitioned_topics()
    }

    fn route(&self, topic: &str) -> &Arc<dyn Route> {
        self.routes.iter().find(|route| route.schemas().topic == topic).expect("it reads the topic")
    }

    /// Starts the task of a partition.
    pub(super) fn take(&mut self, tp: TopicPartition, runtime: &Handle) {
        let (mut inputs, mut task) = (Vec::new(), None);
        for topic in self.together(tp.0) {
            let task_context = TaskContext {
                transactions: Some(Arc::clone(&self.transactions)),
                shutdown: self.shutdown.clone(),
                on_error: self.on_error,
                savepoint: Some(Arc::clone(&self.savepoint)),
                failure_router: self.failure_router.clone(),
                ..TaskContext::with_defaults(context(super::INFO), Metrics::new().consumed(topic))
            };
            let (records, partition_state) = (MemoryPartition::retained(), Arc::new(PartitionState::new(tp.1)));
            let record_queue = RecordQueue::Stored(records.clone());
            task = Some(Arc::clone(self.route(topic)).spawn(
                Arc::clone(&partition_state),
                record_queue,
                Arc::new(task_context),
                runtime,
            ));
            inputs.push(Fetch { topic, partition_state, records, next: None });
        }
        self.assignment.insert(tp, Partition { inputs, task: task.expect("the last input starts the task") });
    }

    /// Advances one input of a partition by a step: looks up its start offset, or fetches its next records.
    pub(super) fn step(&mut self, tp: TopicPartition) {
        let Self { assignment, process, transactions, .. } = self;
        let (world, Some(Partition { inputs, .. })) = (&process.world, assignment.get_mut(&tp)) else {
            return;
        };
        let chosen = if inputs.len() > 1 { world.below(inputs.len()) } else { 0 };
        let input = &mut inputs[chosen];
        let tp = (input.topic, tp.1);
        if world.fails(Fault::Renewal, 40)
            && input.partition_state.is_idle()
            && let Some(end) = input.partition_state.next()
        {
            transactions.renew(ProcessedOffset {
                topic_id: None,
                partition_state: Arc::clone(&input.partition_state),
                topic: tp.0,
                end,
                has_moved: false,
            });
        }
        let Some(next) = input.next else {
            input.next = world.broker().position(tp).map(Option::unwrap_or_default);
            return;
        };
        let broker = world.broker();
        let (to, end) = (next + i64::try_from(1 + world.below(12)).unwrap_or_default(), broker.stable_end_of(tp));
        broker.committed(tp, next, to).for_each(|record| input.records.push(record.clone()));
        input.next = Some(to.min(end).max(next));
        if to >= end {
            input.records.set_end(Some(end));
        }
    }

    /// Fetches the end offsets, if its tasks need them.
    pub(super) fn poll_ends(&mut self) {
        let ((ends, history), world) = (&mut self.ends, &self.process.world);
        if !ends.is_needed.load(Ordering::Relaxed) {
            return;
        }
        let broker = world.broker();
        let of =
            |topic: &'static str| (0..world.partitions).map(|number| Some(broker.end_of((topic, number)))).collect();
        let offsets = self.routes.iter().map(|route| route.schemas().topic).map(|topic| (topic, of(topic)));
        let mut snapshot = history.push(offsets.collect(), [time::milliseconds(world.elapsed()); 2]);
        let now = time::now();
        for (topic, settled) in snapshot.settled.iter().filter(|(topic, _)| !topic.ends_with("-repartition")) {
            let records =
                (0..).zip(settled).flat_map(|(number, end)| broker.committed((*topic, number), 0, end.unwrap_or(0)));
            let latest = records.filter_map(|record| record.timestamp).filter(|time| *time <= now).max();
            snapshot.peers.extend(latest.map(|latest| (*topic, latest)));
        }
        ends.publish(snapshot);
    }

    /// Tells the task of a partition to stop after its last commit.
    pub(super) fn halt(&mut self, tp: TopicPartition) {
        self.assignment
            .get(&tp)
            .into_iter()
            .flat_map(|partition| &partition.inputs)
            .for_each(|input| input.partition_state.halt());
    }

    /// Releases the partitions whose tasks have ended, and returns them.
    pub(super) fn leave(&mut self) -> Vec<TopicPartition> {
        let ended = self.assignment.iter().filter(|(_, partition)| partition.task.is_finished());
        let left: Vec<TopicPartition> = ended.map(|(tp, _)| *tp).collect();
        // Like a real member, abandon pending offset renewals, which would overwrite the next owner's commit.
        let removed = left.iter().filter_map(|tp| self.assignment.remove(tp));
        removed.flat_map(|partition| partition.inputs).for_each(|input| input.partition_state.lose());
        left
    }

    /// Marks all partitions as lost. Tasks that have not stopped by the next call are dropped.
    pub(super) fn lose_all(&mut self) {
        for Partition { inputs, task } in self.assignment.values() {
            if inputs[0].partition_state.is_lost() {
                task.abort();
            }
            for input in inputs {
                input.partition_state.lose();
                input.partition_state.halt();
            }
        }
    }

    /// Times out the open transaction of one of its clients.
    pub(super) fn expire(&self, writer_slot: WriterSlot) {
        self.world().broker().expire(&writer_slot.transactional_id(&self.process.transactional_id));
    }

    pub(super) fn kill(&mut self) {
        self.process.is_killed.store(true, Ordering::Relaxed);
        self.shutdown.fail(crate::service::ServiceError::Fatal { reason: "killed".to_owned() });
        self.assignment.values().for_each(|partition| partition.task.abort());
        self.assignment.clear();
    }

    /// Joins the commit thread of a killed process.
    pub(super) fn join(self) {
        // The thread exits at its next request, or when its channel is dropped with the other fields.
        let Self { process, commit_thread, .. } = { self };
        // The pending commits of a stateless task keep the channel open, so advance the time until they time out.
        while process.scheduler.run(commit_thread.thread()) {
            process.world.advance_time(15);
        }
        commit_thread.join().ok();
    }
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
