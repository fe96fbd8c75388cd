//! Runs the schema registration of the exports against an existing registry, with the Job's files and variables.

use std::fs;
use std::process::Command;

use serde_json::Value;
use topology_tests::{binary, project};

use crate::fixtures::Standalone;
use crate::security::users;

#[test]
fn the_exported_job_registers_the_same_schemas_as_apply() {
    let folder = project::manifest("");
    let write = |name: &str, text: &str| fs::write(folder.path().join(name), text).expect("the file is writable");
    write("users", &users(&[("ann", "admin")]));
    let registry = Standalone::start(&["--auth", &folder.path().join("users").to_string_lossy()]);
    write("order.avsc", r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"string"}]}"#);
    let manifest = "topology: shop\nversion: 1\nschemas: { order: { file: order.avsc, compatibility: full } }\n\
         topics: { orders: { value: order, replication_factor: 1 } }\nenvironments:\n  prod:\n    \
         cluster: { provider: external, bootstrap_servers: 'main-kafka-bootstrap:9092' }\n    \
         registry: { url: 'http://ADDRESS/', username: ann, password: '${PASSWORD}' }\n";
    write("topology.yaml", &manifest.replace("ADDRESS", &registry.address.to_string()));
    binary::run(folder.path(), &["export", "kubernetes", "-o", "."]).expect_code(0);

    let exported = fs::read_to_string(folder.path().join("schemas.yaml")).expect("part of the export");
    let documents = exported.split("\n---\n").skip(1);
    let documents: Vec<Value> = documents.map(|text| serde_yaml::from_str(text).expect("valid YAML")).collect();
    for (name, text) in documents[0]["data"].as_object().expect("a ConfigMap") {
        write(name, text.as_str().expect("a string"));
    }
    let succeeds = |password| {
        let variables = documents[1]["spec"]["template"]["spec"]["containers"][0]["env"].as_array();
        let variables = variables.expect("a Job").iter().map(|variable| {
            let secret = if variable["valueFrom"]["secretKeyRef"]["key"] == "username" { "ann" } else { password };
            (variable["name"].as_str().expect("a name"), variable["value"].as_str().unwrap_or(secret))
        });
        let job = Command::new("sh").arg(folder.path().join("register.sh")).envs(variables).output();
        job.expect("the shell starts").status.success()
    };
    let plans_subject = || {
        let args = ["plan", "--bootstrap-servers", registry.servers()];
        binary::run_with(folder.path(), &args, &[("PASSWORD", "nna")]).expect_code(0).stdout.contains("+ subject")
    };
    assert!(!succeeds("wrong") && plans_subject());
    assert!(succeeds("nna") && !plans_subject());
}

#[test]
fn the_exported_script_registers_pinned_references_and_stand_ins() {
    let folder = project::manifest(
        "topology: shop\nversion: 1\nschemas:
  Money: { file: money.json, subject: common/money, external: true }
  Old: { file: old.json, subject: common/money, version: 5, external: true }
  Credit: { file: credit.json, subject: credit, references: { money.json: Old } }\n",
    );
    let write = |name: &str, text: &str| fs::write(folder.path().join(name), text).expect("the file is writable");
    write("old.json", r#"{"type":"integer"}"#);
    write("money.json", r#"{"type":"number"}"#);
    write("credit.json", r#"{"type":"object","properties":{"sum":{"$ref":"money.json"}}}"#);
    binary::run(folder.path(), &["export", "compose", "-o", "."]).expect_code(0);
    let exported = fs::read_to_string(folder.path().join("compose.yaml")).expect("part of the export");
    let compose: Value = serde_yaml::from_str(&exported).expect("valid YAML");
    let services = compose["services"].as_object().expect("a mapping").values();
    for mount in services.filter_map(|service| service["configs"].as_array()).flatten() {
        let name = mount["target"].as_str().and_then(|path| path.rsplit('/').next()).expect("a path");
        let content = &compose["configs"][mount["source"].as_str().expect("a name")]["content"];
        write(name, &content.as_str().expect("a string").replace("$$", "$"));
    }

    let registry = Standalone::start(&[]);
    let url = format!("http://{}", registry.address);
    for _ in 0..2 {
        let job = Command::new("sh").arg(folder.path().join("register.sh")).env("REGISTRY", &url).output();
        assert!(job.as_ref().is_ok_and(|job| job.status.success()), "{job:?}");
    }
    let args = ["plan", "--detailed-exitcode", "--bootstrap-servers", registry.servers(), "--registry-url", &url];
    binary::run(folder.path(), &args).expect_code(0);
}
