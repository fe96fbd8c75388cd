//! Steady traffic with one transaction for each record, so that offsets grow twice as fast as records arrive.
//!
//! One group keeps up with it, and one falls behind.

use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use rdkafka::ClientConfig;
use rdkafka::admin::{NewTopic, TopicReplication};
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::producer::{BaseRecord, Producer as _};
use serde_json::Value;
use topology_tests::admin::create_topics;

use super::Truth;
use super::groups::client;
use super::mismatches::Mismatches;
use super::oracle::{PartitionId, now};
use super::page::Site;
use super::records::{TIMEOUT, drain, transactional};

/// The topic, which has one partition.
const TOPIC: &str = "steady";

/// Each group with its status. The second consumes a quarter of the records that arrive.
pub(super) const GROUPS: [(&str, &str); 2] = [("steady-fast", "keeps-up"), ("steady-slow", "falls-behind")];

const INTERVAL: Duration = Duration::from_millis(250);

pub(super) struct Traffic {
    stop: Sender<()>,
    thread: JoinHandle<()>,
}

impl Traffic {
    pub(super) fn start(config: &ClientConfig) -> Self {
        create_topics(config, &[NewTopic::new(TOPIC, 1, TopicReplication::Fixed(3))]);
        let producer = transactional(config.clone(), TOPIC);
        let [fast, slow] = GROUPS.map(|(group, _)| {
            let member: BaseConsumer =
                client(config, group).set("auto.offset.reset", "earliest").create().expect("a valid client config");
            member.subscribe(&[TOPIC]).expect("a client can subscribe");
            member
        });
        let (stop, stopped) = channel();
        let thread = thread::spawn(move || {
            let started = Instant::now();
            for tick in 0.. {
                let pause = (INTERVAL * tick).saturating_sub(started.elapsed());
                if stopped.recv_timeout(pause) != Err(RecvTimeoutError::Timeout) {
                    return;
                }
                producer.begin_transaction().expect("no transaction is open");
                producer.send(BaseRecord::to(TOPIC).key("key").payload("{}")).expect("the queue has room");
                drain(&producer);
                producer.commit_transaction(TIMEOUT).expect("the transaction commits");
                while consume_one(&fast) {}
                if tick % 4 == 0 {
                    consume_one(&slow);
                }
            }
        });
        Self { stop, thread }
    }

    /// Stops producing, and makes the members leave.
    pub(super) fn stop(self) {
        drop(self.stop);
        self.thread.join().expect("the traffic has not failed");
    }
}

pub(super) fn partition() -> PartitionId {
    (TOPIC.to_owned(), 0)
}

/// Compares the rate of the topic, which must be the only one that has received records lately.
pub(super) fn compare_rates(found: &mut Mismatches, site: &Site, truth: &Truth) {
    let log = &truth.logs[&partition()];
    let since = (now() - 60_000).max(log.records.first().map_or(0, |record| record.timestamp));
    let number = |integer: i64| f64::from(i32::try_from(integer).expect("the number is small"));
    let recent = log.records.iter().map(|record| i64::from(record.timestamp >= since)).sum();
    let expected = number(recent) / number(now() - since) * 1000.0;
    let parse = |shown: &Value| shown.as_str().and_then(|text| text.strip_suffix("/s")?.parse().ok());
    for (place, rate) in [
        ("count", site.json(&format!("/api/topics/{TOPIC}/count"), &[])["count"]["records_per_second"].as_f64()),
        ("/", parse(&site.page("/", &[]).tiles()["Records in"])),
        ("/topics", parse(&site.page("/topics", &[("search", TOPIC.to_owned())]).row(&[])["Records in"])),
        ("/topics/NAME/overview", parse(&site.page(&format!("/topics/{TOPIC}/overview"), &[]).tiles()["Records in"])),
    ] {
        let is_near = rate.is_some_and(|rate| (rate / expected - 1.0).abs() < 0.2);
        found.check(is_near, format!("{place}: the rate"), rate, expected);
    }
}

pub(super) fn compare_groups(found: &mut Mismatches, site: &Site, truth: &Truth) {
    let log = &truth.logs[&partition()];
    for (name, status) in GROUPS {
        let group = site.json(&format!("/api/groups/{name}"), &[])["group"].take();
        found.equal(format!("{name}: verdict"), &group["verdict"].as_str(), &Some(status));
        // The log has grown since the console's poll, so count between the offsets that it reports.
        let offset = |field: &str| group["partitions"][0][field].as_i64().unwrap_or(0);
        let stable = offset("end") - offset("pending_offsets");
        let unread = log.from(offset("committed")).iter().filter(|record| record.offset < stable).count();
        found.equal(format!("{name}: lag"), &group["lag"], &unread.into());
    }
}

/// Consumes and commits a record, if one is available.
fn consume_one(member: &BaseConsumer) -> bool {
    let message = member.poll(Duration::from_millis(5)).and_then(Result::ok);
    message.is_some_and(|message| member.commit_message(&message, CommitMode::Async).is_ok())
}
