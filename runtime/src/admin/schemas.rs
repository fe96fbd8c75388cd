//! The schemas that the changelogs of a service have recorded, for operations that compare or rewrite all values.

use std::borrow::Cow;
use std::collections::BTreeMap;

use topology_codec::admin::Operation;
use topology_codec::state_schema::WRITER_KEY;

use super::driver::Driver;
use super::writer::{StateRecord, StateWriter};
use crate::engine::RawRecord;
use crate::record::error::SendError;
use crate::service::ServiceError;
use crate::streams::state::evolution::{SchemaCatalog, StoreSchema, is_schema_key};

/// The schema of this build and the recorded schemas, by changelog and partition.
pub(super) struct RecordedSchemas(BTreeMap<(&'static str, i32), (StoreSchema, SchemaCatalog)>);

impl RecordedSchemas {
    pub(super) fn new(schemas: &[StoreSchema], driver: &Driver<impl Operation>) -> Result<Self, ServiceError> {
        let mut all = BTreeMap::new();
        for schema in schemas {
            let partitions = driver.partitions(&[schema.changelog])?.into_iter();
            all.extend(partitions.map(|partition| (partition, (schema.clone(), SchemaCatalog::new(schema.clone())))));
        }
        Ok(Self(all))
    }

    /// Applies a changelog record if it is a schema record, and returns whether it was.
    pub(super) fn observe(&mut self, changelog: &'static str, raw: &RawRecord<'_>) -> bool {
        let Some(key) = raw.key.filter(|key| is_schema_key(key)) else { return false };
        if let Some((_, catalog)) = self.0.get_mut(&(changelog, raw.partition)) {
            // Conflicts are ignored, because the rewrite resolves them.
            catalog.restore(key, raw.value).ok();
        }
        true
    }

    /// Converts a value to the schema of this build. Returns it unchanged if that fails.
    pub(super) fn convert(&mut self, partition: (&'static str, i32), key: &[u8], value: Vec<u8>) -> Vec<u8> {
        match self.0.get_mut(&partition).map(|(_, catalog)| catalog.convert(key, &value)) {
            Some(Ok(Cow::Owned(converted))) => converted,
            _ => value,
        }
    }

    pub(super) fn catalog(&mut self, partition: (&'static str, i32)) -> Option<&mut SchemaCatalog> {
        self.0.get_mut(&partition).map(|(_, catalog)| catalog)
    }

    /// Whether a rewrite would remove a recorded schema, even if it changes no value.
    pub(super) fn has_obsolete(&self) -> bool {
        self.0.values().any(|(_, catalog)| catalog.siblings().next().is_some())
    }

    /// Records the schemas of this build. Call it before the values are rewritten.
    pub(super) fn begin_rewrite(&self, writer: &StateWriter) -> Result<(), SendError> {
        self.0
            .iter()
            .try_for_each(|(partition, (own, _))| write(writer, *partition, &own.key(), Some(&own.to_record())))
    }

    /// Removes all other schemas of a changelog partition, after its values were rewritten.
    pub(super) fn remove_others(&self, writer: &StateWriter, partition: (&'static str, i32)) -> Result<(), SendError> {
        let mut others = self.0.get(&partition).into_iter().flat_map(|(_, catalog)| catalog.others());
        others.try_for_each(|key| write(writer, partition, key, None))
    }

    /// Removes the obsolete schemas that share this build's fingerprint, and records the writer's schema id.
    pub(super) fn end_rewrite(&self, writer: &StateWriter) -> Result<(), SendError> {
        self.0.iter().try_for_each(|(partition, (own, catalog))| {
            catalog.siblings().try_for_each(|key| write(writer, *partition, key, None))?;
            write(writer, *partition, WRITER_KEY, Some(&own.id.to_be_bytes()))
        })
    }
}

fn write(
    writer: &StateWriter,
    (topic, partition): (&'static str, i32),
    key: &[u8],
    value: Option<&[u8]>,
) -> Result<(), SendError> {
    writer.write(StateRecord { topic, partition: Some(partition), key, value, timestamp: None })
}
