//! Feeds the fixture from Java and librdkafka producers that batch, through a rolling upgrade from the previous release
//! and a leader election on Apache Kafka. [`feed`] has the producers.

mod feed;

use std::path::Path;
use std::time::Duration;

use rdkafka::message::{Message as _, OwnedMessage};
use rdkafka::metadata::MetadataPartition;
use rdkafka::producer::Producer as _;
use tempfile::TempDir;
use topology_tests::kafka::Kafka;
use topology_tests::{poll, project};

use self::feed::Feed;
use super::batch::{Input, MINUTE, Order, Payment};
use super::producers::DECLARED_DELAY;
use super::{Project, difference, late_records, metric, producer, rows};
use crate::process::Service;
use crate::{admin, previous_release};

pub(crate) fn no_record_is_late_through_an_upgrade_and_an_election_on_apache_kafka() {
    let (old, new) = (&previous_release::fixture().join("tally"), &Project::shared().program);
    let mut kafka = Kafka::start();
    create_replicated_topics(&kafka);
    let feed = Feed::start(&kafka);
    let mut group = Group::new();
    for instance in [0, 1] {
        group.start(&kafka, instance, old);
        group.wait_for_progress(&kafka, &feed);
    }

    // Upgrade both instances, roll back the first, and upgrade it again. While one instance is down, the other owns every
    // partition. The restarted instance therefore restores from snapshots of the other version, and then from changelog
    // records that the remaining instance has written.
    for (instance, program) in [(0, new), (1, new), (0, old), (0, new)] {
        group.stop(instance);
        group.wait_for_progress(&kafka, &feed);
        group.start(&kafka, instance, program);
        group.wait_for_restore(instance);
        group.wait_for_progress(&kafka, &feed);
    }
    // Only a closing window can make a record late, so wait for several. Together they take longer than
    // `max_producer_delay`, before which a new instance considers no partition idle.
    for _ in 0..6 {
        group.wait_for_progress(&kafka, &feed);
    }

    kill_a_leader(&mut kafka);
    group.wait_for_progress(&kafka, &feed);

    let sent = feed.finish();
    let input = read_input(&kafka);
    assert_eq!([input.orders.len(), input.payments.len()], [sent.orders.len(), sent.payments.len()]);
    let results = input.results();
    for (topic, expected) in &results {
        poll::until(&format!("`{topic}` is complete"), 90, || {
            let found = rows(&kafka, topic);
            group.running().for_each(assert_nothing_is_dropped);
            if found.len() >= expected.len() { Ok(()) } else { Err(difference(expected, &found) + &group.logs()) }
        });
    }
    group.stop(0);
    group.stop(1);
    for (topic, expected) in &results {
        let found = rows(&kafka, topic);
        assert!(found == *expected, "`{topic}`: {}", difference(expected, &found));
    }
}

/// Two instances of the processor, each with a persistent state directory.
struct Group {
    instances: [Option<Service>; 2],
    directories: [TempDir; 2],
}

impl Group {
    fn new() -> Self {
        let directories = [(); 2].map(|()| tempfile::tempdir().expect("a temporary directory can be created"));
        Self { instances: [None, None], directories }
    }

    fn start(&mut self, kafka: &Kafka, instance: usize, program: &Path) {
        let number = instance.to_string();
        let environment = [
            ("TOPOLOGY_INSTANCE", number.as_str()),
            ("TOPOLOGY_STATE_DIR", self.directories[instance].path().to_str().expect("the path is UTF-8")),
            ("TOPOLOGY_KAFKA_HEARTBEAT_INTERVAL_MS", "400"),
            DECLARED_DELAY[0],
        ];
        let service = self.instances[instance].insert(Service::start_program(program, kafka, &environment));
        poll::until("the instance processes records", 60, || {
            let consumed = metric(service, "topology_records_consumed_total");
            if consumed > Some(0) { Ok(()) } else { Err(service.output()) }
        });
    }

