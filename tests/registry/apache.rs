//! The registry on Apache Kafka: the crash claim, and every client once more, against a registry that asks for a
//! password and encrypts, at an address that is a context of it.
//!
//! The tests use the shared cluster, each with a log of its own.

use std::path::Path;

use tempfile::TempDir;
use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::registry::Registry;

use crate::clients::{Guard, Place};
use crate::fixtures::{spawn_registry, wait_ready_over_tls};
use crate::secured_cluster::serves_behind_a_login;
use crate::{clients, converter, crash, security};

/// A guarded registry with a log of its own, and the way to a context of it.
struct Guarded {
    place: Place,
    // In this order: a registry ends before its cluster.
    _registry: Registry,
    _kafka: Kafka,
    _folder: TempDir,
}

impl Guarded {
    fn start(kafka: Kafka, topic: &str) -> Self {
        let servers = kafka.addresses().join(",");
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        let file = |name: &str| folder.path().join(name);
        let (authority, certificate, key) = (file("ca.crt"), file("tls.crt"), file("tls.key"));
        security::certify_by(&authority, &certificate, &key);
        let users = file("users");
        std::fs::write(&users, security::users(&[("ann", "admin")])).expect("a temporary folder is writable");
        let text = |path: &Path| path.to_str().expect("the path is text").to_owned();
        let flags =
            ["--topic", topic, "--auth", &text(&users), "--tls-cert", &text(&certificate), "--tls-key", &text(&key)];
        let registry = spawn_registry(&servers, &flags);
        wait_ready_over_tls(&registry, &authority);
        let url = registry.endpoint("/contexts/.team").replacen("http:", "https:", 1);
        let guard = Guard { user: "ann".to_owned(), password: "nna".to_owned(), authority };
        let place = Place { servers, url, guard: Some(guard) };
        Self { place, _registry: registry, _kafka: kafka, _folder: folder }
    }
}

#[test]
fn killed_leaders_lose_nothing_and_fork_no_id() {
    let kafka = Kafka::shared(SharedCluster::Single);
    crash::survive(&kafka.addresses().join(","), 5);
    serves_behind_a_login(&kafka);
}

#[test]
fn nodes_clients_work_with_a_password_over_tls_in_a_context() {
    clients::node(&Guarded::start(Kafka::shared(SharedCluster::Single), "_schemas_node").place);
}

#[test]
fn pythons_client_works_with_a_password_over_tls_in_a_context() {
    clients::python(&Guarded::start(Kafka::shared_exclusively(SharedCluster::Single), "_schemas_python").place);
}

#[test]
fn rusts_converter_works_with_a_password_over_tls_in_a_context() {
    converter::run(&Guarded::start(Kafka::shared(SharedCluster::Single), "_schemas_rust").place);
}
