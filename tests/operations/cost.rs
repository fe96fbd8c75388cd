//! Tests the estimates for a live cluster: `cost --measured`, and the cost line of `plan`.

use std::thread;

use serde_json::{Value, json};
use topology_tests::project::edit;
use topology_tests::{binary, poll};

use crate::project::TestProject;

#[test]
fn measured_traffic_is_priced() {
    let project = TestProject::start();
    let idle = project.run(&["cost", "--measured", "100ms"]).expect_code(1);
    assert!(idle.stderr.contains("nothing was written"), "{}", idle.transcript());

    let later = "cost: { provider: google, budget: 900 }\ntopics:\n  later: { value: string, traffic: { rate: 9/s, size: 1kB } }\n  orders:";
    edit(&project.path().join("topology.yaml"), "topics:\n  orders:", later);
    let plan = project.run(&["plan"]).expect_code(0);
    assert!(plan.stdout.contains("Cost: at least $"), "{}", plan.transcript());

    let topics = measure_while_producing(&project)["load"]["topics"].take();
    let topic = |name: &str| topics.as_array().into_iter().flatten().find(|topic| topic["name"] == name);
    let load =
        |name: &str| topic(name).map(|topic| (topic["written_mib_s"].as_f64() > Some(0.0), &topic["assumptions"]));
    assert_eq!(load("notes"), Some((true, &json!(["kept-for-a-week"]))));
    assert_eq!(load("later"), Some((true, &json!(["not-measured"]))));
    assert_eq!(load("orders"), Some((false, &json!([]))));
}

fn measure_while_producing(project: &TestProject) -> Value {
    let (folder, variables) = (project.path(), project.variables());
    let args = ["cost", "--measured", "1s", "--format", "json"];
    poll::until("records arrive between the two samples", 60, || {
        let outcome = thread::scope(|scope| {
            let cost = scope.spawn(|| binary::run_with(folder, &args, &variables));
            while !cost.is_finished() {
                project.run(&["topic", "produce", "notes", "--sample", "5"]).expect_code(0);
            }
            cost.join().expect("the thread does not panic")
        });
        // A failure is a JSON document too.
        let document = serde_json::from_str::<Value>(&outcome.stdout).ok();
        document.filter(|document| document.get("load").is_some()).ok_or_else(|| outcome.transcript())
    })
}
