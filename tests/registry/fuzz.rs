//! Generates requests from the registry's own `OpenAPI` document, and checks every response against it.

use proptest::prelude::*;
use proptest::test_runner::{Config, TestRunner};
use serde_json::{Value, json};

use crate::client::{Request, Response};
use crate::fixtures::shared;

const REQUESTS: u32 = 1500;

/// A request to an operation of the document.
#[derive(Clone, Debug)]
struct Case {
    pattern: String,
    method: String,
    request: Request,
}

#[test]
fn every_response_conforms_to_the_openapi_document() {
    let registry = shared();
    let document = registry.get("/openapi.json").json();
    let mut runner = TestRunner::new(Config { cases: REQUESTS, failure_persistence: None, ..Config::default() });
    let result = runner.run(&requests(&document), |case| {
        let response = case.request.send(registry.address);
        check_response(&document, &case, &response).map_err(TestCaseError::fail)
    });
    if let Err(failure) = result {
        panic!("{failure}");
    }
    assert_eq!(registry.get("/health/ready").status, 200);
}

#[test]
fn the_openapi_document_is_complete() {
    let registry = shared();
    let document = registry.get("/openapi.json").json();
    let paths = document["paths"].as_object().expect("there are paths");
    for (pattern, item) in paths {
        let allowed = Request::new("OPTIONS", &pattern.replace(['{', '}'], "x")).send(registry.address);
        let allowed = allowed.header("allow").expect("every path has an Allow header").to_uppercase();
        for method in ["get", "post", "put", "delete"] {
            let served = allowed.split(", ").any(|name| name.eq_ignore_ascii_case(method));
            assert_eq!(item.get(method).is_some(), served, "{method} {pattern}");
        }
        for operation in operations(item) {
            let parameters = item["parameters"].as_array().into_iter().chain(operation["parameters"].as_array());
            assert!(parameters.flatten().all(|parameter| resolved(&document, parameter)["name"].is_string()));
        }
    }
}

/// Generates requests to any operation, with valid and invalid parameter values.
fn requests(document: &Value) -> BoxedStrategy<Case> {
    let mut cases = Vec::new();
    for (pattern, item) in document["paths"].as_object().expect("there are paths") {
        for method in ["get", "post", "put", "delete"] {
            let Some(operation) = item.get(method) else { continue };
            let parameters = item["parameters"].as_array().into_iter().chain(operation["parameters"].as_array());
            let parameters: Vec<_> =
                parameters.flatten().map(|parameter| resolved(document, parameter).clone()).collect();
            let body = operation.get("requestBody").map_or_else(|| Just(Vec::new()).boxed(), |_| bodies());
            cases.push(case(pattern.clone(), method.to_uppercase(), &parameters, body));
        }
    }
    proptest::strategy::Union::new(cases).boxed()
}

fn case(pattern: String, method: String, parameters: &[Value], body: BoxedStrategy<Vec<u8>>) -> BoxedStrategy<Case> {
    let values: Vec<_> = parameters.iter().map(value).collect();
    let parameters = parameters.to_vec();
    (values, body, prop_oneof![9 => Just(""), 1 => Just("/contexts/.fuzz")], headers())
        .prop_map(move |(values, body, context, headers)| {
            let mut path = pattern.clone();
            let mut query = Vec::new();
            for (parameter, value) in parameters.iter().zip(values) {
                let name = parameter["name"].as_str().unwrap_or_default();
                match (parameter["in"].as_str(), value) {
                    // An empty path parameter would select another route, so it gets a placeholder.
                    (Some("path"), value) => {
                        path = path.replace(&format!("{{{name}}}"), &encoded(&value.unwrap_or("a".into())));
                    }
                    (_, Some(value)) => query.push(format!("{name}={}", encoded(&value))),
                    (_, None) => {}
                }
            }
            let query = if query.is_empty() { String::new() } else { format!("?{}", query.join("&")) };
            let own = ["/health", "/status", "/_health", "/master", "/openapi", "/metrics"];
            let context = if pattern == "/" || own.iter().any(|own| pattern.starts_with(own)) { "" } else { context };
            let mut request = Request::new(&method, &format!("{context}{path}{query}"));
            request.headers = headers;
            request.body = body;
            Case { pattern: pattern.clone(), method: method.to_lowercase(), request }
        })
        .boxed()
}

