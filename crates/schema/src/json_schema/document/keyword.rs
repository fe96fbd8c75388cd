//! The keywords of all drafts, with the drafts that define each and the position of its subschemas.

use super::Draft;
use super::Draft::{Draft4, Draft6, Draft7, Draft2019, Draft2020};
use crate::json::{Json, JsonKind};

/// The shape of a keyword's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ValueShape {
    /// No schemas.
    Data,
    Schema,
    Schemas,
    /// One schema or a list of schemas: `items` up to 2019-09.
    SchemaOrSchemas,
    /// An object whose values are schemas.
    Map,
    /// An object whose values are schemas or lists of names: `dependencies`.
    Dependencies,
}

#[derive(Debug)]
pub(super) struct Keyword {
    pub(super) name: &'static str,
    /// The first draft that defines the keyword.
    pub(super) since: Draft,
    /// The last draft that defines the keyword.
    pub(super) until: Draft,
    pub(super) shape: ValueShape,
}

impl Keyword {
    pub(super) fn is_known_in(&self, draft: Draft) -> bool {
        (self.since..=self.until).contains(&draft)
    }
}

/// Looks up a keyword of any draft.
pub(super) fn keyword(name: &str) -> Option<&'static Keyword> {
    let position = KEYWORDS.binary_search_by(|keyword| keyword.name.cmp(name)).ok()?;
    Some(&KEYWORDS[position])
}

/// The keywords of all drafts, for suggestions.
pub(super) fn names() -> impl Iterator<Item = &'static str> {
    KEYWORDS.iter().map(|keyword| keyword.name)
}

/// The direct subschemas of a schema, in source order.
///
/// The keywords of all drafts count. For example, draft 7 does not define `$defs`, but references can point into it.
pub(super) fn subschemas(schema: &Json) -> Vec<&Json> {
    let mut found = Vec::new();
    let JsonKind::Object(members) = &schema.kind else { return found };
    for member in members {
        let Some(keyword) = keyword(&member.key) else { continue };
        match (keyword.shape, &member.value.kind) {
            (ValueShape::Schema | ValueShape::SchemaOrSchemas, JsonKind::Object(_) | JsonKind::Bool(_)) => {
                found.push(&member.value);
            }
            (ValueShape::Schemas | ValueShape::SchemaOrSchemas, JsonKind::Array(items)) => found.extend(items),
            (ValueShape::Map | ValueShape::Dependencies, JsonKind::Object(members)) => {
                found.extend(members.iter().map(|member| &member.value));
            }
            _ => {}
        }
    }
    found.retain(|json| is_schema(json));
    found
}

/// Whether a value can be a schema: an object or a boolean.
pub(super) fn is_schema(json: &Json) -> bool {
    matches!(json.kind, JsonKind::Object(_) | JsonKind::Bool(_))
}

const fn known(name: &'static str, since: Draft, until: Draft, shape: ValueShape) -> Keyword {
    Keyword { name, since, until, shape }
}

