//! Checks that each top-level module of the large crates imports only lower layers, which rules out import cycles.

mod broker;
mod console;
mod launch;
mod operate;
mod provision;
mod runtime;
mod topology;

use std::fs;
use std::path::Path;

use crate::shell;

const CRATES: [&Layered; 7] = [
    &broker::CRATE,
    &console::CRATE,
    &launch::CRATE,
    &operate::CRATE,
    &provision::CRATE,
    &runtime::CRATE,
    &topology::CRATE,
];

/// A crate whose top-level modules are ordered.
struct Layered {
    /// Its source directory, relative to the workspace.
    source: &'static str,
    /// The top-level modules and items, lowest first. Modules of one layer do not import each other.
    layers: &'static [&'static [&'static str]],
    restrictions: &'static [Restriction],
}

/// A source text, such as `ureq::`, that may appear only in the listed modules.
struct Restriction {
    code: &'static str,
    modules: &'static [&'static str],
    problem: &'static str,
}

/// Returns a message for each line that breaks a rule.
pub(super) fn violations() -> Result<Vec<String>, String> {
    let mut found = Vec::new();
    for layered in CRATES {
        found.extend(layered.violations()?);
    }
    found.sort();
    Ok(found)
}

impl Layered {
    fn violations(&self) -> Result<Vec<String>, String> {
        let (source, mut found) = (shell::root().join(self.source), Vec::new());
        let mut paths = vec![source.clone()];
        while let Some(path) = paths.pop() {
            let failed = |error| format!("`{}`: {error}", path.display());
            let relative = path.strip_prefix(&source).unwrap_or(&path);
            if path.file_stem().is_some_and(|stem| stem == "tests") || relative == Path::new("lib.rs") {
                continue;
            }
            if path.is_dir() {
                for entry in fs::read_dir(&path).map_err(failed)? {
                    paths.push(entry.map_err(failed)?.path());
                }
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                found.extend(self.check(&relative.to_string_lossy(), &fs::read_to_string(&path).map_err(failed)?));
            }
        }
        Ok(found)
    }

    fn layer(&self, module: &str) -> Option<usize> {
        self.layers.iter().position(|layer| layer.contains(&module))
    }

    /// Removes the inline modules that only group top-level modules, so that the facade can use their names.
    fn without_parents(&self, line: &str) -> String {
        let parents = ["internal", "operations"].into_iter().filter(|parent| self.layer(parent).is_none());
        parents.fold(line.to_owned(), |line, parent| line.replace(&format!("crate::{parent}::"), "crate::"))
    }

    /// Checks one file up to its unit tests. `path` is relative to the source directory.
    fn check(&self, path: &str, text: &str) -> Vec<String> {
        let (source, module) = (self.source, path.split(['/', '.']).next().unwrap_or_default());
        let Some(own) = self.layer(module) else {
            let help = "help: add it to the crate's table in crates/xtask/src/guard/layers/";
            return vec![format!("{source}/{path}: module `{module}` has no layer\n  {help}")];
        };
        // The path from this file to the crate root.
        let to_root = "super::".repeat(path.split('/').count());
        let lines = text.lines().take_while(|line| *line != "mod tests {").zip(1..);
        let mut found = Vec::new();
        for (line, number) in lines.filter(|(line, _)| !line.trim_start().starts_with("//")) {
            let mut report = |problem: &str| found.push(format!("{source}/{path}:{number}: {problem}"));
            let line = &self.without_parents(line);
            for target in line.split("crate::").skip(1).chain(line.split(&to_root).skip(1)).flat_map(first_segments) {
                if target != module && self.layer(target).is_none_or(|target| target >= own) {
                    report(&format!("`{module}` imports `{target}`, which is not a lower layer"));
                }
            }
            for restriction in self.restrictions {
                if line.contains(restriction.code) && !restriction.modules.contains(&module) {
                    report(restriction.problem);
                }
            }
        }
        found
    }
}

/// The first segment of a path, or that of each path in a flat list. Any other list gives an empty name.
fn first_segments(text: &str) -> impl Iterator<Item = &str> {
    let list = text.strip_prefix('{').and_then(|list| list.strip_suffix("};")).filter(|list| !list.contains('{'));
    let paths = list.map_or_else(|| vec![text], |list| list.split(", ").collect());
    paths.into_iter().filter_map(|path| path.split(|letter: char| !letter.is_alphanumeric() && letter != '_').next())
}

#[cfg(test)]
mod tests {
    use super::runtime::CRATE;

    #[test]
    fn lower_layers_and_tests_may_be_imported() {
        let text =
            "use crate::{client, record};\nuse super::raw;\n// crate::streams\nmod tests {\n    use crate::testing;";
        assert_eq!(CRATE.check("engine/worker.rs", text), [""; 0]);
    }

    #[test]
    fn each_rule_is_enforced() {
        for (path, line) in [
            ("engine/worker.rs", "use crate::streams::task;"),
            ("engine/worker.rs", "use crate::Processor;"),
            ("engine/worker.rs", "use crate::{record, streams};"),
            ("engine.rs", "use super::streams;"),
            ("outbox.rs", "let key = crate::streams::key();"),
            ("client.rs", "#![allow(unsafe_code)]"),
            ("client.rs", "#[cfg(feature = \"streams\")]"),
            ("unknown.rs", ""),
        ] {
            assert_eq!(CRATE.check(path, line).len(), 1, "{path}: {line}");
        }
    }
}
