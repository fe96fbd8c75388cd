//! Builds the files of `docs/guides/spring-boot.md`, and runs the application under `up`, through outages and kills.

mod system;
mod traffic;

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use rustix::process::{Signal, kill_process};
use tempfile::TempDir;
use topology_tests::binary::{self, assert_contains};
use topology_tests::{poll, ports, project};

use self::system::System;
use self::traffic::Traffic;
use super::examples::write_file;
use super::manual::Page;
use crate::folder::write;

const GUIDE: &str = "docs/guides/spring-boot.md";
const PRINTED_VERSION: &str = "4.2.0";
const OLDEST_VERSION: &str = "3.5.16";
const POISON: &str = "not Avro";

#[test]
fn version_4_loses_no_confirmed_order() {
    loses_no_confirmed_order(PRINTED_VERSION, 0);
}

#[test]
fn version_3_loses_no_confirmed_order() {
    loses_no_confirmed_order(OLDEST_VERSION, 1);
}

#[test]
fn the_printed_test_passes_without_a_cluster() {
    let last = Page::read(GUIDE).blocks.pop().expect("the guide ends with a command");
    for version in [PRINTED_VERSION, OLDEST_VERSION] {
        let folder = create(version);
        let test = folder.path().join("services/web/src/test/java/com/acme/ApplicationTest.java");
        project::edit(&test, "localhost:9092", &ports::free_address().to_string());
        binary::run(folder.path(), &["generate"]).expect_code(0);
        let mut shell = Command::new("sh");
        shell.args(["-c", &last.text]).current_dir(&folder).env("JAVA_TOOL_OPTIONS", project::JVM_OPTIONS);
        let output = shell.output().expect("the shell starts");
        let expected = ["consumer `fraud` is disabled", "Failures: 0, Errors: 0, Skipped: 0", "BUILD SUCCESS"];
        assert_contains(&String::from_utf8_lossy(&output.stdout), &expected);
    }
}

