//! Parses request bodies. An unknown field is rejected rather than silently dropped.

use schema::contract::{Metadata, RuleSet};
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::core::config::{ConfigUpdate, Field};
use crate::core::content::{Contract, Reference, SchemaType};
use crate::core::error::{ApiError, truncated};
use crate::core::mode::Mode;
use crate::core::names::{SchemaId, Version};

/// The body of a registration, a lookup or a compatibility check.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct SchemaRequest {
    pub(crate) schema_type: SchemaType,
    /// The schema text as the client sent it. `None` reuses the text of the previous version.
    pub(crate) text: Option<String>,
    pub(crate) references: Vec<Reference>,
    pub(crate) contract: Contract,
    /// The version that the client expects its schema to get.
    pub(crate) version: Option<Version>,
    /// The id of an imported schema.
    pub(crate) id: Option<SchemaId>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Body {
    schema: Option<String>,
    schema_type: Option<String>,
    references: Option<Vec<Reference>>,
    metadata: Option<Metadata>,
    rule_set: Option<RuleSet>,
    version: Option<i64>,
    id: Option<i64>,
    #[serde(flatten)]
    other: Map<String, Value>,
}

/// Response fields that clients may send back in a request. They are ignored.
const RESPONSE_FIELDS: [&str; 5] = ["subject", "guid", "ts", "deleted", "propagateSchemaTags"];

impl SchemaRequest {
    /// Parses a request body. Fails if the body is not valid JSON, or has an unknown or invalid field.
    pub(crate) fn parse(body: &[u8]) -> Result<Self, ApiError> {
        let body: Body = from_json(body)?;
        reject_unknown(body.other.iter().filter(|(field, _)| !RESPONSE_FIELDS.contains(&field.as_str())))?;
        let references = body.references.unwrap_or_default();
        for reference in &references {
            reference.selector()?;
        }
        let metadata = body.metadata.filter(|metadata| !metadata.is_empty());
        let rule_set = body.rule_set.filter(|rules| !rules.is_empty());
        if let Some(reason) = rule_set.as_ref().and_then(RuleSet::fault) {
            return Err(ApiError::InvalidRuleSet(reason));
        }
        let version = |number: i64| Version::try_from(number).map_err(|_| ApiError::InvalidVersion(number.to_string()));
        let version = body.version.filter(|&version| version > 0).map(version).transpose()?;
        let id = body.id.filter(|&id| id > 0).map(SchemaId::try_from).transpose();
        Ok(Self {
            schema_type: SchemaType::named(body.schema_type.as_deref()),
            text: body.schema.filter(|text| !text.trim().is_empty()),
            references,
            contract: Contract { metadata, rule_set },
            version,
            id: id.map_err(ApiError::OperationNotPermitted)?,
        })
    }
}

/// Parses the body of `PUT /config`. Fails if the body is not valid JSON, or has an unknown or invalid field.
pub(crate) fn config_update(body: &[u8]) -> Result<ConfigUpdate, ApiError> {
    let fields: Map<String, Value> = from_json(body)?;
    let update: ConfigUpdate = from_json(body)?;
    let known = serde_json::to_value(every_field()).unwrap_or_default();
    let is_known = |field: &str| field == "compatibilityLevel" || known.get(field).is_some();
    reject_unknown(fields.iter().filter(|(field, _)| !is_known(field)))?;
    update.validated()
}

/// An update in which every field is set. Serializing it yields the known field names.
fn every_field() -> ConfigUpdate {
    let text = || Field::Value(String::new());
    ConfigUpdate {
        alias: text(),
        alias_for_deks: text(),
        normalize: Field::Value(true),
        validate_fields: Field::Value(true),
        validate_new_schemas: Field::Value(true),
        validate_rules: Field::Value(true),
        compatibility: text(),
        compatibility_policy: text(),
        compatibility_group: text(),
        default_metadata: Field::Value(Metadata::default()),
        override_metadata: Field::Value(Metadata::default()),
        default_rule_set: Field::Value(RuleSet::default()),
        override_rule_set: Field::Value(RuleSet::default()),
    }
}

/// Parses the body of `PUT /mode`. Fails if the body is not valid JSON, has an unknown field, or has no valid mode.
pub(crate) fn mode(body: &[u8]) -> Result<Mode, ApiError> {
    #[derive(Deserialize)]
    struct ModeBody {
        mode: Option<String>,
        #[serde(flatten)]
        other: Map<String, Value>,
    }
    let body: ModeBody = from_json(body)?;
    reject_unknown(body.other.iter())?;
    body.mode.ok_or_else(|| ApiError::InvalidMode("(none)".to_owned()))?.parse()
}

fn from_json<'a, T: Deserialize<'a>>(body: &'a [u8]) -> Result<T, ApiError> {
    serde_json::from_slice(body).map_err(|error| ApiError::MalformedBody(truncated(&error.to_string())))
}

/// Rejects unknown fields, unless they are empty.
fn reject_unknown<'a>(mut fields: impl Iterator<Item = (&'a String, &'a Value)>) -> Result<(), ApiError> {
    match fields.find(|(_, value)| is_non_empty(value)) {
        Some((field, _)) => Err(ApiError::UnsupportedField(truncated(field))),
        None => Ok(()),
    }
}

/// Clients send `null`, `false` or empty collections for the features that they do not use.
fn is_non_empty(value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(false) => false,
        Value::Array(items) => !items.is_empty(),
        Value::Object(members) => members.values().any(is_non_empty),
        _ => true,
    }
}
