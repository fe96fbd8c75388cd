//! The keys under `kubernetes`, protected topics, and exports that outgrow one resource.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};
use tempfile::TempDir;
use topology_tests::binary::run;
use topology_tests::deployed::{items, text};
use topology_tests::project::manifest;

use super::deployments::find;
use super::{exported, kubernetes, normalized, output_of};

/// A manifest that uses every key: in the environment, on a service and in an override.
pub(super) const CONFIGURED: &str = "topology: shop
version: 1
environments:
  prod:
    cluster: { provider: embedded }
    kubernetes:
      image_pull_secrets: registry-login
      node_selector: { kubernetes.io/arch: amd64 }
      tolerations: [{ key: dedicated, value: streams, effect: NoSchedule }, { key: spot }]
      spread: topology.kubernetes.io/zone
      volume: { class: fast }
      autoscaling: { max: 4 }
    services:
      counts: { kubernetes: { volume: { size: 1.5Ti }, autoscaling: { min: 6 } } }
topics:
  orders: { key: string, value: string, partitions: 12, protected: true }
  totals: { key: string, value: long, partitions: 2 }
producers:
  checkout: { topics: [orders], kubernetes: { node_selector: {}, priority_class: high, volume: { size: 1Gi } } }
consumers:
  billing: { topics: [orders] }
  report: { topics: [totals] }
  audit: { topics: [orders], instances: 3, kubernetes: { autoscaling: false } }
processors:
  counts:
    kubernetes:
      volume: { size: 50Gi }
      autoscaling: { max: 8, lag_threshold: 50000 }
      spread: [{ topology_key: kubernetes.io/hostname, max_skew: 2, required: true }]
    flow:
      orders: { source: orders }
      count: { from: orders, aggregate: count(), into: long }
      out: { from: count, sink: totals }
";

