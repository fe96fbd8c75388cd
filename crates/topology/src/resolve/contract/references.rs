//! Resolves the references of a schema to files: those of other declared schemas, or neighbouring files.

use std::collections::{BTreeMap, BTreeSet};

use schema::avro::Notation;
use schema::imports::{self, Import};
use schema::{Format, json};

use super::super::declared::Declared;
use super::super::fields::Shortened;
use super::draft::Draft;
use super::file::{self, Files};
use super::self_reference;
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::internal::ir::{Reference, SchemaFile, pinned_files};
use crate::source::{FileId, Location};

/// The maximum total number of files that a manifest's schemas may import.
const MAX_IMPORTED_FILES: usize = 10_000;

/// Every schema file, and which of them are incomplete because a reference is missing.
pub(super) struct Texts {
    pub(super) files: BTreeMap<FileId, SchemaFile>,
    pub(super) incomplete: BTreeSet<FileId>,
    /// The files that only entries with a `version` name.
    pub(super) versions: BTreeMap<FileId, u32>,
}

/// Resolves the references of every file, and reads the imported files that no entry names.
pub(super) fn link<'t>(
    drafts: &[Draft<'t>],
    positions: &Declared<'t, usize>,
    files: &mut Files<'_, '_>,
    findings: &mut Findings,
) -> Texts {
    let versions = pinned_files(drafts.iter().map(|draft| (draft.source, draft.subject.as_ref())));
    let mut linker = Linker {
        drafts,
        texts: Texts { files: BTreeMap::new(), incomplete: BTreeSet::new(), versions },
        by_id: BTreeMap::new(),
        queue: Vec::new(),
        imported: 0,
    };
    for draft in drafts {
        linker.add(draft.source, &draft.file.value, draft.format, files);
    }
    for draft in drafts {
        linker.listed(draft, positions, findings);
    }
    let mut next = 0;
    while let Some(file) = linker.queue.get(next).copied() {
        linker.imports(file, files, findings);
        next += 1;
    }
    break_cycles(&mut linker.texts, findings);
    linker.texts
}

struct Linker<'d, 't> {
    drafts: &'d [Draft<'t>],
    texts: Texts,
    /// JSON Schemas by their `$id`.
    by_id: BTreeMap<String, FileId>,
    /// Every file, in the order in which it was found.
    queue: Vec<FileId>,
    imported: usize,
}

