//! Services: their common properties, and those of producers, processors and consumers.
//!
//! Code that runs, draws or counts services uses the methods of [`Service`] for their topics and groups, and does not
//! match on their kind.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;
use std::time::Duration;

use super::{
    Assignor, InheritedHeaders, InternalRetention, Language, Library, Operation, Payload, Setting, Stage, StageId,
    Stub, Test, TopicId, UnknownFields, Upcast, Workload,
};
use crate::name::{GroupId, PrincipalName, ServiceName};
use crate::secret::is_secret_argument;
use crate::source::{Location, Spanned};

/// A service, which runs as one or more instances.
#[derive(Clone, Debug)]
pub struct Service {
    /// Its name, which is unique among services.
    pub name: ServiceName,
    /// The location of its name.
    pub declared: Location,
    /// Its description.
    pub doc: Option<String>,
    /// The responsible team.
    pub owner: Option<Spanned<String>>,
    /// Its previous name, whose consumer group and code it continues to use.
    pub was: Option<Spanned<ServiceName>>,
    /// Its principal, if declared; see [`Topology::principal`](super::Topology::principal).
    pub principal: Option<Spanned<PrincipalName>>,
    /// The number of instances. Default: 1.
    pub instances: NonZeroU32,
    /// The location of `instances`, or of the service's name if `instances` is not declared.
    pub instances_location: Location,
    /// Its application settings.
    pub settings: Vec<Setting>,
    /// How it is implemented.
    pub implementation: Implementation,
    /// The generated code that its `language`, or that of its host, asks for. A service with a stub needs no `language`.
    pub(crate) library: Option<Library>,
    /// The retention of its internal topics, without `defaults`.
    pub(crate) internal_retention: InternalRetention,
    /// The container image of a service with a command, if declared.
    pub image: Option<Spanned<String>>,
    /// Its ports and compute resources.
    pub workload: Workload,
    /// Its kind.
    pub kind: ServiceKind,
}

/// How a service is implemented.
#[derive(Clone, Debug)]
pub enum Implementation {
    /// In Rust, on a generated crate.
    Generated,
    /// In another language, on the package that is generated for it.
    Package(Language),
    /// As a program in any language.
    Command(Command),
    /// It runs elsewhere, and is neither launched nor exported.
    External,
    /// It runs in the process of another service (`runs_in`).
    Guest {
        /// That service.
        host: Spanned<ServiceName>,
    },
}

/// The program of a service with `command`.
#[derive(Clone, PartialEq)]
pub struct Command {
    /// The program and its arguments; not empty. The location is that of the program.
    pub words: Spanned<Vec<String>>,
    /// The working directory, relative to the manifest. It is the directory of the file that declares the service.
    pub directory: String,
    /// The HTTP path at which it reports readiness, if it does.
    pub ready: Option<String>,
}

impl Command {
    /// The positions in `words` of the arguments that contain a URL with a password.
    pub fn secret_arguments(&self) -> impl Iterator<Item = usize> {
        (1..self.words.value.len()).filter(move |position| is_secret_argument(&self.words.value[*position]))
    }
}

/// Omits the arguments, which may contain a password.
impl std::fmt::Debug for Command {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Command")
            .field("program", &self.words.value.first())
            .field("directory", &self.directory)
            .finish_non_exhaustive()
    }
}

/// The kind of a service.
#[derive(Clone, Debug)]
pub enum ServiceKind {
    /// It writes topics.
    Producer(Producer),
    /// It reads topics and writes topics through a declared flow.
    Processor(Processor),
    /// It reads topics.
    Consumer(Consumer),
}

/// The properties of a producer.
#[derive(Clone, Debug)]
pub struct Producer {
    /// The topics that it writes; not empty.
    pub topics: Vec<Spanned<TopicId>>,
    /// The database of its transactional outbox. Default: none, so records are sent directly to Kafka.
    pub outbox: Option<Database>,
}

/// A kind of database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Database {
    /// `PostgreSQL`.
    Postgres,
    /// `SQLite`.
    Sqlite,
}

/// The properties of a processor.
#[derive(Clone, Debug)]
pub struct Processor {
    /// Its consumer settings.
    pub reading: Reading,
    /// The stages; every stage comes after those that it reads.
    pub flow: Vec<Stage>,
    /// The queries that some of those stages compute.
    pub queries: Vec<super::Query>,
    /// A Rust file with functions that its expressions can call.
    pub functions: Option<Functions>,
    /// The crates that its expressions and functions can use.
    pub dependencies: super::CrateDependencies,
    /// The state store type (`store`), if declared.
    pub state: Option<Spanned<Medium>>,
    /// The location of `standby`, if standby replicas are enabled.
    pub standby: Option<Location>,
    /// The idle timeout, after which stream time advances without records. Default: none.
    pub idle: Option<Spanned<Duration>>,
    /// How much later a record may reach Kafka than records with the same event time in other partitions, if declared.
    pub max_producer_delay: Option<Duration>,
    /// How far ahead of the wall clock a record may be and still advance a watermark, if declared.
    pub max_clock_skew: Option<Duration>,
    /// Whether values that are only routed keep their unknown fields, if declared.
    pub unknown_fields: Option<UnknownFields>,
    /// Its manifest tests.
    pub tests: Vec<Test>,
    /// The `stubs` of its tests, by the name of the test.
    pub stubs: BTreeMap<String, Vec<Stub>>,
}

