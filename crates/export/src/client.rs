//! Derives the Kafka client settings with which a service in any language interoperates with the others.
//!
//! The defaults of clients differ in ways that cause no error: librdkafka hashes keys with CRC32, and Java reads aborted
//! transactions. Credentials are only referenced, by the variables that `up` and the exports set.
//!
//! * `properties`: the librdkafka and Java formats.
//! * `security`: certificates, passwords and tokens in those formats.
//! * `dotenv`: the service's environment variables.

mod dotenv;
mod security;
mod properties;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};
use topology::internal::ir::{
    Assignor, Consumer, Environment, FailureRole, Guarantee, Partitioner, Payload, SecurityProtocol, Service,
    ServiceKind, Side, Start, SubjectNameStrategy, Topic, TopicId, Topology,
};
use topology::source::Spanned;

pub(crate) use self::properties::java_escaped;
use crate::login;

/// A client property and its value.
type Property = (&'static str, String);

/// The client settings of a service in one environment.
#[derive(Clone, Copy, Debug)]
pub struct ClientSettings<'a> {
    /// The topology.
    pub topology: &'a Topology,
    /// The environment.
    pub environment: &'a Environment,
    /// The service.
    pub service: &'a Service,
    /// The comma-separated bootstrap servers, without variables.
    pub bootstrap_servers: &'a str,
    /// The URL of the schema registry, without variables.
    pub registry_url: Option<&'a str>,
    /// The values of the environment's authentication variables that are not secret, by name. Paths are absolute.
    pub authentication: &'a BTreeMap<String, String>,
    /// The kind of client to configure. Default: all that the service needs.
    pub role: Option<Role>,
}

/// A kind of Kafka client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// A producer.
    Producer,
    /// A consumer.
    Consumer,
}

/// Whether a service needs a client of this kind.
pub fn needs_client(role: Role, service: &Service) -> bool {
    match role {
        Role::Producer => service.writes().next().is_some() || writes_own_dead_letters(service),
        Role::Consumer => service.reading().is_some(),
    }
}

fn writes_own_dead_letters(service: &Service) -> bool {
    !service.has_generated_code() && service.reading().is_some_and(|reading| !reading.failure_names().is_empty())
}

/// The dead-letter topic and the retry topic of a service that handles its failures without generated code, each with
/// the name of its variable.
fn own_failure_topics(topology: &Topology, service: &Service) -> Vec<(&'static str, String)> {
    let topics = if writes_own_dead_letters(service) { topology.failure_names(service) } else { Vec::new() };
    let variable = |role| if role == FailureRole::DeadLetters { "DEAD_LETTER_TOPIC" } else { "RETRY_TOPIC" };
    topics.into_iter().map(|(name, role)| (variable(role), name.to_string())).collect()
}

/// The variables that pass the group id, the topics and the librdkafka properties to a service without generated code.
pub fn service_variables(topology: &Topology, service: &Service) -> Vec<(String, String)> {
    let config = |properties: Vec<Property>| object(properties).to_string();
    let mut variables = vec![("SERVICE", service.name.to_string())];
    variables.extend(service.group().map(|group| ("GROUP_ID", group.to_string())));
    if needs_client(Role::Consumer, service) {
        variables.push(("INPUT_TOPICS", topic_names(topology, service.reads()).join(",")));
        variables.push(("CONSUMER_CONFIG", config(consumer(service, Assignor::as_str))));
    }
    if needs_client(Role::Producer, service) {
        variables.push(("OUTPUT_TOPICS", topic_names(topology, service.writes()).join(",")));
        variables.push(("PRODUCER_CONFIG", config(librdkafka_producer(topology, service))));
    }
    variables.extend(own_failure_topics(topology, service));
    variables.extend(transactional_id_prefix(service).map(|prefix| ("TRANSACTIONAL_ID_PREFIX", prefix)));
    variables.into_iter().map(|(name, value)| (format!("TOPOLOGY_{name}"), value)).collect()
}

