//! The state of a group member, and the tasks that it starts and stops when its partitions change.
//!
//! * `polling`: the thread that owns the consumer.
//! * `broadcast`: the loop of that thread in a consumer that joins no group.
//! * `commits`: the offsets that this thread commits.
//! * `identity`: the member id that owns the partitions.
//! * `status`: the member's readiness and metrics.

mod polling;
mod broadcast;
mod commits;
mod identity;
mod status;

use std::collections::HashMap;
use std::num::NonZeroUsize;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, Weak};
use std::time::Duration;

use auth::kafka::Authenticated;
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::error::{KafkaError, KafkaResult};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use tokio::runtime;
use tokio::sync::Semaphore;
use topology_codec::offset_metadata::PendingResults;

use super::assignment::{self, AssignedPartition, Assignment};
use super::balance::Balance;
use super::checkpointer::Checkpointer;
use super::co_partitioning::CoPartitioning;
use super::handle::GroupHandle;
use super::positions::Resolved;
use super::recreated::{TopicHistory, TopicIdentity};
use crate::client::prefetch::Prefetch;
use crate::engine::Route;
use crate::engine::failure_router::FailureRouter;
use crate::engine::flow_check::FlowCheck;
use crate::engine::offset_metadata::MemberMetadata;
use crate::engine::partition_state::PartitionState;
use crate::engine::policy::{Assignor, OnError, Start};
use crate::engine::queue::{Assigned, GapReporter, PartitionClient, RecordQueue};
use crate::engine::savepoint::SavepointExchange;
use crate::engine::transactions::Transactions;
use crate::engine::worker::TaskContext;
use crate::librdkafka::{PartitionQueue, TopicId, TopicIds};
use crate::service::group_protocol::GroupProtocol;
use crate::service::metrics::Metrics;
use crate::service::readiness::Readiness;
use crate::service::settings::OnGap;
use crate::service::{Service, Shutdown, ShutdownDeadline};

pub(super) use polling::run;

/// The timeout of a request that blocks the polling thread.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Clone, Debug)]
pub(crate) struct Membership {
    pub(crate) group: &'static str,
    /// Whether the service reads all partitions without joining `group`.
    pub(crate) is_broadcast: bool,
    pub(crate) start: Start,
    pub(crate) assignor: Assignor,
    pub(crate) on_error: OnError,
    /// The number of records that are processed concurrently. `None` means one per partition.
    pub(crate) concurrency: Option<NonZeroUsize>,
    /// Commits offsets and output together, if the service is exactly-once.
    pub(crate) transactions: Option<Arc<Transactions>>,
    /// Routes failed records to the retry and dead-letter topics.
    pub(crate) failure_router: Option<FailureRouter>,
    /// The topics that no other service reads. Their records are deleted once they are committed.
    pub(crate) own_topics: Vec<&'static str>,
    /// The results that the processor holds back, for comparison with the metadata of its committed offsets.
    pub(crate) pending: PendingResults,
    pub(crate) flow_check: Option<Arc<FlowCheck>>,
    pub(crate) offset_metadata: Arc<MemberMetadata>,
    pub(crate) hooks: GroupHooks,
}

/// How a stream processor takes part in its group. Other services use the default.
#[derive(Clone, Debug, Default)]
pub(crate) struct GroupHooks {
    /// Set for a stateful processor.
    pub(crate) checkpointer: Option<Arc<dyn Checkpointer>>,
    /// Receives the member's handle before it joins.
    pub(crate) handle: Arc<OnceLock<GroupHandle>>,
    /// Whether senders of commands find this instance by the metadata of its committed offsets.
    pub(crate) has_callers: bool,
    pub(crate) savepoint: Option<Arc<SavepointExchange>>,
}

pub(crate) type Client = BaseConsumer<Member>;

/// A partition of the member's client.
struct OwnedPartition {
    client: Weak<Authenticated<Client>>,
    topic: &'static str,
    partition: i32,
}

impl PartitionClient for OwnedPartition {
    fn seek(&self, offset: Offset) -> KafkaResult<()> {
        self.client.upgrade().ok_or(KafkaError::Canceled)?.seek(self.topic, self.partition, offset, REQUEST_TIMEOUT)
    }

