//! Exports of environments that share a cluster.

use std::fs;

use serde_json::Value;
use topology_tests::binary::run;
use topology_tests::project::manifest;

use super::deployments::find;
use super::upgrades::{edit, steps};
use super::{exported, kubernetes};

const SHARED: &str = r#"
topology: shop
version: 1
environments:
  dev:
    prefix: dev.
    cluster: &shared
      provider: external
      bootstrap_servers: "main-kafka-bootstrap.kafka.svc:9093"
      security: { protocol: sasl_ssl, mechanism: scram-sha-512, username: "${USER}", password: "${PASSWORD}" }
  staging: { prefix: staging-, cluster: *shared }
topics:
  orders: { key: string, value: string, partitions: 2 }
  traces: { value: string, environments: [dev] }
producers:
  web: { topics: [orders] }
consumers:
  billing: { topics: [orders] }
  viewer: { topics: [traces], environments: [dev] }
access: {}
"#;

#[test]
fn an_asyncapi_document_has_only_the_servers_with_its_channels() {
    let folder = manifest(SHARED);
    let text = exported(folder.path(), &["asyncapi", "--env", "staging", "--format", "json"]);
    let document: Value = serde_json::from_str(&text).expect("valid JSON");
    let names = |key: &str| document[key].as_object().expect("an object").keys().cloned().collect::<Vec<_>>();
    assert_eq!([names("servers"), names("channels")], [["staging"], ["staging-orders"]]);
    run(folder.path(), &["export", "asyncapi", "--env", "other"]).expect_code(2);
}

#[test]
fn a_ready_instance_of_another_environment_does_not_silence_an_alert() {
    let folder = manifest(SHARED);
    exported(folder.path(), &["grafana", "monitoring", "--env", "staging"]);
    let alerts = fs::read_to_string(folder.path().join("monitoring/alerts.yaml")).expect("part of the export");
    assert!(alerts.contains(r#"{topology="staging-shop", name="billing"}"#) && !alerts.contains("viewer"), "{alerts}");
}

#[test]
fn environments_with_prefixes_share_a_namespace() {
    let folder = manifest(SHARED);
    for environment in ["dev", "staging"] {
        let all = kubernetes(folder.path(), &["--env", environment, "--namespace", "shop", "--console"]);
        let system = format!("shop-{environment}");
        let selector = &find(&all, "Deployment", &format!("{system}-billing"))["spec"]["selector"];
        assert_eq!(selector["matchLabels"]["app.kubernetes.io/part-of"], system);
        for object in all.iter().filter(|object| object["metadata"]["namespace"] == "shop") {
            assert!(object["metadata"]["name"].as_str().is_some_and(|name| name.starts_with(&system)), "{object}");
        }
    }
    let export = |environment| run(folder.path(), &["export", "kubernetes", "--env", environment, "-o", "deploy"]);
    export("dev").expect_code(0);
    let report = export("staging").expect_code(0).stderr;
    assert!(report.contains("is not compared") && !report.contains("kubectl delete"), "{report}");
}

#[test]
fn a_shared_strimzi_user_keeps_the_acls_of_the_other_environment() {
    let folder = manifest(SHARED);
    let all = kubernetes(folder.path(), &["--env", "staging"]);
    let acls = find(&all, "KafkaUser", "shop-billing")["spec"]["authorization"].to_string();
    assert!(acls.contains("dev.orders") && acls.contains("staging-orders"), "{acls}");
    assert!(all.iter().all(|object| object["metadata"]["name"] != "shop-viewer"));

    let export = || run(folder.path(), &["export", "kubernetes", "--env", "staging", "-o", "deploy"]).expect_code(0);
    export();
    edit(folder.path(), &[("billing: { topics: [orders]", "billing: { environments: [dev], topics: [orders]")]);
    let steps = steps(&export().stderr);
    assert!(steps.contains("delete deployment shop-staging-billing") && !steps.contains("kafkauser"), "{steps}");
}

#[test]
fn a_new_prefix_has_upgrade_steps() {
    for format in ["kubernetes", "compose", "systemd"] {
        let folder = manifest(SHARED);
        let export = || steps(&run(folder.path(), &["export", format, "-o", "deploy"]).expect_code(0).stderr);
        export();
        edit(folder.path(), &[("prefix: dev.", "prefix: test.")]);
        let first = export();
        assert!(first.contains("The prefix changes"), "{format}: {first}");
        assert_eq!(first.contains("delete deployment shop-dev-billing"), format == "kubernetes", "{first}");
        assert_eq!(export(), "", "{format}");
    }
}
