//! A processor whose state is many times its memory budget stays within its memory limit, both while its broker hangs
//! and while a window emits all of that state.

use std::collections::BTreeSet;
use std::process::Command;
use std::time::Duration;

use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use runtime::format::{Long, Nothing, Utf8};
use runtime::stream::{Deduplicate, State, Store, SubTopology, TimeWindows, Watermark, Windows};
use runtime::{HandlerError, Output, Processor, ServiceInfo, Topic};
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;
use topology_tests::kafka::Kafka;
use topology_tests::poll;

use crate::admin::{self, Servers};
use crate::fleet::SHORT_SESSION;
use crate::process::{ROLE, Service};

const BATCHES: Topic<Nothing, Long> = Topic::new("batches");
const RESULTS: Topic<Utf8, Long> = Topic::new("results");
const GROUP: &str = "census";
const CHANGELOGS: [&str; 2] = ["census-seen-changelog", "census-minutes-changelog"];
const MINUTE: i64 = 60_000;
/// The number of input records, and of keys that each record expands to. A key takes 400 bytes in each of two stores,
/// which is 19 MB in total.
const RECORDS: i64 = 120;
const KEYS_PER_RECORD: i64 = 200;
/// The allowed growth of a process with a budget of 2 MiB, including the queues of its Kafka clients.
const MAX_GROWTH_MEGABYTES: u64 = 35;

struct Census {
    seen: Deduplicate<Utf8>,
    minutes: Windows<Utf8, i64>,
}

impl State for Census {
    fn new() -> Self {
        let minutes = Windows::new(2, TimeWindows { size: MINUTE, every: MINUTE, grace: 0 });
        Self { seen: Deduplicate::new(1, MINUTE), minutes }
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit(CHANGELOGS[0], &mut self.seen);
        visit(CHANGELOGS[1], &mut self.minutes);
    }

    fn is_on_disk() -> bool {
        true
    }
}

pub(crate) fn census(info: ServiceInfo) -> Processor {
    let watermark = |stage, changelog, fire| Watermark {
        stage,
        changelog: Some(changelog),
        inputs: &["batches"],
        delay: 0,
        after: &[],
        drops_late: true,
        fire,
    };
    let stages = SubTopology::new().input(BATCHES, batch).watermark(watermark("seen", CHANGELOGS[0], None));
    Processor::new(info, GROUP)
        .part(stages.watermark(watermark("minutes", CHANGELOGS[1], Some(close))))
        .sink(RESULTS)
        .replay_scope(&[], &[])
}

#[expect(clippy::trivially_copy_pass_by_ref, clippy::unnecessary_wraps, reason = "handlers have this signature")]
fn batch((): &(), number: &i64, census: &mut Census, output: &mut Output) -> Result<(), HandlerError> {
    let keys =
        (0..KEYS_PER_RECORD).filter(|_| *number >= 0).map(|key| format!("{:0400}", number * KEYS_PER_RECORD + key));
    for key in keys.filter(|key| census.seen.is_first(key, output.time())) {
        for window in census.minutes.of(output.time()) {
            census.minutes.update(&key, window, output.time(), |count| *count += 1);
        }
    }
    Ok(())
}

fn close(_: i64, census: &mut Census, output: &mut Output) -> Result<bool, HandlerError> {
    while let Some(result) = census.minutes.next_final() {
        output.at(result.time, |output| output.send(&RESULTS, &result.key, &result.value))?;
    }
    Ok(true)
}

/// Creates the topics. Returns a state directory.
fn prepare(cluster: &dyn Servers) -> TempDir {
    for (topic, changelog) in [BATCHES.name(), RESULTS.name()].into_iter().zip(CHANGELOGS) {
        admin::create(cluster, topic, 1, &[]);
        admin::create(cluster, changelog, 1, &[("cleanup.policy", "compact")]);
    }
    tempfile::tempdir().expect("a temporary directory can be created")
}

/// Writes records whose timestamp is `minute` minutes after a fixed time about an hour ago.
fn write(cluster: &dyn Servers, numbers: std::ops::Range<i64>, minute: i64) {
    static START: std::sync::LazyLock<i64> = std::sync::LazyLock::new(|| {
        let now = std::time::UNIX_EPOCH.elapsed().expect("the clock is past 1970").as_secs();
        (i64::try_from(now).expect("the timestamp fits") / 60 - 60) * MINUTE
    });
    let producer: BaseProducer = admin::client(cluster, &[]);
    for value in numbers.map(i64::to_be_bytes) {
        let record: BaseRecord<'_, [u8], _> = BaseRecord::to(BATCHES.name()).payload(&value);
        producer.send(record.timestamp(*START + minute * MINUTE)).expect("the queue has room");
    }
    producer.flush(Duration::from_mins(1)).expect("the records are written");
}

fn environment(state: &TempDir) -> [(&str, &str); 4] {
    let state = state.path().to_str().expect("the path is UTF-8");
    [("TOPOLOGY_STATE_DIR", state), ("TOPOLOGY_STATE_MEMORY", "2MiB"), ("TOPOLOGY_INSTANCE", "0"), (ROLE, "census")]
}

