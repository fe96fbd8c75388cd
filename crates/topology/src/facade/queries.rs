//! The methods of the released topology.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::once;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use codec::flow_record::FlowRecord;
use codec::offset_metadata::PendingResults;

use super::environment::Environment;
use super::flow::{Part, Processor, Stage};
use super::schema::Schema;
use super::service::{Producer, Service};
use super::topic::{FailureTopic, FlowTopic, Topic};
use super::topology::Topology;
use super::view::{Node as _, View as _, views_of};
use crate::internal::compatibility::StateIdentities;
use crate::internal::ir::{
    self, ChoiceId, ConfigText, Connector, ConnectorId, Grant, Granted, Language, Package, Payload, Plugin,
    Retractions, RuntimeDependency, SchemaId, ServiceId, Side, Sink, SourceModel, StageId, Start, StoredRows, Subject,
    SubjectReference, SubjectVersion, TopicId,
};
use crate::name::{GroupId, PrincipalName, ServiceName, TopicName};
use crate::source::{FileId, Location, Spanned};

impl Topology {
    forward! {
        |topology| topology.model();

        /// Maps a position in an Avro type to its source location.
        fn avro_location(place: schema::avro::Place) -> Option<Location>;

        /// The complete configuration of a connector in the selected environment, except for `name`.
        fn connector_config(connector: &Connector) -> BTreeMap<String, ConfigText>;

        /// The principal of a connector.
        fn connector_principal(connector: &Connector) -> PrincipalName;

        /// The identities that generated code declares.
        fn declared_identities(service: &Service as node) -> StateIdentities;

        /// Whether any schema has the key `subject`.
        fn declares_subjects() -> bool;

        /// Like `Topology::external_subjects`, with their earlier versions.
        fn external_subject_versions() -> Vec<SubjectVersion>;

        /// The external subjects, those of the external topics, and the subjects that they reference, in dependency
        /// order.
        fn external_subjects() -> Vec<Subject>;

        /// The flow record of each processor, as generated code declares it: without a prefix and without identities.
        fn flow_records() -> BTreeMap<ServiceName, FlowRecord>;

        /// Whether a processor writes table updates and foreign-key join responses to its internal topics with schema
        /// ids.
        fn frames_rows(processor: &Processor as node) -> bool;

        /// Like `Topology::topic_on_cluster`, for a consumer group.
        fn group_on_cluster(id: &str) -> String;

        /// Whether an entry of `access` has `environments`, or an environment has `access`.
        fn has_access_by_environment() -> bool;

        /// Whether Rust crates are generated.
        fn has_rust_package() -> bool;

        /// Whether the workers write the records of every source in transactions.
        fn has_transactional_sources() -> bool;

        /// Whether keys of this type are plain JSON, because a topic with `key_framing: none` has them.
        fn is_plain_key(key: Payload) -> bool;

        /// Whether a flow can use one key type for the other: they are equal, or plain JSON with the same properties.
        fn is_same_key(one: Payload, other: Payload) -> bool;

        /// Whether two schemas have the same generated type.
        fn is_same_record(left: SchemaId, right: SchemaId) -> bool;

        /// The subject of a topic's keys, if they have exactly one schema.
        fn key_subject(topic: &Topic as node) -> Option<String>;

        /// The variable that passes the selected environment's overrides of `key_version` to a service, if there are
        /// any.
        fn key_versions_variable() -> Option<(&'static str, String)>;

        /// The languages other than Rust in which services are built.
        fn languages() -> BTreeSet<Language>;

        /// The maximum number of instances that can be active.
        fn most_instances(service: &Service as node) -> u32;

        /// The key or value schemas of a topic, each with the location of its name.
        fn named(topic: &Topic as node, side: Side) -> Vec<(SchemaId, Location)>;

        /// The Avro encoding of null, if a payload's schema allows null at its root.
        fn null_encoding(payload: Payload) -> Option<Vec<u8>>;

        /// As `null_encoding`, for the keys of a topic in one service.
        fn null_key_encoding(service: &Service as node, topic: TopicId) -> Option<Vec<u8>>;

        /// The name of a producer's outbox, which is used as its transactional id and as the group that stores its
        /// progress.
        fn outbox_name(service: &Service as node) -> String;

        /// Like `Topology::own_topic_for`, for a consumer group.
        fn own_group_for(id: &str) -> Option<String>;

        /// If `name` is a known topic with another environment's prefix or with no prefix, that topic's name in the
        /// selected environment.
        fn own_topic_for(name: &str) -> Option<String>;

        /// The languages other than Rust that have a package, because a service or `package` names them.
        fn package_languages() -> BTreeSet<Language>;

        /// For each key schema of an internal topic, the subject that pins the schema id with which its keys are
        /// partitioned.
        fn partitioning_subjects(service: &Service as node, topic: &FlowTopic as view) -> Vec<(SchemaId, String)>;

        /// The stages of a processor that have pending results, as its offset metadata records them.
        fn pending_results(service: &Service as node, processor: &Processor as node) -> PendingResults;

        /// The files that only schemas with a `version` name, each with that version.
        fn pinned_files() -> BTreeMap<FileId, u32>;

        /// The subjects that only keys with a `key_version` use.
        fn pinned_key_subjects() -> BTreeSet<String>;

        /// The environment variables from which a generated service derives its names on the cluster.
        fn prefix_variables() -> Vec<(&'static str, String)>;

        /// The topology's name with the prefix.
        fn prefixed_name() -> String;

        /// The principal of a service.
        fn principal(service: &Service as node) -> PrincipalName;

        /// Warnings about declarations that can make the rebuilt state of a processor differ from its current state.
        fn rebuild_warnings(service: &Service as node) -> BTreeSet<String>;

        /// The name of a schema's records: the full name of an Avro record or a Protobuf message, the title of a JSON
        /// Schema.
        fn record_name(schema: SchemaId) -> Option<String>;

        /// A schema in the form in which it is registered.
        fn registered_text(schema: SchemaId) -> Arc<str>;

        /// Where the flow of a processor needs retractions.
        fn retractions(processor: &Processor as node) -> Retractions;

        /// The schemas that a key or value of this type can have.
        fn schemas_of(payload: Payload) -> Vec<SchemaId>;

        /// How often sinks commit their offsets, however fast they consume.
        fn sink_commit_interval() -> Duration;

        /// Where a sink starts on a partition without a committed offset.
        fn sink_start(sink: &Connector) -> Start;

        /// The model of a connector, with the names that its topics have in the selected environment.
        fn source_model(connector: &Connector) -> SourceModel;

        /// The topic to which a source commits its offsets, as far as the manifest says.
        fn source_offset_topic(source: &Connector) -> String;

        /// How long the offsets of a healthy source can stand still: three heartbeats and two commits, and at least a
        /// minute.
        fn stall_timeout(source: &Connector) -> Option<Duration>;

        /// The contents of a stage's store; `None` if they depend on no schema.
        fn stored_rows(processor: &Processor as node, id: StageId) -> Option<StoredRows>;

        /// The subject for a schema that is used as the key or value of a topic.
        fn subject_name(topic: &Topic as node, side: Side, schema: SchemaId) -> Option<String>;

        /// All versions of the managed and the external subjects, each after its references and its earlier versions.
        fn subject_versions() -> Vec<SubjectVersion>;

        /// The current version of every subject that this manifest registers, in dependency order.
        fn subjects() -> Vec<Subject>;

        /// Resolves a topic name that a user has typed.
        fn topic_on_cluster(name: &str) -> String;

        /// The topics of a sink that accept values of the given schema.
        fn topics_with(sink: &Sink, schema: SchemaId) -> Vec<TopicId>;

        /// The managed and internal topics whose replication factor is the cluster's default.
        fn topics_with_default_replicas() -> BTreeSet<TopicName>;

        /// The `group.id` of the workers that `up` starts or an export deploys.
        fn worker_group() -> String;

        /// The principal of the workers of the selected environment.
        fn worker_principal() -> PrincipalName;

        /// The topics in which those workers store configurations, offsets and statuses, in this order.
        fn worker_topics() -> [String; 3];
    }

    forward! {
        |topology| topology.lasting_model();

        /// The connector that a user has named, with or without the environment's prefix.
        fn connector(name: &str) -> Option<&Connector>;

        /// Every connector that exists in the selected environment, with its id.
        fn connectors() -> impl Iterator<Item = (ConnectorId, &Connector)> + Clone;

        /// The connectors that exist in the selected environment.
        fn existing_connectors() -> impl Iterator<Item = &Connector> + Clone;

        /// The grants of all files.
        fn grants() -> impl Iterator<Item = &Grant>;

        /// The password files of the users of all environments, relative to the manifest.
        fn password_files() -> BTreeSet<&str>;

        /// The plugins of the connectors that exist in the selected environment.
        fn plugins() -> BTreeSet<&Plugin>;

        /// The `owner` of a schema.
        fn schema_owner(schema: SchemaId) -> Option<&Spanned<String>>;

        /// The sink connector that uses a consumer group.
        fn sink_of_group(id: &str) -> Option<&Connector>;

        /// The sink connectors of the selected environment, each with its consumer group.
        fn sinks() -> impl Iterator<Item = (&Connector, GroupId)>;

        /// The registry context, such as `:.eu:`, in which a topic has this schema; empty for the default context.
        fn topic_context(schema: SchemaId) -> &str;

        /// The root of a payload's Avro schema, if that root has no name.
        fn unnamed_root(payload: Payload) -> Option<&schema::avro::Type>;

        /// The `connect.version` of the selected environment.
        fn worker_image_version() -> Option<&str>;
    }

    forward! {
        |topology| topology.original();

        /// The manifest's `package`, which is empty if the key is absent.
        fn package() -> &Package;

        /// The prefix that has been applied to the names in this topology; empty if there is none.
        fn prefix() -> &str;

        /// The runtime, if it is a version or a Git revision.
        fn runtime_dependency() -> Option<&RuntimeDependency>;
    }
}

/// The methods that return declarations.
impl Topology {
    /// Every schema with its id.
    pub fn schemas(&self) -> impl Iterator<Item = (SchemaId, &Schema)> {
        self.schemas.iter().enumerate().map(|(index, node)| (SchemaId(index), node))
    }

    /// Every topic that exists in the selected environment, with its id.
    pub fn topics(&self) -> impl Iterator<Item = (TopicId, &Topic)> {
        self.topics.iter().enumerate().filter(|(_, topic)| topic.exists).map(|(index, node)| (TopicId(index), node))
    }

    /// The topics that exist in the selected environment.
    pub fn existing_topics(&self) -> impl Iterator<Item = &Topic> + Clone {
        self.topics.iter().filter(|topic| topic.exists)
    }

    /// The topics that this manifest manages: all except the external ones and [`Topic::OWNERSHIP_RECORDS`].
    pub fn managed_topics(&self) -> impl Iterator<Item = &Topic> + Clone {
        self.existing_topics()
            .filter(|topic| topic.external.is_none() && topic.name.as_str() != Topic::OWNERSHIP_RECORDS)
    }

    /// Every service with its id.
    pub fn services(&self) -> impl Iterator<Item = (ServiceId, &Service)> {
        self.services.iter().enumerate().map(|(index, node)| (ServiceId(index), node))
    }

    /// Every processor, with its [`Service`].
    pub fn processors(&self) -> impl Iterator<Item = (&Service, &Processor)> {
        self.services.iter().filter_map(|service| Some((service, service.processor()?)))
    }

    /// The environment of this name, or the default one.
    pub fn environment(&self, name: Option<&str>) -> Option<&Environment> {
        match name {
            Some(name) => self.environments.iter().find(|environment| environment.name.as_str() == name),
            None => self.environments.first(),
        }
    }

    /// The services that are built from a Rust stub; see also [`Topology::rust_libraries`].
    pub fn generated_services(&self) -> impl Iterator<Item = &Service> + Clone {
        self.services_of(|model| model.generated_services().collect()).into_iter()
    }

    /// The services that are launched and exported: all except the external ones.
    pub fn deployed_services(&self) -> impl Iterator<Item = &Service> + Clone {
        self.services_of(|model| model.deployed_services().collect()).into_iter()
    }

    /// The services that are built in one language.
    pub fn services_in(&self, language: Language) -> impl Iterator<Item = &Service> + Clone {
        self.services_of(|model| model.services_in(language).collect()).into_iter()
    }

    /// The services that have a generated Rust library, with or without a stub.
    pub fn rust_libraries(&self) -> impl Iterator<Item = &Service> + Clone {
        self.services_of(|model| model.rust_libraries().collect()).into_iter()
    }

    /// The services that have a module in a language's package, with or without a stub.
    pub fn package_services(&self, language: Language) -> impl Iterator<Item = &Service> + Clone {
        self.services_of(|model| model.package_services(language).collect()).into_iter()
    }

    /// The service in whose process a service runs, if that is another one. A host has no host itself.
    pub fn host(&self, service: &Service) -> Option<&Service> {
        self.services_of(|model| Vec::from_iter(model.host(&service.within(model)))).pop()
    }

    /// Like [`Topology::host`], for a name that may be unknown.
    pub fn host_by_name(&self, service: &str) -> Option<&Service> {
        self.services_of(|model| Vec::from_iter(model.host_by_name(service))).pop()
    }

    /// The other services that run in the process of a service.
    pub fn guests<'t>(&'t self, host: &'t Service) -> impl Iterator<Item = &'t Service> {
        let is_guest = |service: &&ir::Service| service.runs_in().is_some_and(|named| named.value == host.name);
        self.services_of(|model| model.services.iter().filter(is_guest).collect()).into_iter()
    }

    /// A service, followed by its guests.
    pub fn with_guests<'t>(&'t self, host: &'t Service) -> impl Iterator<Item = &'t Service> {
        once(host).chain(self.guests(host))
    }

    /// The command topics that a producer writes, each with its aggregate.
    pub fn asked<'t>(&'t self, producer: &'t Producer) -> impl Iterator<Item = (&'t Spanned<TopicId>, &'t Service)> {
        let (model, converted) = (self.model(), producer.to_model(None));
        let (topics, services): (Vec<_>, Vec<_>) = model.asked(&converted).unzip();
        let topics = views_of(&producer.topics, &converted.topics, topics);
        topics.into_iter().zip(views_of(&self.services, &model.services, services))
    }

    /// The stages whose values can have one of several schemas.
    pub fn multi_type_stages(&self) -> impl Iterator<Item = (&Service, &Stage, ChoiceId)> {
        let model = self.model();
        let found = model.multi_type_stages().filter_map(|(service, stage, choice)| {
            let view = views_of(&self.services, &model.services, [service]).pop()?;
            Some((view, views_of(&view.processor()?.flow, &service.processor()?.flow, [stage]).pop()?, choice))
        });
        found.collect::<Vec<_>>().into_iter()
    }

    /// The declared topic that an internal topic is co-partitioned with, if it has a `key_version` in any environment.
    pub fn pinned_source(&self, service: &Service, topic: &FlowTopic) -> Option<&Topic> {
        let model = self.model();
        views_of(&self.topics, &model.topics, model.pinned_source(&service.within(&model), &topic.to_model(None))).pop()
    }

    /// The declared topics of a sub-topology that have this key type.
    pub fn sources_keyed_by(&self, part: &Part, key: Payload) -> Vec<&Topic> {
        let model = self.model();
        views_of(&self.topics, &model.topics, model.sources_keyed_by(&part.to_model(None), key))
    }

    fn services_of(&self, find: impl FnOnce(&ir::Topology) -> Vec<&ir::Service>) -> Vec<&Service> {
        let model = self.model();
        views_of(&self.services, &model.services, find(&model))
    }
}

/// The methods that the IR has on a declaration, or with other types.
impl Topology {
    /// Whether a service runs generated code, and so has retries and dead letters.
    pub fn has_generated_code(&self, service: &Service) -> bool {
        service.within(self.original()).has_generated_code()
    }

