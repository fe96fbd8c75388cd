//! Tests manifests that span several files, with environments and policies.

use std::fs;

use serde_json::json;
use topology_tests::{binary, project};

use crate::folder::{commit_all, write};
use crate::transcript;

const ROOT: &str = r#"topology: shop
version: 1
include: [teams/*/team.yaml]
environments:
  local: { cluster: { provider: embedded } }
  prod:
    cluster: { provider: external, bootstrap_servers: "${KAFKA_BROKERS}" }
    registry: { url: "${REGISTRY_URL}" }
    defaults: { topics: { config: { min.insync.replicas: 2 } } }
    services: { counter: { instances: 6, settings: { token: hunter2 } } }
defaults: { topics: { partitions: 3 } }
"#;

const SALES: &str = "schemas: { order: order.avsc }
topics:
  orders: { key: string, value: order, retention: 1d }
  counts: { key: string, value: long, cleanup: compact }
environments:
  prod: { topics: { orders: { partitions: 48, retention: 30d } } }
producers: { checkout: { topics: [orders], external: true } }
consumers: { board: { topics: [counts], external: true } }
processors:
  counter:
    settings: { token: { type: secret } }
    flow:
      orders: { source: orders }
      counted: { from: orders, aggregate: count(), into: long }
      out: { from: counted, sink: counts }
";

const ORDER: &str = r#"{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "string"}]}"#;

fn company() -> tempfile::TempDir {
    let folder = project::manifest(ROOT);
    write(folder.path(), "teams/sales/team.yaml", SALES);
    write(folder.path(), "teams/sales/order.avsc", ORDER);
    folder
}

#[test]
fn resolved_values_name_their_origin_and_hide_secrets() {
    let folder = company();
    let yaml = transcript(folder.path(), &["lint", "--emit", "resolved", "--env", "prod"]);
    assert!(!yaml.contains("hunter2"));
    insta::assert_snapshot!(yaml);
    let local = binary::run(folder.path(), &["lint", "--emit", "resolved", "--format", "json"]).expect_code(0).json();
    let partitions = json!({ "key": "partitions", "value": 3, "layer": "defaults", "location": "topology.yaml:11" });
    assert_eq!(local["topics"][0]["values"][0], partitions);
}

#[test]
fn against_compares_across_files_and_environments() {
    let folder = company();
    let root = folder.path();
    write(root, "topology.yaml", &ROOT.replace("hunter2", "\"${TOKEN}\""));
    commit_all(root);
    fs::rename(root.join("teams/sales"), root.join("teams/orders")).expect("the directory is writable");
    let against = || binary::run(root, &["lint", "--against", "HEAD"]);
    assert_eq!(against().expect_code(0).stderr.trim(), "no findings", "moving a file changes nothing");

    write(root, "teams/orders/order.avsc", &ORDER.replace("string", "long"));
    write(root, "teams/orders/team.yaml", &SALES.replace("48", "96"));
    let output = against().expect_code(1).stderr.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(output.contains("HEAD:teams/sales/order.avsc"), "{output}");
    assert!(output.contains("teams/orders/team.yaml:6") && output.contains("`prod`"), "{output}");
}

#[test]
fn findings_name_files_from_the_working_directory() {
    let folder = company();
    write(folder.path(), "teams/risk/team.yaml", "topics: { orders: { value: string } }\n");
    std::os::unix::fs::symlink("..", folder.path().join("teams/loop")).expect("the directory is writable");
    let args = ["lint", "--format", "github", "--manifest", "../topology.yaml"];
    let output = binary::run(&folder.path().join("teams"), &args).expect_code(1).stdout;
    assert!(output.contains("file=../teams/sales/team.yaml,line=3") && output.contains("declared twice"), "{output}");
    write(folder.path(), "teams/sales/order.avsc", &ORDER.replace("string", "strnig"));
    let output = binary::run(&folder.path().join("teams"), &args).expect_code(1).stdout;
    assert!(output.contains("file=../teams/sales/order.avsc,line=1"), "{output}");
    let output = binary::run_with(&folder.path().join("teams"), &args, &[("GITHUB_WORKSPACE", "..")]).stdout;
    assert!(output.contains("file=teams/sales/order.avsc,line=1"), "{output}");
}

#[test]
fn against_finds_a_changed_primitive_format() {
    let folder = project::manifest("topology: shop\nversion: 1\ntopics: { notes: { key: string, value: string } }\n");
    commit_all(folder.path());
    project::edit(&folder.path().join("topology.yaml"), "key: string, value: string", "key: long, value: bytes");
    let output = binary::run(folder.path(), &["lint", "--against", "HEAD"]).expect_code(1).transcript();
    assert!(output.contains("the key format of topic `notes`") && !output.contains("the value format"), "{output}");
    project::edit(
        &folder.path().join("topology.yaml"),
        "bytes",
        "bytes, allow: { topic::format-changed: it is empty }",
    );
    binary::run(folder.path(), &["lint", "--against", "HEAD"]).expect_code(0);
}

#[test]
fn an_expired_exemption_stops_deployments_but_not_other_commands() {
    let folder = company();
    let policy = "policies:
  owners:
    reason: On-call needs a contact.
    topics: { matching: orders, require: [owner] }
    exemptions: [{ topic: orders, reason: The team is being formed., until: 2020-01-01 }]\n";
    write(folder.path(), "teams/platform/team.yaml", policy);
    for args in [&["lint"][..], &["plan"], &["apply", "--yes"], &["export", "kubernetes"]] {
        let output = binary::run(folder.path(), args).expect_code(1).stderr;
        assert!(output.contains("On-call needs a contact.") && output.contains("2020-01-01"), "{output}");
    }
    binary::run(folder.path(), &["graph"]).expect_code(0);
}

#[test]
fn against_follows_links_submodules_and_a_renamed_environment() {
    for is_submodule in [false, true] {
        let folder = company();
        let root = folder.path();
        if is_submodule {
            commit_all(&root.join("teams/sales"));
        } else {
            fs::rename(root.join("teams/sales"), root.join("sales")).expect("the directory is writable");
            std::os::unix::fs::symlink("../sales", root.join("teams/sales")).expect("the directory is writable");
        }
        commit_all(root);
        write(root, "topology.yaml", &ROOT.replace("prod:", "production:"));
        write(root, "teams/sales/team.yaml", &SALES.replace("prod:", "production:").replace("48", "96"));
        write(root, "teams/sales/order.avsc", &ORDER.replace("string", "long"));
        let output = binary::run(root, &["lint", "--against", "HEAD"]).expect_code(1).stderr;
        assert!(output.contains("HEAD:teams/sales/order.avsc") && output.contains("`production`"), "{output}");
    }
}

#[test]
fn up_creates_stand_ins_for_external_topics_that_the_manifest_does_not_own() {
    let folder = project::manifest(
        "topology: shop\nversion: 1\nschemas: { order: order.avsc }
topics: { orders: { external: true, key: string, value: order, partitions: 5 } }
consumers: { board: { topics: [orders], external: true } }\n",
    );
    let root = folder.path();
    write(root, "order.avsc", ORDER);
    let up = binary::run(root, &["up", "--detach", "--wait", "--any-port", "--no-console"]);
    let produced = binary::run(root, &["topic", "produce", "orders", "--key", "a", r#"{"id": "a"}"#]);
    let destroy = binary::run(root, &["plan", "--destroy"]);
    binary::run(root, &["down"]).expect_code(0);
    assert!(up.expect_code(0).stderr.contains("stand-ins"));
    produced.expect_code(0);
    assert!(!destroy.expect_code(0).stdout.contains("- topic orders"));
}
