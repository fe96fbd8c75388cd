//! The keys of `topics` and `defaults`.

use super::environment::ONLY_IN;
use super::internal::INTERNAL_TOPICS_KEY;
use super::schema::SCHEMA_DEFAULTS;
use super::service::SERVICE_DEFAULTS;
use super::word::{Cleanup, Framing, PAYLOAD_WORDS};
use super::{ALLOW, DOC, Key, MapKey, Shape, Symbol, TEXTS, Type, key, word};
use crate::internal::ir::{Compression, NewerVersions, OnProblem, Partitioner, RemovedAccess, SubjectNameStrategy};

const PRIMITIVE: Type = Type::Word(|| PAYLOAD_WORDS.to_vec());
const SCHEMA: Type = Type::Reference(Symbol::Schema);
/// A schema or a primitive format.
pub(super) const PAYLOAD: Type = Type::Either(&[SCHEMA, PRIMITIVE]);
const PAYLOADS: Type = Type::Either(&[SCHEMA, PRIMITIVE, Type::List(&SCHEMA)]);
const STRATEGY: Type = word::<SubjectNameStrategy>();

pub(super) const PARTITIONS: Key = key("partitions", Type::Integer, "The number of partitions. Default: 1.");
pub(super) const REPLICATION_FACTOR: Key = key(
    "replication_factor",
    Type::Integer,
    "The number of replicas of each partition, or -1 for the cluster's default. Default: 3.",
);
pub(super) const RETENTION: Key = key(
    "retention",
    Type::Either(&[Type::Duration, Type::Word(|| vec!["forever"])]),
    "How long records are retained (`retention.ms`), such as `7d`, or `forever`. Default: the broker's.",
);
pub(super) const CLEANUP: Key = key(
    "cleanup",
    Type::Either(&[word::<Cleanup>(), Type::List(&word::<Cleanup>())]),
    "`cleanup.policy`. On a compacted topic, a value can be a tombstone. Default: `delete`.",
);
pub(super) const CONFIG: Key =
    key("config", Type::Map(MapKey::TopicConfig, &TEXTS), "Any other topic configuration, by its Kafka name.");
pub(super) const PROTECTED: Key = key("protected", Type::Flag, "Deletion protection: `--delete` keeps the topic.");
pub(super) const KEY_VERSION: Key = key(
    "key_version",
    Type::Integer,
    "The registered version of the key subject whose id keys are written with, so that they stay in their partitions. \
     Default: the version that matches the schema file.",
);
pub(super) const TRAFFIC_KEY: Key =
    key("traffic", Type::Mapping(&TRAFFIC), "The expected throughput, for cost estimates.");

const TOPIC_DEFAULTS_KEY: Key =
    key("topics", Type::Mapping(&TOPIC_DEFAULTS), "Settings for topics that do not declare them.");

pub(crate) const DEFAULTS: Shape = Shape {
    keys: &[
        TOPIC_DEFAULTS_KEY,
        INTERNAL_TOPICS_KEY,
        key("services", Type::Mapping(&SERVICE_DEFAULTS), "How generated services write records, in all environments."),
        key("schemas", Type::Mapping(&SCHEMA_DEFAULTS), "How schemas are registered, in all environments."),
        key("apply", Type::Mapping(&APPLY_DEFAULTS), "What `apply` does without being asked, in all environments."),
    ],
    ..ENVIRONMENT_DEFAULTS
};

pub(crate) const APPLY_DEFAULTS: Shape = Shape {
    noun: "`defaults: apply`",
    keys: &[
        key(
            "removed_access",
            word::<RemovedAccess>(),
            "Whether a removed grant, allowing ACL or quota is revoked without `--delete`. Default: `revoke`, or `keep` in \
             version 1.",
        ),
        key(
            "newer_versions",
            word::<NewerVersions>(),
            "Whether reverting a schema soft-deletes the newer versions that this manifest registered. Default: `delete`, or \
             `keep` in version 1.",
        ),
        key(
            "on_problem",
            word::<OnProblem>(),
            "Whether the steps that do not depend on a problem of the plan still run. Default: `continue`, or `stop` in \
             version 1.",
        ),
    ],
    later: &[],
};