    fn topic_id(&self) -> Option<TopicId> {
        let client = self.client.upgrade()?;
        client.context().refresh_topic_ids(&client).remove(self.topic)?
    }

    fn topic_id_at(&self, broker: i32) -> Option<TopicId> {
        let client = self.client.upgrade()?;
        let ids = TopicIds::new(client.client());
        ids.request_from(broker, &[self.topic], REQUEST_TIMEOUT);
        let mut reported = ids.poll_response(REQUEST_TIMEOUT)?;
        reported.remove(self.topic)?
    }
}

/// The consumer's callback context, and the member's state.
pub(crate) struct Member {
    pub(super) group: &'static str,
    /// The client that owns this context.
    client: OnceLock<Weak<Authenticated<Client>>>,
    pub(super) transactions: Option<Arc<Transactions>>,
    pub(super) checkpointer: Option<Arc<dyn Checkpointer>>,
    pub(super) pending: PendingResults,
    pub(super) flow_check: Option<Arc<FlowCheck>>,
    pub(super) offset_metadata: Arc<MemberMetadata>,
    savepoint: Option<Arc<SavepointExchange>>,
    on_gap: OnGap,
    pub(super) protocol: GroupProtocol,
    assignor: Assignor,
    pub(super) shutdown: Shutdown,
    assignment: Mutex<Assignment>,
    /// The member id at the last assignment.
    assigned_to: Mutex<Option<String>>,
    pub(super) co_partitioning: CoPartitioning,
    /// Set before the member joins, if it subscribes to one topic for all its sub-topologies.
    pub(super) balance: OnceLock<Balance>,
    pub(super) prefetch: Prefetch,
    own_topics: Vec<&'static str>,
    routes: HashMap<&'static str, (Arc<dyn Route>, Arc<TaskContext>)>,
    /// Keyed by the topics of the routes.
    pub(super) histories: HashMap<&'static str, Arc<TopicHistory>>,
    /// The runtime for handlers, and a second runtime whose timers handlers cannot block.
    handlers: runtime::Handle,
    clock: runtime::Handle,
    stuck_after: Option<Duration>,
    /// Whether senders of commands must be able to find this instance before it has processed a record.
    has_callers: bool,
    pub(super) rebalances: AtomicU64,
    pub(super) metrics: Arc<Metrics>,
    pub(super) readiness: Arc<Readiness>,
}

impl Member {
    fn new(service: &Service, membership: Membership, routes: Vec<Arc<dyn Route>>) -> Self {
        let permits = membership.concurrency.map(|concurrency| Arc::new(Semaphore::new(concurrency.get())));
        let transactions = membership.transactions.clone();
        let histories = routes.iter().map(|route| (route.schemas().topic, Arc::default())).collect();
        let routes = routes.into_iter().map(|route| {
            let topic = route.schemas().topic;
            let task_context = TaskContext {
                is_broadcast: membership.is_broadcast,
                yields: service.is_embedded,
                on_error: membership.on_error,
                requested_skips: Arc::clone(&membership.offset_metadata.skips),
                failure_router: membership.failure_router.clone(),
                delay: route.delay(),
                width: membership.concurrency.map_or(1, NonZeroUsize::get),
                permits: permits.clone(),
                transactions: membership.transactions.clone(),
                savepoint: membership.hooks.savepoint.clone(),
                idle_time: None,
                skip_reasons: None,
                slowdown: 1,
                context: service.context(),
                shutdown: service.shutdown().clone(),
                registry: service.registry().clone(),
                readiness: Arc::clone(service.readiness()),
                metrics: service.metrics().consumed(topic),
                #[cfg(feature = "opentelemetry")]
                tracer: service.tracer.clone().map(|tracer| (tracer, membership.group)),
            };
            (topic, (route, Arc::new(task_context)))
        });
        Self {
            group: membership.group,
            client: OnceLock::new(),
            transactions,
            checkpointer: membership.hooks.checkpointer,
            pending: membership.pending,
            flow_check: membership.flow_check,
            offset_metadata: Arc::clone(&membership.offset_metadata),
            savepoint: membership.hooks.savepoint.clone(),
            on_gap: service.settings().on_gap(),
            protocol: GroupProtocol::of(service.settings()),
            assignor: membership.assignor,
            shutdown: service.shutdown().clone(),
            assignment: Mutex::default(),
            assigned_to: Mutex::default(),
            co_partitioning: CoPartitioning::default(),
            balance: OnceLock::new(),
            prefetch: Prefetch::default(),
            own_topics: membership.own_topics,
            routes: routes.collect(),
            histories,
            handlers: runtime::Handle::current(),
            clock: service.watch().clone(),
            stuck_after: service.settings().stuck_after(),
            has_callers: membership.hooks.has_callers,
            rebalances: AtomicU64::new(0),
            metrics: Arc::clone(service.metrics()),
            readiness: Arc::clone(service.readiness()),
        }
    }

