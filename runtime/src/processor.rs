//! A service that transforms records into other records.
//!
//! Many records of a partition are in flight at once. A record's outputs are passed to the producer in order, and its
//! offset is committed only after every output was acknowledged. A crash in between duplicates outputs, but loses none.

mod settings;
#[cfg(feature = "streams")]
pub(crate) mod stateful;

#[cfg(feature = "streams")]
use stateful as variant;

/// Without the feature `streams`, a processor has only stateless tasks.
#[cfg(not(feature = "streams"))]
mod variant {
    use std::sync::Arc;

    use crate::engine::Route;
    use crate::engine::stateless::{RecordFn, StatelessTask};
    use crate::schema::topic_schemas::TopicSchemas;

    pub(super) type Resources = crate::engine::application::TaskResources;
    pub(super) type Definition = ();

    pub(super) fn route(schemas: TopicSchemas, pass: Box<dyn RecordFn>, resources: Resources) -> Arc<dyn Route> {
        Arc::new(StatelessTask { schemas, pass, resources })
    }
}

use std::fmt;

use topology_codec::flow_record::FlowRecord;

use crate::engine::application::{Application, common_settings};
use crate::engine::enrich::Bounds;
use crate::engine::failure::Failure;
use crate::engine::failure_router::FailureTopics;
use crate::engine::policy::{OnError, Start};
use crate::engine::stateless::RecordFn;
use crate::record::error::HandlerError;
use crate::record::message::Message;
use crate::schema::format::Format;
use crate::schema::prefix;
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::context::ServiceInfo;

pub use crate::engine::output::Output;

/// A source's flow function, which reads a message and writes any number of records.
type Flow<K, V> = fn(&Message<<K as Format>::Value, <V as Format>::Value>, &mut Output) -> Result<(), HandlerError>;

/// A flow function that borrows the key and value instead.
type BorrowingFlow<K, V> =
    fn(&<K as Format>::Borrowed, &<V as Format>::Borrowed, &mut Output) -> Result<(), HandlerError>;

/// Consumes topics as a member of a group, and produces the records that its flow functions emit.
///
/// At least once; outputs keep their inputs' order per partition, timestamps and headers.
pub struct Processor {
    pub(crate) application: Application<variant::Resources>,
    pub(crate) streams: variant::Definition,
    settings: Option<settings::SettingsSource>,
}

impl Processor {
    /// Creates a processor in the consumer group `group`.
    pub fn new(info: ServiceInfo, group: &'static str) -> Self {
        let mut application = Application::new(info, group);
        application.pending.get_or_insert_default();
        Self { application, streams: variant::Definition::default(), settings: None }
    }

    common_settings!();

    /// Declares the earlier names of renamed sinks, so that results which an earlier version held back for those sinks
    /// are not lost.
    #[must_use]
    pub fn former_sinks(mut self, names: &'static [&'static str]) -> Self {
        self.application.pending.get_or_insert_default().former_sinks = prefix::topics(names);
        self
    }

    /// Describes the flow and its place in the manifest, in the lines that `topology generate` writes. The processor
    /// then refuses to start after an edit that would lose pending results or process records twice.
    #[must_use]
    pub fn flow_record(mut self, lines: &[&str]) -> Self {
        let declared = FlowRecord::from_lines(lines.iter().copied());
        self.application.flow = Some(FlowRecord { prefix: prefix::PREFIX.clone(), ..declared });
        self
    }

    /// Subscribes to `topic` and applies `flow` to its records.
    ///
    /// The function must not block. A panic is not retried, because the same input would panic again.
    #[must_use]
    pub fn source<K: Format, V: Format>(mut self, topic: Topic<K, V>, flow: Flow<K, V>) -> Self {
        self.pass(topic, move |raw, schemas, output| {
            flow(&raw.decode(&topic, schemas)?, output).map_err(Failure::of_handler)
        });
        self
    }

    /// Subscribes to `topic` and applies `flow` to its keys and values.
    ///
    /// As [`source`](Self::source), for functions that need only the key and value. Strings and bytes are not copied.
    #[must_use]
    pub fn flow<K: Format, V: Format>(mut self, topic: Topic<K, V>, flow: BorrowingFlow<K, V>) -> Self {
        self.pass(topic, move |raw, schemas, output| output.pass(raw, (&topic, schemas), flow));
        self
    }

    /// Calls an external system for the records of `topic`, concurrently, before the flow functions see them. `call`
    /// returns `None` for a record that needs no call. The flow reads each result with [`Output::enriched`]; a failed
    /// call fails its record.
    ///
    /// Calls run ahead of the record in flight and outside any transaction, so some are repeated after a crash.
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

    /// Names the stage of the preceding [`enrich`](Self::enrich), whose results have the format `R`, so that a manifest
    /// test can stub it.
    #[doc(hidden)]
    #[must_use]
    pub fn enrich_stage<R: Format>(mut self, stage: &'static str) -> Self {
        self.application.enrich_config.name_last::<R>(stage);
        self
    }

    /// Lets the flow functions call [`header`](crate::header()).
    #[must_use]
    pub fn with_headers(mut self) -> Self {
        self.application.enrich_config.has_headers = true;
        self
    }

    /// Declares the stages whose records the flow [counts](Output::count) for `/metrics`.
    #[must_use]
    pub fn stages(mut self, names: &'static [&'static str]) -> Self {
        self.application.stages = names;
        self
    }

    /// Declares a repartition topic, which the flow both writes and reads. Its records are deleted once they are
    /// consumed.
    #[must_use]
    pub fn repartition<K: Format, V: Format>(mut self, topic: Topic<K, V>) -> Self {
        self.application.own_topics.push(topic.cluster_name());
        #[cfg(feature = "streams")]
        self.streams.add_internal(topic);
        self.sink(topic)
    }

    /// Declares a topic that the flow functions write to.
    #[must_use]
    pub fn sink<K: Format, V: Format>(mut self, topic: Topic<K, V>) -> Self {
        self.application.sink(topic);
        self
    }

    fn pass<K: Format, V: Format>(&mut self, topic: Topic<K, V>, pass: impl RecordFn) {
        let (schemas, pass) = (TopicSchemas::of(topic), Box::new(pass));
        self.application.source(schemas.clone(), move |resources| variant::route(schemas, pass, resources));
    }
}

impl fmt::Debug for Processor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Processor").field("application", &self.application).finish_non_exhaustive()
    }
}
