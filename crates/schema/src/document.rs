//! A parsed schema of any format, which is the main entry point of this crate.

use crate::identity::Identity;
use crate::{Finding, Format, Severity, Source, Strictness};
use crate::{avro, json_schema, protobuf};

/// The maximum size of a schema's text. Confluent's registry is limited by the size of a Kafka record.
pub const MAX_BYTES: usize = 16 * 1024 * 1024;

/// A parsed schema.
#[derive(Clone, Debug)]
pub enum Document {
    /// An Avro schema.
    Avro(avro::Document),
    /// A Protobuf file.
    Protobuf(protobuf::Document),
    /// A JSON Schema.
    Json(json_schema::Document),
}

/// The result of parsing a schema.
#[derive(Clone, Debug)]
pub struct Parsed {
    /// The schema. `None` if and only if one of the findings is an error.
    pub document: Option<Document>,
    /// The findings, in source order. File 0 is the schema, and file `n` is the reference at index `n - 1`.
    pub findings: Vec<Finding>,
}

impl Parsed {
    /// Returns the schema, or the message of the first error.
    ///
    /// # Errors
    ///
    /// Returns one lower-case phrase if the schema is invalid.
    pub fn or_reason(self) -> Result<Document, String> {
        let first = || self.findings.into_iter().find(|finding| finding.severity == Severity::Error);
        self.document.ok_or_else(|| first().map_or_default(|finding| finding.message))
    }
}

impl Document {
    /// Parses a schema. This never panics, and its time and memory are proportional to the size of the input.
    pub fn parse(source: &Source, strictness: Strictness) -> Parsed {
        let mut findings = Vec::new();
        let document = match source.format {
            Format::Avro => avro::Document::parse(source, strictness, &mut findings).map(Self::Avro),
            Format::Protobuf => protobuf::Document::parse(source, strictness, &mut findings).map(Self::Protobuf),
            Format::Json => json_schema::Document::parse(source, strictness, &mut findings).map(Self::Json),
        };
        Parsed { document, findings }
    }

    /// Like [`Self::parse`], but Avro files may be IDL. `notations` lists the schema first, and then its references.
    pub fn parse_notations(source: &Source, notations: &[avro::Notation], strictness: Strictness) -> Parsed {
        if source.format != Format::Avro {
            return Self::parse(source, strictness);
        }
        let mut findings = Vec::new();
        let document = avro::Document::parse_notations(source, notations, strictness, &mut findings);
        Parsed { document: document.map(Self::Avro), findings }
    }

    /// The format of the schema.
    pub fn format(&self) -> Format {
        match self {
            Self::Avro(_) => Format::Avro,
            Self::Protobuf(_) => Format::Protobuf,
            Self::Json(_) => Format::Json,
        }
    }

    /// The source text of the schema and of its references.
    pub fn source(&self) -> &Source {
        match self {
            Self::Avro(document) => document.source(),
            Self::Protobuf(document) => document.source(),
            Self::Json(document) => document.source(),
        }
    }

    /// The text that Confluent's registry stores for the schema.
    pub fn canonical(&self) -> String {
        match self {
            Self::Avro(document) => document.canonical(),
            Self::Protobuf(document) => document.canonical(),
            Self::Json(document) => document.canonical(),
        }
    }

    /// The text that Confluent's registry stores with `normalize=true`, which ignores differences in notation.
    pub fn normalized(&self) -> String {
        match self {
            Self::Avro(document) => document.normalized(),
            Self::Protobuf(document) => document.normalized(),
            Self::Json(document) => document.normalized(),
        }
    }

    /// Whether a registry treats both as the same schema, as in Confluent's `ParsedSchema.equivalent`.
    ///
    /// Avro schemas are equivalent if they satisfy Java's `Schema.equals` and have the same docs and aliases. The order
    /// of attributes, aliases and object keys in defaults is irrelevant, and types may be referenced or inlined.
    /// Schemas of other formats are equivalent if their canonical texts are equal; their references are not compared.
    pub fn is_equivalent(&self, other: &Self) -> bool {
        self.format() == other.format() && self.equivalence() == other.equivalence()
    }

    /// A hash that two schemas of one format share if and only if they are equivalent. Use it to compare many schemas.
    pub fn equivalence(&self) -> Identity {
        let text = match self {
            Self::Avro(document) => document.equivalence_text(),
            Self::Protobuf(_) | Self::Json(_) => self.canonical(),
        };
        Identity::of(&text, [], None, None)
    }

    /// Renders the schema in one of the registry's output formats: `resolved` for Avro, and `ignore_extensions` or
    /// `serialized` for Protobuf. Returns `None` for an unsupported format, which registries ignore.
    pub fn formatted(&self, format: &str) -> Option<String> {
        match self {
            Self::Avro(document) => document.formatted(format),
            Self::Protobuf(document) => document.formatted(format),
            Self::Json(_) => None,
        }
    }

    /// The record name for subject name strategies: the full name of an Avro type, the full name of the first message
    /// in a Protobuf file, or the `title` of a JSON Schema.
    pub fn record_name(&self) -> Option<String> {
        match self {
            Self::Avro(document) => document.record_name(),
            Self::Protobuf(document) => document.record_name(),
            Self::Json(document) => document.record_name(),
        }
    }
}
