//! Caches the schemas that records name. An id is unique only within a registry context, which the subject selects, so
//! the keys and the values of each topic have their own entries.

use std::collections::BTreeMap;

use super::{Schema, Schemas, Slot};
use crate::schema_header::SchemaId;

/// The results of all lookups, in the order in which they were made.
#[derive(Debug, Default)]
pub(super) struct SchemaCache {
    /// Each schema with its id, or why its records cannot be decoded.
    pub(super) entries: Vec<Result<(u32, Schema), String>>,
    /// The positions in `entries`, by topic and then by whether the schema is that of a key.
    positions: BTreeMap<String, BTreeMap<(bool, SchemaId), usize>>,
}

impl SchemaCache {
    /// The position of a schema that was already looked up.
    pub(super) fn find(&self, slot: Slot<'_>, id: SchemaId) -> Option<usize> {
        self.positions.get(slot.topic().unwrap_or_default())?.get(&(slot.is_key(), id)).copied()
    }

    /// The position of a schema, which is looked up if necessary.
    pub(super) fn load<S: Schemas>(
        &mut self,
        schemas: &mut S,
        slot: Slot<'_>,
        id: SchemaId,
    ) -> Result<usize, S::Error> {
        if let Some(position) = self.find(slot, id) {
            return Ok(position);
        }
        let found = match (id, slot.subject()) {
            (SchemaId::Id(id), Some(subject)) => schemas.schema_in(id, &subject)?.map(|document| (id, document)),
            (SchemaId::Id(id), None) => schemas.schema(id)?.map(|document| (id, document)),
            (SchemaId::Guid(_), _) => schemas.schema_by_guid(&id.to_string())?,
        };
        let position = self.entries.len();
        self.entries.push(found.map(|(id, document)| (id, Schema::of(document))));
        let of_topic = self.positions.entry(slot.topic().unwrap_or_default().to_owned()).or_default();
        of_topic.insert((slot.is_key(), id), position);
        Ok(position)
    }
}
