//! The polling thread, which owns the consumer: it handles rebalances, starts and stops tasks, and commits offsets.

use std::collections::HashMap;
use std::num::NonZeroUsize;
use std::sync::mpsc::channel;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, Weak};
use std::thread;
use std::time::{Duration, Instant};

use auth::kafka::Authenticated;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::error::{KafkaError, KafkaResult};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use tokio::runtime;
use tokio::sync::{Semaphore, oneshot};
use topology_codec::offset_metadata::PendingResults;

use super::assignment::{self, Assignment, Owned};
use super::checkpointer::Checkpointer;
use super::co_partitioning::CoPartitioning;
use super::fetch_watch::FetchWatch;
use super::handle::GroupHandle;
use super::purge::Purge;
use super::recreated::{RecreationWatch, TopicIdentity};
use super::start;
use crate::client::config;
use crate::engine::Route;
use crate::engine::failure_router::FailureRouter;
use crate::engine::partition_state::PartitionState;
use crate::engine::policy::{OnError, Start};
use crate::engine::queue::{Assigned, GapReporter, PartitionClient, RecordQueue};
use crate::engine::transactions::{ProcessedOffset, Transactions};
use crate::engine::worker::TaskContext;
use crate::librdkafka::{GroupMetadata, PartitionQueue, TopicId, TopicIds};
use crate::service::group_protocol::GroupProtocol;
use crate::service::metrics::Metrics;
use crate::service::readiness::{Need, Readiness, Stuck};
use crate::service::settings::OnGap;
use crate::service::{Service, ServiceError, Shutdown, ShutdownDeadline};

/// The maximum time that the thread blocks in one poll.
const POLL_TIMEOUT: Duration = Duration::from_millis(100);
/// How often the tasks' offsets are stored in the client, which commits them every second.
const STORE_INTERVAL: Duration = Duration::from_millis(100);
/// How often committed offsets are committed again. Brokers expire offsets some days after their last commit (7 by
/// default), some even while the group is active, and an idle partition has no other commits.
const RENEW_INTERVAL: Duration = Duration::from_hours(1);
/// How often end offsets are requested for partitions whose fetching is suspended.
const END_OFFSETS_INTERVAL: Duration = Duration::from_secs(2);
/// How long a client may take to close.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);
/// The timeout of a request that blocks the polling thread.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

/// The configuration of a group member.
#[derive(Clone, Debug)]
pub(crate) struct Membership {
    pub(crate) group: &'static str,
    pub(crate) start: Start,
    pub(crate) on_error: OnError,
    /// The number of records that are processed concurrently. `None` means one per partition.
    pub(crate) concurrency: Option<NonZeroUsize>,
    /// Commits offsets and output together, if the service is exactly-once.
    pub(crate) transactions: Option<Arc<Transactions>>,
    /// Routes failed records to the retry and dead-letter topics.
    pub(crate) failure_router: Option<FailureRouter>,
    /// The topics that no other service reads. Their records are deleted once they are committed.
    pub(crate) own_topics: Vec<&'static str>,
    /// What the metadata of the committed offsets is checked against.
    pub(crate) pending: PendingResults,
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
}

/// The consumer client of a member.
pub(crate) type Client = BaseConsumer<Member>;

