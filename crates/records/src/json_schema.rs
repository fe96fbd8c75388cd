//! Validates JSON values against a JSON Schema, and generates sample values.

use std::error::Error;

use jsonschema::{Retrieve, Uri, Validator};
use schema::json_schema::Document;
use serde_json::{Map, Value};

use crate::sample::Dice;
use crate::validation::ValidationError;

/// How deep schemas that contain themselves are made up.
const DEPTH: usize = 6;

/// A schema that values are held against.
#[derive(Clone, Debug)]
pub(crate) struct Checker(Validator);

impl Checker {
    pub(crate) fn new(document: &Document) -> Result<Self, ValidationError> {
        let source = document.source();
        let texts = source.references.iter().map(|one| (one.name.to_string(), json(&one.text))).collect();
        let options = jsonschema::options().with_retriever(Referenced { texts }).should_validate_formats(true);
        let validator = options.build(&json(&source.text));
        validator.map(Self).map_err(|error| ValidationError::new(format!("the schema cannot be used: {error}")))
    }

    /// Checks a value. The first thing that is wrong with it is told.
    pub(crate) fn check(&self, value: &Value) -> Result<(), ValidationError> {
        let Some(error) = self.0.iter_errors(value).next() else { return Ok(()) };
        let place = error.instance_path().as_str().trim_start_matches('/').replace('/', ".");
        Err(ValidationError::at(place, error.to_string()))
    }
}

fn json(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_default()
}

/// The referenced schemas, by name.
struct Referenced {
    texts: Vec<(String, Value)>,
}

impl Retrieve for Referenced {
    fn retrieve(&self, uri: &Uri<String>) -> Result<Value, Box<dyn Error + Send + Sync>> {
        // A relative name was made absolute with the base of the schema.
        let is_meant = |name: &str| uri.as_str() == name || uri.as_str().ends_with(&format!("/{name}"));
        let found = self.texts.iter().find(|(name, _)| is_meant(name));
        found
            .map(|(_, text)| text.clone())
            .ok_or_else(|| format!("the schema references `{uri}`, which was not provided").into())
    }
}

/// A made-up value. Patterns and combinations of schemas are beyond it: [`Checker`] tells.
pub(crate) fn sample(document: &Document, dice: &mut Dice) -> Value {
    let whole = json(&document.source().text);
    Maker { whole: &whole, dice }.value(&whole, "", 0)
}

struct Maker<'a> {
    whole: &'a Value,
    dice: &'a mut Dice,
}

impl<'a> Maker<'a> {
    fn value(&mut self, schema: &'a Value, name: &str, depth: usize) -> Value {
        let target = schema["$ref"].as_str().and_then(|name| self.whole.pointer(name.strip_prefix('#')?));
        let schema = target.unwrap_or(schema);
        if let Some(value) = schema.get("const") {
            return value.clone();
        }
        if let Some(values) = schema["enum"].as_array().filter(|values| !values.is_empty()) {
            return self.dice.one_of(values).clone();
        }
        for choice in ["oneOf", "anyOf"] {
            if let Some(schemas) = schema[choice].as_array().filter(|schemas| !schemas.is_empty()) {
                return self.value(&schemas[0], name, depth + 1);
            }
        }
        self.of_type(schema, name, depth)
    }

    fn of_type(&mut self, schema: &'a Value, name: &str, depth: usize) -> Value {
        let kind = schema["type"].as_str().or_else(|| schema["type"][0].as_str());
        match kind {
            Some("string") => self.text(schema, name),
            Some("number") if schema.get("minimum").is_none() && schema.get("maximum").is_none() => {
                self.dice.amount(name).into()
            }
            Some("integer" | "number") => self.within(schema, name).into(),
            Some("boolean") => self.dice.flag().into(),
            Some("null") => Value::Null,
            Some("array") => {
                let least = schema["minItems"].as_u64().and_then(|count| usize::try_from(count).ok()).unwrap_or(0);
                let count = if depth > DEPTH { least } else { self.dice.count().max(least) };
                (0..count).map(|_| self.value(&schema["items"], name, depth + 1)).collect()
            }
            _ => self.object(schema, depth),
        }
    }

    fn object(&mut self, schema: &'a Value, depth: usize) -> Value {
        let required = schema["required"].as_array().map_or(&[][..], Vec::as_slice);
        let properties = schema["properties"].as_object().into_iter().flatten();
        let kept = properties.filter(|(name, _)| depth <= DEPTH || required.iter().any(|one| one == name.as_str()));
        let members: Map<String, Value> =
            kept.map(|(name, schema)| (name.clone(), self.value(schema, name, depth + 1))).collect();
        Value::Object(members)
    }

    /// A number of the field's kind, moved between the bounds.
    fn within(&mut self, schema: &Value, name: &str) -> i64 {
        let bound = |name: &str, other: i64| schema[name].as_i64().unwrap_or(other);
        let least = bound("minimum", i64::MIN).max(bound("exclusiveMinimum", i64::MIN).saturating_add(1));
        let most = bound("maximum", i64::MAX).min(bound("exclusiveMaximum", i64::MAX).saturating_sub(1));
        self.dice.whole(name).min(most).max(least)
    }

    fn text(&mut self, schema: &Value, name: &str) -> Value {
        let moment = crate::moment::text(self.dice.moment());
        match schema["format"].as_str() {
            Some("date-time") => moment.into(),
            Some("date") => moment[..10].into(),
            Some("time") => moment[11..].into(),
            Some("uuid") => self.dice.uuid().into(),
            Some("email") => self.dice.text("email").into(),
            Some("uri") => self.dice.text("url").into(),
            _ => self.dice.text(name).into(),
        }
    }
}
