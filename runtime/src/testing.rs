//! Tests a service's handlers or flow without a cluster: send records, advance time, and inspect the output.
//!
//! ```
//! use topology_runtime::format::Utf8;
//! use topology_runtime::testing::{Harness, Outcome};
//! use topology_runtime::{Consumer, Context, HandlerError, Message, ServiceInfo, Topic};
//!
//! const ORDERS: Topic<Utf8, Utf8> = Topic::new("orders");
//!
//! async fn handle(message: Message<String, String>, _: Context) -> Result<(), HandlerError> {
//!     if message.value.is_empty() { Err(HandlerError::reject("nothing was ordered")) } else { Ok(()) }
//! }
//!
//! let info = ServiceInfo { topology: "shop", name: "billing" };
//! let mut harness = Harness::from(Consumer::new(info, "billing").topic(ORDERS, handle));
//! assert_eq!(harness.send(&ORDERS, "o1", "tea"), Outcome::Done);
//! assert!(matches!(harness.send(&ORDERS, "o2", ""), Outcome::Stopped(_)));
//! ```
//!
//! Next to `run`, generated code has a function that returns the service, which converts into a [`Harness`]. Backoffs
//! between attempts take no time; everything else behaves as on a cluster, including serialization. State is restored
//! from the changelogs before each send, so every test also exercises crash recovery.

mod executor;
mod handling;
mod idle;
#[cfg(feature = "streams")]
#[doc(hidden)]
pub mod internal;
#[cfg(feature = "outbox")]
mod outbox;
mod producer;
pub(crate) mod script;
#[cfg(feature = "streams")]
mod stateful;
mod topics;
mod written;

use std::any::Any;
use std::collections::{BTreeMap, VecDeque};
use std::convert::identity;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::client::producer::Producer;
use crate::consumer::Consumer;
use crate::engine::Route;
use crate::engine::application::OfflineApplication;
use crate::engine::failure_router::FailureRouter;
use crate::engine::policy::OnError;
use crate::engine::reply::RefusedCommand;
use crate::processor::Processor;
use crate::record::message::{Headers, Message};
use crate::record::owned::OwnedRecord;
use crate::schema::format::{Format, Presence};
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::context::{Context, ServiceInfo};
use crate::service::embed::Config;
use crate::service::signal::StopSignal;

pub use crate::engine::flow_settings::with_settings;
#[cfg(feature = "streams")]
pub use stateful::given::{Followed, Past, given};
pub use written::{DeadLetter, Written};

/// The result of processing a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The record was processed and its offset committed.
    Done,
    /// The record was skipped (`then: skip`).
    Skipped,
    /// A retry is scheduled after this delay; see [`Harness::advance`].
    Later(Duration),
    /// The record was dead-lettered, for this reason.
    GivenUp(String),
    /// The record stopped the service, for this reason. Its offset is not committed.
    Stopped(String),
}

impl Outcome {
    /// The outcome of a record that was sent to the retry topic with this delay.
    pub fn retry_scheduled(delay: Duration) -> Self {
        Self::Later(delay)
    }

    /// The outcome of a record that was sent to the dead-letter queue for this reason.
    pub fn dead_lettered(reason: impl Into<String>) -> Self {
        Self::GivenUp(reason.into())
    }
}

/// Creates the context of a first attempt, for tests that call a handler directly. Generated services export `info` as
/// `SERVICE`. Use [`Context::with_attempt`] for a later attempt.
pub fn context(info: ServiceInfo) -> Context {
    Context::new(info, "0".to_owned(), StopSignal::new())
}

/// Creates a message at offset 0 of partition 0 of `topic`, for tests that call a handler directly.
pub fn message<K: Format, V: Format>(
    topic: &Topic<K, V>,
    key: K::Value,
    value: V::Value,
) -> Message<K::Value, V::Value> {
    Message { key, value, topic: topic.name(), partition: 0, offset: 0, timestamp: None, headers: Headers::default() }
}