impl ClientSettings<'_> {
    /// Renders one JSON document, with the librdkafka properties of each client.
    pub fn json(&self) -> String {
        let (cluster, registry) = (self.librdkafka_login(), self.registry_login());
        let client = |role, own: Vec<Property>| {
            self.has(role).then(|| object([self.connection(), cluster.properties.clone(), own].concat()))
        };
        let schema_registry = self.registry_url.map(|url| {
            let mut config = object([owned(&[("url", url)]), registry.properties].concat());
            config["auto.register.schemas"] = false.into();
            config
        });
        let secrets = [cluster.secrets, registry.secrets].concat();
        let notes = [cluster.notes, registry.notes, self.librdkafka_partitioner_notes()].concat();
        let document = json!({
            "format_version": 1,
            "service": self.service.name,
            "environment": self.environment.name.as_str(),
            "consumer": client(Role::Consumer, consumer(self.service, Assignor::as_str)),
            "producer": client(Role::Producer, librdkafka_producer(self.topology, self.service)),
            "transactional_id_prefix": transactional_id_prefix(self.service),
            "schema_registry": schema_registry,
            "secret_variables": object(secrets),
            "notes": notes,
            "input_topics": topic_names(self.topology, self.service.reads()),
            "output_topics": topic_names(self.topology, self.service.writes()),
            "subjects": self.topics().map(|topic| {
                let subjects = json!({ "key": self.subjects(topic, Side::Key), "value": self.subjects(topic, Side::Value) });
                (topic.name.to_string(), subjects)
            }).collect::<Value>(),
        });
        format!("{document:#}\n")
    }

    fn has(&self, role: Role) -> bool {
        self.role.is_none_or(|wanted| wanted == role) && needs_client(role, self.service)
    }

    /// The connection properties, whose names are the same in all clients.
    fn connection(&self) -> Vec<Property> {
        let protocol = match login::security(self.environment).map(|security| security.protocol) {
            None | Some(SecurityProtocol::Plaintext) => "PLAINTEXT",
            Some(SecurityProtocol::Ssl) => "SSL",
            Some(SecurityProtocol::SaslPlaintext) => "SASL_PLAINTEXT",
            Some(SecurityProtocol::SaslSsl) => "SASL_SSL",
        };
        owned(&[("bootstrap.servers", self.bootstrap_servers), ("security.protocol", protocol)])
    }

    /// The topics that the service reads or writes.
    fn topics(&self) -> impl Iterator<Item = &Topic> {
        let ids: BTreeSet<TopicId> = self.service.reads().chain(self.service.writes()).map(|id| id.value).collect();
        ids.into_iter().map(|id| &self.topology[id])
    }

    /// The output topics with `partitioner: crc32`, if the settings are for a producer.
    fn crc32_outputs(&self) -> Vec<&str> {
        let written = self.service.writes_with_dead_letters().filter(|_| self.has(Role::Producer));
        topic_names(self.topology, written.filter(|id| self.topology[id.value].partitioner() == Partitioner::Crc32))
    }

    /// Names the output topics for which the property `partitioner` is wrong.
    fn librdkafka_partitioner_notes(&self) -> Vec<String> {
        if partitioner(self.topology, self.service) == Partitioner::Crc32 {
            return Vec::new();
        }
        let note = |topic| format!("Write {topic} with a second producer that has partitioner=consistent_random.");
        self.crc32_outputs().into_iter().map(note).collect()
    }

    /// The subjects that a client's serializer needs. Plain JSON has none.
    fn subjects(&self, topic: &Topic, side: Side) -> BTreeSet<String> {
        let schemas = self.topology.schemas_of(topic.payload(side).value).into_iter();
        let schemas = schemas.filter(|_| !topic.is_unframed(side));
        schemas.filter_map(|schema| self.topology.subject_name(topic, side, schema)).collect()
    }

    /// The subject name strategies of the topics that the service writes with a schema.
    fn strategies(&self, side: Side) -> Vec<SubjectNameStrategy> {
        let written = self.service.writes().map(|id| &self.topology[id.value]);
        let mut strategies: Vec<_> =
            written.filter(|topic| !self.subjects(topic, side).is_empty()).map(|topic| topic.strategy(side)).collect();
        strategies.dedup();
        strategies
    }
}