/// Where a processor stores its state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Medium {
    /// In memory. The default.
    Memory,
    /// On disk, for the state stores that support it.
    Disk,
}

/// The `functions` file of a processor.
#[derive(Clone, Debug, PartialEq)]
pub struct Functions {
    /// Its path, relative to the manifest, with `/` as the separator.
    pub path: String,
    /// Where the manifest names it.
    pub declared: Location,
    /// The functions that it exports.
    pub names: BTreeSet<String>,
    /// The types for which the file implements `Aggregate`. `None` if the list may be incomplete, because an
    /// implementation could be in another file, come from a macro, or use a renamed import.
    pub aggregates: Option<BTreeSet<String>>,
    /// Whether it uses the `tracing` crate.
    pub logs: bool,
    /// Whether the file, or a file that it includes, may call `Settings::current`.
    pub reads_settings: bool,
    /// The path and the content of the file, followed by those of the modules and files that it includes.
    pub files: Vec<(String, String)>,
}

/// The properties of a consumer.
#[derive(Clone, Debug)]
pub struct Consumer {
    /// Its consumer settings.
    pub reading: Reading,
    /// The topics that it reads; not empty.
    pub topics: Vec<Spanned<TopicId>>,
    /// The topics that its handlers write.
    pub produces: Vec<Spanned<TopicId>>,
    /// The timeout of a handler for one record. Default: none.
    pub deadline: Option<Duration>,
    /// The maximum number of records of a partition per handler call. Default: one.
    pub batch: Option<NonZeroU32>,
    /// How long a batch that is not full waits for more records. Default: no wait.
    pub batch_wait: Option<Duration>,
    /// The number of records that an instance handles concurrently, in order per key. Default: one per partition.
    pub concurrency: Option<NonZeroU32>,
    /// The partition assignment strategy of its group, if declared.
    pub assignor: Option<Assignor>,
    /// The headers that its output inherits, if declared; see [`Topology::inherited_headers`](super::Topology::inherited_headers).
    pub inherited_headers: Option<InheritedHeaders>,
    /// The declared topic that it has in place of `<group>-dead-letters`.
    pub dead_letters: Option<Spanned<TopicId>>,
    /// Whether every instance reads all partitions. It then joins no group: `reading.group` only identifies its client.
    pub is_broadcast: bool,
    /// The location of `unknown_types`, if that is `ignore`.
    pub ignores_unknown_types: Option<Location>,
}

/// The consumer settings of a service.
#[derive(Clone, Debug, PartialEq)]
pub struct Reading {
    /// Its consumer group. Default: `<topology>-<name>`, with the previous name if the service was renamed.
    pub group: GroupId,
    /// Where the manifest names the group; none for the default.
    pub group_named: Option<Location>,
    /// Where a group without offsets begins. Default: earliest.
    pub start: Start,
    /// The longest outage after which it must not miss records, if declared.
    pub downtime: Option<Spanned<Duration>>,
    /// The processing guarantee. Default: at least once.
    pub guarantee: Guarantee,
    /// The error handling.
    pub on_error: OnError,
}

/// A processing guarantee.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Guarantee {
    /// Uncommitted records are processed again after a failure.
    AtLeastOnce,
    /// Offsets and output are committed in one transaction.
    ExactlyOnce,
}

/// Kafka's `auto.offset.reset`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    /// At the oldest record.
    Earliest,
    /// At the end of the log.
    Latest,
}

/// How a service handles a failed record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OnError {
    /// The number of blocking retries. Default: 5. A record that cannot be decoded is never retried.
    pub retries: u32,
    /// The backoff before the first retry, which doubles with each retry. Default: 200 ms.
    pub backoff_min: Duration,
    /// The maximum backoff. Default: 30 s.
    pub backoff_max: Duration,
    /// The delays of the retry topics, in ascending order. These retries do not block other records.
    pub retry_topics: Vec<Duration>,
    /// The action after the last retry. Default: stop.
    pub then: Then,
}

/// The action for a record that has failed permanently.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Then {
    /// The service stops with an error that names the record; nothing is committed past it.
    Stop,
    /// The record is logged, counted and skipped.
    Skip,
    /// The record is sent to the dead-letter queue.
    DeadLetter,
}

