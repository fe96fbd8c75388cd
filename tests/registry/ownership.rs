//! What manifests have made on a cluster that they share: told, deleted, handed on, and never somebody else's.

use std::fs;
use std::sync::Arc;
use std::time::Duration;

use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, TopicReplication};
use rdkafka::client::DefaultClientContext;
use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use serde_json::Value;
use tempfile::TempDir;
use topology_tests::binary::{self, Outcome};
use topology_tests::poll;

use crate::fixtures::Standalone;

const SCHEMA: &str = r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"string"}]}"#;

/// A manifest and the cluster that it shares with others.
pub(crate) struct Manifest {
    folder: TempDir,
    registry: Arc<Standalone>,
}

impl Manifest {
    pub(crate) fn new(registry: &Arc<Standalone>, name: &str, topics: &str) -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        fs::write(folder.path().join("order.avsc"), SCHEMA).expect("a temporary folder is writable");
        let manifest = Self { folder, registry: registry.clone() };
        manifest.write(name, topics);
        manifest
    }

    /// Declares these topics and no others.
    pub(crate) fn write(&self, name: &str, topics: &str) {
        let schemas = if topics.contains("value: order") { "schemas: { order: order.avsc }\n" } else { "" };
        let text = format!(
            "topology: {name}\nversion: 1\ndefaults: {{ topics: {{ replication_factor: 1 }} }}\n{schemas}topics:\n{topics}"
        );
        fs::write(self.folder.path().join("topology.yaml"), text).expect("a temporary folder is writable");
    }

    pub(crate) fn run(&self, words: &[&str]) -> Outcome {
        let places = [
            ("TOPOLOGY_BOOTSTRAP_SERVERS", self.registry.servers()),
            ("TOPOLOGY_SCHEMA_REGISTRY_URL", self.registry.url()),
        ];
        binary::run_with(self.folder.path(), words, &places)
    }

    /// Runs it, and asserts that it ends with this code and says all of this.
    #[track_caller]
    pub(crate) fn says(&self, words: &[&str], code: i32, expected: &[&str]) -> Outcome {
        let outcome = self.run(words).expect_code(code);
        let said = outcome.transcript();
        for text in expected {
            assert!(said.contains(text), "{text:?} is missing: {said}");
        }
        outcome
    }

    /// The ids of the steps that a plan has.
    fn steps(&self, words: &[&str]) -> Vec<String> {
        let plan = self.run(&[&["plan", "--format", "json"], words].concat()).stdout;
        let plan: Value = serde_json::from_str(&plan).expect("a plan is JSON");
        let steps = plan["steps"].as_array().expect("it has steps").iter();
        steps.map(|step| step["id"].as_str().expect("steps have ids").to_owned()).collect()
    }
}

#[test]
fn what_left_the_manifest_goes_when_that_is_asked_for_and_nothing_else() {
    let registry = Arc::new(Standalone::start(&[]));
    let others = Manifest::new(&registry, "billing", "  invoices: { value: string }\n");
    others.run(&["apply", "--yes"]).expect_code(0);
    let shop = Manifest::new(&registry, "shop", "  orders: { value: order }\n  notes: { value: string }\n");
    shop.run(&["apply", "--yes"]).expect_code(0);
    shop.says(&["plan", "--detailed-exitcode"], 0, &["No changes", "Ignored: 1 topic of"]);

    shop.write("shop", "  notes: { value: string }\n");
    let left = ["Removed from the manifest", "--delete", "topic orders", "subject orders-value", "Ignored: 1 topic of"];
    shop.says(&["plan", "--detailed-exitcode"], 0, &left);
    shop.says(&["apply", "--yes"], 0, &left);
    assert_eq!(shop.steps(&["--delete"]), ["topic/orders/delete", "subject/orders-value/delete"]);
    shop.run(&["apply", "--delete", "--yes"]).expect_code(0);
    let after = shop.says(&["plan", "--delete", "--detailed-exitcode"], 0, &["No changes", "Ignored: 1 topic of"]);
    assert!(!after.stdout.contains("orders"), "{}", after.transcript());
    assert_eq!(registry.get("/subjects").body, "[]");
}

#[test]
fn a_topic_with_something_to_lose_goes_only_if_it_is_named() {
    let registry = Arc::new(Standalone::start(&[]));
    let shop =
        Manifest::new(&registry, "shop", "  notes: { value: string }\n  books: { value: string, protected: true }\n");
    shop.run(&["apply", "--yes"]).expect_code(0);
    shop.write("shop", "  books: { value: string }\n");
    shop.run(&["plan", "--delete", "--output", "empty.json"]).expect_code(0);
    shop.run(&["topic", "produce", "notes", "one"]).expect_code(0);

    let refusal = ["topic `notes`: it has 1 record", "--accept-loss notes"];
    shop.says(&["plan", "--delete"], 1, &refusal);
    shop.says(&["apply", "empty.json"], 1, &refusal);
    shop.run(&["plan", "--accept-loss", "notes"]).expect_code(2);
    shop.run(&["plan", "--delete", "--accept-loss", "notes", "--output", "accepted.json"]).expect_code(0);
    shop.write("shop", "  notes: { value: string }\n");
    shop.says(&["plan", "--delete"], 1, &["topic `books` cannot be deleted: it is protected"]);
    shop.write("shop", "  books: { value: string }\n");
    // The manifest has no protection any more, and applying that takes it away.
    shop.says(&["apply", "accepted.json"], 0, &["topic/notes/delete"]);
    shop.write("shop", "  others: { value: string }\n");
    assert_eq!(shop.steps(&["--delete"]), ["topic/others/create", "topic/books/delete"]);
}