fn value(parameter: &Value) -> BoxedStrategy<Option<String>> {
    let valid = match parameter["schema"]["type"].as_str() {
        Some("boolean") => prop_oneof![Just("true".to_owned()), Just("false".to_owned())].boxed(),
        Some("integer") => prop_oneof![
            (-2..5_i64).prop_map(|number| number.to_string()),
            any::<i64>().prop_map(|number| number.to_string())
        ]
        .boxed(),
        _ => prop_oneof![
            Just("a"),
            Just("b"),
            Just("latest"),
            Just("1"),
            Just("-1"),
            Just(":.fuzz:a"),
            Just(":*:"),
            Just("resolved"),
            Just("serialized"),
            Just("qualified"),
            Just(".fuzz")
        ]
        .prop_map(str::to_owned)
        .boxed(),
    };
    prop_oneof![
        3 => valid.prop_map(Some),
        1 => Just(None),
        1 => any::<String>().prop_filter("a segment is not empty", |text| !text.is_empty()).prop_map(Some),
    ]
    .boxed()
}

fn headers() -> BoxedStrategy<Vec<(String, String)>> {
    let kinds = prop_oneof![
        20 => Just("application/vnd.schemaregistry.v1+json"),
        2 => Just("application/json"),
        1 => Just("text/plain"),
        1 => Just("*"),
    ];
    let accepts =
        prop_oneof![20 => Just("*/*"), 2 => Just("application/json"), 1 => Just("text/html"), 1 => Just(";;,")];
    let header = |name: &str, value: &str| (name.to_owned(), value.to_owned());
    (kinds, accepts)
        .prop_map(move |(kind, accept)| vec![header("Content-Type", kind), header("Accept", accept)])
        .boxed()
}