impl Service {
    /// Its kind, as a noun for messages.
    pub fn noun(&self) -> &'static str {
        match self.kind {
            ServiceKind::Producer(_) => "producer",
            ServiceKind::Processor(_) if self.is_aggregate() => "aggregate",
            ServiceKind::Processor(_) => "processor",
            ServiceKind::Consumer(_) => "consumer",
        }
    }

    /// Its program, if it has `command`.
    pub fn command(&self) -> Option<&Command> {
        match &self.implementation {
            Implementation::Command(command) => Some(command),
            Implementation::Generated
            | Implementation::Package(_)
            | Implementation::External
            | Implementation::Guest { .. } => None,
        }
    }

    /// Whether it runs elsewhere.
    pub fn is_external(&self) -> bool {
        matches!(self.implementation, Implementation::External)
    }

    /// Whether it has a process of its own, which is launched and exported.
    pub fn has_process(&self) -> bool {
        !matches!(self.implementation, Implementation::External | Implementation::Guest { .. })
    }

    /// Whether it is an event-sourced aggregate.
    pub fn is_aggregate(&self) -> bool {
        self.processor().is_some_and(|processor| processor.aggregate().is_some())
    }

    /// Its processor properties, if it is a processor.
    pub fn processor(&self) -> Option<&Processor> {
        match &self.kind {
            ServiceKind::Processor(processor) => Some(processor),
            _ => None,
        }
    }

    /// Its consumer settings; `None` for a producer.
    pub fn reading(&self) -> Option<&Reading> {
        match &self.kind {
            ServiceKind::Producer(_) => None,
            ServiceKind::Processor(processor) => Some(&processor.reading),
            ServiceKind::Consumer(consumer) => Some(&consumer.reading),
        }
    }

    /// Whether it is a consumer of which every instance reads all partitions.
    pub fn is_broadcast(&self) -> bool {
        matches!(self.kind, ServiceKind::Consumer(Consumer { is_broadcast: true, .. }))
    }

    /// Its consumer settings, if it is a member of a group. Use this for all that concerns offsets, lag or assignment.
    pub fn membership(&self) -> Option<&Reading> {
        self.reading().filter(|_| !self.is_broadcast())
    }

    /// Its consumer group; none for a producer or a broadcast consumer.
    pub fn group(&self) -> Option<&GroupId> {
        self.membership().map(|reading| &reading.group)
    }

    /// The topics that it reads, with their locations. A topic appears once for each stage that reads it.
    pub fn reads(&self) -> impl Iterator<Item = &Spanned<TopicId>> {
        let (topics, flow) = match &self.kind {
            ServiceKind::Producer(_) => (&[][..], &[][..]),
            ServiceKind::Processor(processor) => (&[][..], &processor.flow[..]),
            ServiceKind::Consumer(consumer) => (&consumer.topics[..], &[][..]),
        };
        topics.iter().chain(flow.iter().filter_map(|stage| stage.operation.source()))
    }

    /// The topics that it reads through its consumer group. Every instance reads all partitions of the others, and
    /// commits no offsets for them: those are global tables, and the topics of a broadcast consumer.
    pub fn reads_as_group(&self) -> impl Iterator<Item = &Spanned<TopicId>> {
        let globals = self.processor().map_or_default(Processor::globals);
        self.reads().filter(move |topic| !self.is_broadcast() && !globals.contains(&topic.value))
    }

    /// The topics that it writes, with their locations. A topic appears once for each stage that writes it.
    pub fn writes(&self) -> impl Iterator<Item = &Spanned<TopicId>> {
        let (topics, flow) = match &self.kind {
            ServiceKind::Producer(producer) => (&producer.topics[..], &[][..]),
            ServiceKind::Processor(processor) => (&[][..], &processor.flow[..]),
            ServiceKind::Consumer(consumer) => (&consumer.produces[..], &[][..]),
        };
        topics.iter().chain(flow.iter().flat_map(|stage| stage.operation.sinks()))
    }
}

impl Processor {
    /// The decider stage and its state type, if the processor is an aggregate.
    pub fn aggregate(&self) -> Option<(&Stage, Payload)> {
        self.flow.iter().find_map(|stage| match &stage.operation {
            Operation::Decide { state, .. } => Some((stage, state.value)),
            _ => None,
        })
    }

    /// A stage of this flow.
    pub fn stage(&self, id: StageId) -> &Stage {
        &self.flow[id.0]
    }

    /// The topics whose records reach a stage.
    pub fn sources(&self, stage: StageId) -> BTreeSet<TopicId> {
        let sources = self.leading_to(stage).into_iter().filter_map(|id| self.stage(id).operation.source());
        sources.map(|topic| topic.value).collect()
    }

    /// The conversions of an aggregate's legacy events.
    pub fn upcasts(&self) -> &[Upcast] {
        let upcasts = self.flow.iter().find_map(|stage| match &stage.operation {
            Operation::Decide { upcasts, .. } => Some(upcasts.as_slice()),
            _ => None,
        });
        upcasts.unwrap_or_default()
    }

    /// The stages that a stage reads, in the order in which it names them; none for a source.
    pub fn inputs(&self, stage: &Stage) -> impl Iterator<Item = &Stage> {
        stage.inputs.iter().map(|input| self.stage(input.value))
    }
}
