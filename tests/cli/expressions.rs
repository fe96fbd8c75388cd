//! Checks the types of expressions: what is inferred and drafted, the fixes for nulls, and edits of inferred types.

use std::fs;

use serde_json::Value;
use tempfile::TempDir;
use topology_tests::binary::{self, assert_contains};
use topology_tests::project::{self, edit};

use crate::folder::{commit_all, folder};

const PERSON: &str = r#"{"type": "record", "name": "Person", "namespace": "lab", "fields": [
  {"name": "name", "type": "string"}, {"name": "age", "type": ["null", "int"]}, {"name": "score", "type": "long"}]}"#;

/// A project whose processor has these further lines, after the stage `people`.
fn people(version: u32, schemas: &str, rest: &str) -> TempDir {
    let value = if schemas.is_empty() { "person" } else { "result" };
    let manifest = format!(
        "topology: lab\nversion: {version}\nschemas: {{ person: person.avsc, {schemas} }}\n\
         topics: {{ people: {{ key: string, value: person }}, results: {{ key: string, value: {value} }} }}\n\
         processors:\n  report:\n    flow:\n      people: {{ source: people }}\n{rest}"
    );
    folder(&[("topology.yaml", &manifest), ("person.avsc", PERSON)])
}

/// The findings of `lint` whose codes begin with `prefix`.
fn findings(project: &TempDir, arguments: &[&str], prefix: &str) -> Vec<Value> {
    let report = binary::run(project.path(), &[&["lint", "--format", "json"], arguments].concat()).json();
    let all = report["diagnostics"].as_array().expect("an array of findings").iter();
    all.filter(|finding| finding["code"].as_str().is_some_and(|code| code.starts_with(prefix))).cloned().collect()
}

#[test]
fn ordering_a_null_is_reported_with_a_fix_that_excludes_it() {
    for (version, filter, severity) in
        [(1, "age < Some(18)", "warning"), (2, "age < Some(18)", "error"), (1, "age < 18", "error")]
    {
        let flow =
            format!("      young: {{ from: people, filter: {filter} }}\n      out: {{ from: young, sink: results }}\n");
        let project = people(version, "", &flow);
        let [finding] = &findings(&project, &[], "expression::")[..] else { panic!("{filter} has no single finding") };
        assert_eq!(finding["severity"], severity, "{finding}");
        let fix = "age.is_some_and(|age| age < 18)";
        assert_contains(&finding["help"].to_string(), &[fix]);
        edit(&project.path().join("topology.yaml"), filter, fix);
        binary::run(project.path(), &["lint"]).expect_code(0);
    }
}

#[test]
fn a_type_that_cannot_be_inferred_is_asked_for_at_its_expression() {
    let flow = "      made: { from: people, map: { half: score.isqrt() } }\n      rows: { to_table: made }\n";
    let project = people(2, "", flow);
    let outcome = binary::run(project.path(), &["lint"]).expect_code(1);
    assert_contains(&outcome.stderr, &["cannot infer the type of field `half`", "half: { type: String, value:"]);
    edit(&project.path().join("topology.yaml"), "score.isqrt()", "{ type: i64, value: score.isqrt() }");
    binary::run(project.path(), &["lint"]).expect_code(0);
}

#[test]
fn a_draft_is_written_once_and_is_then_a_contract() {
    for file in ["out/result.avsc", "out/result.proto", "out/result.json"] {
        let flow = "      made: { from: people, carry: [age], map: { total: score + 1 } }\n      out: { from: made, sink: results }\n";
        let project = people(2, &format!("result: {file}"), flow);
        assert_contains(&binary::run(project.path(), &["lint"]).expect_code(1).stderr, &["topology schema draft"]);
        binary::run(project.path(), &["schema", "draft"]).expect_code(0);
        let draft = fs::read_to_string(project.path().join(file)).expect("the draft exists");
        assert_contains(&draft, &["Result", "age", "total"]);
        binary::run(project.path(), &["generate"]).expect_code(0);

        edit(&project.path().join("topology.yaml"), "score + 1", "name");
        assert_eq!(findings(&project, &[], "flow::map-type").len(), 1, "{file}");
        binary::run(project.path(), &["schema", "draft"]).expect_code(1);
        assert_eq!(fs::read_to_string(project.path().join(file)).ok(), Some(draft));
    }
}

