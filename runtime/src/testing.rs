//! Runs a service's handlers or flow in a test, without a cluster: feeds records, lets time pass, and shows what follows.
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
//! Generated services have a function beside `run` that gives what a [`Harness`] is made from. Pauses between tries take no
//! time here; everything else is what happens on a cluster, the bytes of records included. What a flow keeps comes back from its
//! changelogs before each record, so every test is also one of a crash.

#[cfg(feature = "streams")]
mod given;
mod handling;
mod quiet;
pub(crate) mod script;
mod topics;
mod written;

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use tokio::runtime::Runtime;

use crate::aside::Aside;
use crate::consumer::Consumer;
use crate::context::{Context, ServiceInfo};
use crate::format::{Format, Presence};
use crate::group::{Given, Route};
use crate::message::{Headers, Message};
use crate::policy::OnError;
use crate::processor::Processor;
use crate::producer::Producer;
use crate::reader::Reader;
use crate::schemas::TopicSchemas;
use crate::stopping::Stopping;
use crate::topic::Topic;

#[cfg(feature = "streams")]
pub use given::{Followed, Past, given};
pub use written::{DeadLetter, Written};

/// What became of a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// It is done with, and committed.
    Done,
    /// It was skipped: `then: skip`.
    Skipped,
    /// It is tried again after this time: see [`Harness::advance`].
    Later(Duration),
    /// It is among the dead letters, for this reason.
    GivenUp(String),
    /// It has stopped the service, for this reason, and is not committed.
    Stopped(String),
}

/// A context as handlers get it in their first try, for tests that call them directly. Generated services have `info` as
/// `SERVICE`; [`Context::with_attempt`] makes it another try.
pub fn context(info: ServiceInfo) -> Context {
    Context::new(info, "0".to_owned(), Stopping::new())
}

/// A message as handlers of `topic` get it, the first of its partition, for tests that call them directly.
pub fn message<K: Format, V: Format>(
    topic: &Topic<K, V>,
    key: K::Value,
    value: V::Value,
) -> Message<K::Value, V::Value> {
    Message { key, value, topic: topic.name(), partition: 0, offset: 0, timestamp: None, headers: Headers::default() }
}

