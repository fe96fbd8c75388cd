//! Tests ownership on a shared cluster: a manifest lists, deletes and transfers only its own resources.

use std::fs;
use std::sync::Arc;
use std::time::Duration;

use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, TopicReplication};
use rdkafka::client::DefaultClientContext;
use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use tempfile::TempDir;
use topology_tests::binary::{Outcome, assert_contains};
use topology_tests::poll;

use crate::fixtures::Standalone;

const SCHEMA: &str = r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"string"}]}"#;

/// A manifest, and the registry and cluster that it shares with other manifests.
pub(crate) struct Manifest {
    folder: TempDir,
    registry: Arc<Standalone>,
}

impl Manifest {
    pub(crate) fn new(registry: &Arc<Standalone>, name: &str, topics: &str) -> Self {
        let folder = tempfile::tempdir().expect("a temporary directory");
        fs::write(folder.path().join("order.avsc"), SCHEMA).expect("the directory is writable");
        let manifest = Self { folder, registry: registry.clone() };
        manifest.write(name, topics);
        manifest
    }

    /// Rewrites the manifest with this name and only these topics.
    pub(crate) fn write(&self, name: &str, topics: &str) {
        let schemas = if topics.contains("value: order") { "schemas: { order: order.avsc }\n" } else { "" };
        let text = format!(
            "topology: {name}\nversion: 1\ndefaults: {{ topics: {{ replication_factor: 1 }} }}\n{schemas}topics:\n{topics}"
        );
        fs::write(self.folder.path().join("topology.yaml"), text).expect("the directory is writable");
    }

    pub(crate) fn run(&self, args: &[&str]) -> Outcome {
        self.registry.run(self.folder.path(), args)
    }

    /// Runs a command, and asserts that it exits with `code` and prints every `expected` text.
    #[track_caller]
    pub(crate) fn expect(&self, args: &[&str], code: i32, expected: &[&str]) -> Outcome {
        let outcome = self.run(args).expect_code(code);
        assert_contains(&outcome.transcript(), expected);
        outcome
    }

    fn steps(&self, args: &[&str]) -> Vec<String> {
        let plan = self.run(&[&["plan", "--format", "json"], args].concat()).json();
        let steps = plan["steps"].as_array().expect("a plan has steps").iter();
        steps.map(|step| step["id"].as_str().expect("steps have ids").to_owned()).collect()
    }
}

#[test]
fn only_removed_resources_are_deleted_and_only_with_delete() {
    let registry = Arc::new(Standalone::start(&[]));
    let others = Manifest::new(&registry, "billing", "  invoices: { value: string }\n");
    others.run(&["apply", "--yes"]).expect_code(0);
    let shop = Manifest::new(&registry, "shop", "  orders: { value: order }\n  notes: { value: string }\n");
    shop.run(&["apply", "--yes"]).expect_code(0);
    shop.expect(&["plan", "--detailed-exitcode"], 0, &["No changes", "Ignored: 1 topic of"]);

    shop.write("shop", "  notes: { value: string }\n");
    let removed =
        ["Removed from the manifest", "--delete", "topic orders", "subject orders-value", "Ignored: 1 topic of"];
    shop.expect(&["plan", "--detailed-exitcode"], 0, &removed);
    shop.expect(&["apply", "--yes"], 0, &removed);
    assert_eq!(shop.steps(&["--delete"]), ["topic/orders/delete", "subject/orders-value/delete"]);
    shop.run(&["apply", "--delete", "--yes"]).expect_code(0);
    let after = shop.expect(&["plan", "--delete", "--detailed-exitcode"], 0, &["No changes", "Ignored: 1 topic of"]);
    assert!(!after.stdout.contains("orders"), "{}", after.transcript());
    assert_eq!(registry.get("/subjects").body, "[]");
}

#[test]
fn a_topic_with_records_or_protection_is_deleted_only_explicitly() {
    let registry = Arc::new(Standalone::start(&[]));
    let shop =
        Manifest::new(&registry, "shop", "  notes: { value: string }\n  books: { value: string, protected: true }\n");
    shop.run(&["apply", "--yes"]).expect_code(0);
    shop.write("shop", "  books: { value: string }\n");
    shop.run(&["plan", "--delete", "--output", "empty.json"]).expect_code(0);
    shop.run(&["topic", "produce", "notes", "one"]).expect_code(0);

    let refusal = ["topic `notes`: it has 1 record", "--accept-loss notes"];
    shop.expect(&["plan", "--delete"], 1, &refusal);
    shop.expect(&["apply", "empty.json"], 1, &refusal);
    shop.run(&["plan", "--accept-loss", "notes"]).expect_code(2);
    shop.run(&["plan", "--delete", "--accept-loss", "notes", "--output", "accepted.json"]).expect_code(0);
    shop.write("shop", "  notes: { value: string }\n");
    shop.expect(&["plan", "--delete"], 1, &["topic `books` cannot be deleted: it is protected"]);
    shop.write("shop", "  books: { value: string }\n");
    // The manifest no longer protects `books`, so this apply also removes the protection.
    shop.expect(&["apply", "accepted.json"], 0, &["topic/notes/delete"]);
    shop.write("shop", "  others: { value: string }\n");
    assert_eq!(shop.steps(&["--delete"]), ["topic/others/create", "topic/books/delete"]);
}