#[test]
fn the_consumer_runs_without_actuator_and_a_web_server() {
    let folder = create(OLDEST_VERSION);
    let web = folder.path().join("services/web");
    // Maven refuses a dependency that is declared twice. The logging starter is part of the plain one.
    for (optional, plain) in [("starter-web", "starter"), ("starter-actuator", "starter-logging")] {
        project::edit(&web.join("pom.xml"), optional, plain);
    }
    fs::remove_dir_all(web.join("src/test")).expect("the guide has a test");
    for class in ["OrderController", "ProbeController", "KafkaConfiguration", "Audit"] {
        fs::remove_file(web.join(format!("src/main/java/com/acme/{class}.java"))).expect("the guide has this class");
    }
    let system = System::start(folder.path());
    system.run(&["topic", "produce", "orders", "--key", "o-1", r#"{"id": "o-1", "cents": 1}"#]);
    poll::until("the order has a verdict", 60, || system.read("verdicts").remove("o-1").ok_or_else(String::new));
}

#[test]
fn the_published_library_has_the_integration_and_its_runtime_does_not() {
    let folder = create(PRINTED_VERSION);
    let root = folder.path();
    project::edit(&root.join("topology.yaml"), "package:\n", "package:\n  version: 1.0.0\n");
    binary::run_with(root, &["package"], &[("MAVEN_OPTS", project::JVM_OPTIONS)]).expect_code(0);
    let mentions = |path: &str, text: &str| {
        let bytes = fs::read(root.join("dist/java").join(path)).expect("`package` has written it");
        String::from_utf8_lossy(&bytes).contains(text)
    };
    assert!(mentions("shop/shop-topology/1.0.0/shop-topology-1.0.0.jar", "shop/spring/EnableTopology.class"));
    let version = env!("CARGO_PKG_VERSION");
    for extension in ["jar", "pom"] {
        let path = format!("topology/topology-runtime/{version}/topology-runtime-{version}.{extension}");
        assert!(!mentions(&path, "spring"), "{path}");
    }
}

/// Writes every file of the guide, for a version of Spring Boot.
fn create(version: &str) -> TempDir {
    let folder = tempfile::tempdir().expect("a temporary directory can be created");
    for block in Page::read(GUIDE).blocks.iter().filter(|block| block.introduction.ends_with("`:")) {
        write_file(folder.path(), block);
    }
    project::edit(&folder.path().join("services/web/pom.xml"), PRINTED_VERSION, version);
    folder
}

fn add_ledger(root: &Path) {
    let manifest = root.join("topology.yaml");
    project::edit(&manifest, "\ntopics:\n", "\ntopics:\n  entries: { key: string, value: string }\n");
    let consumer = "\nconsumers:\n  ledger: { language: java, runs_in: web, topics: [entries] }\n";
    project::edit(&manifest, "\nconsumers:\n", consumer);
    let source = include_str!("../../fixtures/spring-boot/Ledger.java");
    write(root, "services/web/src/main/java/com/acme/Ledger.java", source);
}

/// All steps share one build, and two starts of the application apart from the `restarts`.
fn loses_no_confirmed_order(version: &str, restarts: usize) {
    let folder = create(version);
    add_ledger(folder.path());
    let system = System::start(folder.path());
    assert_eq!(system.get("/ready").map(|(status, _)| status), Ok(200), "`up` has waited for the web server");
    outlast_the_registry(&system);

    let traffic = Traffic::start(&system.url);
    traffic.wait_for_more();
    system.wait_response("/actuator/metrics/topology.records.consumed?tag=service:fraud", 200, "orders");
    system.wait_response("/actuator/metrics/topology.handler", 200, "TOTAL_TIME");
    for _ in 0..restarts {
        system.run(&["restart", "web"]);
        system.wait_health(200, "UP");
        traffic.wait_for_more();
    }

    // The process ends amid its requests, and its successor starts without brokers.
    let pid = system.pid();
    kill_process(pid, Signal::STOP).expect("the application is running");
    system.run(&["stop", "cluster"]);
    kill_process(pid, Signal::KILL).expect("the application is running");
    system.wait_response("/actuator/health/readiness", 200, "UP");
    system.wait_health(200, "UNKNOWN");
    system.run(&["start", "cluster"]);
    system.wait_health(200, "UP");
    traffic.wait_for_more();
    expect_handled(&system);

    system.produce("entries", "first");
    system.wait_health(503, "DOWN");
    system.wait_log(&["in a transaction: true"]);

    system.run(&["stop", "web"]);
    let mut confirmed = traffic.stop();
    confirmed.extend(["outage", "closing"].map(str::to_owned));
    let orders = system.read("orders");
    let lost: Vec<&String> = confirmed.iter().filter(|id| !orders.contains_key(*id)).collect();
    assert!(lost.is_empty(), "{lost:?}");
}

/// The listener has read no record yet, so it needs the registry for the first order. Its thread is `#0-0-C-1`.
fn outlast_the_registry(system: &System) {
    system.run(&["stop", "registry"]);
    assert!(traffic::post(&system.url, "/orders", "outage"));
    system.wait_log(&["#0-0-C-1", "waiting for the registry to return schema id"]);
    system.wait_response("/actuator/health/liveness", 200, "UP");
    system.run(&["start", "registry"]);
    system.wait_log(&["audited outage"]);
    system.produce("orders", POISON);
}

fn expect_handled(system: &System) {
    let mut orders = system.read("orders");
    orders.remove(POISON);
    poll::until("both consumers have handled every order", 120, || {
        let verdicts = system.read("verdicts");
        let log = system.log();
        let audited: BTreeSet<&str> = log.lines().filter_map(|line| Some(line.split_once("audited ")?.1)).collect();
        let missing = orders.keys().find(|id| !verdicts.contains_key(*id) || !audited.contains(id.as_str()));
        missing.map_or(Ok(()), |id| Err(format!("not {id}")))
    });
    for topic in ["audit-failures", "shop-fraud-dead-letters"] {
        assert_eq!(Vec::from_iter(system.read(topic)), [(POISON.to_owned(), POISON.to_owned())], "{topic}");
    }
}
