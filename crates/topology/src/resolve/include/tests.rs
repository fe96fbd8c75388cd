//! Tests of `include`, on projects in memory.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use crate::internal::load::{DirectoryEntry, Loaded, ProjectFiles, load_project};
use crate::testing::{chapters, render};

struct InMemory<'f>(BTreeMap<&'f str, &'f str>);

impl ProjectFiles for InMemory<'_> {
    fn read(&self, path: &str) -> io::Result<Vec<u8>> {
        self.0.get(path).map(|text| text.as_bytes().to_vec()).ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    fn list(&self, directory: &str) -> io::Result<Vec<DirectoryEntry>> {
        let prefix = if directory.is_empty() { String::new() } else { format!("{directory}/") };
        let below = self.0.keys().filter_map(|path| path.strip_prefix(&prefix));
        let names = below.map(|path| path.split_once('/').map_or((path, false), |(name, _)| (name, true)));
        let entries = names.map(|(name, is_directory)| DirectoryEntry { name: name.to_owned(), is_directory });
        // The order of a real directory is arbitrary.
        Ok(entries.collect::<BTreeSet<_>>().into_iter().rev().collect())
    }
}

pub(crate) fn project(manifest: &str, files: &[(&str, &str)]) -> Loaded {
    let manifest = format!("topology: shop\nversion: 1\n{manifest}");
    let mut all: BTreeMap<&str, &str> = files.iter().copied().collect();
    all.insert("topology.yaml", &manifest);
    load_project("topology.yaml", manifest.as_str(), &InMemory(all))
}

fn findings(manifest: &str, files: &[(&str, &str)]) -> String {
    let loaded = project(manifest, files);
    render(&loaded.sources, &crate::check::check(&loaded))
}

fn topics(loaded: &Loaded) -> Vec<&str> {
    assert!(loaded.is_whole(), "{}", render(&loaded.sources, &loaded.diagnostics));
    loaded.topology.iter().flat_map(|topology| &topology.topics).map(|topic| topic.name.as_str()).collect()
}

#[test]
fn patterns_match_in_the_order_of_paths() {
    let files = [
        ("teams/b.yaml", "topics: { b: { value: string } }"),
        ("teams/a.yaml", "topics: { a: { value: string } }"),
        ("teams/.a.yaml", "an editor's backup"),
        ("teams/empty.yaml", "# nothing yet\n"),
        ("teams/c/deep/c.yaml", "topics: { c: { value: string } }"),
        ("other.yaml", "topics: { other: { value: string } }"),
    ];
    let included = |patterns: &str| topics(&project(&format!("include: {patterns}"), &files)).join(" ");
    assert_eq!(included("teams/*.yaml"), "a b");
    assert_eq!(included("[\"teams/**/*.yaml\"]"), "a b c");
    assert_eq!(included("[teams/b.yaml, \"teams/[ab].yaml\", ./teams/../teams/b.yaml]"), "b a");
    assert_eq!(included("[\"*/*/*/?.yaml\", \"*.yaml\"]"), "c other");
}

#[test]
fn paths_are_relative_to_the_file_that_names_them() {
    let loaded = project(
        "include: [\"teams/*/team.yaml\"]",
        &[
            ("teams/[a]/team.yaml", "include: [\"more/*.yaml\"]\nschemas: { note: note.json }"),
            ("teams/[a]/note.json", r#"{"title": "Note", "type": "object"}"#),
            (
                "teams/[a]/more/b.yaml",
                "topics: { notes: { value: note } }\nconsumers: { log: { topics: [notes], command: [cat] } }\n\
                 access: { users: { ada: { password_file: ada.txt } } }",
            ),
        ],
    );
    assert_eq!(topics(&loaded), ["notes"]);
    let topology = loaded.topology.unwrap();
    assert_eq!(topology.schemas[0].file.value, "teams/[a]/note.json");
    assert_eq!(topology.services[0].command().unwrap().directory, "teams/[a]/more");
    assert!(format!("{:?}", topology.access.unwrap().users[0].password).contains("teams/[a]/more/ada.txt"));
}

#[test]
fn an_override_does_not_change_the_default_environment() {
    let loaded = project(
        "include: [a.yaml, b.yaml]",
        &[
            (
                "a.yaml",
                "topics: { a: { value: string } }\nenvironments: { prod: { topics: { a: { partitions: 9 } } } }",
            ),
            ("b.yaml", "environments: { dev: { cluster: {} }, prod: { cluster: {} } }"),
        ],
    );
    let topology = loaded.topology.unwrap();
    assert_eq!(topology.environment(None).unwrap().name.as_str(), "dev");
    assert_eq!(topology.with_environment(Some("prod")).topics[0].partitions.value.get(), 9);
}

#[test]
fn an_allowance_covers_the_files_below_it() {
    let allow = "allow: { topic::unused: planned }\n";
    let [a, b] = ["a", "b"].map(|name| format!("topics: {{ {name}: {{ value: string }} }}\n"));
    assert_eq!(findings(&format!("{allow}include: a.yaml\nlints: {{ topic::unused: warn }}"), &[("a.yaml", &a)]), "");
    let beside = findings(
        "include: [a.yaml, b.yaml]\nlints: { topic::unused: warn }",
        &[("a.yaml", &format!("{allow}{a}")), ("b.yaml", &b)],
    );
    assert!(beside.contains("topic `b` is not used") && !beside.contains("`a`"), "{beside}");
}

#[test]
fn mistakes_are_reported_once_in_their_file() {
    let uses = "consumers: { log: { topics: [a] } }\n";
    let twice = "topics: { a: { external: true, value: string } }\n";
    let prod = "environments: { prod: { cluster: {}, topics: { a: { partitions: 2 } } } }\n";
    let both =
        |a: &str, b: &str| findings(&format!("include: [a.yaml, b.yaml]\n{uses}"), &[("a.yaml", a), ("b.yaml", b)]);
    insta::assert_snapshot!(chapters([
        ("no match", findings(&format!("include: [teams/*.yaml]\n{uses}"), &[])),
        ("outside", findings("include: [a/a.yaml]", &[("a/a.yaml", "include: [../../b.yaml, /etc/b.yaml]")])),
        ("cycle", findings("include: a.yaml", &[("a.yaml", "include: b.yaml"), ("b.yaml", "include: a.yaml")])),
        ("twice", both(twice, twice)),
        ("root key", both(twice, "defaults: { topics: { partitions: 3 } }")),
        ("syntax", both("topics: { a: {", "{}")),
        ("override twice", both(&format!("{twice}{prod}"), "environments: { prod: { topics: { a: {} } } }")),
        ("defined twice", both(&format!("{twice}{prod}"), "environments: { prod: { cluster: {} } }")),
        ("misspelt", both(&format!("{twice}{prod}"), "environments: { prdo: { topics: { a: {} } } }")),
        ("defaults of a team", both(&format!("{twice}{prod}"), "environments: { prod: { defaults: {} } }")),
    ]));
}
