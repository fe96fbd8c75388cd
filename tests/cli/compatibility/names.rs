//! The documented metrics, environment variables and record headers, and the HTTP routes.
//!
//! No single process exposes all of them, so this test searches the source for string literals. A line of `names.txt` has
//! a name, and the component that has it unless that is the Rust runtime.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use topology_tests::{binary, released};

/// The suffix of each component in the list, and its source directories.
const COMPONENTS: [(&str, &[&str]); 4] = [
    ("", &["runtime/src", "runtime/auth/src", "codec/src"]),
    (" in the CLI", &["cli/src", "crates"]),
    (" in Python", &["languages/python/src"]),
    (" in Java", &["languages/java/src/main"]),
];

/// The beginnings of the words in the manual that are names.
const PREFIXES: [&str; 6] = ["TOPOLOGY_", "OTEL_", "AWS_", "topology_", "kafka_", "topology-"];

#[test]
fn the_source_still_has_every_released_metric_variable_header_and_route() {
    let (root, names) = if released::is_recording() {
        (released::source(), text(&released::source().join("docs")))
    } else {
        (binary::repository(), released::lines("names.txt").into_iter().collect::<Vec<_>>().join("\n"))
    };
    let mut names: BTreeSet<&str> = names.split(|c: char| !c.is_ascii_alphanumeric() && !"_-".contains(c)).collect();
    if released::is_recording() {
        names.retain(|name| PREFIXES.iter().any(|prefix| name.starts_with(prefix) && name != prefix));
    }
    let mut present = BTreeSet::new();
    for (component, folders) in COMPONENTS {
        let source: String = folders.iter().map(|folder| text(&root.join(folder))).collect();
        let literals: BTreeSet<&str> = source.split('"').collect();
        let found = names.iter().copied().filter(|name| spellings(name).any(|spelling| literals.contains(spelling)));
        present.extend(found.chain(routes(&source)).map(|name| format!("{name}{component}")));
    }
    released::assert_still_present("names.txt", &present);
}

/// The literals from which code may build a name: it can add a prefix, and the suffix of a counter.
fn spellings(name: &str) -> impl Iterator<Item = &str> {
    let prefixes = ["TOPOLOGY_", "TOPOLOGY_SCHEMA_REGISTRY_", "topology_", ""];
    let short = prefixes.into_iter().filter_map(move |prefix| name.strip_prefix(prefix));
    let short = short.flat_map(|short| [short, short.trim_end_matches("_total")]);
    // A single word in lower case would match by accident.
    short.filter(|short| !short.chars().all(char::is_lowercase))
}

fn routes(source: &str) -> impl Iterator<Item = &str> {
    source.split(".route(").filter_map(|call| call.trim_start().strip_prefix('"')?.split('"').next())
}

/// The concatenated text files under `path`, without tests, development tools and aliases.
fn text(path: &Path) -> String {
    if path
        .file_stem()
        .is_some_and(|stem| ["tests", "xtask", "benches", "Cargo", "aliases"].iter().any(|name| stem == *name))
    {
        return String::new();
    }
    if let Ok(entries) = fs::read_dir(path) {
        return entries.map(|entry| text(&entry.expect("the directory can be listed").path())).collect();
    }
    let text = fs::read_to_string(path).unwrap_or_default();
    text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default().to_owned()
}
