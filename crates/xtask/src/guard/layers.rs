//! The layers of the runtime: each imports only lower ones, and only the lowest has `unsafe` code.

use std::fs;
use std::path::Path;

use crate::shell;

/// The top-level modules, lowest first. Modules of one layer do not import each other.
const LAYERS: &[&[&str]] = &[
    &["librdkafka", "record"],
    &["schema"],
    &["service"],
    &["client"],
    &["engine"],
    &["consumer", "producer_service"],
    &["outbox", "streams"],
    &["eventsourcing"],
    &["processor"],
    &["admin", "testing"],
    &["run", "api"],
];

/// The lowest layer that may depend on the feature `streams`: it assembles the others.
const ASSEMBLY: &str = "processor";

/// Returns a message for each line of the runtime that breaks a rule.
pub(super) fn violations() -> Result<Vec<String>, String> {
    let (source, mut found) = (shell::root().join("runtime/src"), Vec::new());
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
            found.extend(check(&relative.to_string_lossy(), &fs::read_to_string(&path).map_err(failed)?));
        }
    }
    found.sort();
    Ok(found)
}

fn layer(module: &str) -> Option<usize> {
    LAYERS.iter().position(|layer| layer.contains(&module))
}

/// Checks one file up to its unit tests. `path` is relative to `runtime/src`.
fn check(path: &str, text: &str) -> Vec<String> {
    let module = path.split(['/', '.']).next().unwrap_or_default();
    let Some(own) = layer(module) else {
        return vec![format!("runtime/src/{path}: module `{module}` has no layer\n  help: add it to `LAYERS`")];
    };
    // From this file, so many `super` reach the crate root.
    let to_root = "super::".repeat(path.split('/').count());
    let lines = text.lines().take_while(|line| *line != "mod tests {").zip(1..);
    let mut found = Vec::new();
    for (line, number) in lines.filter(|(line, _)| !line.trim_start().starts_with("//")) {
        let mut report = |problem: &str| found.push(format!("runtime/src/{path}:{number}: {problem}"));
        for rest in line.split("crate::").skip(1).chain(line.split(&to_root).skip(1)) {
            let target =
                rest.split(|letter: char| !letter.is_alphanumeric() && letter != '_').next().unwrap_or_default();
            if target != module && layer(target).is_none_or(|target| target >= own) {
                report(&format!("`{module}` imports `{target}`, which is not a lower layer"));
            }
        }
        if line.contains("unsafe_code") && module != "librdkafka" {
            report("`unsafe` code belongs in `librdkafka`");
        }
        if line.contains("feature = \"streams\"") && Some(own) < layer(ASSEMBLY) {
            report("only the layers from `processor` upwards may depend on the feature `streams`");
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::check;

    #[test]
    fn lower_layers_and_tests_may_be_imported() {
        let text = "use crate::record::time;\nuse super::raw;\n// crate::streams\nmod tests {\n    use crate::testing;";
        assert_eq!(check("engine/worker.rs", text), [""; 0]);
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
            assert_eq!(check(path, line).len(), 1, "{path}: {line}");
        }
    }
}
