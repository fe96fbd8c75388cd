//! The keys of `producers`, `consumers`, `processors` and `aggregates`.

use super::environment::ONLY_IN;
use super::internal::INTERNAL_TOPICS_KEY;
use super::kubernetes::KUBERNETES_KEY;
use super::stage::STAGE;
use super::test::TEST;
use super::topic::PAYLOAD;
use super::word::UnknownTypes;
use super::workload::{PORTS, RESOURCES_KEY};
use super::{ALLOW, DOC, Key, MapKey, Shape, Symbol, Type, key, word};
use crate::internal::ir::{
    Assignor, Compression, Database, Guarantee, Language, Medium, SettingKind, Start, Then, UnknownFields,
};

const TOPIC: Type = Type::Reference(Symbol::Topic);
const TOPICS: Type = Type::List(&TOPIC);

const OWNER: Key = key("owner", Type::Text, "The team that is responsible for the service.");
const WAS: Key = key("was", Type::Text, "The service's previous name, whose consumer group and state it keeps.");
pub(super) const PRINCIPAL: Key =
    key("principal", Type::Text, "The principal in the service's ACLs. Default: `User:<topology>-<service>`.");
pub(super) const INSTANCES: Key = key("instances", Type::Integer, "The number of processes. Default: 1.");
const SETTINGS: Key = key(
    "settings",
    Type::Map(MapKey::Text, &Type::Either(&[Type::Text, Type::Mapping(&SETTING)])),
    "The service's own configuration: each setting with its default, or with `type`, `default` and `doc`.",
);
const LANGUAGE: Key = key(
    "language",
    word::<Option<Language>>(),
    "The language of the generated code. Default: `rust`, or none with `command` or `external`.",
);
const ONLY_RUST: Key = key("language", Type::Text, "The language of the generated code, which can only be `rust`.");
const COMMAND: Key = key(
    "command",
    Type::List(&Type::Text),
    "The program and arguments of a service in any language, run in the directory of this file. It gets no stub.",
);
pub(super) const IMAGE: Key = key("image", Type::Text, "The container image of a service with `command`, for exports.");
const READY: Key = key(
    "ready",
    Type::Text,
    "The HTTP path on `TOPOLOGY_HTTP_LISTEN` at which a service with `command` reports readiness, such as `/ready`.",
);
const EXTERNAL: Key =
    key("external", Type::Flag, "Whether the service runs elsewhere. It is then not built, launched or exported.");
const RUNS_IN: Key = key(
    "runs_in",
    Type::Reference(Symbol::Service),
    "The producer or consumer whose process starts this service. It then has no stub and no process of its own.",
);
const GROUP: Key = key("group", Type::Text, "The consumer group (`group.id`). Default: `<topology>-<service>`.");
const START: Key =
    key("start", word::<Start>(), "Where a group without committed offsets starts. Default: `earliest`.");
const DOWNTIME: Key = key("downtime", Type::Duration, "The longest outage that the service must survive without loss.");
const GUARANTEE: Key = key("guarantee", word::<Guarantee>(), "The processing guarantee. Default: `at_least_once`.");
const ON_ERROR_KEY: Key = key("on_error", Type::Mapping(&ON_ERROR), "Retries, and what happens after the last one.");
const FUNCTIONS: Key = key("functions", Type::Path, "A Rust file with user-defined functions, relative to this file.");
const DEPENDENCIES: Key =
    key("dependencies", super::package::CRATES, "The crates that `functions` and expressions use.");
const STORE: Key = key("store", word::<Medium>(), "Where state is held. Default: `memory`.");
const STANDBY: Key = key("standby", Type::Flag, "Whether every instance maintains standby replicas of all state.");
const TESTS: Key =
    key("tests", Type::Map(MapKey::Text, &Type::Mapping(&TEST)), "Tests that run without a cluster, by name.");

const HEADER_NAMES: Type = Type::Either(&[Type::Word(|| vec!["all", "trace"]), Type::List(&Type::Text)]);

pub(crate) const SERVICE_DEFAULTS: Shape = Shape {
    noun: "`defaults: services`",
    keys: &[
        key(
            "compression",
            word::<Compression>(),
            "The codec for topics that declare none. Default: `none`, or `lz4` in version 1.",
        ),
        key(
            "inherit_headers",
            HEADER_NAMES,
            "The `inherit_headers` of consumers that declare none. Default: `trace`, or `all` in version 1.",
        ),
        key(
            "unknown_fields",
            word::<UnknownFields>(),
            "The `unknown_fields` of processors that declare none. Default: `keep`, or `drop` in version 1.",
        ),
    ],
    later: &[],
};

pub(crate) const PRODUCER: Shape = Shape {
    noun: "producer",
    keys: &[
        DOC,
        OWNER,
        WAS,
        PRINCIPAL,
        key("topics", TOPICS, "The topics that it writes. Required."),
        key("outbox", word::<Database>(), "The database of a transactional outbox."),
        INSTANCES,
        ONLY_IN,
        SETTINGS,
        PORTS,
        RESOURCES_KEY,
        KUBERNETES_KEY,
        LANGUAGE,
        COMMAND,
        IMAGE,
        READY,
        EXTERNAL,
        RUNS_IN,
        ALLOW,
    ],
    later: &["guarantee", "config"],
};

