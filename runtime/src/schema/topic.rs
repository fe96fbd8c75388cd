//! A typed topic handle for generated code: the name, with the key and value formats as type parameters.

mod wire;

use std::fmt;
use std::marker::PhantomData;

use topology_codec::Event;

use super::format::{ExactKey, Format, Nullable, Unused};
use super::key_version::KeyVersion;
use super::prefix;

pub use wire::{Compression, Partitioner};

/// What names the type of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TypeSource {
    SchemaId,
    Header(&'static str),
}

/// A topic whose keys are written as `K` and whose values as `V`.
///
/// ```
/// use topology_runtime::Topic;
/// use topology_runtime::format::{Long, Utf8};
///
/// const COUNTS: Topic<Utf8, Long> = Topic::new("counts");
/// assert_eq!(COUNTS.name(), "counts");
/// ```
pub struct Topic<K: Format, V: Format> {
    name: &'static str,
    /// Whether the name already includes the environment's prefix.
    is_on_cluster: bool,
    key_subjects: &'static [&'static str],
    value_subjects: &'static [&'static str],
    partitioning_subjects: &'static [&'static str],
    key_version: Option<u32>,
    /// The name and the key subject of the topic that `key_version` belongs to, if it is another one.
    key_source: Option<(&'static str, &'static str)>,
    max_message_bytes: Option<u32>,
    pub(super) partitioner: Partitioner,
    pub(super) compression: Option<Compression>,
    pub(super) headers: super::constant_headers::Declared,
    pub(crate) has_original_values: bool,
    pub(super) unused_strings: u64,
    pub(super) type_source: Option<TypeSource>,
    pub(super) null_key: Option<&'static [u8]>,
    pub(super) null_value: Option<&'static [u8]>,
    formats: PhantomData<fn() -> (K, V)>,
}

impl<K: Format, V: Format> Topic<K, V> {
    /// Creates a topic handle. Its subjects default to `<topic>-key` and `<topic>-value`.
    #[must_use]
    pub const fn new(name: &'static str) -> Self {
        Self {
            name,
            is_on_cluster: false,
            key_subjects: &[],
            value_subjects: &[],
            partitioning_subjects: &[],
            key_version: None,
            key_source: None,
            max_message_bytes: None,
            partitioner: Partitioner::Murmur2,
            compression: None,
            headers: &[],
            has_original_values: false,
            unused_strings: 0,
            type_source: None,
            null_key: None,
            null_value: None,
            formats: PhantomData,
        }
    }

    /// A handle for a name that already has the prefix of the environment.
    pub(crate) const fn on_cluster(name: &'static str) -> Self {
        Self { is_on_cluster: true, ..Self::new(name) }
    }

