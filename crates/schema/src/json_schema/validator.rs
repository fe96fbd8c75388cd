//! Validates JSON values against a schema.
//!
//! The library `jsonschema` is generic, so every crate that called it would compile most of it again.

use std::error::Error;

use jsonschema::{Retrieve, Uri};
use serde_json::Value;

use super::Document;

/// A compiled schema, which also checks `format`.
#[derive(Clone, Debug)]
pub struct Validator(jsonschema::Validator);

impl Validator {
    /// Compiles a schema with its references, or returns the reason why it cannot be used.
    pub fn new(document: &Document) -> Result<Self, String> {
        let json = |text: &str| serde_json::from_str::<Value>(text).unwrap_or_default();
        let source = document.source();
        let texts =
            source.references.iter().map(|reference| (reference.name.to_string(), json(&reference.text))).collect();
        let options = jsonschema::options().with_retriever(ReferenceRetriever { texts }).should_validate_formats(true);
        options.build(&json(&source.text)).map(Self).map_err(|error| error.to_string())
    }

    /// The JSON pointer and the description of the first error in a value.
    pub fn first_error(&self, value: &Value) -> Option<(String, String)> {
        let error = self.0.iter_errors(value).next()?;
        Some((error.instance_path().as_str().to_owned(), error.to_string()))
    }
}

/// The referenced schemas, by name.
struct ReferenceRetriever {
    texts: Vec<(String, Value)>,
}

impl Retrieve for ReferenceRetriever {
    fn retrieve(&self, uri: &Uri<String>) -> Result<Value, Box<dyn Error + Send + Sync>> {
        // The validator has resolved a relative name against the schema's base URI.
        let is_match = |name: &str| uri.as_str() == name || uri.as_str().ends_with(&format!("/{name}"));
        let found = self.texts.iter().find(|(name, _)| is_match(name));
        found
            .map(|(_, text)| text.clone())
            .ok_or_else(|| format!("the schema references `{uri}`, which was not provided").into())
    }
}
