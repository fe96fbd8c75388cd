//! Schemas, their references, and their registry settings.

use std::collections::BTreeMap;
use std::sync::Arc;

use schema::Format;
use schema::avro::Notation;
use schema::compatibility::{Level, Policy};
pub use schema::contract::{Metadata, Rule as DataRule, RuleKind, RuleMode, RuleSet};
use serde::{Deserialize, Serialize};

use super::{ChoiceId, DeclaredSubject, FlowTopic, Input, Part, Payload, SchemaId, Service, Topic, Topology};
use crate::name::SchemaName;
use crate::source::{FileId, Location, Spanned};

/// A schema that the manifest declares.
#[derive(Clone, Debug)]
pub struct Schema {
    /// Its name in the manifest.
    pub name: SchemaName,
    /// The location of its name.
    pub declared: Location,
    /// The file, relative to the manifest.
    pub file: Spanned<String>,
    /// The source file, which is also the key of its [`SchemaFile`] in [`Topology::files`].
    pub source: FileId,
    /// Its format and record type.
    pub kind: SchemaKind,
    /// The parsed schema, with all its references.
    pub document: Arc<schema::Document>,
    /// The source files of the document: the schema's file, then those of its references. Empty if Avro types were
    /// inlined into the document, because its positions then match no file.
    pub document_files: Vec<FileId>,
    /// The registry settings of its subjects.
    pub settings: Settings,
    /// Its description.
    pub doc: Option<String>,
    /// The responsible team.
    pub owner: Option<Spanned<String>>,
    /// Its `subject`, if it is registered under a name of its own.
    pub(crate) subject: Option<DeclaredSubject>,
    /// The schema that each entry of `references` names. Its file does not identify it, because schemas can share one.
    pub(crate) references: BTreeMap<String, Spanned<SchemaName>>,
    /// How its types are generated, if it is a JSON Schema.
    pub(crate) json_typing: super::JsonTyping,
}

/// The format of a schema, with its record type.
#[derive(Clone, Debug, PartialEq)]
pub enum SchemaKind {
    /// Avro.
    Avro {
        /// The root type in [`Topology::avro`]. For a root without a name, such as `"string"` or a union, it is a
        /// [wrapper](schema::avro::Schemas::wrap_root).
        root: schema::avro::TypeId,
    },
    /// Protobuf.
    Protobuf {
        /// The full name of the message; empty if the schema [has none](Schema::has_root).
        message: String,
        /// The message indexes that precede the payload in the wire format: the index among the file's top-level
        /// messages, followed by the index at each level of nesting.
        indexes: Vec<u32>,
    },
    /// JSON Schema.
    Json {
        /// The `title`.
        title: Option<String>,
    },
}

/// A schema file that `schemas` declares, or that another schema file imports.
#[derive(Clone, Debug, PartialEq)]
pub struct SchemaFile {
    /// The path, relative to the manifest.
    pub path: String,
    /// The schema format.
    pub format: Format,
    /// The file contents.
    pub text: Arc<str>,
    /// The references that it is registered with. Empty for an Avro file without explicit `references`, whose types are
    /// inlined.
    pub references: Vec<Reference>,
}

/// A reference from a schema file to another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reference {
    /// The name in the schema: a full name (Avro), an import (Protobuf), or a URI without its fragment (JSON Schema).
    pub name: String,
    /// The referenced file.
    pub file: FileId,
    /// Its source location.
    pub location: Location,
}

/// The registry settings of a subject. An absent setting uses the registry's default.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Settings {
    /// The compatibility level.
    pub compatibility: Option<Spanned<Level>>,
    /// How JSON Schemas are compared.
    pub policy: Option<Spanned<Policy>>,
    /// The subject mode.
    pub mode: Option<Spanned<Mode>>,
    /// Whether schemas that differ only in formatting count as one version.
    pub normalize: Option<Spanned<bool>>,
    /// The metadata property that defines compatibility groups. Versions are checked only within their group.
    pub compatibility_group: Option<Spanned<String>>,
    /// The schema metadata.
    pub metadata: Option<Spanned<Metadata>>,
    /// The rule set.
    pub rules: Option<Spanned<RuleSet>>,
}

/// Confluent's mode of a subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum Mode {
    /// Versions can be added.
    ReadWrite,
    /// Nothing can change.
    ReadOnly,
    /// Versions are added with their existing ids from another registry.
    Import,
}