/// Generates request bodies: well-formed, corrupted in one byte, and random.
fn bodies() -> BoxedStrategy<Vec<u8>> {
    let schemas = prop_oneof![
        Just(r#""int""#),
        Just(r#"{"type":"record","name":"R","fields":[{"name":"a","type":"int"}]}"#),
        Just(r#"{"type":"record","name":"R","fields":[{"name":"b","type":["null","R"],"default":null}]}"#),
        Just(r#"{"type":"object","properties":{"a":{"$ref":"r"}}}"#),
        Just(r#"syntax = "proto3"; message M { int32 a = 1; }"#),
        Just("{"),
        Just(""),
    ];
    let types = prop_oneof![Just("AVRO"), Just("JSON"), Just("PROTOBUF"), Just("XML")];
    let register = (schemas, types, -2..4_i64, any::<bool>()).prop_map(|(schema, schema_type, number, references)| {
        let references =
            if references { json!([{ "name": "r", "subject": "a", "version": number }]) } else { json!([]) };
        json!({ "schema": schema, "schemaType": schema_type, "references": references, "version": number,
                "metadata": { "properties": { "a": "b" } } })
    });
    let variants =
        prop_oneof![Just("NONE"), Just("FULL"), Just("READWRITE"), Just("IMPORT"), Just("LENIENT"), Just("x")];
    let fields =
        prop_oneof![Just("compatibility"), Just("mode"), Just("alias"), Just("compatibilityPolicy"), Just("normalize")];
    let settings = (fields, variants).prop_map(|(field, variant)| json!({ field: variant }));
    let nulls = Just(json!({ "compatibility": null, "mode": null, "schema": null }));
    let valid = prop_oneof![6 => register, 3 => settings, 1 => nulls].prop_map(|body| body.to_string().into_bytes());
    let damaged = (valid.clone(), any::<prop::sample::Index>(), any::<u8>()).prop_map(|(mut body, index, byte)| {
        let index = index.index(body.len());
        body[index] = byte;
        body
    });
    prop_oneof![8 => valid, 2 => damaged, 1 => prop::collection::vec(any::<u8>(), 0..200)].boxed()
}

/// Checks that the status and the body of a response are documented for its operation.
fn check_response(document: &Value, case: &Case, response: &Response) -> Result<(), String> {
    let operation = &document["paths"][&case.pattern][&case.method];
    let describe = || format!("{} {} {}", response.status, response.body, String::from_utf8_lossy(&case.request.body));
    if matches!(response.status, 500..=599) {
        return Err(format!("server error: {}", describe()));
    }
    let documented = &operation["responses"][response.status.to_string()];
    if documented.is_null() {
        return Err(format!("this status is not documented: {}", describe()));
    }
    let documented = resolved(document, documented);
    let Some(content) = documented["content"].as_object().and_then(|content| content.values().next()) else {
        return if response.body.is_empty() { Ok(()) } else { Err(format!("no body is documented: {}", describe())) };
    };
    if content["schema"] == json!({}) || content["schema"]["type"] == "string" {
        return Ok(());
    }
    let body = serde_json::from_str(&response.body).map_err(|error| format!("{error}: {}", describe()))?;
    validate(document, &content["schema"], &body).map_err(|reason| format!("{reason}: {}", describe()))
}

/// Validates a value against a schema of the document: types, enums, and required or undocumented properties.
fn validate(document: &Value, schema: &Value, value: &Value) -> Result<(), String> {
    let schema = resolved(document, schema);
    if let Some(alternatives) = schema["anyOf"].as_array() {
        let mut results = alternatives.iter().map(|alternative| validate(document, alternative, value));
        return if results.any(|result| result.is_ok()) {
            Ok(())
        } else {
            Err(format!("{value} matches no alternative of {schema}"))
        };
    }
    if let Some(variants) = schema["enum"].as_array() {
        return if variants.contains(value) { Ok(()) } else { Err(format!("{value} is none of {schema}")) };
    }
    let has_type = match schema["type"].as_str() {
        Some("object") => value.is_object(),
        Some("array") => value.is_array(),
        Some("string") => value.is_string(),
        Some("integer") => value.is_i64() || value.is_u64(),
        Some("boolean") => value.is_boolean(),
        Some("null") => value.is_null(),
        _ => true,
    };
    if !has_type {
        return Err(format!("{value} is not {schema}"));
    }
    for item in value.as_array().into_iter().flatten() {
        validate(document, &schema["items"], item)?;
    }
    let Some(properties) = schema["properties"].as_object() else { return Ok(()) };
    let missing = schema["required"]
        .as_array()
        .into_iter()
        .flatten()
        .find(|name| value.get(name.as_str().unwrap_or_default()).is_none());
    if let Some(name) = missing {
        return Err(format!("{name} is missing"));
    }
    for (name, value) in value.as_object().into_iter().flatten() {
        let known = properties.get(name).ok_or_else(|| format!("`{name}` is not documented"))?;
        validate(document, known, value)?;
    }
    Ok(())
}

fn operations(item: &Value) -> impl Iterator<Item = &Value> {
    ["get", "post", "put", "delete"].into_iter().filter_map(|method| item.get(method))
}

/// Resolves a `$ref`, or returns any other value unchanged.
fn resolved<'a>(document: &'a Value, value: &'a Value) -> &'a Value {
    match value["$ref"].as_str().and_then(|reference| reference.strip_prefix('#')) {
        Some(pointer) => document.pointer(pointer).expect("every reference resolves"),
        None => value,
    }
}

fn encoded(text: &str) -> String {
    text.bytes()
        .map(|byte| if byte.is_ascii_alphanumeric() { char::from(byte).to_string() } else { format!("%{byte:02X}") })
        .collect()
}