    /// Whether a service has a generated Rust library.
    pub fn has_rust_library(&self, service: &Service) -> bool {
        service.within(self.original()).has_rust_library()
    }

    /// The language of the package that has a module for a service.
    pub fn package_language(&self, service: &Service) -> Option<Language> {
        service.within(self.original()).package_language()
    }

    /// Whether a service is launched with an HTTP port that has the runtime's metrics.
    pub fn serves_metrics(&self, service: &Service) -> bool {
        service.within(self.original()).serves_metrics()
    }

    /// Whether a topic's keys or values are plain JSON, without the magic byte and a schema id.
    pub fn is_unframed(&self, topic: &Topic, side: Side) -> bool {
        topic.within(self.original()).is_unframed(side)
    }

    /// The location of a topic's `key_framing: none` or `framing: none`.
    pub fn unframed(&self, topic: &Topic, side: Side) -> Option<Location> {
        topic.within(self.original()).unframed(side)
    }

    /// The `key_version` of a topic in the selected environment.
    pub fn key_version(&self, topic: &Topic) -> Option<u32> {
        topic.within(self.original()).key_version()
    }

    /// The replication factor of a topic; `None` if it is the cluster's default.
    pub fn known_replicas(&self, topic: &Topic) -> Option<NonZeroU32> {
        topic.within(self.original()).replication_factor.value.count()
    }

