//! A service waits for brokers and a registry that are down, and stops for an error that waiting cannot fix.

use std::time::Duration;

use serde_json::json;
use topology_tests::binary::assert_contains;

use super::subject::Subject;
use super::system::{
    DEAD_LETTERS, Services, System, numbered, refuse_writes, throughout, wait_equal, wait_ready, wait_unready,
};
use crate::admin;
use crate::process::Service;

/// Longer than a service looks up a schema id that the registry does not know.
const REGISTRY_OUTAGE: Duration = Duration::from_secs(7);

pub(super) fn outages_of_brokers_and_the_registry_lose_nothing(subject: Subject) {
    let cluster = admin::cluster();
    let mut system = System::on(&cluster, subject, "worker");
    system.write_jobs(0, &["first"]);
    system.registry.process.kill();
    cluster.broker(1).stop().expect("the broker is running");
    let services = system.start_both(&[("TOPOLOGY_KAFKA_LINGER_MS", "500")]);
    let worker = &services.consumer;
    services.each().for_each(|service| wait_unready(service, ""));
    cluster.broker(1).start().expect("the broker is stopped");
    services.each().for_each(|service| wait_unready(service, "registry"));
    if subject.shares_probes() {
        wait_unready(worker, "\"source: ");
        wait_unready(worker, "\"worker: ");
    }
    system.registry.restart();
    services.each().for_each(wait_ready);
    system.wait_committed(worker, 0, 1);
    outlast_the_registry(&mut system, worker);

    // Nothing is committed or confirmed before the brokers have acknowledged it.
    system.write_jobs(0, &["wait gate"]);
    worker.wait_for("waiting for gate", 1);
    refuse_writes(&cluster, "NOT_ENOUGH_REPLICAS");
    system.put("gate", "");
    system.put("requests", "send delayed");
    throughout(Duration::from_secs(3), || assert_eq!(system.committed("jobs", 0).0, 1, "{}", worker.output()));
    cluster.broker(1).stop().expect("the broker is running");
    wait_unready(worker, "broker");
    assert!(!services.producer().output().contains("confirmed delayed"));
    cluster.lift_all().expect("the faults can be lifted");
    services.producer().wait_for("confirmed delayed at 0:0", 1);
    system.wait_committed(worker, 0, 2);
    services.each().for_each(wait_ready);

    flush_at_the_shutdown(&system, services);
    let mut results = system.results();
    results.dedup();
    assert_eq!(results, ["first", "wait gate"]);
    assert_eq!(admin::committed_values(&system, DEAD_LETTERS), [""; 0]);
}

/// A record whose schema cannot be fetched waits, and is not committed.
fn outlast_the_registry(system: &mut System, worker: &Service) {
    let fields = json!([{ "name": "name", "type": "string" }, { "name": "age", "type": "int" }]);
    let schema = json!({ "type": "record", "name": "people.Profile", "fields": fields });
    system.registry.wait_ready();
    let id = system.registry.register("newer", &schema.to_string()).to_be_bytes();
    system.registry.process.kill();
    // The last five bytes of the id are the prefix of the wire format.
    system.write("profiles", 0, &[("key", [&id[3..], &b"\x06Ada\x48"[..]].concat())]);
    wait_unready(worker, "registry");
    throughout(REGISTRY_OUTAGE, || assert_eq!(system.committed("profiles", 0).0, 0, "{}", worker.output()));
    system.registry.restart();
    wait_equal(worker, "the committed offset of `profiles`", &1, || system.committed("profiles", 0).0);
    wait_ready(worker);
    let copies = admin::committed_values(&*system, "profile-copies");
    assert!(copies.len() == 1 && copies[0].ends_with("Ada"), "{copies:?}");
}

fn flush_at_the_shutdown(system: &System, services: Services) {
    system.put("requests", &numbered("queue note", 100).join("\n"));
    services.producer().wait_for("queued note-99", 1);
    let log = services.stop();
    assert_eq!(admin::committed_values(system, "notes")[1..], numbered("note", 100)[..], "{log}");
}

pub(super) fn startup_errors_name_their_remedy(subject: Subject) {
    let cluster = admin::cluster();
    let system = System::on(&cluster, subject, "worker");
    let mut misspelt = system.start_producer(&[("TOPOLOGY_LOGS", "info")]);
    assert_eq!(misspelt.wait_exit(), 1, "{}", misspelt.output());
    assert_contains(&misspelt.output(), &["did you mean `TOPOLOGY_LOG`?"]);

    // A service never registers a schema.
    for name in ["profiles-value", "profile-copies-value"] {
        system.registry.send("DELETE", &format!("/subjects/{name}"), None);
    }
    let subjects = system.registry.get("/subjects");
    system.expect_failure(system.start_producer(&[]), &["topology apply"]);
    assert_eq!(system.registry.get("/subjects"), subjects);
}
