//! Tests the requests of the registry client against a mock server with scripted responses.

mod dialects;

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::ops::ControlFlow;
use std::sync::mpsc::{Receiver, channel};
use std::thread;

use schema::Format;

use super::Client;
use super::wire::{Against, Listing, NewSchema, SchemaVersion, Scope};
use crate::backup::{ImportPlan, Imported, Settings};
use crate::client::connection::{RegistryEndpoint, Timeouts};

/// A mock registry that sends these responses in order, and a channel with the requests that it received.
fn registry(responses: &[(u16, &str)]) -> (Client, Receiver<String>) {
    let responses: Vec<_> = responses.iter().map(|(status, text)| (*status, (*text).to_owned())).collect();
    let ((listener, client), (pending, requests)) = (listen(), channel());
    thread::spawn(move || {
        for ((status, text), stream) in responses.into_iter().zip(listener.incoming().flatten()) {
            drop(pending.send(read_request(&stream)));
            respond(&stream, (status, &text));
        }
    });
    (client, requests)
}

/// The listener of a mock registry, and a client for it.
fn listen() -> (TcpListener, Client) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    (listener, Client::new(&RegistryEndpoint::new(&url, None), Timeouts::default(), None).unwrap())
}

/// The method, the path, any credentials in brackets, and the body of a request.
fn read_request(stream: &TcpStream) -> String {
    let mut reader = BufReader::new(stream);
    let head: Vec<String> = (&mut reader).lines().map(Result::unwrap).take_while(|line| !line.is_empty()).collect();
    let header =
        |name: &str| head.iter().find_map(|line| line.to_lowercase().starts_with(name).then(|| &line[name.len()..]));
    let mut body = vec![0; header("content-length: ").map_or(0, |length| length.parse().unwrap())];
    reader.read_exact(&mut body).unwrap();
    let authorization = header("authorization: ").map_or_default(|value| format!(" [{value}]"));
    let request = head[0].trim_end_matches(" HTTP/1.1");
    format!("{request}{authorization} {}", String::from_utf8(body).unwrap()).trim_end().to_owned()
}

fn respond(mut stream: &TcpStream, (status, text): (u16, &str)) {
    let (length, pause) = (text.len(), if status == 429 { "Retry-After: 0\r\n" } else { "" });
    write!(stream, "HTTP/1.1 {status} X\r\n{pause}Content-Length: {length}\r\nConnection: close\r\n\r\n{text}")
        .unwrap();
}