/// It has no `services`, because one build runs in all environments.
pub(crate) const ENVIRONMENT_DEFAULTS: Shape = Shape {
    noun: "`defaults`",
    keys: &[TOPIC_DEFAULTS_KEY, INTERNAL_TOPICS_KEY],
    later: &["producers", "consumers", "processors", "schemas", "access"],
};

pub(crate) const TOPIC_DEFAULTS: Shape = Shape {
    noun: "`defaults: topics`",
    keys: &[PARTITIONS, REPLICATION_FACTOR, CONFIG, RETENTION, CLEANUP, ALLOW],
    later: &[],
};

pub(crate) const TOPIC: Shape = Shape {
    noun: "topic",
    keys: &[
        DOC,
        key("owner", Type::Text, "The producer or team that is responsible for the topic."),
        key(
            "external",
            Type::Flag,
            "Whether another team manages the topic. It is then never created, changed or deleted, and its schemas are \
             never registered.",
        ),
        key("was", Type::Text, "The topic's previous name. `apply` copies the records of that topic to this one."),
        key("key", PAYLOADS, "The key format: a schema, a list of schemas or a primitive format. Default: `none`."),
        KEY_VERSION,
        key(
            "value",
            PAYLOADS,
            "The value format: a schema, a list of schemas, a primitive format or `double`. Required.",
        ),
        key(
            "subject_name_strategy",
            Type::Either(&[STRATEGY, Type::Mapping(&STRATEGIES)]),
            "How subjects are named. A single word applies to values. Default: `topic`.",
        ),
        key(
            "framing",
            word::<Framing>(),
            "`none` if the values are plain JSON or Protobuf, without a schema id. \
             Default: `confluent`.",
        ),
        key(
            "key_framing",
            word::<Framing>(),
            "`none` if the keys are plain JSON, like `framing`. Default: `confluent`.",
        ),
        key("null_keys", Type::Flag, "Whether a record may lack its key, which is then optional in generated code."),
        key(
            "headers",
            Type::Map(MapKey::Text, &Type::Either(&[Type::Text, Type::Map(MapKey::Text, &Type::Text)])),
            "The headers that every value is written with: each with one string, or with a string for each schema.",
        ),
        key(
            "partitioner",
            word::<Partitioner>(),
            "The hash that selects the partition of a key: `crc32` for librdkafka's default. Default: `murmur2`, as in Java.",
        ),
        key(
            "compression",
            word::<Compression>(),
            "The codec with which producers compress batches. Default: that of `defaults.services`.",
        ),
        key("validate", Type::Flag, "Whether the embedded cluster rejects records that have another schema."),
        PROTECTED,
        PARTITIONS,
        REPLICATION_FACTOR,
        RETENTION,
        CLEANUP,
        CONFIG,
        TRAFFIC_KEY,
        ONLY_IN,
        ALLOW,
    ],
    later: &["tiered", "dead_letter"],
};

pub(crate) const STRATEGIES: Shape = Shape {
    noun: "`subject_name_strategy`",
    keys: &[key("key", STRATEGY, "The strategy for keys."), key("value", STRATEGY, "The strategy for values.")],
    later: &[],
};

pub(crate) const TRAFFIC: Shape = Shape {
    noun: "`traffic` of topic",
    keys: &[
        key("rate", Type::Text, "The average number of records, such as `500/s`. Required."),
        key("peak", Type::Number, "The ratio of the peak rate to the average. Default: 2."),
        key("size", Type::Text, "The size of a record, such as `300B`."),
        key("compression", Type::Number, "The compression ratio. Default: 1."),
        key("readers", Type::Integer, "The number of consumer groups outside this manifest. Default: 0."),
        key("keys", Type::Integer, "The number of distinct keys in a compacted topic."),
    ],
    later: &[],
};
