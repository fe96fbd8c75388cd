//! The settings that the clients of a topic or a group must agree on, whether or not they are generated.

use schema::Format;

use super::{Consumer, Payload, Schema, Side, Topic, TopicId, Topology, UnknownFields};

/// The hash that selects the partition of a key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Partitioner {
    /// The default of the Java client, and of all internal topics.
    #[default]
    Murmur2,
    /// The default of librdkafka.
    Crc32,
}

/// The codec with which producers compress their batches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Compression {
    /// No compression.
    None,
    /// gzip.
    Gzip,
    /// Snappy.
    Snappy,
    /// LZ4, which the runtimes use unless generated code names another codec.
    Lz4,
    /// Zstandard.
    Zstd,
}

/// The partition assignment strategy of a consumer group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Assignor {
    /// The default of generated services.
    CooperativeSticky,
    /// The first choice of librdkafka and of the Java client.
    Range,
    /// The default of aiokafka.
    RoundRobin,
}

/// The headers of an input record that the output of a handler gets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InheritedHeaders {
    /// All that do not describe the record's own encoding.
    All,
    /// The trace context, and the headers with these names.
    Listed(Vec<String>),
}

/// The defaults of generated services.
#[derive(Clone, Debug)]
pub(crate) struct ServiceDefaults {
    pub(crate) compression: Compression,
    pub(crate) inherited_headers: InheritedHeaders,
    pub(crate) unknown_fields: UnknownFields,
}

impl Partitioner {
    /// Its name in the manifest.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Murmur2 => "murmur2",
            Self::Crc32 => "crc32",
        }
    }

    /// The value of librdkafka's property `partitioner`.
    pub const fn librdkafka(self) -> &'static str {
        match self {
            Self::Murmur2 => "murmur2_random",
            Self::Crc32 => "consistent_random",
        }
    }
}

impl Compression {
    /// Its name in the manifest, and in the property `compression.type` of every client.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::None => "none",
            Self::Gzip => "gzip",
            Self::Snappy => "snappy",
            Self::Lz4 => "lz4",
            Self::Zstd => "zstd",
        }
    }
}

impl Assignor {
    /// Its name in the manifest, in librdkafka and in the group protocol.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::CooperativeSticky => "cooperative-sticky",
            Self::Range => "range",
            Self::RoundRobin => "roundrobin",
        }
    }

    /// Its class in the Java client.
    pub const fn java_class(self) -> &'static str {
        match self {
            Self::CooperativeSticky => "org.apache.kafka.clients.consumer.CooperativeStickyAssignor",
            Self::Range => "org.apache.kafka.clients.consumer.RangeAssignor",
            Self::RoundRobin => "org.apache.kafka.clients.consumer.RoundRobinAssignor",
        }
    }
}

impl Topic {
    /// Whether the topic has a key type, and also records without a key. Brokers reject those in a compacted topic.
    pub fn has_null_keys(&self) -> bool {
        self.null_keys.is_some() && self.key.value != Payload::Nothing && !self.tombstones
    }

    /// The declared partitioner, or the default.
    pub fn partitioner(&self) -> Partitioner {
        self.partitioner.as_ref().map_or_default(|declared| declared.value)
    }
}

impl Topology {
    /// The codec with which generated services write a topic.
    pub fn compression(&self, topic: &Topic) -> Compression {
        topic.compression.unwrap_or(self.service_defaults.compression)
    }

    /// The schema of a topic's values, if they are Protobuf messages without a schema id.
    pub fn plain_message(&self, topic: &Topic) -> Option<&Schema> {
        let Payload::Schema(id) = topic.value.value else { return None };
        Some(&self[id]).filter(|schema| topic.is_unframed(Side::Value) && schema.format() == Format::Protobuf)
    }

    /// The headers that the output of a consumer inherits.
    pub fn inherited_headers<'t>(&'t self, consumer: &'t Consumer) -> &'t InheritedHeaders {
        consumer.inherited_headers.as_ref().unwrap_or(&self.service_defaults.inherited_headers)
    }

    /// Whether a service with generated code writes a topic.
    pub fn has_generated_writer(&self, topic: TopicId) -> bool {
        self.writers_are_generated(topic).any(|is_generated| is_generated)
    }

    /// Whether a stock client writes a topic. That is assumed if the manifest has no service that writes it.
    pub fn has_stock_writer(&self, topic: TopicId) -> bool {
        !self.has_generated_writer(topic) || self.writers_are_generated(topic).any(|is_generated| !is_generated)
    }

    fn writers_are_generated(&self, topic: TopicId) -> impl Iterator<Item = bool> {
        let writers = self.services.iter().filter(move |service| service.writes().any(|it| it.value == topic));
        writers.map(super::Service::has_generated_code)
    }
}
