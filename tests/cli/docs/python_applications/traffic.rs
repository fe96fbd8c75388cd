//! Runs `tests/peers/python/traffic.py`, and compares the orders that were confirmed to it with the topic.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::PathBuf;

use topology_tests::process::ChildGuard;
use topology_tests::{binary, poll};

use super::TIMEOUT;
use super::recipe::Recipe;
use crate::docs::topic;

const PARTITIONS: i32 = 6;

const THREADS: usize = 8;
/// The number of confirmed orders between two faults.
const STEP: usize = 40;
/// The amount of every order, 1200, in Avro.
const CENTS: [u8; 2] = [0xe0, 0x12];
/// The key of the order that the commands of the guide place.
const FIRST_ORDER: &str = "o-1";

pub(super) struct Traffic {
    process: ChildGuard,
    log: PathBuf,
}

impl Traffic {
    /// Starts a client, which is given by its protocol and an address, and waits until it has sent its first orders.
    pub(super) fn start(recipe: &Recipe, client: [&str; 2]) -> Self {
        let log = recipe.root.join("traffic.log");
        // `-P` keeps the other peers off the import path.
        let mut command = recipe.shell(r#"exec target/venv/bin/python -P "$0" "$@""#);
        command.arg(binary::repository().join("tests/peers/python/traffic.py")).args(client);
        command.stdout(File::create(&log).expect("the directory is writable"));
        let traffic = Self { process: ChildGuard::spawn(&mut command), log };
        traffic.wait_for("sent ", THREADS);
        traffic
    }

    pub(super) fn confirmed(&self) -> Vec<String> {
        self.lines("confirmed ")
    }

    pub(super) fn expect_progress(&self) {
        self.wait_for("confirmed ", self.confirmed().len() + STEP);
    }

    /// Stops after some more orders, and asserts that the topic has every confirmed one.
    pub(super) fn finish(mut self, recipe: &Recipe) {
        self.expect_progress();
        self.process.kill();
        let orders = topic::read(&recipe.servers, "orders");
        for key in self.confirmed().iter().map(String::as_str).chain([FIRST_ORDER]) {
            let order = orders.get(key).unwrap_or_else(|| panic!("{key} was confirmed, but is not in the topic"));
            assert!(order.value.ends_with(&[key.as_bytes(), &CENTS].concat()), "{key}: {:?}", order.value);
        }
        let partitions: BTreeSet<i32> = orders.values().map(|order| order.partition).collect();
        assert!(partitions.into_iter().eq(0..PARTITIONS), "a partition has no order");
    }

    fn wait_for(&self, prefix: &str, count: usize) {
        poll::until(&format!("{count} {prefix}orders"), TIMEOUT, || {
            let refused = self.lines("refused ");
            assert!(refused.is_empty(), "orders were refused: {refused:?}");
            let found = self.lines(prefix).len();
            if found >= count { Ok(()) } else { Err(found.to_string()) }
        });
    }

    fn lines(&self, prefix: &str) -> Vec<String> {
        let log = fs::read_to_string(&self.log).expect("the log exists");
        log.lines().filter_map(|line| line.strip_prefix(prefix)).map(str::to_owned).collect()
    }
}
