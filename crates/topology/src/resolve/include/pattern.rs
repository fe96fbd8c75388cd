//! Expands glob patterns over the files of a project.
//!
//! `*`, `?` and `[...]` match within one path component, and `**` matches any number of directories. As in a shell, a wildcard
//! does not match a leading `.`.

use std::collections::BTreeSet;
use std::io;

use glob::{MatchOptions, Pattern};

use crate::files::{DirectoryEntry, ProjectFiles};

const OPTIONS: MatchOptions =
    MatchOptions { case_sensitive: true, require_literal_separator: true, require_literal_leading_dot: true };

/// The maximum number of directories that one pattern may search, which stops a loop of symbolic links.
const MAX_DIRECTORIES: usize = 100_000;

pub(super) fn is_pattern(text: &str) -> bool {
    text.contains(['*', '?', '['])
}

/// Whether a path equals the pattern or matches it.
pub(in crate::resolve) fn matches(pattern: &str, path: &str) -> bool {
    pattern == path || Pattern::new(pattern).is_ok_and(|pattern| pattern.matches_with(path, OPTIONS))
}

/// The sorted paths of the files that match `pattern`. `directory` is that of the including file. It is matched
/// literally at the start of `pattern`, even if it contains wildcard characters.
pub(super) fn expand(directory: &str, pattern: &str, files: &dyn ProjectFiles) -> io::Result<Vec<String>> {
    let components: Vec<&str> = pattern.split('/').collect();
    let literal = directory.split('/').zip(&components).take_while(|(own, component)| own == *component).count();
    let mut open = vec![(components[..literal].join("/"), literal)];
    let mut found = BTreeSet::new();
    for _ in 0..MAX_DIRECTORIES {
        let Some((directory, depth)) = open.pop() else { return Ok(found.into_iter().collect()) };
        let Some(&component) = components.get(depth) else { continue };
        let path = |name: &str| if directory.is_empty() { name.to_owned() } else { format!("{directory}/{name}") };
        let is_last = depth + 1 == components.len();
        if !is_last && !is_pattern(component) {
            open.push((path(component), depth + 1));
            continue;
        }
        let is_recursive = component == "**";
        let matcher = Pattern::new(if is_recursive { "*" } else { component });
        let matcher = matcher.map_err(|error| io::Error::new(io::ErrorKind::InvalidInput, error.msg))?;
        for entry in list(&directory, files)?.iter().filter(|entry| matcher.matches_with(&entry.name, OPTIONS)) {
            match entry.is_directory {
                true if is_recursive => open.push((path(&entry.name), depth)),
                true if !is_last => open.push((path(&entry.name), depth + 1)),
                false if is_last => drop(found.insert(path(&entry.name))),
                _ => {}
            }
        }
        if is_recursive {
            open.push((directory, depth + 1));
        }
    }
    Err(io::Error::other(format!("it searches more than {MAX_DIRECTORIES} directories")))
}

/// The entries of a directory; none if it does not exist.
fn list(directory: &str, files: &dyn ProjectFiles) -> io::Result<Vec<DirectoryEntry>> {
    match files.list(directory) {
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => Ok(Vec::new()),
        listed => listed,
    }
}
