//! A service that turns records into other records.
//!
//! Many records of a partition are on their way at once: a record's outputs are handed to the producer in order, and
//! its offset counts only after every output was acknowledged. A crash in between repeats outputs; it loses none.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::ExitCode;
use std::sync::Arc;

use crate::aside::FailureTopics;
use crate::context::{Context, ServiceInfo};
use crate::error::HandlerError;
use crate::format::Format;
use crate::group::supply::Records;
use crate::group::{Failure, Handle, Raw};
use crate::intake::Bounds;
use crate::message::Message;
pub use crate::output::Output;
use crate::panics;
use crate::policy::{OnError, Start};
use crate::producer::Tally;
use crate::reader::{Fittings, Reader, common_settings};
use crate::schemas::TopicSchemas;
#[cfg(feature = "streams")]
use crate::stream::global::GlobalTable;
#[cfg(feature = "streams")]
use crate::stream::watermark::{EventTime, forwarding::Forwarding};
use crate::testing::script;
use crate::topic::Topic;

/// The function of one source: reads a message, writes any number of records.
type Flow<K, V> = fn(&Message<<K as Format>::Value, <V as Format>::Value>, &mut Output) -> Result<(), HandlerError>;

/// The function of one source that looks at keys and values only.
type Look<K, V> = fn(&<K as Format>::Borrowed, &<V as Format>::Borrowed, &mut Output) -> Result<(), HandlerError>;

/// Consumes topics as a member of a group and produces what its flow functions make of each record.
///
/// At least once; outputs keep their inputs' order per partition, timestamps and headers.
#[derive(Debug)]
pub struct Processor {
    reader: Reader,
}

impl Processor {
    /// Begins a processor of the group `group`.
    pub fn new(info: ServiceInfo, group: &'static str) -> Self {
        Self { reader: Reader::new(info, group) }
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

    /// Subscribes to the topics of a part of the flow that keeps state. What it keeps is committed with the records that
    /// changed it, so the processor is [`exactly_once`](Self::exactly_once) from here on.
    #[cfg(feature = "streams")]
    #[must_use]
    pub fn part<S: crate::stream::State>(mut self, mut part: crate::stream::Part<S>) -> Self {
        part.events = part.past.as_ref().map(|past| past.schemas.topic);
        self.reader.past = part.past.take().or(self.reader.past);
        self.reader.exactly_once = true;
        for changelog in crate::stream::Part::<S>::changelogs() {
            self.reader.changelog(changelog);
        }
        let gathering = crate::stream::Gathering::new(self.reader.kept.len(), part);
        let topics: Vec<TopicSchemas> = gathering.schemas().cloned().collect();
        let names = topics.iter().map(|schemas| schemas.topic).collect();
        self.reader.kept.push(crate::stream::queries::Kept::of::<S>(names));
        for (input, schemas) in topics.into_iter().enumerate() {
            let gathering = Arc::clone(&gathering);
            self.reader.source(schemas, move |fittings| gathering.route(input, fittings));
        }
        self
    }

    /// Keeps a copy of what the other instances keep, so that a partition that comes from one of them is ready at once. That takes as
    /// much memory as the state of all partitions together.
    #[cfg(feature = "streams")]
    #[must_use]
    pub fn standby(mut self) -> Self {
        self.reader.stands_by = true;
        self
    }

    /// Takes commands for an aggregate over HTTP too, and writes them to `topic`, which a part of it reads.
    #[cfg(feature = "streams")]
    #[must_use]
    pub fn commands<K: crate::stream::Key, V: crate::stream::Key>(mut self, topic: Topic<K, V>) -> Self {
        self.reader.commands = Some(crate::stream::caller::Commands::of(topic));
        self
    }

    /// Subscribes to `topic` and applies `flow` to its keys and values.
    ///
    /// As [`source`](Self::source), for functions that need nothing else of a record: its key and its value are not copied for
    /// that where they are texts or bytes.
    #[must_use]
    pub fn flow<K: Format, V: Format>(mut self, topic: Topic<K, V>, flow: Look<K, V>) -> Self {
        self.pass(topic, move |raw, schemas, output| raw.lend(&topic, schemas, |key, value| flow(key, value, output)));
        self
    }

    /// Reads `topic` as a global table: each instance has all of it, and the flow functions
    /// [look up](Output::look_up) its rows. No record is handled before it was read to its end.
    #[cfg(feature = "streams")]
    #[must_use]
    pub fn global<K: crate::stream::Key, V: Format>(mut self, topic: Topic<K, V>) -> Self {
        self.reader.globals.push(GlobalTable::of(topic));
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
        self.reader.wishes.enrich(topic, bounds, call);
        self
    }

    /// Lets the flow functions call [`header`](crate::header()).
    #[must_use]
    pub fn with_headers(mut self) -> Self {
        self.reader.wishes.has_headers = true;
        self
    }

    /// Names the stages that the flow [counts](Output::count) records of, for `/metrics`.
    #[must_use]
    pub fn stages(mut self, names: &'static [&'static str]) -> Self {
        self.reader.stages = names;
        self
    }

