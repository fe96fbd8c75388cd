//! A platform team imports a large cluster, and then takes its daily requests through the generated workflow.
//!
//! `cluster` builds the estate with plain clients, and `repository` runs the jobs of the workflow.

mod cluster;
mod repository;

use broker::{Cluster, Listener, Protocol};
use rdkafka::admin::ResourceSpecifier;
use serde_json::json;
use topology_tests::binary::assert_contains;
use topology_tests::kafka::Kafka;
use topology_tests::registry::Registry;
use topology_tests::scenarios::permissions::{Listeners, USERS};
use topology_tests::scenarios::risks::Operator;

use self::cluster::{EVENT, expect_access};
use self::repository::Repository;

const ALICE: &str = "    - { principal: \"User:alice\", read: [team-0.events-0], group: alice }\n";
const BOB: &str = "    - { principal: \"User:bob\", allow: read, topic: \"team-1.*\" }\n";
const QUOTA: &str = "  quotas:\n    - { user: alice, consumer_byte_rate: 1MiB }\n";
const NOTE: &str = r#"{ "name": "note", "type": "string", "default": "" },"#;
const SCHEMA: &str = "schemas/event0.avsc";

#[test]
fn twenty_requests() {
    let builder = Cluster::builder()
        .brokers(1)
        .listener(Listener::new(Protocol::Plaintext))
        .listener(Listener::new(Protocol::SaslPlaintext))
        .config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")
        .config("super.users", "User:ANONYMOUS");
    let builder = USERS.iter().fold(builder, |builder, user| builder.user(user, &format!("{user}-secret")));
    let cluster = builder.start().expect("a cluster starts");
    let (admin, sasl) = (cluster.bootstrap_servers(), cluster.bootstrap_servers_of("SASL_PLAINTEXT"));
    requests(Listeners { admin: &admin, sasl: &sasl }, 2);
}

/// Each team has 16 topics and subjects, and 74 ACLs.
fn requests(listeners: Listeners<'_>, teams: usize) {
    let registry = Registry::start(listeners.admin);
    cluster::seed(listeners.admin, &registry, teams);
    let mut repository = Repository::import(listeners.admin, &registry.url, teams == 2);
    let longest = repository.read("topology.yaml").lines().map(str::len).max();
    assert!(longest <= Some(120), "{longest:?}");
    let lint = repository.run(&["lint"]).expect_code(0).transcript();
    assert!(lint.lines().count() <= 40, "{lint}");
    assert_contains(&repository.apply(0), &["No changes"]);
    access(&mut repository, listeners);
    topics(&mut repository, listeners);
    schemas(&mut repository, &registry);
    problems(&mut repository, listeners);
    assert_eq!(repository.merged, 20);
    repository.run(&["plan", "--detailed-exitcode"]).expect_code(0);
}

fn access(repository: &mut Repository, listeners: Listeners<'_>) {
    let events = "team-0.events-0";
    expect_access(listeners, "alice", events, false);
    repository.edit("  grants:\n", &format!("  grants:\n{ALICE}"));
    repository.merge("grant", 0);
    expect_access(listeners, "alice", events, true);
    repository.edit("  acls:\n", &format!("  acls:\n{BOB}"));
    repository.merge("acl", 0);
    expect_access(listeners, "bob", "team-1.events-0", true);
    repository.edit("access:\n", &format!("access:\n{QUOTA}"));
    repository.merge("quota", 0);
    repository.edit("1MiB", "2MiB");
    repository.merge("larger quota", 0);
    repository.edit(ALICE, "");
    repository.merge("revoked grant", 0);
    expect_access(listeners, "alice", events, false);
    repository.edit(BOB, "");
    repository.merge("revoked acl", 0);
    expect_access(listeners, "bob", "team-1.events-0", false);
    repository.edit(&QUOTA.replace("1MiB", "2MiB"), "");
    assert_contains(&repository.merge("revoked quota", 0), &["- quota of user alice"]);

    // This grant is older than the manifest, and was never adopted.
    expect_access(listeners, "bob", events, true);
    repository.edit("    - { principal: \"User:bob\", read: [team-0.events-0] }\n", "");
    repository.merge("revoked imported grant", 0);
    expect_access(listeners, "bob", events, false);
}

