//! The views of schemas and policies.

use std::collections::BTreeSet;
use std::sync::Arc;

use schema::Format;

use super::view::{Named, Node, View};
use crate::diagnostic::Severity;
use crate::internal::ir::{self, Exemption, PolicyRules, SchemaKind, Settings};
use crate::name::SchemaName;
use crate::source::{FileId, Location, Spanned};

view! {
    /// A schema that the manifest declares.
    #[derive(Clone, Debug)]
    pub struct Schema {
        /// Its name in the manifest.
        pub name: SchemaName,
        /// The location of its name.
        pub declared: Location,
        /// The file, relative to the manifest.
        pub file: Spanned<String>,
        /// The source file, which is also the key of its `SchemaFile` in `Topology::files`.
        pub source: FileId,
        /// Its format and record type.
        pub kind: SchemaKind,
        /// The parsed schema, with all its references.
        pub document: Arc<schema::Document>,
        /// The source files of the document: the schema's file, then those of its references.
        pub document_files: Vec<FileId>,
        /// The registry settings of its subjects.
        pub settings: Settings,
        /// Its description.
        pub doc: Option<String>,
    }
    converted {}
    retained { owner, subject, references, json_typing }
}

named!(Schema in schemas);

view! {
    /// A policy.
    #[derive(Clone, Debug)]
    pub struct Policy {
        /// Its name.
        pub name: Spanned<String>,
        /// Why it exists.
        pub reason: String,
        /// The severity of a violation.
        pub severity: Severity,
        /// The indexes of the environments in which it applies; `None` for all.
        pub environments: Option<BTreeSet<usize>>,
        /// The rules for topics.
        pub topics: Option<PolicyRules>,
        /// The rules for services.
        pub services: Option<PolicyRules>,
        /// The rules for connectors.
        pub connectors: Option<PolicyRules>,
        /// The rules for schemas.
        pub schemas: Option<PolicyRules>,
        /// The declarations that need not follow it.
        pub exemptions: Vec<Exemption>,
    }
    converted {}
    retained { acls, acl_operations, internal_topics, boundaries }
}

impl Named for Policy {
    fn has_name_of(&self, model: &ir::Policy) -> bool {
        self.name.value == model.name.value
    }

    fn has_location_of(&self, model: &ir::Policy) -> bool {
        self.name.location == model.name.location
    }
}

impl Schema {
    forward! {
        |schema| schema.to_model(None);

        /// The root in `Topology::avro`, if it is an Avro schema.
        fn avro_root() -> Option<schema::avro::TypeId>;

        /// The schema format.
        fn format() -> Format;

        /// Whether records can have this schema.
        fn has_root() -> bool;

        /// Maps a position in the document to its source location.
        fn location(place: schema::Place) -> Option<Location>;
    }

    /// Whether nothing has been edited since `self` was cloned from `other`.
    pub(super) fn is_copy_of(&self, other: &Self) -> bool {
        let Self { name, declared, file, source, kind, document, document_files, settings, doc } = other;
        (&self.name, &self.declared, &self.file, &self.source) == (name, declared, file, source)
            && (&self.kind, &self.document_files, &self.settings, &self.doc) == (kind, document_files, settings, doc)
            && Arc::ptr_eq(&self.document, document)
    }
}
