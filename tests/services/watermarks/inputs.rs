//! Gives the fixture bad or missing input. The processor reports the problem, and loses no other record.

use std::time::{Duration, Instant, SystemTime};

use broker::Cluster;
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::message::{Header, Message as _, OwnedHeaders};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::{Offset, TopicPartitionList};
use serde_json::Value;
use topology_tests::poll;

use super::batch::{HOUR, Input, MINUTE, Order, SECOND, START};
use super::{Project, REPARTITION_TOPICS, WRITE_TIMEOUT, expect_results, late_records, metric, producer, rows, write};
use crate::admin::{self, Servers as _};
use crate::process::Service;

/// A cluster with the topics of the fixture, and a producer for it.
fn prepared() -> (Cluster, BaseProducer) {
    let cluster = admin::cluster();
    Project::shared().apply(&cluster);
    let producer = producer(&cluster);
    (cluster, producer)
}

/// Writes two hours of input, calls `write_bad` between the two hours, and starts the processor.
fn start_around(write_bad: impl FnOnce(&BaseProducer)) -> (Cluster, Input, Service) {
    let (cluster, producer) = prepared();
    let input = Input::generate(2 * HOUR, 10 * SECOND, 40).closed();
    write(&producer, &input.during(&(..START + HOUR)));
    write_bad(&producer);
    write(&producer, &input.during(&(START + HOUR..)));
    let service = Project::shared().start(&cluster, &[]);
    (cluster, input, service)
}

pub(crate) fn a_timestamp_from_1970_makes_only_its_record_late() {
    let ancient = Input::of([Order::new(2, SECOND, super::CLOSING_CUSTOMER)]);
    let (cluster, input, service) = start_around(|producer| write(producer, &ancient));
    expect_results(&cluster, &input, || service.output());
    assert_eq!(late_records(&service), [1, 1], "{}", service.output());
    // The readers of a new group commit first, so its backlog is packed from the start, even with `then: skip`.
    for topic in REPARTITION_TOPICS {
        let records = admin::committed_messages(&cluster, topic);
        let single = records.iter().filter(|record| record.key().is_some()).count();
        assert!(single < input.orders.len() / 2, "{single} records of `{topic}` are not in a pack");
    }
    let log = service.stop();
    assert!(log.lines().any(|line| line.contains("WARN") && line.contains("minutes")), "{log}");
}

pub(crate) fn a_timestamp_from_next_year_fails_only_its_record() {
    let now = SystemTime::UNIX_EPOCH.elapsed().expect("the clock is past 1970").as_millis();
    let next_year = i64::try_from(now).expect("the timestamp fits") + 365 * 24 * HOUR;
    let future = Input::of([Order::new(2, next_year, "customer-0")]);
    let (cluster, input, service) = start_around(|producer| write(producer, &future));
    expect_results(&cluster, &input, || service.output());
    assert_eq!(late_records(&service), [0, 0], "{}", service.output());
    assert_eq!(metric(&service, "topology_records_skipped_total"), Some(1), "{}", service.output());
    let log = service.stop();
    assert!(log.contains("ahead"), "{log}");
}

pub(crate) fn a_malformed_watermark_is_skipped_with_a_warning() {
    let (cluster, input, service) = start_around(|producer| {
        for topic in REPARTITION_TOPICS {
            let headers = OwnedHeaders::new().insert(Header { key: "topology-watermark", value: Some("garbage") });
            producer.send(BaseRecord::<(), ()>::to(topic).partition(1).headers(headers)).expect("the queue has room");
        }
        producer.flush(WRITE_TIMEOUT).expect("the records are written");
    });
    expect_results(&cluster, &input, || service.output());
    assert_eq!(late_records(&service), [0, 0], "{}", service.output());
    // The markers bypass `on_error`, so the processor would also continue with `then: stop`.
    assert_eq!(metric(&service, "topology_records_failed_total"), Some(0), "{}", service.output());
    let log = service.stop();
    for topic in REPARTITION_TOPICS {
        assert!(log.lines().any(|line| line.contains("WARN") && line.contains(topic)), "{topic}: {log}");
    }
}

pub(crate) fn partitions_that_never_receive_a_record_stall_nothing() {
    let (cluster, producer) = prepared();
    let orders = Input::generate(2 * HOUR, 10 * SECOND, 40).orders.into_iter();
    let input = Input::of(orders.filter(|order| order.partition != 4)).closed();
    write(&producer, &input);
    let service = Project::shared().start(&cluster, &[]);
    expect_results(&cluster, &input, || service.output());
    assert_eq!(late_records(&service), [0, 0], "{}", service.output());
    describe_shows_the_watermarks(&cluster, service, START + 2 * HOUR);
}

