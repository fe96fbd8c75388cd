//! Runs the exported console against a cluster that enforces the ACLs of its exported Strimzi user.

use broker::{Cluster, Listener, Protocol, Tls};
use serde_json::{Value, json};
use topology_tests::binary::{self, run};
use topology_tests::deployed::{Specification, items, text};
use topology_tests::project::manifest;

use super::deployments::find;
use super::kubernetes;

const SYSTEM: &str = "topology: shop\nversion: 1
topics: { orders: { key: string, value: string, partitions: 2, replication_factor: 1 } }
consumers: { billing: { topics: [orders], on_error: { then: dead_letter } } }\n";
const PRODUCTION: &str = "access: {}
environments: { prod: { cluster: { provider: external, bootstrap_servers: 'shop-kafka-bootstrap:9093',
  security: { protocol: sasl_ssl, mechanism: scram-sha-512, username: shop-admin, password: '${UNSET}' } } } }\n";
const SECRET: &str = "0123456789abcdef0123456789abcdef";

/// A rule of a `KafkaUser` as an entry of `access.acls`.
fn acl(rule: &Value) -> Value {
    let resource = &rule["resource"];
    let suffix = if resource["patternType"] == "prefix" { "*" } else { "" };
    let name = resource["name"].as_str().map_or(json!(true), |name| json!(format!("{name}{suffix}")));
    let operations =
        items(&rule["operations"]).iter().map(|name| text(name).replace("Configs", "_configs").to_lowercase());
    json!({ "principal": "User:shop-console", "allow": operations.collect::<Value>(), text(&resource["type"]): name })
}

#[test]
fn the_exported_console_works_with_its_own_login_and_acls() {
    let tls = Tls::development().expect("a certificate is generated");
    let authority = tls.authority().expect("a generated CA");
    let cluster = Cluster::builder()
        .brokers(1)
        .listener(Listener::new(Protocol::Plaintext))
        .listener(Listener::new(Protocol::SaslSsl).tls(tls))
        .user("shop-console", SECRET)
        .config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")
        .config("super.users", "User:ANONYMOUS")
        .start()
        .expect("a cluster starts");
    let project = manifest(&format!("{SYSTEM}{PRODUCTION}"));
    let all = kubernetes(project.path(), &["--console"]);
    let acls: Value =
        items(&find(&all, "KafkaUser", "shop-console")["spec"]["authorization"]["acls"]).iter().map(acl).collect();
    // Like Strimzi's operators, another manifest owns the console's ACLs.
    let operator = manifest(&format!("topology: strimzi\nversion: 1\naccess: {{ acls: {acls} }}\n"));
    let (system, servers) = (manifest(&format!("{SYSTEM}access: {{}}\n")), cluster.bootstrap_servers());
    for folder in [&operator, &system] {
        run(folder.path(), &["apply", "--yes", "--bootstrap-servers", &servers]).expect_code(0);
    }
    run(system.path(), &["topic", "produce", "orders", "kettle", "--key", "a", "--bootstrap-servers", &servers])
        .expect_code(0);

    let stored = |_: &str, key: &str| if key == "ca.crt" { authority.clone() } else { SECRET.to_owned() };
    let secured = cluster.bootstrap_servers_of("SASL_SSL");
    let console = Specification::of_workload(find(&all, "Deployment", "shop-console"), &all, &stored);
    let pods = &find(&all, "Service", "shop-billing-pods")["spec"];
    assert!(pods["clusterIP"] == "None" && pods["publishNotReadyAddresses"] == true, "{pods}");
    assert_eq!(pods["selector"], find(&all, "Deployment", "shop-billing")["spec"]["selector"]["matchLabels"]);
    let billing = topology_tests::ports::free_address().to_string();
    let hosts = [("shop-kafka-bootstrap:9093", &*secured), ("shop-billing-pods:8080", &*billing)];
    let console = console.start(&binary::path(), project.path(), &hosts);
    console.wait_for("/api/services/billing", SECRET, |service| service.contains(&billing));
    let is_healthy =
        |metrics: &str| ["kminion_exporter_up 1", "manifest_differences 0"].iter().all(|line| metrics.contains(line));
    console.wait_for("/metrics", SECRET, is_healthy);
    console.wait_for("/api/topics/orders/records?from=earliest", SECRET, |records| records.contains("kettle"));
    for path in ["/api/system", "/api/dead-letters", "/api/brokers"] {
        console
            .wait_for(path, SECRET, |body| !body.to_lowercase().contains("authoriz") && !body.contains("\"error\":\""));
    }
}
