//! The ports and resources of services, and the console, in each export.

use serde_json::{Value, json};
use topology_tests::binary::run;
use topology_tests::project::manifest;

use super::deployments::find;
use super::{exported, fixture, kubernetes, normalized};

#[test]
fn resources_are_overridden_individually_and_completed_with_defaults() {
    let resources = |environment, name| {
        let all = kubernetes(&fixture(), &["--env", environment]);
        find(&all, "Deployment", name)["spec"]["template"]["spec"]["containers"][0]["resources"].clone()
    };
    let requests = json!({ "cpu": "250m", "memory": "1Gi" });
    for (environment, memory) in [("msk", "1Gi"), ("strimzi-tls", "1536Mi")] {
        assert_eq!(
            resources(environment, "shop-checkout"),
            json!({ "requests": requests, "limits": { "cpu": "2", "memory": memory } })
        );
    }
    let small = json!({ "cpu": "50m", "memory": "64Mi" });
    assert_eq!(resources("msk", "shop-billing"), json!({ "requests": small, "limits": small }));
    let resolved = run(&fixture(), &["lint", "--emit", "resolved"]).stdout;
    assert!(resolved.contains("1536Mi") && resolved.contains("8080 from [ingress]"), "{resolved}");
}

#[test]
fn ports_get_a_service_and_network_rules() {
    let (open, closed) = (kubernetes(&fixture(), &[]), kubernetes(&fixture(), &["--allow-from", "monitoring"]));
    let port = |name, port| json!({ "name": name, "port": port, "targetPort": name });
    assert_eq!(
        find(&open, "Service", "shop-checkout")["spec"]["ports"],
        json!([port("api", 8080), port("admin", 3001)])
    );
    let pod = &find(&open, "Deployment", "shop-checkout")["spec"]["template"];
    assert_eq!(pod["metadata"]["annotations"]["prometheus.io/port"], "8081");
    assert!(pod.to_string().contains("0.0.0.0:8081"));

    let rules = |all: &[Value], name| -> Value {
        let rules = find(all, "NetworkPolicy", name)["spec"]["ingress"].as_array().expect("an array");
        let from =
            |rule: &Value| rule["from"][0]["namespaceSelector"]["matchLabels"]["kubernetes.io/metadata.name"].clone();
        rules[1..].iter().map(|rule| json!([rule["ports"][0]["port"], from(rule)])).collect()
    };
    assert_eq!(rules(&open, "shop-checkout"), json!([[8080, "ingress"], [3001, null], [8081, null]]));
    assert_eq!(rules(&closed, "shop-checkout"), json!([[8080, "ingress"]]));
    assert_eq!(
        [rules(&open, "shop-billing"), rules(&closed, "shop-billing")],
        [json!([[9000, null]]), json!([[9000, null]])]
    );
}

#[test]
fn the_console_is_optional_read_only_and_not_exposed() {
    for format in ["kubernetes", "compose", "systemd"] {
        assert!(!exported(&fixture(), &[format]).contains("console"));
        let text = exported(&fixture(), &[format, "--console"]);
        assert!(text.contains("TOPOLOGY_CONSOLE_TOKEN") && !text.contains("allow-writes"));
    }
    let all = kubernetes(&fixture(), &["--console"]);
    assert!(find(&all, "NetworkPolicy", "shop-console")["spec"]["ingress"].is_null());
    assert!(find(&all, "Service", "shop-console")["spec"]["type"].is_null());
    let user = find(&all, "KafkaUser", "shop-console").to_string();
    assert!(["Write", "Alter", "Delete", "Create", "All"].iter().all(|operation| !user.contains(operation)), "{user}");
    insta::assert_snapshot!(exported(&fixture(), &["dockerfile", "--console"]));
}

#[test]
fn mistakes_in_ports_and_resources_are_located() {
    let folder = manifest(
        "topology: shop
version: 1
environments:
  prod:
    cluster: { provider: embedded }
    services:
      b: { ports: { admin: 3000 }, resources: { requests: { memory: 2Gi } } }
      c: { ports: { api: 3000 } }
topics: { orders: { value: string } }
producers:
  a:
    topics: [orders]
    ports: { Web_UI: 3000, low: 80, api: { allow_from: x }, b: { port: 3001, allow_from: [A.b] } }
    resources: { requests: { cpu: 0, memory: 512m }, limits: { cpu: 99999999999999999999, memory: 512 } }
  b: { topics: [orders], ports: { api: 3000 }, resources: { limits: { memory: 1Gi } } }
consumers:
  c: { topics: [orders], external: true, resources: {} }
",
    );
    insta::assert_snapshot!(normalized(folder.path(), &run(folder.path(), &["export", "kubernetes"]).expect_code(1)));
}
