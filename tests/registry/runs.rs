//! Runs of `apply`, as the cluster remembers them: listed, undone, found after a kill, and never two at once.

use std::process::Stdio;
use std::sync::Arc;

use broker::{Cluster, Fault, Mishap, RequestFault};
use serde_json::Value;
use topology_tests::binary::{self, Outcome};
use topology_tests::process::ChildGuard;
use topology_tests::{poll, project};

use crate::fixtures::Standalone;
use crate::ownership::Manifest;

/// The runs of the cluster, the newest first.
fn runs(run: impl Fn(&[&str]) -> Outcome) -> Vec<Value> {
    let listed: Value = serde_json::from_str(&run(&["runs", "--format", "json"]).expect_code(0).stdout).expect("JSON");
    listed["runs"].as_array().expect("it has runs").clone()
}

fn name(run: &Value) -> &str {
    run["id"].as_str().expect("runs have names")
}

#[test]
fn a_run_is_remembered_and_undone() {
    let registry = Arc::new(Standalone::start(&[]));
    let shop = Manifest::new(&registry, "shop", "  orders: { value: string }\n");
    shop.says(&["runs"], 0, &["nothing has been applied"]);
    shop.run(&["apply", "--yes"]).expect_code(0);
    shop.write("shop", "  orders: { value: string, retention: 1d, partitions: 3 }\n  notes: { value: order }\n");
    shop.run(&["apply", "--yes"]).expect_code(0);

    let listed = runs(|words| shop.run(words));
    assert_eq!(listed.len(), 2, "{listed:?}");
    let last = name(&listed[0]);
    shop.says(&["runs"], 0, &[last, "apply", "4 of 4", "done"]);
    shop.says(&["runs", "show", &last[..4]], 0, &["topic notes", "retention.ms", "subject notes-value", "schema id"]);
    shop.says(&["runs", "show", "none"], 2, &["has no record of run `none`", "topology runs"]);

    shop.run(&["topic", "produce", "notes", r#"{"id":"1"}"#]).expect_code(0);
    shop.says(&["undo", last, "--yes"], 1, &["topic `notes`: it has 1 record", "--accept-loss notes"]);
    let undone = ["- topic notes", "- subject notes-value", "topic orders: Kafka cannot remove partitions"];
    shop.says(&["undo", last, "--accept-loss", "notes", "--yes"], 0, &undone);
    shop.says(&["undo", last, "--yes"], 0, &["Nothing to undo"]);
    assert_eq!(runs(|words| shop.run(words))[0]["undoes"], last);
    shop.write("shop", "  orders: { value: string, partitions: 3 }\n");
    shop.says(&["plan", "--detailed-exitcode"], 0, &["No changes"]);
}

#[test]
fn a_run_that_was_killed_is_found_and_finished_and_never_joined() {
    let cluster = Cluster::builder().start().expect("a cluster starts");
    let text = |more: &str| {
        format!(
            "topology: shop\nversion: 1\ndefaults: {{ topics: {{ replication_factor: 1 }} }}\n\
             topics:\n  orders: {{ value: string }}\n{more}"
        )
    };
    let folder = project::manifest(&text(""));
    let servers = cluster.bootstrap_servers();
    let place = [("TOPOLOGY_BOOTSTRAP_SERVERS", servers.as_str())];
    let run = |words: &[&str]| binary::run_with(folder.path(), words, &place);
    run(&["apply", "--yes"]).expect_code(0);
    std::fs::write(folder.path().join("topology.yaml"), text("  notes: { value: string }\n"))
        .expect("a temporary folder is writable");

    // Whoever gets no answer looks for the topic for a while: the controller may still be at it.
    let validation = RequestFault::api("CreateTopics", Mishap::Delay { millis: 0 }).times(1);
    cluster.inject(Fault::Requests(validation)).expect("it is a fault");
    let fault = Fault::Requests(RequestFault::api("CreateTopics", Mishap::Disconnect));
    cluster.inject(fault.clone()).expect("it is a fault");
    let mut command = binary::command();
    command.args(["apply", "--yes"]).current_dir(folder.path()).envs(place);
    let mut first = ChildGuard::spawn(command.stdout(Stdio::null()).stderr(Stdio::null()));
    poll::until("a step is under way", 60, || match cluster.faults() {
        faults if faults.iter().any(|fault| fault.hits > 0) => Ok(()),
        faults => Err(format!("{faults:?}")),
    });
    let second = run(&["apply", "--yes"]).expect_code(3).transcript();
    assert!(second.contains("another run is changing this cluster") && second.contains("of `shop` by"), "{second}");
    first.kill();
    cluster.lift(&fault).expect("it is in force");

    let found = run(&["plan"]).expect_code(0).transcript();
    assert!(found.contains("was interrupted: 0 of 1 steps") && found.contains("topology undo"), "{found}");
    run(&["apply", "--yes"]).expect_code(0);
    let listed = runs(run);
    assert_eq!((&listed[0]["state"], &listed[1]["state"]), (&"ended".into(), &"interrupted".into()), "{listed:?}");
    assert_eq!(listed[1]["followed_by"], listed[0]["id"]);
    let after = run(&["plan", "--detailed-exitcode"]).expect_code(0).transcript();
    assert!(!after.contains("interrupted"), "{after}");
}