/// The consumer properties, which differ between librdkafka and Java only in the name of the assignor. Empty for a
/// producer.
fn consumer(service: &Service, name_of: fn(Assignor) -> &'static str) -> Vec<Property> {
    let Some(reading) = service.reading() else { return Vec::new() };
    let mut properties = owned(&[
        ("group.id", reading.group.as_str()),
        ("auto.offset.reset", if reading.start == Start::Latest { "latest" } else { "earliest" }),
        ("isolation.level", "read_committed"),
        // An automatic commit can include records that are not processed yet.
        ("enable.auto.commit", "false"),
        ("allow.auto.create.topics", "false"),
    ]);
    if let ServiceKind::Consumer(Consumer { assignor: Some(assignor), .. }) = service.kind {
        properties.push(("partition.assignment.strategy", name_of(assignor).to_owned()));
    }
    properties
}

fn librdkafka_producer(topology: &Topology, service: &Service) -> Vec<Property> {
    let partitioner = partitioner(topology, service).librdkafka();
    let mut properties = owned(&[("partitioner", partitioner), ("enable.idempotence", "true"), ("acks", "all")]);
    properties.extend(compression(topology, service));
    properties.extend(largest_record(topology, service).map(|bytes| ("message.max.bytes", bytes.to_string())));
    properties
}

/// The partitioner of all output topics that have keys, or murmur2 if they differ.
fn partitioner(topology: &Topology, service: &Service) -> Partitioner {
    let written = service.writes_with_dead_letters().map(|id| &topology[id.value]);
    let keyed = written.filter(|topic| topic.key.value != Payload::Nothing);
    common(keyed.map(Topic::partitioner)).unwrap_or_default()
}

/// The codec that all output topics declare. Without this property, clients do not compress.
fn compression(topology: &Topology, service: &Service) -> Option<Property> {
    let codec = common(service.writes_with_dead_letters().map(|id| topology[id.value].compression))??;
    Some(("compression.type", codec.as_str().to_owned()))
}

/// The first value, if all are equal.
fn common<T: PartialEq>(mut values: impl Iterator<Item = T>) -> Option<T> {
    values.next().filter(|first| values.all(|other| other == *first))
}

/// The largest `max.message.bytes` of the output topics, if it exceeds the clients' default limit.
fn largest_record(topology: &Topology, service: &Service) -> Option<u32> {
    /// The default and the maximum of librdkafka's `message.max.bytes`.
    const CLIENT_LIMITS: (u32, u32) = (1_000_000, 1_000_000_000);
    let limits = service.writes_with_dead_letters().filter_map(|id| topology[id.value].config.get("max.message.bytes"));
    let largest: u32 = limits.filter_map(|limit| limit.value.parse().ok()).max()?;
    (largest > CLIENT_LIMITS.0).then_some(largest.min(CLIENT_LIMITS.1))
}

/// The prefix of the transactional ids that the service's ACLs allow.
fn transactional_id_prefix(service: &Service) -> Option<String> {
    let reading = service.reading().filter(|reading| reading.guarantee == Guarantee::ExactlyOnce)?;
    needs_client(Role::Producer, service).then(|| format!("{}-", reading.group))
}

fn topic_names<'t>(topology: &'t Topology, topics: impl Iterator<Item = &'t Spanned<TopicId>>) -> Vec<&'t str> {
    let mut seen = BTreeSet::new();
    topics.filter(|id| seen.insert(id.value)).map(|id| topology[id.value].name.as_str()).collect()
}

fn owned(properties: &[(&'static str, &str)]) -> Vec<Property> {
    properties.iter().map(|(name, value)| (*name, (*value).to_owned())).collect()
}

fn object(properties: Vec<Property>) -> Value {
    properties.into_iter().map(|(name, value)| (name.to_owned(), value.into())).collect::<Map<String, Value>>().into()
}
