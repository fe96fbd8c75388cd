//! Implements `lint --fix`, which applies the fixes that cannot change the intended meaning of a manifest.
//!
//! A [`Fix`] is a likely correction, which an editor offers for review. `--fix` corrects only the following:
//! * a key or an enumerated value that differs from exactly one known word by one typing error, or only in case and
//!   separators;
//! * a declared name or a lint code that differs only in case and separators;
//! * another spelling of `true` or `false`, such as `yes`;
//! * quotes around an integer, and a character that only looks like a space.
//!
//! A fix is skipped if the mapping already has the corrected key, if a YAML alias reuses the value, or if the fix
//! touches a secret. Fixes in expressions and field names are never applied, because a similar name may be another
//! field.

mod spelling;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::io;

use crate::alias;
use crate::diagnostic::{Diagnostic, Fix};
use crate::internal::editor::Project;
use crate::internal::editor::index::{Index, Role};
use crate::internal::load::ProjectFiles;
use crate::source::Location;
use crate::syntax::{Kind, Tree, Value, boolean, walk};
use spelling::{Vocabulary, is_near, is_same};

/// The maximum number of passes, which ensures termination. Several passes are needed because one fix can reveal
/// others: for example, the keys of a section are checked only once the section's name is correct.
const MAX_ROUNDS: usize = 1000;

/// A file with fixes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FixedFile {
    /// Its new contents.
    pub text: String,
    /// The changes, in the order in which they were made.
    pub changes: Vec<Change>,
}

/// One applied fix.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The line, from 1.
    pub line: usize,
    /// The text that was replaced.
    pub old: String,
    /// Its replacement.
    pub new: String,
}

/// Applies safe fixes until none is left. Returns the changed files by their paths relative to the manifest; writes nothing.
pub fn fix(manifest: &str, files: &dyn ProjectFiles) -> io::Result<BTreeMap<String, FixedFile>> {
    let mut project = Project::load(manifest, files)?;
    let mut fixed = BTreeMap::<String, FixedFile>::new();
    for _ in 0..MAX_ROUNDS {
        let fixes = safe_fixes(&project);
        if fixes.is_empty() {
            break;
        }
        let edited = project.edited(&fixes, files)?;
        for in_file in fixes.chunk_by(|one, other| one.location.file == other.location.file) {
            let id = in_file[0].location.file;
            let file = fixed.entry(project.path(id).to_owned()).or_default();
            file.text = project.applied(id, in_file);
            file.changes.extend(in_file.iter().map(|fix| Change {
                line: project.loaded.sources.line_column(fix.location).line,
                old: project.loaded.sources.slice(fix.location).to_owned(),
                new: fix.replacement.clone(),
            }));
        }
        project = edited;
    }
    Ok(fixed)
}

/// The safe fixes, in source order and without overlaps.
fn safe_fixes(project: &Project) -> Vec<Fix> {
    let of_lint: Vec<Diagnostic> = project.loaded.topology.iter().flat_map(crate::lint::lint).collect();
    let all = project.loaded.diagnostics.iter().chain(&of_lint);
    let findings: Vec<_> = all.filter(|finding| finding.fix.is_some()).collect();
    if findings.is_empty() {
        return Vec::new();
    }
    let trees = project.trees();
    let safety = SafetyCheck::new(project, &trees);
    let safe = findings.into_iter().filter(|finding| safety.is_safe(finding));
    let mut fixes: Vec<Fix> = safe.filter_map(|finding| finding.fix.clone()).collect();
    fixes.sort_by_key(|fix| fix.location);
    fixes.dedup_by(|next, fix| {
        next.location.file == fix.location.file && next.location.span.start < fix.location.span.end
    });
    fixes
}

struct SafetyCheck<'t> {
    project: &'t Project,
    index: Index<'t>,
    vocabulary: Vocabulary,
    /// The number of uses of each scalar, including uses through YAML aliases. Files with YAML errors are omitted.
    uses: BTreeMap<Location, usize>,
    /// For the location of each key, the mapping that contains the key.
    mappings: BTreeMap<Location, Value<'t>>,
}

impl<'t> SafetyCheck<'t> {
    fn new(project: &'t Project, trees: &'t [(Tree<'t>, bool)]) -> Self {
        let (mut uses, mut mappings) = (BTreeMap::new(), BTreeMap::new());
        for root in trees.iter().filter(|(_, parses)| *parses).filter_map(|(tree, _)| tree.root()) {
            walk(root, &mut |value| match value.kind() {
                Kind::Mapping(entries) => mappings.extend(entries.iter().map(|(key, _)| (key.location(), value))),
                // A value that is reached through an alias counts twice, so that it counts as shared even if a merge
                // hides its other use.
                _ => *uses.entry(value.location()).or_default() += 1 + usize::from(value.alias().is_some()),
            });
        }
        Self { project, index: Index::of(trees), vocabulary: Vocabulary::of_manifest(), uses, mappings }
    }

    fn is_safe(&self, finding: &Diagnostic) -> bool {
        let Some(Fix { location, replacement: new }) = &finding.fix else { return false };
        let written = self.project.loaded.sources.slice(*location);
        let is_secret = self.project.text(location.file).get(location.span.range()) != Some(written);
        if is_secret || written == new || written.is_empty() {
            return false;
        }
        if new == " " {
            return written.chars().all(char::is_whitespace);
        }
        let old = written.trim_matches(['"', '\'']);
        let is_certain = match finding.code {
            "manifest::unknown-key" => spelling::is_certain(old, new, &self.vocabulary.keys),
            "manifest::unknown-word" => spelling::is_certain(old, new, &self.vocabulary.words),
            "manifest::wrong-type" | "topic::config-value" => old == new || boolean(old) == Some(new.as_str()),
            "allow::unknown-code" | "lints::unknown-code" => is_same(old, new),
            "reference::unresolved" => is_same(old, new) && !self.has_similar_name(new),
            _ => false,
        };
        is_certain && self.uses.get(location) == Some(&1) && !self.has_key(*location, new)
    }

    /// Whether another declared name differs from `name` only in case and separators.
    fn has_similar_name(&self, name: &str) -> bool {
        let declared = self.index.occurrences.iter().filter(|found| matches!(found.role, Role::Declaration(_)));
        let symbols: Vec<_> =
            declared.clone().filter(|found| found.name.text == name).map(|found| found.name.symbol).collect();
        declared
            .filter(|found| symbols.contains(&found.name.symbol))
            .any(|found| found.name.text != name && is_same(found.name.text, name))
    }

    /// Whether the mapping with the key at `location` already has the key `new`, an old name of `new`, or another
    /// misspelling of `new`.
    fn has_key(&self, location: Location, new: &str) -> bool {
        let Some(Kind::Mapping(entries)) = self.mappings.get(&location).map(|mapping| mapping.kind()) else {
            return false;
        };
        let mut others = entries.iter().filter(|(key, _)| key.location() != location).map(|(key, _)| key.text());
        others.any(|other| is_near(other, new) || alias::is_old_key(other, new))
    }
}
