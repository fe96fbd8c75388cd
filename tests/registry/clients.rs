//! Checks that unmodified clients work with this registry as they do with Confluent's.
//!
//! Each scenario runs twice, and must print the same output: here on the embedded cluster with an open registry, and in
//! `apache` on Apache Kafka with Basic authentication, TLS and a context in the URL.

use std::path::PathBuf;
use std::process::Command;

use topology_tests::binary;
use topology_tests::cluster::Cluster;
use topology_tests::registry::Registry;

use crate::converter;
use crate::fixtures::start_registry;

pub(crate) struct Target {
    pub(crate) servers: String,
    pub(crate) url: String,
    pub(crate) credentials: Option<Credentials>,
}

/// The login and the CA certificate for a secured registry.
pub(crate) struct Credentials {
    pub(crate) user: String,
    pub(crate) password: String,
    /// The CA certificate that signed the registry's certificate.
    pub(crate) authority: PathBuf,
}

#[test]
fn pythons_serialisers_and_registry_client_work_in_all_three_formats() {
    let cluster = Cluster::start();
    let registry = start_registry(&cluster.servers, &[]);
    python(&open_target(&cluster, &registry));
}

#[test]
fn a_topic_that_validates_accepts_only_schemas_of_its_subject() {
    let cluster = Cluster::start();
    let registry = start_registry(&cluster.servers, &[]);
    insta::assert_snapshot!(run_python(&open_target(&cluster, &registry), "held"));
}

#[test]
fn nodes_registry_clients_register_encode_and_decode() {
    let cluster = Cluster::start();
    let registry = start_registry(&cluster.servers, &[]);
    node(&open_target(&cluster, &registry));
}

#[test]
fn rusts_converter_registers_encodes_and_decodes() {
    let cluster = Cluster::start();
    let registry = start_registry(&cluster.servers, &[]);
    converter::run(&open_target(&cluster, &registry));
}

fn open_target(cluster: &Cluster, registry: &Registry) -> Target {
    Target { servers: cluster.servers.clone(), url: registry.url.clone(), credentials: None }
}

pub(crate) fn python(target: &Target) {
    insta::assert_snapshot!("python", run_python(target, "all"));
}

pub(crate) fn node(target: &Target) {
    let folder = std::env::var("TOPOLOGY_TEST_NODE")
        .expect("TOPOLOGY_TEST_NODE names a folder with the packages of tests/peers/node; `cargo xtask test` sets it");
    let mut node = Command::new("node");
    node.arg(binary::repository().join("tests/peers/node/registry.cjs"));
    node.env("NODE_PATH", PathBuf::from(folder).join("node_modules"));
    if let Some(credentials) = &target.credentials {
        node.env("NODE_EXTRA_CA_CERTS", &credentials.authority);
    }
    insta::assert_snapshot!("node", run_client(node, target));
}

fn run_python(target: &Target, cases: &str) -> String {
    let python = std::env::var("TOPOLOGY_TEST_PYTHON")
        .expect("TOPOLOGY_TEST_PYTHON names a Python with confluent-kafka; `cargo xtask test` sets it");
    let mut python = Command::new(python);
    python.arg(binary::repository().join("tests/peers/python/registry")).arg(cases);
    if let Some(credentials) = &target.credentials {
        python.env("CA_FILE", &credentials.authority);
    }
    run_client(python, target)
}

/// Runs a client program, asserts that it succeeds, and returns its stdout.
fn run_client(mut program: Command, target: &Target) -> String {
    program.env("BOOTSTRAP_SERVERS", &target.servers).env("SCHEMA_REGISTRY_URL", &target.url);
    if let Some(credentials) = &target.credentials {
        program.env("USER_INFO", format!("{}:{}", credentials.user, credentials.password));
    }
    let output = program.output().expect("the program starts");
    let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success(), "{stdout}\n{}", String::from_utf8_lossy(&output.stderr));
    stdout
}
