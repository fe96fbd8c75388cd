//! Makes the edits that the manual shows, and checks what the commands print and what happens to the state.

mod running;
mod teashop;

use std::fs;
use std::path::Path;
use std::time::Duration;

use codec::state_identity::KEY;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::{ClientConfig, Offset, TopicPartitionList};
use serde_json::json;
use topology_tests::binary::{self, assert_contains};
use topology_tests::cluster::Cluster;
use topology_tests::registry::Registry;

use crate::docs::manual::Page;
use crate::folder::{commit_all, folder, write};

const MANIFEST: &str = include_str!("../fixtures/migrations/topology.yaml");

/// A section of the manual.
struct Edit {
    heading: String,
    before: String,
    after: String,
    output: String,
}

fn edits() -> Vec<Edit> {
    let blocks = Page::read("docs/reference/changing-a-flow.md").blocks;
    assert!(blocks[0].text.lines().all(|line| MANIFEST.contains(line)), "the manual shows the flow of the fixture");
    let edits = blocks.windows(2).filter(|pair| pair[0].language == "diff").map(|pair| {
        let [before, after] = ["+ ", "- "].map(|other| {
            let lines = pair[0].text.lines().filter(|line| !line.starts_with(other));
            lines.map(|line| &line[2..]).collect::<Vec<_>>().join("\n      ")
        });
        assert!(MANIFEST.contains(&before), "{}", pair[0].location);
        Edit { heading: pair[0].section.clone(), before, after, output: pair[1].text.clone() }
    });
    edits.collect()
}

/// Writes a manifest, and a schema with the fields that it computes.
fn declare(project: &Path, manifest: &str) {
    let names =
        ["cents", "revenue", "orders", "large"].into_iter().filter(|name| manifest.contains(&format!(" {name}: ")));
    let fields: Vec<_> = names.map(|name| json!({"name": name, "type": "long", "default": 0})).collect();
    write(project, "total.avsc", &json!({"type": "record", "name": "Total", "fields": fields}).to_string());
    write(project, "topology.yaml", manifest);
}

fn producer(servers: &str) -> BaseProducer {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", servers).set("partitioner", "murmur2_random").set("enable.idempotence", "true");
    config.create().expect("the configuration is valid")
}

/// Writes the identities to the changelogs as the service would, so that nothing has to be compiled.
fn record_identities(project: &Path, servers: &str) {
    let read = |path: &str| fs::read(project.join(path));
    let topology = topology::load("topology.yaml", MANIFEST, &read).topology.expect("the manifest is valid");
    let producer = producer(servers);
    for identity in topology.state_identities(&topology.services[0], None).values() {
        let changelog = format!("stall-summary-{}-changelog", identity.stage);
        let value = identity.to_bytes();
        producer.send(BaseRecord::to(&changelog).partition(0).key(KEY).payload(&value)).expect("the queue has room");
    }
    producer.flush(Duration::from_mins(1)).expect("the cluster is running");
}

/// Commits an offset that lists the pending results of the flow.
fn record_pending_results(servers: &str) {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", servers).set("group.id", "stall-summary");
    let consumer: BaseConsumer = config.create().expect("the configuration is valid");
    let mut offsets = TopicPartitionList::new();
    let mut offset = offsets.add_partition("sales", 0);
    offset.set_offset(Offset::Offset(0)).expect("the offset is valid");
    offset.set_metadata("host - changelogs1= pending2=totals:the rows of stage `totals`,");
    consumer.commit(&offsets, CommitMode::Sync).expect("the group has no members");
}

fn words(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn explain_has_the_conditions_to_which_the_manual_refers() {
    let page = binary::run(folder(&[]).path(), &["explain", "flow::state-changed"]).expect_code(0).stdout;
    assert_contains(&page, &["Which edits are refused", "How expressions are compared", "Paths and removals"]);
}

#[test]
fn plan_and_lint_accept_each_edit_of_the_manual_and_print_its_verbs() {
    let data = folder(&[]);
    let cluster = Cluster::in_memory(data.path());
    let registry = Registry::start(&cluster.servers);
    let project = folder(&[]);
    let variables =
        [("TOPOLOGY_BOOTSTRAP_SERVERS", &*cluster.servers), ("TOPOLOGY_SCHEMA_REGISTRY_URL", &*registry.url)];
    let run = |arguments: &[&str]| binary::run_with(project.path(), arguments, &variables);
    declare(project.path(), MANIFEST);
    commit_all(project.path());
    run(&["apply", "--yes"]).expect_code(0);
    run(&["offsets", "reset", "summary", "--to", "earliest"]).expect_code(0);
    record_identities(project.path(), &cluster.servers);
    record_pending_results(&cluster.servers);
    assert!(!run(&["plan"]).expect_code(0).stdout.contains("Stage `"));

    let edits = edits();
    assert_eq!(edits.len(), 14);
    for Edit { before, after, output, .. } in &edits {
        declare(project.path(), &MANIFEST.replace(before, after));
        assert_contains(&words(&run(&["plan"]).expect_code(0).stdout), &[&words(output)]);
        let mut verbs: Vec<&str> = output.lines().filter_map(|line| line.strip_prefix("    ")).collect();
        verbs.extend(verbs.is_empty().then_some("from now (starts empty)"));
        assert_contains(&run(&["lint", "--against", "HEAD", "--format", "json"]).expect_code(0).stdout, &verbs);
    }

    // These refusals come before the build.
    let added = MANIFEST.replace(&edits[0].before, &edits[0].after);
    declare(project.path(), &added);
    assert_contains(&run(&["migrate", "sumary"]).expect_code(2).stderr, &["did you mean `summary`?"]);
    assert_contains(&run(&["migrate"]).expect_code(2).stderr, &["totals-value", "review the plan above"]);
    assert_contains(&run(&["apply", "--yes"]).expect_code(0).stdout, &[&edits[0].output]);
    declare(project.path(), &added.replace("tumbling: 1h", "session: 1h"));
    assert_contains(
        &run(&["migrate"]).expect_code(1).stderr,
        &["cannot migrate stage `hours`", "its window has changed"],
    );
}

#[cfg(test)]
mod compiled {
    use super::*;

    #[test]
    fn a_stateful_flow_is_linted_generated_applied_and_migrated() {
        let folder = topology_tests::project::core_fixture("migrations");
        declare(&folder, MANIFEST);
        binary::run(&folder, &["lint"]).expect_code(0);
        binary::run(&folder, &["generate"]).expect_code(0);
        let _system = running::start_and_add_a_field(folder.clone());
        binary::run(&folder, &["plan", "--detailed-exitcode"]).expect_code(0);
    }
}
