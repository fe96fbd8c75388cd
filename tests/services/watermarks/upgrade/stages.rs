//! Continues the state of a release in `tests/fixtures/stored`: SQL stages, `ttl`, and a window behind a `key_by`.
//!
//! The input has four parts within one window. In `stages.tar.gz`, the first is in stores on disk, the second only in
//! changelogs, and the third in repartition topics, as partial aggregates. This build gets the fourth.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use broker::Cluster;
use rdkafka::message::Message as _;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use topology_tests::registry::Registry;
use topology_tests::{poll, project, released};

use super::{assert_restored, cluster, delay_fetches, local_files, repartition_topics, unread, wait_processed};
use crate::fleet::SHORT_SESSION;
use crate::process::Service;
use crate::watermarks::batch::{MINUTE, SECOND, START};
use crate::watermarks::{WRITE_TIMEOUT, producer};
use crate::{admin, executables};

const GROUP: &str = "archive-archivist";
const SOURCES: [&str; 2] = ["sales", "prices"];
/// What `ada` and `Ada` each sell in the four parts.
const AMOUNTS: [i64; 4] = [40, 30, 20, 10];

/// A cluster with the topics of the fixture.
struct Site {
    registry: Registry,
    cluster: Cluster,
    folder: PathBuf,
}

pub(crate) fn fixture() -> PathBuf {
    project::once("services-stored", || {
        let folder = project::fixture("stored", "services-stored");
        if released::is_recording() {
            super::use_embedded_runtime(&folder);
        }
        executables::build(folder, &["archivist"])
    })
}

pub(crate) fn released_queries_windows_and_expiring_rows_continue() {
    released::sample("stages.tar.gz", record, |folder| {
        let without_files = tempfile::tempdir().expect("a temporary directory can be created");
        project::copy(&folder.join("cluster"), &without_files.path().join("cluster"));
        local_files::refresh_stores(&folder.join("state"));
        assert_restored(&finish(folder), "a checkpoint on disk");
        finish(without_files.path());
    });
}

/// Processes the last part, lets the window close and the rows expire, and returns the log.
fn finish(folder: &Path) -> String {
    let site = Site::open(folder);
    site.write(3);
    let service = site.start();
    let number = |value: i64| value.to_be_bytes().to_vec();
    site.expect_rows(&service, "summaries", [("ADA", b"8 200 40 4 25.0".to_vec())]);
    let places = [(r#"["ADA","1"]"#, 40), (r#"["ADA","2"]"#, 40), (r#"["ADA","3"]"#, 30)];
    site.expect_rows(&service, "best", places.map(|(key, value)| (key, number(value))));
    site.expect_rows(&service, "visits", [("ada", number(4)), ("Ada", number(4))]);

    // The prices of the parts are two minutes apart, so this expires only the first.
    site.advance(11 * MINUTE);
    site.expect_rows(&service, "minutes", [("ADA", number(200))]);
    site.expect_rows(&service, "visits", []);
    site.expect_rows(&service, "current", [("1", number(30)), ("2", number(20)), ("3", number(10))]);
    site.expect_rows(&service, "firsts", [("ada", number(40)), ("Ada", number(40))]);
    service.stop()
}

fn record(folder: &Path) {
    let site = Site::open(folder);
    let process = |part| {
        site.write(part);
        let service = site.start();
        wait_processed(&site.cluster, GROUP, &SOURCES);
        service.wait_ready();
        service
    };
    process(0).stop();
    let service = process(1);
    delay_fetches(&site.cluster);
    site.write(2);
    for topic in SOURCES {
        admin::wait_caught_up(&site.cluster, GROUP, topic);
    }
    service.kill();
    site.cluster.lift_all().expect("the cluster runs");
    let mut in_flight = repartition_topics(&site.cluster, GROUP);
    in_flight.retain(|topic| !unread(&site.cluster, GROUP, topic).is_empty());
    for stage in ["summaries", "best", "shops"] {
        assert!(in_flight.iter().any(|topic| topic.contains(stage)), "`{stage}` has no unread records: {in_flight:?}");
    }
}

impl Site {
    fn open(folder: &Path) -> Self {
        let cluster = cluster(folder);
        let servers = cluster.bootstrap_servers();
        let registry = Registry::start(&servers);
        let apply = ["apply", "--yes", "--bootstrap-servers", &servers, "--registry-url", &registry.url];
        executables::run(&fixture(), &apply).expect_code(0);
        Self { registry, cluster, folder: folder.to_owned() }
    }

    fn start(&self) -> Service {
        let state = self.folder.join("state");
        let variables = [
            ("TOPOLOGY_STATE_DIR", state.to_str().expect("the path is UTF-8")),
            ("TOPOLOGY_SCHEMA_REGISTRY_URL", &self.registry.url),
        ];
        Service::start_program(&fixture().join("archivist"), &self.cluster, &[variables, SHORT_SESSION].concat())
    }

    fn write(&self, part: u8) {
        let (producer, amount) = (producer(&self.cluster), AMOUNTS[usize::from(part)]);
        for key in ["ada", "Ada"] {
            send(&producer, ("sales", None), key, amount, i64::from(part) * SECOND);
        }
        send(&producer, ("prices", None), &part.to_string(), amount, i64::from(part) * 2 * MINUTE);
        producer.flush(WRITE_TIMEOUT).expect("the records are written");
    }

    /// Advances the event time of every partition.
    fn advance(&self, time: i64) {
        let producer = producer(&self.cluster);
        for topic in SOURCES {
            (0..2).for_each(|partition| send(&producer, (topic, Some(partition)), "closing", 0, time));
        }
        producer.flush(WRITE_TIMEOUT).expect("the records are written");
    }

    /// Waits until the last values of a topic are these, apart from the results of [`Self::advance`].
    #[track_caller]
    fn expect_rows<const N: usize>(&self, service: &Service, topic: &str, rows: [(&str, Vec<u8>); N]) {
        let expected = BTreeMap::from(rows.map(|(key, value)| (key.to_owned(), Some(value))));
        poll::until(&format!("`{topic}` has {expected:?}"), 60, || {
            let records = admin::committed_messages(&self.cluster, topic);
            let rows = records.iter().map(|record| {
                let key = String::from_utf8_lossy(record.key().unwrap_or_default()).into_owned();
                (key, record.payload().map(<[u8]>::to_vec))
            });
            let mut found: BTreeMap<_, _> = rows.collect();
            found.retain(|key, value| value.is_some() && !key.eq_ignore_ascii_case("closing"));
            if found == expected { Ok(()) } else { Err(format!("{found:?}\n{}", service.output())) }
        });
    }
}

fn send(producer: &BaseProducer, (topic, partition): (&str, Option<i32>), key: &str, value: i64, time: i64) {
    let value = value.to_be_bytes();
    let record = BaseRecord { partition, ..BaseRecord::to(topic).timestamp(START + time).key(key).payload(&value) };
    producer.send(record).expect("the queue has room");
}
