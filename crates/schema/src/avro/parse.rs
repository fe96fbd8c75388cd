//! Parses all Avro files of a project together.
//!
//! A name may be defined in any file and in any order, so the parser makes four passes over the JSON trees:
//!
//! 1. `declare` assigns an id to every named type.
//! 2. `define` reads the definitions.
//! 3. `default` validates defaults against the resolved types.
//! 4. `finite` finds recursive records that have no finite value.
//!
//! The parser recovers from errors: an invalid type becomes `null` in the model, and its file gets no root. `copies`
//! handles names that are defined in several files.

mod strictness;
mod declare;
mod copies;
mod define;
mod attribute;
mod reference;
mod union;
mod logical;
mod ignored;
mod default;
mod finite;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use copies::Copies;
use strictness::JavaRejects;
pub(super) use strictness::Validation;

use super::model::{FullName, NamedType, Place, Schemas, Type, TypeId};
use super::tree::{Duplicates, Notation, StoredTree, Tree, read_tree};
use super::versions::{Pins, Versions};
use crate::json::{Json, JsonError, Text};
use crate::{Finding, Severity, Span};

/// One `.avsc`, `.avdl` or `.avpr` file.
#[derive(Clone, Copy, Debug)]
pub struct File<'a> {
    /// The file's name. Entries with the same name are treated as one file. The extension determines the notation.
    pub name: &'a str,
    /// The file's contents.
    pub text: &'a str,
}

/// The parsed schemas and their findings.
#[derive(Clone, Debug)]
pub struct Parsed {
    /// The types. A file with a finding of severity error has no root.
    pub schemas: Schemas,
    /// The findings of all files, in file order and then in source order.
    pub findings: Vec<Finding>,
}

/// Parses schema files and resolves names across them, regardless of their order.
///
/// Several files may define the same full name, as self-contained files often do. Identical definitions become one
/// type. Different definitions become separate types, which [`Schemas::iter`] yields in file order. As in Java's Avro,
/// the JSON may have comments.
pub fn parse(files: &[File<'_>]) -> Parsed {
    parse_pinned(files, &Pins::default())
}

/// As [`parse()`], for files that have explicit references or versions.
pub fn parse_pinned(files: &[File<'_>], pins: &Pins) -> Parsed {
    let mut findings = Vec::new();
    let texts: Vec<Arc<str>> = files.iter().map(|file| file.text.into()).collect();
    let read = |(position, file): (usize, &File<'_>)| {
        let notation = (Notation::of_path(file.name), Duplicates::Rejected);
        read_tree((position, file.name), &texts[position], notation, &mut findings)
    };
    let trees: Vec<Option<Tree>> = files.iter().enumerate().map(read).collect();
    let mut linked = link(trees, (&first_positions(files), pins), Validation::Project, findings);
    for ((stored, file), text) in linked.schemas.trees.iter_mut().zip(files).zip(texts) {
        *stored = StoredTree::Unloaded { text, notation: Notation::of_path(file.name), tree: OnceLock::new() };
    }
    Parsed { schemas: linked.schemas, findings: linked.findings }
}

/// Schemas whose names were resolved together.
pub(super) struct Linked {
    pub(super) schemas: Schemas,
    pub(super) findings: Vec<Finding>,
}

/// Resolves the names in the trees. `distinct` maps each file to the index of its first occurrence.
pub(super) fn link(
    trees: Vec<Option<Tree>>,
    (distinct, pins): (&[usize], &Pins),
    validation: Validation,
    findings: Vec<Finding>,
) -> Linked {
    let mut parser = declare(&trees, distinct, validation, Copies::Merged);
    if parser.has_conflicting_copies {
        parser = declare(&trees, distinct, validation, Copies::Separate);
        parser.pins = pins.clone();
    }
    parser.findings.splice(0..0, findings);
    let mut roots: Vec<Option<Type>> = Vec::with_capacity(trees.len());
    for (file, tree) in trees.iter().enumerate() {
        let root = match tree {
            Some(_) if distinct[file] != file => roots[distinct[file]].clone(),
            Some(tree) => {
                let scope = Scope { file, namespace: tree.namespace.as_deref() };
                let types: Vec<Type> = tree.items.iter().map(|json| parser.schema(json, scope)).collect();
                tree.root.and_then(|root| types.into_iter().nth(root))
            }
            None => None,
        };
        roots.push(root);
    }
    if parser.copies == Copies::Separate {
        parser.merge_copies(&mut roots);
    }
    let mut linked = parser.finish(roots, distinct);
    linked.schemas.trees = trees.into_iter().map(StoredTree::Loaded).collect();
    linked
}

/// Assigns an id to every named type.
fn declare<'a>(trees: &'a [Option<Tree>], distinct: &[usize], validation: Validation, copies: Copies) -> Parser<'a> {
    let is_idl = trees.iter().map(|tree| tree.as_ref().is_some_and(|tree| tree.notation == Notation::Idl)).collect();
    let mut parser = Parser { validation, is_idl, copies, ..Parser::default() };
    // In a registry, file 0 is declared last, so that a redefinition is reported in the schema and not in a reference.
    let order = if validation == Validation::Project { 0 } else { 1.min(trees.len()) };
    for file in (order..trees.len()).chain(0..order).filter(|file| distinct[*file] == *file) {
        if let Some(tree) = &trees[file] {
            let scope = Scope { file, namespace: tree.namespace.as_deref() };
            tree.items.iter().for_each(|json| parser.declare(json, scope));
        }
    }
    parser
}

