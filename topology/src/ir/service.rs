//! Services: what every one of them has, and what makes it a producer, a processor or a consumer.
//!
//! Who runs, draws or counts services asks [`Service`] what it reads, writes and belongs to, and never its kind.

use std::collections::BTreeSet;
use std::num::NonZeroU32;
use std::time::Duration;

use super::{Operation, Payload, Setting, Stage, StageId, Test, TopicId, Upcast};
use crate::name::{GroupId, PrincipalName, ServiceName};
use crate::source::{Location, Spanned};

/// A process of the system, or several alike.
#[derive(Clone, Debug)]
pub struct Service {
    /// Its name; no other service has it.
    pub name: ServiceName,
    /// Where its name is written.
    pub declared: Location,
    /// What people should know.
    pub doc: Option<String>,
    /// What it was called before, where it goes on with the group and the code of that time.
    pub was: Option<Spanned<ServiceName>>,
    /// Who it is to brokers, where that is written; see [`Topology::principal`](super::Topology::principal).
    pub principal: Option<Spanned<PrincipalName>>,
    /// How many processes run it. Default: 1.
    pub instances: NonZeroU32,
    /// What it is told that is not about Kafka.
    pub settings: Vec<Setting>,
    /// What it does with records.
    pub kind: ServiceKind,
}

/// What a service does with records.
#[derive(Clone, Debug)]
pub enum ServiceKind {
    /// It writes topics.
    Producer(Producer),
    /// It reads topics and writes topics through a declared flow.
    Processor(Processor),
    /// It reads topics.
    Consumer(Consumer),
}

/// What makes a service a producer.
#[derive(Clone, Debug)]
pub struct Producer {
    /// What it writes; not empty.
    pub topics: Vec<Spanned<TopicId>>,
    /// The database in whose transactions its records are inserted. Default: none, they are sent to Kafka.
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

/// What makes a service a processor.
#[derive(Clone, Debug)]
pub struct Processor {
    /// How it reads.
    pub reading: Reading,
    /// The stages; every stage comes after those that it reads.
    pub flow: Vec<Stage>,
    /// A file of Rust with functions that its expressions can call.
    pub functions: Option<Functions>,
    /// Where what it keeps is, if that is written.
    pub state: Option<Spanned<Medium>>,
    /// Where it says that every instance also has what the others keep, if it does.
    pub standby: Option<Location>,
    /// After how long without records time passes all the same. Default: it passes with records only.
    pub idle: Option<Spanned<Duration>>,
    /// What it is to make of which records.
    pub tests: Vec<Test>,
}

/// Where a processor has what it keeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Medium {
    /// In memory. The default.
    Memory,
    /// On disk, as far as it does not only last a while.
    Disk,
}

/// A file of Rust that belongs to a processor.
#[derive(Clone, Debug)]
pub struct Functions {
    /// Its path, relative to the manifest, with `/` between folders.
    pub path: String,
    /// Where the manifest names it.
    pub declared: Location,
    /// The functions in it that others can call.
    pub names: BTreeSet<String>,
    /// The types that it makes aggregates. None where that may be done elsewhere: in another file, by a macro, or under another
    /// name.
    pub aggregates: Option<BTreeSet<String>>,
    /// Whether it speaks of `tracing`, the crate that writes log lines.
    pub logs: bool,
}

/// What makes a service a consumer.
#[derive(Clone, Debug)]
pub struct Consumer {
    /// How it reads.
    pub reading: Reading,
    /// What it reads; not empty.
    pub topics: Vec<Spanned<TopicId>>,
    /// What its handlers write.
    pub produces: Vec<Spanned<TopicId>>,
    /// How long a handler may be at one record. Default: as long as it needs.
    pub deadline: Option<Duration>,
    /// How many records of a partition a handler takes at once at most. Default: one.
    pub batch: Option<NonZeroU32>,
    /// How many records an instance handles at a time, those of one key in order. Default: one of each partition.
    pub concurrency: Option<NonZeroU32>,
}