#[test]
fn an_inferred_type_is_compared_like_a_declared_one() {
    let flow = "      by-name: { from: people, key_by: name }\n      totals: { from: by-name, aggregate: { n: count(), best: max(score) } }\n";
    for (old, new, expected) in [
        ("n: count(), best: max(score)", "best: max(score), n: count()", None),
        ("totals: {", "sums: { was: totals,", None),
        ("n: count()", "n: count(), sum: sum(score)", Some("sum: from now")),
        ("max(score)", "max(name)", Some("cannot read its existing state")),
    ] {
        let project = people(2, "", flow);
        commit_all(project.path());
        edit(&project.path().join("topology.yaml"), old, new);
        let found = Value::from(findings(&project, &["--against", "HEAD"], "flow::state")).to_string();
        assert!(expected.map_or(!found.contains("\"error\""), |field| found.contains(field)), "{new}: {found}");
    }
}

#[test]
fn an_inferred_type_can_change_behind_a_new_repartition_topic_and_is_in_no_package() {
    let flow = "      brief: { from: people, map: { name: name } }\n      by-name: { from: brief, key_by: name }\n      \
                counts: { from: by-name, aggregate: count() }\nconsumers: { log: { topics: [people], language: python } }\n\
                package: { version: 1.0.0 }\n";
    let project = people(2, "", flow);
    let manifest = project.path().join("topology.yaml");
    binary::run(project.path(), &["generate"]).expect_code(0);
    let schemas = fs::read_to_string(project.path().join("generated/python/src/lab/_schemas.py")).expect("a package");
    assert!(schemas.contains("Person") && !schemas.contains("Brief"), "{schemas}");
    commit_all(project.path());

    edit(&manifest, "name: name", "name: name, score: score");
    let outcome = binary::run(project.path(), &["lint", "--against", "HEAD"]).expect_code(1);
    assert_contains(
        &outcome.stderr.split_whitespace().collect::<Vec<_>>().join(" "),
        &["rename the stage that writes"],
    );
    edit(&manifest, "by-name: {", "named: {");
    edit(&manifest, "from: by-name", "from: named");
    edit(&manifest, "1.0.0", "1.0.1");
    binary::run(project.path(), &["lint", "--against", "HEAD"]).expect_code(0);
}

#[test]
fn the_state_of_a_function_follows_its_expression() {
    let flow = "      totals:\n        from: people\n        aggregate:\n          n: count()\n          \
                twice: sum(score * 2) / count()\n          half: sum(score / 2) / count()\n";
    for (old, new, dropped) in
        [("          twice: sum(score * 2) / count()\n", "", 2), ("n: count()", "n: count() // all", 0)]
    {
        let project = people(2, "", flow);
        commit_all(project.path());
        edit(&project.path().join("topology.yaml"), old, new);
        let found = Value::from(findings(&project, &["--against", "HEAD"], "flow::state")).to_string();
        assert!(found.matches(": drop").count() == dropped && !found.contains("from now"), "{found}");
    }
}

#[test]
fn the_functions_of_one_field_start_empty_together_and_findings_show_their_text() {
    let project =
        people(2, "", "      totals: { from: people, aggregate: { n: count(), mean: sum(score) / count() } }\n");
    let manifest = project.path().join("topology.yaml");
    commit_all(project.path());
    edit(&manifest, "sum(score)", "sum(score.abs())");
    let found = Value::from(findings(&project, &["--against", "HEAD"], "flow::state")).to_string();
    assert!(found.matches("starts empty").count() == 2 && found.contains("n: keep"), "{found}");

    edit(&manifest, "sum(score.abs()) / count()", "max(age) - min(age)");
    let fix = "max(age).zip(min(age)).map(|(value, left)| value - left)";
    assert_contains(&Value::from(findings(&project, &[], "expression::")).to_string(), &[fix]);
    edit(&manifest, "max(age) - min(age)", &format!("'{fix}'"));
    binary::run(project.path(), &["lint"]).expect_code(0);
}

