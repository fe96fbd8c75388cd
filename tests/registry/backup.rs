//! Checks that `registry export` and `registry import` copy a registry completely, and stop at conflicts.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Stdio;

use serde_json::json;
use tempfile::TempDir;
use topology_tests::binary::{self, Outcome};
use topology_tests::poll;

use crate::client::Request;
use crate::fixtures::Standalone;

const GLOBAL: &str = ":.__GLOBAL:";

#[test]
fn an_export_and_import_reproduce_the_registry() {
    let (source, target, home) = (filled(), Standalone::start(&[]), home());
    export(&source, &home, "source");

    let dry = import(&target, &home, "source", &["--dry-run"]).expect_code(0);
    assert!(dry.stdout.contains("+ orders-value version 1 (id 3)"), "{}", dry.stdout);
    assert_eq!(target.get("/subjects?deleted=true").body, "[]");
    assert_eq!(target.get("/contexts").body, "[\".\"]");
    assert_eq!(target.get("/config").json(), json!({ "compatibilityLevel": "BACKWARD" }));

    import(&target, &home, "source", &["--yes"]).expect_code(0);
    export(&target, &home, "target");
    assert_eq!(files(&home, "target"), files(&home, "source"));
    let list = "/schemas?subjectPrefix=:*:&deleted=true";
    let versions_of = |registry: &Standalone| {
        let versions = registry.get(list).json();
        let versions = versions.as_array().expect("an array").iter().cloned().map(|mut version| {
            // The target sets its own timestamps.
            version.as_object_mut().expect("an object").remove("ts");
            version
        });
        versions.collect::<Vec<_>>()
    };
    assert_eq!(versions_of(&target), versions_of(&source));
    assert_eq!(versions_of(&source).len(), 9);
    for path in
        ["/subjects/orders-value/versions", "/schemas/ids/3/versions", "/subjects/status/versions/1/referencedby"]
    {
        assert_eq!(target.get(path).body, source.get(path).body, "{path}");
    }
    assert_eq!(target.get("/mode/orders-value").api_error(), (404, 40409), "the mode IMPORT is removed");
    assert_eq!(target.get("/mode/status").json(), json!({ "mode": "READONLY" }));
    assert_eq!(target.get("/config/old").json(), json!({ "alias": "status" }), "an alias has no versions");
    assert_eq!(target.get("/mode").json(), json!({ "mode": "READONLY" }), "the global mode did not block the import");
    for registry in [&source, &target] {
        send_ok(registry, "PUT", "/mode", r#"{"mode":"READWRITE"}"#);
    }
    let next = |registry: &Standalone| registry.post("/subjects/next/versions", &schema("Next")).json()["id"].clone();
    assert_eq!(next(&target), next(&source), "both registries assign the same next id");
    send_ok(&target, "PUT", "/mode", r#"{"mode":"READONLY"}"#);

    let again = import(&target, &home, "source", &["--dry-run"]).expect_code(0);
    assert_eq!(again.stdout, "", "nothing is missing");
}

#[test]
fn an_interrupted_import_resumes() {
    let (source, target, home) = (Standalone::start(&[]), Standalone::start(&[]), home());
    send_ok(&source, "PUT", "/config", r#"{"compatibility":"NONE"}"#);
    for number in 1..=VERSIONS {
        send_ok(&source, "POST", "/subjects/long/versions", &schema(&format!("V{number}")));
    }
    // An import restores soft deletions last, so an interrupted import has not applied these yet.
    send_ok(&source, "POST", "/subjects/short/versions", &schema("Short"));
    send_ok(&source, "POST", "/subjects/short/versions", &schema("Shorter"));
    send_ok(&source, "DELETE", "/subjects/short/versions/1", "");
    send_ok(&source, "DELETE", "/subjects/long/versions/1", "");
    export(&source, &home, "source");

    // The versions of a subject are written sequentially, so the import can be killed halfway.
    let mut command = binary::command();
    command.args(["registry", "import", "source", "--yes", "--registry-url", target.url()]).current_dir(home.path());
    let mut importing = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("the binary starts");
    poll::until("some versions are imported", 60, || match count(&target) {
        found if found >= 3 => Ok(()),
        found => Err(found.to_string()),
    });
    importing.kill().expect("the process is running");
    importing.wait().expect("the process exits");
    let found = count(&target);
    assert!(found < VERSIONS, "{found} versions are imported: the import was killed too late");
    assert_eq!(target.get("/mode/long").json(), json!({ "mode": "IMPORT" }));

    import(&target, &home, "source", &["--yes"]).expect_code(0);
    export(&target, &home, "target");
    assert_eq!(files(&home, "target"), files(&home, "source"));
    assert_eq!(target.get("/mode/long").api_error(), (404, 40409));
}

#[test]
fn an_import_with_conflicts_writes_nothing() {
    let (source, target, home) = (filled(), Standalone::start(&[]), home());
    export(&source, &home, "source");
    send_ok(&target, "POST", "/subjects/mine/versions", &schema("Mine"));
    send_ok(&target, "POST", "/subjects/orders-value/versions", &schema("Other"));
    export(&target, &home, "before");

    let refused = import(&target, &home, "source", &["--yes"]).expect_code(1);
    for conflict in [
        "! id 1 of version 1 of subject `status` is taken by another schema, of subject `mine`",
        "! version 1 of subject `orders-value` already exists with id 2 instead of 3",
    ] {
        assert!(refused.stdout.contains(conflict), "{}", refused.transcript());
    }
    assert!(refused.stderr.contains("nothing was written"), "{}", refused.transcript());
    export(&target, &home, "after");
    assert_eq!(files(&home, "after"), files(&home, "before"));
}

/// The number of versions of the subject `long`.
const VERSIONS: usize = 120;

/// A registry with subjects in two contexts and all three formats, with references, soft-deleted versions, configs,
/// modes, metadata and rules.
fn filled() -> Standalone {
    let registry = Standalone::start(&[]);
    let referring = |schema: &str, kind: &str, name: &str, subject: &str| {
        let reference = json!([{ "name": name, "subject": subject, "version": 1 }]);
        json!({ "schema": schema, "schemaType": kind, "references": reference }).to_string()
    };
    send_ok(&registry, "POST", "/subjects/status/versions", &schema("shop.Status"));
    send_ok(
        &registry,
        "POST",
        "/subjects/unit.proto/versions",
        &format!(r#"{{"schema":"{UNIT}","schemaType":"PROTOBUF"}}"#),
    );
    let order = json!({ "type": "record", "name": "Order", "fields": [{ "name": "status", "type": "shop.Status" }] });
    let mut order = referring(&order.to_string(), "AVRO", "shop.Status", "status");
    send_ok(&registry, "POST", "/subjects/orders-value/versions", &order);
    order = order.replace(r#"\"Order\","#, r#"\"Order\",\"doc\":\"again\","#);
    let extras = json!({ "metadata": { "properties": { "owner": "a" } }, "ruleSet": { "domainRules": [
        { "name": "r", "kind": "CONDITION", "mode": "WRITE", "type": "CEL", "expr": "true" } ] } });
    let mut with_rules: serde_json::Value = serde_json::from_str(&order).expect("valid JSON");
    with_rules.as_object_mut().expect("an object").extend(extras.as_object().expect("an object").clone());
    send_ok(&registry, "POST", "/subjects/orders-value/versions", &with_rules.to_string());
    send_ok(&registry, "DELETE", "/subjects/orders-value/versions/1", "");
    let customer = r#"syntax = "proto3"; import "unit.proto"; message Customer { Unit unit = 1; }"#;
    send_ok(
        &registry,
        "POST",
        "/subjects/customers-value/versions",
        &referring(customer, "PROTOBUF", "unit.proto", "unit.proto"),
    );
    send_ok(&registry, "POST", "/subjects/gone/versions", &schema("Gone"));
    send_ok(&registry, "DELETE", "/subjects/gone", "");
    send_ok(
        &registry,
        "POST",
        "/subjects/:.team:clicks%2F1%20%25/versions",
        r#"{"schema":"{\"type\":\"object\"}","schemaType":"JSON"}"#,
    );
    send_ok(&registry, "POST", "/subjects/:.team:status/versions", &schema("shop.Status"));
    send_ok(&registry, "POST", "/subjects/same/versions", &schema("shop.Status"));
    send_ok(&registry, "PUT", "/config", r#"{"compatibility":"FULL","normalize":true}"#);
    send_ok(&registry, "PUT", "/config/:.team:", r#"{"compatibility":"NONE"}"#);
    send_ok(&registry, "PUT", &format!("/config/{GLOBAL}"), r#"{"compatibility":"FORWARD"}"#);
    send_ok(&registry, "PUT", "/config/orders-value", r#"{"compatibilityGroup":"owner","alias":"orders"}"#);
    send_ok(&registry, "PUT", "/mode/status", r#"{"mode":"READONLY"}"#);
    send_ok(&registry, "PUT", "/config/old", r#"{"alias":"status"}"#);
    send_ok(&registry, "PUT", "/config/:.team:old", r#"{"alias":"status"}"#);
    send_ok(&registry, "PUT", "/mode", r#"{"mode":"READONLY"}"#);
    registry
}

const UNIT: &str = r#"syntax = \"proto3\"; message Unit { string name = 1; }"#;

fn schema(name: &str) -> String {
    let schema = json!({ "type": "record", "name": name, "fields": [{ "name": "a", "type": "int", "default": 1 }] });
    json!({ "schema": schema.to_string() }).to_string()
}

#[track_caller]
fn send_ok(registry: &Standalone, method: &str, path: &str, body: &str) {
    let response = Request::new(method, path).json(body).send(registry.address);
    assert_eq!(response.status, 200, "{method} {path}: {}", response.body);
}

fn count(registry: &Standalone) -> usize {
    let versions = registry.get("/subjects/long/versions");
    if versions.status == 200 { versions.json().as_array().map_or(0, Vec::len) } else { 0 }
}

fn home() -> TempDir {
    tempfile::tempdir().expect("a temporary directory")
}

#[track_caller]
fn export(registry: &Standalone, home: &TempDir, folder: &str) {
    let args = ["registry", "export", folder, "--registry-url", registry.url()];
    binary::run(home.path(), &args).expect_code(0);
}

fn import(registry: &Standalone, home: &TempDir, folder: &str, more: &[&str]) -> Outcome {
    let args = ["registry", "import", folder, "--registry-url", registry.url()];
    binary::run(home.path(), &[&args, more].concat())
}

/// The content of every file of an export, by path.
fn files(home: &TempDir, folder: &str) -> BTreeMap<String, String> {
    fn walk(root: &Path, folder: &Path, files: &mut BTreeMap<String, String>) {
        for entry in fs::read_dir(folder).expect("the export is a directory") {
            let path = entry.expect("the directory can be listed").path();
            if path.is_dir() {
                walk(root, &path, files);
            } else {
                let name = path.strip_prefix(root).expect("the path is in the export").display().to_string();
                files.insert(name, fs::read_to_string(&path).expect("valid UTF-8"));
            }
        }
    }
    let (root, mut files) = (home.path().join(folder), BTreeMap::new());
    walk(&root, &root, &mut files);
    files
}
