//! Tests forwarding between registries over TLS, with certificates of a private CA.

use serde_json::{Value, json};
use topology_tests::cluster::Cluster;
use topology_tests::registry::Registry;

use crate::fixtures::{record, spawn_registry, wait_ready_over_tls};
use crate::security;

#[test]
fn a_follower_reaches_a_leader_with_a_private_ca_only_with_tls_ca() {
    let (cluster, folder) = (Cluster::start(), tempfile::tempdir().expect("a temporary directory"));
    let [authority, certificate, key] = ["ca.crt", "tls.crt", "tls.key"].map(|name| folder.path().join(name));
    security::create_ca_and_certificate(&authority, &certificate, &key);
    let [ca, cert, key] = [&authority, &certificate, &key].map(|path| path.to_str().expect("the path is UTF-8"));
    let encrypted = ["--tls-cert", cert, "--tls-key", key];
    let start = |flags: &[&str]| {
        let registry = spawn_registry(&cluster.servers, &[&encrypted[..], flags].concat());
        wait_ready_over_tls(&registry, &authority);
        registry
    };
    let register = |registry: &Registry| -> (u16, Value) {
        let url = registry.endpoint("/subjects/a/versions").replacen("http:", "https:", 1);
        let client = security::client_trusting(&authority).expect("a generated CA");
        let request = client.post(url).header("content-type", "application/json");
        let mut response = request.send(json!({ "schema": record("A") }).to_string()).expect("the registry responds");
        let text = response.body_mut().read_to_string().expect("valid UTF-8");
        (response.status().as_u16(), serde_json::from_str(&text).expect("the response is JSON"))
    };
    let _leader = start(&[]);
    let without_ca = start(&["--follow"]);
    let (status, response) = register(&without_ca);
    let message = response["message"].as_str().unwrap_or_default();
    assert_eq!((status, &response["error_code"]), (500, &json!(50004)), "{response}");
    assert!(message.contains("CA certificate with --tls-ca"), "{message}");
    assert!(without_ca.log().contains("CA certificate with --tls-ca"), "{}", without_ca.log());
    let with_ca = start(&["--follow", "--tls-ca", ca]);
    let (status, response) = register(&with_ca);
    assert_eq!((status, &response["id"]), (200, &json!(1)), "{response}\n{}", with_ca.log());
}
