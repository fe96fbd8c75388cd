//! How many replicas topics have, and who leads them: planned, changed, cut off, given up.

use std::collections::BTreeSet;
use std::fs;
use std::process::Stdio;
use std::time::Duration;

use rdkafka::admin::{AdminClient, AdminOptions, ConfigResource, ResourceSpecifier};
use rdkafka::client::DefaultClientContext;
use rdkafka::config::ClientConfig;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tempfile::TempDir;
use topology_tests::binary::{self, Outcome};
use topology_tests::poll;

/// The setting of a topic that names the replicas that are held back.
const HELD: &str = "leader.replication.throttled.replicas";
const RATE: &str = "leader.replication.throttled.rate";

/// A cluster of three brokers that ask for two replicas in sync, and a manifest with one topic.
struct User {
    home: TempDir,
    servers: String,
}

impl User {
    fn new() -> Self {
        let home = tempfile::tempdir().expect("a temporary folder can be made");
        let mut user = Self { home, servers: String::new() };
        let up = ["cluster", "up", "--detach", "--ephemeral", "--port", "0", "--config", "min.insync.replicas=2"];
        user.run(&up).expect_code(0).stdout.trim().clone_into(&mut user.servers);
        user.apply(1, &[]);
        user
    }

    fn run(&self, words: &[&str]) -> Outcome {
        binary::run_with(self.home.path(), words, &self.places())
    }

    fn places(&self) -> Vec<(&str, &str)> {
        let home = self.home.path().to_str().expect("temporary folders have plain names");
        let servers = (!self.servers.is_empty()).then_some(("TOPOLOGY_BOOTSTRAP_SERVERS", &*self.servers));
        [("XDG_STATE_HOME", home)].into_iter().chain(servers).collect()
    }

    /// Declares the topic with so many replicas.
    fn declare(&self, replicas: u32) {
        let topic = format!("{{ value: string, partitions: 4, replication_factor: {replicas} }}");
        // The cluster is another one than it says, as clusters of others may be.
        let cluster = "{ cluster: { provider: embedded, brokers: 9 } }";
        let text = format!(
            "topology: shop\nversion: 1\nenvironments: {{ local: {cluster} }}\ntopics: {{ orders: {topic} }}\n"
        );
        fs::write(self.home.path().join("topology.yaml"), text).expect("a temporary folder is writable");
    }

    /// Declares it, and brings the cluster there.
    #[track_caller]
    fn apply(&self, replicas: u32, words: &[&str]) {
        self.declare(replicas);
        self.run(&[&["apply", "--yes"], words].concat()).expect_code(0);
        let left = self.run(&["plan", "--detailed-exitcode"]).expect_code(0);
        assert!(self.brokers().iter().all(|brokers| brokers.len() == replicas as usize), "{}", left.transcript());
    }

    fn client(&self) -> AdminClient<DefaultClientContext> {
        ClientConfig::new().set("bootstrap.servers", &self.servers).create().expect("a client can be made")
    }

    /// The brokers of each partition.
    fn brokers(&self) -> Vec<BTreeSet<i32>> {
        let metadata = self.client().inner().fetch_metadata(Some("orders"), Duration::from_secs(10));
        let metadata = metadata.expect("the cluster answers");
        let partitions = metadata.topics()[0].partitions().iter();
        partitions.map(|partition| partition.replicas().iter().copied().collect()).collect()
    }

    /// A setting of the topic or of a broker, if it is set there.
    fn setting(&self, of: &ResourceSpecifier<'_>, key: &str) -> Option<String> {
        let runtime = tokio::runtime::Runtime::new().expect("threads can be started");
        let client = self.client();
        let answer = runtime.block_on(client.describe_configs([of], &AdminOptions::new()));
        let config: ConfigResource = answer.expect("the cluster answers").remove(0).expect("it tells");
        let entry = config.entries.into_iter().find(|entry| entry.name == key)?;
        entry.value.filter(|value| !value.is_empty() && !entry.is_default && value != &i64::MAX.to_string())
    }

    fn is_held_back(&self) -> bool {
        let rates = (1..=3).filter_map(|id| self.setting(&ResourceSpecifier::Broker(id), RATE));
        rates.count() > 0 || self.setting(&ResourceSpecifier::Topic("orders"), HELD).is_some()
    }

    /// The partitions that are on their way.
    fn reassigned(&self) -> usize {
        let running = self.run(&["topic", "reassignments", "--format", "json"]).expect_code(0).stdout;
        let running: Value = serde_json::from_str(&running).expect("it is JSON");
        running["reassignments"].as_array().expect("it is a list").len()
    }
}

impl Drop for User {
    fn drop(&mut self) {
        self.run(&["cluster", "down"]);
    }
}

#[track_caller]
fn says(outcome: &Outcome, expected: &[&str]) {
    let said = outcome.transcript();
    for text in expected {
        assert!(said.contains(text), "{text:?} is missing: {said}");
    }
}

