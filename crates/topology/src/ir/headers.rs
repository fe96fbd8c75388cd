//! The headers that every value of a topic has, one of which can name its type.

use std::collections::BTreeSet;

use super::{Payload, SchemaId, SchemaKind, Side, SubjectNameStrategy, Topic, Topology};
use crate::source::Spanned;

/// An entry of a topic's `headers`.
#[derive(Clone, Debug)]
pub struct ConstantHeader {
    pub(crate) name: Spanned<String>,
    pub(crate) value: HeaderValue,
}

#[derive(Clone, Debug)]
pub(crate) enum HeaderValue {
    Common(String),
    /// The name of each schema in the manifest, with its value.
    BySchema(Vec<(Spanned<String>, String)>),
}

/// What tells a value of an undeclared type from a version of a declared one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TypeSource<'t> {
    /// The name of the schema, or of the Protobuf message, that its schema id refers to.
    SchemaId,
    /// The header with this name.
    Header(&'t str),
}

impl Topology {
    /// What names the type of a topic's values, if anything does so reliably. Under the subject name strategy `topic`,
    /// an Avro or JSON schema with another name is a version of the same type.
    pub fn type_source<'t>(&self, topic: &'t Topic) -> Option<TypeSource<'t>> {
        let schemas = self.schemas_of(topic.value.value);
        let has_named_types = topic.strategy(Side::Value) != SubjectNameStrategy::Topic
            || schemas.iter().all(|id| matches!(self[*id].kind, SchemaKind::Protobuf { .. }));
        if !schemas.is_empty() && !topic.is_unframed(Side::Value) && has_named_types {
            return Some(TypeSource::SchemaId);
        }
        let by_schema = topic.headers.iter().filter(|header| matches!(header.value, HeaderValue::BySchema(_)));
        let mut names: Vec<&str> = by_schema.map(|header| header.name.value.as_str()).collect();
        // Another value of a header such as `version` or `ce_dataschema` does not mean another type.
        if names.len() > 1 {
            names.retain(|name| name.to_ascii_lowercase().contains("type"));
        }
        names.first().filter(|_| names.len() == 1).map(|name| TypeSource::Header(name))
    }

    /// The headers of a value with this schema, or without one. The [type header](Self::type_header) comes first.
    pub fn constant_headers<'t>(&self, topic: &'t Topic, schema: Option<SchemaId>) -> Vec<(&'t str, &'t str)> {
        let declared = topic.headers.iter();
        let mut headers: Vec<(&str, &str)> = declared
            .filter_map(|header| Some((header.name.value.as_str(), self.header_value(header, schema)?)))
            .collect();
        let type_header = self.type_header(topic);
        if let Some(position) = headers.iter().position(|(name, _)| Some(*name) == type_header) {
            headers[..=position].rotate_right(1);
        }
        headers
    }

    /// The header that selects among the schemas of values without a schema id: the first that differs for all of them.
    pub fn type_header<'t>(&self, topic: &'t Topic) -> Option<&'t str> {
        if !topic.is_unframed(Side::Value) || !matches!(topic.value.value, Payload::OneOf(_)) {
            return None;
        }
        let schemas = self.schemas_of(topic.value.value);
        let selects = |header: &&ConstantHeader| {
            let mut seen = BTreeSet::new();
            schemas
                .iter()
                .all(|id| self.header_value(header, Some(*id)).is_some_and(|it| !it.is_empty() && seen.insert(it)))
        };
        topic.headers.iter().find(selects).map(|header| header.name.value.as_str())
    }

    /// The schema that a record's type header names. `header` returns the last header with a name.
    pub fn schema_by_header<'h>(
        &self,
        topic: &Topic,
        header: impl FnOnce(&str) -> Option<&'h [u8]>,
    ) -> Option<SchemaId> {
        let found = header(self.type_header(topic)?)?;
        let is_named = |id: &SchemaId| self.constant_headers(topic, Some(*id))[0].1.as_bytes() == found;
        self.schemas_of(topic.value.value).into_iter().find(is_named)
    }

    fn header_value<'t>(&self, header: &'t ConstantHeader, schema: Option<SchemaId>) -> Option<&'t str> {
        match &header.value {
            HeaderValue::Common(text) => Some(text),
            HeaderValue::BySchema(texts) => {
                let schema = self[schema?].name.as_str();
                texts.iter().find(|(name, _)| name.value == schema).map(|(_, text)| text.as_str())
            }
        }
    }
}