pub(super) fn syntax_finding(file: usize, name: &str, error: &JsonError) -> Finding {
    let what = if name.is_empty() { "the schema".to_owned() } else { format!("schema file `{name}`") };
    let rules = "An Avro schema or protocol is one JSON value. Comments are allowed; trailing commas are not.";
    error.finding(file, Severity::Error, format!("{what} is {error}"), rules)
}

/// Maps each file to the index of the first file with the same name.
fn first_positions(files: &[File<'_>]) -> Vec<usize> {
    let mut seen = BTreeMap::new();
    files.iter().enumerate().map(|(position, file)| *seen.entry(file.name).or_insert(position)).collect()
}

/// The file and the enclosing namespace of a part of a schema.
#[derive(Clone, Copy)]
struct Scope<'s> {
    file: usize,
    namespace: Option<&'s str>,
}

impl Scope<'_> {
    fn place(self, span: Span) -> Place {
        Place { file: self.file, span }
    }
}

/// The state that the passes share.
#[derive(Default)]
struct Parser<'a> {
    validation: Validation,
    /// Which files are Avro IDL.
    is_idl: Vec<bool>,
    types: Vec<NamedType>,
    /// The first definition of each name.
    names: BTreeMap<FullName, TypeId>,
    copies: Copies,
    /// Whether two files define a name differently.
    has_conflicting_copies: bool,
    /// Each file's own definition of a name. Only used with `Copies::Separate`.
    local_definitions: BTreeMap<(usize, FullName), TypeId>,
    /// Only used with `Copies::Separate`.
    pins: Pins,
    /// Names that a file uses, and that neither it nor its references define. Only used with `Copies::Separate`.
    external_uses: Vec<(FullName, Place)>,
    /// The JSON definition of each type, for comparison with a redefinition.
    definitions: Vec<&'a Json>,
    /// The type that each JSON object defines, by file and span.
    defined_at: BTreeMap<(usize, Span), TypeId>,
    findings: Vec<Finding>,
    /// The number of unknown names for which a suggestion was searched. It is limited, because the search is quadratic.
    suggestions: usize,
    /// The ignored attributes that have already been reported, by file.
    ignored: BTreeSet<(usize, Text)>,
}

impl Parser<'_> {
    /// Reports a finding with its own severity: an error that Java's parser always rejects, or a warning or advice.
    fn report(&mut self, finding: Finding) {
        self.findings.push(finding);
    }

    /// Reports a violation of the specification that Java may accept. The `Validation` decides its severity.
    fn report_if(&mut self, java_rejects: JavaRejects, finding: Finding) {
        self.findings.push(self.validation.adjust_severity(java_rejects, finding));
    }

    fn finish(mut self, roots: Vec<Option<Type>>, distinct: &[usize]) -> Linked {
        let definitions = self.definitions.iter().zip(&self.types);
        let definitions = definitions.map(|(json, named)| Place { file: named.place.file, span: json.span }).collect();
        let defined = self.defined_at.iter().map(|((file, _), id)| (*file, *id));
        let copies = defined.filter(|(file, id)| self.types[id.0 as usize].place.file != *file).collect();
        let versions = Versions { copies, names: self.pins.generated_names(&self.types) };
        let mut schemas = Schemas { types: self.types, versions, roots, definitions, ..Schemas::default() };
        default::check(&schemas, self.validation, &mut self.findings);
        finite::check(&schemas, self.validation, &mut self.findings);
        self.findings.sort_by_key(|finding| (finding.place.file, finding.place.span));
        // The fields of one IDL declaration share their type, and so repeat its findings.
        self.findings.dedup();
        let mut is_broken = vec![false; distinct.len()];
        for finding in self.findings.iter().filter(|finding| finding.severity == Severity::Error) {
            is_broken[finding.place.file] = true;
        }
        for (file, root) in schemas.roots.iter_mut().enumerate() {
            if is_broken[distinct[file]] {
                *root = None;
            }
        }
        Linked { schemas, findings: self.findings }
    }
}