/// Runs a service in memory, without a cluster.
pub struct Harness {
    executor: Arc<executor::Executor>,
    info: ServiceInfo,
    on_error: OnError,
    routes: Vec<Arc<dyn Route>>,
    producer: Producer,
    failure_router: Option<FailureRouter>,
    topics: topics::Topics,
    written: Written,
    dead_letters: Vec<DeadLetter>,
    retries: u64,
    skip_reasons: Vec<String>,
    /// The tasks with new records, each identified by the first topic of its sub-topology and its partition.
    runnable: VecDeque<(&'static str, i32)>,
    now: Duration,
    /// When each task with an idle timeout last received a record.
    last_record_at: BTreeMap<(&'static str, i32), Duration>,
    /// The scheduled retries: due time, retry topic and record.
    later: Vec<(Duration, &'static str, OwnedRecord)>,
    /// `None` for a consumer, and without the feature `streams`.
    state: Option<Box<dyn TestState>>,
}

/// The state of a stream processor between the records of a test.
trait TestState: Any + Send + Sync {
    /// The topics that are read outside the group: global tables, and the events of an aggregate.
    fn side_inputs(&self) -> Vec<&TopicSchemas>;

    /// Applies records of a side input. Adds the reason for each skipped record to `skip_reasons`.
    fn feed(&mut self, topic: &'static str, records: Vec<OwnedRecord>, skip_reasons: &mut Vec<String>) -> Outcome;

    /// Publishes the end offsets of `inputs` before a task runs.
    fn publish_ends(&self, topics: &topics::Topics, inputs: &mut dyn Iterator<Item = &'static str>);

    fn changelogs(&self) -> &[&'static str];

    fn store(&self, changelog: &'static str, record: OwnedRecord);

    /// The records of the changelogs, and those of the global tables.
    fn export(&self) -> [Vec<(&'static str, OwnedRecord)>; 2];

    /// The commands that were rejected since the last call.
    fn take_refused(&self) -> Vec<RefusedCommand>;
}

impl From<Consumer> for Harness {
    fn from(consumer: Consumer) -> Self {
        Self::new(consumer.application.into_offline(Producer::in_memory, identity), None, &BTreeMap::new())
    }
}

impl From<Processor> for Harness {
    /// Panics if a setting of the flow has no default and [`Processor::with_settings`] was not called.
    #[track_caller]
    fn from(mut processor: Processor) -> Self {
        if let Err(error) = processor.load_settings(&Config::new("")) {
            panic!("{error}\n  help: a harness ignores the environment; call `with_settings` on the processor");
        }
        Self::of_processor(processor, &BTreeMap::new())
    }
}

impl Harness {
    #[cfg(not(feature = "streams"))]
    fn of_processor(processor: Processor, ids: &BTreeMap<String, u32>) -> Self {
        Self::new(processor.application.into_offline(Producer::in_memory, identity), None, ids)
    }

    /// Sets the partition count of a topic, which affects a sink that selects its `partition`. Default: 1.
    pub fn set_partition_count(&mut self, topic: &str, count: i32) {
        let topic = &format!("{}{topic}", crate::schema::prefix::of_topic(topic));
        self.producer.set_partition_count(topic, count);
        self.topics.counts.insert(topic.to_owned(), count);
    }

    /// `ids` maps subjects to schema ids. Other schemas get an id derived from their text.
    fn new(parts: OfflineApplication, state: Option<Box<dyn TestState>>, ids: &BTreeMap<String, u32>) -> Self {
        let (info, on_error) = (parts.info, parts.on_error);
        register(&parts.schemas, ids);
        let mut routes = parts.routes;
        let failure_router = FailureRouter::new(parts.failure_topics, parts.producer.clone(), info.name)
            .map(FailureRouter::without_pauses);
        if let Some(failure_router) = &failure_router {
            routes.extend(failure_router.routes(&routes));
        }
        Self {
            executor: Arc::new(executor::Executor::new()),
            info,
            on_error: OnError { backoff_min: Duration::ZERO, backoff_max: Duration::ZERO, ..on_error },
            routes,
            producer: parts.producer,
            failure_router,
            topics: topics::Topics::default(),
            written: Written { ids: ids.clone(), ..Written::default() },
            dead_letters: Vec::new(),
            retries: 0,
            skip_reasons: Vec::new(),
            runnable: VecDeque::new(),
            now: Duration::ZERO,
            last_record_at: BTreeMap::new(),
            later: Vec::new(),
            state,
        }
    }

    /// Sends a record and waits until it has been processed.
    ///
    /// # Panics
    ///
    /// If the service does not read `topic`.
    pub fn send<K: Format, V: Format>(
        &mut self,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
        value: &V::Borrowed,
    ) -> Outcome {
        let record = self.encode(topic, key, value);
        self.handle_blocking(topic.cluster_name(), vec![record])
    }

    /// As [`send`](Self::send), but the handler runs on the current Tokio runtime, so it can use the test's connection
    /// pools, servers and clock.
    pub async fn send_async<K: Format, V: Format>(
        &mut self,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
        value: &V::Borrowed,
    ) -> Outcome {
        let record = self.encode(topic, key, value);
        self.handle(topic.cluster_name(), vec![record]).await
    }

    /// Sends a record with a timestamp, in milliseconds since the Unix epoch.
    ///
    /// # Panics
    ///
    /// As [`send`](Self::send).
    pub fn send_at<K: Format, V: Format>(
        &mut self,
        time: i64,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
        value: &V::Borrowed,
    ) -> Outcome {
        let record = OwnedRecord { timestamp: Some(time), ..self.encode(topic, key, value) };
        self.handle_blocking(topic.cluster_name(), vec![record])
    }

    /// Sends records as one batch. Returns the last outcome other than [`Outcome::Done`], if there is one.
    ///
    /// # Panics
    ///
    /// As [`send`](Self::send).
    pub fn send_all<K: Format, V: Format>(
        &mut self,
        topic: &Topic<K, V>,
        records: &[(&K::Borrowed, &V::Borrowed)],
    ) -> Outcome {
        let records = records.iter().map(|(key, value)| self.encode(topic, key, value)).collect();
        self.handle_blocking(topic.cluster_name(), records)
    }

    /// Sends a record with the timestamp and headers of `message`. Its partition and offset are ignored.
    ///
    /// # Panics
    ///
    /// As [`send`](Self::send).
    pub fn send_message<K: Format, V: Format>(
        &mut self,
        topic: &Topic<K, V>,
        message: &Message<K::Value, V::Value>,
    ) -> Outcome {
        self.send_messages(topic, std::slice::from_ref(message))
    }

    /// Sends records with their own timestamps and headers as one batch. Returns the last outcome other than
    /// [`Outcome::Done`], if there is one.
    ///
    /// # Panics
    ///
    /// As [`send`](Self::send).
    pub fn send_messages<K: Format, V: Format>(
        &mut self,
        topic: &Topic<K, V>,
        messages: &[Message<K::Value, V::Value>],
    ) -> Outcome {
        self.block_on(async |harness| harness.send_messages_async(topic, messages).await)
    }

    /// As [`send_messages`](Self::send_messages), on the current Tokio runtime.
    pub async fn send_messages_async<K: Format, V: Format>(
        &mut self,
        topic: &Topic<K, V>,
        messages: &[Message<K::Value, V::Value>],
    ) -> Outcome {
        use std::borrow::Borrow as _;
        let given = |message: &Message<K::Value, V::Value>| {
            let mut record = self.encode(topic, message.key.borrow(), message.value.borrow());
            let headers = message.headers.iter();
            record.headers.extend(headers.map(|(name, value)| (name.as_bytes().to_vec(), value.map(<[u8]>::to_vec))));
            OwnedRecord { timestamp: message.timestamp, ..record }
        };
        let records = messages.iter().map(given).collect();
        self.handle(topic.cluster_name(), records).await
    }

    /// Sends raw bytes, for example a malformed record from another producer.
    ///
    /// # Panics
    ///
    /// As [`send`](Self::send).
    pub fn send_bytes<K: Format, V: Format>(
        &mut self,
        topic: &Topic<K, V>,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
    ) -> Outcome {
        let record =
            OwnedRecord { key: key.map(<[u8]>::to_vec), value: value.map(<[u8]>::to_vec), ..OwnedRecord::default() };
        self.handle_blocking(topic.cluster_name(), vec![record])
    }

    /// Advances time, runs the retries that become due, and returns their outcomes. With `idle`, windows also close and
    /// timers fire; any resulting failures are among the outcomes.
    pub fn advance(&mut self, time: Duration) -> Vec<Outcome> {
        self.block_on(async |harness| harness.advance_async(time).await)
    }

    /// As [`advance`](Self::advance), on the current Tokio runtime.
    pub async fn advance_async(&mut self, time: Duration) -> Vec<Outcome> {
        let mut outcomes = self.advance_idle_time(time).await;
        while let Some(next) = self.later.iter().position(|(due, ..)| *due <= self.now) {
            let (_, topic, record) = self.later.remove(next);
            outcomes.push(self.handle(topic, vec![record]).await);
        }
        outcomes
    }

    /// Takes the records that the service has produced to `topic` since the last call, in order.
    ///
    /// # Panics
    ///
    /// If a record cannot be decoded with the formats of `topic`.
    pub fn written<K: Format, V: Format>(&mut self, topic: &Topic<K, V>) -> Vec<Message<K::Value, V::Value>> {
        self.written.take(topic)
    }

    /// Takes the records that were dead-lettered since the last call.
    pub fn dead_letters(&mut self) -> Vec<DeadLetter> {
        std::mem::take(&mut self.dead_letters)
    }

    /// Takes the reasons for which aggregates rejected commands since the last call, in order.
    pub fn rejections(&mut self) -> Vec<String> {
        self.state.iter().flat_map(|state| state.take_refused()).map(|refused| refused.reason).collect()
    }

    /// The number of immediate retries (`retries` of `on_error`) since the last call.
    pub fn retries(&mut self) -> u64 {
        std::mem::take(&mut self.retries)
    }

    /// The committed offset of `topic`, at which the service would resume after a restart. Offsets start at 0.
    pub fn committed<K: Format, V: Format>(&self, topic: &Topic<K, V>) -> i64 {
        self.topics.committed(topic.cluster_name())
    }

    fn encode<K: Format, V: Format>(&self, topic: &Topic<K, V>, key: &K::Borrowed, value: &V::Borrowed) -> OwnedRecord {
        let schemas = self.schemas(topic.cluster_name());
        let written = |write: &dyn Fn(&mut Vec<u8>) -> Presence| {
            let mut bytes = Vec::new();
            (write(&mut bytes) == Presence::Bytes).then_some(bytes)
        };
        let key = written(&|out| K::encode(key, &schemas.key, out));
        let headers =
            schemas.headers::<V>(value).iter().map(|(name, text)| (name.to_vec(), text.map(Vec::from))).collect();
        let value = written(&|out| V::encode(value, &schemas.value, out));
        OwnedRecord { key, value, headers, ..OwnedRecord::default() }
    }

    fn schemas(&self, topic: &str) -> &TopicSchemas {
        self.side_input(topic).unwrap_or_else(|| self.route(topic).schemas())
    }

    fn side_input(&self, topic: &str) -> Option<&TopicSchemas> {
        self.state.as_ref()?.side_inputs().into_iter().find(|schemas| schemas.topic == topic)
    }

    fn route(&self, topic: &str) -> &Arc<dyn Route> {
        let route = self.routes.iter().find(|route| route.schemas().topic == topic);
        route.unwrap_or_else(|| panic!("`{}` does not read topic `{topic}`", self.info.name))
    }
}

/// Assigns every schema an id: the id of its subject in `ids`, or else a hash of its text.
pub(crate) fn register(topics: &[TopicSchemas], ids: &BTreeMap<String, u32>) {
    for side in topics.iter().flat_map(TopicSchemas::sides) {
        for (number, registered) in side.registered().iter().enumerate() {
            // FNV-1a. Any id that depends only on the text would do.
            let id = registered
                .contract
                .text
                .bytes()
                .fold(0x811c_9dc5, |hash: u32, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193));
            side.set_id(number, ids.get(&registered.subject).copied().unwrap_or(id >> 1));
        }
    }
}

impl fmt::Debug for Harness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Harness").field("service", &self.info).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