    /// The assigned partitions. Never hold this lock across a client call that can invoke a callback.
    pub(super) fn assignment(&self) -> MutexGuard<'_, Assignment> {
        self.assignment.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn assigned_to(&self) -> MutexGuard<'_, Option<String>> {
        self.assigned_to.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts the tasks of newly assigned partitions, before they are fetched.
    pub(super) fn start_tasks(&self, list: &TopicPartitionList, resolved: &Resolved) {
        let Some(client) = self.client.get().and_then(Weak::upgrade) else { return };
        let mut assignment = self.assignment();
        for element in list.elements() {
            let Some((&topic, (route, task_context))) = self.routes.get_key_value(element.topic()) else { continue };
            let partition = element.partition();
            let Some(queue) = PartitionQueue::open(&client, topic, partition) else { continue };
            self.prefetch.add(&queue);
            let start = if let Offset::Offset(offset) = element.offset() { Some(offset) } else { None };
            let identity = resolved.identities.get(topic).cloned().unwrap_or_else(|| self.histories[topic].current());
            let topic_id = identity.id();
            let (partition_state, waker) = (self.partition_state(identity, partition), queue.waker());
            let is_unidentified = resolved.unidentified.iter().any(|own| own.0 == topic && own.1 == partition);
            let assigned = Assigned {
                client: Box::new(OwnedPartition { client: Arc::downgrade(&client), topic, partition }),
                partition_state: Arc::clone(&partition_state),
                start,
                is_unidentified,
                is_internal: self.own_topics.contains(&topic),
                gaps: GapReporter { topic, partition, on_gap: self.on_gap, task_context: Arc::clone(task_context) },
            };
            let record_queue = RecordQueue::fetched(queue, assigned);
            let task = Arc::clone(route).spawn(
                Arc::clone(&partition_state),
                record_queue,
                Arc::clone(task_context),
                &self.handlers,
            );
            let mut owned = AssignedPartition::new(partition_state, task, waker);
            (owned.committed, owned.topic_id, owned.is_unidentified) = (start, topic_id, is_unidentified);
            owned.lacks_offset = element.offset() == Offset::Beginning;
            assignment.insert(topic, partition, owned);
        }
    }

    fn partition_state(&self, identity: TopicIdentity, partition: i32) -> Arc<PartitionState> {
        let mut partition_state = PartitionState::new(partition);
        partition_state.checkpointer.clone_from(&self.checkpointer);
        partition_state.topic = identity;
        // During a shutdown the committed offsets may be unknown, so the task would start at the wrong offset.
        if self.shutdown.is_set() {
            partition_state.halt();
        }
        Arc::new(partition_state)
    }

    pub(super) fn revoke(&self, client: &Client, list: &TopicPartitionList) {
        let removed = self.assignment().remove(list);
        self.release(client, removed);
        // The next generation may not fence offsets in flight: a coordinator that restarts during a rebalance uses its
        // number again, and a member epoch is unchanged while more revocations are pending. Wait until the coordinator
        // has the offsets: the next owner then waits for their transaction.
        if let Some(transactions) = &self.transactions {
            transactions.await_offsets_in_flight();
        }
    }

    fn revoke_all(&self, client: &Client) {
        let removed = self.assignment().remove_all();
        self.release(client, removed);
    }

    /// Stops all tasks without committing, after a fatal error. They would otherwise outlive an embedded service.
    fn abandon_all(&self) {
        let mut removed = self.assignment().remove_all();
        removed.iter().for_each(|(_, _, owned)| owned.partition_state.lose());
        assignment::finish(&mut removed, ShutdownDeadline::WORK, &self.clock);
    }

