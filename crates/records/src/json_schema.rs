//! Validates JSON values against a JSON Schema, and generates sample values.

use schema::internal::Validator;
use schema::json_schema::Document;
use serde_json::{Map, Value};

use crate::sample::Rng;
use crate::validation::ValidationError;

/// The depth beyond which samples have only required content, so that recursive schemas terminate.
const MAX_DEPTH: usize = 6;

#[derive(Clone, Debug)]
pub(crate) struct SchemaValidator(Validator);

impl SchemaValidator {
    pub(crate) fn new(document: &Document) -> Result<Self, ValidationError> {
        let validator = Validator::new(document);
        validator.map(Self).map_err(|error| ValidationError::new(format!("the schema cannot be used: {error}")))
    }

    /// Validates a value, and reports the first error.
    pub(crate) fn check(&self, value: &Value) -> Result<(), ValidationError> {
        let Some((pointer, message)) = self.0.first_error(value) else { return Ok(()) };
        Err(ValidationError::at(pointer.trim_start_matches('/').replace('/', "."), message))
    }
}

fn json(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_default()
}

/// Generates a sample, which may be invalid: patterns and most schema combinations are not supported.
pub(crate) fn sample(document: &Document, rng: &mut Rng) -> Value {
    let root = json(&document.source().text);
    let references = document.source().references.iter();
    let references: Vec<_> = references.map(|reference| (&*reference.name, json(&reference.text))).collect();
    Sampler { root: &root, references: &references, rng }.value(&root, "", 0)
}

struct Sampler<'a> {
    /// The document that contains the current schema.
    root: &'a Value,
    references: &'a [(&'a str, Value)],
    rng: &'a mut Rng,
}

impl<'a> Sampler<'a> {
    fn value(&mut self, schema: &'a Value, name: &str, depth: usize) -> Value {
        let target = schema["$ref"].as_str().and_then(|name| self.root.pointer(name.strip_prefix('#')?));
        let schema = target.unwrap_or(schema);
        if let Some((root, target)) = self.in_other_document(schema).filter(|_| depth <= 4 * MAX_DEPTH) {
            return Sampler { root, references: self.references, rng: &mut *self.rng }.value(target, name, depth + 1);
        }
        if let Some(value) = schema.get("const") {
            return value.clone();
        }
        if let Some(values) = schema["enum"].as_array().filter(|values| !values.is_empty()) {
            return self.rng.one_of(values).clone();
        }
        for choice in ["oneOf", "anyOf"] {
            if let Some(schemas) = schema[choice].as_array().filter(|schemas| !schemas.is_empty()) {
                // The branches of the root are the event types of a topic.
                let branch = if depth == 0 { self.rng.one_of(schemas) } else { &schemas[0] };
                return self.value(branch, name, depth + 1);
            }
        }
        crate::json_logical::sample(schema, self.rng).unwrap_or_else(|| self.of_type(schema, name, depth))
    }

    /// The referenced document and the schema in it that a `$ref` names.
    fn in_other_document(&self, schema: &Value) -> Option<(&'a Value, &'a Value)> {
        let reference = schema["$ref"].as_str()?;
        let (name, pointer) = reference.split_once('#').unwrap_or((reference, ""));
        let (_, root) = self.references.iter().find(|(known, _)| *known == name)?;
        Some((root, root.pointer(pointer)?))
    }

    fn of_type(&mut self, schema: &'a Value, name: &str, depth: usize) -> Value {
        let kind = schema["type"].as_str().or_else(|| schema["type"][0].as_str());
        match kind {
            Some("string") => self.text(schema, name),
            Some("number") if schema.get("minimum").is_none() && schema.get("maximum").is_none() => {
                self.rng.amount().into()
            }
            Some("integer" | "number") => self.bounded_integer(schema, name).into(),
            Some("boolean") => self.rng.flag().into(),
            Some("null") => Value::Null,
            Some("array") => {
                let min = schema["minItems"].as_u64().and_then(|count| usize::try_from(count).ok()).unwrap_or(0);
                let count = if depth > MAX_DEPTH { min } else { self.rng.count().max(min) };
                (0..count).map(|_| self.value(&schema["items"], name, depth + 1)).collect()
            }
            _ => self.object(schema, depth),
        }
    }

    fn object(&mut self, schema: &'a Value, depth: usize) -> Value {
        let required = schema["required"].as_array().map_or(&[][..], Vec::as_slice);
        let properties = schema["properties"].as_object().into_iter().flatten();
        let is_required = |name: &str| required.iter().any(|required| required == name);
        let included = properties.filter(|(name, _)| depth <= MAX_DEPTH || is_required(name));
        let mut members: Map<String, Value> =
            included.map(|(name, schema)| (name.clone(), self.value(schema, name, depth + 1))).collect();
        // Rust services omit an optional property that is null, so a key must not have one.
        members.retain(|name, value| !value.is_null() || is_required(name));
        Value::Object(members)
    }

    /// Generates an integer that suits the field's name, clamped to the schema's bounds.
    fn bounded_integer(&mut self, schema: &Value, name: &str) -> i64 {
        let bound = |name: &str, other: i64| schema[name].as_i64().unwrap_or(other);
        let min = bound("minimum", i64::MIN).max(bound("exclusiveMinimum", i64::MIN).saturating_add(1));
        let max = bound("maximum", i64::MAX).min(bound("exclusiveMaximum", i64::MAX).saturating_sub(1));
        self.rng.integer(name).min(max).max(min)
    }

    fn text(&mut self, schema: &Value, name: &str) -> Value {
        let timestamp = crate::timestamp::text(self.rng.timestamp());
        match schema["format"].as_str() {
            Some("date-time") => timestamp.into(),
            Some("date") => timestamp[..10].into(),
            Some("time") => timestamp[11..].into(),
            Some("uuid") => self.rng.uuid().into(),
            Some("email") => self.rng.text("email").into(),
            Some("uri") => self.rng.text("url").into(),
            _ => self.rng.text(name).into(),
        }
    }
}
