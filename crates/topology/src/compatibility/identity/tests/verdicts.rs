//! Tests of which edits a migration covers.

use codec::internal::migration::{Migration, closed_until, verdict};

use super::*;

const FIELDS: &str = r#"{"type": "record", "name": "Sums", "fields": [{"name": "a", "type": "long", "default": 0},
    {"name": "b", "type": "long", "default": 0}, {"name": "c", "type": ["null", "long"], "default": null}]}"#;
const STREAM: &str = "input: { source: clicks }";
const COMPACTED: &str = "texts: { from: shown, map: a.to_string(), into: string }, out: { from: texts, sink: labels }";

/// The identity of an aggregation of the stage `input`, which is among the `others`.
fn identity(others: &str, aggregation: &str) -> StateIdentity {
    let head = MANIFEST.split("    functions:").next().unwrap();
    let manifest = format!("{head}    flow: {{ {others}, sums: {{ from: input, into: sums, {aggregation} }} }}\n");
    let topology = load(&manifest, &|text| text.replace(SUMS, FIELDS));
    topology.state_identities(&topology.services[0], None).into_values().find(|one| one.stage == "sums").unwrap()
}

fn outcome(others: &str, old: &str, new: &str) -> String {
    let [old, new] = [old, new].map(|fields| identity(others, &format!("aggregate: {{ {fields} }}")));
    match verdict(&new, &old) {
        Ok(Some(migration)) => {
            assert_eq!(verdict(&new, &migration.identity(&new, &old, 0).unwrap()), Ok(None));
            let verbs = migration.fields.iter().map(|field| format!("{} {:?}", field.name, field.verb));
            verbs.chain(migration.effects()).collect::<Vec<_>>().join(", ")
        }
        Ok(None) => "no migration".to_owned(),
        Err(edit) => format!("refused: {}", edit.reason),
    }
}

#[test]
fn each_field_of_an_aggregation_over_a_stream_gets_a_verb() {
    for (old, new, expected) in [
        ("a: sum(event)", "b: sum(event)", "no migration"),
        ("a: sum(event)", "b: count(), a: sum(event)", "b Add, a Keep"),
        ("a: sum(event)", "a: count(), b: sum(event)", "a Add, b Keep"),
        ("a: sum(event), b: min(event)", "a: sum(event * 2)", "a Continue, b Drop"),
        ("a: max(event), c: min(event)", "a: max(event), c: max(event)", "a Keep, c Restart"),
        ("a: sum(event)", "a: sum(event), b: min(event)", "refused: existing rows would have no value for `b`"),
        ("a: sum(event)", "a: sum(event), c: min(event)", "a Keep, c Add"),
        ("a: count_distinct(event)", "a: count_distinct(event), b: count_distinct(event / 2)", "a Keep, b Add"),
        ("a: count_distinct(event)", "a: count_distinct(event / 2), b: count()", "a Restart, b Add"),
        ("a: count_distinct(event), b: count()", "a: count_distinct(event / 2), b: count()", "a Restart, b Keep"),
        ("a: count_distinct(event)", "b: count_distinct(event)", "b Keep"),
        ("a: sum(event)", "b: min(event)", "b Restart, a Drop"),
    ] {
        let found = outcome(STREAM, old, new);
        assert!(found.starts_with(expected), "{old} -> {new}: {found}");
    }
}

#[test]
fn a_field_starts_empty_only_if_the_results_of_old_rows_are_derived() {
    let filtered = format!("{STREAM}, shown: {{ from: sums, filter: a > 1 }}, {COMPACTED}");
    let regrouped = format!(
        "{STREAM}, keys: {{ from: sums, key_by: a.to_string() }}, all: {{ from: keys, aggregate: count(), into: long }}"
    );
    let table = "names: { table: names }, input: { from: names, key_by: event }, p: { from: sums, peek: a }";
    for new in ["a: count(), b: count(), c: count()", "a: 'count(filter = key.is_empty())', b: count()"] {
        let found = |others: &str| outcome(others, "a: count(), b: count()", new);
        assert!(found(table).starts_with("refused"), "{new}");
        for (others, last) in [(&filtered, "shown"), (&regrouped, "all")] {
            assert!(found(others).contains("derive (from the rows of `sums`)"), "{others}: {new}");
            assert!(
                found(&format!("{others}, p: {{ from: {last}, peek: key }}")).starts_with("refused"),
                "{others}: {new}"
            );
        }
        let unfiltered = found(&format!("{STREAM}, {}", COMPACTED.replace("shown", "sums")));
        assert!(unfiltered.starts_with("a ") && !unfiltered.contains("derive"), "{new}");
    }
}

#[test]
fn a_forced_edit_before_a_sink_keeps_the_store_and_names_the_sink() {
    let [old, new] = [1, 2].map(|limit| {
        let others = format!(
            "{STREAM}, large: {{ from: sums, filter: a > {limit} }}, shown: {{ from: large, peek: a }}, {COMPACTED}"
        );
        identity(&others, "aggregate: { a: count() }")
    });
    assert!(verdict(&new, &old).is_err());
    let forced = Migration::forced(&new, &old);
    assert!(!forced.rewrites_values() && forced.loses_values() && forced.stale.contains("out"));
    assert_eq!(verdict(&new, &forced.identity(&new, &old, 0).unwrap()), Ok(None));
}

#[test]
fn closed_windows_are_remembered_by_an_empty_store_and_by_later_migrations() {
    let [short, long, longest, wider] = ["1m, grace: 1s", "1m, grace: 5s", "1m, grace: 9s", "2m, grace: 5s"]
        .map(|window| identity(STREAM, &format!("window: {{ tumbling: {window} }}, aggregate: {{ a: count() }}")));
    let migrate = |own: &StateIdentity, old: &StateIdentity, watermark| {
        verdict(own, old).unwrap().unwrap().identity(own, old, watermark).unwrap()
    };
    let migrated = StateIdentity { is_empty: true, ..migrate(&long, &short, 61_000) };
    assert!(String::from_utf8(migrated.to_bytes()).unwrap().contains(r#""closed until":"60000""#));
    assert_eq!(closed_until(&long.adopt(&migrated).unwrap()), 60_000);
    assert_eq!([62_000, 70_000].map(|time| closed_until(&migrate(&longest, &migrated, time))), [60_000, 65_000]);
    assert_eq!(closed_until(&migrate(&wider, &short, 61_000)), 60_000);
}
