//! Tests the cluster's records of `apply` runs: listing, undo, recovery after a kill, and mutual exclusion.

use std::process::Stdio;
use std::sync::Arc;

use broker::{Cluster, Fault, FaultEffect, RequestFault};
use serde_json::Value;
use topology_tests::binary::{self, Outcome};
use topology_tests::process::ChildGuard;
use topology_tests::{poll, project};

use crate::fixtures::Standalone;
use crate::ownership::Manifest;

/// The runs of the cluster, the newest first.
fn runs(run: impl Fn(&[&str]) -> Outcome) -> Vec<Value> {
    let listed: Value =
        serde_json::from_str(&run(&["runs", "--format", "json"]).expect_code(0).stdout).expect("valid JSON");
    listed["runs"].as_array().expect("the output lists runs").clone()
}

fn run_id(run: &Value) -> &str {
    run["id"].as_str().expect("runs have ids")
}

#[test]
fn a_run_is_recorded_and_undone() {
    let registry = Arc::new(Standalone::start(&[]));
    let shop = Manifest::new(&registry, "shop", "  orders: { value: string }\n");
    shop.expect(&["runs"], 0, &["nothing has been applied"]);
    shop.run(&["apply", "--yes"]).expect_code(0);
    shop.write("shop", "  orders: { value: string, retention: 1d, partitions: 3 }\n  notes: { value: order }\n");
    shop.run(&["apply", "--yes"]).expect_code(0);

    let listed = runs(|args| shop.run(args));
    assert_eq!(listed.len(), 2, "{listed:?}");
    let last = run_id(&listed[0]);
    shop.expect(&["runs"], 0, &[last, "apply", "4 of 4", "done"]);
    shop.expect(&["runs", "show", &last[..4]], 0, &["topic notes", "retention.ms", "subject notes-value", "schema id"]);
    shop.expect(&["runs", "show", "none"], 2, &["has no record of run `none`", "topology runs"]);

    shop.run(&["topic", "produce", "notes", r#"{"id":"1"}"#]).expect_code(0);
    shop.expect(&["undo", last, "--yes"], 1, &["topic `notes`: it has 1 record", "--accept-loss notes"]);
    let undone = ["- topic notes", "- subject notes-value", "topic orders: Kafka cannot remove partitions"];
    shop.expect(&["undo", last, "--accept-loss", "notes", "--yes"], 0, &undone);
    shop.expect(&["undo", last, "--yes"], 0, &["Nothing to undo"]);
    assert_eq!(runs(|args| shop.run(args))[0]["undoes"], last);
    shop.write("shop", "  orders: { value: string, partitions: 3 }\n");
    shop.expect(&["plan", "--detailed-exitcode"], 0, &["No changes"]);
}

#[test]
fn a_run_excludes_other_runs_and_is_completed_after_a_kill() {
    let cluster = Cluster::builder().start().expect("a cluster starts");
    let text = |more: &str| {
        format!(
            "topology: shop\nversion: 1\ndefaults: {{ topics: {{ replication_factor: 1 }} }}\n\
             topics:\n  orders: {{ value: string }}\n{more}"
        )
    };
    let folder = project::manifest(&text(""));
    let servers = cluster.bootstrap_servers();
    let variables = [("TOPOLOGY_BOOTSTRAP_SERVERS", servers.as_str())];
    let run = |args: &[&str]| binary::run_with(folder.path(), args, &variables);
    run(&["apply", "--yes"]).expect_code(0);
    std::fs::write(folder.path().join("topology.yaml"), text("  notes: { value: string }\n"))
        .expect("the directory is writable");

    // The validation passes, and the creation gets no response. `apply` then polls for the topic for a while, because
    // the controller may still be creating it.
    let validation = RequestFault::api("CreateTopics", FaultEffect::Delay { millis: 0 }).times(1);
    cluster.inject(Fault::Requests(validation)).expect("a valid fault");
    let fault = Fault::Requests(RequestFault::api("CreateTopics", FaultEffect::Disconnect));
    cluster.inject(fault.clone()).expect("a valid fault");
    let mut command = binary::command();
    command.args(["apply", "--yes"]).current_dir(folder.path()).envs(variables);
    let mut first = ChildGuard::spawn(command.stdout(Stdio::null()).stderr(Stdio::null()));
    poll::until("a step is in flight", 60, || match cluster.faults() {
        faults if faults.iter().any(|fault| fault.hits > 0) => Ok(()),
        faults => Err(format!("{faults:?}")),
    });
    let log = folder.path().join("second.log");
    let mut second = ChildGuard::spawn(command.stderr(std::fs::File::create(&log).expect("the directory is writable")));
    poll::until("the second run waits", 60, || match std::fs::read_to_string(&log).expect("the file exists") {
        text if text.contains("still changing this cluster") && text.contains("of `shop` by") => Ok(()),
        text => Err(text),
    });
    second.kill();
    first.kill();
    cluster.lift(&fault).expect("the fault is active");

    let found = run(&["plan"]).expect_code(0).transcript();
    assert!(found.contains("was interrupted: 0 of 1 steps") && found.contains("topology undo"), "{found}");
    run(&["apply", "--yes"]).expect_code(0);
    let listed = runs(run);
    assert_eq!((&listed[0]["state"], &listed[1]["state"]), (&"ended".into(), &"interrupted".into()), "{listed:?}");
    assert_eq!(listed[1]["followed_by"], listed[0]["id"]);
    let after = run(&["plan", "--detailed-exitcode"]).expect_code(0).transcript();
    assert!(!after.contains("interrupted"), "{after}");
}

#[test]
fn a_partial_run_includes_the_subjects_of_its_topics() {
    let registry = Arc::new(Standalone::start(&[]));
    let shop = Manifest::new(&registry, "shop", "  orders: { value: order }\n  notes: { value: order }\n");
    shop.expect(&["apply", "--yes", "--target", "topic:notes"], 0, &["subject notes-value", "2 of 2"]);
    shop.write("shop", "  orders: { value: order }\n");
    shop.expect(&["apply", "--yes", "--delete", "--target", "topic:notes"], 0, &["- subject notes-value", "2 of 2"]);
    shop.expect(&["plan"], 0, &["2 to add"]);
}