#[test]
fn empty_fields_are_omitted_and_normalize_is_always_sent() {
    let (client, requests) = registry(&[(200, r#"{"id":7}"#)]);
    let response = client.register("a b/c", &NewSchema::new(Format::Avro, "\"int\""), false).unwrap();
    assert_eq!((response.id, response.version), (7, None));
    assert_eq!(requests.recv().unwrap(), r#"POST /subjects/a%20b%2Fc/versions?normalize=false {"schema":"\"int\""}"#);
}

#[test]
fn responses_with_missing_or_unknown_fields_are_parsed() {
    let response =
        r#"{"subject":"s","version":2,"id":9,"schema":"x","references":null,"metadata":null,"ts":1,"new":{}}"#;
    let (client, _requests) = registry(&[(200, response)]);
    let latest = client.latest("s").unwrap().unwrap();
    assert_eq!((latest.id, latest.version, latest.format()), (9, 2, Some(Format::Avro)));
    assert!(latest.references.is_empty() && latest.metadata.is_none());
}

#[test]
fn transient_failures_are_retried() {
    let (client, requests) =
        registry(&[(503, "{}"), (500, r#"{"error_code":50001,"message":"store"}"#), (200, "[\"a\"]"), (200, "[]")]);
    assert_eq!(client.subjects(Listing::default()).unwrap(), ["a"]);
    assert_eq!(requests.iter().take(3).count(), 3);
}

#[test]
fn rate_limited_requests_are_retried_until_they_succeed() {
    let responses = [[(429, "{}"); 9].as_slice(), &[(200, "[\"a\"]"), (200, "[]")]].concat();
    let (client, _requests) = registry(&responses);
    assert_eq!(client.subjects(Listing::default()).unwrap(), ["a"]);
}

#[test]
fn a_deletion_with_an_unknown_outcome_is_not_retried() {
    let (client, _requests) = registry(&[(500, "{}"), (200, "1")]);
    assert_eq!(client.delete_version("s", 1, false).unwrap_err().status, 500);
}

#[test]
fn a_list_ends_at_a_page_with_nothing_new() {
    for last in [(200, "[]"), (200, r#"["c","a"]"#), (404, "")] {
        let (client, requests) = registry(&[(200, r#"["a","b"]"#), (200, r#"["c"]"#), last]);
        assert_eq!(client.subjects(Listing::default()).unwrap(), ["a", "b", "c"]);
        assert_eq!(requests.iter().nth(2).unwrap(), "GET /subjects?offset=3&limit=100000");
    }
}

#[test]
fn each_error_code_of_an_incompatible_schema_is_recognized() {
    for body in [r#"{"error_code":409,"message":"m"}"#, r#"{"error_code":40901,"message":"m"}"#, ""] {
        let (client, _requests) = registry(&[(409, body)]);
        let refusal = client.register("s", &NewSchema::new(Format::Avro, "\"int\""), false).unwrap_err();
        assert!(refusal.is_incompatible(), "{body}");
    }
}

#[test]
fn compatibility_messages_are_returned_verbatim() {
    let (client, requests) = registry(&[(200, r#"{"is_compatible":false,"messages":["{errorType:'X', \"a\": 1}"]}"#)]);
    let schema = NewSchema::new(Format::Json, "{}");
    let verdict = client.test("s", Against::Latest, &schema, true).unwrap().unwrap();
    assert_eq!(verdict.messages, ["{errorType:'X', \"a\": 1}"]);
    let pending = requests.recv().unwrap();
    assert!(
        pending.starts_with("POST /compatibility/subjects/s/versions/latest?normalize=true&verbose=true"),
        "{pending}"
    );
    let (client, _requests) = registry(&[(404, "<html>not here</html>")]);
    assert_eq!(client.test("s", Against::Level, &schema, true).unwrap(), None);
}

#[test]
fn unknown_settings_are_preserved() {
    let (client, _requests) = registry(&[(200, r#"{"compatibilityLevel":"SOMETHING_NEW","defaultMetadata":"other"}"#)]);
    let config = client.config(Scope::Subject("s")).unwrap().unwrap();
    assert_eq!(config.compatibility, None);
    assert_eq!(config.others["defaultMetadata"], "other");
}

#[test]
fn responses_of_other_servers_are_described() {
    let reason = |status: u16, text: &str| {
        let (client, _requests) = registry(&[(status, text)]);
        client.latest("s").unwrap_err().reason.to_string()
    };
    assert!(reason(200, "<html>Log in</html>").ends_with("it returned a web page"));
    assert_eq!(reason(403, "<html>Forbidden</html>"), "not authorized: a web page (HTTP 403)");
    assert_eq!(reason(302, ""), "redirected to nowhere");
    assert_eq!(reason(418, "short\u{7} and\nstout"), "short and (HTTP 418)");
}

#[test]
fn a_token_takes_precedence_over_a_password() {
    let (client, requests) = registry(&[(200, "[]")]);
    let endpoint = RegistryEndpoint::new(client.url(), Some(("u".into(), "p".into()))).with_token("secret");
    let client = Client::new(&endpoint, Timeouts::default(), None).unwrap();
    assert_eq!(client.versions("s", true).unwrap(), Vec::<u32>::new());
    assert_eq!(requests.recv().unwrap(), "GET /subjects/s/versions?deleted=true&offset=0&limit=100000 [Bearer secret]");
}

/// A plan that writes one version of `a`.
fn one_version() -> ImportPlan {
    let version = SchemaVersion { subject: "a".to_owned(), version: 1, id: 7, ..SchemaVersion::default() };
    ImportPlan { steps: vec![vec![version]], ..ImportPlan::default() }
}

#[test]
fn a_failed_import_says_which_subjects_stay_in_mode_import() {
    let (client, _requests) = registry(&[
        (404, r#"{"error_code":40409,"message":"none"}"#),
        (200, "{}"),
        (422, r#"{"error_code":42205,"message":"taken"}"#),
        (403, r#"{"error_code":40301,"message":"not you"}"#),
    ]);
    let refusal = client.import(&one_version(), &|_| ControlFlow::Continue(())).unwrap_err();
    assert_eq!(
        refusal.reason.to_string(),
        "taken (HTTP 422); could not revert mode IMPORT on `a` (not authorized: not you (HTTP 403))"
    );
}

#[test]
fn modes_are_restored_verbatim_and_written_last() {
    let (client, requests) = registry(&[
        (200, r#"{"mode":"READONLY_OVERRIDE"}"#),
        (200, "{}"),
        (200, r#"{"id":7}"#),
        (200, "{}"),
        (200, "{}"),
        (200, "{}"),
    ]);
    let config = serde_json::json!({ "compatibility": "NONE" }).as_object().cloned().unwrap();
    let settings = [
        (String::new(), Settings { mode: Some("FORWARD".to_owned()), ..Settings::default() }),
        ("b".to_owned(), Settings { config, mode: None }),
    ];
    let plan = ImportPlan { settings: settings.into(), ..one_version() };
    assert_eq!(client.import(&plan, &|_| ControlFlow::Continue(())).unwrap(), Imported::Whole);
    let pending: Vec<String> = requests.iter().take(6).collect();
    assert_eq!(
        pending,
        [
            "GET /mode/a",
            r#"PUT /mode/a?force=true {"mode":"IMPORT"}"#,
            r#"POST /subjects/a/versions?normalize=false {"schema":"","version":1,"id":7}"#,
            r#"PUT /mode/a?force=true {"mode":"READONLY_OVERRIDE"}"#,
            r#"PUT /config/b {"compatibility":"NONE"}"#,
            r#"PUT /mode?force=true {"mode":"FORWARD"}"#,
        ]
    );
}