/// How a service reads its topics.
#[derive(Clone, Debug)]
pub struct Reading {
    /// Its consumer group. Default: `<topology>-<name>`, with the name that the service had before where it has one.
    pub group: GroupId,
    /// Where the manifest names the group; none for the default.
    pub group_named: Option<Location>,
    /// Where a group without offsets begins. Default: earliest.
    pub start: Start,
    /// For how long it may be down without missing a record, if that is written.
    pub downtime: Option<Spanned<Duration>>,
    /// How often a record takes effect when something fails. Default: at least once.
    pub guarantee: Guarantee,
    /// What a failing record leads to.
    pub on_error: OnError,
}

/// How often a record takes effect when something fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Guarantee {
    /// What was not committed is handled again.
    AtLeastOnce,
    /// What is read and what is written are committed together.
    ExactlyOnce,
}

/// Kafka's `auto.offset.reset`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    /// With the oldest record.
    Earliest,
    /// With the next record.
    Latest,
}

/// What a failing record leads to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OnError {
    /// How often a handler is called again. Default: 5. A record that cannot be decoded is never retried.
    pub retries: u32,
    /// The pause before the first retry; it doubles from there. Default: 200 ms.
    pub backoff_min: Duration,
    /// The longest pause. Default: 30 s.
    pub backoff_max: Duration,
    /// After which times a record is tried once more, each from a topic of its own, while the others go on. Ascending.
    pub retry_topics: Vec<Duration>,
    /// What happens when all tries are used up. Default: stop.
    pub then: Then,
}

/// What happens to a record that failed for good.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Then {
    /// The service stops with an error that names the record; nothing is committed past it.
    Stop,
    /// The record is logged and counted, and the next one follows.
    Skip,
    /// The record goes to a topic for dead letters, and the next one follows.
    DeadLetter,
}

impl Service {
    /// What it is called in a sentence.
    pub fn noun(&self) -> &'static str {
        match self.kind {
            ServiceKind::Producer(_) => "producer",
            ServiceKind::Processor(_) if self.is_aggregate() => "aggregate",
            ServiceKind::Processor(_) => "processor",
            ServiceKind::Consumer(_) => "consumer",
        }
    }

    /// Whether it decides about commands.
    pub fn is_aggregate(&self) -> bool {
        self.processor().is_some_and(|processor| processor.aggregate().is_some())
    }

    /// What it does, if it is a processor.
    pub fn processor(&self) -> Option<&Processor> {
        match &self.kind {
            ServiceKind::Processor(processor) => Some(processor),
            _ => None,
        }
    }

    /// How it reads; none for a producer.
    pub fn reading(&self) -> Option<&Reading> {
        match &self.kind {
            ServiceKind::Producer(_) => None,
            ServiceKind::Processor(processor) => Some(&processor.reading),
            ServiceKind::Consumer(consumer) => Some(&consumer.reading),
        }
    }

    /// Its consumer group; none for a producer.
    pub fn group(&self) -> Option<&GroupId> {
        self.reading().map(|reading| &reading.group)
    }

    /// The topics that it reads, where it says so. A topic comes once for each stage that reads it.
    pub fn reads(&self) -> impl Iterator<Item = &Spanned<TopicId>> {
        let (topics, flow) = match &self.kind {
            ServiceKind::Producer(_) => (&[][..], &[][..]),
            ServiceKind::Processor(processor) => (&[][..], &processor.flow[..]),
            ServiceKind::Consumer(consumer) => (&consumer.topics[..], &[][..]),
        };
        topics.iter().chain(flow.iter().filter_map(|stage| stage.operation.source()))
    }

    /// Those of them that its group reads: every instance has all of a global table, so nobody commits how far it has come.
    pub fn reads_as_group(&self) -> impl Iterator<Item = &Spanned<TopicId>> {
        let globals = self.processor().map(Processor::globals).unwrap_or_default();
        self.reads().filter(move |topic| !globals.contains(&topic.value))
    }

    /// The topics that it writes, where it says so. A topic comes once for each stage that writes it.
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
    /// The stage that decides about commands, where the processor is an aggregate, and what it keeps of each.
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

    /// Which old events of an aggregate read as others.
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
