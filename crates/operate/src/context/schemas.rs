//! Fetches schemas from a registry by the ids that records carry.

use std::fmt::Display;

use provision::Connection;
use provision::internal::subject_history;
use provision::registry::{Client, Refusal, SchemaVersion};
use records::decode::Schemas;
use schema::{Document, Severity, Source, Strictness};

use crate::failure::Failure;

/// A source of schemas backed by the registry. Without a registry, it finds no schema.
#[derive(Debug)]
pub struct RegistrySchemas {
    client: Option<Client>,
}

impl RegistrySchemas {
    pub(crate) fn of(connection: &Connection) -> Result<Self, Failure> {
        let client = connection.registry.as_ref().map(|endpoint| Client::of(endpoint, connection)).transpose();
        client.map(|client| Self { client }).map_err(Failure::from)
    }

    /// The schema ids of a subject. The inner error is a refusal that concerns only this subject.
    pub(crate) fn subject_ids(&self, subject: &str) -> Result<Result<Vec<u32>, String>, Failure> {
        let Some(client) = &self.client else { return Ok(Ok(Vec::new())) };
        match subject_history(client, subject) {
            Ok(versions) => Ok(Ok(versions.iter().map(|found| found.id).collect())),
            Err(refusal) => {
                let is_rejected = (400..500).contains(&refusal.status);
                let failure = Failure::from(client.error(&format!("list the schemas of `{subject}`"), refusal));
                if is_rejected { Ok(Err(failure.sentence())) } else { Err(failure) }
            }
        }
    }

    /// Requests the schema that records call `name`, and parses it.
    fn fetch(
        &self,
        name: impl Display,
        request: impl FnOnce(&Client) -> Result<Option<SchemaVersion>, Refusal>,
    ) -> Result<Result<(u32, Document), String>, Failure> {
        let Some(client) = &self.client else {
            return Ok(Err(format!("schema {name} needs a schema registry; set `--registry-url`")));
        };
        let refused = |refusal: Refusal| Failure::from(client.error(&format!("return schema {name}"), refusal));
        let Some(found) = request(client).map_err(refused)? else {
            return Ok(Err(format!("the registry has no schema {name}")));
        };
        Ok(document(client, &found).map_err(refused)?.map(|document| (found.id, document)))
    }
}

impl Schemas for RegistrySchemas {
    type Error = Failure;

    fn schema(&mut self, id: u32) -> Result<Result<Document, String>, Failure> {
        Ok(self.fetch(id, |client| client.schema(id))?.map(|(_, document)| document))
    }

    fn schema_in(&mut self, id: u32, subject: &str) -> Result<Result<Document, String>, Failure> {
        Ok(self.fetch(id, |client| client.schema_in(id, subject))?.map(|(_, document)| document))
    }

    fn schema_by_guid(&mut self, guid: &str) -> Result<Result<(u32, Document), String>, Failure> {
        self.fetch(guid, |client| client.schema_by_guid(guid))
    }

    fn ids_of(&mut self, subject: &str) -> Result<Vec<u32>, String> {
        self.subject_ids(subject).unwrap_or_else(|failure| Err(failure.sentence()))
    }
}

/// Parses a registered schema with its references. The inner error says why the schema is unusable.
pub(crate) fn document(client: &Client, version: &SchemaVersion) -> Result<Result<Document, String>, Refusal> {
    let id = version.id;
    let Some(format) = version.format() else {
        let name = version.schema_type.as_deref().unwrap_or_default();
        return Ok(Err(format!("schema {id} has the unsupported type {name}")));
    };
    let references = client.referenced(&version.references)?;
    let source = Source { format, text: version.schema.as_str().into(), references };
    let parsed = Document::parse(&source, Strictness::Lenient);
    let error = parsed.findings.into_iter().find(|finding| finding.severity == Severity::Error);
    Ok(parsed.document.ok_or_else(|| {
        let why = error.map_or_default(|finding| finding.message);
        format!("cannot parse schema {id}: {why}")
    }))
}
