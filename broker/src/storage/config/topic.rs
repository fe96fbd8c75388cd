//! The typed, effective configs of a topic, for the produce and fetch paths and the log cleaner.

use std::collections::BTreeMap;

use super::definition::{Scope, definitions};
use super::{ClusterConfig, check};
use crate::storage::config::subject_strategy::Strategy;
use crate::storage::metadata::ConfigResource;

/// A topic's `compression.type`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CompressionType {
    /// Retains the producer's codec.
    Producer,
    Uncompressed,
    Gzip,
    Snappy,
    Lz4,
    Zstd,
}

/// A topic's `message.timestamp.type`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TimestampType {
    CreateTime,
    LogAppendTime,
}

/// A topic's schema validation: the subject name strategy for keys and for values, or `None` if they are not validated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct SchemaValidation {
    pub(crate) key: Option<Strategy>,
    pub(crate) value: Option<Strategy>,
}

impl SchemaValidation {
    pub(crate) fn is_enabled(self) -> bool {
        self.key.is_some() || self.value.is_some()
    }
}

/// A topic's effective configs. Times are in milliseconds and sizes in bytes. As in Kafka, −1 can mean no limit.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct TopicConfig {
    pub(crate) max_message_bytes: i64,
    pub(crate) retention_ms: i64,
    pub(crate) retention_bytes: i64,
    pub(crate) segment_bytes: i64,
    pub(crate) segment_ms: i64,
    pub(crate) segment_jitter_ms: i64,
    pub(crate) segment_index_bytes: i64,
    pub(crate) index_interval_bytes: i64,
    pub(crate) cleanup_compact: bool,
    pub(crate) cleanup_delete: bool,
    pub(crate) min_compaction_lag_ms: i64,
    pub(crate) max_compaction_lag_ms: i64,
    pub(crate) delete_retention_ms: i64,
    pub(crate) file_delete_delay_ms: i64,
    pub(crate) min_cleanable_dirty_ratio: f64,
    pub(crate) compression_type: CompressionType,
    pub(crate) compression_gzip_level: i32,
    pub(crate) compression_lz4_level: i32,
    pub(crate) compression_zstd_level: i32,
    pub(crate) message_timestamp_type: TimestampType,
    pub(crate) message_timestamp_before_max_ms: i64,
    pub(crate) message_timestamp_after_max_ms: i64,
    pub(crate) min_insync_replicas: i64,
    pub(crate) unclean_leader_election: bool,
    pub(crate) schema_validation: SchemaValidation,
}

impl ClusterConfig<'_> {
    /// Returns a topic's effective configs, or the defaults if the topic does not exist.
    pub(crate) fn topic(self, name: &str) -> TopicConfig {
        let values = Values::new(self, self.metadata.configs.get(&ConfigResource::topic(name)));
        let policy = check::list(values.text("cleanup.policy"));
        TopicConfig {
            max_message_bytes: values.number("max.message.bytes"),
            retention_ms: values.number("retention.ms"),
            retention_bytes: values.number("retention.bytes"),
            segment_bytes: values.number("segment.bytes"),
            segment_ms: values.number("segment.ms"),
            segment_jitter_ms: values.number("segment.jitter.ms"),
            segment_index_bytes: values.number("segment.index.bytes"),
            index_interval_bytes: values.number("index.interval.bytes"),
            cleanup_compact: policy.contains(&"compact"),
            cleanup_delete: policy.contains(&"delete"),
            min_compaction_lag_ms: values.number("min.compaction.lag.ms"),
            max_compaction_lag_ms: values.number("max.compaction.lag.ms"),
            delete_retention_ms: values.number("delete.retention.ms"),
            file_delete_delay_ms: values.number("file.delete.delay.ms"),
            min_cleanable_dirty_ratio: values.text("min.cleanable.dirty.ratio").parse().unwrap_or(0.5),
            compression_type: match values.text("compression.type") {
                "uncompressed" => CompressionType::Uncompressed,
                "gzip" => CompressionType::Gzip,
                "snappy" => CompressionType::Snappy,
                "lz4" => CompressionType::Lz4,
                "zstd" => CompressionType::Zstd,
                _ => CompressionType::Producer,
            },
            compression_gzip_level: values.level("compression.gzip.level"),
            compression_lz4_level: values.level("compression.lz4.level"),
            compression_zstd_level: values.level("compression.zstd.level"),
            message_timestamp_type: match values.text("message.timestamp.type") {
                "LogAppendTime" => TimestampType::LogAppendTime,
                _ => TimestampType::CreateTime,
            },
            message_timestamp_before_max_ms: values.number("message.timestamp.before.max.ms"),
            message_timestamp_after_max_ms: values.number("message.timestamp.after.max.ms"),
            min_insync_replicas: values.number("min.insync.replicas"),
            unclean_leader_election: values.text("unclean.leader.election.enable").eq_ignore_ascii_case("true"),
            schema_validation: SchemaValidation { key: values.strategy("key"), value: values.strategy("value") },
        }
    }

    /// Returns the value that a numeric topic config has if the topic does not override it.
    pub(crate) fn topic_default(self, name: &str) -> i64 {
        Values::new(self, None).number(name)
    }
}

/// The sources of a topic's configs in order of precedence, looked up once for all configs.
struct Values<'a> {
    own: Option<&'a BTreeMap<String, String>>,
    brokers: [Option<&'a BTreeMap<String, String>>; 2],
}

impl<'a> Values<'a> {
    fn new(config: ClusterConfig<'a>, own: Option<&'a BTreeMap<String, String>>) -> Self {
        Self { own, brokers: config.overrides() }
    }

    fn found(&self, name: &str) -> (&'a str, i64) {
        if let Some(value) = self.own.and_then(|own| own.get(name)) {
            return (value.trim(), 1);
        }
        let Some(definition) = definitions(Scope::Topic).get(name) else { return ("", 1) };
        for synonym in &definition.synonyms {
            let mut sources = self.brokers.iter().flatten();
            if let Some(value) = sources.find_map(|source| source.get(synonym.name)) {
                return (value.trim(), synonym.factor);
            }
        }
        (definition.default.unwrap_or_default(), 1)
    }

    fn text(&self, name: &str) -> &'a str {
        self.found(name).0
    }

    fn number(&self, name: &str) -> i64 {
        let (value, factor) = self.found(name);
        value.parse::<i64>().unwrap_or(0).saturating_mul(factor)
    }

    fn strategy(&self, part: &str) -> Option<Strategy> {
        let enabled = self.text(&format!("confluent.{part}.schema.validation")).eq_ignore_ascii_case("true");
        enabled.then(|| Strategy::of_class(self.text(&format!("confluent.{part}.subject.name.strategy"))))
    }

    fn level(&self, name: &str) -> i32 {
        self.text(name).parse().unwrap_or(0)
    }
}
