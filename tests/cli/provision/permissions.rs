//! `plan`, `apply` and `drift` with limited ACLs, and the risks of changing ACLs, on the embedded cluster.

use broker::{Cluster, Listener, Protocol};
use provision::Plan;
use topology_tests::binary::assert_contains;
use topology_tests::scenarios::permissions::{self, Listeners, Manifest, USERS, acls};
use topology_tests::{binary, project};

use super::apply_unchanged;

const OPEN: &[(&str, &str)] = &[("allow.everyone.if.no.acl.found", "true")];

fn on_cluster(settings: &[(&str, &str)], scenario: impl FnOnce(Listeners<'_>)) {
    let builder = Cluster::builder()
        .brokers(1)
        .listener(Listener::new(Protocol::Plaintext))
        .listener(Listener::new(Protocol::SaslPlaintext))
        .config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")
        .config("super.users", "User:ANONYMOUS");
    let builder = settings.iter().fold(builder, |builder, (key, value)| builder.config(key, value));
    let builder = USERS.iter().fold(builder, |builder, user| builder.user(user, &format!("{user}-secret")));
    let cluster = builder.start().expect("a cluster starts");
    scenario(Listeners { admin: &cluster.bootstrap_servers(), sasl: &cluster.bootstrap_servers_of("SASL_PLAINTEXT") });
}

fn planned(manifest: &Manifest<'_>) -> Plan {
    Plan::from_json(&manifest.run("admin", "plan --format json").expect_code(0).stdout).expect("a valid plan")
}

#[test]
fn the_documented_acls_suffice() {
    on_cluster(&[], permissions::the_documented_acls_suffice);
}

#[test]
fn unreadable_resources_are_not_reported_as_unchanged() {
    on_cluster(&[], permissions::unreadable_resources_are_not_reported_as_unchanged);
}

#[test]
fn a_principal_does_not_lock_itself_out() {
    on_cluster(&[], permissions::a_principal_does_not_lock_itself_out);
}

#[test]
fn the_first_acl_closes_a_resource() {
    on_cluster(OPEN, permissions::the_first_acl_closes_a_resource);
}

#[test]
fn the_brokers_validate_the_plan() {
    on_cluster(&[], permissions::the_brokers_validate_the_plan);
}

#[test]
fn only_acls_that_the_manifest_created_are_deleted() {
    on_cluster(&[], |listeners| {
        let [group, orders, notes] = ["group: \"*\"", "topic: orders", "topic: notes"]
            .map(|on| format!("principal: \"User:bi\", allow: read, {on}"));
        let operator = Manifest::new("operator", listeners, &acls(&[&group]));
        // Creates the ACL without an ownership record, as another tool would.
        let mut plan = planned(&operator);
        plan.claims.clear();
        assert!(apply_unchanged(&plan, listeners.admin).is_complete());
        let shop = Manifest::new("shop", listeners, &acls(&[&orders, &notes]));
        shop.expect("admin", "apply --yes", 0, &[]);
        shop.declare(&acls(&[&orders]));
        let expected =
            ["- User:bi may read topic notes", "keeps these ACLs:\n    User:bi may read group *", "1 of 1 steps"];
        shop.expect("admin", "apply --yes --delete", 0, &expected);
        shop.expect("admin", "destroy --yes", 0, &["1 of 1 steps done"]);
        operator.expect("admin", "plan --detailed-exitcode", 0, &["No changes"]);
    });
}

#[test]
fn an_acl_is_not_created_if_it_has_become_the_first_since_the_review() {
    on_cluster(OPEN, |listeners| {
        let read = |user: &str| acls(&[&format!("principal: \"User:{user}\", allow: read, topic: orders")]);
        let other = Manifest::new("other", listeners, &read("audit"));
        other.expect("admin", "apply --yes", 0, &[]);
        let shop = Manifest::new("shop", listeners, &read("bi"));
        shop.expect("admin", "plan --output reviewed.json", 0, &["1 to add"]);
        let plan = planned(&shop);
        other.expect("admin", "destroy --yes", 0, &[]);
        shop.expect("admin", "apply reviewed.json", 1, &["stale"]);

        let output = apply_unchanged(&plan, listeners.admin).to_text(false);
        assert!(output.contains("the risk is greater") && output.contains("first ACL on topic `orders`"), "{output}");
        shop.expect("admin", "plan", 0, &["1 to add", "first ACL"]);
    });
}

#[test]
fn a_read_only_plan_reports_that_it_could_not_check_state() {
    on_cluster(&[], |listeners| {
        let flow = "{ words: { source: words }, once: { from: words, dedupe: 1h }, out: { from: once, sink: fresh } }";
        let feed = "{ raw: { source: raw }, out: { from: raw, sink: words } }";
        let sections = format!(
            "topics: {{ words: &text {{ key: string, value: string }}, fresh: *text, raw: *text }}\n\
             processors: {{ sift: {{ flow: {flow} }}, feed: {{ flow: {feed} }} }}\n{}",
            acls(&[
                "principal: \"User:alice\", allow: [describe, describe_configs], topic: \"*\"",
                "principal: \"User:alice\", allow: describe, group: \"*\"",
            ])
        );
        let shop = Manifest::new("shop", listeners, &sections);
        shop.expect("admin", "apply --yes", 0, &[]);
        shop.expect("admin", "topic produce shop-sift-once-changelog --key a b", 0, &[]);
        let skipped = ["needs Read on these topics: shop-sift-once-changelog"];
        shop.expect("alice", "plan", 0, &skipped);
        // Once the store is in use, neither this principal nor the service could check a new path with records to it.
        shop.expect("admin", "offsets reset sift --to earliest", 0, &[]);
        shop.expect("alice", "plan", 0, &skipped);
        for topic in ["raw", "words"] {
            shop.expect("admin", &format!("topic produce {topic} --key a b"), 0, &[]);
        }
        shop.expect("alice", "plan", 1, &["topology offsets reset feed --topic raw"]);
        shop.expect("admin", "offsets reset feed --topic raw --to earliest", 0, &[]);
        shop.expect("alice", "plan", 0, &skipped);
    });
}

fn lint_on(profile: &str, login: &str, sections: &str) -> String {
    let cluster = format!("{{ provider: external, bootstrap_servers: [b1.example.com:9092]{login} }}");
    let text = format!(
        "topology: shop\nversion: 1\nenvironments: {{ prod: {{ profile: {profile}, cluster: {cluster} }} }}\n{sections}"
    );
    let folder = project::manifest(&text);
    binary::run(folder.path(), &["lint", "--format", "json"]).expect_code(0).stdout
}

#[test]
fn lint_reports_features_that_confluent_cloud_rejects() {
    let login = |mechanism: &str| {
        format!(
            ", security: {{ protocol: sasl_ssl, mechanism: {mechanism}, username: key, password: \"${{SECRET}}\" }}"
        )
    };
    let sections = |bytes: u32, principal: &str, users: &str| {
        format!(
            "topics: {{ orders: {{ value: string, config: {{ max.message.bytes: {bytes} }} }} }}\n\
             producers: {{ web: {{ topics: [orders], principal: \"{principal}\" }} }}\naccess: {{ {users} }}\n"
        )
    };
    let users = "users: { bi: { password: \"${BI}\" } }";
    let refused = lint_on("confluent-cloud", &login("scram-sha-512"), &sections(30_000_000, "User:web", users));
    assert_contains(&refused, &["platform::setting", "platform::login", "platform::user", "platform::principal"]);
    let accepted = lint_on("confluent-cloud", &login("plain"), &sections(8_388_608, "User:sa-3n7q5d", ""));
    assert!(!accepted.contains("platform::"), "{accepted}");
}

#[test]
fn lint_checks_internal_topics_against_the_platform() {
    let sections = "topics: { words: { key: string, value: string }, fresh: { key: string, value: string } }\n\
        processors: { sift: { flow: { words: { source: words }, once: { from: words, dedupe: 1h }, out: { from: once, sink: fresh } } } }\n";
    let found = lint_on("msk-serverless", "", sections);
    assert!(found.contains("internal topics of processor `sift` need `message.timestamp.after.max.ms`"), "{found}");
    assert!(!lint_on("confluent-cloud", "", sections).contains("platform::"));
}

#[test]
fn teams_share_a_cluster() {
    on_cluster(&[], topology_tests::scenarios::teams::teams_share_a_cluster);
}