#[test]
fn a_topic_gets_more_replicas_and_fewer() {
    let user = User::new();
    user.declare(3);
    let plan = user.run(&["plan", "--throttle", "50MB"]).expect_code(0);
    let until = "1 until the reassignment completes";
    says(&plan, &["replication_factor", "1 -> 3", "50.0 MB/s", "min.insync.replicas", until, "0 to add, 1 to change"]);
    user.apply(3, &["--throttle", "50MB"]);
    assert!(!user.is_held_back(), "nothing is left behind");
    let before = user.brokers();

    user.declare(2);
    says(&user.run(&["plan"]).expect_code(0), &["3 -> 2", "because `min.insync.replicas` is 2"]);
    user.apply(2, &[]);
    assert!(user.brokers().iter().zip(&before).all(|(after, before)| after.is_subset(before)));

    user.declare(4);
    says(&user.run(&["plan"]).expect_code(1), &["is declared with 4 replicas but the number of live brokers is 3"]);
}

#[test]
fn undoing_a_run_returns_replicas_to_the_brokers_that_had_them() {
    let user = User::new();
    let undo = |expected: &[&str]| {
        let runs = user.run(&["runs", "--format", "json"]).expect_code(0).stdout;
        let runs: Value = serde_json::from_str(&runs).expect("it is JSON");
        let last = runs["runs"][0]["id"].as_str().expect("runs have ids");
        says(&user.run(&["undo", last, "--yes", "--throttle", "50MB"]).expect_code(0), expected);
        assert!(!user.is_held_back(), "nothing is left behind");
    };
    user.apply(3, &[]);
    let three = user.brokers();
    user.apply(2, &[]);
    undo(&["replication_factor", "2 -> 3", "copied"]);
    assert_eq!(user.brokers(), three);
    user.apply(1, &[]);
    let one = user.brokers();
    user.apply(3, &[]);
    undo(&["3 -> 1"]);
    assert_eq!(user.brokers(), one);
    says(&user.run(&["drift"]).expect_code(0), &["No drift"]);
}

#[test]
fn a_run_that_was_cut_off_is_followed_or_given_up() {
    let user = User::new();
    // It takes no records until it thaws, so nothing arrives there. What the cluster remembers of runs is with another,
    // and broker 1 is the controller.
    let metadata = user.client().inner().fetch_metadata(Some("__topology_claims"), Duration::from_secs(10));
    let leader = metadata.expect("the cluster answers").topics()[0].partitions()[0].leader();
    let frozen = if leader == 3 { "2" } else { "3" };
    user.run(&["cluster", "fault", "freeze", frozen]).expect_code(0);
    user.declare(3);
    let begin = || {
        let mut apply = binary::command();
        apply.args(["apply", "--yes"]).current_dir(user.home.path()).envs(user.places());
        apply.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().expect("the binary starts")
    };
    let mut apply = begin();
    poll::until("partitions are on their way", 60, || {
        // Any broker may be asked first. If that is the frozen one, `apply` says so and ends.
        if apply.try_wait().expect("it can be looked at").is_some() {
            apply = begin();
        }
        match user.reassigned() {
            4 => Ok(()),
            count => Err(count.to_string()),
        }
    });
    kill_process(Pid::from_child(&apply), Signal::INT).expect("it waits");
    let output = apply.wait_with_output().expect("it ends");
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(said.contains("continue in the background") && said.contains("reassignments --cancel"), "{said}");
    assert_eq!(user.reassigned(), 4, "they go on");

    says(&user.run(&["topic", "reassignments", "--cancel", "--dry-run"]).expect_code(0), &["partition 0"]);
    user.run(&["topic", "reassignments", "--cancel", "--yes"]).expect_code(0);
    assert_eq!(user.reassigned(), 0);
    assert!(user.brokers().iter().all(|brokers| brokers.len() == 1), "they are where they were");

    user.run(&["cluster", "fault", "thaw", frozen]).expect_code(0);
    user.apply(3, &[]);
}

#[test]
fn preferred_leaders_lead_again_when_that_is_asked_for() {
    let user = User::new();
    user.apply(3, &[]);
    let metadata = user.client().inner().fetch_metadata(Some("orders"), Duration::from_secs(10));
    let (leader, other) = {
        let metadata = metadata.expect("the cluster answers");
        let partition = &metadata.topics()[0].partitions()[0];
        (partition.leader(), partition.replicas().iter().copied().find(|id| *id != partition.leader()))
    };
    let other = other.expect("it has three replicas").to_string();
    user.run(&["cluster", "fault", "move-leader", "orders", "0", "--to", &other]).expect_code(0);
    let expected = format!("partition 0  leader {other} -> {leader}");
    says(&user.run(&["topic", "elect", "--dry-run"]).expect_code(0), &[&expected]);
    says(&user.run(&["topic", "elect", "orders", "--yes"]).expect_code(0), &[&expected]);
    says(&user.run(&["topic", "elect"]).expect_code(0), &["every eligible preferred replica is already the leader"]);
    says(&user.run(&["topic", "elect", "order"]).expect_code(1), &["no topic `order`"]);
}