/// Joins the group and processes records until the service shuts down.
pub(crate) async fn run(
    service: &Service,
    membership: Membership,
    mut routes: Vec<Arc<dyn Route>>,
) -> Result<(), ServiceError> {
    let Membership { group, start, .. } = membership;
    let names = |routes: &[Arc<dyn Route>]| routes.iter().map(|route| route.schemas().topic).collect();
    let sources: Vec<&'static str> = names(&routes);
    if let Some(failure_router) = &membership.failure_router {
        routes.extend(failure_router.routes(&routes));
    }
    let topics: Vec<&'static str> = names(&routes);
    let mut config = config::consumer_config(service, group);
    let co_partitioning = CoPartitioning::of(&routes);
    if !co_partitioning.is_empty() {
        config = config::reading_together(config, service);
    }
    if !co_partitioning.is_empty() || routes.iter().any(|route| route.needs_ends()) {
        // Merging partitions, watermarks and the idle timeout all need to know when a partition is at its end.
        config.set("enable.partition.eof", "true");
    }
    let leading_topics: Vec<&'static str> =
        topics.iter().copied().filter(|topic| !co_partitioning.has(topic)).collect();
    let (transactions, handle) = (membership.transactions.clone(), Arc::clone(&membership.hooks.handle));
    if transactions.is_some() {
        config.set("enable.auto.commit", "false");
    }
    let member = Member { co_partitioning, ..Member::new(service, membership, routes) };
    let client = Arc::new(config.create_with_context::<_, Client>(member).map_err(ServiceError::client)?);
    client.context().client.set(Arc::downgrade(&client)).expect("this is the only place that sets it");
    if let Some(transactions) = transactions {
        transactions.of(GroupHandle(Arc::downgrade(&client)));
    }
    handle.set(GroupHandle(Arc::downgrade(&client))).ok();
    let asked = Arc::clone(&client);
    let state = move |topic: &str| {
        let state = config::topic_state(asked.client(), topic);
        // Nothing else polls the client yet, and the reason for a failed login is among its events.
        let deadline = Instant::now() + POLL_TIMEOUT;
        while state != config::TopicState::Exists && Instant::now() < deadline {
            asked.poll(POLL_TIMEOUT);
        }
        state
    };
    config::await_topics(service, topics.clone(), state).await?;
    start::position(service, &client, start, &sources).await?;
    service.waits_quietly(Need::Group, &format!("joining group `{group}`"));
    service.readiness().started();
    let (ending, is_static) = (service.ending().clone(), config.get("group.instance.id").is_some());
    let (ended, end) = oneshot::channel();
    let polling = move || {
        let outcome = poll_until_shutdown(&client, &leading_topics, &topics, &ending);
        // This thread leaves the group before it reports to the service.
        if is_static {
            close(client)
        } else {
            leave(client)
        }
        ended.send(outcome).ok();
    };
    thread::Builder::new().name("consumer".to_owned()).spawn(polling).map_err(ServiceError::Threads)?;
    end.await.unwrap_or_else(|_| Err(ServiceError::Fatal { reason: "the polling thread panicked".to_owned() }))
}

/// Leaves the group immediately. A stuck handler holds a reference to the client, which would otherwise leave only when
/// it is dropped.
fn leave(client: Arc<Authenticated<Client>>) {
    let Err(held) = Arc::try_unwrap(client) else { return };
    held.unsubscribe();
    let deadline = Instant::now() + REQUEST_TIMEOUT;
    while held.assignment().is_ok_and(|owned| owned.count() > 0) && Instant::now() < deadline {
        held.poll(POLL_TIMEOUT);
    }
    close(held);
}

/// Drops the client on another thread, because closing waits for the brokers without a timeout and must not block the
/// shutdown. A static member keeps its membership.
fn close(client: Arc<Authenticated<Client>>) {
    let (closed_sender, closed_receiver) = channel::<()>();
    let closing = move || {
        drop(client);
        drop(closed_sender);
    };
    if thread::Builder::new().name("closing".to_owned()).spawn(closing).is_ok() {
        closed_receiver.recv_timeout(CLOSE_TIMEOUT).ok();
    }
}

/// The member subscribes to `leading_topics`; the other `topics` follow their assignment.
fn poll_until_shutdown(
    client: &Client,
    leading_topics: &[&str],
    topics: &[&str],
    ending: &Shutdown,
) -> Result<(), ServiceError> {
    if ending.is_set() {
        return Ok(());
    }
    client.subscribe(leading_topics).map_err(ServiceError::client)?;
    let member = Arc::clone(client.context());
    let (mut stored, mut renewed, mut counted) = (Instant::now(), Instant::now(), Instant::now());
    let mut purge = Purge::new(client.client());
    let (mut recreation_watch, mut fetches) = (RecreationWatch::new(client, topics), FetchWatch::new());
    while !ending.is_set() {
        // Polling returns no records, because each partition has its own queue.
        if let Some(Err(error)) = client.poll(POLL_TIMEOUT) {
            member.handle_poll_error(client, &error).inspect_err(|_| member.abandon_all())?;
        }
        // A rebalance may have refused the committed offsets, whose metadata nothing may replace then.
        if ending.is_set() {
            break;
        }
        if stored.elapsed() >= STORE_INTERVAL {
            stored = Instant::now();
            member.store_progress(client);
            member.announce(client);
            member.commit_log_starts(client);
            member.report_stuck();
            recreation_watch
                .take(&member.readiness)
                .into_iter()
                .for_each(|(topic, id, asked)| member.observe(&topic, id, asked));
        }
        if counted.elapsed() >= END_OFFSETS_INTERVAL {
            counted = Instant::now();
            member.update_suspended_lag(client);
            member.report_empty_assignment(client);
            fetches.check(client);
            // A task finds a gap that no record follows, and repeats a seek that has failed, only when it is woken.
            member.assignment().iter().for_each(|(_, _, owned)| owned.waker.notify_one());
        }
        purge.request(|| member.internal_topic_offsets());
        purge.report(&member.metrics, &member.readiness);
        if renewed.elapsed() >= RENEW_INTERVAL {
            renewed = Instant::now();
            member.renew(client);
        }
    }
    member.revoke_all(client);
    Ok(())
}

