//! Runs the schema registration of the Kubernetes export against an existing registry, with the Job's files and variables.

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