    /// Whether an environment lacks the `subject` of a schema.
    pub fn lacks_subjects(&self, environment: &Environment) -> bool {
        environment.within(self.original()).lacks_subjects()
    }

    /// How long a consumer's batch that is not full waits for more records. Default: no wait.
    pub fn batch_wait(&self, service: &Service) -> Option<Duration> {
        let ir::ServiceKind::Consumer(consumer) = service.within(self.original()).kind else { return None };
        consumer.batch_wait
    }

    /// The retry and dead-letter topics of a service.
    pub fn failure_topics(&self, service: &Service) -> Vec<FailureTopic> {
        let model = self.model();
        model.failure_topics(&service.within(&model)).iter().map(FailureTopic::of).collect()
    }

    /// The internal topics of a processor.
    pub fn flow_topics(&self, service: &Service) -> Vec<FlowTopic> {
        let model = self.model();
        model.flow_topics(&service.within(&model)).iter().map(FlowTopic::of).collect()
    }

    /// The identities of a processor's state stores.
    pub fn state_identities(&self, service: &Service, environment: Option<&Environment>) -> StateIdentities {
        let model = self.model();
        model.state_identities(&service.within(&model), environment.map(|it| it.within(&model)).as_ref())
    }

    /// Adds the identities of the state stores to a flow record.
    pub fn add_identities(&self, record: &mut FlowRecord, environment: Option<&Environment>) {
        let model = self.model();
        model.add_identities(record, environment.map(|it| it.within(&model)).as_ref());
    }

    /// The names of the tables that a rebuild of a processor reads again.
    pub fn rebuilt_tables(&self, service: &Service) -> Vec<&str> {
        self.lasting_model().rebuilt_tables(self.lasting_service(service))
    }

    /// The declared topics that a list of a grant covers.
    pub fn granted<'t>(&'t self, topics: &'t [Spanned<Granted<TopicId>>]) -> impl Iterator<Item = TopicId> {
        self.lasting_model().granted(topics)
    }

    /// The references of a file that is registered as the subject `referrer`, whose name has the prefix `prefix`.
    pub fn subject_references<'t>(
        &'t self,
        file: FileId,
        referrer: &str,
        prefix: &'t str,
    ) -> Vec<SubjectReference<'t>> {
        self.lasting_model().subject_references(file, referrer, prefix)
    }

    /// A copy whose generated code depends on another runtime.
    pub fn with_runtime_dependency(&self, dependency: RuntimeDependency) -> Self {
        Self::new(self.model().with_runtime_dependency(dependency))
    }
}