/// Makes the final commit for revoked partitions. Blocks.
///
/// The offsets are also stored, because the client commits its stored offsets again on revocation, and an older stored
/// offset would undo this commit.
fn commit_final(client: &Client, progress: &TopicPartitionList) -> KafkaResult<()> {
    client.store_offsets(progress)?;
    client.commit(progress, CommitMode::Sync)
}

/// Keeps the client from committing the offset that is stored for a partition.
fn discard_stored_offset(client: &Client, topic: &str, partition: i32) {
    let mut without_offset = TopicPartitionList::new();
    without_offset.add_partition(topic, partition);
    if let Err(error) = client.store_offsets(&without_offset) {
        tracing::debug!(topic, partition, "cannot discard the stored offset: {error}");
    }
}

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
        RecreationWatch::fetch(&*self.client.upgrade()?, &[self.topic], REQUEST_TIMEOUT).remove(self.topic)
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
    on_gap: OnGap,
    protocol: GroupProtocol,
    pub(super) ending: Shutdown,
    assignment: Mutex<Assignment>,
    pub(super) co_partitioning: CoPartitioning,
    own_topics: Vec<&'static str>,
    routes: HashMap<&'static str, (Arc<dyn Route>, Arc<TaskContext>)>,
    /// Keyed by the topics of the routes.
    identities: HashMap<&'static str, TopicIdentity>,
    /// The runtime for handlers, and a runtime whose timers they cannot block.
    handlers: runtime::Handle,
    clock: runtime::Handle,
    stuck_after: Option<Duration>,
    /// Whether senders of commands must be able to find this instance before it has processed a record.
    has_callers: bool,
    pub(super) metrics: Arc<Metrics>,
    pub(super) readiness: Arc<Readiness>,
}