fn topics(repository: &mut Repository, listeners: Listeners<'_>) {
    repository.edit("\ntopics:\n", "\ntopics:\n  invoices: { key: string, value: event1, retention: 3d }\n");
    repository.merge("new topic", 0);
    repository.edit("retention: 3d", "retention: 4d");
    repository.merge("longer retention", 0);
    Operator(listeners.admin).set(ResourceSpecifier::Topic("invoices"), "retention.ms", "1000000");
    repository.edit("  invoices:", "  clicks: { value: string, partitions: 1 }\n  invoices:");
    let applied = repository.merge("merge after a manual change", 0);
    assert_eq!(applied.matches("This reverts a manual change: `retention.ms` was changed").count(), 1, "{applied}");
    repository.edit("value: string, partitions: 1", "value: string, partitions: 3");
    assert!(!repository.merge("more partitions", 0).contains("key"));
    repository.edit("  clicks: { value: string, partitions: 3 }\n", "");
    assert_contains(&repository.merge("removed topic", 0), &["1 resource is no longer declared"]);
    repository.run(&["apply", "--delete", "--yes"]).expect_code(0);
}

fn schemas(repository: &mut Repository, registry: &Registry) {
    let versions = |topic: usize| registry.get(&format!("/subjects/team-0.events-{topic}-value/versions"));
    let original = repository.read(SCHEMA);
    let extended = original.replacen("\"fields\": [", &format!("\"fields\": [{NOTE}"), 1);
    repository.write(SCHEMA, &extended);
    repository.merge("new field", 0);
    assert_eq!(versions(0), json!([1, 2]));
    let foreign = EVENT.replace("NAME", "Event0").replace('[', r#"[{"name":"other","type":"int","default":0},"#);
    registry.register("team-0.events-1-value", &foreign);
    repository.write(SCHEMA, &original);
    assert_contains(&repository.merge("reverted field", 0), &["the newer version 3 stays registered"]);
    assert_eq!([versions(0), versions(1)], [json!([1]), json!([1, 3])]);
    repository.write(SCHEMA, &extended);
    repository.merge("field again", 0);
    assert_eq!(versions(0), json!([1, 3]));
}

fn problems(repository: &mut Repository, listeners: Listeners<'_>) {
    // An operator adds partitions by hand, so the declared count can no longer be applied.
    cluster::add_partitions(listeners.admin, "invoices", 5);
    repository.edit("  grants:\n", &format!("  grants:\n{ALICE}"));
    repository.edit("retention: 4d", "retention: 5d");
    let applied = repository.merge("grant beside a problem", 1);
    assert_contains(
        &applied,
        &["Left out", "~ topic invoices, retention.ms", "only partly applied, with 1 step left out"],
    );
    expect_access(listeners, "alice", "team-0.events-0", true);
    repository.edit(ALICE, "");
    repository.merge("revocation beside a problem", 1);
    expect_access(listeners, "alice", "team-0.events-0", false);
    repository.edit("retention: 5d", "retention: 5d, partitions: 5");
    assert_contains(&repository.merge("solved problem", 0), &["1 of 1 steps done"]);
    repository.edit("retention: 5d", "retension: 6d");
    let lint = repository.run(&["lint"]).expect_code(1).transcript();
    assert_contains(&lint.lines().rev().take(15).collect::<String>(), &["did you mean `retention`?"]);
    repository.edit("retension: 6d", "retention: 6d");
    repository.merge("corrected key", 0);
}

#[cfg(test)]
mod kafka {
    use super::*;

    #[test]
    fn twenty_requests_on_apache_kafka() {
        let kafka = Kafka::single(&[("allow.everyone.if.no.acl.found", "false")]);
        requests(Listeners { admin: &kafka.addresses()[0], sasl: &kafka.sasl_addresses()[0] }, 12);
    }
}
