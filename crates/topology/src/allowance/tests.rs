//! Tests of the scope of `allow` entries, and of the warnings about unused entries.

use crate::check::check;
use crate::testing::{load_section, render};

/// The rendered findings of a manifest, given without its first two lines.
fn rendered(section: &str) -> String {
    let loaded = load_section(section);
    render(&loaded.sources, &check(&loaded))
}

fn codes(section: &str) -> Vec<&'static str> {
    check(&load_section(section)).iter().map(|finding| finding.code).collect()
}

const PRODUCER: &str = "producers: { web: { topics: [clicks] } }\n";

#[test]
fn an_allow_entry_covers_only_its_declaration() {
    let allow = "allow: { topic::no-consumer: read by the warehouse }";
    let found = codes(&format!(
        "topics: {{ clicks: {{ value: string, {allow} }}, views: {{ value: string }} }}\n\
         producers: {{ web: {{ topics: [clicks, views] }} }}\n"
    ));
    assert_eq!(found, ["topic::no-consumer"]);
}

#[test]
fn an_allowance_at_the_top_covers_everything() {
    let found = codes(&format!(
        "allow:\n  topic::no-consumer: others read them\ntopics: {{ clicks: {{ value: string }} }}\n{PRODUCER}"
    ));
    assert_eq!(found, Vec::<&str>::new());
}

#[test]
fn an_allowance_of_a_schema_covers_its_file() {
    let section = |allow: &str| {
        format!(
            "schemas: {{ click: {{ file: vague.json{allow} }} }}\ntopics: {{ clicks: {{ value: click }} }}\n{PRODUCER}\
             consumers: {{ log: {{ topics: [clicks] }} }}\n"
        )
    };
    assert!(codes(&section("")).contains(&"schema::any-json"));
    assert_eq!(codes(&section(", allow: { schema::any-json: free text of partners }")), Vec::<&str>::new());
}

#[test]
fn a_misplaced_allow_entry_points_to_the_finding() {
    insta::assert_snapshot!(rendered(&format!(
        "topics:\n  clicks: {{ value: string }}\n  views:\n    value: string\n    allow:\n      topic::no-consumer: read by the warehouse\n{PRODUCER}\
         consumers: {{ log: {{ topics: [views] }} }}\n"
    )));
}

#[test]
fn invalid_allow_entries_are_rejected() {
    insta::assert_snapshot!(rendered(
        "topics:\n  clicks:\n    value: string\n    allow:\n      topic::no-comsumer: misspelt\n      \
         topic::compacted-without-key: an error\n      topic::no-producer:\n  views: { value: string, allow: [topic::no-consumer] }\n"
    ));
}
