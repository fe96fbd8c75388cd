//! Response bodies in Confluent's format. Empty fields are omitted, because old clients fail on unknown fields.

use std::sync::Arc;

use schema::contract::{Metadata, RuleSet};
use serde::{Serialize, Serializer};

use crate::core::content::{Content, Reference};
use crate::core::names::{Context, SchemaId, Subject, Version};
use crate::core::state::Entry;

/// A schema, with its subject and version if it was requested by subject.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SchemaResponse {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) subject: Option<Subject>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) version: Option<Version>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) id: Option<SchemaId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) guid: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) schema_type: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) references: Vec<Reference>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) metadata: Option<Metadata>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) rule_set: Option<RuleSet>,
    #[serde(skip_serializing_if = "Option::is_none", serialize_with = "as_text")]
    pub(crate) schema: Option<Arc<str>>,
    /// The registration time, in milliseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) ts: Option<i64>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) deleted: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) max_id: Option<SchemaId>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) aliases: Vec<Subject>,
}

#[expect(clippy::ref_option, reason = "serde passes the field")]
fn as_text<S: Serializer>(text: &Option<Arc<str>>, serializer: S) -> Result<S::Ok, S::Error> {
    text.as_deref().serialize(serializer)
}

impl SchemaResponse {
    /// A schema without a subject, version or id.
    pub(crate) fn from_content(content: &Content) -> Self {
        Self {
            guid: Some(content.identity().to_string()),
            schema_type: Some(content.schema_type().as_str().to_owned()),
            references: content.references().to_vec(),
            metadata: content.metadata().cloned(),
            rule_set: content.rule_set().cloned(),
            schema: Some(content.text()),
            ..Self::default()
        }
    }

    pub(crate) fn version(subject: &Subject, entry: &Entry) -> Self {
        Self { subject: Some(subject.clone()), ..Self::registered(entry) }
    }

    /// The response to a registration, which has no subject.
    pub(crate) fn registered(entry: &Entry) -> Self {
        Self {
            id: Some(entry.id),
            version: Some(entry.version),
            deleted: entry.deleted,
            ts: entry.timestamp,
            ..Self::from_content(&entry.content)
        }
    }

    /// Converts to the format of Confluent 7 and earlier: no `guid`, `ts` or `deleted`, and no `schemaType` for Avro.
    #[must_use]
    pub(crate) fn into_v7(self) -> Self {
        let schema_type = self.schema_type.filter(|name| name != schema::Format::Avro.as_str());
        Self { guid: None, ts: None, deleted: false, schema_type, ..self }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct SubjectVersion {
    pub(crate) subject: Subject,
    pub(crate) version: Version,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct ContextId {
    pub(crate) context: Context,
    pub(crate) id: SchemaId,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct CompatibilityResponse {
    pub(crate) is_compatible: bool,
    /// The incompatibilities, which are empty for a compatible schema. Present only with `verbose=true`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) messages: Option<Vec<String>>,
}

/// The response of the `/mode` endpoints.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct ModeResponse {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) mode: Option<crate::core::mode::Mode>,
}

/// The `offset` and `limit` of a list request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Page {
    pub(crate) offset: usize,
    /// `None` means no limit.
    pub(crate) limit: Option<usize>,
}

impl Page {
    /// Creates a page. A limit that is absent, below 1 or above `max_limit` is replaced by `max_limit`.
    pub(crate) fn new(offset: Option<i64>, limit: Option<i64>, max_limit: Option<usize>) -> Self {
        let number = |number: Option<i64>| number.and_then(|number| usize::try_from(number).ok());
        let is_limit = |limit: &usize| *limit > 0 && max_limit.is_none_or(|max_limit| *limit <= max_limit);
        let limit = number(limit).filter(is_limit);
        Self { offset: number(offset).unwrap_or(0), limit: limit.or(max_limit) }
    }

    pub(crate) fn select<T>(self, items: impl IntoIterator<Item = T>) -> Vec<T> {
        items.into_iter().skip(self.offset).take(self.limit.unwrap_or(usize::MAX)).collect()
    }
}
