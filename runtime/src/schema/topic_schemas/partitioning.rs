//! Keeps the keys of an internal topic in their partitions when their schema gets a new id.
//!
//! A key's partition is the murmur2 hash of its bytes, which begin with the schema id. State is local to a partition, so a new id
//! would separate every key from its state. Before the id first changes, `topology apply` pins it in a subject of the registry.
//! Keys are then hashed with the pinned id and written with the current id. Without a pin, keys are placed by the
//! default partitioner, as in earlier releases.

use std::sync::atomic::{AtomicI32, Ordering};
use std::sync::{PoisonError, RwLock};

use topology_codec::SchemaFormat;

use super::{MAGIC, SideSchemas};
use crate::schema::protobuf::{self, Outline};
use crate::schema::registry::{Registry, RegistryError};
use crate::schema::topic::Partitioner;

#[derive(Debug)]
pub(crate) struct Partitioning {
    partitioner: Partitioner,
    /// For each key schema, the subject that may pin its id.
    subjects: &'static [&'static str],
    pins: RwLock<Vec<Pin>>,
    /// The partition count; 0 if it is not known yet or the topic has no pins.
    partitions: AtomicI32,
}

/// The framing that keys are written with, and the pinned framing that replaces it for hashing.
#[derive(Debug)]
struct Pin {
    written: Vec<u8>,
    hashed: Vec<u8>,
}

impl Partitioning {
    pub(super) fn new(subjects: &'static [&'static str], partitioner: Partitioner) -> Self {
        Self { partitioner, subjects, pins: RwLock::default(), partitions: AtomicI32::default() }
    }

    /// The subject that may pin the id of the key schema with this index.
    pub(crate) fn subject(&self, number: usize) -> Option<&'static str> {
        self.subjects.get(number).copied()
    }

    /// Fetches the pinned id of the key schema with index `number`. The schema's current id must already be known.
    pub(crate) async fn look_up(
        &self,
        keys: &SideSchemas,
        number: usize,
        registry: &Registry,
    ) -> Result<(), RegistryError> {
        let Some(subject) = self.subject(number) else { return Ok(()) };
        let Some(id) = registry.pinned_id(subject).await? else { return Ok(()) };
        let registered = &keys.registered[number];
        // In the pinned version of the `.proto` file, the message may have different indexes.
        let indexes = match registered.contract.format {
            SchemaFormat::Protobuf => {
                Outline::of(&registry.schema(id, keys.subjects()).await?.text).indexes(registered.contract.name)
            }
            SchemaFormat::Avro | SchemaFormat::Json => None,
        };
        let prefix = indexes.map_or_else(|| registered.prefix.clone(), |indexes| protobuf::indexes_to_bytes(&indexes));
        let mut pin = Pin { written: Vec::new(), hashed: [&[MAGIC], &id.to_be_bytes()[..], &prefix].concat() };
        keys.write_frame(number, &mut pin.written);
        tracing::debug!(subject, id, "keys are partitioned with a pinned schema id");
        self.pins.write().unwrap_or_else(PoisonError::into_inner).push(pin);
        Ok(())
    }

    /// Whether the default partitioner would be wrong for the topic.
    pub(crate) fn is_pinned(&self) -> bool {
        !self.pins.read().unwrap_or_else(PoisonError::into_inner).is_empty()
    }

    pub(crate) fn set_partitions(&self, count: i32) {
        self.partitions.store(count, Ordering::Relaxed);
    }

    /// The partition of a key on the cluster; `None` if the default partitioner decides.
    #[inline]
    pub(crate) fn partition(&self, key: Option<&[u8]>) -> Option<i32> {
        let count = self.partitions.load(Ordering::Relaxed);
        key.filter(|_| count > 0).map(|key| self.partition_among(key, count))
    }

    pub(crate) fn partition_among(&self, key: &[u8], count: i32) -> i32 {
        // Without a subject there is no pin, and all tasks would contend for the lock.
        if self.subjects.is_empty() {
            return self.partitioner.partition_of(key, count);
        }
        let pins = self.pins.read().unwrap_or_else(PoisonError::into_inner);
        let pinned = pins.iter().find_map(|pin| Some([&pin.hashed, key.strip_prefix(&*pin.written)?].concat()));
        self.partitioner.partition_of(pinned.as_deref().unwrap_or(key), count)
    }
}
