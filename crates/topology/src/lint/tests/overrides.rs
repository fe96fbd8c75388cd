//! Tests of access, registry settings and limits that differ by environment, and of `replication_factor: -1`.

use crate::internal::compatibility::{Promise, against};
use crate::internal::ir::Topology;
use crate::internal::load::Loaded;
use crate::resolve::test_project;
use crate::testing::load_section;

const SHARED: &str = "cluster: { provider: external, bootstrap_servers: 'kafka:9092' }";
const TOPIC: &str = "topics: { a: { value: string } }\n";
const TESTER: &str = "principal: 'User:tester'";

/// A manifest with these keys in the environment `dev`, and a plain `prod`.
fn with_dev(keys: &str, rest: &str) -> String {
    format!("environments: {{ dev: {{ cluster: {{}}, {keys} }}, prod: {{ cluster: {{}} }} }}\n{rest}")
}

/// Asserts that each finding, apart from those about unused topics, has the next text in its message or help.
#[track_caller]
fn assert_findings(loaded: &Loaded, expected: &[&str]) {
    let mut found = crate::check::check(loaded);
    found.retain(|finding| !["topic::unused", "topic::no-consumer", "topic::no-producer"].contains(&finding.code));
    let found: Vec<String> = found.iter().map(|it| format!("{} {:?}", it.message, it.help)).collect();
    let matches = found.len() == expected.len() && found.iter().zip(expected).all(|(text, part)| text.contains(part));
    assert!(matches, "expected {expected:?}, found {found:#?}");
}

#[track_caller]
fn expect(text: &str, expected: &[&str]) {
    assert_findings(&load_section(text), expected);
}

#[test]
fn each_environment_resolves_to_its_own_access_and_registry_settings() {
    let mut loaded = load_section(
        "environments:
  dev:
    cluster: {}
    prefix: dev.
    schemas: { note: { compatibility: none } }
    access:
      acls: [{ principal: 'User:bi', deny: read, topic: a }]
      users: { bi: { password_file: dev.txt }, guest: { password: '${GUEST}' } }
      quotas: [{ user: bi, consumer_byte_rate: 1KiB }]
  prod: { cluster: {} }
schemas: { note: { file: titled.json, subject: note, compatibility: full, normalize: true, environments: [dev] } }
topics: { a: { value: note, replication_factor: -1 } }
access:
  grants: [{ principal: 'User:web', write: [a], environments: [prod] }]
  users: { bi: { password_file: prod.txt, iterations: 8192, revision: 2 } }
  quotas:
    - { user: bi, consumer_byte_rate: 2KiB, request_percentage: 1.5 }
    - { client_id: x, request_percentage: 1, environments: [dev] }
    - { client_id: x, request_percentage: 2, environments: [prod] }",
    );
    assert_findings(&loaded, &[]);
    let topology = loaded.topology.as_mut().unwrap();
    topology.select(Some("dev"));
    let yaml = topology.environments.iter().map(|it| topology.resolved(it, &loaded.sources).to_yaml());
    insta::assert_snapshot!(yaml.collect::<String>());
    assert_eq!(Vec::from_iter(topology.password_files()), ["dev.txt", "prod.txt"]);
}

#[test]
fn only_the_environments_with_access_manage_acls() {
    let text = with_dev("access: {}", &format!("{TOPIC}producers: {{ web: {{ topics: [a], {TESTER} }} }}"));
    expect(&text, &[]);
    let topology = load_section(&text).topology.unwrap();
    assert_eq!(["dev", "prod"].map(|name| topology.with_environment(Some(name)).access.is_some()), [true, false]);
}

#[test]
fn each_mistake_has_one_finding() {
    let grant = |keys: &str| format!("access: {{ grants: [{{ {TESTER}, {keys} }}] }}");
    expect(&with_dev("", &grant("group: g, environments: [prd]")), &["did you mean `prod`?"]);
    expect(&with_dev("", &grant("group: g, environments: []")), &["is an empty list"]);
    expect(&with_dev(&grant("group: g, environments: [prod]"), ""), &["move the entry to the top-level"]);
    expect(&with_dev(&grant("read: [rates]"), TOPIC), &["declare it with `external: true`"]);
    expect(&with_dev(&grant("read: [rates]"), "topics: { rates: { value: bytes, external: true } }"), &[]);
    expect(&with_dev("access: { users: { bi: { revision: 2 } } }", ""), &["user `bi` has no `password`"]);
    let quota = "user: bi, request_percentage: 1";
    let quotas = format!("access: {{ quotas: [{{ {quota} }}, {{ {quota}, environments: [prod] }}] }}");
    expect(&with_dev("", &quotas), &["user bi has two quotas"]);
    let note = |keys: &str| {
        format!("schemas: {{ note: {{ file: titled.json, {keys} }} }}\ntopics: {{ a: {{ value: note }} }}")
    };
    expect(&with_dev("schemas: { nota: { mode: readonly } }", &note("")), &["did you mean `note`?"]);
    expect(&with_dev("", &note("environments: [dev]")), &["needs `subject`"]);
    expect(&with_dev("schemas: { note: { mode: import } }", &note("compatibility: full")), &["is not enforced"]);
}

