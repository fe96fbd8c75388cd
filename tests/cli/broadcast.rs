//! What `broadcast` and `unknown_types` of a consumer mean to the commands. The conformance suite runs such consumers.

use std::fs;
use std::path::Path;

use tempfile::TempDir;
use topology_tests::binary::{self, assert_contains};
use topology_tests::cluster::Cluster;
use topology_tests::project;

fn manifest(keys: &str) -> TempDir {
    project::manifest(&format!(
        "topology: shop
version: 2
environments: {{ prod: {{ cluster: {{ provider: external, bootstrap_servers: ['127.0.0.1:1'] }} }} }}
access: {{}}
topics:
  prices: {{ key: string, value: string, partitions: 2, traffic: {{ rate: 1000/s, size: 1kB }} }}
  copies: {{ value: string, external: true }}
producers: {{ web: {{ external: true, topics: [prices] }} }}
consumers:
  cache: {{ topics: [prices], instances: 5, {keys} }}
  audit: {{ external: true, topics: [copies] }}"
    ))
}

fn output(root: &Path, line: &str) -> String {
    binary::run(root, &line.split(' ').collect::<Vec<_>>()).expect_code(0).stdout
}

#[test]
fn lint_refuses_the_keys_that_need_a_group_or_a_named_type() {
    for (keys, problem) in [
        ("group: caches", "`group` of consumer `cache` cannot be used with `broadcast`"),
        ("assignor: range", "`assignor` of consumer"),
        ("downtime: 1d", "`downtime` of consumer"),
        ("guarantee: exactly_once", "`guarantee` of consumer"),
        ("produces: [copies]", "`produces` of consumer"),
        ("on_error: { retry_topics: [1m] }", "`retry_topics` of consumer"),
        ("on_error: { then: dead_letter }", "`then: dead_letter` of consumer"),
        ("unknown_types: ignore", "service::unnamed-types"),
        ("unknown_types: ignore, command: [sh]", "`unknown_types` of consumer `cache` cannot be used with `command`"),
    ] {
        let folder = manifest(&format!("broadcast: true, {keys}"));
        assert_contains(&binary::run(folder.path(), &["lint", "--format", "json"]).expect_code(1).stdout, &[problem]);
    }
}

#[test]
fn among_several_headers_only_a_type_header_makes_a_record_unknown() {
    for (second, expected) in [("ce_type", 0), ("origin", 1)] {
        let folder = project::manifest(&format!(
            "topology: shop\nversion: 2\nschemas: {{ sale: sale.json }}\n\
             topics: {{ sales: {{ value: sale, framing: none, headers: {{ revision: {{ sale: a }}, {second}: {{ sale: b }} }} }} }}\n\
             consumers: {{ log: {{ topics: [sales], unknown_types: ignore }} }}\n"
        ));
        crate::folder::write(folder.path(), "sale.json", r#"{"title": "Sale", "type": "object"}"#);
        let outcome = binary::run(folder.path(), &["generate"]).expect_code(expected);
        if expected == 0 {
            let code = std::fs::read_to_string(folder.path().join("generated/log/src/lib.rs")).expect("the crate");
            assert!(code.contains("\"ce_type\"") && !code.contains("\"revision\""), "{code}");
        } else {
            assert_contains(&outcome.stderr, &["service::unnamed-types"]);
        }
    }
}

#[test]
fn a_broadcast_consumer_has_no_group_in_lint_acls_exports_and_costs() {
    let [shared, broadcast] = ["broadcast: false", "broadcast: true, kubernetes: { autoscaling: true }"].map(manifest);
    let (shared, root) = (shared.path(), broadcast.path());
    assert_contains(&output(shared, "lint --format json"), &["service::idle-instances"]);
    assert!(!output(root, "lint --format json").contains("service::idle-instances"));
    let acls = output(root, "access why cache");
    assert!(acls.contains("describe group shop-cache") && !acls.contains("read group"), "{acls}");
    assert_contains(&output(root, "graph --format mermaid"), &["broadcast consumer, 5 instances"]);
    assert_ne!(output(root, "cost --format json"), output(shared, "cost --format json"));

    let export = binary::run(root, &["export", "kubernetes"]).expect_code(0);
    assert!(export.stdout.contains("replicas: 5") && !export.stdout.contains("ScaledObject"), "{}", export.stdout);
    assert_contains(&export.stderr, &["every instance of a broadcast consumer reads all records"]);
    output(root, "export grafana monitoring");
    let alerts = fs::read_to_string(root.join("monitoring/alerts.yaml")).expect("the export has alerts");
    assert!(alerts.contains(r#"topology_consumer_lag_seconds{topic=~"prices"}"#) && !alerts.contains("shop-cache"));
}

#[test]
fn commands_say_that_a_broadcast_consumer_has_no_offsets() {
    let folder = manifest("broadcast: true");
    let cluster = Cluster::in_memory(&folder.path().join("cluster"));
    let variables = [("TOPOLOGY_BOOTSTRAP_SERVERS", cluster.servers.as_str())];
    for line in ["offsets show cache", "offsets reset cache --to earliest", "replay cache --from 1h", "dlq list cache"]
    {
        let run = binary::run_with(folder.path(), &line.split(' ').collect::<Vec<_>>(), &variables).expect_code(2);
        assert_contains(&run.stderr, &["`cache` is a broadcast consumer, so it has no consumer group and no offsets"]);
    }
}
