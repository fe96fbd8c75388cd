//! Tests registries on clusters that require TLS, authentication and ACLs.

use std::fs;
use std::path::Path;

use broker::{ClientCertificates, Listener, Protocol, Tls};
use kafka_protocol::messages::CreateAclsRequest;
use kafka_protocol::messages::create_acls_request::AclCreation;
use kafka_protocol::protocol::StrBytes;
use serde_json::json;
use tempfile::TempDir;
use topology_tests::kafka::Kafka;
use topology_tests::protocol::Connection;
use topology_tests::registry::request;

use crate::fixtures::{record, spawn_registry, start_registry};

/// Kafka's wire codes for the resource type, operations, permission and pattern type of an ACL.
const TOPIC: i8 = 2;
const READ: i8 = 3;
const DESCRIBE: i8 = 8;
const DESCRIBE_CONFIGS: i8 = 10;
const ALLOW: i8 = 3;
const LITERAL: i8 = 3;

/// The time in which a registry must exit after a fatal error, in seconds.
const EXIT_TIMEOUT: u64 = 30;

/// An embedded cluster with all kinds of listeners, and the files that its clients need.
struct Secured {
    cluster: broker::Cluster,
    files: TempDir,
}

impl Secured {
    fn start() -> Self {
        let tls = Tls::development().expect("a certificate is generated");
        let authority = tls.authority().expect("a generated CA");
        let mutual = tls.clone().clients(ClientCertificates::Required(authority.clone()));
        let mut builder = broker::Cluster::builder()
            .listener(Listener::new(Protocol::SaslPlaintext))
            .listener(Listener::new(Protocol::SaslSsl).tls(tls.clone()))
            .listener(Listener::new(Protocol::Ssl).tls(mutual))
            .config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")
            .config("super.users", "User:alice;User:CN=registry");
        for user in ["alice", "reader", "viewer", "stranger"] {
            builder = builder.user(user, &format!("{user}-secret"));
        }
        let cluster = builder.start().expect("the embedded cluster starts");
        let files = tempfile::tempdir().expect("a temporary directory");
        let (certificate, key) = tls.client_certificate("registry").expect("a generated CA");
        let other = Tls::development().expect("a certificate is generated").authority().expect("a generated CA");
        for (name, text) in [("ca.pem", authority), ("client.pem", format!("{key}{certificate}")), ("other.pem", other)]
        {
            fs::write(files.path().join(name), text).expect("the directory is writable");
        }
        Self { cluster, files }
    }

    fn servers(&self, listener: &str) -> String {
        self.cluster.bootstrap_servers_of(listener)
    }

    /// Writes a properties file in the format of Kafka's tools, and returns its path.
    fn settings(&self, name: &str, text: &str) -> String {
        let path = self.files.path().join(name);
        fs::write(&path, text).expect("the directory is writable");
        text_of(&path)
    }

    /// Writes the properties for a SCRAM login over TLS, and returns their path.
    fn login(&self, user: &str, password: &str, authority: &str) -> String {
        let authority = text_of(&self.files.path().join(authority));
        let module = "org.apache.kafka.common.security.scram.ScramLoginModule";
        let text = format!(
            "security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\n\
             sasl.jaas.config={module} required username=\"{user}\" password=\"{password}\";\n\
             ssl.truststore.type=PEM\nssl.truststore.location={authority}\n"
        );
        self.settings(&format!("{user}-{password}.properties"), &text)
    }

    fn allow(&self, user: &str, operations: &[i8]) {
        let servers = self.cluster.bootstrap_servers();
        let mut admin = Connection::connect(servers.split(',').next().unwrap_or_default(), "admin");
        let response = admin.authenticate("alice", "alice-secret").expect("the broker responds");
        assert_eq!(response.error_code, 0);
        let creations = operations.iter().map(|operation| {
            AclCreation::default()
                .with_resource_type(TOPIC)
                .with_resource_name(StrBytes::from_static_str("_schemas"))
                .with_resource_pattern_type(LITERAL)
                .with_principal(StrBytes::from_string(format!("User:{user}")))
                .with_host(StrBytes::from_static_str("*"))
                .with_operation(*operation)
                .with_permission_type(ALLOW)
        });
        let request = CreateAclsRequest::default().with_creations(creations.collect());
        let response = admin.request(3, &request).expect("the broker responds");
        assert!(response.results.iter().all(|result| result.error_code == 0), "{response:?}");
    }
}

/// Starts a registry, asserts that it exits with 3 by itself, and returns its log.
#[track_caller]
fn fatal_log(servers: &str, settings: &str) -> String {
    let mut registry = spawn_registry(servers, &["--command-config", settings]);
    assert_eq!(registry.wait_exit(EXIT_TIMEOUT), 3, "{}", registry.log());
    registry.log()
}

#[track_caller]
fn assert_contains(log: &str, phrases: &[&str]) {
    // The renderer wraps lines at any space.
    let flat = log.replace(['│', '\n'], " ");
    let flat = flat.split_whitespace().collect::<Vec<_>>().join(" ");
    for phrase in phrases {
        assert!(flat.contains(phrase), "`{phrase}` is not in:\n{log}");
    }
}

