//! Completes a topic that the `tables` of a source imply. Its entry under `topics`, if it has one, takes precedence.

use std::num::NonZeroU32;

use super::super::contract::Contracts;
use super::super::fields::Fields;
use super::super::tables::ImpliedTopic;
use crate::findings::Findings;
use crate::internal::ir::{Payload, SchemaKind, Side, Topic, TopicSettings};
use crate::source::{Location, Spanned};

impl ImpliedTopic<'_> {
    /// The type of one side: the schema of a table if its file exists, or else its JSON text.
    pub(super) fn payload(&self, side: Side, contracts: &Contracts<'_>) -> Spanned<Payload> {
        let payload = self.table.as_ref().map_or(Payload::Bytes, |(_, [key, value])| {
            let schema = if side == Side::Key { key } else { value };
            let id = contracts.declared.get(schema.name.as_str()).filter(|id| contracts.schemas[id.index()].has_root());
            id.map_or(Payload::String, Payload::Schema)
        });
        Spanned::new(payload, self.location)
    }

    /// The location of an implied `framing: none` or `key_framing: none`.
    pub(super) fn unframed(&self, payload: Payload, contracts: &Contracts<'_>) -> Option<Location> {
        let Payload::Schema(id) = payload else { return None };
        matches!(contracts.schemas[id.index()].kind, SchemaKind::Json { .. }).then_some(self.location)
    }

    pub(super) fn complete(
        &self,
        (topic, own): (&mut Topic, &mut TopicSettings),
        fields: &Fields<'_>,
        contracts: &Contracts<'_>,
    ) {
        if fields.get("framing").is_none() {
            topic.unframed = self.unframed(topic.value.value, contracts);
        }
        topic.doc.get_or_insert_with(|| self.doc.clone());
        if topic.owner.is_none() {
            // A mistake is reported with the connector.
            topic.owner = self.connector.get("owner").and_then(|field| super::owner(&field, &mut Findings::new()));
        }
        if self.table.is_none() {
            own.partitions.get_or_insert(Spanned::new(NonZeroU32::MIN, self.location));
        }
        for &(key, value) in self.config {
            if topic.external.is_none() || Topic::CLIENT_CONFIG.contains(&key) {
                own.config.entry(key.to_owned()).or_insert_with(|| Spanned::new(value.to_owned(), self.location));
            }
        }
    }
}