#[test]
fn a_topic_of_another_manifest_is_read_and_not_changed() {
    let registry = Arc::new(Standalone::start(&[]));
    let shop = Manifest::new(&registry, "shop", "  orders: { value: string }\n");
    shop.run(&["apply", "--yes"]).expect_code(0);
    let board = Manifest::new(&registry, "board", "  orders: { value: string }\n");
    board.says(&["plan", "--detailed-exitcode"], 0, &["Owned by manifest shop", "orders"]);
    board.write("board", "  orders: { value: string, retention: 1d }\n");
    board.says(&["apply", "--yes"], 1, &["topic `orders` is owned by manifest `shop`", "retention.ms"]);
    board.write("board", "  scores: { value: string }\n");
    board.says(&["apply", "--delete", "--yes"], 0, &["Ignored: 1 topic of"]);
    shop.says(&["plan", "--detailed-exitcode"], 0, &["No changes"]);
}

#[test]
fn what_was_there_before_is_adopted_given_up_and_destroyed() {
    let registry = Arc::new(Standalone::start(&[]));
    let shop = Manifest::new(&registry, "shop", "  orders: { value: order }\n");
    shop.run(&["apply", "--yes"]).expect_code(0);
    // The same manifest under another name.
    shop.write("store", "  orders: { value: order }\n");
    shop.says(&["destroy", "--yes"], 0, &["Nothing to destroy"]);
    shop.says(&["adopt", "--yes"], 0, &["Owned by manifest shop", "No changes"]);
    shop.says(&["adopt", "--from", "shop", "--yes"], 0, &["topic/orders/manifest", "subject/orders-value/manifest"]);
    shop.says(&["release", "orders", "--yes"], 0, &["store -> (none)"]);
    shop.says(&["release", "order", "--yes"], 1, &["`order` is not owned by this manifest"]);
    shop.run(&["adopt"]).expect_code(2); // Nobody can be asked: stdin is no terminal.
    shop.run(&["adopt", "orders", "--yes"]).expect_code(0);

    shop.run(&["plan", "--destroy", "--output", "all.json"]).expect_code(0);
    shop.says(&["apply", "all.json"], 0, &["topic/orders/delete", "subject/orders-value/delete", "2 of 2 steps done"]);
    assert_eq!(shop.steps(&[]), ["topic/orders/create", "subject/orders-value/schema"]);
}

#[test]
fn a_topic_that_somebody_made_anew_is_theirs() {
    let registry = Arc::new(Standalone::start(&[]));
    let shop = Manifest::new(&registry, "shop", "  notes: { value: string }\n");
    shop.run(&["apply", "--yes"]).expect_code(0);
    shop.write("shop", "  orders: { value: string }\n");
    make_anew(registry.servers(), "notes");
    shop.says(&["drift", "--detailed-exitcode"], 2, &["topic notes", "deleted and recreated"]);
    shop.says(&["apply", "--delete", "--yes"], 0, &["Ignored: 1 topic of"]);
}

#[test]
fn a_topic_that_somebody_reads_stays() {
    let registry = Arc::new(Standalone::start(&[]));
    let shop = Manifest::new(&registry, "shop", "  notes: { value: string }\n  orders: { value: string }\n");
    shop.run(&["apply", "--yes"]).expect_code(0);
    shop.write("shop", "  orders: { value: string }\n");
    let reader: BaseConsumer = ClientConfig::new()
        .set("bootstrap.servers", registry.servers())
        .set("group.id", "readers")
        .create()
        .expect("a client can be made");
    reader.subscribe(&["notes"]).expect("the topic has a name");
    poll::until("it reads", 60, || {
        drop(reader.poll(Duration::from_millis(100)));
        let assigned = reader.assignment().expect("it is asked").count();
        if assigned == 1 { Ok(()) } else { Err(format!("{assigned} partitions")) }
    });
    let refusal = ["topic `notes` cannot be deleted: it still has active consumers", "group `readers`"];
    shop.says(&["plan", "--delete", "--accept-loss", "notes"], 1, &refusal);
    drop(reader);
    poll::until("nobody reads it", 60, || match shop.run(&["apply", "--delete", "--yes"]) {
        Outcome { code: 0, .. } => Ok(()),
        other => Err(other.transcript()),
    });
}

/// Deletes a topic and makes another one of its name.
fn make_anew(servers: &str, topic: &str) {
    let admin: AdminClient<DefaultClientContext> =
        ClientConfig::new().set("bootstrap.servers", servers).create().expect("a client can be made");
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime can be made");
    let options = AdminOptions::new();
    runtime.block_on(admin.delete_topics(&[topic], &options)).expect("the cluster answers");
    let new = NewTopic::new(topic, 1, TopicReplication::Fixed(1));
    poll::until("the topic is made anew", 30, || match runtime.block_on(admin.create_topics([&new], &options)) {
        Ok(answers) if answers.iter().all(Result::is_ok) => Ok(()),
        other => Err(format!("{other:?}")),
    });
}
