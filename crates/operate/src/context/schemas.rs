//! Fetches schemas from a registry by the ids that records carry.

use provision::Connection;
use provision::registry::{Client, Listing, Refusal, SchemaVersion};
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
}

impl Schemas for RegistrySchemas {
    type Error = Failure;

    fn schema(&mut self, id: u32) -> Result<Result<Document, String>, Failure> {
        let Some(client) = &self.client else {
            return Ok(Err(format!("schema {id} needs a schema registry; set `--registry-url`")));
        };
        let refused = |refusal: Refusal| Failure::from(client.error(&format!("return schema {id}"), refusal));
        let Some(found) = client.schema(id).map_err(refused)? else {
            return Ok(Err(format!("the registry has no schema {id}")));
        };
        document(client, &found).map_err(refused)
    }

    fn ids_of(&mut self, subject: &str) -> Vec<u32> {
        let listing = Listing { prefix: Some(subject), deleted: true, ..Listing::default() };
        let versions = self.client.as_ref().and_then(|client| client.schemas(listing).ok()).unwrap_or_default();
        versions.into_iter().filter(|version| version.subject == subject).map(|version| version.id).collect()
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
        let why = error.map(|finding| finding.message).unwrap_or_default();
        format!("cannot parse schema {id}: {why}")
    }))
}
