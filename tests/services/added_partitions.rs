//! Partitions that are added while a stateful processor with a dead-letter queue is running.

use std::time::Duration;

use runtime::format::{Long, Utf8};
use runtime::stream::aggregate::Count;
use runtime::stream::{State, Store, SubTopology, Table};
use runtime::{FailureTopics, HandlerError, OnError, Output, Processor, ServiceInfo, Then, Topic};
use topology_tests::poll;

use crate::admin;
use crate::process::Service;

const READINGS: Topic<Utf8, Utf8> = Topic::new("readings");
const COUNTS: Topic<Utf8, Long> = Topic::new("counts");
const CHANGELOG: &str = "meters-counts-changelog";
const RETRY: &str = "meters-retry";
const DEAD_LETTERS: &str = "meters-dead-letters";

struct Counts(Table<Utf8, Count>);

impl State for Counts {
    fn new() -> Self {
        Self(Table::new(1))
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit(CHANGELOG, &mut self.0);
    }
}

pub(crate) fn meter(info: ServiceInfo) -> Processor {
    Processor::new(info, "meters")
        .on_error(OnError { then: Then::DeadLetter, ..OnError::default() })
        .failure_topics(FailureTopics { retry: &[(RETRY, Duration::ZERO)], dead_letters: Some(DEAD_LETTERS) })
        .part(SubTopology::<Counts>::new().input(READINGS, count))
        .sink(COUNTS)
}

fn count(meter: &str, _: &str, counts: &mut Counts, output: &mut Output) -> Result<(), HandlerError> {
    let count = counts.0.update(meter, output.time(), Count::add).0.value::<i64>();
    output.send(&COUNTS, meter, &count)
}

pub(crate) fn the_old_partitions_keep_running() {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &[READINGS.name(), COUNTS.name(), RETRY, DEAD_LETTERS], 2, &[]);
    admin::create(&cluster, CHANGELOG, 2, &[("cleanup.policy", "compact")]);
    let environment =
        [("TOPOLOGY_KAFKA_TOPIC_METADATA_REFRESH_INTERVAL_MS", "300"), ("TOPOLOGY_KAFKA_HEARTBEAT_INTERVAL_MS", "200")];
    let meter = Service::start("meter", &cluster, &environment);
    // With murmur2, these keys are in the same partitions whether there are two or four.
    let process_round = |round: i64| {
        for (partition, key) in [(0, "m1"), (1, "m5")] {
            admin::write_keyed(&cluster, READINGS.name(), partition, key, "1");
            poll::until("the record is processed", 60, || {
                let committed = admin::committed_offset(&cluster, "meters", READINGS.name(), partition);
                if committed == Some(round) { Ok(()) } else { Err(meter.output()) }
            });
        }
    };
    process_round(1);
    for topic in [CHANGELOG, RETRY, DEAD_LETTERS, READINGS.name()] {
        admin::increase_partitions(&cluster, topic, 4);
    }
    meter.wait_for("meters-retry[3]", 1);
    meter.ready_until("its only reasons are the added partitions", |ready| {
        let names_command = |reason: &serde_json::Value| reason.to_string().contains("processors repartition meter");
        ready["reasons"].as_array().is_some_and(|reasons| reasons.len() == 2 && reasons.iter().all(names_command))
    });
    process_round(2);
    meter.stop();
}
