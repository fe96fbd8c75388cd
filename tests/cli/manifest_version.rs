//! Tests the defaults of manifest version 2, and the command `upgrade`.

use std::fs;
use std::path::Path;

use broker::Cluster;
use tempfile::TempDir;
use topology_tests::binary::{self, assert_contains};
use topology_tests::registry::Registry;
use topology_tests::team::Team;

use crate::folder::{commit_all, folder, write};
use crate::transcript;

const MANIFEST: &str = "# The bank.
topology: bank
version:  1 # the first
schemas: { transfer: { file: transfer.proto } }
topics: { transfers: { key: string, value: transfer } }
producers: { teller: { topics: [transfers] } }
consumers: { ledger: { topics: [transfers] } }
";

const FIELDS: &str = "string payer = 1; string payee = 2; reserved 3; enum State { NEW = 0; SENT = 1; }";
const SWAPPED: &str = "string payee = 1; string payer = 2; reserved 3; enum State { NEW = 0; SENT = 1; }";

fn proto(fields: &str) -> String {
    format!("syntax = \"proto3\";\nmessage Transfer {{ {fields} }}\n")
}

fn project(manifest: &str) -> TempDir {
    folder(&[("topology.yaml", manifest), ("transfer.proto", &proto(FIELDS))])
}

fn read(project: &Path) -> String {
    fs::read_to_string(project.join("topology.yaml")).expect("the manifest exists")
}

#[test]
fn a_reused_protobuf_number_is_a_warning_in_version_1_and_an_error_in_version_2() {
    let changes = [
        ("FIELD_NUMBER_CHANGED", SWAPPED.to_owned()),
        ("ENUM_VALUE_NUMBER_CHANGED", FIELDS.replace("SENT = 1;", "HELD = 1; SENT = 2;")),
        ("RESERVED_NUMBER_USED", FIELDS.replace("reserved 3;", "string note = 3;")),
    ];
    for (version, code) in [("version: 1", 0), ("version: 2", 1)] {
        let project = project(&MANIFEST.replace("version:  1", version));
        commit_all(project.path());
        for (rule, fields) in &changes {
            write(project.path(), "transfer.proto", &proto(fields));
            let output = binary::run(project.path(), &["lint", "--against", "HEAD"]).expect_code(code).transcript();
            assert!(output.contains(rule) && !output.contains("json_name"), "{output}");
        }
    }
}

#[test]
fn apply_refuses_a_denied_schema_change_until_it_is_allowed() {
    let cluster = Cluster::builder().brokers(1).start().expect("a cluster starts");
    let servers = cluster.bootstrap_servers();
    let registry = Registry::start(&servers);
    let team = Team::with_registry("bank", &servers, &registry.url, "");
    let declare = |entry: &str| {
        team.declare(&format!(
            "schemas: {{ transfer: {{ {entry} }} }}\ntopics: {{ transfers: {{ value: transfer }} }}"
        ));
        team.write("topology.yaml", &read(team.folder()).replace("version: 1", "version: 2"));
    };
    let versions = || registry.get("/subjects/transfers-value/versions").to_string();
    declare("file: transfer.proto");
    team.write("transfer.proto", &proto(FIELDS));
    team.expect(&["apply", "--yes"], 0, &[]);

    team.write("transfer.proto", &proto(SWAPPED));
    let remedy = "allow: { FIELD_NUMBER_CHANGED: REASON }";
    team.expect(&["apply", "--yes"], 1, &["field `payer` changes its number from 1 to 2", remedy]);
    team.expect(&["schema", "check", "--against", "registry"], 1, &["FIELD_NUMBER_CHANGED"]);
    assert_eq!(versions(), "[1]");

    declare(&format!("file: transfer.proto, {remedy}"));
    team.expect(&["apply", "--yes"], 0, &[]);
    assert_eq!(versions(), "[1,2]");
}

#[test]
fn an_allow_entry_covers_the_files_that_its_schema_imports() {
    let manifest = MANIFEST.replace("version:  1", "version: 2").replace("transfer.proto", "batch.proto");
    let project = project(&manifest);
    let batch = "syntax = \"proto3\";\nimport \"transfer.proto\";\nmessage Batch { repeated Transfer all = 1; }\n";
    write(project.path(), "batch.proto", batch);
    commit_all(project.path());
    write(project.path(), "transfer.proto", &proto(SWAPPED));
    binary::run(project.path(), &["lint", "--against", "HEAD"]).expect_code(1);

    let allowed = manifest.replace("batch.proto", "batch.proto, allow: { FIELD_NUMBER_CHANGED: no records yet }");
    write(project.path(), "topology.yaml", &allowed);
    binary::run(project.path(), &["lint", "--against", "HEAD", "--deny-warnings"]).expect_code(0);
}