#[test]
fn a_registry_authenticates_with_scram_plain_or_a_certificate() {
    let secured = Secured::start();
    let (servers, alice) = (secured.servers("SASL_SSL"), secured.login("alice", "alice-secret", "ca.pem"));
    let registry = start_registry(&servers, &["--command-config", &alice]);
    let id = registry.register("a", &record("A"));
    let plain = secured.settings(
        "plain.properties",
        &fs::read_to_string(&alice).expect("the file was written").replace("SCRAM-SHA-512", "PLAIN"),
    );
    let second = start_registry(&servers, &["--command-config", &plain]);
    assert_eq!(second.register("b", &record("A")), id, "the second registry reads the same log");
    let pem = text_of(&secured.files.path().join("client.pem"));
    let authority = text_of(&secured.files.path().join("ca.pem"));
    let certificate = secured.settings(
        "certificate.properties",
        &format!(
            "security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location={authority}\n\
             ssl.keystore.type=PEM\nssl.keystore.location={pem}\n"
        ),
    );
    let third = start_registry(&secured.servers("SSL"), &["--command-config", &certificate]);
    assert_eq!(third.get(&format!("/schemas/ids/{id}"))["schema"], json!(record("A")));
}

#[test]
fn authentication_and_tls_failures_exit_with_their_cause() {
    let secured = Secured::start();
    let servers = secured.servers("SASL_SSL");
    let log = fatal_log(&servers, &secured.login("alice", "wrong", "ca.pem"));
    assert_contains(&log, &["cannot authenticate to the Kafka cluster as user alice", "--command-config"]);
    assert!(!log.contains("wrong"), "the password is not logged: {log}");
    let log = fatal_log(&servers, &secured.login("alice", "alice-secret", "other.pem"));
    assert_contains(&log, &["cannot establish a TLS connection", "certificate", "ssl.truststore.location"]);
}

#[test]
fn missing_acls_are_reported_with_the_command_that_grants_them() {
    let secured = Secured::start();
    let servers = secured.servers("SASL_SSL");
    let login = |user: &str| secured.login(user, &format!("{user}-secret"), "ca.pem");
    let log = fatal_log(&servers, &login("stranger"));
    assert_contains(
        &log,
        &["topic _schemas does not exist or is not visible", "--allow-principal User:stranger --topic _schemas"],
    );
    let registry = start_registry(&servers, &["--command-config", &login("alice")]);
    let id = registry.register("a", &record("A"));
    drop(registry);
    secured.allow("viewer", &[DESCRIBE, DESCRIBE_CONFIGS]);
    assert_contains(&fatal_log(&servers, &login("viewer")), &["User:viewer --topic _schemas", "--operation Read"]);
    secured.allow("reader", &[READ, DESCRIBE, DESCRIBE_CONFIGS]);
    let registry = start_registry(&servers, &["--command-config", &login("reader")]);
    assert_eq!(registry.get(&format!("/schemas/ids/{id}"))["schema"], json!(record("A")), "reads are served");
    let body = json!({ "schema": record("B") });
    let (status, response) =
        request("POST", &registry.endpoint("/subjects/b/versions"), Some(&body)).expect("the registry responds");
    assert_eq!((status, &response["error_code"]), (500, &json!(50001)), "{response}");
    assert_contains(
        response["message"].as_str().expect("a string"),
        &["nothing was written", "--allow-principal User:reader --transactional-id _schemas-writer --operation Write"],
    );
    drop(registry);
    let follower = start_registry(&servers, &["--follow", "--command-config", &login("reader")]);
    assert_eq!(follower.get("/subjects"), json!(["a"]), "a follower needs no further ACLs");
}

#[test]
fn a_registry_serves_without_describe_configs() {
    let secured = Secured::start();
    let servers = secured.servers("SASL_SSL");
    let registry = start_registry(&servers, &["--command-config", &secured.login("alice", "alice-secret", "ca.pem")]);
    registry.register("a", &record("A"));
    drop(registry);
    secured.allow("reader", &[READ, DESCRIBE]);
    let reader = secured.login("reader", "reader-secret", "ca.pem");
    let follower = start_registry(&servers, &["--follow", "--command-config", &reader]);
    assert_eq!(follower.get("/subjects"), json!(["a"]));
    assert_contains(&follower.log(), &["cannot read the configuration of the schemas topic", "DescribeConfigs"]);
}

/// Checks that a registry authenticates to Apache Kafka with SASL/PLAIN, and exits if its password is wrong.
pub(crate) fn assert_serves_with_sasl(kafka: &Kafka) {
    let servers = kafka.sasl_addresses().join(",");
    let folder = tempfile::tempdir().expect("a temporary directory");
    let settings = |password: &str| {
        let path = folder.path().join(format!("{password}.properties"));
        let module = "org.apache.kafka.common.security.plain.PlainLoginModule";
        let text = format!(
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n\
             sasl.jaas.config={module} required username=\"alice\" password=\"{password}\";\n"
        );
        fs::write(&path, text).expect("the directory is writable");
        text_of(&path)
    };
    let registry = start_registry(&servers, &["--topic", "_secured", "--command-config", &settings("alice-secret")]);
    let id = registry.register("a", &record("A"));
    assert_eq!(registry.get(&format!("/schemas/ids/{id}"))["schema"], json!(record("A")));
    assert_contains(
        &fatal_log(&servers, &settings("wrong")),
        &["cannot authenticate to the Kafka cluster as user alice"],
    );
}

fn text_of(path: &Path) -> String {
    path.to_str().expect("the path is UTF-8").to_owned()
}
