//! Checks that commands get complete results from other registries, or fail: with real Apicurio, and with stand-ins.

mod stand_in;

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use topology_tests::apicurio::ApicurioServer;
use topology_tests::binary::{self, Outcome, assert_contains};
use topology_tests::console::Console;
use topology_tests::team::Team;
use topology_tests::{poll, project, registry};

use self::stand_in::{Dialect, StandIn};
use crate::fixtures::Standalone;

const DIALECTS: [Dialect; 5] = [
    Dialect::Confluent,
    Dialect::Karapace,
    Dialect::Apicurio,
    Dialect::Cut { subjects: 50, versions: 2 },
    Dialect::Busy("nothing"),
];

const SKIPPED: [&str; 2] =
    ["skipped the soft-deleted subjects: trial\n", "skipped the soft-deleted versions: parcels (1, 5)\n"];

#[test]
fn an_export_of_each_dialect_has_every_version() {
    let (source, home) = (Standalone::start(&[]), project::manifest(""));
    fill(source.url());
    for dialect in DIALECTS {
        let (url, target) = (StandIn::start(source.address, dialect).url, Standalone::start(&[]));
        assert_contains(&export(home.path(), &url, &[]).expect_code(0).stderr, &["9 versions of 4 subjects"]);
        assert_restores(home.path(), source.url(), &target);
        let part = export(home.path(), &url, &["--subject-prefix", "tri"]).expect_code(0);
        assert_contains(&part.stderr, &["2 versions of 1 subjects"]);
    }
}

#[test]
fn an_import_of_each_dialect_declares_only_live_versions() {
    let source = Standalone::start(&[]);
    fill(source.url());
    for dialect in DIALECTS {
        let imported = import_live_versions(source.servers(), &StandIn::start(source.address, dialect).url);
        assert_contains(&imported.expect_code(0).stderr, &["the plan is empty"]);
    }
}

#[test]
fn an_incomplete_export_fails_and_leaves_the_earlier_one() {
    let (source, home) = (Standalone::start(&[]), project::manifest(""));
    fill(source.url());
    export(home.path(), source.url(), &[]).expect_code(0);
    for (dialect, expected) in [
        (Dialect::Cut { subjects: 3, versions: 50 }, "its list of subjects lacks `trial`"),
        (Dialect::Busy("/subjects/trial"), "HTTP 429; it limits the rate of requests"),
    ] {
        let failed = export(home.path(), &StandIn::start(source.address, dialect).url, &[]).expect_code(3);
        assert_contains(&failed.stderr, &[expected]);
        assert!(home.path().join("backup/subjects/trial/2.avsc").exists());
        assert_eq!(fs::read_dir(home.path()).unwrap().count(), 2, "only the manifest and the export exist");
    }
}

#[test]
fn plan_drift_and_the_console_see_the_live_subjects_of_each_dialect() {
    let source = Standalone::start(&[]);
    let team = team_with_subjects(source.servers(), source.url());
    team.expect(&["apply", "--yes"], 0, &[]);
    send(source.url(), "POST", "/subjects/s11/versions", &record("S11", "withdrawn"));
    send(source.url(), "DELETE", "/subjects/s11/versions/2", &Value::Null);
    let manifest = team.folder().join("topology.yaml");
    for dialect in [Dialect::Confluent, Dialect::Karapace, Dialect::Apicurio, Dialect::Cut { subjects: 3, versions: 2 }]
    {
        let url = StandIn::start(source.address, dialect).url;
        project::edit(&manifest, source.url(), &url);
        team.expect(&["plan"], 0, &["No changes"]);
        team.expect(&["drift"], 0, &["No drift"]);
        if !matches!(dialect, Dialect::Cut { .. }) {
            let console = Console::start(team.folder(), &[], &[]);
            let subjects = poll::until("the console lists the subjects", 60, || {
                let (_, page) = registry::request("GET", &format!("{}/api/schemas", console.address), None)?;
                page["subjects"].as_array().cloned().ok_or_else(|| page.to_string())
            });
            assert_eq!(subjects.iter().map(|it| it["version"].clone()).collect::<Vec<_>>(), [1; 16], "{dialect:?}");
        }
        project::edit(&manifest, &url, source.url());
    }

    // Karapace lists the deleted version, which has the declared schema, as the latest.
    let declared = record("S11", "withdrawn");
    team.write("s11.avsc", declared["schema"].as_str().unwrap());
    project::edit(&manifest, source.url(), &StandIn::start(source.address, Dialect::Karapace).url);
    team.expect(&["plan"], 0, &["~ subject s11"]);
}

