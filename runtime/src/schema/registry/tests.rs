//! Tests of registry requests, and of the handling of their responses.

use std::sync::{Arc, Mutex};

use topology_codec::Reference;

use super::*;

#[test]
fn percent_encodes_path_segments() {
    assert_eq!(encoded("orders-value"), "orders-value");
    assert_eq!(encoded("a/b c:ü"), "a%2Fb%20c%3A%C3%BC");
}

#[test]
fn lookups_include_the_schema_type_and_reference_versions() {
    assert_eq!(lookup_body(SchemaFormat::Avro, "{}", &[], &BTreeMap::new(), ""), json!({ "schema": "{}" }));
    let versions = BTreeMap::from([("money.proto", 3), ("other.proto", 1)]);
    let look_up = lookup_body(SchemaFormat::Protobuf, "syntax = \"proto3\";", &["money.proto"], &versions, "");
    let references = json!([{ "name": "money.proto", "subject": "money.proto", "version": 3 }]);
    let expected = json!({ "schema": "syntax = \"proto3\";", "schemaType": "PROTOBUF", "references": references });
    assert_eq!(look_up, expected);
}

/// Looks up a schema in a mock registry that records the requests, and returns consecutive ids and versions.
async fn look_up(contract: &'static Contract) -> (u32, Vec<(String, Value)>) {
    let questions: Arc<Mutex<Vec<(String, Value)>>> = Arc::default();
    let keep = Arc::clone(&questions);
    let handler = move |uri: axum::http::Uri, body: String| async move {
        let mut questions = keep.lock().unwrap();
        questions.push((uri.path().to_owned(), serde_json::from_str(&body).unwrap()));
        let number = questions.len();
        json!({ "id": number, "version": number * 10 }).to_string()
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let server = tokio::spawn(axum::serve(listener, axum::Router::new().fallback(handler)).into_future());
    let id = Registry::new(Some(&RegistrySettings { url, ..Default::default() })).look_up("a b", contract).await;
    server.abort();
    let questions = questions.lock().unwrap().clone();
    (id.unwrap(), questions)
}

#[tokio::test]
async fn looks_up_references_before_their_schema() {
    const CONTRACT: Contract = Contract {
        format: SchemaFormat::Protobuf,
        text: "root",
        refers_to: &["shop/money.proto"],
        references: &[
            Reference { name: "unit.proto", text: "unit", refers_to: &[] },
            Reference { name: "shop/money.proto", text: "money", refers_to: &["unit.proto"] },
        ],
        ..Contract::avro("shop.Customer", "root")
    };
    let (id, questions) = look_up(&CONTRACT).await;
    assert_eq!(id, 3);
    let reference = |name: &str, version: i64| json!([{ "name": name, "subject": name, "version": version }]);
    let expected = [
        ("/subjects/unit.proto", json!({ "schema": "unit", "schemaType": "PROTOBUF" })),
        (
            "/subjects/shop%2Fmoney.proto",
            json!({ "schema": "money", "schemaType": "PROTOBUF", "references": reference("unit.proto", 10) }),
        ),
        (
            "/subjects/a%20b",
            json!({ "schema": "root", "schemaType": "PROTOBUF", "references": reference("shop/money.proto", 20) }),
        ),
    ];
    assert_eq!(questions, expected.map(|(path, body)| (path.to_owned(), body)));
}

#[tokio::test]
async fn looks_up_a_reference_under_its_declared_subject() {
    const UNIT: &str = "Unit\t:.eu:${prefix}unit\t\t${prefix}unit";
    const MONEY: &str = "Money\t:.eu:money\t1";
    const CONTRACT: Contract = Contract {
        refers_to: &[MONEY],
        references: &[
            Reference { name: UNIT, text: "unit", refers_to: &[] },
            Reference { name: MONEY, text: "money", refers_to: &[UNIT] },
        ],
        ..Contract::avro("Bill", "root")
    };
    let (_, questions) = look_up(&CONTRACT).await;
    assert_eq!(questions[0].0, "/subjects/%3A.eu%3Aunit");
    assert_eq!(questions[1].1["references"], json!([{ "name": "Unit", "subject": "unit", "version": 10 }]));
    assert_eq!(questions[2].1["references"], json!([{ "name": "Money", "subject": ":.eu:money", "version": 20 }]));
}

#[test]
fn distinguishes_a_missing_schema_from_a_wrong_url() {
    let registry = Registry::new(None);
    let missing = registry.check_status(404, "/subjects/a", json!({ "error_code": 40401 })).unwrap_err();
    assert!(matches!(missing, RegistryError::NotFound { .. }));
    for body in [Value::Null, json!({ "error_code": 404, "message": "HTTP 404 Not Found" })] {
        let elsewhere = registry.check_status(404, "/subjects/a", body).unwrap_err();
        assert!(matches!(elsewhere, RegistryError::Refused { status: 404, .. }));
    }
}

#[test]
fn retries_only_transient_errors() {
    let registry = Registry::new(None);
    let busy = registry.check_status(503, "/", Value::Null).unwrap_err();
    assert!(!busy.is_permanent());
    let denied = registry.check_status(401, "/", Value::Null).unwrap_err();
    assert!(denied.is_permanent());
}

/// A mock registry that serves `(path, status, body)` responses, and 404 for any other path.
async fn registry_of(responses: &'static [(&str, u16, &str)]) -> Registry {
    let handler = move |uri: axum::http::Uri| async move {
        let path = uri.path_and_query().map(ToString::to_string).unwrap_or_default();
        let found = responses.iter().find(|(look_up, ..)| *look_up == path);
        let (_, status, body) = found.unwrap_or(&("", 404, r#"{"error_code":40402,"message":"Version not found."}"#));
        let location = if (300..400).contains(status) { *body } else { "" };
        (axum::http::StatusCode::from_u16(*status).unwrap(), [("location", location)], *body)
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(handler)).into_future());
    Registry::new(Some(&RegistrySettings { url, ..Default::default() }))
}

#[tokio::test]
async fn fetches_a_shared_reference_once_even_if_its_version_is_deleted() {
    const TO_MONEY: &str =
        r#"{"schema":"uses money","references":[{"name":"shop.Money","subject":"money","version":2}]}"#;
    let registry = registry_of(&[
        (
            "/schemas/ids/7",
            200,
            r#"{"schema":"root","references":[{"name":"shop.Line","subject":"line","version":1},
                {"name":"shop.Fee","subject":"fee","version":1},{"name":"shop.Money","subject":"money","version":2}]}"#,
        ),
        ("/subjects/line/versions/1?deleted=true", 200, TO_MONEY),
        ("/subjects/fee/versions/1?deleted=true", 200, TO_MONEY),
        // Without `deleted=true`, a registry reports a soft-deleted version as missing.
        ("/subjects/money/versions/2?deleted=true", 200, r#"{"schema":"money"}"#),
    ])
    .await;
    let schema = registry.schema(7, vec!["unknown".to_owned()]).await.unwrap();
    assert_eq!(schema.references, ["money", "uses money", "uses money"]);
}

#[tokio::test]
async fn fetches_a_schema_and_its_references_from_the_context_of_its_subject() {
    let registry = registry_of(&[
        ("/schemas/ids/7?subject=a", 200, r#"{"schema":"unrelated"}"#),
        (
            "/schemas/ids/7?subject=b",
            200,
            r#"{"subject":":.east:b","schema":"root","references":[{"name":"M","subject":"money","version":1}]}"#,
        ),
        ("/subjects/%3A.east%3Amoney/versions/1?deleted=true", 200, r#"{"schema":"money"}"#),
    ])
    .await;
    let schema = registry.schema(7, vec!["a".to_owned(), "b".to_owned()]).await.unwrap();
    assert_eq!(schema.text, "root");
    assert_eq!(schema.references, ["money"]);
}

#[tokio::test]
async fn rejects_a_redirect_and_reports_its_target() {
    const CONTRACT: Contract = Contract::avro("a.B", "{}");
    let registry = registry_of(&[("/subjects/b", 301, "https://new.example.com/registry/subjects/b")]).await;
    let error = registry.look_up("b", &CONTRACT).await.unwrap_err();
    assert!(error.is_permanent());
    let message = error.to_string();
    assert!(
        message.contains("redirects to https://new.example.com/registry; set TOPOLOGY_SCHEMA_REGISTRY_URL"),
        "{message}"
    );
}

#[tokio::test]
async fn keys_get_the_id_of_their_pinned_version_if_it_has_their_encoding() {
    use axum::http::{StatusCode, Uri};

    use crate::schema::format::Utf8;
    use crate::schema::topic::Topic;

    const KEY: Contract = Contract::avro("", r#""string""#);
    let handler = |uri: Uri| async move {
        let body = match uri.path().trim_start_matches("/subjects/") {
            "old-key/versions" => json!([1, 2]),
            "new-key/versions" => json!([1]),
            "old-key/versions/1" => json!({ "id": 7, "schema": r#"{"type":"string","avro.java.string":"String"}"# }),
            "old-key/versions/2" => json!({ "id": 8, "schema": r#""long""# }),
            "new-key/versions/1" => json!({ "id": 9, "schema": KEY.text }),
            _ => return (StatusCode::NOT_FOUND, json!({ "error_code": 40402 }).to_string()),
        };
        (StatusCode::OK, body.to_string())
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(handler)).into_future());
    let registry = Registry::new(Some(&RegistrySettings { url, ..Default::default() }));
    let id = async |topic: Topic<Utf8, Utf8>, version: u32| {
        registry.writer_id("unused", &KEY, topic.with_key_version(version).key_version().as_ref()).await
    };
    assert_eq!(id(Topic::new("old"), 1).await.unwrap(), 7);
    assert_eq!(id(Topic::new("internal").with_key_source("old", "old-key"), 1).await.unwrap(), 7);
    assert_eq!(id(Topic::new("new"), 3).await.unwrap(), 9);
    for (version, problem) in [(2, "encodes keys differently"), (3, "does not exist")] {
        let error = id(Topic::new("old"), version).await.unwrap_err();
        assert!(error.is_permanent() && error.to_string().contains(problem), "{error}");
    }
}
