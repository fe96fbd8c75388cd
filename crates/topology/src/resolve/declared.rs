//! The names that a section of the manifest declares, and references to them.

use indexmap::IndexMap;

use super::fields::{Field, Shortened, either};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::source::{Location, Spanned};
use crate::syntax::Value;

/// The names that a section declares. A broken declaration is recorded without an id, so that references to it cause no
/// further errors.
#[derive(Debug)]
pub(super) struct Declared<'t, Id> {
    noun: &'static str,
    section: &'static str,
    names: IndexMap<&'t str, (Location, Option<Id>)>,
    /// False if the section itself could not be read.
    is_known: bool,
}

impl<'t, Id: Copy> Declared<'t, Id> {
    /// A section that declares nothing yet.
    pub(super) fn new(noun: &'static str, section: &'static str) -> Self {
        Self { noun, section, names: IndexMap::new(), is_known: true }
    }

    /// An unreadable section, which may declare any name.
    pub(super) fn unknown(noun: &'static str, section: &'static str) -> Self {
        Self { is_known: false, ..Self::new(noun, section) }
    }

    /// Resolves the key of a field as a reference.
    pub(super) fn find_key(&self, field: &Field<'t>, findings: &mut Findings) -> Option<Spanned<Id>> {
        self.find(&Field { value: field.key, ..*field }, findings)
    }

    /// Declares a name. `id` is `None` if the declaration is broken.
    pub(super) fn declare(&mut self, key: Value<'t>, id: Option<Id>) {
        self.declare_at(key.text(), key.location(), id);
    }

    /// Declares a name that is not a key of the manifest.
    pub(super) fn declare_at(&mut self, name: &'t str, location: Location, id: Option<Id>) {
        self.names.insert(name, (location, id));
    }

    /// The id of a name, unless it is undeclared or broken.
    pub(super) fn get(&self, name: &str) -> Option<Id> {
        self.names.get(name)?.1
    }

    /// The location of a name's declaration, if there is one.
    pub(super) fn place(&self, name: &str) -> Option<Location> {
        self.names.get(name).map(|(location, _)| *location)
    }

    /// Resolves the value of a field as a reference.
    pub(super) fn find(&self, field: &Field<'t>, findings: &mut Findings) -> Option<Spanned<Id>> {
        let text = field.text(&format!("the name of a {}", self.noun), findings)?;
        let id = self.find_or(text.value, field, &[], findings)?;
        Some(Spanned::new(id, text.location))
    }

    /// Like [`Declared::find`], with a second remedy for a name that is not declared.
    pub(super) fn find_with_help(
        &self,
        field: &Field<'t>,
        other: &str,
        findings: &mut Findings,
    ) -> Option<Spanned<Id>> {
        let name = field.text(&format!("the name of a {}", self.noun), findings)?.value;
        if !self.is_known || self.names.contains_key(name) {
            return self.find(field, findings);
        }
        let mut finding = self.unresolved(name, field, &[], findings);
        if finding.fix.is_none() {
            let joined = |help: String| format!("{help}{} {other}", if help.ends_with('?') { " Or," } else { ";" });
            finding.help = finding.help.map(joined);
        }
        findings.push_absence(finding);
        None
    }

    /// Resolves a name. `words` are the keywords that are also valid in this position, and are included in suggestions.
    pub(super) fn find_or(
        &self,
        name: &str,
        field: &Field<'t>,
        words: &[&'static str],
        findings: &mut Findings,
    ) -> Option<Id> {
        if let Some((_, id)) = self.names.get(name) {
            return *id;
        }
        if self.is_known {
            let finding = self.unresolved(name, field, words, findings);
            findings.push_absence(finding);
        }
        None
    }

    fn unresolved(&self, name: &str, field: &Field<'t>, words: &[&'static str], findings: &mut Findings) -> Diagnostic {
        let noun = self.noun;
        let message = format!("{noun} `{}` is not declared", Shortened(name));
        let finding = field.point(Diagnostic::error("reference::unresolved", message), format!("no such {noun}"));
        let candidates = words.iter().copied().chain(self.names.keys().copied());
        let Some(nearest) = findings.nearest(name, candidates) else {
            return finding.help(self.known(words));
        };
        let finding = match self.place(nearest) {
            Some(place) => finding.label(place, format!("`{nearest}` is declared here")),
            None => finding,
        };
        let finding = finding.help(format!("did you mean `{nearest}`?"));
        if is_spelling(name, nearest) { finding.fix(field.location(), nearest) } else { finding }
    }

    fn known(&self, words: &[&'static str]) -> String {
        const SHOWN: usize = 12;
        let (section, count) = (self.section, self.names.len());
        let names: Vec<_> = words.iter().copied().chain(self.names.keys().copied()).take(SHOWN).collect();
        match count {
            0 if words.is_empty() => format!("declare it under `{section}`, which is empty"),
            _ if words.len() + count > SHOWN => {
                format!("declare it under `{section}`, which has {count} other entries")
            }
            _ => format!("declare it under `{section}`, or write {}", either(&names)),
        }
    }
}

/// Whether two names differ only in case and separators, in which case a fix is certainly correct.
pub(super) fn is_spelling(name: &str, other: &str) -> bool {
    let plain = |name: &str| name.to_ascii_lowercase().replace(['-', '.'], "_");
    plain(name) == plain(other)
}