pub(crate) const CONSUMER: Shape = Shape {
    noun: "consumer",
    keys: &[
        DOC,
        OWNER,
        WAS,
        PRINCIPAL,
        key("topics", TOPICS, "The topics that it reads. Required."),
        key("produces", TOPICS, "The topics that its handlers write."),
        key(
            "inherit_headers",
            HEADER_NAMES,
            "The input headers that its output gets: `all`, only the `trace` context, or that and a list of names. \
             Default: that of `defaults.services`.",
        ),
        key(
            "broadcast",
            Type::Flag,
            "Whether every instance gets all records. The consumer then has no group, and commits no offsets.",
        ),
        key(
            "unknown_types",
            word::<UnknownTypes>(),
            "What happens to a record whose type its topic does not declare. Default: `fail`, as a poison record.",
        ),
        GROUP,
        key(
            "assignor",
            word::<Assignor>(),
            "The partition assignment strategy, which all members of the group must offer. Default: `cooperative-sticky`.",
        ),
        START,
        DOWNTIME,
        INSTANCES,
        ONLY_IN,
        key("concurrency", Type::Integer, "The number of records that an instance handles at once, in order per key."),
        key("batch", Type::Integer, "The maximum number of records of one partition in a handler call."),
        key(
            "batch_wait",
            Type::Duration,
            "How long a batch that is not full waits for more records. Default: no wait.",
        ),
        key("deadline", Type::Duration, "The handler timeout for one record."),
        GUARANTEE,
        SETTINGS,
        PORTS,
        RESOURCES_KEY,
        KUBERNETES_KEY,
        ON_ERROR_KEY,
        key("dead_letters", TOPIC, "A declared topic for its dead letters. Default: `<group>-dead-letters`."),
        INTERNAL_TOPICS_KEY,
        LANGUAGE,
        COMMAND,
        IMAGE,
        READY,
        EXTERNAL,
        RUNS_IN,
        ALLOW,
    ],
    later: &["config"],
};

pub(crate) const PROCESSOR: Shape = Shape {
    noun: "processor",
    keys: &[
        DOC,
        OWNER,
        WAS,
        PRINCIPAL,
        GROUP,
        START,
        DOWNTIME,
        INSTANCES,
        ONLY_IN,
        GUARANTEE,
        SETTINGS,
        PORTS,
        RESOURCES_KEY,
        KUBERNETES_KEY,
        ON_ERROR_KEY,
        INTERNAL_TOPICS_KEY,
        ONLY_RUST,
        FUNCTIONS,
        DEPENDENCIES,
        STORE,
        STANDBY,
        key(
            "unknown_fields",
            word::<UnknownFields>(),
            "Whether a value that is only filtered and merged keeps the JSON properties and Protobuf fields that its \
             schema lacks. Default: that of `defaults.services`.",
        ),
        key("idle", Type::Duration, "The idle timeout, after which windows close and timers fire without records."),
        key(
            "max_producer_delay",
            Type::Duration,
            "How long after its peers in other partitions a record may reach Kafka without being late. Default: 10s.",
        ),
        key(
            "max_clock_skew",
            Type::Duration,
            "How far ahead of the wall clock a record may be and still advance a watermark. Default: 2s.",
        ),
        key(
            "flow",
            Type::Map(MapKey::Declaration(Symbol::Stage), &Type::Mapping(&STAGE)),
            "The stages, by name and in any order. Required.",
        ),
        TESTS,
        ALLOW,
    ],
    later: &["config"],
};

pub(crate) const AGGREGATE: Shape = Shape {
    noun: "aggregate",
    keys: &[
        DOC,
        OWNER,
        WAS,
        PRINCIPAL,
        key("commands", TOPIC, "The topic of its commands. Required."),
        key("events", TOPIC, "The topic of its events. Required."),
        key("state", PAYLOAD, "The type of an entity's state. Required."),
        key(
            "upcast",
            Type::Map(MapKey::Reference(Symbol::Schema), &Type::Reference(Symbol::Schema)),
            "Legacy event schemas, each with the schema that it is converted to.",
        ),
        ONLY_RUST,
        FUNCTIONS,
        DEPENDENCIES,
        STORE,
        STANDBY,
        GROUP,
        INSTANCES,
        ONLY_IN,
        SETTINGS,
        PORTS,
        RESOURCES_KEY,
        KUBERNETES_KEY,
        ON_ERROR_KEY,
        INTERNAL_TOPICS_KEY,
        TESTS,
        ALLOW,
    ],
    later: &[],
};

pub(crate) const ON_ERROR: Shape = Shape {
    noun: "the error handling of",
    keys: &[
        key("retries", Type::Integer, "The number of attempts after the first. Default: 5."),
        key("backoff", Type::Text, "The delay between attempts, which doubles in a range. Default: `200ms..30s`."),
        key("retry_topics", Type::List(&Type::Duration), "Increasing delays for non-blocking retries."),
        key("then", word::<Then>(), "What happens after the last attempt. Default: `stop`."),
    ],
    later: &["topic"],
};

pub(crate) const SETTING: Shape = Shape {
    noun: "setting",
    keys: &[
        key("type", word::<SettingKind>(), "The setting's type. Default: inferred from `default`."),
        key("default", Type::Text, "The default value. A setting without one is required."),
        DOC,
    ],
    later: &[],
};
