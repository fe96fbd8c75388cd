//! Merges the sections of the manifest and its included files.
//!
//! All files share one namespace, so a name that two files declare is an error that shows both places.

use indexmap::IndexMap;

use super::declared::Declared;
use super::fields::{Field, Fields, Shortened};
use super::include::Included;
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::INCLUDED;
use crate::source::Location;
use crate::syntax::Value;

/// The root mapping of each file with its location, in reading order. The first is that of the manifest.
#[derive(Debug)]
pub(super) struct Roots<'t>(Vec<(Fields<'t>, Location)>);

/// The named entries that all files have under one key.
#[derive(Debug)]
pub(super) struct Section<'t> {
    pub(super) entries: Vec<Field<'t>>,
    key: &'static str,
    noun: &'static str,
    /// False if the section of some file could not be read.
    is_complete: bool,
}

impl<'t> Roots<'t> {
    pub(super) fn new(manifest: (Fields<'t>, Location), included: &'t [Included<'t>], findings: &mut Findings) -> Self {
        let mut roots = vec![manifest];
        for root in included.iter().filter_map(|file| file.tree.root()) {
            match Fields::of_root(&INCLUDED, root, findings) {
                Some(fields) => roots.push((fields, root.location())),
                None => findings.mark_incomplete(),
            }
        }
        Self(roots)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&Fields<'t>, Location)> {
        self.0.iter().map(|(fields, location)| (fields, *location))
    }

    /// The field of each file that has this key.
    pub(super) fn fields(&self, key: &str) -> Vec<Field<'t>> {
        self.0.iter().filter_map(|(fields, _)| fields.get(key)).collect()
    }

    /// The entries under `key`, each of which declares a `noun`.
    pub(super) fn section(&self, key: &'static str, noun: &'static str, findings: &mut Findings) -> Section<'t> {
        Section::merge(&self.fields(key), (key, noun), findings)
    }
}

impl<'t> Section<'t> {
    /// Concatenates mappings. If two entries have the same name, the second is reported and omitted.
    pub(super) fn merge(
        mappings: &[Field<'t>],
        (key, noun): (&'static str, &'static str),
        findings: &mut Findings,
    ) -> Self {
        let mut entries: IndexMap<&str, Field<'t>> = IndexMap::new();
        let mut is_complete = true;
        for mapping in mappings {
            let found = mapping.named_entries(findings);
            is_complete &= found.is_some();
            for entry in found.unwrap_or_default() {
                match entries.get(entry.key_name()) {
                    Some(first) => findings.push(declared_twice(noun, entry.key, first.key.location())),
                    None => drop(entries.insert(entry.key_name(), entry)),
                }
            }
        }
        Self { entries: entries.into_values().collect(), key, noun, is_complete }
    }

    /// An empty table for the names of this section.
    pub(super) fn declarations<Id: Copy>(&self) -> Declared<'t, Id> {
        if self.is_complete { Declared::new(self.noun, self.key) } else { Declared::unknown(self.noun, self.key) }
    }
}

pub(super) fn declared_twice(noun: &str, second: Value<'_>, first: Location) -> Diagnostic {
    Diagnostic::error("name::declared-twice", format!("{noun} `{}` is declared twice", Shortened(second.text())))
        .label(second.location(), "declared again here")
        .label(first, "first declared here")
        .note("All files of a manifest share one namespace.")
        .help("remove or rename one of the two")
}
