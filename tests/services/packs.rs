//! Packs in a repartition topic: they wait for their reader, and only a poison record or the rest of a truncated pack fails.

use std::process::Command;

use codec::pack::{self, PackWriter, PackedRecord};
use rdkafka::message::{Header, Message as _, OwnedHeaders};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use runtime::stream::{Shuffle, Writer};
use runtime::{Processor, ServiceInfo};
use topology_tests::{binary, poll};

use crate::admin::{self, Servers};
use crate::counts::{self, BY_CUSTOMER, DEAD_LETTERS, POISON};
use crate::process::Service;

const ORDERS: usize = 2000;
const POISON_AT: usize = 700;
const CHANGELOGS: [&str; 2] = ["counters-rates-changelog", "counters-orders-changelog"];

fn prepared() -> impl Servers {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["orders", "counts", "rates", BY_CUSTOMER.name(), DEAD_LETTERS], 1, &[]);
    admin::create_all(&cluster, &CHANGELOGS, 1, &[("cleanup.policy", "compact")]);
    counts::write_rates(&cluster);
    cluster
}

pub(crate) fn a_poison_record_in_a_pack_fails_alone() {
    let cluster = prepared();
    let mut orders: Vec<String> = (0..ORDERS).map(|number| number.to_string()).collect();
    orders.insert(POISON_AT, POISON.to_owned());
    // These orders almost fill a pack, are too large for one, and almost reach the size limit of the topic.
    for (index, zeros) in [(50, 32_600), (100, 40_000), (150, 990_000)] {
        orders[POISON_AT + index].insert_str(0, &"0".repeat(zeros));
    }
    admin::write(&cluster, "orders", 0, &orders);
    let state = tempfile::tempdir().expect("a temporary directory can be created");
    let environment = [("TOPOLOGY_STATE_DIR", state.path().to_str().expect("the path is UTF-8"))];

    // The second start fails at the same record, and must keep the progress within the pack.
    for _ in 0..2 {
        let mut stopping = Service::start("counter", &cluster, &environment);
        assert_eq!(stopping.wait_exit(), 1);
        assert!(stopping.output().contains(" --index "), "{}", stopping.output());
        assert_eq!(counts::emitted_counts(&cluster).len(), POISON_AT);
    }
    let service = Service::start("counter with dead letters", &cluster, &environment);
    expect_counts(&cluster, ORDERS, &service);
    assert_eq!(admin::committed_values(&cluster, DEAD_LETTERS), [POISON]);

    write_truncated(&cluster, ORDERS);
    expect_counts(&cluster, ORDERS + 2, &service);
    let dead = poll::until("the rest of the pack is dead-lettered", 60, || {
        admin::committed_messages(&cluster, DEAD_LETTERS).get(1).cloned().ok_or_else(|| service.output())
    });
    let rest = String::from_utf8_lossy(dead.payload().unwrap_or_default());
    assert!(rest.contains("2002") && !rest.contains("2001"), "{rest}");
    let metrics = service.get("/metrics").expect("the service responds");
    let dead_total = metrics.lines().filter(|line| line.starts_with("topology_records_dead_total"));
    assert_eq!(dead_total.filter_map(|line| line.rsplit(' ').next()?.parse::<u32>().ok()).sum::<u32>(), 2, "{metrics}");
    assert!(service.stop().contains("a truncated or corrupt pack of 3 records, 2 of which are intact"));

    // With `then: stop`, the intact records are still processed once.
    write_truncated(&cluster, ORDERS + 2);
    for _ in 0..2 {
        let mut stopping = Service::start("counter", &cluster, &environment);
        assert_eq!(stopping.wait_exit(), 1);
        assert!(stopping.output().contains("the intact records were processed"), "{}", stopping.output());
        counts::assert_exact(&counts::emitted_counts(&cluster), ORDERS + 4);
    }
}

