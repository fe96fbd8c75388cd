//! Producers and consumers, with the values that their generated modules contain.

use std::num::NonZeroU32;
use std::time::Duration;

use topology::internal::ir::{
    self, Assignor, FailureRole, Guarantee, InheritedHeaders, OnError, ServiceKind, Setting, Start, Topology,
    TypeSource,
};

use crate::internal::languages::layout;

/// A producer or a consumer.
#[derive(Clone, Debug)]
pub struct Service<'t> {
    /// Its name.
    pub name: &'t str,
    /// Its description.
    pub doc: Option<&'t str>,
    /// The directory of its stub, such as `services/fraud`.
    pub folder: String,
    /// Its application settings.
    pub settings: &'t [Setting],
    /// The topics that it writes, as indexes into [`Description::topics`](super::Description::topics).
    pub writes: Vec<usize>,
    /// What it reads, and how; `None` for a producer.
    pub consumer: Option<Consuming<'t>>,
}

/// The properties of a consumer. `lint` refuses the keys that its language does not implement.
#[derive(Clone, Debug)]
pub struct Consuming<'t> {
    /// The topics that it reads, as indexes into [`Description::topics`](super::Description::topics).
    pub reads: Vec<usize>,
    /// Its consumer group.
    pub group: &'t str,
    /// Where a group without offsets begins.
    pub start: Start,
    /// Its processing guarantee.
    pub guarantee: Guarantee,
    /// Its error handling.
    pub on_error: &'t OnError,
    /// Its retry topics, by ascending delay. The one without a delay has the dead letters that were replayed.
    pub retry_topics: Vec<(String, Duration)>,
    /// Its dead-letter topic.
    pub dead_letters: Option<String>,
    /// The same as an index into [`Description::topics`](super::Description::topics), if it is a declared topic.
    pub declared_dead_letters: Option<usize>,
    /// The maximum number of records in a handler call, if the handler takes a list.
    pub batch: Option<NonZeroU32>,
    /// How long a batch that is not full waits for more records.
    pub batch_wait: Option<Duration>,
    /// The timeout of a handler.
    pub deadline: Option<Duration>,
    /// The number of records that an instance handles at once.
    pub concurrency: Option<NonZeroU32>,
    /// Its partition assignment strategy, unless it is the default of the runtimes.
    pub assignor: Option<Assignor>,
    /// The headers that its output inherits besides the trace context; `None` for all, or if it has no output.
    pub inherited_headers: Option<&'t [String]>,
    /// Whether every instance reads all partitions, without joining `group`.
    pub is_broadcast: bool,
    /// Those of `reads` in which it ignores undeclared types, each with what names the type of a value.
    pub type_filters: Vec<(usize, TypeSource<'t>)>,
}

impl<'t> Service<'t> {
    pub(super) fn new(topology: &'t Topology, service: &'t ir::Service) -> Self {
        let consumer = match &service.kind {
            ServiceKind::Consumer(consumer) => Some(Consuming::new(topology, service, consumer)),
            ServiceKind::Producer(_) | ServiceKind::Processor(_) => None,
        };
        Self {
            name: service.name.as_str(),
            doc: service.doc.as_deref(),
            folder: layout::service_folder(&service.name),
            settings: &service.settings,
            writes: service.writes().map(|topic| topic.value.index()).collect(),
            consumer,
        }
    }
}

impl<'t> Consuming<'t> {
    fn new(topology: &'t Topology, service: &ir::Service, consumer: &'t ir::Consumer) -> Self {
        let reading = &consumer.reading;
        let (mut retry_topics, mut dead_letters) = (Vec::new(), None);
        for (name, role) in topology.failure_names(service) {
            match role {
                FailureRole::Retry(delay) => retry_topics.push((name.to_string(), delay)),
                FailureRole::DeadLetters => dead_letters = Some(name.to_string()),
            }
        }
        let filtered = consumer.topics.iter().filter(|_| consumer.ignores_unknown_types.is_some());
        let type_filters =
            filtered.filter_map(|it| Some((it.value.index(), topology.type_source(&topology[it.value])?)));
        Self {
            is_broadcast: consumer.is_broadcast,
            type_filters: type_filters.collect(),
            reads: consumer.topics.iter().map(|topic| topic.value.index()).collect(),
            group: reading.group.as_str(),
            start: reading.start,
            guarantee: reading.guarantee,
            on_error: &reading.on_error,
            retry_topics,
            dead_letters,
            declared_dead_letters: service.dead_letters().map(|topic| topic.value.index()),
            batch: consumer.batch,
            batch_wait: consumer.batch_wait,
            deadline: consumer.deadline,
            concurrency: consumer.concurrency,
            assignor: consumer.assignor.filter(|assignor| *assignor != Assignor::CooperativeSticky),
            inherited_headers: match topology.inherited_headers(consumer) {
                InheritedHeaders::Listed(names) if !consumer.produces.is_empty() => Some(names),
                InheritedHeaders::Listed(_) | InheritedHeaders::All => None,
            },
        }
    }
}