/// How the subject of a schema is named (Confluent's subject name strategies).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum SubjectNameStrategy {
    /// `<topic>-key` and `<topic>-value`: one schema for each. The default.
    #[default]
    Topic,
    /// The full name of the record: the same in every topic.
    Record,
    /// `<topic>-<full name of the record>`.
    TopicRecord,
}

/// The key or the value of a topic's records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Side {
    /// The key.
    Key,
    /// The value.
    Value,
}

/// The alternatives of a key or value that can have one of several schemas.
#[derive(Clone, Debug, PartialEq)]
pub struct Choice {
    /// At least two distinct schemas, each with the location of its name.
    pub schemas: Vec<Spanned<SchemaId>>,
}

/// A subject that the topology needs in a registry.
#[derive(Clone, Debug)]
pub struct Subject {
    /// Its name.
    pub name: String,
    /// The schema format.
    pub format: Format,
    /// The schema to register.
    pub text: Arc<str>,
    /// The references: each name with its subject. [`Topology::subjects`] lists those subjects before this one.
    pub references: Vec<(String, String)>,
    /// The source file of the schema.
    pub file: FileId,
    /// The schema's declaration in the manifest; `None` if the file is only imported.
    pub schema: Option<SchemaId>,
    /// The location of the declaration or import that needs the subject.
    pub location: Location,
}

impl Topology {
    /// The schemas that a key or value of this type can have.
    pub fn schemas_of(&self, payload: Payload) -> Vec<SchemaId> {
        match payload {
            Payload::Schema(id) => vec![id],
            Payload::OneOf(choice) => self[choice].schemas.iter().map(|schema| schema.value).collect(),
            _ => Vec::new(),
        }
    }

    /// The subject for a schema that is used as the key or value of a topic. `None` if the topic's strategy needs a
    /// record name and the schema has none.
    pub fn subject_name(&self, topic: &Topic, side: Side, schema: SchemaId) -> Option<String> {
        if side == Side::Value && topic.has_double_values {
            return None;
        }
        let record = || self.record_name(schema);
        let derived = match topic.strategy(side) {
            SubjectNameStrategy::Topic => format!("{}-{}", topic.name, side.as_str()),
            SubjectNameStrategy::Record => format!("{}{}", self.prefix_of(topic), record()?),
            SubjectNameStrategy::TopicRecord => format!("{}-{}", topic.name, record()?),
        };
        // A schema that declares this very subject in a registry context moves the topic's subject there.
        match self.declared_subject(schema).map(|declared| super::subject_context(&declared.name.value)) {
            Some((context, name)) if derived.strip_prefix(self.prefix_of(topic)) == Some(name) => {
                Some(format!("{context}{derived}"))
            }
            _ => Some(derived),
        }
    }

    /// The name of a schema's records: the full name of an Avro record or a Protobuf message, the title of a JSON
    /// Schema.
    pub fn record_name(&self, schema: SchemaId) -> Option<String> {
        match &self[schema].kind {
            SchemaKind::Avro { root } if self.avro.wrapped(*root).is_some() => None,
            SchemaKind::Avro { root } => Some(self.avro.get(*root).name.to_string()),
            SchemaKind::Protobuf { message, .. } => Some(message.clone()),
            SchemaKind::Json { title } => title.clone(),
        }
    }

    /// For each key schema of an internal topic, the subject that pins the schema id with which its keys are
    /// partitioned.
    ///
    /// The subject name depends only on the group and the record name. Co-partitioned topics therefore share the
    /// subject, and it survives the renaming of a stage. The list is empty if the topic is co-partitioned with a
    /// declared topic, because the producers of that topic use the current schema id.
    pub fn partitioning_subjects(&self, service: &Service, topic: &FlowTopic) -> Vec<(SchemaId, String)> {
        let Some(processor) = service.processor() else { return Vec::new() };
        let follows_declared =
            |part: &Part| part.has(topic.role, processor) && !self.sources_keyed_by(part, topic.key).is_empty();
        let has_ids = !self.schemas_of(topic.key).is_empty() && !self.is_plain_key(topic.key);
        if !has_ids || processor.parts().iter().any(follows_declared) {
            return Vec::new();
        }
        let group = &processor.reading.group;
        let subject = |schema: SchemaId| {
            let record = self.record_name(schema).unwrap_or_else(|| self[schema].name.to_string());
            (schema, format!("{group}-{record}-partitioning"))
        };
        self.schemas_of(topic.key).into_iter().map(subject).collect()
    }

