//! The constant headers of a topic's values, and the one among them that names their type.

use records::headers::Header;
use records::validation::ValidationError;
use serde_json::{Value, json};
use topology::internal::ir::{Topic, Topology};

use super::{Choice, Encoders};

impl Choice {
    /// A value in the form that names this type.
    pub(super) fn naming(&self, value: &Value) -> Value {
        json!({ self.name.as_deref().unwrap_or_default(): value })
    }

    fn type_text(&self) -> &str {
        self.headers.first().map_or("", |(_, text)| text)
    }
}

impl Encoders {
    /// Adds the constant headers to the encoders of a declared topic's values.
    #[must_use]
    pub(crate) fn with_headers(mut self, topology: &Topology, topic: &Topic) -> Self {
        let mut schemas = topology.schemas_of(topic.value.value).into_iter();
        for choice in &mut self.choices {
            let headers = topology.constant_headers(topic, schemas.next()).into_iter();
            choice.headers = headers.map(|(name, text)| (name.to_owned(), text.to_owned())).collect();
        }
        Self { type_header: topology.type_header(topic).map(str::to_owned), ..self }
    }

    /// The constant headers of the schema with which [`write`](Self::write) encodes a value.
    pub(crate) fn headers(&self, value: &Value) -> Vec<(String, String)> {
        if value.is_null() || self.choices[0].headers.is_empty() {
            return Vec::new();
        }
        self.first(value, |choice, value| choice.write(value).map(|_| choice.headers.clone())).unwrap_or_default()
    }

    /// The record name that the type header among these headers stands for.
    pub(crate) fn name_by_type_header(&self, headers: &[(String, String)]) -> Option<&str> {
        let (_, text) = headers.iter().rfind(|(name, _)| Some(name) == self.type_header.as_ref())?;
        self.choices.iter().find(|choice| choice.type_text() == text)?.name.as_deref()
    }

    /// The value with the name of the type that its given headers select, if they have the type header.
    pub(crate) fn typed_by(&self, value: &Value, headers: &[Header]) -> Result<Option<Value>, ValidationError> {
        let Some(name) = self.type_header.as_ref().filter(|_| !value.is_null()) else { return Ok(None) };
        let Some(given) = headers.iter().rfind(|header| header.name == name.as_bytes()) else { return Ok(None) };
        let named = self.chosen(value);
        let allowed = named.map_or_else(|| self.choices.iter().collect(), |(choice, _)| vec![choice]);
        let is_given = |choice: &&&Choice| given.value.as_deref() == Some(choice.type_text().as_bytes());
        let Some(choice) = allowed.iter().find(is_given) else {
            let texts: Vec<&str> = allowed.iter().map(|choice| choice.type_text()).collect();
            return Err(ValidationError::new(format!("the header `{name}` must be `{}`", texts.join("` or `"))));
        };
        Ok(Some(choice.naming(named.map_or(value, |(_, content)| content))))
    }

    /// Rejects a value that names no type and matches several, because readers would trust the header.
    pub(super) fn require_named_type(&self, value: &Value) -> Result<(), ValidationError> {
        if self.type_header.is_none() || self.chosen(value).is_some() {
            return Ok(());
        }
        let matches = self.choices.iter().filter(|choice| choice.write(value).is_ok());
        let names: Vec<&str> = matches.filter_map(|choice| choice.name.as_deref()).collect();
        if names.len() < 2 {
            return Ok(());
        }
        let (all, first) = (names.join("`, `"), names[0]);
        Err(ValidationError::new(format!(
            "it matches several types (`{all}`); name one, as in `{{\"{first}\": {{...}}}}`"
        )))
    }
}
