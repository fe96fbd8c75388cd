//! `cost --measured`, and the line of `plan`: estimates of what a cluster has.

use std::thread;

use serde_json::{Value, json};
use topology_tests::project::edit;
use topology_tests::{binary, poll};

use crate::project::TestProject;

#[test]
fn what_a_cluster_carries_has_a_price() {
    let project = TestProject::start();
    let idle = project.run(&["cost", "--measured", "100ms"]).expect_code(1);
    assert!(idle.stderr.contains("nothing was written"), "{}", idle.transcript());

    let later = "cost: { provider: google, budget: 900 }\ntopics:\n  later: { value: string, traffic: { rate: 9/s, size: 1kB } }\n  orders:";
    edit(&project.path().join("topology.yaml"), "topics:\n  orders:", later);
    let plan = project.run(&["plan"]).expect_code(0);
    assert!(plan.stdout.contains("Cost: at least $"), "{}", plan.transcript());

    let topics = measured_while_notes_come(&project)["load"]["topics"].take();
    let topic = |name: &str| topics.as_array().into_iter().flatten().find(|topic| topic["name"] == name);
    let told =
        |name: &str| topic(name).map(|topic| (topic["written_mib_s"].as_f64() > Some(0.0), &topic["assumptions"]));
    assert_eq!(told("notes"), Some((true, &json!(["kept-for-a-week"]))));
    assert_eq!(told("later"), Some((true, &json!(["not-measured"]))));
    assert_eq!(told("orders"), Some((false, &json!([]))));
}

fn measured_while_notes_come(project: &TestProject) -> Value {
    let (folder, variables) = (project.path(), project.variables());
    let words = ["cost", "--measured", "1s", "--format", "json"];
    poll::until("notes come between the two looks", 60, || {
        let outcome = thread::scope(|scope| {
            let cost = scope.spawn(|| binary::run_with(folder, &words, &variables));
            while !cost.is_finished() {
                project.run(&["topic", "produce", "notes", "--sample", "5"]).expect_code(0);
            }
            cost.join().expect("it was started")
        });
        serde_json::from_str(&outcome.stdout).map_err(|_| outcome.transcript())
    })
}