    /// Names a topic through which the flow hands records on to itself. What it has read there is deleted.
    #[must_use]
    pub fn repartition<K: Format, V: Format>(mut self, topic: Topic<K, V>) -> Self {
        self.reader.own_topics.push(topic.name());
        self.sink(topic)
    }

    /// Lets an internal topic carry watermarks, so that its readers process it in event-time order.
    #[cfg(feature = "streams")]
    #[must_use]
    pub fn shuffle(mut self, shuffle: crate::stream::Shuffle) -> Self {
        self.reader.event_time.shuffles.push(shuffle);
        self
    }

    /// Takes the event time of a topic's records from their content. Default: their Kafka timestamps.
    #[cfg(feature = "streams")]
    #[must_use]
    pub fn event_time<K: Format, V: Format>(mut self, topic: Topic<K, V>, time: EventTime<K, V>) -> Self {
        self.reader.event_time.extract(topic, time);
        self
    }

    /// Names an input that updates a table: among records of the same event time, its records precede those of inputs
    /// that are named later, or not at all.
    #[cfg(feature = "streams")]
    #[must_use]
    pub fn table_input(mut self, topic: &'static str) -> Self {
        self.reader.event_time.tables.push(topic);
        self
    }

    /// Names the inputs that must have reached the event time of a record of `topic` before it is processed. Default: all inputs of
    /// its part. That would deadlock where one of them is computed from `topic`.
    #[cfg(feature = "streams")]
    #[must_use]
    pub fn waits_for(mut self, topic: &'static str, inputs: &'static [&'static str]) -> Self {
        self.reader.event_time.waits.push((topic, inputs));
        self
    }

    /// Names a topic that the flow functions write to.
    #[must_use]
    pub fn sink<K: Format, V: Format>(mut self, topic: Topic<K, V>) -> Self {
        self.reader.sink(topic);
        self
    }

    /// Runs the processor until the process is asked to end (exit code 0) or a record stops it (exit code 1).
    ///
    /// A process that `topology test` has started runs a test instead, without a cluster, and one of `topology history` tells
    /// what has happened to aggregates. One of `topology replay` says what the processor would keep if it began anew.
    pub fn run(self) -> ExitCode {
        #[cfg(feature = "streams")]
        if let Some(question) = crate::stream::history::asked() {
            return crate::stream::history::run(self.reader, question);
        }
        #[cfg(feature = "streams")]
        if let Some(question) = crate::stream::replay::asked() {
            return crate::stream::replay::run(self.reader, &question);
        }
        if script::is_asked_for() {
            return script::run(self.reader);
        }
        self.reader.run()
    }

    fn pass<K: Format, V: Format>(&mut self, topic: Topic<K, V>, pass: impl Pass) {
        let schemas = TopicSchemas::of(topic);
        let own = schemas.clone();
        self.reader.source(schemas, move |fittings| {
            let source = Source { schemas: own, pass, fittings };
            #[cfg(feature = "streams")]
            let source = match Forwarding::of(source) {
                Ok(forwarding) => return Arc::new(forwarding),
                Err(source) => source,
            };
            Arc::new(source)
        });
    }

    pub(crate) fn into_reader(self) -> Reader {
        self.reader
    }
}

/// Reads a record and gives it to the flow; the inner result is the flow's.
pub(crate) trait Pass:
    Fn(&Raw<'_>, &TopicSchemas, &mut Output) -> Result<Result<(), HandlerError>, Failure> + Send + Sync + 'static
{
}

impl<F> Pass for F where
    F: Fn(&Raw<'_>, &TopicSchemas, &mut Output) -> Result<Result<(), HandlerError>, Failure> + Send + Sync + 'static
{
}

/// A stateless sub-topology.
pub(crate) struct Source<P> {
    pub(crate) schemas: TopicSchemas,
    pass: P,
    pub(crate) fittings: Fittings,
}

impl<P: Pass> Source<P> {
    /// Passes a record through the stages, and leaves their output to be written.
    #[inline]
    pub(crate) async fn process(&self, raw: &Raw<'_>, output: &mut Output) -> Result<(), Failure> {
        output.intake.take(raw, &self.schemas).await?;
        output.clear();
        match catch_unwind(AssertUnwindSafe(|| (self.pass)(raw, &self.schemas, output))) {
            Ok(passed) => passed?.map_err(Failure::Handler),
            Err(payload) => Err(Failure::Handler(HandlerError::reject(panics::message(&*payload)))),
        }
    }
}

impl<P: Pass> Handle for Source<P> {
    type Scratch = Output;

    fn scratch(&self) -> Output {
        self.fittings.output()
    }

    fn schemas(&self) -> &TopicSchemas {
        &self.schemas
    }

    fn may_wait(&self) -> bool {
        false
    }

    fn publish(&self, output: &mut Output) {
        output.tell_counts();
    }

    fn look_ahead(&self, records: &Records, output: &mut Output) {
        output.intake.look_ahead(records, |_| &self.schemas);
    }

    async fn handle(&self, raw: &Raw<'_>, _: &Context, output: &mut Output, tally: &mut Tally) -> Result<(), Failure> {
        self.process(raw, output).await?;
        output.write(Some(raw), tally).await
    }
}