impl<'t> Linker<'_, 't> {
    fn add(&mut self, source: FileId, path: &str, format: Format, files: &Files<'_, '_>) {
        if self.texts.files.contains_key(&source) {
            return;
        }
        let text = files.text(source);
        if format == Format::Json
            && let Some(id) = json_id(text)
        {
            let first = self.by_id.entry(id).or_insert(source);
            if self.texts.versions.contains_key(&*first) && !self.texts.versions.contains_key(&source) {
                *first = source;
            }
        }
        let file = SchemaFile { path: path.to_owned(), format, text: text.into(), references: Vec::new() };
        self.texts.files.insert(source, file);
        self.queue.push(source);
    }

    /// Adds the references that the manifest lists for a schema.
    fn listed(&mut self, draft: &Draft<'t>, positions: &Declared<'t, usize>, findings: &mut Findings) {
        for field in &draft.references {
            let name = field.key.text();
            let Some(position) = positions.find(field, findings) else {
                self.texts.incomplete.insert(draft.source);
                continue;
            };
            let target = &self.drafts[position.value];
            if target.format != draft.format {
                findings.push(other_format(name, draft, target, position.location));
                self.texts.incomplete.insert(draft.source);
                continue;
            }
            let text = &self.texts.files[&draft.source].text;
            // References to declared subjects are registered as listed, so that any existing version can be declared.
            let is_verbatim = draft.format == Format::Avro || target.subject.is_some();
            if !is_verbatim && !imports::of(draft.format, text).iter().any(|found| found.name == name) {
                findings.push(unused(name, draft, field.key.location()));
                continue;
            }
            let reference = Reference { name: name.to_owned(), file: target.source, location: field.key.location() };
            let files = &self.texts.files;
            let first = files[&draft.source].references.iter().find(|known| known.name == name);
            if let Some(first) = first.filter(|first| files[&first.file].text != files[&target.source].text) {
                findings.push(listed_twice(draft, first, &reference));
            }
            self.refer(draft.source, reference);
        }
    }

    fn refer(&mut self, from: FileId, reference: Reference) {
        let Some(file) = self.texts.files.get_mut(&from) else { return };
        if reference.file == from && file.format == Format::Json {
            file.text = self_reference::without_name(&file.text, &reference.name).into();
            return;
        }
        if !file.references.iter().any(|known| known.name == reference.name) {
            file.references.push(reference);
        }
    }

    fn imports(&mut self, from: FileId, files: &mut Files<'_, '_>, findings: &mut Findings) {
        let Some(file) = self.texts.files.get(&from).cloned() else { return };
        let is_idl = is_idl(&file);
        let imports = if is_idl { imports::of_idl(&file.text) } else { imports::of(file.format, &file.text) };
        // A relative `$ref` can be listed by its absolute URI.
        let base = (file.format == Format::Json).then(|| json_id(&file.text)).flatten();
        let is_absolute_form = |listed: &Reference, import: &Import| {
            base.as_ref().and_then(|base| beside(base, &import.name)).is_some_and(|uri| uri == listed.name)
                && imports.iter().all(|other| other.name != listed.name)
        };
        for import in &imports {
            if file.references.iter().any(|known| known.name == import.name || is_absolute_form(known, import)) {
                continue;
            }
            let location = Location { file: from, span: import.span };
            match self.find(&file, import, files, findings) {
                // Avro names resolve across files in any order, so an IDL import only requires that the file is read.
                Ok(Some(_)) if is_idl => {}
                Ok(Some(target)) => self.refer(from, Reference { name: import.name.clone(), file: target, location }),
                // Not an error here: the `schema` crate bundles the well-known Protobuf files, and resolves references
                // to the subschemas of a JSON Schema itself.
                Ok(None) if file.format == Format::Json || is_built_in(&import.name) => {}
                Ok(None) => {
                    findings.push(not_found(&file, import, location));
                    self.texts.incomplete.insert(from);
                }
                Err(why) => {
                    findings.push(unreadable(import, location, &why));
                    self.texts.incomplete.insert(from);
                }
            }
        }
    }

    /// Finds the file of an import: by its `$id`, or by searching upwards from the directory of the importing file.
    fn find(
        &mut self,
        from: &SchemaFile,
        import: &Import,
        files: &mut Files<'_, '_>,
        findings: &mut Findings,
    ) -> Result<Option<FileId>, String> {
        if from.format == Format::Json {
            let base = json_id(&from.text);
            let absolute = base.as_deref().and_then(|base| beside(base, &import.name));
            let known = [Some(import.name.as_str()), absolute.as_deref()];
            if let Some(found) = known.into_iter().flatten().find_map(|id| self.by_id.get(id)) {
                return Ok(Some(*found));
            }
        }
        // Tools that have no registry refer to a neighbouring file with `file://`.
        let name = import.name.strip_prefix("file://").filter(|_| from.format == Format::Json).unwrap_or(&import.name);
        for path in candidates(&from.path, name) {
            if let Some(found) = files.imported(&path, findings)? {
                if !self.texts.files.contains_key(&found) {
                    self.imported += 1;
                    if self.imported > MAX_IMPORTED_FILES {
                        return Err(format!("more than {MAX_IMPORTED_FILES} files are imported"));
                    }
                    self.add(found, &path, from.format, files);
                }
                return Ok(Some(found));
            }
        }
        Ok(None)
    }
}

/// The candidate paths of an import: relative to the importing file's directory, then to each parent directory.
fn candidates(from: &str, name: &str) -> Vec<String> {
    let mut directory = from;
    let mut paths = Vec::new();
    while let Some((above, _)) = directory.rsplit_once('/') {
        directory = above;
        paths.extend(file::inside(&format!("{directory}/{name}")));
    }
    paths.extend(file::inside(name));
    paths.dedup();
    paths
}

/// Resolves a relative URI against a base.
fn beside(base: &str, name: &str) -> Option<String> {
    let (directory, _) = base.rsplit_once('/')?;
    let name = name.strip_prefix("./").unwrap_or(name);
    (!name.contains(':')).then(|| format!("{directory}/{name}"))
}

fn json_id(text: &str) -> Option<String> {
    let root = json::read(text).ok()?;
    let id = root.get("$id").or_else(|| root.get("id"))?.as_str()?;
    Some(id.trim_end_matches('#').to_owned()).filter(|id| !id.is_empty())
}

fn is_idl(file: &SchemaFile) -> bool {
    file.format == Format::Avro && Notation::of_path(&file.path) == Notation::Idl
}

fn is_built_in(name: &str) -> bool {
    name.starts_with("google/") || name.starts_with("confluent/")
}

