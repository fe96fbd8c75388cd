//! Reads and links the files that `schemas` names.
//!
//! A file that two schemas name is read once. References are resolved by name, among the other schemas of the manifest
//! or on disk.
//!
//! In reading order:
//! * `file`: paths and file contents.
//! * [`draft`]: an entry of `schemas`, read but not parsed.
//! * [`settings`], [`rules`]: the registry settings of a subject; [`subject`]: its name, version and owner.
//! * [`overrides`]: the settings and subjects that differ by environment.
//! * [`references`]: resolves references to files; [`self_reference`]: self-references.
//! * [`root`]: Avro roots without a name, such as `"string"`.
//! * [`avro`], [`document`]: parses schemas to types.

pub(super) mod file;
mod draft;
pub(super) mod double;
mod settings;
mod rules;
mod subject;
pub(super) mod overrides;
mod references;
mod self_reference;
mod root;
mod avro;
mod document;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use super::declared::Declared;
use super::fields::Field;
use super::outputs::Outputs;
use super::section::Section;
use super::tables::{self, TableSources};
use crate::files::ProjectFiles;
use crate::findings::Findings;
use crate::internal::ir::{Schema, SchemaFile, SchemaId};
use crate::name::SchemaName;
use crate::rule::Rule;
use crate::source::{FileId, Location, Sources};

use draft::Draft;

/// The inputs of resolution besides the syntax tree.
pub(crate) struct Project<'p> {
    /// The source files. Resolution adds each file that it reads.
    pub(crate) sources: &'p mut Sources,
    pub(crate) files: &'p dyn ProjectFiles,
    /// The rules whose codes `allow` can name.
    pub(crate) rules: &'p [&'p Rule],
}

/// The schemas and the types in their files.
#[derive(Debug)]
pub(super) struct Contracts<'t> {
    pub(super) schemas: Vec<Schema>,
    pub(super) files: BTreeMap<FileId, SchemaFile>,
    pub(super) avro: schema::avro::Schemas,
    pub(super) avro_files: Vec<FileId>,
    pub(super) declared: Declared<'t, SchemaId>,
    /// Every schema, also the inferred ones, which the manifest cannot name.
    pub(super) by_name: BTreeMap<SchemaName, SchemaId>,
}

impl Contracts<'_> {
    /// A schema that `field` names as the type of records; `None`, with a finding, if it defines no such type.
    pub(super) fn with_root(&self, id: SchemaId, field: &Field<'_>, findings: &mut Findings) -> Option<SchemaId> {
        let schema = &self.schemas[id.index()];
        if !schema.has_root() {
            findings.push(field.point(document::no_message(&schema.name, schema.file.location), "this needs one"));
        }
        schema.has_root().then_some(id)
    }

    /// The source location of a position in an Avro type. Falls back to the file of `otherwise` if the position's file
    /// is unknown.
    pub(super) fn location(&self, place: schema::avro::Place, otherwise: &Schema) -> Location {
        let file = self.avro_files.get(place.file).copied().unwrap_or(otherwise.source);
        Location { file, span: place.span }
    }
}

/// Reads `schemas` and the files that it names, and adds the schemas of tables and the built-in one that `topics` use.
pub(super) fn resolve<'t>(
    (section, topics): (&Section<'t>, &Section<'t>),
    (sources, outputs): (&'t TableSources<'t>, &'t Outputs),
    project: &mut Project<'_>,
    findings: &mut Findings,
) -> Contracts<'t> {
    let mut declared = section.declarations();
    let mut files = file::Files::new(project, outputs);
    let mut drafts: Vec<Draft<'t>> = Vec::new();
    let mut positions = Declared::new("schema", "schemas");
    for entry in &section.entries {
        declared.declare(entry.key, None);
        let draft = draft::read(entry, &mut files, findings);
        positions.declare(entry.key, draft.is_some().then_some(drafts.len()));
        drafts.extend(draft);
    }
    for implied in tables::topics(sources).flat_map(|topic| &topic.table).flat_map(|(_, schemas)| schemas) {
        if declared.place(implied.name.as_str()).is_none()
            && let Some(draft) = draft::implied(implied, &mut files, findings)
        {
            declared.declare_at(implied.name.as_str(), implied.location, None);
            positions.declare_at(implied.name.as_str(), implied.location, Some(drafts.len()));
            drafts.push(draft);
        }
    }
    if let Some(used) = double::first_use(topics).filter(|_| declared.place(double::NAME).is_none()) {
        drafts.push(double::draft(used, &mut files));
    }
    drafts.extend(outputs.plan.iter().flat_map(|plan| &plan.schemas).map(|it| draft::inferred(it, &mut files)));
    let texts = references::link(&drafts, &positions, &mut files, findings);
    let avro = avro::parse(&drafts, &texts, findings);
    avro.check_listed(&drafts, &texts, findings);
    let (mut schemas, mut by_name) = (Vec::with_capacity(drafts.len()), BTreeMap::new());
    for draft in drafts {
        let key = draft.key.clone();
        let Some(schema) = document::schema(draft, &texts, &avro, findings) else { continue };
        if !schema.is_built_in() || key.value == double::NAME {
            declared.declare_at(key.value, key.location, Some(SchemaId(schemas.len())));
        }
        by_name.insert(schema.name.clone(), SchemaId(schemas.len()));
        schemas.push(schema);
    }
    Contracts { schemas, files: texts.files, avro: avro.schemas, avro_files: avro.files, declared, by_name }
}
