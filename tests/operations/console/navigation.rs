//! Tests that the console's links, its sidebar and its search lead somewhere.

use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer};
use rdkafka::{Offset, TopicPartitionList};
use serde_json::json;
use topology_tests::binary::assert_contains;

use super::Console;
use crate::project::TestProject;

fn register(project: &TestProject, subject: &str) {
    let request = ureq::post(format!("{}/subjects/{subject}/versions", project.registry.url));
    request.send_json(json!({ "schema": "\"string\"" })).expect("the registry accepts the request");
}

#[test]
fn links_keep_the_time_range_and_reach_names_that_are_dots() {
    let project = TestProject::start();
    for (name, encoded) in [(".", "%2E"), ("..", "%2E%2E")] {
        let consumer: BaseConsumer = project.client().set("group.id", name).create().expect("a valid client config");
        let mut offsets = TopicPartitionList::new();
        offsets.add_partition_offset("notes", 0, Offset::Offset(0)).expect("a valid offset");
        consumer.commit(&offsets, CommitMode::Sync).expect("the commit succeeds");
        register(&project, encoded);
    }
    let console = Console::start(&project, &[]);
    for (list, content) in [("/groups", "/topics/notes"), ("/schemas", "Schema ID")] {
        for name in [".", ".."] {
            let link = format!("{list}/({name})");
            console.wait_for_text(list, &format!("href=\"{link}\""));
            let page = console.wait_for_text(&link, content);
            assert_contains(&page, &[&format!("<h1>{name}</h1>"), &format!("href=\"{link}?")]);
        }
    }
    let page = console.get("/?range=1h", None).1;
    assert_contains(
        &page,
        &["href=\"/services/billing?range=1h\"", "href=\"/groups?range=1h\"", "href=\"/?range=6h\""],
    );
    assert!(!console.get("/?range=10m", None).1.contains("/groups?range"));
}

#[test]
fn without_a_manifest_the_sidebar_has_no_dead_ends_and_subjects_are_found() {
    let project = TestProject::start();
    register(&project, "customers-value");
    let nowhere = tempfile::tempdir().expect("a temporary directory");
    let variables = project.variables();
    let console = Console::start_in(nowhere.path(), &[], &variables);
    let page = console.wait_for_text("/search?q=customers", "href=\"/schemas/customers-value\"");
    assert_contains(&page, &["<title>Search · Kafka on 127.0.0.1:", "href=\"/topics\"", "href=\"/schemas\""]);
    for path in ["/graph", "/services", "/processors", "/dead-letters", "/drift", "/cost"] {
        assert!(!page.contains(&format!("href=\"{path}\"")), "{path}: {page}");
    }
}
