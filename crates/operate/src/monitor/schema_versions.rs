//! Finds the subject and the version of a schema id.
//!
//! A record carries only the id, and one id can be registered under several subjects. Only the subjects of the record's
//! own topic are searched.

use std::collections::BTreeMap;

use provision::Connection;
use provision::internal::version_by_id;
use provision::registry::Client;
use serde_json::{Value, json};
use topology::internal::ir::Side;

use crate::operations::context::ClusterContext;

/// Caches the versions of subjects.
pub(super) struct SchemaVersions {
    /// `None` without a registry, and also after an error, because each further request might wait for its timeout.
    client: Option<Client>,
    /// The version of each subject and schema id, if the subject has the id.
    versions: BTreeMap<(String, u32), Option<u32>>,
}

impl SchemaVersions {
    pub(super) fn new(connection: &Connection) -> Self {
        let client = connection.registry.as_ref().and_then(|endpoint| Client::of(endpoint, connection).ok());
        Self { client, versions: BTreeMap::new() }
    }

    /// The `subject` and `version` of a schema, if one of the topic's subjects has it.
    pub(super) fn find(&mut self, context: &ClusterContext, topic: &str, side: Side, id: u64) -> Option<Value> {
        let declared =
            context.manifest().zip(context.declared_topic(topic)).into_iter().flat_map(|(topology, topic)| {
                let schemas = topology.named(topic, side).into_iter();
                schemas.filter_map(move |(schema, _)| topology.subject_name(topic, side, schema))
            });
        declared.chain([format!("{topic}-{}", side.as_str())]).find_map(|subject| {
            let version = self.version(&subject, id.try_into().ok()?)?;
            Some(json!({ "subject": subject, "version": version }))
        })
    }

    fn version(&mut self, subject: &str, id: u32) -> Option<u32> {
        *self.versions.entry((subject.to_owned(), id)).or_insert_with(|| {
            let found = version_by_id(self.client.as_ref()?, subject, id);
            found.inspect_err(|_| self.client = None).ok()?
        })
    }
}
