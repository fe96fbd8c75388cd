//! Parses the Avro files of a manifest together, so that one file can use the names that another defines.

use std::cell::LazyCell;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use schema::avro::internal::{Pins, parse_pinned};
use schema::avro::{self, NamedKind, Type, TypeId};
use schema::internal::CollectMap as _;
use schema::{Format, Referenced};

use super::document::diagnostic;
use super::draft::{Draft, unknown_type};
use super::references::Texts;
use super::root::{is_unnamed, wrap};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::source::FileId;

/// The types of all Avro files.
pub(super) struct Avro {
    pub(super) schemas: avro::Schemas,
    /// The source files, indexed by the file number in a position.
    pub(super) files: Vec<FileId>,
    /// The root type of each usable file.
    roots: BTreeMap<FileId, Type>,
    /// The record that stands for the unnamed root of a file.
    wrappers: BTreeMap<FileId, TypeId>,
    /// The files whose types a file uses directly.
    uses: BTreeMap<FileId, BTreeSet<FileId>>,
}

pub(super) fn parse(drafts: &[Draft<'_>], texts: &Texts, findings: &mut Findings) -> Avro {
    let mut files: Vec<FileId> = Vec::new();
    let mut seen = BTreeSet::new();
    for draft in drafts.iter().filter(|draft| draft.format == Format::Avro) {
        if seen.insert(draft.source) {
            files.push(draft.source);
        }
    }
    // Imported files come after the files of the entries.
    files.extend(
        texts
            .files
            .iter()
            .filter(|(_, file)| file.format == Format::Avro)
            .filter_map(|(source, _)| seen.insert(*source).then_some(*source)),
    );
    files.sort_by_key(|file| texts.versions.get(file).map(Reverse));
    let pins = pins(&files, texts);
    let file = |source: &FileId| &texts.files[source];
    let inputs: Vec<_> =
        files.iter().map(|source| avro::File { name: &file(source).path, text: &file(source).text }).collect();
    let parsed = parse_pinned(&inputs, &pins);
    let mut broken = BTreeSet::new();
    for finding in parsed.findings {
        if finding.severity == schema::Severity::Error {
            broken.insert(finding.place.file);
        }
        findings.push(diagnostic(finding, &files));
    }
    let mut roots = BTreeMap::new();
    for (position, source) in files.iter().enumerate() {
        if let Some(root) = parsed.schemas.root(position) {
            roots.insert(*source, root.clone());
        } else if !broken.contains(&position) {
            drafts.iter().filter(|draft| draft.source == *source).for_each(|draft| findings.push(no_named_root(draft)));
        }
    }
    let mut schemas = parsed.schemas;
    let wrappers = wrap(drafts, &files, &mut schemas);
    let uses = uses(&schemas, &files, &pins);
    Avro { schemas, files, roots, wrappers, uses }
}

fn pins(files: &[FileId], texts: &Texts) -> Pins {
    let positions: BTreeMap<FileId, usize> = files.iter().copied().zip(0..).collect_map();
    let mut pins = Pins::default();
    for (position, file) in files.iter().enumerate() {
        pins.versions.extend(texts.versions.get(file).map(|version| (position, *version)));
        let direct = &texts.files[file].references;
        if !direct.is_empty() {
            let all = direct.iter().chain(texts.closure(*file).unwrap_or_default());
            pins.references.insert(position, all.filter_map(|to| positions.get(&to.file).copied()).collect());
        }
    }
    pins
}

/// Several files can have the same definition. A file uses its own, that of a reference, or else the first.
fn uses(schemas: &avro::Schemas, files: &[FileId], pins: &Pins) -> BTreeMap<FileId, BTreeSet<FileId>> {
    let mut work: Vec<(usize, &Type)> = (0..files.len()).filter_map(|file| Some((file, schemas.root(file)?))).collect();
    for (file, id) in schemas.definitions() {
        if let NamedKind::Record(fields) = &schemas.get(id).kind {
            work.extend(fields.iter().map(|field| (file, &field.schema)));
        }
    }
    let mut uses: BTreeMap<FileId, BTreeSet<FileId>> = BTreeMap::new();
    while let Some((file, schema)) = work.pop() {
        match schema {
            Type::Named(id) if !schemas.is_defined_in(*id, file) => {
                let mut references = pins.references.get(&file).into_iter().flatten().copied();
                let other = references.find(|other| schemas.is_defined_in(*id, *other));
                uses.entry(files[file]).or_default().insert(files[other.unwrap_or(schemas.get(*id).place.file)]);
            }
            Type::Array(inner) | Type::Map(inner) => work.push((file, inner.as_ref())),
            Type::Union(branches) => work.extend(branches.iter().map(|branch| (file, branch))),
            _ => {}
        }
    }
    uses
}

impl Avro {
    /// The root type of a file; `None` if it is unnamed or the file is unusable.
    pub(super) fn root(&self, file: FileId) -> Option<TypeId> {
        match self.roots.get(&file)? {
            Type::Named(root) => Some(*root),
            _ => None,
        }
    }

    /// The record type of a schema: the type that the manifest selects, or else the root of the file or its wrapper.
    pub(super) fn record(&self, draft: &Draft<'_>, findings: &mut Findings) -> Option<TypeId> {
        let root = self.roots.get(&draft.source)?;
        if is_unnamed(draft, root, &self.schemas) {
            return self.wrappers.get(&draft.source).copied();
        }
        let branches = if let Type::Union(branches) = root { branches.as_slice() } else { &[] };
        let record = match (&draft.record, root, branches) {
            (Some(wanted), ..) => {
                let mut known = self.defined(draft.source, branches);
                known.retain(|_, id| self.schemas.wrapped(*id).is_none());
                let found = known.iter().find(|(name, _)| **name == wanted.value).map(|(_, id)| *id);
                if found.is_none() {
                    unknown_type(draft, "type", &known.into_keys().collect::<Vec<_>>(), findings);
                }
                found?
            }
            (None, Type::Named(only), _) | (None, _, [Type::Named(only)]) => *only,
            _ => {
                findings.push(no_named_root(draft));
                return None;
            }
        };
        if *root != Type::Named(record) && !draft.references.is_empty() {
            findings.push(part_with_references(draft));
            return None;
        }
        Some(record)
    }

    /// The types that a file defines, by full name. `listed` has the types of the file's top-level list. They are
    /// always included, even those that duplicate a type of another file.
    fn defined(&self, file: FileId, listed: &[Type]) -> BTreeMap<String, TypeId> {
        let own = self.schemas.definitions().filter(|(position, _)| self.files[*position] == file);
        let found = own.map(|(_, id)| id).chain(listed.iter().filter_map(named));
        found.map(|id| (self.schemas.get(id).name.to_string(), id)).collect_map()
    }

    /// The files whose types a file uses, directly or transitively, in dependency order; `None` if there is a cycle.
    pub(super) fn closure(&self, file: FileId) -> Option<Vec<FileId>> {
        let of = |file: FileId| self.uses.get(&file).into_iter().flatten();
        let mut found = Vec::new();
        let mut seen = BTreeSet::from([file]);
        let mut open = vec![(file, of(file))];
        while let Some((current, next)) = open.last_mut() {
            let current = *current;
            match next.next() {
                Some(other) if seen.insert(*other) => open.push((*other, of(*other))),
                // The file was visited but is not finished, so it is on the current path: a cycle.
                Some(other) if !found.contains(other) => return None,
                Some(_) => {}
                None => {
                    open.pop();
                    found.push(current);
                }
            }
        }
        // Drop the starting file, which finished last.
        found.pop();
        Some(found)
    }

    /// A file as a schema reference.
    pub(super) fn referenced(&self, file: FileId, texts: &Texts) -> Option<Referenced> {
        let name = &self.schemas.get(self.root(file)?).name;
        let text = texts.files.get(&file)?.text.clone();
        Some(Referenced { name: name.to_string().into(), subject: "".into(), version: 0, text })
    }

    /// For each entry with explicit `references`, reports used types that are not listed, and listed names that their
    /// files do not define.
    pub(super) fn check_listed(&self, drafts: &[Draft<'_>], texts: &Texts, findings: &mut Findings) {
        let defined = LazyCell::new(|| {
            let definitions = self.schemas.definitions().filter(|(_, id)| self.schemas.wrapped(*id).is_none());
            definitions
                .map(|(file, id)| (self.files[file], self.schemas.get(id).name.to_string()))
                .collect::<BTreeSet<_>>()
        });
        // A registry accepts any name for a reference. It matters here only if it is also the subject.
        let with_subject: BTreeSet<FileId> =
            drafts.iter().filter(|draft| draft.subject.is_some()).map(|draft| draft.source).collect();
        for draft in drafts.iter().filter(|draft| draft.format == Format::Avro && !draft.references.is_empty()) {
            let listed = &texts.files[&draft.source].references;
            for reference in listed.iter().filter(|reference| !with_subject.contains(&reference.file)) {
                let defines = defined.contains(&(reference.file, reference.name.clone()));
                if !defines && self.roots.contains_key(&reference.file) {
                    let path = &texts.files[&reference.file].path;
                    findings.push(
                        Diagnostic::error(
                            "schema::reference-name",
                            format!("file `{path}` does not define `{}`", reference.name),
                        )
                        .label(reference.location, "the file has no type with this full name")
                        .note(
                            "An Avro schema references another schema by the full name of a type that the other \
                             schema defines.",
                        )
                        .help("write the full name of the type, with its namespace"),
                    );
                }
            }
            let Some(closure) = texts.closure(draft.source) else { continue };
            let known: BTreeSet<FileId> = closure.iter().map(|reference| reference.file).collect();
            let used = self.uses.get(&draft.source).into_iter().flatten();
            for missing in used.filter(|file| !known.contains(file)) {
                findings.push(unlisted(draft, *missing, self, texts));
            }
        }
    }
}

fn unlisted(draft: &Draft<'_>, missing: FileId, avro: &Avro, texts: &Texts) -> Diagnostic {
    let path = &texts.files[&missing].path;
    let finding = Diagnostic::error(
        "schema::unlisted-reference",
        format!("schema `{}` uses a type from `{path}`, which is missing from its `references`", draft.name),
    )
    .label(draft.references[0].key.location(), "the list starts here")
    .note(
        "A schema with explicit `references` is registered as written, and can use types only from the listed schemas.",
    );
    match avro.root(missing) {
        Some(root) => {
            let name = &avro.schemas.get(root).name;
            finding.help(format!("add `{name}: SCHEMA` with the schema of `{path}`"))
        }
        None => finding.help("list every schema whose types it uses"),
    }
}

fn named(schema: &Type) -> Option<TypeId> {
    match schema {
        Type::Named(id) => Some(*id),
        _ => None,
    }
}

fn part_with_references(draft: &Draft<'_>) -> Diagnostic {
    let message = format!("schema `{}` selects one type of its file and also has `references`", draft.name);
    Diagnostic::error("schema::no-named-root", message)
        .label(draft.references[0].key.location(), "the list starts here")
        .label(draft.file.location, "this file defines several types")
        .note("A schema with explicit `references` is registered exactly as its file is written.")
        .help("remove `references` to inline the referenced types, or move the type to a separate file")
}

fn no_named_root(draft: &Draft<'_>) -> Diagnostic {
    Diagnostic::error("schema::no-named-root", format!("the file of schema `{}` has no type", draft.name))
        .label(draft.file.location, "this file defines no type")
        .note("A schema describes the keys or values of a topic, or a type that other schemas use.")
        .help("define a type in the file, or remove the schema")
}
