//! Runs the tests in the fixture's manifest: on the declared partitions, on one partition, and as a backlog.

use serde_json::Value;
use topology_tests::binary::assert_contains;
use topology_tests::json_fields::JsonSurface;
use topology_tests::{project, released};

use super::Project;

pub(crate) fn manifest_tests_run_on_the_declared_partitions() {
    let fixture = Project::shared();
    // `test` builds the services, and runs them from the target directory.
    let _lock = project::build_lock();
    let document = fixture.run(&["test", "--format", "json"]).expect_code(1).json();
    let mut fields = JsonSurface::default();
    fields.read("test", &document);
    released::assert_still_present("tests.txt", &fields.0);
    let tests = document["tests"].as_array().expect("the output lists tests");
    let names = |is_selected: fn(&Value) -> bool| -> Vec<&Value> {
        tests.iter().filter(|test| is_selected(test)).map(|test| &test["name"]).collect()
    };
    assert_eq!(names(|test| test["passed"] == false), ["declared partitions are asked for"], "{document:#}");
    let warned = names(|test| test["warnings"][0]["code"] == "test::needs-one-partition");
    assert_eq!(warned, ["one partition is taken for granted"], "{document:#}");

    let stderr = fixture.run(&["test", "taken for granted"]).expect_code(0).stderr;
    assert_contains(&stderr, &["passes only if every topic has one partition", "`partitions: declared`", "1 passed"]);
}