/// Asserts that `describe` shows a watermark of at least `earliest` for every partition of the window, and no
/// watermarks once the instance has stopped.
fn describe_shows_the_watermarks(cluster: &Cluster, service: Service, earliest: i64) {
    let (servers, address) = (cluster.servers(), service.address().expect("the service listens"));
    let describe = |more: &[&str]| {
        Project::shared().run(&[&["processors", "describe", "tally", "--bootstrap-servers", &servers], more].concat())
    };
    let watermarks = |more: &[&str]| {
        let document = describe(&[more, &["--format", "json"]].concat()).expect_code(0).json();
        document["watermarks"].as_array().expect("the output lists watermarks").clone()
    };
    poll::until("`describe` shows the watermarks of the window", 60, || {
        let all = watermarks(&["--at", &address]);
        let advanced = all.iter().filter(|it| it["stage"] == "minutes" && it["watermark"].as_i64() >= Some(earliest));
        if advanced.map(|it| &it["partition"]).eq(0..6) { Ok(()) } else { Err(format!("{all:?}")) }
    });
    let text = describe(&["--at", &address]).expect_code(0).stdout;
    let is_row = |line: &str| line.starts_with("paid ") && line.contains(" 2026-01-01T") && line.contains(&address);
    assert!(text.contains("HELD BY") && text.lines().any(is_row), "{text}");

    service.stop();
    assert_eq!(watermarks(&[]), [] as [Value; 0]);
    let unanswered = describe(&["--at", &address]).expect_code(3);
    assert!(unanswered.stderr.contains("no instance of `tally` responds"), "{}", unanswered.transcript());
}

pub(crate) fn a_partition_that_is_added_while_running_loses_nothing() {
    let (cluster, producer) = prepared();
    let mut input = Input::of(Input::generate(HOUR, 10 * SECOND, 40).orders);
    write(&producer, &input);
    let service = Project::shared().start(&cluster, &[]);
    poll::until("the first windows close", 60, || rows(&cluster, "counts").pop().ok_or_else(|| service.output()));

    admin::increase_partitions(&cluster, "orders", 7);
    // These are written before the processor discovers the partition. The old partitions continue in the same hour.
    let orders = Input::generate(2 * HOUR, 10 * SECOND, 40).during(&(START + HOUR..)).orders.into_iter();
    let added = Input::of(orders.map(|order| Order { partition: 6, ..order }));
    write(&super::producer(&cluster), &added);
    let consumed = input.orders.len() + added.orders.len();
    poll::until("the new partition is read", 60, || {
        let is_read = metric(&service, "topology_records_consumed_total{topic=\"orders\"}") >= Some(consumed);
        if is_read { Ok(()) } else { Err(service.output()) }
    });
    input.orders.extend(added.orders);
    let input = input.closed();
    write(&producer, &input.during(&(START + 2 * HOUR..)));
    expect_results(&cluster, &input, || service.output());
    assert_eq!(late_records(&service), [0, 0], "{}", service.output());
    service.stop();
}

pub(crate) fn a_short_producer_delay_closes_a_window_within_a_second() {
    let (cluster, producer) = prepared();
    let consumer: BaseConsumer = admin::client(&cluster, &[("group.id", "reader"), ("fetch.wait.max.ms", "10")]);
    let mut partitions = TopicPartitionList::new();
    partitions.add_partition_range("counts", 0, 5);
    partitions.set_all_offsets(Offset::Beginning).expect("the offset is valid");
    consumer.assign(&partitions).expect("the partitions can be assigned");
    let service = Project::shared().start(&cluster, &[("TOPOLOGY_MAX_PRODUCER_DELAY", "300ms")]);
    service.wait_ready();

    // Each order closes the window of the previous order, which has another customer and another partition.
    let order = |minute: i32| Order::new(minute % 2, START + i64::from(minute) * MINUTE, &format!("customer-{minute}"));
    write(&producer, &Input::of([order(0)]));
    poll::until("the first order is processed", 60, || rows(&cluster, "firsts").pop().ok_or_else(|| service.output()));
    let mut minute = 0;
    // Other tests share the machine, so only the shortest delay measures the processor.
    poll::until("a window closes within 1.2 s", 120, || {
        minute += 1;
        let start_time = Instant::now();
        write(&producer, &Input::of([order(minute)]));
        // A poll also returns `None` after a client event, such as an offset commit.
        let mut polls = std::iter::repeat_with(|| consumer.poll(Duration::from_secs(1)));
        let window = polls.find(|window| window.is_some() || start_time.elapsed() > Duration::from_secs(30)).flatten();
        assert!(matches!(window, Some(Ok(_))), "minute {minute}: {window:?}\n{}", service.output());
        let delay = start_time.elapsed();
        if minute >= 5 && delay < Duration::from_millis(1200) { Ok(()) } else { Err(format!("{delay:?}")) }
    });
    service.stop();
}
