//! Tests changes of the replication factor and of leaders: planned, applied, interrupted and cancelled.

use std::collections::BTreeSet;
use std::fs;
use std::process::Stdio;
use std::time::Duration;

use rdkafka::admin::{AdminClient, AdminOptions, ConfigResource, ResourceSpecifier};
use rdkafka::client::DefaultClientContext;
use rdkafka::config::ClientConfig;
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;
use topology_tests::admin::block_on;
use topology_tests::binary::{self, Outcome, assert_contains};
use topology_tests::poll;

/// The topic config that lists the throttled replicas.
const THROTTLED_REPLICAS: &str = "leader.replication.throttled.replicas";
const RATE: &str = "leader.replication.throttled.rate";

/// A cluster of three brokers with `min.insync.replicas=2`, and a manifest with one topic.
struct User {
    home: TempDir,
    servers: String,
}

impl User {
    fn new() -> Self {
        let home = tempfile::tempdir().expect("a temporary directory");
        let mut user = Self { home, servers: String::new() };
        let up = ["cluster", "up", "--detach", "--ephemeral", "--port", "0", "--config", "min.insync.replicas=2"];
        user.run(&up).expect_code(0).stdout.trim().clone_into(&mut user.servers);
        user.apply(1, &[]);
        user
    }

    fn run(&self, args: &[&str]) -> Outcome {
        binary::run_with(self.home.path(), args, &self.variables())
    }

    fn variables(&self) -> Vec<(&str, &str)> {
        let home = self.home.path().to_str().expect("the path is UTF-8");
        let servers = (!self.servers.is_empty()).then_some(("TOPOLOGY_BOOTSTRAP_SERVERS", &*self.servers));
        [("XDG_STATE_HOME", home)].into_iter().chain(servers).collect()
    }

    /// Declares the topic with this replication factor.
    fn declare(&self, replicas: u32) {
        let topic = format!("{{ value: string, partitions: 4, replication_factor: {replicas} }}");
        // The manifest declares more brokers than the cluster has, which can happen with an external cluster.
        let cluster = "{ cluster: { provider: embedded, brokers: 9 } }";
        let text = format!(
            "topology: shop\nversion: 1\nenvironments: {{ local: {cluster} }}\ntopics: {{ orders: {topic} }}\n"
        );
        fs::write(self.home.path().join("topology.yaml"), text).expect("the directory is writable");
    }

    /// Declares and applies this replication factor, and asserts that the cluster has converged.
    #[track_caller]
    fn apply(&self, replicas: u32, args: &[&str]) {
        self.declare(replicas);
        self.run(&[&["apply", "--yes"], args].concat()).expect_code(0);
        let plan = self.run(&["plan", "--detailed-exitcode"]).expect_code(0);
        assert!(self.brokers().iter().all(|brokers| brokers.len() == replicas as usize), "{}", plan.transcript());
    }

    fn client(&self) -> AdminClient<DefaultClientContext> {
        ClientConfig::new().set("bootstrap.servers", &self.servers).create().expect("a valid client config")
    }

    /// The brokers of each partition.
    fn brokers(&self) -> Vec<BTreeSet<i32>> {
        let metadata = self.client().inner().fetch_metadata(Some("orders"), Duration::from_mins(1));
        let metadata = metadata.expect("the cluster responds");
        let partitions = metadata.topics()[0].partitions().iter();
        partitions.map(|partition| partition.replicas().iter().copied().collect()).collect()
    }

    /// The value of a topic or broker config, unless it is empty, unlimited or the default.
    fn setting(&self, resource: &ResourceSpecifier<'_>, key: &str) -> Option<String> {
        let client = self.client();
        let response = block_on(client.describe_configs([resource], &AdminOptions::new()));
        let config: ConfigResource =
            response.expect("the cluster responds").remove(0).expect("the resource has configs");
        let entry = config.entries.into_iter().find(|entry| entry.name == key)?;
        entry.value.filter(|value| !value.is_empty() && !entry.is_default && value != &i64::MAX.to_string())
    }

    fn is_throttled(&self) -> bool {
        let rates = (1..=3).filter_map(|id| self.setting(&ResourceSpecifier::Broker(id), RATE));
        rates.count() > 0 || self.setting(&ResourceSpecifier::Topic("orders"), THROTTLED_REPLICAS).is_some()
    }

    fn reassignments(&self) -> usize {
        let running = self.run(&["topic", "reassignments", "--format", "json"]).expect_code(0).json();
        running["reassignments"].as_array().expect("an array").len()
    }
}

impl Drop for User {
    fn drop(&mut self) {
        self.run(&["cluster", "down"]);
    }
}

#[track_caller]
fn expect(outcome: &Outcome, expected: &[&str]) {
    assert_contains(&outcome.transcript(), expected);
}