impl Member {
    fn new(service: &Service, membership: Membership, routes: Vec<Arc<dyn Route>>) -> Self {
        let permits = membership.concurrency.map(|concurrency| Arc::new(Semaphore::new(concurrency.get())));
        let transactions = membership.transactions.clone();
        let identities = routes.iter().map(|route| (route.schemas().topic, TopicIdentity::default())).collect();
        let routes = routes.into_iter().map(|route| {
            let topic = route.schemas().topic;
            let task_context = TaskContext {
                yields: service.is_embedded,
                on_error: membership.on_error,
                failure_router: membership.failure_router.clone(),
                delay: route.delay(),
                width: membership.concurrency.map_or(1, NonZeroUsize::get),
                permits: permits.clone(),
                transactions: membership.transactions.clone(),
                quiet: None,
                skip_reasons: None,
                context: service.context(),
                ending: service.ending().clone(),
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
            on_gap: service.settings().on_gap(),
            protocol: GroupProtocol::of(service.settings()),
            ending: service.ending().clone(),
            assignment: Mutex::default(),
            co_partitioning: CoPartitioning::default(),
            own_topics: membership.own_topics,
            routes: routes.collect(),
            identities,
            handlers: runtime::Handle::current(),
            clock: service.watch().clone(),
            stuck_after: service.settings().stuck_after(),
            has_callers: membership.hooks.has_callers,
            metrics: Arc::clone(service.metrics()),
            readiness: Arc::clone(service.readiness()),
        }
    }

    /// The assigned partitions. Never hold this lock across a client call that can invoke a callback.
    pub(super) fn assignment(&self) -> MutexGuard<'_, Assignment> {
        self.assignment.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts the tasks of newly assigned partitions, before they are fetched.
    pub(super) fn start_tasks(&self, list: &TopicPartitionList) {
        let Some(client) = self.client.get().and_then(Weak::upgrade) else { return };
        let topics: Vec<&str> = self.routes.keys().copied().collect();
        if list.count() > 0 {
            let asked = crate::record::time::now();
            RecreationWatch::fetch(&client, &topics, REQUEST_TIMEOUT)
                .into_iter()
                .for_each(|(topic, id)| self.observe(&topic, id, asked));
        }
        let mut assignment = self.assignment();
        for element in list.elements() {
            let Some((&topic, (route, task_context))) = self.routes.get_key_value(element.topic()) else { continue };
            let partition = element.partition();
            let Some(queue) = PartitionQueue::open(&client, topic, partition) else { continue };
            let start = if let Offset::Offset(offset) = element.offset() { Some(offset) } else { None };
            let (partition_state, waker) = (self.partition_state(topic, partition), queue.waker());
            let assigned = Assigned {
                client: Box::new(OwnedPartition { client: Arc::downgrade(&client), topic, partition }),
                partition_state: Arc::clone(&partition_state),
                start,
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
            let mut owned = Owned::new(partition_state, task, waker);
            owned.committed = start;
            owned.lacks_offset = element.offset() == Offset::Beginning;
            assignment.insert(topic, partition, owned);
        }
    }

    fn partition_state(&self, topic: &str, partition: i32) -> Arc<PartitionState> {
        let mut partition_state = PartitionState::new(partition);
        partition_state.checkpointer.clone_from(&self.checkpointer);
        self.identities[topic].id().into_iter().for_each(|id| partition_state.topic.observe(id));
        // A service that is shutting down has not waited for the committed offsets, and would read from the wrong ones.
        if self.ending.is_set() {
            partition_state.halt();
        }
        Arc::new(partition_state)
    }

    pub(super) fn revoke(&self, client: &Client, list: &TopicPartitionList) {
        let removed = self.assignment().remove(list);
        self.release(client, removed);
        // A member's epoch stays the same while it has more partitions to revoke, so it may not fence offsets in flight.
        // Once they have arrived, the next owner waits for their transaction.
        if let (GroupProtocol::Consumer, Some(transactions)) = (self.protocol, &self.transactions) {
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
    fn release(&self, client: &Client, mut partitions: Vec<(&'static str, i32, Owned)>) {
        if client.assignment_lost() {
            partitions.iter().for_each(|(_, _, owned)| owned.partition_state.lose());
        }
        assignment::finish(&mut partitions, ShutdownDeadline::WORK, &self.clock);
        let progress = self.last_offsets(client, &partitions);
        for (topic, partition, owned) in &partitions {
            // No task waits for an offset renewal. If it were committed later, it would undo the next owner's progress.
            owned.partition_state.lose();
            self.metrics.forget_lag(topic, *partition);
        }
        if client.assignment_lost() {
            tracing::warn!(group = self.group, "partitions were lost; uncommitted records will be redelivered");
        } else if progress.count() > 0
            && let Err(error) = commit_final(client, &progress)
        {
            self.metrics.commit_failed();
            tracing::warn!(
                group = self.group,
                "the final offset commit failed, so its records will be redelivered: {error}"
            );
        }
    }

    /// What is left to commit for partitions whose tasks have ended. A topic may have been recreated since its id was
    /// last polled, and an offset of the old topic would skip records of the new one.
    fn last_offsets(&self, client: &Client, partitions: &[(&'static str, i32, Owned)]) -> TopicPartitionList {
        let mut offsets = TopicPartitionList::new();
        if partitions.is_empty() || client.assignment_lost() {
            return offsets;
        }
        let ids = TopicIds::fetch(client.client(), &self.routes.keys().copied().collect::<Vec<_>>(), REQUEST_TIMEOUT);
        for (topic, partition, owned) in partitions {
            match ids.get(*topic) {
                Some(Some(id)) => owned.partition_state.topic.observe(*id),
                // The topic is deleted, and can exist again by the time a commit arrives.
                Some(None) => {
                    discard_stored_offset(client, topic, *partition);
                    continue;
                }
                None => {}
            }
            let uncommitted = owned.partition_state.next().filter(|_| self.transactions.is_none());
            if let Some(offset) = if owned.partition_state.topic.is_outdated() { Some(0) } else { uncommitted } {
                assignment::add_offset(&mut offsets, topic, *partition, offset);
            }
        }
        offsets
    }

    /// Stores the tasks' offsets in the client, which auto-commits them and retries failed commits. An explicit
    /// asynchronous commit would fail silently, because librdkafka reports only its own commits to the callback.
    fn store_progress(&self, client: &Client) {
        if self.transactions.is_some() {
            return;
        }
        let (progress, moved_backwards) = {
            let mut assignment = self.assignment();
            (assignment.take_progress(), assignment.take_moved_backwards())
        };
        if progress.count() > 0
            && let Err(error) = client.store_offsets(&progress)
        {
            self.assignment().forget_stored(&progress);
            tracing::debug!(group = self.group, "cannot store offsets: {error}");
        }
        // If it fails, the client's next statistics show the higher offset again.
        self.commit_in_background(client, &moved_backwards);
    }

    /// The committed offsets of the topics that no other service reads.
    fn internal_topic_offsets(&self) -> Vec<(&'static str, i32, i64)> {
        let assignment = self.assignment();
        let own = assignment.iter().filter(|(topic, ..)| self.own_topics.contains(topic));
        own.filter_map(|(topic, partition, owned)| Some((topic, partition, owned.partition_state.next()?))).collect()
    }

    /// Commits the committed offsets again, so that they do not expire.
    fn renew(&self, client: &Client) {
        let Some(transactions) = &self.transactions else {
            let positions = self.assignment().positions();
            return self.commit_in_background(client, &positions);
        };
        for (topic, _, owned) in self.assignment().iter() {
            // A partition with records in flight commits soon anyway, and in order.
            if let Some(end) =
                owned.partition_state.next().or(owned.committed).filter(|_| owned.partition_state.is_idle())
            {
                transactions.renew(ProcessedOffset {
                    partition_state: Arc::clone(&owned.partition_state),
                    topic,
                    end,
                    has_moved: false,
                });
            }
        }
    }

    /// Commits this instance's offset metadata for assigned partitions that have had no record to commit it with.
    fn announce(&self, client: &Client) {
        let Some(transactions) = self.transactions.as_ref().filter(|transactions| transactions.has_offset_metadata())
        else {
            return;
        };
        let unannounced = self.assignment().unannounced();
        if unannounced.count() == 0 {
            return;
        }
        let committed = match client.committed_offsets(unannounced, REQUEST_TIMEOUT) {
            Ok(committed) => committed,
            Err(error) => {
                tracing::debug!(group = self.group, "cannot fetch committed offsets: {error}");
                return;
            }
        };
        for (topic, partition, owned) in self.assignment().iter_mut() {
            // An offset that could not be fetched is requested again. It must not be mistaken for one that was never
            // committed.
            let found = committed.find_partition(topic, partition).filter(|found| found.error().is_ok());
            let Some(found) = found else { continue };
            owned.is_announced = true;
            // A partition without a committed offset has no state. But the first command for an aggregate can arrive at
            // any instance.
            let first = (self.has_callers && owned.partition_state.is_idle()).then_some(owned.first);
            let found = if let Offset::Offset(end) = found.offset() { Some(end) } else { None };
            // The offset of the assignment is ahead of the group's if it was recovered from a checkpoint.
            if let Some(end) = found.max(owned.committed).or(first) {
                transactions.renew(ProcessedOffset {
                    partition_state: Arc::clone(&owned.partition_state),
                    topic,
                    end,
                    has_moved: false,
                });
            }
        }
    }

    /// Commits the log start offset of partitions that have no offset, and whose records have all expired. Without a committed
    /// offset, tools such as KEDA count every record that was ever written as lag.
    fn commit_log_starts(&self, client: &Client) {
        // The offsets of a stateful processor must match its checkpoints.
        if self.checkpointer.is_some() {
            return;
        }
        let mut starts = TopicPartitionList::new();
        for (topic, partition, owned) in self.assignment().iter_mut() {
            let partition_state = &owned.partition_state;
            let is_unread = owned.lacks_offset && partition_state.is_idle() && partition_state.next().is_none();
            if !is_unread || owned.first == 0 || owned.first != owned.end {
                continue;
            }
            if let Some(transactions) = &self.transactions {
                let partition_state = Arc::clone(partition_state);
                transactions.renew(ProcessedOffset { partition_state, topic, end: owned.first, has_moved: false });
                owned.committed = Some(owned.first);
            } else {
                assignment::add_offset(&mut starts, topic, partition, owned.first);
            }
            owned.lacks_offset = false;
        }
        if starts.count() > 0
            && let Err(error) = client.store_offsets(&starts)
        {
            tracing::debug!(group = self.group, "cannot store offsets: {error}");
        }
    }

    /// Records a topic's id, and makes its tasks restart from the beginning if the topic was recreated.
    fn observe(&self, topic: &str, id: TopicId, asked: i64) {
        let Some(identity) = self.identities.get(topic) else { return };
        identity.observe(id);
        if identity.is_outdated() {
            const RECREATED: &str = "the topic was deleted and recreated; reading it from the beginning";
            tracing::warn!(group = self.group, topic, "{RECREATED}");
            self.readiness.note_error(format!("{topic}: {RECREATED}"));
        }
        let Some(newest) = identity.adopt() else { return };
        for (_, _, owned) in self.assignment().iter().filter(|(name, ..)| *name == topic) {
            owned.partition_state.topic.observe_as_of(newest, asked);
            if owned.partition_state.topic.is_outdated() {
                owned.waker.notify_one();
            }
        }
    }

    fn commit_in_background(&self, client: &Client, offsets: &TopicPartitionList) {
        if offsets.count() > 0
            && let Err(error) = client.commit(offsets, CommitMode::Async)
        {
            tracing::debug!(group = self.group, "cannot commit offsets: {error}");
        }
    }

    /// Updates the readiness of a member without partitions, which gets no rebalance under the consumer protocol.
    fn report_empty_assignment(&self, client: &Client) {
        if self.protocol == GroupProtocol::Classic || self.assignment().iter().next().is_some() {
            return;
        }
        if GroupMetadata::of(client).is_some_and(|metadata| metadata.has_joined()) {
            self.readiness.met(Need::Group);
        } else {
            self.readiness.waits(Need::Group, format!("joining group `{}`", self.group));
        }
    }

    /// Reports stuck handlers: once in the log, and in `/ready` for as long as they are stuck.
    fn report_stuck(&self) {
        let Some(limit) = self.stuck_after else { return };
        let stuck = self.assignment().stuck(limit);
        let before = self.readiness.set_stuck(stuck.clone());
        for one in stuck.iter().filter(|one| !before.contains(one)) {
            tracing::warn!(group = self.group, "{one}; later records are blocked (TOPOLOGY_STUCK_AFTER)");
        }
        for one in before.iter().filter(|one| !stuck.contains(one)) {
            let Stuck { topic, partition, offset, since } = *one;
            let seconds = since.elapsed().as_secs();
            tracing::info!(group = self.group, topic, partition, offset, "the handler returned after {seconds} s");
        }
    }

    /// Updates the lag of partitions whose fetching is suspended because their prefetch queue is full.
    fn update_suspended_lag(&self, client: &Client) {
        let full = self.assignment().full_ends();
        if full.count() == 0 {
            return;
        }
        let ends = match client.offsets_for_times(full, REQUEST_TIMEOUT) {
            Ok(ends) => ends,
            Err(error) => {
                tracing::debug!(group = self.group, "cannot fetch end offsets: {error}");
                return;
            }
        };
        for (topic, partition, owned) in self.assignment().iter() {
            if let Some(Offset::Offset(end)) = ends.find_partition(topic, partition).map(|found| found.offset()) {
                self.metrics.set_lag(topic, partition, owned.lag(end), owned.partition_state.behind());
            }
        }
    }

    /// Handles an error from polling. Errors are transient unless the client has failed fatally.
    fn handle_poll_error(&self, client: &Client, error: &KafkaError) -> Result<(), ServiceError> {
        if let Some((code, reason)) = client.client().fatal_error() {
            return Err(ServiceError::Fatal { reason: self.protocol.explain(code, reason) });
        }
        config::note_client_error(error, &error.to_string(), &self.readiness);
        Ok(())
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