    /// Finishes the records in flight and commits them, unless the assignment was lost.
    fn release(&self, client: &Client, mut partitions: Vec<(&'static str, i32, AssignedPartition)>) {
        if partitions.is_empty() {
            return;
        }
        if self.is_assignment_lost(client) {
            partitions.iter().for_each(|(_, _, owned)| owned.partition_state.lose());
        }
        assignment::finish(&mut partitions, ShutdownDeadline::WORK, &self.clock);
        let progress = (!self.is_assignment_lost(client)).then(|| self.last_offsets(client, &partitions));
        for (topic, partition, owned) in &partitions {
            // Cancel any pending offset renewal, because a late commit would undo the next owner's progress.
            owned.partition_state.lose();
            self.metrics.forget_lag(topic, *partition);
        }
        let Some(progress) = progress else {
            for (topic, partition, _) in &partitions {
                commits::discard_stored_offset(client, topic, *partition);
            }
            return tracing::warn!(group = self.group, "partitions were lost; uncommitted records will be redelivered");
        };
        if progress.count() > 0
            && let Err(error) = self.commit_final(client, &progress)
        {
            self.metrics.commit_failed();
            tracing::warn!(
                group = self.group,
                "the final offset commit failed, so its records will be redelivered: {error}"
            );
        }
    }

    /// Records the id that one broker has reported for a topic.
    fn observe(&self, topic: &str, id: TopicId, requested_at: i64) {
        self.histories.get(topic).iter().for_each(|history| history.observe_as_of(id, requested_at));
    }

    /// Fetches the ids of all topics from one broker, and from all if one is unknown. Returns the first response, as
    /// [`TopicIds::fetch`] does. Blocks.
    pub(super) fn refresh_topic_ids(&self, client: &Client) -> HashMap<String, Option<TopicId>> {
        let (topics, requested_at) = (Vec::from_iter(self.routes.keys().copied()), crate::record::time::now());
        let ids = TopicIds::fetch(client.client(), &topics, REQUEST_TIMEOUT);
        for (topic, id) in &ids {
            id.iter().for_each(|id| self.observe(topic, *id, requested_at));
        }
        self.resolve_doubts(client);
        ids
    }

    /// Asks all brokers if one has reported an unknown topic id. Only then does it block.
    fn resolve_doubts(&self, client: &Client) {
        if self.histories.values().any(|history| history.is_in_doubt()) {
            self.agree_on_topic_ids(client);
        }
    }

    /// Records the ids on which the brokers agree, and wakes the tasks of recreated topics. Returns the ids as
    /// [`TopicIds::fetch_agreed`] does. Blocks.
    pub(super) fn agree_on_topic_ids(&self, client: &Client) -> HashMap<String, Option<TopicId>> {
        let (topics, doubts): (Vec<&str>, Vec<usize>) =
            self.histories.iter().map(|(topic, history)| (*topic, history.doubts())).unzip();
        let requested_at = crate::record::time::now();
        let ids = TopicIds::fetch_agreed(client.client(), &topics, REQUEST_TIMEOUT);
        for (topic, doubts) in topics.into_iter().zip(doubts) {
            let Some(&id) = ids.get(topic) else { continue };
            self.histories[topic].agree(id, doubts);
            id.into_iter().for_each(|id| self.observe(topic, id, requested_at));
        }
        let assignment = self.assignment();
        let outdated = assignment.iter().filter(|(_, _, owned)| owned.partition_state.topic.is_outdated());
        outdated.for_each(|(_, _, owned)| owned.waker.notify_one());
        ids
    }

    /// The newest known topic of each name.
    pub(super) fn current_identities(&self) -> HashMap<&'static str, TopicIdentity> {
        self.histories.iter().map(|(topic, history)| (*topic, history.current())).collect()
    }

    pub(super) fn log_assignment_error(&self, what: &str, outcome: KafkaResult<()>) {
        if let Err(error) = outcome {
            tracing::warn!(group = self.group, "cannot {what} partitions: {error}");
        }
    }

    pub(super) fn describe(&self) -> String {
        let mut owned: Vec<String> =
            self.assignment().iter().map(|(topic, partition, _)| format!("{topic}[{partition}]")).collect();
        owned.sort_unstable();
        if owned.is_empty() { "no partition".to_owned() } else { owned.join(" ") }
    }
}
