//! Tests `schema check --against registry` with a mock registry.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use tempfile::TempDir;
use topology_tests::mock_server::{MockServer, Response};

use crate::folder::folder;
use crate::transcript;

const ORDER: &str = r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"string"}]}"#;
const MANIFEST: &str = "topology: shop
version: 1
schemas: { order: order.avsc }
topics: { orders: { key: string, value: order } }
producers: { checkout: { topics: [orders] } }
consumers: { billing: { topics: [orders] } }
";

/// Starts a mock registry that has these versions of `orders-value`, and returns its URL.
fn registry(versions: &[Value]) -> String {
    let mut responses = BTreeMap::from([
        ("GET /subjects".to_owned(), json!(["orders-value"])),
        ("GET /config".to_owned(), json!({"compatibilityLevel": "BACKWARD"})),
        ("GET /config/orders-value".to_owned(), json!({"compatibilityLevel": "BACKWARD"})),
        ("GET /mode/orders-value".to_owned(), json!({"mode": "READWRITE"})),
        ("GET /subjects/orders-value/versions".to_owned(), (1..=versions.len()).collect()),
    ]);
    for (version, number) in versions.iter().zip(1..) {
        let mut version = version.clone();
        for (key, value) in [("subject", json!("orders-value")), ("version", json!(number)), ("id", json!(number))] {
            version[key] = value;
        }
        responses.insert("GET /subjects/orders-value/versions/latest".to_owned(), version.clone());
        responses.insert(format!("GET /subjects/orders-value/versions/{number}"), version);
    }
    let server = MockServer::start(move |request| {
        Some(match responses.get(&request.route()) {
            Some(response) => Response::new(200, response.to_string()),
            None => Response::new(404, json!({"error_code": 40403, "message": "not found"}).to_string()),
        })
    });
    server.url
}

fn project() -> TempDir {
    let order = ORDER.replace("]}", r#",{"name":"total","type":"int"}]}"#);
    folder(&[("topology.yaml", MANIFEST), ("order.avsc", &order)])
}

fn check(versions: &[Value], args: &[&str]) -> String {
    let url = registry(versions);
    let fixed = ["schema", "check", "--against", "registry", "--registry-url", &url];
    transcript(project().path(), &[&fixed, args].concat())
}

const FILE_ARGS: [&str; 3] = ["--subject", "orders-value", "order.avsc"];

/// Version 1 is incompatible but is not the latest, so it must not be compared in place of the unreadable version 2.
#[test]
fn an_unreadable_version_is_reported_as_not_compared() {
    let versions = [json!({"schema": ORDER}), json!({"schema": "\"NoSuchType\""})];
    insta::assert_snapshot!("unreadable_file", check(&versions, &FILE_ARGS));
    insta::assert_snapshot!("unreadable_project", check(&versions, &[]));
}

#[test]
fn a_transitive_check_still_compares_the_readable_versions() {
    let versions = [json!({"schema": ORDER}), json!({"schema": "\"NoSuchType\""})];
    let transitive = ["--level", "BACKWARD_TRANSITIVE"];
    insta::assert_snapshot!("transitive_file", check(&versions, &[&FILE_ARGS[..], &transitive].concat()));
    insta::assert_snapshot!("transitive_project", check(&versions, &transitive));
}

#[test]
fn a_subject_of_another_format_is_not_reported_as_compatible() {
    let versions = [json!({"schema": "{}", "schemaType": "JSON"})];
    insta::assert_snapshot!("other_format_file", check(&versions, &FILE_ARGS));
    insta::assert_snapshot!("other_format_project", check(&versions, &[]));
}