    /// Sets the subjects of the key schemas, in the order of the schemas.
    #[must_use]
    pub const fn with_key_subjects(self, subjects: &'static [&'static str]) -> Self {
        Self { key_subjects: subjects, ..self }
    }

    /// Sets the subjects of the value schemas, in the order of the schemas.
    #[must_use]
    pub const fn with_value_subjects(self, subjects: &'static [&'static str]) -> Self {
        Self { value_subjects: subjects, ..self }
    }

    /// Partitions keys by their content, so that they stay in their partitions when their schema gets a new id.
    ///
    /// `subjects` has one subject for each key schema, in order. Before a schema's id first changes, `topology apply`
    /// stores the original id in that subject. Keys are then hashed with the original id instead of the current one.
    #[must_use]
    pub const fn with_partitioning_subjects(self, subjects: &'static [&'static str]) -> Self {
        Self { partitioning_subjects: subjects, ..self }
    }

    /// Writes keys with the id of this registered version of their subject, so that an edit of the key schema does not
    /// move them to other partitions. `TOPOLOGY_KEY_VERSIONS` overrides it.
    #[must_use]
    pub const fn with_key_version(self, version: u32) -> Self {
        Self { key_version: Some(version), ..self }
    }

    /// Makes the key version refer to another topic and its key subject, with which this topic is co-partitioned.
    #[must_use]
    pub const fn with_key_source(self, topic: &'static str, subject: &'static str) -> Self {
        Self { key_source: Some((topic, subject)), ..self }
    }

    /// Sets the largest batch that the topic accepts (`max.message.bytes`). Default: 1,048,588, as on brokers.
    #[must_use]
    pub const fn with_max_message_bytes(self, bytes: u32) -> Self {
        Self { max_message_bytes: Some(bytes), ..self }
    }

    /// Sets the partitioner of the topic's keys. Default: murmur2.
    #[must_use]
    pub const fn with_partitioner(self, partitioner: Partitioner) -> Self {
        Self { partitioner, ..self }
    }

    /// Sets the codec with which this service writes the topic. Default: LZ4. `TOPOLOGY_KAFKA_COMPRESSION_TYPE`
    /// overrides it.
    #[must_use]
    pub const fn with_compression(self, compression: Compression) -> Self {
        Self { compression: Some(compression), ..self }
    }

    /// Sets the names and values of the headers that values are written with: one list for each schema, in order. With
    /// [`PlainOneOf`](crate::format::PlainOneOf), the first header of each list identifies its schema.
    #[must_use]
    pub const fn with_headers(self, headers: &'static [&'static [(&'static str, &'static str)]]) -> Self {
        Self { headers, ..self }
    }

    /// Makes a null key stand for the null of the key's Avro schema, which has this encoding.
    #[must_use]
    pub const fn with_null_key(self, encoded: &'static [u8]) -> Self {
        Self { null_key: Some(encoded), ..self }
    }

    /// Makes a null value stand for the null of the value's Avro schema, which has this encoding.
    #[must_use]
    pub const fn with_null_value(self, encoded: &'static [u8]) -> Self {
        Self { null_value: Some(encoded), ..self }
    }

    /// The same topic for a reader that does not use the keys, and so accepts null keys.
    #[must_use]
    pub const fn without_keys(self) -> Topic<Unused<K>, V> {
        self.with_formats()
    }

    /// The same topic with keys that may be null.
    #[must_use]
    pub const fn with_optional_keys(self) -> Topic<Nullable<K>, V> {
        self.with_formats()
    }

    /// Makes a flow keep the bytes of each JSON or Protobuf value for the sinks that [route](crate::Output::routing) it.
    #[must_use]
    pub const fn with_original_values(self) -> Self {
        Self { has_original_values: true, ..self }
    }

    /// Lets a flow leave the `string` fields at these positions of an Avro record empty, because no stage uses them. The
    /// flow must not store or forward the value. If it calls `Output::combine`, it needs
    /// [the original values](Self::with_original_values).
    #[doc(hidden)]
    #[must_use]
    pub const fn without_strings(mut self, mut positions: &[u32]) -> Self {
        while let [position, rest @ ..] = positions {
            self.unused_strings |= 1_u64.unbounded_shl(*position);
            positions = rest;
        }
        self
    }

    /// Makes a consumer ignore the values whose schema has the format of one of the topic's, but another name.
    #[must_use]
    pub const fn ignoring_unknown_schemas(self) -> Self {
        Self { type_source: Some(TypeSource::SchemaId), ..self }
    }

    /// Makes a consumer ignore the records in which the header `name` has a value that is not among the
    /// [topic's headers](Self::with_headers).
    #[must_use]
    pub const fn ignoring_unknown_header(self, name: &'static str) -> Self {
        Self { type_source: Some(TypeSource::Header(name)), ..self }
    }

    /// The same topic of plain JSON keys, for a reader that relies on their partitions.
    #[must_use]
    pub const fn with_exact_keys(self) -> Topic<ExactKey<K::Value>, V>
    where
        K::Value: Event,
    {
        self.with_formats()
    }

    /// The same topic with other formats.
    pub(crate) const fn with_formats<L: Format, W: Format>(self) -> Topic<L, W> {
        let Self {
            name,
            is_on_cluster,
            key_subjects,
            value_subjects,
            partitioning_subjects,
            key_version,
            key_source,
            max_message_bytes,
            partitioner,
            compression,
            headers,
            has_original_values,
            unused_strings,
            type_source,
            null_key,
            null_value,
            formats: _,
        } = self;
        Topic {
            name,
            is_on_cluster,
            key_subjects,
            value_subjects,
            partitioning_subjects,
            key_version,
            key_source,
            max_message_bytes,
            partitioner,
            compression,
            headers,
            has_original_values,
            unused_strings,
            type_source,
            null_key,
            null_value,
            formats: PhantomData,
        }
    }

    /// The topic's name in the manifest. On the cluster, the prefix of the environment precedes it.
    pub const fn name(&self) -> &'static str {
        self.name
    }

    /// The topic's name on the cluster. With a prefix this takes a lock, so do not call it for each record.
    pub(crate) fn cluster_name(&self) -> &'static str {
        if self.is_on_cluster { self.name } else { prefix::topic(self.name) }
    }

    pub(crate) fn key_version(&self) -> Option<KeyVersion> {
        match (self.key_source, self.key_subjects) {
            (Some((topic, subject)), _) => KeyVersion::of(topic, subject, self.key_version),
            (None, [subject, ..]) => KeyVersion::of(self.name, subject, self.key_version),
            (None, []) => KeyVersion::of(self.name, &format!("{}-key", self.name), self.key_version),
        }
    }

    pub(crate) const fn key_subjects(&self) -> &'static [&'static str] {
        self.key_subjects
    }

    pub(crate) const fn value_subjects(&self) -> &'static [&'static str] {
        self.value_subjects
    }

    pub(crate) const fn partitioning_subjects(&self) -> &'static [&'static str] {
        self.partitioning_subjects
    }

    pub(crate) const fn max_message_bytes(&self) -> Option<u32> {
        self.max_message_bytes
    }
}

impl<K: Format, V: Format> Clone for Topic<K, V> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<K: Format, V: Format> Copy for Topic<K, V> {}

impl<K: Format, V: Format> fmt::Debug for Topic<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Topic").field(&self.name).finish()
    }
}
