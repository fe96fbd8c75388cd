//! Tests of the boundaries between included files, and of `delegations`.

use crate::internal::load::Loaded;
use crate::resolve::test_project;
use crate::testing::{chapters, render};
use crate::{Diagnostic, Severity};

const ROOT: &str = "include: [teams/*/team.yaml]
environments: { local: { cluster: {} }, prod: { cluster: {} } }
allow: { topic::no-consumer: test, topic::no-producer: test, topic::unused: test }
access: {}\n";
const STRICT: &str = "policies: { teams: { reason: Owners review changes., boundaries: true } }\n";
const BILLING: &str = "topics: { payments: { value: string }, invoices: { value: string, was: bills } }
producers: { ledger: { topics: [payments], outbox: sqlite } }
consumers:
  mailer:
    topics: [payments]
    produces: [invoices]
    guarantee: exactly_once
    on_error: { then: dead_letter }
    settings: { host: localhost }
access: { users: { auditor: { password: \"${AUDITOR}\" } } }\n";
const OWN: &str = "topics: { audits: { value: string }, theirs: { value: string, external: true } }\n";
const OVERRIDE: &str = "environments: { prod: { topics: { payments: { retention: 1h } } } }\n";
const NOTE: &str = r#"{"title": "Note", "type": "object"}"#;

/// Loads a project with the teams `audit` and `billing`, whose files are read in that order.
fn load(root: &str, audit: &str, more: &[(&str, &str)]) -> Loaded {
    let files = [("teams/audit/team.yaml", audit), ("teams/billing/team.yaml", BILLING)];
    test_project(&format!("{ROOT}{root}"), &[&files, more].concat())
}

fn crossings(loaded: &Loaded) -> Vec<Diagnostic> {
    assert!(loaded.is_whole(), "{}", render(&loaded.sources, &loaded.diagnostics));
    let mut findings = crate::check::check(loaded);
    findings.retain(|finding| ["include::boundary", "policy::violation"].contains(&finding.code));
    findings
}

fn messages(root: &str, audit: &str, more: &[(&str, &str)]) -> Vec<String> {
    crossings(&load(root, audit, more)).into_iter().map(|finding| finding.message).collect()
}

fn severities(root: &str, audit: &str) -> Vec<Severity> {
    crossings(&load(root, audit, &[])).iter().map(|finding| finding.severity).collect()
}

fn acl(keys: &str) -> String {
    format!("{OWN}access: {{ acls: [{{ principal: \"User:x\", {keys} }}] }}")
}

fn grant(keys: &str) -> String {
    format!("{OWN}access: {{ grants: [{{ principal: \"User:x\", {keys} }}] }}")
}

fn consumer(keys: &str) -> String {
    format!("{OWN}consumers: {{ log: {{ topics: [payments], {keys} }} }}\n")
}

#[test]
fn each_crossing_is_a_warning_that_a_policy_makes_an_error_and_a_delegation_removes() {
    let prod = |keys: &str| format!("environments: {{ prod: {{ {keys} }} }}");
    let access = |keys: &str| format!("access: {{ {keys} }}");
    let cases = [
        ("override", OVERRIDE.to_owned()),
        ("override", prod("services: { mailer: { instances: 1, settings: { host: a } } }")),
        ("override", prod("settings: { mailer: { host: a } }")),
        ("override", "topics: { copy: { value: bytes, was: shop-mailer-dead-letters } }".to_owned()),
        ("write", "producers: { forger: { topics: [payments] } }".to_owned()),
        ("write", consumer("produces: [invoices]")),
        (
            "write",
            "processors: { p: { flow: { a: { source: payments }, b: { from: a, sink: invoices } } } }".to_owned(),
        ),
        ("grant", grant("read: [payments]")),
        ("grant", grant("write: [\"pay*\"]")),
        ("grant", grant("read: [theirs]")),
        ("grant", grant("read: [audits], group: \"shop-*\"")),
        ("grant", acl("allow: [read, delete], topic: \"*\"")),
        ("grant", acl("allow: read, topic: shop-mailer-dead-letters")),
        ("grant", acl("allow: read, topic: bills")),
        ("grant", acl("allow: read, topic: elsewhere")),
        ("grant", acl("deny: read, topic: payments")),
        ("grant", acl("allow: delete, group: elsewhere")),
        ("grant", acl("allow: write, transactional_id: shop-mailer-host-1")),
        ("grant", acl("allow: alter, cluster: true")),
        ("grant", consumer("group: shop-ledger.outbox")),
        ("grant", consumer("group: shop-mailer-dead-letters-replay")),
        ("grant", consumer("group: shop, produces: [audits], guarantee: exactly_once")),
        ("grant", consumer("principal: \"User:shop-ledger\"")),
        ("grant", consumer("") + &prod("services: { log: { principal: \"User:shop-mailer\" } }")),
        ("grant", consumer("external: true, principal: \"User:x\"")),
        ("grant", access("users: { shop-ledger: { password: \"${MINE}\" } }")),
        ("grant", access("quotas: [{ user: shop-ledger, producer_byte_rate: 1B }]")),
        ("grant", access("quotas: [{ user: \"*\", producer_byte_rate: 1B }]")),
        ("define_environments", "environments: { qa: { cluster: {} } }".to_owned()),
        ("set_policies", "policies: { p: { reason: Mine., topics: { partitions: { max: 9 } } } }".to_owned()),
    ];
    let mut all = Vec::new();
    for (action, audit) in &cases {
        let delegation = |may: &str| format!("{STRICT}delegations: [{{ to: teams/audit/*.yaml, may: {may} }}]");
        assert_eq!(severities("", audit), [Severity::Warning], "{audit}");
        assert_eq!(severities(STRICT, audit), [Severity::Error], "{audit}");
        assert_eq!(severities(&delegation(action), audit), [], "{audit}");
        let other = if *action == "write" { "grant" } else { "write" };
        assert_eq!(severities(&delegation(other), audit), [Severity::Error], "{audit}");
        all.extend(messages("", audit, &[]));
    }
    insta::assert_snapshot!(all.join("\n"));
}

#[test]
fn a_file_is_free_within_its_boundary_and_can_read_any_topic() {
    for audit in [
        consumer("produces: [audits, theirs], principal: \"User:log\"")
            + "environments: { prod: { topics: { audits: { partitions: 2 } }, services: { log: { instances: 1 } } } }
access: { users: { log: { password: \"${LOG}\" } }, quotas: [{ user: log, consumer_byte_rate: 1MiB }] }",
        consumer("external: true"),
        grant("read: [audits, \"aud*\"], group: \"analytics-*\""),
        acl("deny: all, topic: audits"),
        acl("allow: write, transactional_id: \"analytics-*\""),
        format!(
            "{OWN}policies: {{ p: {{ reason: Mine., topics: {{ matching: audits, partitions: {{ max: 9 }} }} }} }}"
        ),
    ] {
        assert_eq!(messages(STRICT, &audit, &[]), [""; 0], "{audit}");
    }
}

#[test]
fn a_connector_crosses_boundaries_as_a_service_does() {
    let connector = |keys: &str| format!("{OWN}connectors: {{ copy: {{ class: C, {keys} }} }}\n");
    assert_eq!(messages(STRICT, &connector("reads: [payments]"), &[]), [""; 0]);
    for (keys, expected) in [
        ("writes: [payments]", "lets connector `copy` write to topic `payments`"),
        ("reads: [payments], principal: \"User:x\"", "lets the principal of connector `copy` read topic `payments`"),
        ("reads: [audits], principal: \"User:shop-ledger\"", "runs connector `copy` as principal `User:shop-ledger`"),
    ] {
        let found = messages("", &connector(keys), &[]);
        assert!(matches!(&found[..], [one] if one.contains(expected)), "{keys}: {found:?}");
    }
    let theirs = "connectors: { copy: { class: C, reads: [payments] } }\n";
    for (audit, expected) in [
        ("environments: { prod: { connectors: { copy: { tasks: 2 } } } }".to_owned(), "overrides connector `copy`"),
        (consumer("principal: \"User:shop-connect\""), "`User:shop-connect` of the Connect workers"),
    ] {
        let found = messages(theirs, &audit, &[]);
        assert!(matches!(&found[..], [one] if one.contains(expected)), "{audit}: {found:?}");
    }
}

#[test]
fn a_user_and_a_service_of_different_files_with_one_principal_are_both_reported() {
    let found = messages("", &consumer("principal: \"User:auditor\""), &[]);
    let is_both =
        |service: &str, user: &str| service.contains("as user `auditor`") && user.contains("sets the password");
    assert!(matches!(&found[..], [service, user] if is_both(service, user)), "{found:?}");
}

#[test]
fn a_file_does_not_control_the_ownership_records_by_declaring_them() {
    let declared = "topics: { __topology_claims: { key: string, value: string } }\n";
    for access in [
        "access: { grants: [{ principal: \"User:x\", write: [__topology_claims] }] }",
        "producers: { forge: { topics: [__topology_claims] } }",
    ] {
        let found = messages("", &format!("{declared}{access}"), &[]);
        assert!(matches!(&found[..], [one] if one.contains("`__topology_claims`")), "{found:?}");
    }
}

#[test]
fn a_delegation_covers_only_its_files_names_and_environments() {
    for (keys, is_covered) in [
        ("to: teams/audit/team.yaml, topics: [payments]", true),
        ("to: [\"teams/**\"], topics: [\"pay*\"], environments: [prod]", true),
        ("to: ./teams/audit/team.yaml, declared_in: teams/billing/team.yaml", true),
        ("to: teams/audit/team.yaml, declared_in: topology.yaml", false),
        ("to: teams/audit/team.yaml, topics: [pay, invoices]", false),
        ("to: teams/audit/team.yaml, services: [\"*\"]", false),
        ("to: teams/audit/team.yaml, environments: [local]", false),
        ("to: teams/billing/team.yaml", false),
    ] {
        let found = messages(&format!("delegations: [{{ may: [override], {keys} }}]"), OVERRIDE, &[]);
        assert_eq!(found.is_empty(), is_covered, "{keys}");
    }
    let root = "delegations: [{ to: teams/audit/team.yaml, may: grant, topics: [payments, \"*x\"] }]";
    assert!(!load(root, "{}", &[]).is_whole());
    let wide = messages(&root.replace(", \"*x\"", ", invoices, bills"), &acl("allow: read, topic: \"*\""), &[]);
    assert!(matches!(&wide[..], [only] if only.contains("every topic")), "{wide:?}");
}

#[test]
fn a_team_cannot_widen_its_own_boundary() {
    let own_policy = "policies:
  mine: { reason: Mine., boundaries: true, severity: warning, exemptions: [{ topic: payments, reason: Mine. }] }";
    for escape in [
        "allow: { include::boundary: mine }",
        "include: [../billing/team.yaml]",
        own_policy,
        &own_policy.replace("payments", "invoices"),
    ] {
        assert_eq!(severities("", &format!("{OVERRIDE}{escape}")), [Severity::Warning], "{escape}");
        assert_eq!(severities(STRICT, &format!("{OVERRIDE}{escape}")), [Severity::Error], "{escape}");
    }
    assert!(!load("", "delegations: [{ to: teams/audit/team.yaml, may: override }]", &[]).is_whole());
}

#[test]
fn the_root_can_allow_the_warning_and_a_policy_can_exempt_a_topic_or_an_environment() {
    let allowing = |policy: &str| {
        let root = ROOT.replace("allow: {", "allow: { include::boundary: migrating,") + policy;
        let files = [("teams/audit/team.yaml", OVERRIDE), ("teams/billing/team.yaml", BILLING)];
        crossings(&test_project(&root, &files)).len()
    };
    assert_eq!((allowing(""), allowing(STRICT)), (0, 1));
    let with = |keys: &str| severities(&STRICT.replace("true", &format!("true, {keys}")), OVERRIDE);
    assert_eq!(with("exemptions: [{ topic: payments, reason: Moving. }]"), []);
    assert_eq!(with("environments: [local]"), [Severity::Warning]);
    assert_eq!(with("environments: [prod]"), [Severity::Error]);
}

#[test]
fn a_file_controls_the_files_that_only_it_includes() {
    let more = ("teams/billing/more.yaml", "topics: { refunds: { value: string } }");
    let overriding = "environments: { prod: { topics: { refunds: { partitions: 2 } } } }\n";
    let billing = format!("include: more.yaml\n{overriding}");
    let taking = "include: ../billing/more.yaml\n";
    assert_eq!(messages("", taking, &[more, ("teams/billing/team.yaml", &billing)]), [""; 0]);
    let found =
        messages("", &format!("{taking}{overriding}"), &[more, ("teams/billing/team.yaml", "include: more.yaml")]);
    assert_eq!(found.len(), 1, "{found:?}");
    let shared = [("shared.yaml", more.1), ("teams/billing/team.yaml", "include: ../../shared.yaml")];
    assert_eq!(messages("", &format!("include: ../../shared.yaml\n{overriding}"), &shared).len(), 1);
    let below = ("teams/audit/more.yaml", "environments: { prod: { topics: { audits: { partitions: 2 } } } }");
    assert_eq!(messages("", &format!("include: more.yaml\n{OWN}"), &[below]).len(), 1);
}

#[test]
fn a_file_without_declarations_can_set_policies_and_define_environments_but_not_defaults() {
    let count = |platform: &str| {
        let files = [("platform.yaml", platform), ("billing.yaml", BILLING)];
        crossings(&test_project("include: [platform.yaml, billing.yaml]", &files)).len()
    };
    assert_eq!(count("policies: { p: { reason: All., topics: { partitions: { max: 9 } } } }"), 0);
    assert_eq!(count("environments: { prod: { cluster: {} } }"), 0);
    assert_eq!(count("environments: { prod: { cluster: {}, defaults: { topics: { retention: 1h } } } }"), 1);
    assert_eq!(count("environments: { prod: { cluster: {}, prefix: prod. } }"), 1);
    assert_eq!(count("environments: { prod: { cluster: {}, kubernetes: { priority_class: low } } }"), 1);
}

#[test]
fn a_shared_subject_keeps_the_settings_of_its_owner() {
    let team = |name: &str, schema: &str, topic: &str| {
        format!(
            "schemas: {{ {name}: {{ file: ../billing/note.json, {schema} }} }}
topics: {{ {name}: {{ value: {name}, subject_name_strategy: record, {topic} }} }}"
        )
    };
    let billing = team("notes", "compatibility: full", "");
    let more = [("teams/billing/team.yaml", &*billing), ("teams/billing/note.json", NOTE)];
    assert_eq!(messages("", &team("memos", "compatibility: full", ""), &more), [""; 0]);
    let found = messages("", &team("memos", "compatibility: none", ""), &more);
    assert!(
        found[0].starts_with("`teams/audit/team.yaml` has other registry settings for subject `Note`"),
        "{found:?}"
    );
    let found = messages("", &team("memos", "", "external: true"), &more);
    assert!(matches!(&found[..], [only] if only.contains("declares as external subject `Note`")), "{found:?}");
}

#[test]
fn a_team_cannot_allow_the_findings_of_another() {
    let codes = |audit: &str, billing: &str| -> Vec<&str> {
        let vague = r#"{"title": "Click", "type": "object", "properties": {"at": {"type": ["string", "integer"]}}}"#;
        let more = [("teams/billing/team.yaml", billing), ("teams/billing/click.json", vague)];
        crate::check::check(&load("", audit, &more)).iter().map(|finding| finding.code).collect()
    };
    let wide = "topics: { wide: { value: string, partitions: 5000 } }";
    let taking = "include: ../billing/team.yaml\nallow: { topic::too-many-partitions: mine }";
    assert!(codes(taking, wide).contains(&"topic::too-many-partitions"));
    let clicks = "schemas: { click: click.json }\ntopics: { clicks: { value: click } }\nproducers: { web: { topics: [clicks] } }\n";
    let allow = "allow: { schema::any-json: mine }";
    let naming = format!("schemas: {{ mine: ../billing/click.json }}\n{allow}");
    assert!(codes(&naming, clicks).contains(&"schema::any-json"));
    assert!(!codes(&naming, &format!("{clicks}{allow}")).contains(&"schema::any-json"));
}

#[test]
fn names_the_file_and_the_boundary_of_each_crossing() {
    let findings = |root: &str, audit: &str| {
        let loaded = load(root, audit, &[]);
        let mut found = crate::check::check(&loaded);
        found.retain(|finding| !finding.message.contains("`topic::"));
        render(&loaded.sources, &found)
    };
    insta::assert_snapshot!(chapters([
        ("warning", findings("", &format!("{OVERRIDE}allow: {{ include::boundary: mine }}"))),
        ("policy", findings(STRICT, OVERRIDE)),
        ("delegation", findings("delegations: [{ to: teams/adit/team.yaml, may: [overide] }, { may: write }]", "{}")),
    ]));
}

#[test]
fn the_prefixed_names_of_another_file_are_beyond_the_boundary() {
    let root = r"include: [teams/*/team.yaml]
environments:
  dev: { cluster: { provider: external, bootstrap_servers: kafka:9092 }, prefix: dev. }
  qa: { cluster: { provider: external, bootstrap_servers: kafka:9092 }, prefix: qa. }
  eu: { cluster: { provider: external, bootstrap_servers: kafka:9092 }, prefix: qa.eu. }
  prod: { cluster: { provider: external, bootstrap_servers: kafka:9092 } }
access: {}";
    let count = |audit: &str| {
        crossings(&test_project(root, &[("teams/audit/team.yaml", audit), ("teams/billing/team.yaml", BILLING)])).len()
    };
    let external = "topics: { qa.payments: { value: string, external: true, environments: [prod] } }\n";
    let service =
        |kind: &str| format!("{external}{kind}: {{ own: {{ topics: [qa.payments], environments: [prod] }} }}");
    for audit in [
        "topics: { qa.payments: { value: string, retention: 1h, environments: [dev] } }
environments: { dev: { topics: { qa.payments: { prefixed: false } } } }"
            .to_owned(),
        "topics: { copy: { value: bytes, was: qa.shop-mailer-dead-letters } }".to_owned(),
        service("producers"),
        service("consumers").replace("own: {", "own: { external: true, principal: \"User:x\","),
        "topics: { eu.payments: { value: string } }".to_owned(),
        grant("read: [audits], group: qa.shop-mailer"),
        consumer("group: qa.shop-mailer"),
        "environments: { dev: { topics: { payments: { prefixed: false } } } }".to_owned(),
        "environments: { dev: { services: { mailer: { kubernetes: { priority_class: low } } } } }".to_owned(),
    ] {
        assert_eq!(count(&audit), 1, "{audit}");
    }
    for audit in [service("consumers"), grant("read: [audits], group: qa.analytics")] {
        assert_eq!(count(&audit), 0, "{audit}");
    }
}

#[test]
fn a_service_writes_only_in_its_environments() {
    let root = "delegations: [{ to: teams/audit/team.yaml, may: [write], environments: [local] }]";
    let count = |environments: &str| {
        let audit = format!("producers: {{ load: {{ topics: [payments], environments: [{environments}] }} }}");
        messages(root, &audit, &[]).len()
    };
    assert_eq!(["local", "prod", "local, prod"].map(count), [0, 1, 1]);
}
