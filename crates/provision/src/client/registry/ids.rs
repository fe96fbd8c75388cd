//! Finds the schema that a record names, in any context of the registry.

use serde::Deserialize;
use topology::internal::ir::subject_context;

use super::wire::{Refusal, SchemaVersion};
use super::{Client, absent, encode};

/// An entry of `GET /schemas/guids/{guid}/ids`.
#[derive(Deserialize)]
struct ContextId {
    context: String,
    id: u32,
}

impl Client {
    /// Gets a schema by id, from the context that has it under `subject`, or else from the default context.
    pub fn schema_in(&self, id: u32, subject: &str) -> Result<Option<SchemaVersion>, Refusal> {
        match self.get::<SchemaVersion>(&format!("/schemas/ids/{id}?subject={}", encode(subject))) {
            Ok(found) => {
                let references = found.references.iter().map(|reference| reference.seen_from(&found.subject)).collect();
                Ok(Some(SchemaVersion { id, references, ..found }))
            }
            // Some registries and roles refuse a subject that does not have the id.
            Err(refusal) if matches!(refusal.status, 400 | 403 | 404 | 422) => self.schema(id),
            Err(refusal) => Err(refusal),
        }
    }

    /// Gets a schema by GUID, with its id in the first context that has it.
    pub fn schema_by_guid(&self, guid: &str) -> Result<Option<SchemaVersion>, Refusal> {
        let path = format!("/schemas/guids/{}", encode(guid));
        let ids: Vec<ContextId> = match self.get(&format!("{path}/ids")) {
            Err(refusal) if refusal.is_unknown_request() || refusal.is_absent() => Vec::new(),
            response => response?,
        };
        let Some(ContextId { context, id }) = ids.into_iter().next() else { return Ok(None) };
        let found: SchemaVersion = self.get(&path)?;
        let referrer = format!(":{context}:");
        let references = found.references.iter().map(|reference| reference.seen_from(&referrer)).collect();
        Ok(Some(SchemaVersion { id, references, ..found }))
    }

    /// The subjects and the numbers of the versions that have an id, in the context of the subject or context `near`.
    pub(crate) fn versions_by_id(
        &self,
        id: u32,
        near: Option<&str>,
        deleted: bool,
    ) -> Result<Vec<SchemaVersion>, Refusal> {
        let mut query = vec![format!("deleted={deleted}")];
        query.extend(near.map(|near| format!("subject={}", encode(near))));
        Ok(self.pages(&format!("/schemas/ids/{id}/versions"), &query, |_| false)?.entries)
    }
}

/// The newest live version of a subject that has a schema id.
pub fn version_by_id(client: &Client, subject: &str, id: u32) -> Result<Option<u32>, Refusal> {
    let found = absent(client.versions_by_id(id, Some(subject), false))?.into_iter().flatten();
    Ok(found.filter(|found| client.unqualified(found.subject.clone()) == subject).map(|found| found.version).max())
}

impl super::wire::SchemaReference {
    /// The reference with the context of the referring subject, unless it names a context itself.
    pub(crate) fn seen_from(&self, referrer: &str) -> Self {
        let context = if self.subject.starts_with(":.") { "" } else { subject_context(referrer).0 };
        Self { subject: format!("{context}{}", self.subject), ..self.clone() }
    }
}
