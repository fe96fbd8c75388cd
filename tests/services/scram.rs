//! Services in each language that connect to Apache Kafka over TLS, and authenticate with SCRAM.
//!
//! `cargo test --workspace --features topology-tests/tls --test services -- scram`

use std::path::Path;
use std::process::Command;

use topology_tests::kafka::{Kafka, distribution};

use crate::fixtures::WRITE;
use crate::process::Service;
use crate::{admin, conformance};

const PASSWORD: &str = "alice-secret";

pub(crate) fn services_work_over_tls_with_scram() {
    let folder = tempfile::tempdir().expect("a temporary directory can be created");
    let (authority, keystore) = (folder.path().join("authority.pem"), folder.path().join("keystore.pem"));
    create_certificate(&authority, &keystore);
    let kafka = Kafka::single(&[
        ("listener.security.protocol.map", "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL:SASL_SSL"),
        ("listener.name.sasl.ssl.keystore.type", "PEM"),
        ("listener.name.sasl.ssl.keystore.location", keystore.to_str().expect("the path is UTF-8")),
    ]);
    add_user(&kafka);
    admin::create_all(&kafka, &["orders", "copies", "invoices"], 3, &[]);
    let servers = kafka.sasl_addresses().join(",");
    let login = [
        ("TOPOLOGY_SECURITY_PROTOCOL", "sasl_ssl"),
        ("TOPOLOGY_SASL_MECHANISM", "SCRAM-SHA-512"),
        ("TOPOLOGY_SASL_USERNAME", "alice"),
        ("TOPOLOGY_SASL_PASSWORD", PASSWORD),
        ("TOPOLOGY_SSL_CA_FILE", authority.to_str().expect("the path is UTF-8")),
    ];
    let start = |role, password| {
        let own = [("TOPOLOGY_SASL_PASSWORD", password), (WRITE, "500:100")];
        Service::start(role, &servers, &[&login[..], &own].concat())
    };
    let services = ["writer", "copier once", "biller"].map(|role| start(role, PASSWORD));
    services[0].wait_for("written 500, refused 0, others 0", 1);
    admin::wait_caught_up(&kafka, "copiers", "orders");
    assert_eq!(admin::committed_values(&kafka, "copies").len(), 500);
    services[2].ready_until("all invoices are written", |ready| {
        ready["lag"] == 0 && admin::committed_values(&kafka, "invoices").len() == 500
    });
    let intruder = start("biller", "guessed");
    intruder.ready_until("the failed login is reported", |ready| {
        ready["ready"] == false && ready["last_error"].to_string().to_lowercase().contains("authentication failed")
    });
    for service in services {
        service.stop();
    }
    conformance::credentials::assert_logins_work(&kafka, &servers, &login);
}

/// Creates a self-signed certificate for the loopback address.
fn create_certificate(authority: &Path, keystore: &Path) {
    let generated = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).expect("the system has randomness");
    let certificate = generated.cert.pem();
    std::fs::write(authority, &certificate).expect("the temporary directory is writable");
    std::fs::write(keystore, generated.signing_key.serialize_pem() + &certificate)
        .expect("the temporary directory is writable");
}

fn add_user(kafka: &Kafka) {
    let distribution = distribution();
    let mut tool = Command::new(&distribution.java.program);
    tool.args(["-XX:TieredStopAtLevel=1", "-cp", &distribution.class_path(), "kafka.admin.ConfigCommand"]);
    tool.args(["--bootstrap-server", &kafka.addresses()[0], "--alter", "--entity-type", "users"]);
    tool.args(["--entity-name", "alice", "--add-config", &format!("SCRAM-SHA-512=[password={PASSWORD}]")]);
    let output = tool.output().expect("java starts");
    assert!(output.status.success(), "{output:?}");
}
