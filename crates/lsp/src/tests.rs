//! Tests of the protocol. Apart from the files under `/disk`, projects exist only as open documents.

use std::io;
use std::path::Path;

use lsp_server::{Message, Notification, Request};
use serde_json::{Value, json};

use crate::server::Server;
use crate::{Ending, Host};

const HEAD: &str = "topology: shop\nversion: 1\n";
const ROOT: &str = "file:///a%20b/%c3%a9/topology.yaml";

fn host() -> Host {
    let read = |path: &Path| match path.to_str() {
        Some("/disk/topology.yaml") => {
            Ok("\u{feff}x: 1\ntopology: a\nversion: 1\ninclude: '*/*.yaml'\nschemas: { s: s.avsc }".into())
        }
        _ => Err(io::ErrorKind::NotFound.into()),
    };
    Host { manifest: None, read, list: |_, _| Ok(Vec::new()), today: || None }
}

fn started(capabilities: &Value) -> Server {
    let mut server = Server::new(host());
    request(&mut server, "initialize", json!({ "capabilities": capabilities }));
    server
}

fn request(server: &mut Server, method: &str, params: Value) -> Value {
    json!(server.handle(Request { id: 1.into(), method: method.to_owned(), params }.into()))
}

fn notify(server: &mut Server, event: &str, uri: &str, text: &str) {
    let params =
        json!({ "textDocument": { "uri": uri, "version": 1, "text": text }, "contentChanges": [{ "text": text }] });
    server.handle(Notification { method: format!("textDocument/{event}"), params }.into());
}

/// The errors that are published for each URI.
fn errors(server: &mut Server) -> Value {
    let errors = |message: Message| {
        let params = json!(message)["params"].take();
        let errors = params["diagnostics"].as_array().unwrap().iter().filter(|found| found["severity"] == 1);
        (params["uri"].as_str().unwrap().to_owned(), errors.cloned().collect::<Value>())
    };
    server.publish().into_iter().map(errors).collect()
}

#[test]
fn columns_count_the_negotiated_units_even_after_a_secret() {
    let line = "access: { users: { u: { password: sé𝄞, nonsense: 1 } } }";
    let before = &line[..line.find("nonsense").unwrap()];
    let utf8 = json!({ "general": { "positionEncodings": ["utf-8"] } });
    for (capabilities, column) in [(json!({}), before.encode_utf16().count()), (utf8, before.len())] {
        let mut server = started(&capabilities);
        notify(&mut server, "didOpen", ROOT, &format!("{HEAD}{line}\n").replace('\n', "\r\n"));
        let published = errors(&mut server);
        let unknown = published[ROOT].as_array().unwrap().iter().find(|found| found["code"] == "manifest::unknown-key");
        assert_eq!(unknown.unwrap()["range"]["start"], json!({ "line": 2, "character": column }));
        assert!(!published.to_string().contains("sé"));
    }
}

#[test]
fn queued_changes_are_checked_once_and_fixed_findings_are_cleared() {
    let mut server = started(&json!({}));
    notify(&mut server, "didOpen", ROOT, &format!("{HEAD}topics: {{ a: [ }}"));
    assert_eq!(errors(&mut server)[ROOT][0]["code"], "yaml::syntax");
    notify(&mut server, "didChange", ROOT, "topology: {");
    notify(&mut server, "didChange", ROOT, HEAD);
    assert_eq!(errors(&mut server), json!({ ROOT: [] }));
    assert_eq!(errors(&mut server), json!({}));
}

#[test]
fn unsaved_included_and_schema_files_find_their_project_among_several() {
    let (root, team, schema) = ("file:///disk/topology.yaml", "file:///disk/teams/a.yaml", "file:///disk/s.avsc");
    let mut server = started(&json!({}));
    notify(&mut server, "didOpen", team, "schemas: { s: ../s.avsc }");
    notify(&mut server, "didOpen", schema, "{ \"type\": ");
    notify(&mut server, "didOpen", ROOT, HEAD);
    let published = errors(&mut server);
    assert_eq!(published[team][0]["relatedInformation"][0]["location"]["uri"], root);
    assert_eq!(published[root][0]["range"]["start"], json!({ "line": 0, "character": 0 }));
    assert_eq!((&published[schema][0]["source"], &published[ROOT]), (&json!("topology"), &json!([])));
    notify(&mut server, "didClose", team, "");
    notify(&mut server, "didClose", schema, "");
    assert_eq!(errors(&mut server), json!({ root: [], team: [], schema: [] }));
}

#[test]
fn every_request_gets_a_response() {
    let mut server = started(&json!({}));
    notify(&mut server, "didOpen", ROOT, "\u{feff}topology: 𝄞é\r\nversion: 1\r");
    for method in ["completion", "hover", "definition", "references", "codeAction", "prepareRename", "rename"] {
        let method = format!("textDocument/{method}");
        for (line, character) in [(0, 0), (0, 12), (0, 99), (1, 10), (2, 0), (u32::MAX, u32::MAX)] {
            let at = json!({ "line": line, "character": character });
            let range = json!({ "start": at, "end": at });
            let params = json!({ "textDocument": { "uri": ROOT }, "position": at, "range": range, "newName": "x" });
            let response = request(&mut server, &method, params);
            assert_eq!(response.get("result").is_none(), method.ends_with("ename"), "{response}");
        }
        assert_eq!(request(&mut server, &method, json!({ "textDocument": 1 }))["error"]["code"], -32602);
        let untitled = request(&mut server, &method, json!({ "textDocument": { "uri": "untitled:1" } }));
        assert_eq!(untitled.get("result"), Some(&Value::Null));
    }
    assert_eq!(request(&mut server, "nonsense", Value::Null)["error"]["code"], -32601);
}

#[test]
fn a_malformed_message_does_not_end_the_session() {
    let bodies = [
        r#"{"id":1,"method":"initialize"}"#,
        "{",
        r#"{"method":"textDocument/didOpen"}"#,
        r#"{"id":2,"method":"shutdown"}"#,
    ];
    let input: String = bodies.iter().map(|body| format!("Content-Length: {}\r\n\r\n{body}", body.len())).collect();
    assert_eq!(crate::serve(host(), io::Cursor::new(input), io::sink()).unwrap(), Ending::Shutdown);
}