#[track_caller]
fn wait_caught_up(cluster: &dyn Servers, service: &Service) {
    poll::until("all records are committed", 240, || {
        admin::check_caught_up(cluster, GROUP, BATCHES.name())
            .map_err(|lag| format!("{lag} {:?}\n{}", service.get("/ready"), service.output()))
    });
}

/// Waits until every key has been emitted, and asserts that each has been emitted once, with a count of one.
#[track_caller]
fn expect_results(cluster: &dyn Servers, service: &Service) {
    wait_caught_up(cluster, service);
    let results = admin::committed_pairs(cluster, RESULTS.name());
    assert!(results.iter().all(|(_, count)| *count == 1_i64.to_be_bytes()));
    let keys = usize::try_from(RECORDS * KEYS_PER_RECORD).expect("the count fits");
    assert_eq!((results.len(), BTreeSet::from_iter(&results).len()), (keys, keys));
}

#[track_caller]
fn expect_empty(service: &Service, changelog: &str) {
    poll::until(&format!("`{changelog}` has no keys"), 120, || {
        let metrics = service.get("/metrics")?;
        let size = metrics.lines().find(|line| line.starts_with("topology_state_keys") && line.contains(changelog));
        if size.is_some_and(|line| line.ends_with(" 0")) { Ok(()) } else { Err(format!("{size:?}")) }
    });
}

pub(crate) fn memory_is_bounded_while_a_broker_hangs_and_while_a_window_closes_on_apache_kafka() {
    let kafka = Kafka::single(&[("group.min.session.timeout.ms", "1000")]);
    let state = prepare(&kafka);
    // The session outlasts the pause of the broker.
    let environment = [&environment(&state)[..], &[("TOPOLOGY_KAFKA_SESSION_TIMEOUT_MS", "25000")]].concat();
    let service = Service::start("census", &kafka, &environment);
    let wait_for_more = |topic: &str, offset: i64| {
        poll::until(&format!("`{topic}` grows"), 120, || {
            if admin::end_offset(&kafka, topic, 0) > offset { Ok(()) } else { Err(topic.to_owned()) }
        });
    };
    service.wait_ready();
    let limit = service.peak_megabytes() + MAX_GROWTH_MEGABYTES;
    write(&kafka, 0..RECORDS, 0);
    wait_for_more(CHANGELOGS[0], 1000);
    let signal = |signal| {
        let pid = i32::try_from(kafka.pids()[0]).ok().and_then(Pid::from_raw).expect("the process id is valid");
        kill_process(pid, signal).expect("the broker runs");
    };
    signal(Signal::STOP);
    service.ready_until("the service reports the broker", |ready| ready.to_string().contains("have not accepted"));
    let while_hanging = service.peak_megabytes();
    signal(Signal::CONT);
    assert!(while_hanging < limit, "{while_hanging} MB while the broker hangs; the limit is {limit} MB");
    wait_caught_up(&kafka, &service);
    service.stop();

    // One record closes the window, and expires all deduplication keys.
    write(&kafka, -1..0, 10);
    let start = || Service::start("census", &kafka, &[&environment[..4], &SHORT_SESSION].concat());
    for part in 1..=2 {
        let service = start();
        wait_for_more(RESULTS.name(), RECORDS * KEYS_PER_RECORD * part / 4);
        assert!(service.peak_megabytes() < limit, "{} MB; the limit is {limit} MB", service.peak_megabytes());
        service.kill();
    }
    let mut replay = Command::new(std::env::current_exe().expect("this binary has a path"));
    let mut replay = Service::start_command(replay.args(["admin", "replay"]), &kafka, &environment);
    let (code, log) = (replay.wait_exit(), replay.final_output());
    assert!(code == 3 && log.contains("a replay would drop the rest"), "{code}: {log}");
    let service = start();
    expect_results(&kafka, &service);
    for changelog in CHANGELOGS {
        expect_empty(&service, changelog);
    }
    assert!(service.peak_megabytes() < limit, "{} MB; the limit is {limit} MB", service.peak_megabytes());
}

/// A file size limit simulates a full disk, which only a privileged test could mount.
pub(crate) fn a_full_disk_stops_the_service_and_loses_nothing() {
    let cluster = admin::cluster_with(&[("group.min.session.timeout.ms", "1000")]);
    let state = prepare(&cluster);
    write(&cluster, 0..RECORDS, 0);
    let environment = [&environment(&state)[..], &SHORT_SESSION].concat();
    let mut limited = Command::new("sh");
    limited
        .args(["-c", r#"trap '' XFSZ; ulimit -f 16; exec "$0""#])
        .arg(std::env::current_exe().expect("this binary has a path"));
    let mut service = Service::start_command(&mut limited, &cluster, &environment);
    let (code, log) = (service.wait_exit(), service.final_output());
    assert!(code == 1 && log.contains("File too large") && log.contains("TOPOLOGY_STATE_DIR"), "{code}: {log}");

    write(&cluster, -1..0, 1);
    let service = Service::start("census", &cluster, &environment);
    expect_results(&cluster, &service);
}
