//! Tests of which edits a migration derives from stored rows.

use super::*;

const FLOW: &str = "    flow:
      clicks: { source: clicks }
      totals: { from: clicks, aggregate: sum(event), into: long }
      keys:   { from: totals, key_by: (event % 10).to_string() }
      groups: { from: keys, aggregate: count(), into: long }
      texts:  { from: groups, map: event.to_string(), into: string }
      out:    { from: texts, sink: labels }
";

fn edit(old: &str, new: &str, severity: Severity) -> String {
    let head = MANIFEST.split("    functions:").next().unwrap();
    let head = head.replace("topics:\n", "topics:\n  log: { key: string, value: string }\n");
    let [old, new] = [old, new].map(|flow| load(&format!("{head}{flow}"), &str::to_owned));
    findings(&new, &old, &[severity]).concat()
}

#[test]
fn an_edit_after_stored_rows_is_derived_from_them() {
    for (old, new, stage) in [
        ("% 10", "% 7", "groups"),
        ("count()", "max(event)", "groups"),
        ("texts:  { from: groups", "few: { from: groups, filter: event < 3 }\n      texts: { from: few", "groups"),
        ("out: ", "more: { from: keys, aggregate: sum(event), into: long }\n      out: ", "more"),
    ] {
        let edited = FLOW.replace(old, new);
        assert_eq!(edit(FLOW, &edited, Severity::Error) + &edit(&edited, FLOW, Severity::Error), "", "{new}");
        let found = edit(FLOW, &edited, Severity::Warning);
        assert!(found.contains(&format!("stage `{stage}`: derive (from the rows of `totals`)")), "{new}: {found}");
    }
}

#[test]
fn a_branch_that_depends_on_more_than_the_current_rows_is_not_derived() {
    for (old, new) in [
        ("sink: labels", "sink: log"),
        ("map: event.to_string()", "map: event_time.to_string()"),
        ("count(), into: long", "{ paid: count(), refunded: last(event) }, into: sums"),
        ("sum(event)", "sum(event), window: { tumbling: 1h }"),
        ("out: ", "again: { from: texts, sink: labels }\n      out: "),
        ("out:    { from: texts", "held: { from: texts, suppress: 1m }\n      out: { from: held"),
        ("out:    { from: texts", "moved: { from: texts, key_by: event }\n      out: { from: moved"),
    ] {
        let flow = FLOW.replace(old, new);
        assert!(edit(&flow, &flow.replace("% 10", "% 7"), Severity::Error).contains("cannot migrate"), "{new}");
    }
}

#[test]
fn a_store_that_is_derived_from_other_rows_loses_its_values() {
    for (old, new, loss) in [
        ("from: totals", "from: clicks", "do not produce: drop"),
        ("totals", "others", "do not produce: drop"),
        ("sum(event)", "max(event)", "value: from now (starts empty)"),
    ] {
        let found = edit(&FLOW.replace(old, new), FLOW, Severity::Warning);
        assert!(found.contains(loss) && found.contains("stage `groups`: derive"), "{new}: {found}");
    }
}

#[test]
fn a_new_compacted_sink_gets_the_existing_rows() {
    let old = FLOW.replace("sink: labels", "peek: event");
    assert!(edit(&old, FLOW, Severity::Warning).contains("stage `groups`: derive"));
    let new = format!(
        "{FLOW}      all: {{ from: totals, map: event.to_string(), into: string }}\n      copy: {{ from: all, sink: names }}\n"
    );
    let found = edit(FLOW, &new, Severity::Warning);
    assert!(found.contains("needs a savepoint") && found.contains("stage `copy`: derive"), "{found}");
}

#[test]
fn a_setting_that_changes_in_one_environment_needs_a_migration() {
    let head = MANIFEST.split("    functions:").next().unwrap();
    let old = format!("{head}    settings: {{ size: 10 }}\n{}", FLOW.replace("% 10", "% settings.size"));
    let new = old.replace("embedded }", "embedded }, services: { report: { settings: { size: 5 } } }");
    let found = findings(&load(&new, &str::to_owned), &load(&old, &str::to_owned), &[Severity::Warning]).concat();
    assert!(found.contains("the setting `size` has another value"), "{found}");
}