#[test]
fn an_upgrade_keeps_the_layout_the_generated_code_and_the_findings() {
    for newline in ["\n", "\r\n"] {
        let project = project(&MANIFEST.replace('\n', newline));
        binary::run(project.path(), &["generate"]).expect_code(0);
        commit_all(project.path());

        let output = binary::run(project.path(), &["upgrade"]).expect_code(0).transcript();
        assert_contains(&output, &["from version 1 to 2", "`lints.FIELD_NUMBER_CHANGED: warn`"]);
        let kept = "\nlints:\n  FIELD_NUMBER_CHANGED: warn\n  ENUM_VALUE_NUMBER_CHANGED: warn\n  RESERVED_NUMBER_USED: warn\n\
             \ndefaults:\n  services: { compression: lz4 }\n  schemas: { protobuf: source }\n  \
             apply: { newer_versions: keep, on_problem: stop }\n";
        let expected = (MANIFEST.replace("version:  1", "version:  2") + kept).replace('\n', newline);
        assert_eq!(read(project.path()), expected);
        binary::run(project.path(), &["generate", "--check"]).expect_code(0);

        let again = binary::run(project.path(), &["upgrade"]).expect_code(0).transcript();
        assert_contains(&again, &["already has version 2"]);
        assert_eq!(read(project.path()), expected);

        write(project.path(), "transfer.proto", &proto(SWAPPED));
        binary::run(project.path(), &["lint", "--against", "HEAD"]).expect_code(0);
        write(project.path(), "topology.yaml", &MANIFEST.replace("version:  1", "version: 2"));
        binary::run(project.path(), &["lint", "--against", "HEAD"]).expect_code(1);
    }
}

#[test]
fn an_upgrade_writes_only_the_defaults_that_the_manifest_relies_on() {
    let plain = "\u{feff}topology: bank\nversion: '1'\ntopics: { notes: { value: string } }";
    let declared = format!(
        "{MANIFEST}defaults: {{ services: {{ compression: zstd }} }}\nlints: {{ RESERVED_NUMBER_USED: allow }} # old\n"
    );
    let completed = "allow, FIELD_NUMBER_CHANGED: warn, ENUM_VALUE_NUMBER_CHANGED: warn }";
    let defaults = "zstd }, schemas: { protobuf: source }, apply: { newer_versions: keep, on_problem: stop }";
    for (before, after) in [
        (plain, plain.replace("'1'", "2") + "\n\ndefaults:\n  apply: { on_problem: stop }"),
        (
            &declared,
            declared.replace("version:  1", "version:  2").replace("allow }", completed).replace("zstd }", defaults),
        ),
    ] {
        let project = project(before);
        binary::run(project.path(), &["upgrade"]).expect_code(0);
        assert_eq!(read(project.path()), after);
    }
}

#[test]
fn an_upgrade_keeps_what_services_write() {
    let manifest = format!(
        "{}processors: {{ copier: {{ flow: {{ in: {{ source: transfers }}, out: {{ from: in, sink: copies }} }} }} }}\n",
        MANIFEST
            .replace("value: transfer }", "value: transfer }, copies: { key: string, value: transfer }")
            .replace("ledger: { ", "ledger: { produces: [copies], ")
    );
    let project = project(&manifest);
    binary::run(project.path(), &["generate"]).expect_code(0);
    binary::run(project.path(), &["upgrade"]).expect_code(0);
    binary::run(project.path(), &["generate", "--check"]).expect_code(0);
    let upgraded = read(project.path());
    for kept in ["compression: lz4, ", "inherit_headers: all, ", ", unknown_fields: drop"] {
        assert_contains(&upgraded, &[kept]);
        write(project.path(), "topology.yaml", &upgraded.replace(kept, ""));
        binary::run(project.path(), &["generate", "--check"]).expect_code(1);
    }
}

#[test]
fn a_manifest_that_cannot_be_upgraded_is_unchanged() {
    let shared = "topology: bank\nversion: &one 1\ntopics: { notes: { value: string, partitions: *one } }\n";
    let broken = MANIFEST.replace("value: transfer", "value: transfers");
    for (text, expected) in [(shared, "set these keys by hand: `version: 2`"), (&broken, "the manifest has errors")] {
        let project = project(text);
        assert_contains(&binary::run(project.path(), &["upgrade"]).expect_code(1).transcript(), &[expected]);
        assert_eq!(read(project.path()), text);
    }
}

#[test]
fn a_later_version_is_the_only_finding_and_is_never_fixed() {
    let text = "topology: bank\nversion: 3\ntopic: { notes: { value: string } }\n";
    let project = project(text);
    let output = transcript(project.path(), &["lint", "--fix"]);
    assert_contains(&output, &["topology.yaml:2:10", "install a later release of `topology`", "1 error"]);
    assert_eq!(read(project.path()), text);
}

#[test]
fn a_new_project_has_the_newest_version() {
    for language in ["rust", "python", "java", "none"] {
        let parent = folder(&[]);
        binary::run(parent.path(), &["new", "bank", "--language", language]).expect_code(0);
        assert_contains(&read(&parent.path().join("bank")), &["\nversion: 2\n"]);
    }
}