#[test]
fn the_profile_of_confluent_cloud_limits_the_rate_of_reads() {
    let source = Standalone::start(&[]);
    fill(source.url());
    let stand_in = StandIn::start(source.address, Dialect::Confluent);
    let team = team_with_subjects(source.servers(), &stand_in.url);
    project::edit(&team.folder().join("topology.yaml"), "one: { ", "one: { profile: confluent-cloud, ");
    for command in [&["plan"][..], &["registry", "export", "backup", "--registry-url", &stand_in.url]] {
        let start = Instant::now();
        team.expect(command, 0, &[]);
        let requests = std::mem::take(&mut *stand_in.requests.lock().unwrap());
        assert!(requests.len() > 25, "{requests:?}");
        // Load can only delay a request.
        for ((time, path), earlier) in requests.iter().zip(0..) {
            assert!(*time - start >= Duration::from_millis(40) * earlier, "request {earlier}: {path}");
        }
    }
}

/// Registers subjects with a reference, with soft-deleted first and last versions, and with only soft-deleted ones.
fn fill(url: &str) {
    let register = |subject: &str, schema: &Value| send(url, "POST", &format!("/subjects/{subject}/versions"), schema);
    register("label", &record("Label", "text"));
    let fields = json!([{ "name": "label", "type": "Label" }]);
    let schema = json!({ "type": "record", "name": "Crate", "fields": fields }).to_string();
    register(
        "crate",
        &json!({ "schema": schema, "references": [{ "name": "Label", "subject": "label", "version": 1 }] }),
    );
    for field in ["postcode", "street", "town", "city", "withdrawn"] {
        register("parcels", &record("Parcel", field));
    }
    for field in ["first", "withdrawn"] {
        register("trial", &record("Trial", field));
    }
    for path in ["/subjects/parcels/versions/1", "/subjects/parcels/versions/5", "/subjects/trial"] {
        send(url, "DELETE", path, &Value::Null);
    }
}

/// Restores the backup, and compares every id and the live versions with those of the original.
#[track_caller]
fn assert_restores(home: &Path, original: &str, target: &Standalone) {
    binary::run(home, &["registry", "import", "backup", "--yes", "--registry-url", target.url()]).expect_code(0);
    let get = |url: &str, path: &str| {
        registry::request("GET", &format!("{url}{path}"), None).expect("the registry responds").1
    };
    let schemas = |url: &str| -> Vec<Option<Value>> {
        let schema = |id| serde_json::from_str(get(url, &format!("/schemas/ids/{id}"))["schema"].as_str()?).ok();
        (1..20).map(schema).collect()
    };
    assert!(schemas(original).iter().flatten().count() >= 9);
    assert_eq!(schemas(target.url()), schemas(original));
    assert_eq!(get(target.url(), "/subjects/parcels/versions"), json!([2, 3, 4]));
    assert_eq!(target.get("/subjects/trial/versions").status, 404);
}

#[track_caller]
fn import_live_versions(servers: &str, url: &str) -> Outcome {
    let home = tempfile::tempdir().expect("a temporary directory");
    let imported =
        binary::run(home.path(), &["import", "depot", "--bootstrap-servers", servers, "--registry-url", url]);
    let output = imported.transcript();
    assert_contains(&output, &SKIPPED);
    assert_contains(&output, &["3 schemas;"]);
    assert_contains(
        &fs::read_to_string(home.path().join("depot/schemas/parcel.avsc")).expect("the file was written"),
        &["city"],
    );
    imported
}