/// Sorted by name.
const KEYWORDS: &[Keyword] = &[
    known("$anchor", Draft2019, Draft2020, ValueShape::Data),
    known("$comment", Draft7, Draft2020, ValueShape::Data),
    known("$defs", Draft2019, Draft2020, ValueShape::Map),
    known("$dynamicAnchor", Draft2020, Draft2020, ValueShape::Data),
    known("$dynamicRef", Draft2020, Draft2020, ValueShape::Data),
    known("$id", Draft6, Draft2020, ValueShape::Data),
    known("$recursiveAnchor", Draft2019, Draft2019, ValueShape::Data),
    known("$recursiveRef", Draft2019, Draft2019, ValueShape::Data),
    known("$ref", Draft4, Draft2020, ValueShape::Data),
    known("$schema", Draft4, Draft2020, ValueShape::Data),
    known("$vocabulary", Draft2019, Draft2020, ValueShape::Data),
    known("additionalItems", Draft4, Draft2019, ValueShape::Schema),
    known("additionalProperties", Draft4, Draft2020, ValueShape::Schema),
    known("allOf", Draft4, Draft2020, ValueShape::Schemas),
    known("anyOf", Draft4, Draft2020, ValueShape::Schemas),
    known("const", Draft6, Draft2020, ValueShape::Data),
    known("contains", Draft6, Draft2020, ValueShape::Schema),
    known("contentEncoding", Draft7, Draft2020, ValueShape::Data),
    known("contentMediaType", Draft7, Draft2020, ValueShape::Data),
    known("contentSchema", Draft2019, Draft2020, ValueShape::Schema),
    known("default", Draft4, Draft2020, ValueShape::Data),
    known("definitions", Draft4, Draft7, ValueShape::Map),
    known("dependencies", Draft4, Draft7, ValueShape::Dependencies),
    known("dependentRequired", Draft2019, Draft2020, ValueShape::Data),
    known("dependentSchemas", Draft2019, Draft2020, ValueShape::Map),
    known("deprecated", Draft2019, Draft2020, ValueShape::Data),
    known("description", Draft4, Draft2020, ValueShape::Data),
    known("else", Draft7, Draft2020, ValueShape::Schema),
    known("enum", Draft4, Draft2020, ValueShape::Data),
    known("examples", Draft6, Draft2020, ValueShape::Data),
    known("exclusiveMaximum", Draft4, Draft2020, ValueShape::Data),
    known("exclusiveMinimum", Draft4, Draft2020, ValueShape::Data),
    known("format", Draft4, Draft2020, ValueShape::Data),
    known("id", Draft4, Draft4, ValueShape::Data),
    known("if", Draft7, Draft2020, ValueShape::Schema),
    known("items", Draft4, Draft2020, ValueShape::SchemaOrSchemas),
    known("maxContains", Draft2019, Draft2020, ValueShape::Data),
    known("maxItems", Draft4, Draft2020, ValueShape::Data),
    known("maxLength", Draft4, Draft2020, ValueShape::Data),
    known("maxProperties", Draft4, Draft2020, ValueShape::Data),
    known("maximum", Draft4, Draft2020, ValueShape::Data),
    known("minContains", Draft2019, Draft2020, ValueShape::Data),
    known("minItems", Draft4, Draft2020, ValueShape::Data),
    known("minLength", Draft4, Draft2020, ValueShape::Data),
    known("minProperties", Draft4, Draft2020, ValueShape::Data),
    known("minimum", Draft4, Draft2020, ValueShape::Data),
    known("multipleOf", Draft4, Draft2020, ValueShape::Data),
    known("not", Draft4, Draft2020, ValueShape::Schema),
    known("oneOf", Draft4, Draft2020, ValueShape::Schemas),
    known("pattern", Draft4, Draft2020, ValueShape::Data),
    known("patternProperties", Draft4, Draft2020, ValueShape::Map),
    known("prefixItems", Draft2020, Draft2020, ValueShape::Schemas),
    known("properties", Draft4, Draft2020, ValueShape::Map),
    known("propertyNames", Draft6, Draft2020, ValueShape::Schema),
    known("readOnly", Draft7, Draft2020, ValueShape::Data),
    known("required", Draft4, Draft2020, ValueShape::Data),
    known("then", Draft7, Draft2020, ValueShape::Schema),
    known("title", Draft4, Draft2020, ValueShape::Data),
    known("type", Draft4, Draft2020, ValueShape::Data),
    known("unevaluatedItems", Draft2019, Draft2020, ValueShape::Schema),
    known("unevaluatedProperties", Draft2019, Draft2020, ValueShape::Schema),
    known("uniqueItems", Draft4, Draft2020, ValueShape::Data),
    known("writeOnly", Draft7, Draft2020, ValueShape::Data),
];
