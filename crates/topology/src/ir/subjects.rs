//! The subjects that a topology needs: those that schemas declare, those of topics, and those that they reference.

mod walk;

use self::walk::{Manager, Walk};
use super::{FlowTopic, Reference, Schema, SchemaId, SchemaKind, Side, Subject, Topic, Topology};
use crate::source::{FileId, Location, Spanned};

/// The `subject` of a schema, with the keys that depend on it.
#[derive(Clone, Debug)]
pub(crate) struct DeclaredSubject {
    /// The name, without the prefix of an environment.
    pub(crate) name: Spanned<String>,
    pub(crate) version: Option<u32>,
    pub(crate) is_external: bool,
    pub(crate) is_prefixed: bool,
}

/// The current version of a subject, or an earlier one.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SubjectVersion {
    /// The subject, with the schema of this version.
    pub subject: Subject,
    /// The declared number of an earlier version; `None` for the current one. A registry may number it differently.
    pub version: Option<u32>,
    /// For each of the subject's references, the [`version`](Self::version) that it refers to.
    pub pins: Vec<Option<u32>>,
    /// Whether the manifest declares it as its own, or needs it for something that it manages.
    pub is_managed: bool,
    /// Whether it is declared as external, or something external needs it. A shared type can be managed too.
    pub is_external: bool,
}

/// A schema reference, resolved to its subject.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SubjectReference<'t> {
    /// The reference in the schema file.
    pub reference: &'t Reference,
    /// The declaration of the referenced schema; `None` if its file is only imported.
    pub schema: Option<SchemaId>,
    /// The subject, with its context and prefix.
    pub subject: String,
    /// The prefix in `subject`, which its own references inherit.
    pub prefix: &'t str,
    /// The `version` that the referenced schema declares.
    pub version: Option<u32>,
}

/// Splits a subject into its registry context, such as `:.staging:`, and its name. The default context is empty.
pub fn subject_context(subject: &str) -> (&str, &str) {
    let end = subject.strip_prefix(":.").and_then(|rest| rest.find(':')).map_or(0, |colon| colon + ":.:".len());
    let (context, name) = subject.split_at(end);
    (if context == ":.:" { "" } else { context }, name)
}

/// How a reference of the subject `referrer` names `subject`. A registry resolves it in the context of `referrer`.
pub fn subject_relative_to(subject: &str, referrer: &str) -> String {
    match subject_context(subject) {
        (context, name) if context == subject_context(referrer).0 => name.to_owned(),
        ("", name) => format!(":.:{name}"),
        _ => subject.to_owned(),
    }
}

impl DeclaredSubject {
    /// The name in a registry, and the prefix in it.
    pub(crate) fn with_prefix<'p>(&self, prefix: &'p str) -> (String, &'p str) {
        let prefix = if self.is_prefixed { prefix } else { "" };
        let (context, name) = subject_context(&self.name.value);
        (format!("{context}{prefix}{name}"), prefix)
    }
}

impl Schema {
    /// Whether records can have this schema. A Protobuf file without a message can only be a subject.
    pub fn has_root(&self) -> bool {
        !matches!(&self.kind, SchemaKind::Protobuf { message, .. } if message.is_empty())
    }
}

impl Topology {
    /// The current version of every subject that this manifest registers, in dependency order. The first declaration
    /// of a name takes precedence.
    pub fn subjects(&self) -> Vec<Subject> {
        current(Walk::of(self, &[Manager::Own]).finish().into_iter().filter(|found| found.is_managed))
    }

    /// The external subjects, those of the external topics, and the subjects that they reference, in dependency order.
    /// Their owners register them.
    pub fn external_subjects(&self) -> Vec<Subject> {
        current(self.external_subject_versions().into_iter())
    }

    /// Like [`Topology::external_subjects`], with their earlier versions.
    pub fn external_subject_versions(&self) -> Vec<SubjectVersion> {
        // What the manifest manages can lead to an external subject only through a declaration.
        let managers: &[Manager] =
            if self.declares_subjects() { &[Manager::Other, Manager::Own] } else { &[Manager::Other] };
        Walk::of(self, managers).finish().into_iter().filter(|found| found.is_external).collect()
    }

    /// All versions of the managed and the external subjects, each after its references and its earlier versions.
    pub fn subject_versions(&self) -> Vec<SubjectVersion> {
        Walk::of(self, &[Manager::Own, Manager::Other]).finish()
    }

    /// The location and a description of a topic whose records have schema ids. Only those need a registry.
    pub fn user_of_schema_ids(&self) -> Option<(Location, String)> {
        const SIDES: [Side; 2] = [Side::Value, Side::Key];
        let has_ids = |topic: &&Topic| {
            SIDES
                .into_iter()
                .any(|side| !topic.is_unframed(side) && !self.schemas_of(topic.payload(side).value).is_empty())
        };
        if let Some(topic) = self.existing_topics().find(has_ids) {
            return Some((topic.value.location, format!("topic `{}` has a schema", topic.name)));
        }
        self.services.iter().find_map(|service| {
            let has_ids = |topic: &FlowTopic| SIDES.into_iter().any(|side| !topic.subjects(self, side).is_empty());
            let topic = self.flow_topics(service).into_iter().find(has_ids)?;
            Some((service.declared, format!("its internal topic `{}` has a schema", topic.name)))
        })
    }

    /// Whether any schema has the key `subject`.
    pub fn declares_subjects(&self) -> bool {
        self.schemas.iter().any(|schema| schema.subject.is_some())
    }

    /// The registry context, such as `:.eu:`, in which a topic has this schema; empty for the default context.
    pub fn topic_context(&self, schema: SchemaId) -> &str {
        let context = self.declared_subject(schema).map_or("", |declared| subject_context(&declared.name.value).0);
        let sides = self.topics.iter().flat_map(|topic| [(topic, Side::Key), (topic, Side::Value)]);
        let users = sides.filter(|(topic, side)| self.schemas_of(topic.payload(*side).value).contains(&schema));
        let mut subjects = users.filter_map(|(topic, side)| self.subject_name(topic, side, schema));
        if !context.is_empty() && subjects.any(|subject| subject.starts_with(context)) { context } else { "" }
    }

    /// The `owner` of a schema.
    pub fn schema_owner(&self, schema: SchemaId) -> Option<&Spanned<String>> {
        self[schema].owner.as_ref()
    }

    /// The references of a file that is registered as the subject `referrer`, whose name has the prefix `prefix`.
    pub fn subject_references<'t>(
        &'t self,
        file: FileId,
        referrer: &str,
        prefix: &'t str,
    ) -> Vec<SubjectReference<'t>> {
        walk::references(self, file, (referrer, prefix), &walk::Index::default())
    }

    pub(crate) fn declared_subject(&self, schema: SchemaId) -> Option<&DeclaredSubject> {
        self[schema].subject.as_ref()
    }

    /// Each schema whose `subject` would also get another schema, with the location that asks for that one.
    pub(crate) fn subject_conflicts(&self) -> Vec<(SchemaId, Location)> {
        Walk::of(self, &[Manager::Own, Manager::Other]).conflicts
    }
}

fn current(versions: impl Iterator<Item = SubjectVersion>) -> Vec<Subject> {
    versions.filter(|found| found.version.is_none()).map(|found| found.subject).collect()
}