#[test]
fn a_topic_of_another_manifest_is_read_and_not_changed() {
    let registry = Arc::new(Standalone::start(&[]));
    let shop = Manifest::new(&registry, "shop", "  orders: { value: string }\n");
    shop.run(&["apply", "--yes"]).expect_code(0);
    let board = Manifest::new(&registry, "board", "  orders: { value: string }\n");
    board.expect(&["plan", "--detailed-exitcode"], 0, &["Owned by manifest shop", "orders"]);
    board.write("board", "  orders: { value: string, retention: 1d }\n");
    board.expect(&["apply", "--yes"], 1, &["topic `orders` is owned by manifest `shop`", "retention.ms"]);
    board.write("board", "  scores: { value: string }\n");
    board.expect(&["apply", "--delete", "--yes"], 0, &["Ignored: 1 topic of"]);
    shop.expect(&["plan", "--detailed-exitcode"], 0, &["No changes"]);
}

#[test]
fn existing_resources_are_adopted_released_and_destroyed() {
    let registry = Arc::new(Standalone::start(&[]));
    let shop = Manifest::new(&registry, "shop", "  orders: { value: order }\n");
    shop.run(&["apply", "--yes"]).expect_code(0);
    // The same manifest under another name.
    shop.write("store", "  orders: { value: order }\n");
    shop.expect(&["destroy", "--yes"], 0, &["Nothing to destroy"]);
    shop.expect(&["adopt", "--yes"], 0, &["Owned by manifest shop", "No changes"]);
    shop.expect(&["adopt", "--from", "shop", "--yes"], 0, &["topic/orders/manifest", "subject/orders-value/manifest"]);
    shop.expect(&["release", "orders", "--yes"], 0, &["store -> (none)"]);
    shop.expect(&["release", "order", "--yes"], 1, &["`order` is not owned by this manifest"]);
    shop.run(&["adopt"]).expect_code(2); // It cannot prompt, because stdin is not a terminal.
    shop.run(&["adopt", "orders", "--yes"]).expect_code(0);

    shop.run(&["plan", "--destroy", "--output", "all.json"]).expect_code(0);
    shop.expect(
        &["apply", "all.json"],
        0,
        &["topic/orders/delete", "subject/orders-value/delete", "2 of 2 steps done"],
    );
    assert_eq!(shop.steps(&[]), ["topic/orders/create", "subject/orders-value/schema"]);
}

#[test]
fn a_topic_that_another_client_recreated_is_not_owned() {
    let registry = Arc::new(Standalone::start(&[]));
    let shop = Manifest::new(&registry, "shop", "  notes: { value: string }\n");
    shop.run(&["apply", "--yes"]).expect_code(0);
    shop.write("shop", "  orders: { value: string }\n");
    recreate(registry.servers(), "notes");
    shop.expect(&["drift", "--detailed-exitcode"], 2, &["topic notes", "deleted and recreated"]);
    shop.expect(&["apply", "--delete", "--yes"], 0, &["Ignored: 1 topic of"]);
}

#[test]
fn a_topic_with_active_consumers_is_not_deleted() {
    let registry = Arc::new(Standalone::start(&[]));
    let shop = Manifest::new(&registry, "shop", "  notes: { value: string }\n  orders: { value: string }\n");
    shop.run(&["apply", "--yes"]).expect_code(0);
    shop.write("shop", "  orders: { value: string }\n");
    let reader: BaseConsumer = ClientConfig::new()
        .set("bootstrap.servers", registry.servers())
        .set("group.id", "readers")
        .create()
        .expect("a valid client config");
    reader.subscribe(&["notes"]).expect("a valid name");
    poll::until("the consumer has its partition", 60, || {
        drop(reader.poll(Duration::from_millis(100)));
        let assigned = reader.assignment().expect("the consumer has an assignment").count();
        if assigned == 1 { Ok(()) } else { Err(format!("{assigned} partitions")) }
    });
    let refusal = ["topic `notes` cannot be deleted: it still has active consumers", "group `readers`"];
    shop.expect(&["plan", "--delete", "--accept-loss", "notes"], 1, &refusal);
    drop(reader);
    poll::until("the consumer has left", 60, || match shop.run(&["apply", "--delete", "--yes"]) {
        Outcome { code: 0, .. } => Ok(()),
        other => Err(other.transcript()),
    });
}

/// Deletes a topic, and creates another topic with the same name.
fn recreate(servers: &str, topic: &str) {
    let admin: AdminClient<DefaultClientContext> =
        ClientConfig::new().set("bootstrap.servers", servers).create().expect("a valid client config");
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime starts");
    let options = AdminOptions::new();
    runtime.block_on(admin.delete_topics(&[topic], &options)).expect("the cluster responds");
    let new = NewTopic::new(topic, 1, TopicReplication::Fixed(1));
    poll::until("the topic is recreated", 90, || match runtime.block_on(admin.create_topics([&new], &options)) {
        Ok(results) if results.iter().all(Result::is_ok) => Ok(()),
        other => Err(format!("{other:?}")),
    });
}