#[test]
fn the_replication_factor_is_raised_and_lowered() {
    let user = User::new();
    user.declare(3);
    let plan = user.run(&["plan", "--throttle", "50MB"]).expect_code(0);
    let until = "1 until the reassignment completes";
    expect(
        &plan,
        &["replication_factor", "1 -> 3", "50.0 MB/s", "min.insync.replicas", until, "0 to add, 1 to change"],
    );
    user.apply(3, &["--throttle", "50MB"]);
    assert!(!user.is_throttled(), "the throttles are removed");
    let before = user.brokers();

    user.declare(2);
    expect(&user.run(&["plan"]).expect_code(0), &["3 -> 2", "because `min.insync.replicas` is 2"]);
    user.apply(2, &[]);
    assert!(user.brokers().iter().zip(&before).all(|(after, before)| after.is_subset(before)));

    user.declare(4);
    expect(&user.run(&["plan"]).expect_code(1), &["is declared with 4 replicas but the number of live brokers is 3"]);
}

#[test]
fn undo_moves_replicas_back_to_their_previous_brokers() {
    let user = User::new();
    let undo = |expected: &[&str]| {
        let runs = user.run(&["runs", "--format", "json"]).expect_code(0).json();
        let last = runs["runs"][0]["id"].as_str().expect("runs have ids");
        expect(&user.run(&["undo", last, "--yes", "--throttle", "50MB"]).expect_code(0), expected);
        assert!(!user.is_throttled(), "the throttles are removed");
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
    expect(&user.run(&["drift"]).expect_code(0), &["No drift"]);
}

#[test]
fn an_interrupted_reassignment_continues_until_it_is_cancelled() {
    let user = User::new();
    // A frozen broker replicates nothing, so the reassignments cannot complete. It must be neither the leader of the
    // ownership topic, where runs are recorded, nor broker 1, the controller.
    let metadata = user.client().inner().fetch_metadata(Some("__topology_claims"), Duration::from_mins(1));
    let leader = metadata.expect("the cluster responds").topics()[0].partitions()[0].leader();
    let frozen = if leader == 3 { "2" } else { "3" };
    user.run(&["cluster", "fault", "freeze", frozen]).expect_code(0);
    user.declare(3);
    let begin = || {
        let mut apply = binary::command();
        apply.args(["apply", "--yes"]).current_dir(user.home.path()).envs(user.variables());
        apply.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().expect("the binary starts")
    };
    let mut apply = begin();
    poll::until("the reassignments have started", 60, || {
        // `apply` may contact any broker first. If it picks the frozen broker, it reports that and exits.
        if apply.try_wait().expect("the process can be polled").is_some() {
            apply = begin();
        }
        match user.reassignments() {
            4 => Ok(()),
            count => Err(count.to_string()),
        }
    });
    kill_process(Pid::from_child(&apply), Signal::INT).expect("the process is running");
    let output = apply.wait_with_output().expect("the process exits");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(stderr.contains("continue in the background") && stderr.contains("reassignments --cancel"), "{stderr}");
    assert_eq!(user.reassignments(), 4, "the reassignments continue");

    expect(&user.run(&["topic", "reassignments", "--cancel", "--dry-run"]).expect_code(0), &["partition 0"]);
    user.run(&["topic", "reassignments", "--cancel", "--yes"]).expect_code(0);
    assert_eq!(user.reassignments(), 0);
    assert!(user.brokers().iter().all(|brokers| brokers.len() == 1), "the replicas have not moved");

    user.run(&["cluster", "fault", "thaw", frozen]).expect_code(0);
    user.apply(3, &[]);
}

#[test]
fn elect_restores_the_preferred_leaders() {
    let user = User::new();
    user.apply(3, &[]);
    let metadata = user.client().inner().fetch_metadata(Some("orders"), Duration::from_mins(1));
    let (leader, other) = {
        let metadata = metadata.expect("the cluster responds");
        let partition = &metadata.topics()[0].partitions()[0];
        (partition.leader(), partition.replicas().iter().copied().find(|id| *id != partition.leader()))
    };
    let other = other.expect("the partition has three replicas").to_string();
    user.run(&["cluster", "fault", "move-leader", "orders", "0", "--to", &other]).expect_code(0);
    let expected = format!("partition 0  leader {other} -> {leader}");
    expect(&user.run(&["topic", "elect", "--dry-run"]).expect_code(0), &[&expected]);
    expect(&user.run(&["topic", "elect", "orders", "--yes"]).expect_code(0), &[&expected]);
    expect(&user.run(&["topic", "elect"]).expect_code(0), &["every eligible preferred replica is already the leader"]);
    expect(&user.run(&["topic", "elect", "order"]).expect_code(1), &["no topic `order`"]);
}