#[test]
fn stored_ranks_are_not_compared_across_decimals_and_integers() {
    for (old, new) in [("score * dec!(0.5)", "score + 0"), ("score + 0", "score * dec!(0.5)")] {
        let flow = format!(
            "      ranked: {{ from: people, map: {{ name: name, rank: {old} }} }}\n      \
             best: {{ from: ranked, aggregate: 'max_by(name, rank)' }}\n"
        );
        let project = people(2, "", &flow);
        commit_all(project.path());
        edit(&project.path().join("topology.yaml"), old, new);
        binary::run(project.path(), &["lint", "--against", "HEAD"]).expect_code(1);
    }
}

/// Stored records and subjects depend on these names and numbers.
#[test]
fn inferred_names_and_field_numbers_are_stable() {
    let project = tempfile::tempdir().expect("a temporary directory");
    project::copy(&binary::repository().join("tests/fixtures/expressions"), project.path());
    edit(&project.path().join("topology.yaml"), "runtime: { path: ../.. }", "");
    binary::run(project.path(), &["generate"]).expect_code(0);
    let read = |path: &str| fs::read_to_string(project.path().join("generated/events/src").join(path)).expect(path);
    assert_contains(&read("inferred.rs"), &["inferred.FormatsByTownKey", "inferred.ValuesSummariesValue"]);
    assert_contains(&read("contracts.rs"), &["message FormatsBriefValue", "int64 grams = 405;"]);
}

#[test]
fn a_changed_dependency_is_reported_like_an_edit_of_functions() {
    let flow = "      named: { from: people, key_by: \"heck::AsSnakeCase(name).to_string()\" }\n      counts: { from: named, aggregate: count() }\n    dependencies: { heck: \"0.4\" }\n";
    let project = people(2, "", flow);
    commit_all(project.path());
    assert_eq!(findings(&project, &["--against", "HEAD"], "flow::").len(), 0);
    edit(&project.path().join("topology.yaml"), "0.4", "0.5");
    assert_contains(&Value::from(findings(&project, &["--against", "HEAD"], "flow::")).to_string(), &["heck"]);
}

#[test]
fn generate_enables_overflow_checks_for_the_flows_of_an_existing_workspace() {
    let project = people(1, "", "      out: { from: people, sink: results }\n");
    let workspace = project.path().join("Cargo.toml");
    fs::write(&workspace, "[workspace]\nmembers = [\"generated/*\", \"services/*\"]\n").expect("a writable directory");
    binary::run(project.path(), &["generate"]).expect_code(0);
    let text = fs::read_to_string(&workspace).expect("the file exists");
    assert_contains(&text, &["[profile.release.package]\nlab-report = { overflow-checks = true }"]);
    binary::run(project.path(), &["generate", "--check"]).expect_code(0);
}

mod compiled {
    use super::{assert_contains, binary, edit, project};

    #[test]
    fn decimals_conversions_and_inferred_types_pass_their_tests() {
        binary::run(&project::fixture("expressions", "it-expressions"), &["test"]).expect_code(0);
    }

    #[test]
    fn a_dependency_that_does_not_resolve_is_shown_in_the_manifest() {
        let project = project::fixture("expressions", "it-unresolved");
        edit(
            &project.join("topology.yaml"),
            "    on_error:",
            "    dependencies: { tariffs: { path: nowhere } }\n    on_error:",
        );
        let outcome = binary::run(&project, &["build"]).expect_code(1);
        assert_contains(&outcome.stderr, &["Cargo cannot resolve `tariffs`", "topology.yaml:"]);
    }
}
