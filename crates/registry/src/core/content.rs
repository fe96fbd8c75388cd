//! A stored schema: its text, references and data contract, and the identity hash by which schemas are compared.
//!
//! A [`Content`] is immutable and shared. A text that many versions use is held in memory once, and is compressed if
//! that saves space.

mod text;

use std::sync::{Arc, OnceLock};

use schema::contract::{Metadata, RuleSet};
use schema::identity::{Identity, ReferenceKey};
use schema::{Document, Format};
use serde::{Deserialize, Serialize};

use crate::core::error::{ApiError, truncated};
use crate::core::names::{Context, Subject, Version, VersionSelector};

pub(crate) use text::Text;

/// The `schemaType` of a schema.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SchemaType {
    /// A type that this registry supports.
    Known(Format),
    /// An unsupported type that another registry wrote. Such schemas are stored and served, but not parsed.
    Other(Box<str>),
}

impl SchemaType {
    /// Parses a `schemaType`. An absent or empty name means Avro.
    pub(crate) fn named(name: Option<&str>) -> Self {
        match name.filter(|name| !name.is_empty()) {
            None => Self::Known(Format::Avro),
            Some(name) => Format::from_registry(name).map_or_else(|| Self::Other(name.into()), Self::Known),
        }
    }

    pub(crate) fn as_str(&self) -> &str {
        match self {
            Self::Known(format) => format.as_str(),
            Self::Other(name) => name,
        }
    }

    /// Returns the schema format. Fails if this registry does not support the type.
    pub(crate) fn format(&self) -> Result<Format, ApiError> {
        match self {
            Self::Known(format) => Ok(*format),
            Self::Other(name) => Err(ApiError::InvalidSchema(format!(
                "Invalid schema type {}: this registry understands AVRO, PROTOBUF and JSON",
                truncated(name)
            ))),
        }
    }
}

/// A schema reference. `name` is the name by which the schema text refers to the referenced version.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(crate) struct Reference {
    pub(crate) name: Box<str>,
    pub(crate) subject: Box<str>,
    /// -1 means the latest version.
    pub(crate) version: i32,
}

impl Reference {
    /// The referenced subject. An unqualified name is resolved in `context`, the context of the referring schema. Fails
    /// if the subject name is invalid.
    pub(crate) fn target(&self, context: &Context) -> Result<Subject, ApiError> {
        Subject::within(context, &self.subject)
    }

    /// The referenced version. Fails if the number is neither a valid version nor -1.
    pub(crate) fn selector(&self) -> Result<VersionSelector, ApiError> {
        if self.version == -1 {
            return Ok(VersionSelector::Latest);
        }
        let version = Version::try_from(i64::from(self.version));
        version.map(VersionSelector::Exactly).map_err(|_| ApiError::InvalidVersion(self.version.to_string()))
    }

    fn key(&self) -> ReferenceKey<'_> {
        ReferenceKey { name: &self.name, subject: &self.subject, version: self.version }
    }
}

/// The data contract of a schema: its metadata and rule set.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Contract {
    pub(crate) metadata: Option<Metadata>,
    pub(crate) rule_set: Option<RuleSet>,
}

/// A schema as it is stored in the log.
#[derive(Debug)]
pub(crate) struct Content {
    schema_type: SchemaType,
    text: Text,
    /// Boxed, because most schemas have neither references nor a data contract.
    extras: Option<Box<Extras>>,
    identity: Identity,
    /// Caches the result of [`Content::equivalence`].
    equivalence: OnceLock<Box<Identity>>,
}

#[derive(Debug)]
struct Extras {
    references: Box<[Reference]>,
    contract: Contract,
}

impl PartialEq for Content {
    fn eq(&self, other: &Self) -> bool {
        self.identity == other.identity && self.schema_type == other.schema_type
    }
}

impl Eq for Content {}

impl Content {
    /// Creates a schema with exactly this text. A stored text must never be rewritten, because ids would then map to
    /// different schemas.
    pub(crate) fn new(schema_type: SchemaType, text: &str, references: Vec<Reference>, contract: Contract) -> Self {
        let identity = identity(text, &references, &contract);
        let is_text_only = references.is_empty() && contract == Contract::default();
        Self {
            schema_type,
            text: Text::new(text),
            extras: (!is_text_only).then(|| Box::new(Extras { references: references.into(), contract })),
            identity,
            equivalence: OnceLock::new(),
        }
    }

    pub(crate) fn schema_type(&self) -> &SchemaType {
        &self.schema_type
    }

    /// The text as it is stored in the log.
    pub(crate) fn text(&self) -> Arc<str> {
        self.text.to_str()
    }

    pub(crate) fn references(&self) -> &[Reference] {
        self.extras.as_ref().map_or(&[], |extras| &extras.references)
    }

    pub(crate) fn metadata(&self) -> Option<&Metadata> {
        self.extras.as_ref()?.contract.metadata.as_ref()
    }

    pub(crate) fn rule_set(&self) -> Option<&RuleSet> {
        self.extras.as_ref()?.contract.rule_set.as_ref()
    }

    /// Confluent's identity hash, which is displayed as the schema's GUID.
    pub(crate) fn identity(&self) -> Identity {
        self.identity
    }

    /// The hash that all equivalent spellings of this schema share: see [`schema::Document::equivalence`].
    ///
    /// Computing the hash requires parsing, so it is computed lazily and cached. Returns `None`, and caches nothing, if
    /// `parsed` returns `None`: a missing reference may still be registered later.
    pub(crate) fn equivalence(&self, parsed: impl FnOnce() -> Option<Arc<Document>>) -> Option<Identity> {
        if let Some(known) = self.equivalence.get() {
            return Some(**known);
        }
        let found = parsed()?.equivalence();
        Some(**self.equivalence.get_or_init(|| Box::new(found)))
    }
}

/// Computes the identity hash of a schema without constructing a [`Content`].
pub(crate) fn identity(text: &str, references: &[Reference], contract: &Contract) -> Identity {
    let Contract { metadata, rule_set } = contract;
    Identity::of(text, references.iter().map(Reference::key), metadata.as_ref(), rule_set.as_ref())
}
