//! Finds the registered version that `key_version` names, by the same rules as services.

use provision::plan::Problem;
use provision::registry::{Client, Refusal, SchemaVersion};
use topology::internal::compatibility::encodes_like;
use topology::internal::ir::{Payload, Schema, Topic, Topology};

use super::schemas;

/// The subject of a topic that has one key schema.
pub(crate) struct KeySubject<'a> {
    client: &'a Client,
    topic: &'a Topic,
    schema: &'a Schema,
    pub(crate) name: String,
}

impl<'a> KeySubject<'a> {
    pub(crate) fn of(client: &'a Client, topology: &'a Topology, topic: &'a Topic) -> Option<Self> {
        let Payload::Schema(schema) = topic.key.value else { return None };
        Some(Self { client, topic, schema: &topology[schema], name: topology.key_subject(topic)? })
    }

    /// The version that keys are written with: `wanted`, even if it is soft-deleted, or else the subject's only version.
    /// `declared` is the version that has exactly the declared schema.
    pub(crate) fn pinned(&self, wanted: u32, declared: Option<u32>) -> Result<Result<SchemaVersion, Problem>, Refusal> {
        let mut found = self.client.version(&self.name, wanted, true)?;
        let versions = if found.is_none() { self.client.versions(&self.name, false)? } else { Vec::new() };
        if let [only] = versions[..] {
            found = self.client.version(&self.name, only, false)?;
        }
        let Some(found) = found else { return Ok(Err(self.missing(wanted, &versions))) };
        let is_usable = declared == Some(found.version) || self.encodes_like(&found)?;
        if is_usable {
            return Ok(Ok(found));
        }
        let mut problem = self.different(found.version);
        if found.version != wanted {
            problem.why += &format!(" The subject has no version {wanted}, so its only version stands in.");
        }
        Ok(Err(problem))
    }

    /// The `key_version` with which keys get this schema id, if the declared schema can stand for that version.
    pub(crate) fn version_for(&self, id: u32) -> Result<Option<u32>, Refusal> {
        for number in self.client.versions(&self.name, true)?.into_iter().rev() {
            if let Some(found) = self.client.version(&self.name, number, true)?.filter(|found| found.id == id) {
                return Ok(self.encodes_like(&found)?.then_some(number));
            }
        }
        Ok(None)
    }

    fn encodes_like(&self, version: &SchemaVersion) -> Result<bool, Refusal> {
        Ok(schemas::document(self.client, version)?.is_ok_and(|document| encodes_like(self.schema, &document)))
    }

    fn missing(&self, wanted: u32, versions: &[u32]) -> Problem {
        let topic = &self.topic.name;
        let versions: Vec<String> = versions.iter().map(ToString::to_string).collect();
        Problem {
            about: format!("topic/{topic}/key"),
            what: format!(
                "topic `{topic}` has `key_version: {wanted}`, but subject `{}` lacks that version",
                self.name
            ),
            why: format!("Each registry numbers its own versions. This one has {}.", versions.join(", ")),
            help: "set `key_version` to the version that the keys have here, under `topics` of this environment".into(),
            details: Vec::new(),
        }
    }

    fn different(&self, version: u32) -> Problem {
        let topic = &self.topic.name;
        let subject = &self.name;
        Problem {
            about: format!("topic/{topic}/key"),
            what: format!(
                "the key schema of topic `{topic}` encodes keys differently from version {version} of `{subject}`"
            ),
            why: "With `key_version`, keys carry the id of that version, so consumers would decode them wrongly."
                .into(),
            help: "restore the schema file of that version, or remove `key_version` and accept that keys move".into(),
            details: Vec::new(),
        }
    }
}