/// A project with enough subjects for `plan` to list their schemas in bulk.
fn team_with_subjects<'a>(servers: &'a str, url: &str) -> Team<'a> {
    let entries: String = (10..26).map(|n| format!("  s{n}: {{ file: s{n}.avsc, subject: s{n} }}\n")).collect();
    let team = Team::with_registry("depot", servers, url, &format!("schemas:\n{entries}"));
    for n in 10..26 {
        team.write(
            &format!("s{n}.avsc"),
            record(&format!("S{n}"), "a")["schema"].as_str().expect("a schema is a string"),
        );
    }
    team
}

fn export(home: &Path, url: &str, flags: &[&str]) -> Outcome {
    binary::run(home, &[&["registry", "export", "backup", "--registry-url", url], flags].concat())
}

/// The request that registers a record with one optional field.
fn record(name: &str, field: &str) -> Value {
    let fields = json!([{ "name": field, "type": "string", "default": "" }]);
    json!({ "schema": json!({ "type": "record", "name": name, "fields": fields }).to_string() })
}

#[track_caller]
fn send(url: &str, method: &str, path: &str, body: &Value) {
    let (status, response) =
        registry::request(method, &format!("{url}{path}"), Some(body)).expect("the registry responds");
    assert_eq!(status, 200, "{method} {path}: {response}");
}

#[cfg(test)]
mod apicurio {
    use super::*;

    #[test]
    fn real_apicurio_is_restored_with_every_id_and_is_imported_and_provisioned() {
        let apicurio = ApicurioServer::start();
        let url = format!("{}/apis/ccompat/v7", apicurio.url);
        let (target, home) = (Standalone::start(&[]), project::manifest(""));
        let set = |property: &str, value: &str| {
            let path = format!("/apis/registry/v3/admin/config/properties/apicurio.ccompat.{property}");
            ureq::put(format!("{}{path}", apicurio.url)).send_json(json!({ "value": value })).unwrap();
        };
        fill(&url);
        set("use-canonical-hash", "true");
        // Even then, Apicurio does not recognize a reformatted schema that has references.
        let imported = import_live_versions(target.servers(), &url).expect_code(2);
        assert_contains(&imported.stdout, &["~ subject crate", "0 to add, 1 to change"]);

        // By default, Apicurio gives each spelling of a schema its own id.
        set("use-canonical-hash", "false");
        let respelled = json!({ "schema": record("Label", "text")["schema"].as_str().unwrap().replace(',', ", ") });
        send(&url, "POST", "/subjects/respelled/versions", &respelled);
        send(&url, "PUT", "/config", &json!({ "compatibility": "BACKWARD" }));
        export(home.path(), &url, &[]).expect_code(0);
        assert_restores(home.path(), &url, &target);
        let level = target.get("/config/parcels?defaultToGlobal=true").json();
        assert_eq!(level["compatibilityLevel"], "BACKWARD", "the subject still inherits its level");

        // Apicurio reports the level `NONE` for every subject that has none.
        let team = team_with_subjects(target.servers(), &url);
        for (global, declared) in
            [("BACKWARD", "subject: s10, compatibility: full"), ("NONE", "subject: s10, compatibility: none")]
        {
            send(&url, "PUT", "/config", &json!({ "compatibility": global }));
            if global == "NONE" {
                team.expect(&["drift", "--accept"], 0, &[]);
            }
            project::edit(&team.folder().join("topology.yaml"), "subject: s10", declared);
            team.expect(&["apply", "--yes"], 0, &[]);
            team.expect(&["plan"], 0, &["No changes"]);
            team.expect(&["drift"], 0, &["No drift"]);
            project::edit(&team.folder().join("topology.yaml"), declared, "subject: s10");
        }

        for (value, code, expected) in
            [("3", 3, "apicurio.ccompat.max-subjects"), ("50", 0, "26 versions of 21 subjects")]
        {
            set("max-subjects", value);
            assert_contains(&export(home.path(), &url, &[]).expect_code(code).stderr, &[expected]);
            team.expect(&["plan"], 0, &["No changes"]);
        }
    }
}
