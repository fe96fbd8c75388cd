//! Tests that the client gives the same results for the responses of other registries.
//!
//! Karapace has no contexts, cannot delete settings, and returns only an id for a registration. Apicurio writes its
//! single context with colons, adds fields to errors, and has no setting but the compatibility level. Redpanda cannot
//! list schemas. Each rejects unsupported requests in its own format.

use std::thread;

use schema::Format;

use super::{listen, read_request, respond};
use crate::backup::Archive;
use crate::client::registry::Client;
use crate::client::registry::wire::{Against, Listing, NewSchema, SchemaVersion, Scope};

type MockResponse = (u16, &'static str);

/// A registry's response to unsupported requests, and its responses to the supported ones.
struct Dialect {
    unknown: MockResponse,
    responses: &'static [(&'static str, u16, &'static str)],
}

const KARAPACE: Dialect = Dialect {
    unknown: (404, r#"{"detail":"Not Found"}"#),
    responses: &[
        ("GET /subjects", 200, r#"["a","b"]"#),
        ("GET /subjects/a/versions", 200, "[1,2]"),
        ("GET /subjects/a/versions/1", 200, r#"{"subject":"a","version":1,"id":1,"schema":"\"int\""}"#),
        ("GET /subjects/a/versions/2", 200, r#"{"subject":"a","version":2,"id":2,"schema":"\"long\""}"#),
        ("GET /subjects/b/versions", 200, "[1]"),
        (
            "GET /subjects/b/versions/1",
            200,
            r#"{"subject":"b","version":1,"id":3,"schema":"{}","schemaType":"JSON","references":[]}"#,
        ),
        ("POST /subjects/a/versions", 200, r#"{"id":3}"#),
        (
            "POST /subjects/b/versions",
            422,
            r#"{"error_code":44302,"message":"Schema references are not supported for 'JSON' schema type"}"#,
        ),
        (
            "POST /compatibility/subjects/none/versions/latest",
            404,
            r#"{"error_code":40402,"message":"Version latest not found."}"#,
        ),
        (
            "POST /compatibility/subjects/a/versions/latest",
            200,
            r#"{"is_compatible":false,"messages":["reader type: int"]}"#,
        ),
        ("GET /config", 200, r#"{"compatibilityLevel":"BACKWARD"}"#),
        ("GET /config/a", 200, r#"{"compatibilityLevel":"FULL"}"#),
        (
            "GET /config/b",
            404,
            r#"{"error_code":40408,"message":"Subject 'b' does not have subject-level compatibility configured"}"#,
        ),
        ("DELETE /config/a", 405, r#"{"detail":"Method Not Allowed"}"#),
        ("GET /mode", 200, r#"{"mode":"READWRITE"}"#),
        ("GET /mode/a", 200, r#"{"mode":"READWRITE"}"#),
        ("GET /mode/b", 200, r#"{"mode":"READWRITE"}"#),
    ],
};

const APICURIO: Dialect = Dialect {
    unknown: (404, r#"{"error_code":404,"message":"HTTP 404 Not Found","detail":"NotFoundException","name":null}"#),
    responses: &[
        ("GET /contexts", 200, r#"[":.:"]"#),
        ("GET /schemas", 200, r#"[{"schema":"\"int\"","references":null}]"#),
        ("GET /subjects/a/versions", 200, "[1,2]"),
        ("GET /subjects/a/versions/1", 200, r#"{"subject":"a","version":1,"id":1,"schema":"\"int\"","metadata":null}"#),
        ("GET /subjects/a/versions/2", 200, r#"{"subject":"a","version":2,"id":2,"schema":"\"long\"","deleted":null}"#),
        ("GET /subjects/b/versions", 200, "[1]"),
        ("GET /subjects/b/versions/1", 200, r#"{"subject":"b","version":1,"id":3,"schema":"{}","schemaType":"JSON"}"#),
        ("GET /mode/a", 204, ""),
        ("GET /subjects", 200, r#"["b","a"]"#),
        ("POST /subjects/a/versions", 200, r#"{"id":3,"version":null}"#),
        (
            "POST /subjects/b/versions",
            409,
            r#"{"error_code":409,"message":"Incompatible artifact: b","detail":"RuleViolationException"}"#,
        ),
        ("GET /config", 200, r#"{"compatibilityLevel":"NONE"}"#),
        ("GET /config/a", 200, r#"{"compatibilityLevel":"FULL"}"#),
        ("GET /mode", 200, r#"{"mode":"READWRITE"}"#),
    ],
};

const REDPANDA: Dialect = Dialect {
    unknown: (404, r#"{"message": "Not found", "code": 404}"#),
    responses: &[
        ("GET /subjects", 200, r#"["a","b"]"#),
        ("GET /subjects/a/versions", 200, "[1,2]"),
        ("GET /subjects/a/versions/1", 200, r#"{"subject":"a","id":1,"version":1,"schema":"\"int\""}"#),
        ("GET /subjects/a/versions/2", 200, r#"{"subject":"a","id":2,"version":2,"schema":"\"long\""}"#),
        ("GET /subjects/b/versions", 200, "[1]"),
        ("GET /subjects/b/versions/1", 200, r#"{"subject":"b","id":3,"version":1,"schema":"{}","schemaType":"JSON"}"#),
        ("POST /subjects/a/versions", 200, r#"{"id":3}"#),
        ("POST /subjects/b/versions", 409, r#"{"error_code":409,"message":"Schema being registered is incompatible"}"#),
        ("GET /config", 200, r#"{"compatibilityLevel":"BACKWARD"}"#),
        ("GET /config/a", 200, r#"{"compatibilityLevel":"FULL"}"#),
        (
            "GET /config/b",
            404,
            r#"{"error_code":40408,"message":"Subject 'b' does not have subject-level compatibility configured"}"#,
        ),
        ("GET /mode", 200, r#"{"mode":"READWRITE"}"#),
        (
            "GET /mode/a",
            404,
            r#"{"error_code":40409,"message":"Subject 'a' does not have subject-level mode configured"}"#,
        ),
        (
            "GET /mode/b",
            404,
            r#"{"error_code":40409,"message":"Subject 'b' does not have subject-level mode configured"}"#,
        ),
    ],
};

/// A client for a mock registry of this dialect, which runs until the test ends.
fn client(dialect: &'static Dialect) -> Client {
    let (listener, client) = listen();
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            thread::spawn(move || {
                // All of these registries ignore unknown query parameters.
                let route = read_request(&stream).split(['?', ' ']).take(2).collect::<Vec<_>>().join(" ");
                let known = dialect.responses.iter().rfind(|(request, ..)| *request == route);
                respond(&stream, known.map_or(dialect.unknown, |(_, status, text)| (*status, *text)));
            });
        }
    });
    client
}

fn all_dialects() -> [Client; 3] {
    [&KARAPACE, &APICURIO, &REDPANDA].map(client)
}

#[test]
fn every_registry_exports_the_same_archive() {
    let summary = |archive: Archive| {
        let versions = archive.subjects.iter().flat_map(|(name, subject)| {
            let of = |version: &SchemaVersion| (name.clone(), version.version, version.id, version.format());
            subject.versions.values().map(of).collect::<Vec<_>>()
        });
        let versions: Vec<_> = versions.collect();
        let level = |name: &str| archive.subjects[name].settings.config.get("compatibility").cloned();
        (versions, level("a"), level("b"), archive.contexts.len())
    };
    for client in all_dialects() {
        let (avro, json) = (Some(Format::Avro), Some(Format::Json));
        let versions = [("a", 1, 1, avro), ("a", 2, 2, avro), ("b", 1, 3, json)];
        let versions = versions.map(|(name, version, id, format)| (name.to_owned(), version, id, format));
        let expected = (versions.to_vec(), Some("FULL".into()), None, 0);
        assert_eq!(summary(client.archive(":*:").unwrap()), expected);
    }
}

#[test]
fn registries_without_contexts_list_at_most_the_default() {
    let contexts = all_dialects().map(|client| client.contexts().unwrap());
    assert_eq!(contexts, [vec![], vec![".".to_owned()], vec![]]);
}

#[test]
fn a_registration_may_return_only_an_id() {
    for client in all_dialects() {
        let response = client.register("a", &NewSchema::new(Format::Avro, "\"int\""), true).unwrap();
        assert_eq!((response.id, response.version), (3, None));
        assert_eq!(client.subjects(Listing::default()).unwrap(), ["a", "b"]);
    }
}

#[test]
fn errors_carry_the_message_of_the_registry() {
    let refusals =
        all_dialects().map(|client| client.register("b", &NewSchema::new(Format::Json, "{}"), true).unwrap_err());
    let summary = refusals.map(|refusal| (refusal.is_incompatible(), refusal.reason.to_string()));
    let expected = [
        (false, "Schema references are not supported for 'JSON' schema type (HTTP 422)"),
        (true, "Incompatible artifact: b (HTTP 409)"),
        (true, "Schema being registered is incompatible (HTTP 409)"),
    ];
    assert_eq!(summary, expected.map(|(incompatible, text)| (incompatible, text.to_owned())));
}

#[test]
fn a_compatibility_check_of_a_missing_subject_has_no_verdict() {
    for client in all_dialects() {
        let schema = NewSchema::new(Format::Avro, "\"int\"");
        assert_eq!(client.test("none", Against::Latest, &schema, true).unwrap(), None);
    }
    let schema = NewSchema::new(Format::Avro, "\"int\"");
    let verdict = client(&KARAPACE).test("a", Against::Latest, &schema, true).unwrap().unwrap();
    assert_eq!((verdict.is_compatible, verdict.messages.len()), (false, 1));
}

#[test]
fn an_unsupported_config_deletion_is_an_error() {
    let refusal = client(&KARAPACE).delete_config(Scope::Subject("a")).unwrap_err();
    assert!(refusal.is_unknown_request());
}
