//! Checks what `lint --against` reports about the existing state of a changed flow.

use topology_tests::binary;

use crate::folder::{commit_all, folder, write};
use crate::transcript;

const AGAINST: [&str; 3] = ["lint", "--against", "HEAD"];

const MANIFEST: &str = "\
topology: shop
version: 1
schemas: { user: user.avsc }
topics:
  sales: { key: string, value: long }
  users: { key: string, value: user, cleanup: compact }
producers: { web: { topics: [sales, users] } }
processors:
  report:
    flow:
      users: { table: users }
      sales: { source: sales }
      totals: { from: sales, aggregate: sum(event), into: long }
      orders: { from: sales, aggregate: count(), into: long }
";

const USER: &str = r#"{"type": "record", "name": "User", "fields": [{"name": "name", "type": "string"}]}"#;

#[test]
fn the_effect_of_a_change_on_the_state_of_each_stage_is_reported() {
    let project = folder(&[("topology.yaml", MANIFEST), ("user.avsc", USER)]);
    commit_all(project.path());
    write(
        project.path(),
        "topology.yaml",
        &MANIFEST.replace("sum(event)", "sum(event * 2)").replace("orders:", "count:"),
    );
    write(project.path(), "user.avsc", &USER.replace("}]", r#"}, {"name": "age", "type": "int", "default": 0}]"#));
    insta::assert_snapshot!(transcript(project.path(), &AGAINST));
}

/// The severity and the message of each finding about state, after a replacement in a schema that the flow stores.
fn evolution(stages: &str, (file, old, new): (&str, &str, &str)) -> Vec<String> {
    const RECORD: &str = r#"{"type": "record", "name": "User", "fields": [{"name": "age", "type": "int", "default": 0},
        {"name": "since", "type": {"type": "long", "logicalType": "timestamp-millis"}},
        {"name": "debt", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
        {"name": "tier", "type": {"type": "enum", "name": "Tier", "symbols": ["FREE", "PAID"], "default": "FREE"}}]}"#;
    const MESSAGE: &str = "syntax = \"proto3\";\nmessage Cart { int32 items = 1; }\n";
    let manifest = MANIFEST
        .replace("user.avsc }", "user.avsc, cart: cart.proto, town: town.json }")
        .replace("topics:\n", "topics:\n  carts: { key: string, value: cart, cleanup: compact }\n  towns: { key: string, value: town, cleanup: compact }\n")
        .replace("[sales, users]", "[sales, users, carts, towns]");
    let manifest = format!("{manifest}      carts: {{ table: carts }}\n      towns: {{ table: towns }}\n{stages}");
    let project =
        folder(&[("topology.yaml", &manifest), ("user.avsc", RECORD), ("cart.proto", MESSAGE), ("town.json", TOWN)]);
    commit_all(project.path());
    binary::run(project.path(), &["lint"]).expect_code(0);
    topology_tests::project::edit(&project.path().join(file), old, new);
    let report = binary::run(project.path(), &["lint", "--against", "HEAD", "--format", "json"]).json();
    let findings = report["diagnostics"].as_array().expect("an array of findings").iter();
    let text = |finding: &serde_json::Value| {
        ["severity", "message"].map(|field| finding[field].as_str().unwrap_or_default()).join(": ")
    };
    findings.filter(|finding| finding["code"] == "flow::state-changed").map(text).collect()
}

#[test]
fn only_an_incompatible_change_of_a_stored_schema_is_an_error() {
    let optional = ("user.avsc", "[", r#"[{"name": "town", "type": "string", "default": ""}, "#);
    let compatible = [
        optional,
        ("user.avsc", r#""precision": 9"#, r#""precision": 12"#),
        ("user.avsc", r#", "logicalType": "timestamp-millis""#, ""),
        ("cart.proto", "1;", "1; string coupon = 2;"),
    ];
    for change in compatible {
        assert_eq!(evolution("", change), [""; 0], "{change:?}");
    }
    let incompatible = [
        ("user.avsc", "[", r#"[{"name": "town", "type": "string"}, "#),
        ("user.avsc", r#""scale": 2"#, r#""scale": 3"#),
        ("user.avsc", "millis", "micros"),
        ("cart.proto", "int32", "sint32"),
        ("town.json", r#""land": {"type": "string"}"#, r#""land": {"type": "integer"}"#),
    ];
    for change in incompatible {
        let stage = change.0.split('.').next().expect("a name");
        assert_eq!(
            evolution("", change),
            [format!("error: stage `{stage}s` of `report` cannot read its existing state")]
        );
    }
    let regrouped = "      ages: { from: users, key_by: age.to_string() }\n      peers: { from: ages, aggregate: count(), into: long }\n";
    let referring =
        "      buyers: { from: carts, join: towns, on: items.to_string(), into: string, map: other.name.clone() }\n";
    assert_eq!(evolution(regrouped, optional), [""; 0]);
    assert_eq!(evolution(referring, ("cart.proto", "1;", "1; string coupon = 2;")), [""; 0]);
    insta::assert_debug_snapshot!([
        evolution("", ("user.avsc", r#""int""#, r#""long""#)),
        evolution("", ("user.avsc", r#""age""#, r#""years""#)),
    ]);
}

#[test]
fn an_aggregation_accepts_schema_changes_except_in_hashed_ranked_or_retracted_values() {
    let optional = ("user.avsc", "[", r#"[{"name": "town", "type": "string", "default": ""}, "#);
    let (long, double) = (("user.avsc", r#""int""#, r#""long""#), ("user.avsc", r#""int""#, r#""double""#));
    let (scale, inserted) =
        (("user.avsc", r#""scale": 2"#, r#""scale": 3"#), ("user.avsc", r#""PAID""#, r#""TEAM", "PAID""#));
    let cases = [
        ("source", "last(event), into: user", optional, false),
        ("source", "last(event), into: user", ("user.avsc", "millis", "micros"), true),
        ("source", "\"max_by(event, age)\", into: user", long, false),
        ("source", "\"max_by(key.len() as i64, age)\", into: long", double, true),
        ("source", "count_distinct(event.age), into: long", optional, false),
        ("source", "count_distinct(event.age), into: long", long, true),
        ("source", "count_distinct(age % 10), into: long", long, true),
        ("source", "count_distinct(age as i64), into: long", long, false),
        ("source", "count_distinct(tier), into: long", ("user.avsc", r#""PAID""#, r#""PAID", "TEAM""#), false),
        ("source", "count_distinct(tier), into: long", inserted, true),
        ("source", "count_distinct(debt), into: long", scale, true),
        ("source", "\"max_by(key.len() as i64, since)\", into: long", ("user.avsc", "millis", "micros"), true),
        ("source", "\"max_by(key.len() as i64, tier as i32)\", into: long", inserted, true),
        ("source", "{ age: count(), since: max(since), debt: sum(debt), tier: last(tier) }, into: user", scale, true),
        (
            "source",
            "{ age: count(), since: max(since), debt: sum(debt), tier: last(tier) }, into: user",
            inserted,
            false,
        ),
        ("carts", "count_distinct(items), into: long", ("cart.proto", "1;", "1; string coupon = 2;"), false),
        ("carts", "count_distinct(items), into: long", ("cart.proto", "int32", "int64"), true),
        ("source", "count_distinct(event), into: long", optional, true),
        ("source", "count_distinct(std::mem::size_of_val(event)), into: long", optional, false),
        ("table", "count_distinct(age), into: long", optional, false),
        ("table", "count_distinct(std::mem::size_of_val(event)), into: long", optional, true),
        ("table", "\"max_by(key.len() as i64, age)\", into: long", optional, false),
        ("table", "\"max_by(event, age)\", into: user", optional, true),
    ];
    for (kind, aggregate, change, is_refused) in cases {
        let input = match kind {
            "table" => "from: users, key_by: key.to_uppercase()",
            "carts" => "source: carts",
            _ => "source: users",
        };
        let stages = format!("      rows: {{ {input} }}\n      result: {{ from: rows, aggregate: {aggregate} }}\n");
        // The `peek` prevents a migration from deriving the result.
        let mut findings = evolution(&format!("{stages}      seen: {{ from: result, peek: key }}\n"), change);
        findings.retain(|finding| finding.contains("`result`") && !finding.starts_with("advice"));
        let expected = is_refused.then_some("error: stage `result` of `report` cannot read its existing state");
        assert_eq!(findings, Vec::from_iter(expected), "{stages} {change:?}");
    }
}

#[test]
fn rows_that_are_retracted_must_keep_their_values() {
    let regrouped = "      tiers: { from: users, key_by: tier.as_str().to_owned() }\n      peers: { from: tiers, aggregate: count(), into: long }\n";
    for change in [("user.avsc", r#", "PAID""#, ""), ("user.avsc", r#""age""#, r#""years""#)] {
        assert!(evolution("", change).iter().all(|finding| !finding.starts_with("error")), "{change:?}");
        assert_eq!(evolution(regrouped, change), ["error: stage `users` of `report` cannot read its existing state"]);
    }
}

#[test]
fn a_renamed_record_needs_an_alias() {
    let refused = |stage| [format!("error: stage `{stage}` of `report` cannot read its existing state")];
    assert_eq!(evolution("", ("user.avsc", r#""User""#, r#""Member""#)), refused("users"));
    assert_eq!(evolution("", ("cart.proto", "Cart", "Basket")), refused("carts"));
    let findings = evolution("", ("user.avsc", r#""User""#, r#""Member", "aliases": ["User"]"#));
    assert_eq!(findings, ["advice: stage `users` of `report` will write state that the previous version cannot read"]);
}

#[test]
fn the_previous_version_reads_a_renamed_field_unless_its_type_has_changed() {
    let renamed = |old, new| evolution("", ("user.avsc", old, new));
    assert!(renamed(r#""since""#, r#""joined", "aliases": ["since"]"#).is_empty());
    assert_eq!(
        renamed(r#""age", "type": "int""#, r#""years", "aliases": ["age"], "type": "long""#),
        ["advice: stage `users` of `report` will write state that the previous version cannot read"]
    );
}

#[test]
fn a_stage_renamed_with_was_and_otherwise_unchanged_has_no_finding() {
    let project = folder(&[("topology.yaml", MANIFEST), ("user.avsc", USER)]);
    commit_all(project.path());
    let changed = MANIFEST.replace("sum(event)", "sum( event )").replace("orders: {", "count: { was: orders,");
    write(project.path(), "topology.yaml", &changed);
    let output = binary::run(project.path(), &AGAINST).expect_code(0).stderr;
    assert!(!output.contains("flow::state"), "{output}");
}

#[test]
fn removing_a_stage_during_the_upgrade_from_0_1_is_an_error() {
    for (generator, code) in [("0.1.0", 1), ("0.2.0", 0)] {
        let lock = format!(r#"{{"version": 1, "generator": "{generator}"}}"#);
        let project = folder(&[("topology.yaml", MANIFEST), ("user.avsc", USER), ("generated/topology.lock", &lock)]);
        commit_all(project.path());
        write(project.path(), "topology.yaml", &MANIFEST.replace("orders:", "count:"));
        let output = binary::run(project.path(), &AGAINST).expect_code(code).stderr;
        assert_eq!(output.contains("the state store of stage `orders` is removed"), code == 1, "{output}");
    }
}

#[test]
fn a_changed_schema_filter_or_window_offset_of_an_aggregation_is_reported() {
    const STAGES: &str = "      signups: { source: users }
      latest: { from: signups, aggregate: last(event), into: user }
      large: { from: sales, aggregate: count(filter = event > 9), into: long }
      days: { from: sales, window: { tumbling: 1d, offset: 5h }, aggregate: count(), into: long }
";
    let project = folder(&[("topology.yaml", &format!("{MANIFEST}{STAGES}")), ("user.avsc", USER)]);
    commit_all(project.path());
    write(project.path(), "topology.yaml", &format!("{MANIFEST}{}", STAGES.replace('9', "99").replace("5h", "4h")));
    write(project.path(), "user.avsc", &USER.replace("}]", r#"}, {"name": "age", "type": "int"}]"#));
    let findings = binary::run(project.path(), &AGAINST).expect_code(1).stderr;
    assert!(findings.contains("stage `latest` of `report` cannot read its existing state"), "{findings}");
    for (stage, is_changed) in [("large", true), ("days", true), ("totals", false)] {
        assert_eq!(
            findings.contains(&format!("stage `{stage}` of `report` needs a migration")),
            is_changed,
            "{stage}: {findings}"
        );
    }
}

#[test]
fn a_new_partition_count_is_an_error_for_an_aggregate_and_reported_where_keys_move() {
    const BANK: &str = "\
topology: bank
version: 1
topics:
  commands: { key: string, value: long, partitions: 3 }
  events: { key: string, value: long, partitions: 3, retention: forever }
producers: { teller: { topics: [commands] } }
aggregates:
  account: { commands: commands, events: events, state: long, functions: account.rs }
processors:
  report:
    flow:
      events: { source: events }
      totals: { from: events, aggregate: sum(event), into: long }
      by-amount: { from: events, key_by: event, into: long }
      counts: { from: by-amount, aggregate: count(), into: long }
";
    let project = folder(&[("topology.yaml", BANK), ("account.rs", "impl crate::Aggregate for crate::Account {}")]);
    commit_all(project.path());
    write(project.path(), "topology.yaml", &BANK.replace("partitions: 3", "partitions: 6"));
    insta::assert_snapshot!(transcript(project.path(), &AGAINST));
}

const VISITS: &str = "\
topology: shop
version: 1
schemas: { user: user.avsc, town: town.json }
topics:
  visits: { key: string, value: string }
  users: { key: user, value: string, cleanup: compact }
  homes: { key: string, value: string, cleanup: compact }
producers: { web: { topics: [visits, users, homes] } }
processors:
  report:
    flow:
      visits: { source: visits }
      by-user: { from: visits, key_by: { name: event }, into: user }
      per-user: { from: by-user, aggregate: count(), into: long }
      by-page: { from: visits, key_by: event }
      per-page: { from: by-page, aggregate: count(), into: long }
      by-length: { from: visits, key_by: event.len().to_string() }
      per-length: { from: by-length, aggregate: count(), into: long }
      by-town: { from: visits, key_by: { name: event, land: key }, into: town }
      per-town: { from: by-town, aggregate: count(), into: long }
      users: { table: users }
      homes: { table: homes }
      shared: { from: homes, join: homes-again, on: event, into: string, map: other }
      all-homes: { to_stream: homes }
      homes-again: { to_table: all-homes }
";

const TOWN: &str = r#"{"title": "Town", "type": "object", "required": ["name", "land"], "additionalProperties": false,
  "properties": {"name": {"type": "string"}, "land": {"type": "string"}}}"#;

/// The code and the help of each finding about a flow, after these replacements in the files of the project.
fn findings_after(changes: &[(&str, &str, &str)]) -> Vec<String> {
    let project = folder(&[("topology.yaml", VISITS), ("user.avsc", USER), ("town.json", TOWN)]);
    commit_all(project.path());
    for (file, old, new) in changes {
        let text = std::fs::read_to_string(project.path().join(file)).expect("the project has the file");
        write(project.path(), file, &text.replace(old, new));
    }
    let outcome = binary::run(project.path(), &["lint", "--against", "HEAD", "--format", "json"]);
    let needs_rebuild = outcome.stdout.contains("cannot migrate");
    let report = outcome.expect_code(needs_rebuild.into()).json();
    let findings = report["diagnostics"].as_array().expect("an array of findings").iter();
    let text = |finding: &serde_json::Value| {
        ["code", "message", "help"].map(|field| finding[field].as_str().unwrap_or_default()).join(": ")
    };
    let codes = ["flow::topic-abandoned", "flow::keys-move", "flow::state-changed"];
    findings.map(text).filter(|text| codes.iter().any(|code| text.starts_with(code))).collect()
}

#[test]
fn every_abandoned_internal_topic_is_reported_with_its_fix() {
    let manifest = "topology.yaml";
    let renamed = [(manifest, "by-page", "paged"), (manifest, "by-length", "sized"), (manifest, "shared", "joined")];
    let filter = "long: { from: by-page, filter: event.len() > 3 }\n      per-page: { from: long,";
    insta::assert_debug_snapshot!([
        findings_after(&renamed),
        findings_after(&[(manifest, "per-page: { from: by-page,", filter)]),
        findings_after(&[(manifest, "per-page: { from: by-page,", "per-page: { from: visits,")]),
    ]);
    assert_eq!(findings_after(&[renamed[0], (manifest, "paged: {", "paged: { was: by-page,")]), [""; 0]);
}

#[test]
fn a_new_key_schema_is_reported_only_where_keys_no_longer_match_their_state() {
    let doc = ("user.avsc", r#""fields""#, r#""doc": "A visitor.", "fields""#);
    let (name, land) = (r#""name": {"type": "string"}"#, r#""land": {"type": "string"}"#);
    let reordered = ("town.json", &*format!("{name}, {land}"), &*format!("{land}, {name}"));
    let joined = "users: { table: users }\n      known: { from: per-user, join: users, into: string, map: other }";
    insta::assert_debug_snapshot!([
        findings_after(&[doc]),
        findings_after(&[doc, ("topology.yaml", "by-user", "named")]),
        findings_after(&[("topology.yaml", "users: { table: users }", joined)]),
        findings_after(&[reordered]),
    ]);
    let harmless = [("user.avsc", ", ", ",\n"), ("town.json", r#""title""#, r#""description": "A town.", "title""#)];
    assert_eq!(findings_after(&harmless), [""; 0]);
}

#[test]
fn a_first_schema_that_changes_the_format_of_an_internal_topic_is_an_error() {
    let stages = "      by-name: { from: users, key_by: key.to_uppercase() }\n      namesakes: { from: by-name, aggregate: count(), into: long }\n";
    let manifest = format!("{MANIFEST}{stages}");
    let project = folder(&[("topology.yaml", &manifest.replace("value: user", "value: string")), ("user.avsc", USER)]);
    commit_all(project.path());
    write(project.path(), "topology.yaml", &manifest);
    let findings = binary::run(project.path(), &AGAINST).expect_code(1).stderr;
    assert!(findings.contains("changes the format of its topic `shop-report-by-name-repartition`"), "{findings}");
}

#[test]
fn a_change_that_old_instances_cannot_read_names_the_internal_subject() {
    let stages = "      by-name: { from: users, key_by: name }\n      namesakes: { from: by-name, aggregate: count(), into: long }\n";
    let user = |kind| USER.replace("}]", &format!(r#"}}, {{"name": "age", "type": "{kind}"}}]"#));
    let project = folder(&[("topology.yaml", &format!("{MANIFEST}{stages}")), ("user.avsc", &user("int"))]);
    commit_all(project.path());
    write(project.path(), "user.avsc", &user("long"));
    let findings = binary::run(project.path(), &AGAINST).expect_code(0).stderr;
    assert!(findings.contains("report reads and writes subject `shop-report-by-name-repartition-value`"), "{findings}");
}

#[test]
fn a_change_of_key_bytes_is_a_warning_whoever_reads_the_topic() {
    let manifest = |settings: &str| {
        let topics = format!("topics: {{ users: {{ value: string, {settings} }} }}");
        format!("topology: shop\nversion: 1\nschemas: {{ user: user.avsc }}\n{topics}\n")
    };
    let documented = USER.replacen(r#""fields""#, r#""doc": "A visitor.", "fields""#, 1);
    let project = folder(&[("topology.yaml", &manifest("key: user")), ("user.avsc", USER)]);
    let warns = |settings: &str, schema: &str| {
        write(project.path(), "topology.yaml", &manifest(settings));
        write(project.path(), "user.avsc", schema);
        binary::run(project.path(), &AGAINST).expect_code(0).stderr.contains("keys of topic `users` can move")
    };
    commit_all(project.path());
    assert!(warns("key: user", &documented));
    assert!(warns("key: string", USER));
    assert!(warns("key: user, subject_name_strategy: { key: record }", USER));
    assert!(!warns("key: bytes", USER));
    // No generated service writes the topic, and other clients ignore `key_version`.
    assert!(warns("key: user, key_version: 1", &documented));
    commit_all(project.path());
    assert!(warns("key: user, key_version: 2", &documented));
    assert!(!warns("key: user, key_version: 1", &documented));
}

#[test]
fn another_context_or_referenced_subject_moves_keys() {
    const KEY: &str = r#"{"type": "record", "name": "Key", "fields": [{"name": "user", "type": "User"}]}"#;
    let manifest = |user: &str, key: &str| {
        format!(
            "topology: shop\nversion: 1\ntopics: {{ users: {{ key: id, value: string }} }}\nschemas:\n  \
             user: {{ file: user.avsc{user} }}\n  id: {{ file: key.avsc, references: {{ User: user }}{key} }}\n"
        )
    };
    let project = folder(&[("topology.yaml", &manifest("", "")), ("user.avsc", USER), ("key.avsc", KEY)]);
    let warns = |user: &str, key: &str| {
        write(project.path(), "topology.yaml", &manifest(user, key));
        binary::run(project.path(), &AGAINST).expect_code(0).stderr.contains("keys of topic `users` can move")
    };
    commit_all(project.path());
    assert!(warns(", subject: common", ""));
    assert!(warns(", subject: User", ", subject: ':.eu:users-key'"));
    assert!(!warns(", subject: User, version: 1", ", subject: users-key"));
    commit_all(project.path());
    assert!(warns(", subject: User, version: 2", ""));
}
