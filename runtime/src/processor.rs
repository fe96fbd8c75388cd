//! A service that turns records into other records.
//!
//! Many records of a partition are on their way at once: a record's outputs are handed to the producer in order, and
//! its offset counts only after every output was acknowledged. A crash in between repeats outputs; it loses none.

#[cfg(feature = "streams")]
pub(crate) mod stateful;

#[cfg(feature = "streams")]
use stateful as variant;

/// What a processor is without the feature `streams`: an application of the engine, and nothing else.
#[cfg(not(feature = "streams"))]
mod variant {
    use std::sync::Arc;

    use crate::engine::Route;
    use crate::engine::stateless::{RecordFn, StatelessTask};

    pub(super) type Resources = crate::engine::application::TaskResources;
    pub(super) type Definition = ();

    pub(super) fn route<P: RecordFn>(
        task: impl FnOnce(Resources) -> StatelessTask<P>,
        resources: Resources,
    ) -> Arc<dyn Route> {
        Arc::new(task(resources))
    }
}

use std::fmt;

use crate::engine::application::{Application, common_settings};
use crate::engine::enrich::Bounds;
use crate::engine::failure_router::FailureTopics;
use crate::engine::policy::{OnError, Start};
use crate::engine::stateless::{RecordFn, StatelessTask};
use crate::record::error::HandlerError;
use crate::record::message::Message;
use crate::schema::format::Format;
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::context::ServiceInfo;

pub use crate::engine::output::Output;

/// The function of one source: reads a message, writes any number of records.
type Flow<K, V> = fn(&Message<<K as Format>::Value, <V as Format>::Value>, &mut Output) -> Result<(), HandlerError>;

/// The function of one source that looks at keys and values only.
type BorrowingFlow<K, V> =
    fn(&<K as Format>::Borrowed, &<V as Format>::Borrowed, &mut Output) -> Result<(), HandlerError>;

/// Consumes topics as a member of a group and produces what its flow functions make of each record.
///
/// At least once; outputs keep their inputs' order per partition, timestamps and headers.
pub struct Processor {
    pub(crate) application: Application<variant::Resources>,
    pub(crate) streams: variant::Definition,
}

impl Processor {
    /// Begins a processor of the group `group`.
    pub fn new(info: ServiceInfo, group: &'static str) -> Self {
        Self { application: Application::new(info, group), streams: variant::Definition::default() }
    }

    common_settings!();

    /// Subscribes to `topic` and applies `flow` to its records.
    ///
    /// The function must not block. A panic in it is not tried again: the same input would panic again.
    #[must_use]
    pub fn source<K: Format, V: Format>(mut self, topic: Topic<K, V>, flow: Flow<K, V>) -> Self {
        self.pass(topic, move |raw, schemas, output| Ok(flow(&raw.decode(&topic, schemas)?, output)));
        self
    }

    /// Subscribes to `topic` and applies `flow` to its keys and values.
    ///
    /// As [`source`](Self::source), for functions that need nothing else of a record: its key and its value are not copied for
    /// that where they are texts or bytes.
    #[must_use]
    pub fn flow<K: Format, V: Format>(mut self, topic: Topic<K, V>, flow: BorrowingFlow<K, V>) -> Self {
        self.pass(topic, move |raw, schemas, output| raw.lend(&topic, schemas, |key, value| flow(key, value, output)));
        self
    }

    /// Asks another system about records of `topic` before the flow functions see them, several at a time. `call` gives nothing for a
    /// record that needs no answer. The flow [takes](Output::enriched) each answer; a call that fails is a record that fails.
    ///
    /// Calls are made ahead of the record in work and are no part of a transaction: after a crash, some are made again.
    #[must_use]
    pub fn enrich<K: Format, V: Format, T, F>(
        mut self,
        topic: Topic<K, V>,
        bounds: Bounds,
        call: impl Fn(K::Value, V::Value) -> Option<F> + Send + Sync + 'static,
    ) -> Self
    where
        T: Send + Sync + 'static,
        F: Future<Output = Result<T, HandlerError>> + Send + 'static,
    {
        self.application.enrich_config.enrich(topic, bounds, call);
        self
    }

    /// Lets the flow functions call [`header`](crate::engine::header()).
    #[must_use]
    pub fn with_headers(mut self) -> Self {
        self.application.enrich_config.has_headers = true;
        self
    }

    /// Names the stages that the flow [counts](Output::count) records of, for `/metrics`.
    #[must_use]
    pub fn stages(mut self, names: &'static [&'static str]) -> Self {
        self.application.stages = names;
        self
    }

    /// Names a topic through which the flow hands records on to itself. What it has read there is deleted.
    #[must_use]
    pub fn repartition<K: Format, V: Format>(mut self, topic: Topic<K, V>) -> Self {
        self.application.own_topics.push(topic.name());
        self.sink(topic)
    }

    /// Names a topic that the flow functions write to.
    #[must_use]
    pub fn sink<K: Format, V: Format>(mut self, topic: Topic<K, V>) -> Self {
        self.application.sink(topic);
        self
    }

    fn pass<K: Format, V: Format>(&mut self, topic: Topic<K, V>, pass: impl RecordFn) {
        let schemas = TopicSchemas::of(topic);
        let task = {
            let schemas = schemas.clone();
            move |resources| StatelessTask { schemas, pass, resources }
        };
        self.application.source(schemas, move |resources| variant::route(task, resources));
    }
}

impl fmt::Debug for Processor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Processor").field("application", &self.application).finish_non_exhaustive()
    }
}