#[test]
fn environments_on_one_cluster_share_what_has_no_prefix() {
    let shared = |keys: &str, rest: &str| {
        format!("environments: {{ dev: {{ {SHARED}, {keys} }}, prod: {{ {SHARED} }} }}\n{TOPIC}{rest}")
    };
    let grant = format!("access: {{ grants: [{{ {TESTER}, write: [a], environments: [dev] }}] }}\n");
    let policy = "policies: { live: { reason: r, environments: [prod], acls: { principal: ['User:live'] } } }";
    expect(&shared("prefix: dev.", &format!("{grant}{policy}")), &[]);
    for keys in ["", "prefix: dev., topics: { a: { prefixed: false } }"] {
        expect(&shared(keys, &grant), &["also applies to topic `a` of `prod`"]);
    }
    let admin = format!("prefix: dev., access: {{ acls: [{{ {TESTER}, allow: alter, cluster: true }}] }}");
    expect(&shared(&admin, policy), &["violates policy `live`"]);
    let clients = |value: u32| {
        format!(
            "access: {{ users: {{ bi: {{ password_file: p{value} }} }}, quotas: [{{ user: bi, request_percentage: {value} }}] }}"
        )
    };
    let keys = format!("prefix: dev., {}", clients(1));
    expect(&shared(&keys, &clients(2)), &["differ in user `bi`", "differ in the quota of user bi"]);
    expect(&shared(&keys, &clients(1)), &[]);
}

#[test]
fn a_delegation_for_one_environment_covers_only_its_entries() {
    let root = with_dev(
        "",
        "include: team.yaml
delegations: [{ to: team.yaml, may: [grant, override], environments: [dev] }]
schemas: { note: note.json }
topics: { a: { value: note } }
access: { users: { bi: { password_file: p } }, quotas: [{ user: bi, request_percentage: 1 }] }",
    );
    let load = |team: &str| {
        test_project(&root, &[("team.yaml", team), ("note.json", r#"{"title": "Note", "type": "object"}"#)])
    };
    for (team, crossing) in [
        ("access: { grants: [{ principal: 'User:x', read: [a], environments: [ENV] }] }", "grants access to topic `a`"),
        (
            "environments: { ENV: { access: { acls: [{ principal: 'User:x', deny: all, topic: a }] } } }",
            "denies access",
        ),
        ("environments: { ENV: { access: { users: { bi: { password_file: q } } } } }", "overrides user `bi`"),
        ("environments: { ENV: { access: { quotas: [{ user: bi, request_percentage: 9 }] } } }", "overrides the quota"),
        ("environments: { ENV: { schemas: { note: { compatibility: none } } } }", "overrides schema `note`"),
    ] {
        assert_findings(&load(&team.replace("ENV", "dev")), &[]);
        assert_findings(&load(&team.replace("ENV", "prod")), &[crossing]);
    }
}

#[test]
fn comparisons_and_policies_use_the_compatibility_of_each_environment() {
    let text = |file: &str| {
        let rest =
            format!("schemas: {{ s: {{ file: {file}, compatibility: none }} }}\ntopics: {{ a: {{ value: s }} }}\n");
        with_dev("schemas: { s: { compatibility: full } }", &rest)
    };
    let [new, old] = ["titled.json", "schemas/order.avsc"].map(|file| load_section(&text(file)).topology.unwrap());
    let mut errors = against(&new, &old, Promise::default(), &mut |file| file);
    errors.retain(|finding| finding.code == crate::internal::compatibility::FORMAT_CHANGED);
    assert!(matches!(&errors[..], [only] if only.message.ends_with("in environment `dev`")), "{errors:?}");
    let policy = "policies: { safe: { reason: r, schemas: { compatibility: [full] } } }";
    expect(&(text("titled.json") + policy), &["violates policy `safe` in environment `prod`"]);
}

#[test]
fn the_record_limit_can_differ_unless_a_generated_service_relies_on_it() {
    for (service, expected) in [
        ("", &[][..]),
        ("producers: { web: { topics: [a], command: [web] } }", &[]),
        ("producers: { web: { topics: [a], environments: [prod] } }", &[]),
        ("consumers: { log: { topics: [a] } }", &[]),
        ("producers: { web: { topics: [a] } }", &["is overridden"]),
        ("consumers: { log: { topics: [a], on_error: { then: dead_letter } } }", &["is overridden"]),
    ] {
        expect(
            &with_dev("topics: { a: { config: { max.message.bytes: 2MiB } } }", &format!("{TOPIC}{service}")),
            expected,
        );
    }
}

#[test]
fn the_default_replication_factor_is_inherited_and_satisfies_no_bound() {
    let text = "environments:
  dev: { cluster: { brokers: 1 } }
  prod: { cluster: {}, topics: { b: { replication_factor: 3 } } }
defaults: { topics: { replication_factor: -1 } }
topics: { a: { value: string, external: true, partitions: 1 }, b: { value: string } }
consumers: { log: { topics: [a, b], on_error: { retry_topics: [1m] } } }
";
    expect(text, &[]);
    let topology = load_section(text).topology.unwrap();
    let count = |topology: &Topology| topology.topics_with_default_replicas().len();
    assert_eq!(count(&topology), 1 + topology.failure_topics(&topology.services[0]).len());
    assert_eq!(count(&topology.with_environment(Some("prod"))), 0);
    let bounded = "topics: { a: { value: string, replication_factor: -1 } }
policies: { safe: { reason: r, topics: { replication_factor: { min: 3 } } } }";
    expect(bounded, &["leaves `replication_factor` to the cluster"]);
}