pub(crate) fn a_skip_request_survives_commits_and_drops_only_a_failed_record() {
    let cluster = prepared();
    let state = tempfile::tempdir().expect("a temporary directory can be created");
    let environment = [("TOPOLOGY_STATE_DIR", state.path().to_str().expect("the path is UTF-8"))];
    write_truncated_orders(&cluster, &["0", POISON, "1", POISON, "2", POISON, "3", "4"]);
    let pack = format!("{}:0:0", BY_CUSTOMER.name());
    let skip = |arguments: &[&str]| {
        let command = ["offsets", "skip", "counters", &pack, "--bootstrap-servers", &cluster.servers(), "--index"];
        binary::run(state.path(), &[&command[..], arguments].concat())
    };
    let expect_stop = |text: &str| {
        let mut service = Service::start("counter", &cluster, &environment);
        assert_eq!(service.wait_exit(), 1);
        binary::assert_contains(&service.final_output(), &[text]);
    };
    expect_stop(&format!("{pack} --index 1`"));
    binary::assert_contains(&skip(&["8"]).expect_code(2).stderr, &["its last index is 7"]);
    // The record with index 2 does not fail, and the one with index 5 is reached only after another restart.
    for arguments in [&["1"][..], &["2"], &["3", "--dry-run"], &["5"]] {
        skip(arguments).expect_code(0);
    }
    expect_stop(&format!("{pack} --index 3`"));
    skip(&["3"]).expect_code(0);
    expect_stop(&format!("{pack} --index 7`"));
    skip(&["7"]).expect_code(0);

    admin::write(&cluster, "orders", 0, &["4"]);
    let service = Service::start("counter", &cluster, &environment);
    expect_counts(&cluster, 5, &service);
    binary::assert_contains(&skip(&["7"]).expect_code(0).stdout, &["need no change"]);
    binary::assert_contains(&service.stop(), &["skipped, as `offsets skip` has requested"]);

    // A partial aggregate of another flow is not at fault, so its error has another remedy.
    let producer: BaseProducer = admin::client(&cluster, &[]);
    let partial = BaseRecord::to(BY_CUSTOMER.name()).key("ada").payload(b"\xffsum\x02other flow");
    producer.send(partial).expect("the queue has room");
    producer.flush(std::time::Duration::from_secs(30)).expect("the record is written");
    expect_stop("`topology replay counter --restart`");
}

/// A counter that processes its repartition topic in event-time order.
pub(crate) fn shuffled_counter(info: ServiceInfo) -> Processor {
    let writers = &[Writer { inputs: &["orders"], after: &[] }];
    let shuffle = Shuffle { topic: BY_CUSTOMER.name(), writers, is_timed: false };
    counts::counter(info).holds_back(&[]).shuffle(shuffle).replay_scope(&[], &[])
}

pub(crate) fn the_printed_command_skips_a_packed_record_in_event_time_order() {
    skip_with_printed_commands("auto");
}

pub(crate) fn the_printed_command_skips_a_single_record_in_event_time_order() {
    skip_with_printed_commands("plain");
}

fn skip_with_printed_commands(write_format: &str) {
    let cluster = admin::cluster();
    counts::create_topics(&cluster);
    counts::write_rates(&cluster);
    for partition in [2, 0, 1] {
        let mut orders: Vec<String> = (0..200).map(|number| (partition * 200 + number).to_string()).collect();
        orders.insert(100, POISON.to_owned());
        admin::write(&cluster, "orders", partition, &orders);
    }
    let directory = tempfile::tempdir().expect("a temporary directory can be created");
    let environment = |instance| {
        [
            ("TOPOLOGY_MAX_PRODUCER_DELAY", "300ms"),
            ("TOPOLOGY_WRITE_FORMAT", write_format),
            ("TOPOLOGY_INSTANCE", instance),
        ]
    };
    for _ in 0..3 {
        let mut service = Service::start("shuffled counter", &cluster, &environment("1"));
        assert_eq!(service.wait_exit(), 1);
        let log = service.final_output();
        let printed = log.split('`').find_map(|quoted| quoted.strip_prefix("topology offsets skip ")).expect(&log);
        let command = format!("offsets skip {printed} --bootstrap-servers {}", cluster.servers());
        let skipped = binary::run(directory.path(), &command.split(' ').collect::<Vec<_>>()).expect_code(0);
        binary::assert_contains(&skipped.stdout, &["will skip"]);
    }
    let instances = ["1", "2"].map(|instance| Service::start("shuffled counter", &cluster, &environment(instance)));
    instances.iter().for_each(Service::wait_ready);
    expect_counts(&cluster, 600, &instances[0]);
    drop(instances.map(Service::stop));

    for (flag, code, text) in [("--yes", 3, "pass `--skip-failed`"), ("--skip-failed", 0, "lacks 3 failed records")] {
        let mut command = Command::new(std::env::current_exe().expect("the test has a path"));
        let role = [(crate::process::ROLE, "shuffled counter")];
        let mut replay = Service::start_command(command.args(["admin", "replay", "--dry-run", flag]), &cluster, &role);
        assert_eq!(replay.wait_exit(), code, "{}", replay.output());
        binary::assert_contains(&replay.final_output(), &[text]);
    }
}