    /// The declared input topics of a sub-topology that share a key schema with `key`. Their producers determine how
    /// such keys are partitioned.
    pub fn sources_keyed_by(&self, part: &Part, key: Payload) -> Vec<&Topic> {
        let schemas = self.schemas_of(key);
        let topics = part.inputs.iter().filter_map(|input| match input {
            Input::Topic(topic, _) => Some(&self[*topic]),
            Input::Own(_) => None,
        });
        topics.filter(|topic| self.schemas_of(topic.key.value).iter().any(|schema| schemas.contains(schema))).collect()
    }

    /// The key or value schemas of a topic, each with the location of its name.
    pub fn named(&self, topic: &Topic, side: Side) -> Vec<(SchemaId, Location)> {
        let payload = topic.payload(side);
        match payload.value {
            Payload::Schema(id) => vec![(id, payload.location)],
            Payload::OneOf(choice) => {
                self[choice].schemas.iter().map(|schema| (schema.value, schema.location)).collect()
            }
            _ => Vec::new(),
        }
    }

    /// A schema in the form in which it is registered.
    pub fn registered_text(&self, schema: SchemaId) -> Arc<str> {
        let schema = &self[schema];
        if let Some(document) = self.compiled_document(schema) {
            return document.compiled().into();
        }
        match (&schema.kind, self.files.get(&schema.source)) {
            // Register an Avro schema with its types inlined, unless the manifest declares `references`, which keep the
            // types in separate subjects. IDL is always inlined as JSON, because a registry cannot parse IDL.
            (SchemaKind::Avro { root }, file)
                if file.is_none_or(|file| {
                    file.references.is_empty() || Notation::of_path(&file.path) != Notation::Json
                }) =>
            {
                self.avro.self_contained(&schema::avro::Type::Named(*root)).into()
            }
            (_, Some(file)) => file.text.clone(),
            (_, None) => schema.document.source().text.clone(),
        }
    }

    /// Maps a position in an Avro type to its source location.
    pub fn avro_location(&self, place: schema::avro::Place) -> Option<Location> {
        self.avro_files.get(place.file).map(|file| Location { file: *file, span: place.span })
    }
}

impl Schema {
    /// The schema format.
    pub fn format(&self) -> Format {
        self.document.format()
    }

    /// Whether it has no file in the project, because it is `double` or the inferred type of a stage.
    pub fn is_built_in(&self) -> bool {
        self.file.value.starts_with('/')
    }

    /// The root in [`Topology::avro`], if it is an Avro schema.
    pub fn avro_root(&self) -> Option<schema::avro::TypeId> {
        match self.kind {
            SchemaKind::Avro { root } => Some(root),
            _ => None,
        }
    }

    /// Maps a position in the document to its source location. `None` if the document was not parsed directly from a
    /// file.
    pub fn location(&self, place: schema::Place) -> Option<Location> {
        self.document_files.get(place.file).map(|file| Location { file: *file, span: place.span })
    }
}

impl Topic {
    /// Its key or value type.
    pub fn payload(&self, side: Side) -> &Spanned<Payload> {
        match side {
            Side::Key => &self.key,
            Side::Value => &self.value,
        }
    }

    /// Whether its keys or values are plain JSON, without the magic byte and a schema id.
    pub fn is_unframed(&self, side: Side) -> bool {
        self.unframed(side).is_some()
    }

    /// The location of its `key_framing: none` or `framing: none`.
    pub fn unframed(&self, side: Side) -> Option<Location> {
        match side {
            Side::Key => self.unframed_keys,
            Side::Value => self.unframed,
        }
    }

    /// How the subjects of its keys or of its values are named.
    pub fn strategy(&self, side: Side) -> SubjectNameStrategy {
        match side {
            Side::Key => self.key_strategy.value,
            Side::Value => self.value_strategy.value,
        }
    }
}

impl Side {
    /// The manifest key that sets the framing of this side.
    pub(crate) fn framing_key(self) -> &'static str {
        if self == Self::Key { "key_framing" } else { "framing" }
    }

    /// `key` or `value`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Key => "key",
            Self::Value => "value",
        }
    }
}

impl Mode {
    /// Confluent's name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::ReadWrite => "READWRITE",
            Self::ReadOnly => "READONLY",
            Self::Import => "IMPORT",
        }
    }
}

impl ChoiceId {
    pub(crate) fn new(position: usize) -> Self {
        Self(position)
    }
}
