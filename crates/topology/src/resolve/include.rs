//! Finds and parses the files that `include` names, recursively.
//!
//! Files are read depth first, and the matches of a pattern in path order, so the result is the same on every machine.
//! A file that is included twice is read once. After any failure, findings about missing declarations are suppressed,
//! because the unread file may contain those declarations.

mod parent;
mod pattern;
#[cfg(test)]
pub(crate) mod tests;

use std::collections::BTreeMap;
use std::io;

use typed_arena::Arena;

pub(super) use self::pattern::matches;
use super::contract::{Project, file};
use super::fields::{Field, Shortened, Subject};
use crate::diagnostic::Diagnostic;
use crate::encoding;
use crate::findings::Findings;
use crate::limit;
use crate::source::{FileId, Location};
use crate::syntax::{self, Kind, Tree};

/// The nesting limit for includes. It stops a loop of symbolic links, which cycle detection misses because no path
/// repeats.
const MAX_DEPTH: usize = 32;

#[derive(Debug)]
pub(crate) struct Included<'t> {
    pub(super) source: FileId,
    /// The location of the `include` entry that names this file in its parent; see [`parent`].
    pub(super) named: Location,
    pub(super) tree: Tree<'t>,
}

struct Loader<'t, 'l, 'p> {
    texts: &'t Arena<String>,
    project: &'l mut Project<'p>,
    findings: &'l mut Findings,
    /// The entries of `include` that name each path.
    entries: BTreeMap<String, Vec<Location>>,
    /// The paths from the manifest to the file that is being read.
    chain: Vec<String>,
    found: Vec<Included<'t>>,
}

/// All files that the manifest includes, in reading order. `texts` owns their contents.
pub(crate) fn included<'t>(
    manifest: &Tree<'_>,
    texts: &'t Arena<String>,
    project: &mut Project<'_>,
    findings: &mut Findings,
) -> Vec<Included<'t>> {
    let Some(root) = manifest.root() else { return Vec::new() };
    let path = project.sources.get(root.location().file).path().to_owned();
    let mut loader =
        Loader { texts, project, findings, entries: BTreeMap::new(), chain: vec![path], found: Vec::new() };
    loader.follow(manifest);
    parent::assign(&mut loader.found, &loader.entries, loader.project.sources);
    loader.found.sort_by_key(|file| file.source);
    loader.found
}

impl Loader<'_, '_, '_> {
    fn follow(&mut self, tree: &Tree<'_>) {
        let Some(Kind::Mapping(entries)) = tree.root().map(syntax::Value::kind) else { return };
        let Some((key, value)) = entries.iter().find(|(key, _)| key.text() == "include") else { return };
        for item in (Field { subject: Subject { noun: "the manifest", name: None }, key, value }).one_or_many() {
            let Some(paths) = self.paths(&item) else {
                self.findings.mark_incomplete();
                continue;
            };
            for path in paths {
                self.include(path, &item);
            }
        }
    }

    /// The files that one entry names.
    fn paths(&mut self, item: &Field<'_>) -> Option<Vec<String>> {
        let written = item.text("a path or a glob pattern", self.findings)?.value;
        let directory = self.project.sources.get(item.location().file).directory();
        let Some(path) = file::joined(directory, written) else {
            let message = format!("`{}` is not a path inside the project", Shortened(written));
            let finding = item.point(Diagnostic::error("include::outside-project", message), "this path");
            self.findings.push(
                finding
                    .note("A manifest must describe the same system on every machine, so its files must be in or below its directory.")
                    .help("copy the file into the project, and write its relative path with `/`"),
            );
            return None;
        };
        if !pattern::is_pattern(written) {
            return Some(vec![path]);
        }
        // Exclude the including file, which a pattern such as `*.yaml` also matches.
        let is_other = |path: &String| self.chain.last() != Some(path);
        let finding = match pattern::expand(directory, &path, self.project.files) {
            Ok(paths) if paths.iter().any(is_other) => return Some(paths.into_iter().filter(is_other).collect()),
            Ok(_) => no_match(item, format!("pattern `{}` matches no file", Shortened(written))),
            Err(error) => unreadable(item, &format!("pattern `{}` cannot be expanded", Shortened(written)), &error),
        };
        self.findings.push(finding);
        None
    }

    fn include(&mut self, path: String, item: &Field<'_>) {
        if self.chain.contains(&path) || self.chain.len() > MAX_DEPTH {
            return self.findings.push(cycle(item, &self.chain, &path));
        }
        let entries = self.entries.entry(path.clone()).or_default();
        entries.push(item.location());
        if entries.len() > 1 {
            return;
        }
        let Some((source, text)) = self.read(&path, item) else { return self.findings.mark_incomplete() };
        let text: &str = self.texts.alloc(text);
        if is_blank(text) {
            return;
        }
        let tree = syntax::parse(source, text, self.findings);
        self.chain.push(path);
        self.follow(&tree);
        self.chain.pop();
        self.found.push(Included { source, named: item.location(), tree });
    }

    fn read(&mut self, path: &str, item: &Field<'_>) -> Option<(FileId, String)> {
        let cannot = || format!("included file `{}` cannot be read", Shortened(path));
        let finding = match self.project.files.read(path) {
            Ok(bytes) if bytes.len() > limit::FILE_BYTES => {
                unreadable(item, &cannot(), &format!("it is larger than {} MiB", limit::FILE_BYTES >> 20))
            }
            Ok(bytes) => {
                let (text, fault) = encoding::decode(bytes);
                let source = self.project.sources.add_relative(path, &*text);
                let Some(fault) = fault else { return Some((source, text)) };
                fault.finding(source).label(item.location(), "the file is included here")
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                no_match(item, format!("included file `{}` does not exist", Shortened(path)))
            }
            Err(error) => unreadable(item, &cannot(), &error),
        };
        self.findings.push(finding);
        None
    }
}

/// Whether a file has only comments and blank lines, as the file of a new team might.
fn is_blank(text: &str) -> bool {
    let mut lines = text.trim_start_matches('\u{feff}').lines().map(str::trim);
    lines.all(|line| line.is_empty() || line.starts_with('#') || line == "---")
}

fn no_match(item: &Field<'_>, message: String) -> Diagnostic {
    item.point(Diagnostic::error("include::no-match", message), "nothing is included")
        .note("Everything that the missing files declare would look as if it had been removed.")
        .help("correct the path, which is relative to this file, or remove it")
}

fn unreadable(item: &Field<'_>, message: &str, cause: &dyn std::fmt::Display) -> Diagnostic {
    item.point(Diagnostic::error("include::unreadable", message), "this entry").note(format!("Cause: {cause}."))
}

fn cycle(item: &Field<'_>, chain: &[String], path: &str) -> Diagnostic {
    let start = chain.iter().position(|known| known == path).unwrap_or(0);
    item.point(Diagnostic::error("include::cycle", format!("`{path}` includes itself")), "this closes the cycle")
        .note(format!("The chain of includes is {} → {path}.", chain[start..].join(" → ")))
        .help("remove this entry: every file can use the declarations of all other files without including them")
}
