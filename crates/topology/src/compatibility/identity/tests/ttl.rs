//! Tests of edits of a time to live.

use super::*;

/// The findings of one severity when `TTL` in these stages changes from `old` to `new`.
fn edited(stages: &str, [old, new]: [&str; 2], severity: Severity) -> String {
    let manifest = format!("{}    flow: {{ {stages} }}\n", MANIFEST.split("    functions:").next().unwrap());
    let [old, new] = [old, new].map(|ttl| load(&manifest, &|text| text.replace("TTL", ttl)));
    findings(&new, &old, &[severity]).join("\n")
}

const COUNTS: &str = "clicks: { source: clicks }, counts: { from: clicks, aggregate: count(), into: long, TTL }";

#[test]
fn an_edited_ttl_applies_to_existing_rows() {
    let table = "names: { table: names, TTL }, keys: { from: names, key_by: event }, \
                 all: { from: keys, aggregate: count(), into: long }";
    let written = format!(
        "{COUNTS}, texts: {{ from: counts, map: event.to_string(), into: string }}, out: {{ from: texts, sink: labels }}"
    );
    for stages in [table, &written] {
        for (edit, line) in [
            (["", "ttl: 1d"], "ttl of 1d: applies to existing rows"),
            (["ttl: 1d", "ttl: 1h"], "ttl of 1h: applies to existing rows"),
            (["ttl: 1d", ""], "no ttl: existing rows no longer expire"),
        ] {
            assert!(edited(stages, edit, Severity::Advice).contains(line), "{stages}: {edit:?}");
            assert_eq!([Severity::Warning, Severity::Error].map(|it| edited(stages, edit, it)), ["", ""]);
        }
        assert_eq!(edited(stages, ["ttl: 1d", "ttl: 24h"], Severity::Advice), "");
    }
}

#[test]
fn an_aggregation_needs_a_migration_if_its_input_starts_or_stops_to_expire() {
    for function in ["sum", "max"] {
        let stages = format!(
            "{COUNTS}, keys: {{ from: counts, key_by: '&key[..2]' }}, all: {{ from: keys, aggregate: {function}(event), into: long }}"
        );
        for edit in [["", "ttl: 1d"], ["ttl: 1d", ""]] {
            let [warnings, errors] = [Severity::Warning, Severity::Error].map(|it| edited(&stages, edit, it));
            assert!(
                warnings.contains("`all` of `report` needs a migration"),
                "{function} {edit:?}: {warnings}{errors}"
            );
        }
        assert_eq!(edited(&stages, ["ttl: 1d", "ttl: 2d"], Severity::Warning), "");
    }
}