/// Reports and removes the references that close a cycle.
fn break_cycles(texts: &mut Texts, findings: &mut Findings) {
    let mut done: BTreeSet<FileId> = BTreeSet::new();
    let starts: Vec<FileId> = texts.files.keys().copied().collect();
    for start in starts {
        // The stack of the depth-first search: each file with the index of its next reference.
        let mut open: Vec<(FileId, usize)> = vec![(start, 0)];
        while let Some((file, next)) = open.last().copied() {
            let Some(reference) = texts.files[&file].references.get(next).cloned() else {
                done.insert(file);
                open.pop();
                continue;
            };
            if open.iter().any(|(file, _)| *file == reference.file) {
                findings.push(cycle(texts, &reference, file));
                texts.incomplete.insert(file);
                if let Some(file) = texts.files.get_mut(&file) {
                    file.references.retain(|known| *known != reference);
                }
                continue;
            }
            if let Some((_, position)) = open.last_mut() {
                *position = next + 1;
            }
            if !done.contains(&reference.file) {
                open.push((reference.file, 0));
            }
        }
    }
}

impl Texts {
    /// The direct and transitive references of a file, in dependency order; `None` if any of them is incomplete.
    pub(super) fn closure(&self, file: FileId) -> Option<Vec<&Reference>> {
        let mut found = Vec::new();
        let mut seen = BTreeSet::from([file]);
        let mut open: Vec<(FileId, usize, Option<&Reference>)> = vec![(file, 0, None)];
        while let Some((file, next, through)) = open.last_mut() {
            if self.incomplete.contains(file) {
                return None;
            }
            let Some(reference) = self.files.get(file)?.references.get(*next) else {
                found.extend(*through);
                open.pop();
                continue;
            };
            *next += 1;
            if seen.insert(reference.file) {
                open.push((reference.file, 0, Some(reference)));
            }
        }
        Some(found)
    }
}

fn other_format(name: &str, draft: &Draft<'_>, target: &Draft<'_>, location: Location) -> Diagnostic {
    let message = format!("schema `{}` references `{}`, which has a different format", draft.name, Shortened(name));
    Diagnostic::error("schema::reference-format", message)
        .label(location, format!("`{}` is {}, `{}` is {}", target.name, target.format, draft.name, draft.format))
        .label(target.key.location, "declared here")
        .note("A schema and its references are parsed together, so they must have the same format.")
        .help(format!("name a schema that is {}", draft.format))
}

fn listed_twice(draft: &Draft<'_>, first: &Reference, second: &Reference) -> Diagnostic {
    let message = format!("`{}` in `{}` resolves to two different files", Shortened(&second.name), draft.file);
    Diagnostic::error("schema::ambiguous-import", message)
        .label(second.location, "it resolves to one file here")
        .label(first.location, "and to another file here")
        .note("The schemas that share a file also share its references.")
        .help(format!("give schema `{}` its own copy of the file", draft.name))
}

fn unused(name: &str, draft: &Draft<'_>, location: Location) -> Diagnostic {
    let message = format!("schema `{}` does not use the reference `{}`", draft.name, Shortened(name));
    let what = if draft.format == Format::Protobuf { "`import`" } else { "`$ref`" };
    Diagnostic::warning("schema::unused-reference", message)
        .label(location, format!("no {what} of this name in `{}`", draft.file))
        .note("A reference that the schema does not use is not registered.")
        .help(format!("use the same name as the {what}, or remove the reference"))
}

fn not_found(file: &SchemaFile, import: &Import, location: Location) -> Diagnostic {
    let name = Shortened(&import.name);
    let tried = candidates(&file.path, &import.name);
    if tried.is_empty() {
        return Diagnostic::error("schema::import-not-found", format!("import `{name}` is not a path inside the project"))
            .label(location, "this path")
            .note("A manifest must describe the same system on every machine, so its files must be in or below its directory.")
            .help("copy the file into the project and import it by its relative path, with `/`");
    }
    Diagnostic::error("schema::import-not-found", format!("import `{name}` is not found"))
        .label(location, "no such file")
        .note(format!("Searched: {}.", tried.join(", ")))
        .help("create the file, or list its schema under `references`")
}

fn unreadable(import: &Import, location: Location, why: &str) -> Diagnostic {
    let message = format!("cannot read import `{}`", Shortened(&import.name));
    Diagnostic::error("schema::unreadable-import", message)
        .label(location, "this file")
        .note(format!("Cause: {why}."))
        .help("make sure that it is a regular, readable file")
}

fn cycle(texts: &Texts, reference: &Reference, from: FileId) -> Diagnostic {
    let path = |file: FileId| texts.files.get(&file).map_or("", |file| &file.path);
    let message = format!("file `{}` imports itself through `{}`", path(reference.file), path(from));
    Diagnostic::error("schema::circular-import", message)
        .label(reference.location, "this import closes the cycle")
        .note("A schema must be registered after the schemas that it references, which is impossible in a cycle.")
        .help("move the shared definitions to a third file")
}
