//! Runs the registry on Apache Kafka: the crash test, and every client scenario with Basic authentication, TLS and a
//! context in the URL.
//!
//! The tests use the shared cluster, each with its own schemas topic.

use std::path::Path;

use tempfile::TempDir;
use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::registry::Registry;

use crate::clients::{Credentials, Target};
use crate::fixtures::{spawn_registry, wait_ready_over_tls};
use crate::secured_cluster::assert_serves_with_sasl;
use crate::{clients, converter, crash, security};

/// A registry with authentication, TLS and its own schemas topic. `target` has the URL of one of its contexts.
struct SecuredRegistry {
    target: Target,
    // Fields are dropped in this order, so the registry stops before its cluster.
    _registry: Registry,
    _kafka: Kafka,
    _folder: TempDir,
}

impl SecuredRegistry {
    fn start(kafka: Kafka, topic: &str) -> Self {
        let servers = kafka.addresses().join(",");
        let folder = tempfile::tempdir().expect("a temporary directory");
        let file = |name: &str| folder.path().join(name);
        let (authority, certificate, key) = (file("ca.crt"), file("tls.crt"), file("tls.key"));
        security::create_ca_and_certificate(&authority, &certificate, &key);
        let users = file("users");
        std::fs::write(&users, security::users(&[("ann", "admin")])).expect("the directory is writable");
        let text = |path: &Path| path.to_str().expect("the path is UTF-8").to_owned();
        let flags =
            ["--topic", topic, "--auth", &text(&users), "--tls-cert", &text(&certificate), "--tls-key", &text(&key)];
        let registry = spawn_registry(&servers, &flags);
        wait_ready_over_tls(&registry, &authority);
        let url = registry.endpoint("/contexts/.team").replacen("http:", "https:", 1);
        let credentials = Credentials { user: "ann".to_owned(), password: "nna".to_owned(), authority };
        let target = Target { servers, url, credentials: Some(credentials) };
        Self { target, _registry: registry, _kafka: kafka, _folder: folder }
    }
}

#[test]
fn killed_leaders_lose_no_schema_and_reuse_no_id() {
    let kafka = Kafka::shared(SharedCluster::Single);
    crash::survive_kills(&kafka.addresses().join(","), 5);
    assert_serves_with_sasl(&kafka);
}

#[test]
fn nodes_clients_work_with_a_password_over_tls_in_a_context() {
    clients::node(&SecuredRegistry::start(Kafka::shared(SharedCluster::Single), "_schemas_node").target);
}

#[test]
fn pythons_client_works_with_a_password_over_tls_in_a_context() {
    clients::python(
        &SecuredRegistry::start(Kafka::shared_exclusively(SharedCluster::Single), "_schemas_python").target,
    );
}

#[test]
fn rusts_converter_works_with_a_password_over_tls_in_a_context() {
    converter::run(&SecuredRegistry::start(Kafka::shared(SharedCluster::Single), "_schemas_rust").target);
}