/// An earlier release would dead-letter a whole pack, but cannot restore version 3 of the checkpoint.
pub(crate) fn packs_follow_a_checkpoint_that_earlier_releases_refuse() {
    let cluster = prepared();
    let state = tempfile::tempdir().expect("a temporary directory can be created");
    let environment = [("TOPOLOGY_STATE_DIR", state.path().to_str().expect("the path is UTF-8"))];
    let orders: Vec<String> = (0..ORDERS).map(|number| number.to_string()).collect();
    admin::write(&cluster, "orders", 0, &orders);
    let service = Service::start("counter with dead letters", &cluster, &environment);
    expect_counts(&cluster, ORDERS, &service);
    assert!(admin::committed_messages(&cluster, BY_CUSTOMER.name()).iter().any(|record| record.key().is_none()));

    // A checkpoint follows the counts of its own transaction, so one that precedes them all was committed without input.
    let state_records = admin::committed_pairs(&cluster, CHANGELOGS[1]);
    let mut before_counts = state_records.iter().take_while(|(key, _)| key.starts_with(b"\xff\xff"));
    let checkpoint = before_counts.find(|(key, _)| key == b"\xff\xfftopology-checkpoint");
    assert_eq!(checkpoint.map(|(_, value)| value[0]), Some(3));
}

#[track_caller]
fn expect_counts(cluster: &dyn Servers, orders: usize, service: &Service) {
    let emitted = poll::until("the orders are counted", 60, || {
        Some(counts::emitted_counts(cluster)).filter(|all| all.len() >= orders).ok_or_else(|| service.output())
    });
    counts::assert_exact(&emitted, orders);
}

/// Writes a pack of three orders from `first` on, of which the last is truncated.
fn write_truncated(cluster: &dyn Servers, first: usize) {
    write_truncated_orders(cluster, &[first, first + 1, first + 2].map(|order| order.to_string()));
}

fn write_truncated_orders(cluster: &dyn Servers, orders: &[impl AsRef<str>]) {
    let now = std::time::UNIX_EPOCH.elapsed().expect("the clock is past 1970").as_millis();
    let (timestamp, mut writer) = (i64::try_from(now).expect("the timestamp fits"), PackWriter::default());
    for order in orders {
        let value: &str = order.as_ref();
        let key = counts::customer(value.parse().expect("an order is a number"));
        let record = PackedRecord { key: Some(key.as_bytes()), value: Some(value.as_bytes()), timestamp, stamp: None };
        writer.push(record, std::iter::empty());
    }
    let headers = OwnedHeaders::new().insert(Header { key: pack::HEADER, value: Some(&writer.header()) });
    let value = &writer.value()[..writer.value().len() - 1];
    let producer: BaseProducer = admin::client(cluster, &[]);
    producer
        .send(BaseRecord::<(), [u8]>::to(BY_CUSTOMER.name()).payload(value).headers(headers))
        .expect("the queue has room");
    producer.flush(std::time::Duration::from_secs(30)).expect("the record is written");
}