#[test]
fn services_have_the_settings_of_the_environment_unless_they_declare_their_own() {
    let folder = manifest(CONFIGURED);
    let all = kubernetes(folder.path(), &["--namespace", "shop", "--console"]);
    let pod = |kind, name| &find(&all, kind, name)["spec"]["template"]["spec"];
    for pod in [pod("Deployment", "shop-billing"), pod("Deployment", "shop-console")] {
        assert_eq!(pod["imagePullSecrets"], json!([{ "name": "registry-login" }]));
        assert_eq!(pod["nodeSelector"], json!({ "kubernetes.io/arch": "amd64" }));
        let dedicated = json!({ "key": "dedicated", "operator": "Equal", "value": "streams", "effect": "NoSchedule" });
        assert_eq!(pod["tolerations"], json!([dedicated, { "key": "spot", "operator": "Exists" }]));
    }
    let checkout = pod("Deployment", "shop-checkout");
    assert!(checkout["nodeSelector"].is_null() && checkout["priorityClassName"] == "high", "{checkout}");
    assert_eq!(checkout["topologySpreadConstraints"][0]["whenUnsatisfiable"], "ScheduleAnyway");
    let counts = &find(&all, "StatefulSet", "shop-counts")["spec"];
    assert_eq!(
        counts["template"]["spec"]["topologySpreadConstraints"],
        json!([{ "topologyKey": "kubernetes.io/hostname", "maxSkew": 2, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": counts["selector"] }])
    );
    let claim = &counts["volumeClaimTemplates"][0]["spec"];
    assert_eq!([&claim["resources"]["requests"]["storage"], &claim["storageClassName"]], ["1536Gi", "fast"]);

    let scaling = |name| {
        let spec = &find(&all, "ScaledObject", name)["spec"];
        json!([spec["minReplicaCount"], spec["maxReplicaCount"], spec["triggers"][0]["metadata"]["lagThreshold"]])
    };
    let expected = [json!([6, 8, "50000"]), json!([1, 4, "1000"]), json!([1, 2, "1000"])];
    assert_eq!(["shop-counts", "shop-billing", "shop-report"].map(scaling), expected);
    assert_eq!(find(&all, "Deployment", "shop-audit")["spec"]["replicas"], 3);
    assert_eq!(all.iter().filter(|resource| resource["kind"] == "ScaledObject").count(), 3);
    assert!(run(folder.path(), &["export", "kubernetes"]).stderr.contains("skipped: the `volume` of `checkout`"));
    assert!(run(folder.path(), &["lint", "--emit", "resolved"]).stdout.contains("1536Gi"));
}

#[test]
fn bounds_that_leave_no_range_are_reported() {
    for (keys, is_reported) in [
        ("kubernetes: { autoscaling: { min: 12, max: 20 } }", true),
        ("instances: 3, kubernetes: { autoscaling: { max: 2 } }", true),
        ("kubernetes: { autoscaling: { min: 2, max: 20 } }", false),
        ("instances: 8", false),
    ] {
        let folder = manifest(&format!(
            "topology: shop\nversion: 1\ntopics: {{ a: {{ value: string, partitions: 8 }} }}\n\
             consumers: {{ billing: {{ topics: [a], {keys} }} }}\n"
        ));
        let report = run(folder.path(), &["export", "kubernetes", "--namespace", "shop"]).expect_code(0).stderr;
        assert_eq!(report.contains("skipped: the `autoscaling` of `billing`"), is_reported, "{keys}: {report}");
    }
}

#[test]
fn mistakes_in_the_settings_are_located() {
    let folder = manifest(
        "topology: shop
version: 1
topics: { orders: { value: string } }
producers: { web: { topics: [orders], external: true, kubernetes: {} } }
consumers:
  billing:
    topics: [orders]
    kubernetes:
      volume: { size: 50, class: Fast }
      autoscaling: { min: 5, max: 2 }
      node_selector: { a b: c/d }
      tolerations: [{ effect: NoSchedul }]
      spread: [zone, zone]
",
    );
    insta::assert_snapshot!(normalized(folder.path(), &run(folder.path(), &["export", "kubernetes"]).expect_code(1)));
}

#[test]
fn gitops_tools_keep_a_protected_topic_and_its_cluster() {
    let all = kubernetes(manifest(CONFIGURED).path(), &[]);
    for (kind, name) in [("KafkaTopic", "orders"), ("Kafka", "shop"), ("KafkaNodePool", "shop-brokers")] {
        let annotations = &find(&all, kind, name)["metadata"]["annotations"];
        assert_eq!(annotations["argocd.argoproj.io/sync-options"], "Prune=false,Delete=false", "{name}");
        assert_eq!(annotations["kustomize.toolkit.fluxcd.io/prune"], "disabled", "{name}");
    }
    assert!(find(&all, "KafkaTopic", "totals")["metadata"]["annotations"].is_null());
}

/// A project with 60 schemas of 5 kB, and one of 300 kB.
pub(super) fn large_schemas() -> TempDir {
    let (folder, mut schemas, mut topics) = (manifest(""), String::new(), String::new());
    for number in 0..61 {
        let doc = "<a \"b\"> é ".repeat(if number == 30 { 25_000 } else { 400 });
        let schema = json!({ "type": "record", "name": format!("R{number}"), "doc": doc, "fields": [] });
        fs::write(folder.path().join(format!("r{number}.avsc")), schema.to_string()).expect("the file is writable");
        schemas += &format!("  r{number}: r{number}.avsc\n");
        topics += &format!("  t{number}: {{ value: r{number} }}\n");
    }
    let text = format!("topology: shop\nversion: 1\nschemas:\n{schemas}topics:\n{topics}");
    fs::write(folder.path().join("topology.yaml"), text).expect("the file is writable");
    folder
}

#[test]
fn the_job_sends_large_schemas_whole_from_config_maps_that_kubectl_can_apply() {
    let (project, volume) = (large_schemas(), tempfile::tempdir().expect("a temporary directory"));
    let all = kubernetes(project.path(), &[]);
    let job = all.iter().find(|resource| resource["kind"] == "Job").expect("part of the export");
    let volumes = items(&job["spec"]["template"]["spec"]["volumes"]);
    for source in volumes.iter().flat_map(|volume| items(&volume["projected"]["sources"])) {
        let map = find(&all, "ConfigMap", text(&source["configMap"]["name"]));
        // Go's JSON encoder escapes these characters.
        assert!(map.to_string().replace(['<', '>', '&'], "\\u0000").len() < 256 << 10);
        for (name, content) in map["data"].as_object().expect("the ConfigMap has data") {
            fs::write(volume.path().join(name), text(content)).expect("the file is writable");
        }
    }
    let script = r#"curl() { for word; do case $word in @*) cat "${word#@}";; esac; done; }; . ./register.sh"#;
    let mut shell = Command::new("sh");
    let (sent, _) =
        output_of(shell.args(["-c", script, "register.sh"]).env("REGISTRY", "unused").current_dir(volume.path()));
    let bodies = sent
        .lines()
        .filter(|line| !line.is_empty())
        .map(|line| serde_json::from_str::<Value>(line).expect("the body is complete"));
    let sizes: Vec<usize> =
        bodies.map(|body| text(&body["schema"]).matches('é').count()).filter(|size| *size > 0).collect();
    assert_eq!((sizes.len(), sizes.iter().sum::<usize>()), (61, 60 * 400 + 25_000));
}

#[test]
fn compose_creates_stand_ins_for_external_topics() {
    let folder = manifest(
        "topology: shop\nversion: 1\nschemas: { card: card.avsc }\ntopics: { cards: { external: true, value: card } }\n\
         consumers: { billing: { topics: [cards] } }\n",
    );
    fs::write(folder.path().join("card.avsc"), r#"{"type":"record","name":"Card","fields":[]}"#)
        .expect("the file is writable");
    let file = exported(folder.path(), &["compose"]);
    assert!(
        file.contains("create cards --partitions 1") && file.contains("POST /subjects/cards-value/versions"),
        "{file}"
    );
    assert!(!exported(folder.path(), &["kubernetes"]).contains("cards-value"));
}
