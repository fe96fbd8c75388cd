//! Continues the unwindowed state of a release: a sum, a log of distinct values, a regrouped table and an aggregate.
//!
//! The input has four parts, and each changes every total. In `totals.tar.gz`, the first is in snapshots, the second only in
//! changelogs, and the third in repartition topics. This build gets the fourth.

use std::path::Path;

use broker::Cluster;
use rdkafka::message::{Header, OwnedHeaders};
use rdkafka::producer::{BaseRecord, Producer as _};
use serde_json::Value;
use topology_tests::{poll, project, released};

use super::{assert_restored, cluster, delay_fetches, local_files, repartition_topics, start, unread, wait_processed};
use crate::admin;
use crate::process::Service;
use crate::watermarks::{Project, WRITE_TIMEOUT, producer};

const GROUP: &str = "sales-large-sales";
const SOURCES: [&str; 3] = ["amounts", "views", "shelves"];
/// The last value of each output topic after all parts.
const TOTALS: [(&str, i64); 3] = [("totals", 200 + 300 + 400 + 500), ("viewers", 50 + 4 * 100), ("stock", 4 * 100 + 4)];

pub(crate) fn released_totals_continue() {
    released::sample("totals.tar.gz", record, |folder| {
        let without_files = tempfile::tempdir().expect("a temporary directory can be created");
        project::copy(&folder.join("cluster"), &without_files.path().join("cluster"));
        local_files::refresh_snapshots(&folder.join("state"));
        for log in finish(folder) {
            assert_restored(&log, "snapshots");
        }
        finish(without_files.path());
    });
}

/// Processes the last part, and returns the logs.
fn finish(folder: &Path) -> [String; 2] {
    let cluster = cluster(folder);
    Project::shared().apply(&cluster);
    write(&cluster, 4);
    let [sales, points] = start_both(&cluster, folder);
    admin::wait_caught_up(&cluster, "sales-points", "requests");
    wait_processed(&cluster, GROUP, &SOURCES);
    for (topic, total) in TOTALS {
        poll::until(&format!("`{topic}` ends with {total}"), 60, || {
            match admin::committed_pairs(&cluster, topic).pop() {
                Some((_, value)) if value == total.to_be_bytes() => Ok(()),
                other => Err(format!("{other:?}\n{}", sales.output())),
            }
        });
    }
    let state = poll::until("the aggregate responds", 60, || points.get("/state/state?key=ada"));
    let state: Value = state.parse().expect("the response is JSON");
    assert_eq!(state["rows"][0]["value"], 4 * 5, "{state}");
    [sales, points].map(Service::stop)
}

fn record(folder: &Path) {
    let cluster = cluster(folder);
    Project::shared().apply(&cluster);
    let process = |part| {
        write(&cluster, part);
        let services = start_both(&cluster, folder);
        wait_processed(&cluster, GROUP, &SOURCES);
        admin::wait_caught_up(&cluster, "sales-points", "requests");
        services
    };
    for service in process(1) {
        service.stop();
    }
    let services = process(2);
    delay_fetches(&cluster);
    write(&cluster, 3);
    for topic in SOURCES {
        admin::wait_caught_up(&cluster, GROUP, topic);
    }
    for service in services {
        service.kill();
    }
    cluster.lift_all().expect("the cluster runs");
    for topic in repartition_topics(&cluster, GROUP) {
        assert!(!unread(&cluster, GROUP, &topic).is_empty(), "`{topic}` has no unread records");
    }
}

fn start_both(cluster: &Cluster, folder: &Path) -> [Service; 2] {
    ["large-sales", "points"].map(|name| start(&Project::shared().folder.join(name), cluster, &folder.join("state")))
}

/// Every part also repeats 50 views, replaces one row, and repeats the first command.
fn write(cluster: &Cluster, part: i64) {
    let producer = producer(cluster);
    let send = |topic: &str, key: &str, value: i64| {
        producer.send(BaseRecord::to(topic).key(key).payload(&value.to_be_bytes())).expect("the queue has room");
    };
    send("amounts", "ada", 100 + 100 * part);
    for viewer in (0..50).chain(100 * part..100 * (part + 1)) {
        send("views", "home", viewer);
    }
    send("shelves", &format!("shelf-{part}"), 100);
    send("shelves", "replaced", part);
    for id in [part, 1] {
        let headers = OwnedHeaders::new().insert(Header { key: "topology-command", value: Some(&id.to_string()) });
        producer
            .send(BaseRecord::to("requests").key("ada").payload("more").headers(headers))
            .expect("the queue has room");
    }
    producer.flush(WRITE_TIMEOUT).expect("the records are written");
}
