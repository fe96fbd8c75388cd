//! The views of services.

use std::num::NonZeroU32;
use std::time::Duration;

use super::flow::Processor;
use super::view::{Named, Node, View};
use crate::internal::ir::{self, Command, Database, Language, Reading, Setting, TopicId, Workload};
use crate::name::{GroupId, PrincipalName, ServiceName};
use crate::source::{Location, Spanned};

view! {
    /// A service, which runs as one or more instances.
    #[derive(Clone, Debug, PartialEq)]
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
        /// Its principal, if declared; see `Topology::principal`.
        pub principal: Option<Spanned<PrincipalName>>,
        /// The number of instances.
        pub instances: NonZeroU32,
        /// The location of `instances`, or of the service's name if `instances` is not declared.
        pub instances_location: Location,
        /// Its application settings.
        pub settings: Vec<Setting>,
        /// The container image of a service with a command, if declared.
        pub image: Option<Spanned<String>>,
        /// Its ports and compute resources.
        pub workload: Workload,
    }
    converted {
        /// How it is implemented.
        pub implementation: Implementation,
        /// Its kind.
        pub kind: ServiceKind,
    }
    retained { library, internal_retention }
}

named!(Service in services);

view! {
    /// The properties of a producer.
    #[derive(Clone, Debug, PartialEq)]
    pub struct Producer {
        /// The topics that it writes; not empty.
        pub topics: Vec<Spanned<TopicId>>,
        /// The database of its transactional outbox.
        pub outbox: Option<Database>,
    }
    converted {}
    retained {}
}

view! {
    /// The properties of a consumer.
    #[derive(Clone, Debug, PartialEq)]
    pub struct Consumer {
        /// Its consumer settings.
        pub reading: Reading,
        /// The topics that it reads; not empty.
        pub topics: Vec<Spanned<TopicId>>,
        /// The topics that its handlers write.
        pub produces: Vec<Spanned<TopicId>>,
        /// The timeout of a handler for one record.
        pub deadline: Option<Duration>,
        /// The maximum number of records of a partition per handler call.
        pub batch: Option<NonZeroU32>,
        /// The number of records that an instance handles concurrently, in order per key.
        pub concurrency: Option<NonZeroU32>,
    }
    converted {}
    retained { batch_wait, assignor, inherited_headers, dead_letters, is_broadcast, ignores_unknown_types }
}

/// How a service is implemented.
#[derive(Clone, Debug, PartialEq)]
pub enum Implementation {
    /// In Rust, on a generated crate.
    Generated,
    /// In another language, on the package that is generated for it.
    Package(Language),
    /// As a program in any language.
    Command(Command),
    /// It runs elsewhere or in the process of another service, and is neither launched nor exported.
    External,
}

impl View for Implementation {
    type Model = ir::Implementation;

    fn of(model: &ir::Implementation) -> Self {
        match model {
            ir::Implementation::Generated => Self::Generated,
            ir::Implementation::Package(language) => Self::Package(*language),
            ir::Implementation::Command(command) => Self::Command(command.clone()),
            ir::Implementation::External | ir::Implementation::Guest { .. } => Self::External,
        }
    }

    fn to_model(&self, original: Option<&ir::Implementation>) -> ir::Implementation {
        match (self, original) {
            (_, Some(original)) if Self::of(original) == *self => original.clone(),
            (Self::Generated, _) => ir::Implementation::Generated,
            (Self::Package(language), _) => ir::Implementation::Package(*language),
            (Self::Command(command), _) => ir::Implementation::Command(command.clone()),
            (Self::External, _) => ir::Implementation::External,
        }
    }
}

/// The kind of a service.
#[derive(Clone, Debug, PartialEq)]
pub enum ServiceKind {
    /// It writes topics.
    Producer(Producer),
    /// It reads topics and writes topics through a declared flow.
    Processor(Processor),
    /// It reads topics.
    Consumer(Consumer),
}

impl View for ServiceKind {
    type Model = ir::ServiceKind;

    fn of(model: &ir::ServiceKind) -> Self {
        match model {
            ir::ServiceKind::Producer(producer) => Self::Producer(View::of(producer)),
            ir::ServiceKind::Processor(processor) => Self::Processor(View::of(processor)),
            ir::ServiceKind::Consumer(consumer) => Self::Consumer(View::of(consumer)),
        }
    }

    fn to_model(&self, original: Option<&ir::ServiceKind>) -> ir::ServiceKind {
        use ir::ServiceKind::{Consumer, Processor, Producer};
        match (self, original) {
            (Self::Producer(view), Some(Producer(original))) => Producer(view.to_model(Some(original))),
            (Self::Producer(view), _) => Producer(view.to_model(None)),
            (Self::Processor(view), Some(Processor(original))) => Processor(view.to_model(Some(original))),
            (Self::Processor(view), _) => Processor(view.to_model(None)),
            (Self::Consumer(view), Some(Consumer(original))) => Consumer(view.to_model(Some(original))),
            (Self::Consumer(view), _) => Consumer(view.to_model(None)),
        }
    }
}

impl Service {
    forward! {
        |service| service.to_model(None);

        /// Whether the expressions or functions of a processor use its settings.
        fn flow_reads_settings() -> bool;

        /// Whether it is an event-sourced aggregate.
        fn is_aggregate() -> bool;

        /// Whether it runs elsewhere.
        fn is_external() -> bool;

        /// Whether it is built from a stub, in any language.
        fn is_generated() -> bool;

        /// Whether it is built from a generated Rust crate.
        fn is_rust() -> bool;

        /// The language of its stub; `None` for Rust, and for a service with `command` or `external`.
        fn language() -> Option<Language>;

        /// Its kind, as a noun for messages.
        fn noun() -> &'static str;
    }

    /// Its program, if it has `command`.
    pub fn command(&self) -> Option<&Command> {
        if let Implementation::Command(command) = &self.implementation { Some(command) } else { None }
    }

    /// The settings that the expressions of its flow can read.
    pub fn expression_settings(&self) -> &[Setting] {
        if self.to_model(None).expression_settings().is_empty() { &[] } else { &self.settings }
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

    /// Its consumer group; none for a producer.
    pub fn group(&self) -> Option<&GroupId> {
        self.reading().map(|reading| &reading.group)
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

    /// The topics that it reads through its consumer group. Global tables are excluded, because no offsets are
    /// committed for them.
    pub fn reads_as_group(&self) -> impl Iterator<Item = &Spanned<TopicId>> {
        let globals = self.processor().map_or_default(Processor::globals);
        self.reads().filter(move |topic| !globals.contains(&topic.value))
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