    /// Stops an instance with SIGTERM. Its counters are lost, but its log would report the first late record.
    fn stop(&mut self, instance: usize) {
        let service = self.instances[instance].take().expect("the process is running");
        assert_nothing_is_dropped(&service);
        let log = service.stop();
        for problem in ["late record", "ignoring snapshot", "is unusable"] {
            assert!(!log.contains(problem), "{log}");
        }
    }

    fn running(&self) -> impl Iterator<Item = &Service> {
        self.instances.iter().flatten()
    }

    fn logs(&self) -> String {
        self.running().map(|instance| format!("\n--\n{}", instance.output())).collect()
    }

    /// Waits until the instance has restored a task from both its snapshots and its changelogs.
    #[track_caller]
    fn wait_for_restore(&self, instance: usize) {
        let service = self.instances[instance].as_ref().expect("the process is running");
        poll::until("state is restored from snapshots and changelogs", 60, || {
            let log = service.output();
            let mut changelog_records = log.split(" keys) and ").skip(1);
            if changelog_records.any(|count| !count.starts_with("0 ")) { Ok(()) } else { Err(log) }
        });
    }

    /// Waits for a window to close that only future records can close, which requires progress in every upstream task.
    #[track_caller]
    fn wait_for_progress(&self, kafka: &Kafka, feed: &Feed) {
        let time = feed.time();
        poll::until("another window closes", 90, || {
            let has_closed = rows(kafka, "counts").iter().any(|(_, start, _)| start + MINUTE > time);
            if has_closed { Ok(()) } else { Err(self.logs()) }
        });
    }
}

#[track_caller]
fn assert_nothing_is_dropped(instance: &Service) {
    let dropped = metric(instance, "topology_records_dropped_total");
    assert_eq!((late_records(instance), dropped), ([0, 0], Some(0)), "{}", instance.output());
}

fn create_replicated_topics(kafka: &Kafka) {
    let folder = project::fixture("watermarks", "services-watermarks-replicated");
    project::edit(&folder.join("topology.yaml"), "brokers: 1", "brokers: 3");
    project::edit(&folder.join("topology.yaml"), "replication_factor: 1", "replication_factor: 3");
    Project::at(folder, "tally").apply(kafka);
}

/// Kills a leader of `orders` with SIGKILL, and waits until other brokers have taken its place. It restarts as a follower.
fn kill_a_leader(kafka: &mut Kafka) {
    let client = producer(kafka);
    let leaders = || -> Result<Vec<i32>, String> {
        let metadata = client.client().fetch_metadata(Some("orders"), Duration::from_secs(2));
        let metadata = metadata.map_err(|error| error.to_string())?;
        Ok(metadata.topics()[0].partitions().iter().map(MetadataPartition::leader).collect())
    };
    let killed = poll::until("`orders` has a leader", 60, || {
        leaders()?.into_iter().find(|leader| *leader > 0).ok_or_else(|| "it has none".to_owned())
    });
    kafka.kill(usize::try_from(killed - 1).expect("broker ids start at 1"));
    poll::until("other leaders are elected", 60, || {
        let leaders = leaders()?;
        let is_elected = !leaders.is_empty() && leaders.iter().all(|leader| *leader > 0 && *leader != killed);
        if is_elected { Ok(()) } else { Err(format!("{leaders:?}")) }
    });
}

/// The records of both source topics.
fn read_input(kafka: &Kafka) -> Input {
    let text = |bytes: Option<&[u8]>| String::from_utf8_lossy(bytes.unwrap_or_default()).into_owned();
    let time = |record: &OwnedMessage| record.timestamp().to_millis().expect("every record has a timestamp");
    let [orders, payments] = ["orders", "payments"].map(|topic| {
        let mut records = admin::committed_messages(kafka, topic);
        records.sort_by_key(time);
        records
    });
    let orders = orders.iter().map(|record| Order::new(record.partition(), time(record), &text(record.payload())));
    let payments = payments.iter().map(|record| Payment {
        time: time(record),
        customer: text(record.key()),
        receipt: i64::from_be_bytes(
            record.payload().unwrap_or_default().try_into().expect("the value has eight bytes"),
        ),
    });
    Input { orders: orders.collect(), payments: payments.collect() }
}
