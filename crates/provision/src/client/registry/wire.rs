//! The request and response bodies of Confluent's API.
//!
//! Unknown fields are ignored and missing fields have defaults, because Karapace, Apicurio and Redpanda return fewer
//! fields than Confluent, and newer versions return more. Empty fields are not sent, because old servers reject unknown
//! fields.

use schema::Format;
use schema::compatibility::{Level, Policy};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::model::error::Reason;

/// An error response from a registry, or the lack of a response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The HTTP status; 0 if there was no response.
    pub status: u16,
    /// Confluent's error code, such as 40401; 0 if there is none.
    pub code: u32,
    /// The registry's message; empty if there is none.
    pub message: String,
    /// The kind of failure.
    pub reason: Reason,
}

/// A schema to register, to look up or to test.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NewSchema {
    /// The schema definition.
    pub schema: String,
    /// `AVRO`, `PROTOBUF` or `JSON`. Omitted for Avro, the only format that old registries support.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub schema_type: Option<String>,
    /// The schema references, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<SchemaReference>,
    /// The schema metadata.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<Value>,
    /// The rule set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rule_set: Option<Value>,
    /// The version to assign in an import.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u32>,
    /// The id to assign. Requires IMPORT mode.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<u32>,
}

/// A reference from a schema to a version of another subject.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SchemaReference {
    /// The name that the referencing schema uses.
    pub name: String,
    /// The subject.
    pub subject: String,
    /// Its version; -1 is the latest.
    pub version: i32,
}

/// A version of a subject, with the fields that the registry returns.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct SchemaVersion {
    /// The subject.
    pub subject: String,
    /// The version, from 1.
    pub version: u32,
    /// The id that records carry.
    pub id: u32,
    /// The GUID.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub guid: Option<String>,
    /// The format; Avro where absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schema_type: Option<String>,
    /// The schema references, in order.
    #[serde(skip_serializing_if = "Vec::is_empty", deserialize_with = "nullable")]
    pub references: Vec<SchemaReference>,
    /// The schema metadata.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub metadata: Option<Value>,
    /// The rule set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rule_set: Option<Value>,
    /// The schema definition.
    pub schema: String,
    /// Whether it is soft-deleted.
    #[serde(skip_serializing_if = "is_false", deserialize_with = "nullable")]
    pub deleted: bool,
    /// The aliases of the subject, if the listing requested them. They are not part of the version.
    #[serde(skip_serializing, deserialize_with = "nullable")]
    pub aliases: Vec<String>,
}

/// The response to a registration. Old registries return only the id.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Registration {
    /// The id that records carry.
    pub id: u32,
    /// The version.
    #[serde(default)]
    pub version: Option<u32>,
}

/// The settings of a scope.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Config {
    /// The compatibility level; `None` if the scope has none, or an unknown one.
    #[serde(rename = "compatibilityLevel", alias = "compatibility", deserialize_with = "lenient")]
    pub compatibility: Option<Level>,
    /// How JSON Schemas are compared.
    #[serde(rename = "compatibilityPolicy", deserialize_with = "lenient")]
    pub policy: Option<Policy>,
    /// The metadata property that defines compatibility groups, if any.
    #[serde(rename = "compatibilityGroup")]
    pub group: Option<String>,
    /// Whether schemas are normalised.
    pub normalize: Option<bool>,
    /// The target subject, if this subject is an alias.
    pub alias: Option<String>,
    /// Everything else.
    #[serde(flatten)]
    pub others: Map<String, Value>,
}

/// Where settings apply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope<'a> {
    /// The whole registry, unless a narrower scope overrides the setting.
    Global,
    /// A subject, or a context written as `:.context:`.
    Subject(&'a str),
}

/// Which versions of a subject a schema is tested against.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Against {
    /// Those that the subject's compatibility level requires.
    Level,
    /// The latest.
    Latest,
}

/// Which subjects or schemas to list.
#[derive(Clone, Copy, Debug, Default)]
pub struct Listing<'a> {
    /// A subject name prefix; `:*:` alone selects all contexts.
    pub prefix: Option<&'a str>,
    /// Whether soft-deleted items are included.
    pub deleted: bool,
    /// Whether schemas come with the aliases of their subjects.
    pub aliases: bool,
    /// Whether only the latest version of each subject is listed.
    pub latest_only: bool,
}

impl NewSchema {
    /// Creates a request for a schema of this format.
    pub fn new(format: Format, schema: impl Into<String>) -> Self {
        let schema_type = (format != Format::Avro).then(|| format.as_str().to_owned());
        Self { schema: schema.into(), schema_type, ..Self::default() }
    }
}

impl SchemaVersion {
    /// The schema format, if it is a known one.
    pub fn format(&self) -> Option<Format> {
        self.schema_type.as_deref().map_or(Some(Format::Avro), Format::from_registry)
    }
}

impl Config {
    /// Whether the scope has no setting of its own.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

impl Refusal {
    /// A successful response that cannot be used.
    pub(crate) fn other(why: String) -> Self {
        Self { status: 200, code: 0, message: String::new(), reason: Reason::Other(why) }
    }

    /// Whether the requested item was not found.
    pub fn is_absent(&self) -> bool {
        self.status == 404
    }

    /// Whether the schema is not compatible: code 409 of old registries, 40901 of new ones.
    pub fn is_incompatible(&self) -> bool {
        self.status == 409 && matches!(self.code, 0 | 409 | 40901)
    }

    /// Whether the registry does not support the request.
    pub fn is_unknown_request(&self) -> bool {
        matches!(self.status, 400 | 405 | 501) || (self.status == 404 && !matches!(self.code, 40_401..=40_499))
    }
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_false(flag: &bool) -> bool {
    !flag
}

/// Deserializes `null` as the default value, because registries write `null` for an empty list.
fn nullable<'de, T: Default + Deserialize<'de>, D: serde::Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
    Option::deserialize(deserializer).map(Option::unwrap_or_default)
}

/// Deserializes an unknown value as `None`.
fn lenient<'de, T: serde::de::DeserializeOwned, D: serde::Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    let value = Option::<Value>::deserialize(deserializer)?;
    Ok(value.and_then(|value| serde_json::from_value(value).ok()))
}

/// The result of a registry's compatibility check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verdict {
    /// Whether it may be registered.
    pub is_compatible: bool,
    /// The registry's messages, verbatim.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "nullable")]
    pub messages: Vec<String>,
}