/// A service without a cluster.
pub struct Harness {
    runtime: Runtime,
    info: ServiceInfo,
    on_error: OnError,
    routes: Vec<Arc<dyn Route>>,
    producer: Producer,
    aside: Option<Aside>,
    topics: topics::Topics,
    #[cfg(feature = "streams")]
    end_offsets: Arc<crate::stream::watermark::ends::Ends>,
    written: Written,
    dead_letters: Vec<DeadLetter>,
    retries: u64,
    /// The tasks that have new records, each by the first topic of its part and its partition.
    runnable: VecDeque<(&'static str, i32)>,
    now: Duration,
    /// When the last record came to each partition for which time passes without records, by the first topic of its part.
    heard: BTreeMap<(&'static str, i32), Duration>,
    /// When records are tried again, and from which topic.
    later: Vec<(Duration, &'static str, Given)>,
    /// What state has come to, and the topics that tell it.
    #[cfg(feature = "streams")]
    kept: crate::stream::changelog::Memory,
    #[cfg(feature = "streams")]
    changelogs: Vec<&'static str>,
    /// The global tables, and the records that they are made of.
    #[cfg(feature = "streams")]
    globals: (Arc<crate::stream::global::Globals>, Vec<(&'static str, Given)>),
    /// What events make of aggregates.
    #[cfg(feature = "streams")]
    past: Option<crate::stream::past::Past>,
    #[cfg(feature = "streams")]
    calls: Arc<crate::stream::calls::Calls>,
}

impl From<Consumer> for Harness {
    fn from(consumer: Consumer) -> Self {
        Self::new(consumer.into_reader(), &BTreeMap::new())
    }
}

impl From<Processor> for Harness {
    fn from(processor: Processor) -> Self {
        Self::new(processor.into_reader(), &BTreeMap::new())
    }
}

impl Harness {
    /// `ids` are those of schemas by their subjects; others get one of their own.
    fn new(reader: Reader, ids: &BTreeMap<String, u32>) -> Self {
        let parts = reader.without_a_cluster();
        let (info, on_error) = (parts.info, parts.on_error);
        register(&parts.schemas, ids);
        let mut routes = parts.routes;
        let aside = Aside::new(parts.failure_topics, parts.producer.clone(), info.name).map(Aside::without_pauses);
        if let Some(aside) = &aside {
            routes.extend(aside.routes(&routes));
        }
        Self {
            runtime: runtime(),
            info,
            on_error: OnError { backoff_min: Duration::ZERO, backoff_max: Duration::ZERO, ..on_error },
            routes,
            producer: parts.producer,
            aside,
            topics: topics::Topics::default(),
            #[cfg(feature = "streams")]
            end_offsets: parts.ends,
            written: Written { ids: ids.clone(), ..Written::default() },
            dead_letters: Vec::new(),
            retries: 0,
            runnable: VecDeque::new(),
            now: Duration::ZERO,
            heard: BTreeMap::new(),
            later: Vec::new(),
            #[cfg(feature = "streams")]
            kept: parts.kept,
            #[cfg(feature = "streams")]
            changelogs: parts.changelogs,
            #[cfg(feature = "streams")]
            globals: (parts.globals, Vec::new()),
            #[cfg(feature = "streams")]
            past: parts.past,
            #[cfg(feature = "streams")]
            calls: parts.calls,
        }
    }

    /// Feeds a record and waits until it is handled.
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
        self.handle(topic.name(), vec![record])
    }

    /// Feeds a record that was written at a time, in milliseconds since 1970.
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
        let record = Given { timestamp: Some(time), ..self.encode(topic, key, value) };
        self.handle(topic.name(), vec![record])
    }

    /// Feeds records at once, as a batch handler gets them, and says what became of the last that was not [`Outcome::Done`].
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
        self.handle(topic.name(), records)
    }

    /// Feeds a record with a time and headers of its own. Its place is the next one all the same.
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

    /// Feeds records with times and headers of their own at once, and says what became of the last that was not
    /// [`Outcome::Done`].
    ///
    /// # Panics
    ///
    /// As [`send`](Self::send).
    pub fn send_messages<K: Format, V: Format>(
        &mut self,
        topic: &Topic<K, V>,
        messages: &[Message<K::Value, V::Value>],
    ) -> Outcome {
        use std::borrow::Borrow as _;
        let given = |message: &Message<K::Value, V::Value>| {
            let headers = message.headers.iter();
            let headers = headers.map(|(name, value)| (name.as_bytes().to_vec(), value.map(<[u8]>::to_vec))).collect();
            let record = self.encode(topic, message.key.borrow(), message.value.borrow());
            Given { timestamp: message.timestamp, headers, ..record }
        };
        let records = messages.iter().map(given).collect();
        self.handle(topic.name(), records)
    }

    /// Feeds bytes as they are: what somebody else may have written.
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
        let record = Given { key: key.map(<[u8]>::to_vec), value: value.map(<[u8]>::to_vec), ..Given::default() };
        self.handle(topic.name(), vec![record])
    }

    /// Lets time pass, and tries the records again that are due by then. Says what became of each. With `idle`, windows end and timers
    /// ring meanwhile; what goes wrong with that is among the outcomes.
    pub fn advance(&mut self, time: Duration) -> Vec<Outcome> {
        let mut outcomes = self.pass(time);
        while let Some(next) = self.later.iter().position(|(due, ..)| *due <= self.now) {
            let (_, topic, record) = self.later.remove(next);
            outcomes.push(self.handle(topic, vec![record]));
        }
        outcomes
    }

    /// Takes what the service has written to `topic` since this was last called, in order.
    ///
    /// # Panics
    ///
    /// If it cannot be read as what `topic` holds.
    pub fn written<K: Format, V: Format>(&mut self, topic: &Topic<K, V>) -> Vec<Message<K::Value, V::Value>> {
        self.written.take(topic)
    }

    /// Takes the records that were given up since this was last called.
    pub fn dead_letters(&mut self) -> Vec<DeadLetter> {
        std::mem::take(&mut self.dead_letters)
    }

    /// Why commands for aggregates were refused since this was last called, in order.
    #[cfg(feature = "streams")]
    pub fn rejections(&mut self) -> Vec<String> {
        self.calls.take_refused().into_iter().map(|refused| refused.reason).collect()
    }

    /// How many tries there were after the first ones of records, since this was last called: the immediate `retries` of
    /// `on_error`.
    pub fn retries(&mut self) -> u64 {
        std::mem::take(&mut self.retries)
    }

    /// The offset at which the service would go on in `topic` after a restart: the first record has 0.
    pub fn committed<K: Format, V: Format>(&self, topic: &Topic<K, V>) -> i64 {
        self.topics.committed(topic.name())
    }

    /// What the service has kept.
    #[cfg(all(test, feature = "streams"))]
    pub(crate) fn changelogs(&self) -> &crate::stream::changelog::Memory {
        &self.kept
    }

    /// Begins with what another version of the service has kept.
    #[cfg(all(test, feature = "streams"))]
    pub(crate) fn remember(&mut self, other: &Self) {
        for (topic, change) in other.kept.all() {
            self.take(topic, change);
        }
    }

    fn encode<K: Format, V: Format>(&self, topic: &Topic<K, V>, key: &K::Borrowed, value: &V::Borrowed) -> Given {
        let schemas = self.schemas(topic.name());
        let written = |write: &dyn Fn(&mut Vec<u8>) -> Presence| {
            let mut bytes = Vec::new();
            (write(&mut bytes) == Presence::Bytes).then_some(bytes)
        };
        let key = written(&|out| K::encode(key, &schemas.key, out));
        let value = written(&|out| V::encode(value, &schemas.value, out));
        Given { key, value, ..Given::default() }
    }

    fn schemas(&self, topic: &str) -> &TopicSchemas {
        #[cfg(feature = "streams")]
        if let Some(table) = self.globals.0.get(topic) {
            return &table.schemas;
        }
        #[cfg(feature = "streams")]
        if let Some(past) = self.past.as_ref().filter(|past| past.schemas.topic == topic) {
            return &past.schemas;
        }
        self.route(topic).schemas()
    }

    fn route(&self, topic: &str) -> &Arc<dyn Route> {
        let route = self.routes.iter().find(|route| route.schemas().topic == topic);
        route.unwrap_or_else(|| panic!("`{}` does not read topic `{topic}`", self.info.name))
    }
}

/// What handlers and producers run on.
pub(crate) fn runtime() -> Runtime {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
    runtime.expect("a test may start a thread")
}

/// Gives every schema an id: the one of its subject, or else for the same schema the same one.
pub(crate) fn register(topics: &[TopicSchemas], ids: &BTreeMap<String, u32>) {
    for side in topics.iter().flat_map(TopicSchemas::sides) {
        for (number, registered) in side.registered().iter().enumerate() {
            // FNV-1a over the text: any id does that depends on nothing else.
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
