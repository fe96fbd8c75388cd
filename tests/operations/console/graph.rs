//! Tests the live data-flow graph.

use super::Console;
use crate::project::TestProject;

/// The start tag and the content of a node's link.
fn node<'a>(page: &'a str, name: &str) -> Option<&'a str> {
    page.lines().find(|line| line.contains(&format!("data-name=\"{name}\"")))
}

#[test]
fn every_node_links_to_its_page_and_shows_its_health() {
    let project = TestProject::start();
    project.run(&["topic", "produce", "orders", "--sample", "20"]).expect_code(0);
    project.run(&["offsets", "reset", "billing", "--to", "earliest"]).expect_code(0);
    let console = Console::start(&project, &[]);
    console.wait_for_text("/graph", "data-name=\"broker ");
    let (page, overview) = (console.wait_for_text("/graph", ">lag 20<"), console.get("/", None).1);

    let declared = project.run(&["graph", "--view", "data-flow", "--format", "json"]).expect_code(0).json();
    for expected in declared["nodes"].as_array().expect("an array") {
        let name = expected["name"].as_str().expect("a string");
        let path = format!("/{}/{name}", if expected["kind"] == "topic" { "topics" } else { "services" });
        for page in [&page, &overview] {
            assert!(node(page, name).is_some_and(|node| node.contains(&format!("href=\"{path}\""))), "{name}: {page}");
        }
        assert_eq!(console.get(&path, None).0, 200, "{path}");
    }
    let billing = node(&page, "billing").expect("a declared name");
    assert!(billing.contains("data-health=\"critical\"") && billing.contains(">no members<"), "{billing}");
    assert!(node(&page, "web").is_some_and(|web| !web.contains("data-health")), "the health of a producer is unknown");
    assert!(node(&page, "schema registry").is_some() && node(&overview, "schema registry").is_none());
}
