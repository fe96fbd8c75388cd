//! Checks that the pages `/drift` and `/cost` agree with the commands `plan`, `drift`, `runs` and `cost`.

use serde_json::Value;
use topology_tests::binary::assert_contains;
use topology_tests::project::edit;

use super::Console;
use crate::project::TestProject;

#[test]
fn the_drift_page_shows_the_warnings_of_a_schema_change() {
    let project = TestProject::start();
    edit(&project.path().join("schemas/order.avsc"), r#""default": 1"#, r#""default": 2"#);
    assert!(project.run(&["plan"]).stderr.contains("DEFAULT_CHANGED"));
    Console::start(&project, &[]).wait_for_text("/drift", "DEFAULT_CHANGED");
}

#[test]
fn the_drift_page_shows_the_plan_the_drift_and_the_runs() {
    let mut project = TestProject::start();
    let console = Console::start(&project, &[]);
    let page = console.get("/drift", None).1;
    assert!(page.contains("In sync") && page.contains("No changes"), "{page}");

    project.redeclare(&[("partitions: 2", "partitions: 2, retention: 7d")]);
    let manifest = project.path().join("topology.yaml");
    edit(&manifest, "partitions: 2, retention: 7d", "partitions: 4, retention: 1d");
    let plan = output(&project, "plan");
    assert_eq!(console.document("/api/plan")["plan"]["steps"], plan["steps"]);
    assert_eq!(console.document("/api/drift")["drift"], output(&project, "drift"));
    let page = console.get("/drift", None).1;
    assert_contains(&page, &["2 → 4", "7 d", "1 d", "Per-key ordering breaks", "This cannot be undone"]);

    let runs = output(&project, "runs");
    let ids: Vec<&str> = runs["runs"].as_array().into_iter().flatten().filter_map(|run| run["id"].as_str()).collect();
    assert!(ids.len() == 2 && ids.iter().all(|id| page.contains(&format!("/drift/runs/{id}"))), "{ids:?}: {page}");
    let run = console.get(&format!("/drift/runs/{}", ids[0]), None).1;
    assert!(run.contains("retention.ms") && run.contains("1 of 1"), "{run}");
    let (status, page) = console.get("/drift/runs/%3Cimg%3E", None);
    assert!(status == 404 && !page.contains("<img"), "{page}");

    edit(&manifest, "partitions: 4", "partitions: 1");
    let page = console.get("/drift", None).1;
    assert!(page.contains("Blocked") && page.contains("until these problems are solved"), "{page}");
    project.registry.process.kill();
    let page = console.get("/drift", None).1;
    assert!(page.contains("The plan is unavailable") && page.contains(ids[0]), "{page}");
}

#[test]
fn the_cost_page_has_the_figures_and_caveats_of_the_command() {
    let project = TestProject::start();
    let console = Console::start(&project, &[]);
    assert!(console.get("/cost", None).1.contains("No topic declares its traffic"));
    let manifest = project.path().join("topology.yaml");
    edit(&manifest, "partitions: 2", "partitions: 2, retention: 7d, traffic: { rate: 5000/s }");
    let console = Console::start(&project, &[]);
    compare(&project, (&console.get("/cost", None).1, &console.document("/api/cost")), "cost");
    for query in ["traffic=NaN", "traffic=0", "retention=-1", "internet=1e99", "region=%3Cimg%3E"] {
        let page = console.get(&format!("/cost?{query}"), None).1;
        assert!(page.contains("Nothing was estimated") && !page.contains("<img"), "{query}: {page}");
        assert_eq!(console.get(&format!("/api/cost?{query}"), None).0, 400);
    }

    let scenario = "traffic=20&retention=30&internet=500";
    let (page, document) =
        (console.get(&format!("/cost?{scenario}"), None).1, console.document(&format!("/api/cost?{scenario}")));
    edit(&manifest, "retention: 7d, traffic: { rate: 5000/s }", "retention: 30d, traffic: { rate: 100000/s }");
    compare(&project, (&page, &document), "cost --internet 500");
}

fn compare(project: &TestProject, (page, document): (&str, &Value), command: &str) {
    let expected = output(project, command);
    let estimates = expected["estimates"].as_array().expect("there are estimates");
    for (index, estimate) in estimates.iter().enumerate() {
        for field in ["provider", "runs_on", "total", "parts", "remarks"] {
            assert_eq!(document["cost"]["estimates"][index][field], estimate[field], "{field} of {index}");
        }
    }
    let args: Vec<&str> = command.split(' ').collect();
    let (text, page) = (project.run(&args).expect_code(0).stdout, page.replace("<code>", "`").replace("</code>", "`"));
    let sections: Vec<&str> = text.split("\n\n").collect();
    let cells = sections[1].lines().skip(1).flat_map(|row| row.split("  ").map(str::trim));
    for figure in cells.filter(|cell| cell.contains('$') || cell.starts_with("20") || *cell == "no price") {
        assert!(page.contains(&format!(">{figure}<")), "{figure}: {page}");
    }
    for (_, caveat) in sections[2].lines().filter_map(|line| line.split_once(": ")) {
        assert!(page.contains(caveat), "{caveat}: {page}");
    }
}

fn output(project: &TestProject, command: &str) -> Value {
    let args: Vec<&str> = command.split(' ').chain(["--format", "json"]).collect();
    serde_json::from_str(&project.run(&args).expect_code(0).stdout).expect("valid JSON")
}
