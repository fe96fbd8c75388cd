//! Fetches the schema that a record names, with its references, from any context of the registry.

use std::collections::HashSet;

use serde_json::Value;

use super::{Registry, RegistryError, WriterSchema, encoded};
use crate::schema::id_header;

/// The maximum number of transitive schema references. More are treated as a cycle.
const MAX_REFERENCES: usize = 1000;

/// A registry's response with a schema.
pub(super) struct Fetched {
    pub(super) body: Value,
    /// Its subject, as far as it is known. The references are in the same context.
    pub(super) subject: String,
}

impl Registry {
    /// The schema with the given id, and all its references. Each context has its own ids, and `subjects` select it.
    pub(crate) async fn schema(&self, id: u32, subjects: Vec<String>) -> Result<WriterSchema, RegistryError> {
        self.on_blocking_thread(move |this| {
            let fetched = match id_header::guid_of(id) {
                Some(guid) => this.by_guid(&guid)?,
                None => this.by_id(id, &subjects)?,
            };
            let mut references = Vec::new();
            this.references(&fetched, &mut HashSet::new(), &mut references)?;
            let text = this.text(&fetched.body)?;
            let kind = fetched.body["schemaType"].as_str().unwrap_or("AVRO").to_owned();
            Ok(WriterSchema { references, text, kind })
        })
        .await
    }

    fn by_id(&self, id: u32, subjects: &[String]) -> Result<Fetched, RegistryError> {
        let path = format!("/schemas/ids/{id}");
        let mut first = None;
        for subject in subjects {
            match self.request(&format!("{path}?subject={}", encoded(subject)), None) {
                Ok(body) => match body["subject"].as_str().filter(|found| found.ends_with(subject)) {
                    Some(found) => return Ok(Fetched { subject: found.to_owned(), body }),
                    None => first = first.or(Some(body)),
                },
                // Some registries and roles refuse a subject that does not have the id.
                Err(error) if error.is_permanent() => {}
                Err(error) => return Err(error),
            }
        }
        Ok(Fetched { body: first.map_or_else(|| self.request(&path, None), Ok)?, subject: String::new() })
    }

    fn by_guid(&self, guid: &str) -> Result<Fetched, RegistryError> {
        let path = format!("/schemas/guids/{guid}");
        let body = match self.request(&path, None) {
            // The registry does not support GUIDs.
            Err(RegistryError::Refused { status: 404, .. }) => return Err(RegistryError::NotFound { what: path }),
            response => response?,
        };
        if body["references"][0].is_null() {
            return Ok(Fetched { body, subject: String::new() });
        }
        let ids = self.request(&format!("{path}/ids"), None)?;
        Ok(Fetched { body, subject: format!(":{}:", ids[0]["context"].as_str().unwrap_or_default()) })
    }

    /// Adds the references of a schema to `found`, dependencies first. Like the registry, it includes each name once
    /// and accepts soft-deleted versions.
    pub(super) fn references(
        &self,
        schema: &Fetched,
        visited: &mut HashSet<String>,
        found: &mut Vec<String>,
    ) -> Result<(), RegistryError> {
        for reference in schema.body["references"].as_array().map(Vec::as_slice).unwrap_or_default() {
            let (Some(subject), Some(version)) = (reference["subject"].as_str(), reference["version"].as_i64()) else {
                return Err(self.unexpected("references of subject and version"));
            };
            if !visited.insert(reference["name"].as_str().unwrap_or(subject).to_owned()) {
                continue;
            }
            if visited.len() > MAX_REFERENCES {
                return Err(self.unexpected("a schema of at most 1000 references"));
            }
            let subject = qualified(subject, &schema.subject);
            let path = format!("/subjects/{}/versions/{version}?deleted=true", encoded(&subject));
            let referenced = Fetched { body: self.request(&path, None)?, subject };
            self.references(&referenced, visited, found)?;
            found.push(self.text(&referenced.body)?);
        }
        Ok(())
    }
}

/// A referenced subject with the context of the referring one, unless it names a context itself.
fn qualified(subject: &str, referrer: &str) -> String {
    match referrer.strip_prefix(":.").and_then(|rest| rest.split_once(':')) {
        Some((context, _)) if !context.is_empty() && !subject.starts_with(":.") => format!(":.{context}:{subject}"),
        _ => subject.to_owned(),
    }
}
