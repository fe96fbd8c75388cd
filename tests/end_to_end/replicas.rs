//! Changes the replication factor of a topic while a producer writes to it.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use rdkafka::Message as _;
use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::producer::{FutureProducer, FutureRecord};
use topology_tests::poll;
use topology_tests::project::edit;

use crate::scenario::Scenario;

const TOPIC: &str = "ledger";

/// Changes the replication factor from one to three to two, and asserts that no acknowledged record is lost.
pub(crate) fn replication_factor_changes_lose_nothing(scenario: &mut Scenario, environment: &str) {
    let manifest = scenario.shop().join("topology.yaml");
    let declared = |replicas: u32| {
        let config = format!("{{ min.insync.replicas: {} }}", replicas.min(2));
        format!("  {TOPIC}: {{ value: string, partitions: 4, replication_factor: {replicas}, config: {config} }}\n")
    };
    edit(&manifest, "\ntopics:\n", &format!("\ntopics:\n{}", declared(1)));
    scenario.run(&["apply", "--yes", "--env", environment]).expect_code(0);
    let status = scenario.status_until("the brokers are known", 60, |status| status["endpoints"].is_object());
    let servers = status["endpoints"]["bootstrap_servers"].as_str().expect("brokers have addresses").to_owned();

    let is_stopped = AtomicBool::new(false);
    let written = std::thread::scope(|scope| {
        let writer = scope.spawn(|| write_until(&servers, &is_stopped));
        for (before, after) in [(1, 3), (3, 2)] {
            edit(&manifest, &declared(before), &declared(after));
            let apply = scenario.run(&["apply", "--yes", "--throttle", "50MB", "--env", environment]);
            let plan = scenario.run(&["plan", "--detailed-exitcode", "--env", environment]);
            if (apply.code, plan.code) != (0, 0) {
                is_stopped.store(true, Ordering::Relaxed);
                panic!("{before} -> {after}: {}\n{}", apply.transcript(), plan.transcript());
            }
        }
        is_stopped.store(true, Ordering::Relaxed);
        writer.join().expect("every record is acknowledged")
    });
    let mut missing: BTreeSet<String> = (0..written).map(|number| number.to_string()).collect();
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", &servers).set("group.id", "ledger-audit").set("auto.offset.reset", "earliest");
    let reader: BaseConsumer = config.create().expect("a client can be created");
    reader.subscribe(&[TOPIC]).expect("the subscription is valid");
    poll::until("every record is consumed", 60, || {
        while let Some(Ok(record)) = reader.poll(Duration::from_millis(500)) {
            missing.remove(&String::from_utf8_lossy(record.payload().unwrap_or_default()).into_owned());
        }
        if missing.is_empty() { Ok(()) } else { Err(format!("{} of {written} are missing", missing.len())) }
    });
    // Move all replicas off broker 1, as before decommissioning it. The plan stays empty.
    let reassign = ["topic", "reassign", TOPIC, "--brokers", "2,3", "--throttle", "50MB", "--env", environment];
    let moved = scenario.run(&[&reassign[..], &["--yes"]].concat()).expect_code(0);
    assert!(moved.stderr.contains("already") || moved.stdout.contains("2, 3"), "{}", moved.transcript());
    let again = scenario.run(&[&reassign[..], &["--dry-run"]].concat()).expect_code(0);
    assert!(again.stderr.contains("already"), "{}", again.transcript());
    scenario.run(&["plan", "--detailed-exitcode", "--env", environment]).expect_code(0);
    edit(&manifest, &declared(2), "");
}

/// Produces consecutive numbers with `acks=all` until `is_stopped` is set. Returns the number of acknowledged records.
fn write_until(servers: &str, is_stopped: &AtomicBool) -> u32 {
    let runtime = tokio::runtime::Runtime::new().expect("a runtime can be created");
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", servers).set("acks", "all").set("message.timeout.ms", "20000");
    let producer: FutureProducer = config.create().expect("a client can be created");
    let mut written = 0_u32;
    while !is_stopped.load(Ordering::Relaxed) || written == 0 {
        let (key, value) = (written.to_string(), written.to_string());
        let record = FutureRecord::to(TOPIC).key(&key).payload(&value);
        runtime.block_on(producer.send(record, Duration::from_secs(20))).expect("the record is delivered");
        written += 1;
    }
    written
}
