//! Migrates the state of `tests/fixtures/migrator` back and forth between two flows, with `SERVICE admin migrate`.

pub(crate) mod balance;
pub(crate) mod kubernetes;
pub(crate) mod rollbacks;
pub(crate) mod rollouts;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::process::Command;
use std::time::{Duration, Instant};

use fastrand::Rng;
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::{poll, project};

use super::{Version, cluster};
use crate::admin::{self, Servers};
use crate::executables::build;
use crate::fleet::{Fleet, SHORT_SESSION};
use crate::process::Service;

const SERVICES: [&str; 2] = ["lifetime", "windowed"];
const MIDNIGHT: i64 = 20_000 * 86_400_000;
/// The first edit drops the function that holds the log of distinct values, and moves the other collections.
const EDITS: [(&str, &str); 3] = [
    (
        "values: count_distinct(event), total: sum(event), tens: count_distinct(event / 10), low: min(event), list: collect(event)",
        "rows: count(), list: collect(event), halves: count_distinct(event / 2), low: max(event), tens: count_distinct(event / 10), \
         renamed: sum(event)",
    ),
    ("grace: 10s", "grace: 5m"),
    ("{ total: sum(event) }", "{ low: min(event), total: sum(event) }"),
];

pub(crate) fn build_fixtures() {
    versions();
    without_standby();
    rollouts::flows();
}

fn versions() -> [Version; 2] {
    [version("services-migrator-old", &[]), version("services-migrator-new", &EDITS)]
}

/// A standby replica could read the old entries before the assignment, and the restore would continue from it.
fn without_standby() -> Version {
    version("services-migrator-without-standby", &[&EDITS[..], &[("standby: true", "standby: false")]].concat())
}

fn version(name: &str, edits: &[(&str, &str)]) -> Version {
    Version(project::once(name, || {
        let folder = project::fixture("migrator", name);
        let manifest = fs::read_to_string(folder.join("topology.yaml")).expect("the fixture has a manifest");
        let manifest = edits.iter().fold(manifest, |text, (old, new)| text.replace(old, new));
        fs::write(folder.join("topology.yaml"), manifest).expect("the copy is writable");
        build(folder, &SERVICES)
    }))
}

/// The batch computation: every sale with the number of migrations before it, and the last result of each shop.
#[derive(Default)]
struct Sales {
    all: BTreeMap<String, Vec<(usize, i64)>>,
    results: BTreeMap<Vec<u8>, Vec<u8>>,
    migrations: usize,
}

impl Sales {
    /// Three shops get enough sales to spill their collections, and most others miss some versions of the flow.
    fn write(&mut self, cluster: &dyn Servers, rng: &mut Rng) {
        let sale = |number: u32| (format!("shop-{}", rng.u32(..if number < 900 { 3 } else { 200 })), rng.i64(0..3000));
        self.write_all(cluster, &(0..1000).map(sale).collect::<Vec<_>>());
    }

    fn write_all(&mut self, cluster: &dyn Servers, sales: &[(String, i64)]) {
        send(cluster, "till-sales", sales.iter().map(|(shop, cents)| (shop.as_str(), *cents, 0)));
        for (shop, cents) in sales {
            self.all.entry(shop.clone()).or_default().push((self.migrations, *cents));
        }
        for shop in sales.iter().map(|(shop, _)| shop).collect::<BTreeSet<_>>() {
            self.results.insert(shop.clone().into_bytes(), self.result(shop).into_bytes());
        }
    }

    fn result(&self, shop: &str) -> String {
        let since = |first: usize| self.all[shop].iter().filter(move |sale| sale.0 >= first).map(|sale| sale.1);
        let distinct = |first, unit: i64| since(first).map(|cents| cents / unit).collect::<BTreeSet<_>>().len();
        let kept = format!("{0} {1} {0}", since(0).sum::<i64>(), distinct(0, 10));
        match self.migrations {
            last if last.is_multiple_of(2) => format!("{kept} | {} 0 0 {:?}", distinct(last, 1), since(last).min()),
            last => format!("{kept} | 0 {} {} {:?}", distinct(last, 2), since(last).count(), since(last).max()),
        }
    }

    #[track_caller]
    fn expect(&self, cluster: &dyn Servers, topic: &str, fleet: &Fleet) {
        poll::until(&format!("`{topic}` has the results of the batch computation"), 150, || {
            let found = BTreeMap::from_iter(admin::committed_pairs(cluster, topic));
            let wrong = self.results.iter().find(|(shop, row)| found.get(*shop) != Some(row));
            let Some((shop, row)) = wrong else { return Ok(()) };
            let rows = [found.get(shop), Some(row)].map(|row| row.map(|row| String::from_utf8_lossy(row)));
            Err(format!("found and expected: {rows:?}\n{}", fleet.output_tails()))
        });
    }
}

/// Writes records, each a key, a value and the seconds since midnight.
fn send<'k>(cluster: &dyn Servers, topic: &str, records: impl IntoIterator<Item = (&'k str, i64, i64)>) {
    // With several requests in flight, librdkafka can lose the first batch of a partition that was just created.
    let settings = [("partitioner", "murmur2"), ("enable.idempotence", "true"), ("max.in.flight", "1")];
    let producer: BaseProducer = admin::client(cluster, &settings);
    for (key, value, second) in records {
        let value = value.to_be_bytes();
        let record = BaseRecord::to(topic).key(key).payload(&value).timestamp(MIDNIGHT + second * 1000);
        producer.send(record).expect("the queue has room");
    }
    producer.flush(Duration::from_mins(1)).expect("the records are written");
}

#[track_caller]
fn expect_refusal((code, output): (i32, String), reason: &str) {
    assert!(code == 3 && output.contains(reason), "{output}");
}

pub(crate) fn fields_are_kept_added_and_dropped_on_the_embedded_cluster() {
    migrate_back_and_forth(&versions(), &cluster());
}

pub(crate) fn fields_are_kept_added_and_dropped_on_apache_kafka() {
    migrate_back_and_forth(&versions(), &Kafka::shared_exclusively(SharedCluster::Single));
}

/// Each version has a state directory, so a rollback finds the files from before the migration.
fn migrate_back_and_forth(versions: &[Version; 2], cluster: &dyn Servers) {
    let mut sales = Sales::default();
    let mut rng = Rng::with_seed(7);
    let fleets = |version: &Version| SERVICES.map(|name| Fleet::start_program(&version.program(name), 0, cluster));
    let mut fleets = versions.each_ref().map(fleets);
    versions[0].apply(cluster);
    for round in 0..4 {
        sales.migrations = round;
        sales.write(cluster, &mut rng);
        if round > 0 {
            // A flow that starts too early must leave the backlog alone, or the migration would be refused.
            let mut early = Service::start_program(&versions[round % 2].program("lifetime"), cluster, &SHORT_SESSION);
            assert_eq!(early.wait_exit(), 1);
            let log = early.final_output();
            assert!(log.contains("stage `totals` has to be migrated") && !log.contains(" owns "), "{log}");
        }
        for name in SERVICES.into_iter().filter(|_| round > 0) {
            let output = versions[round % 2].admin(cluster, name, &["migrate", "--yes"]);
            assert!(output.contains("tens: keep") && output.contains("low: from now (starts empty)"), "{output}");
        }
        let plan = versions[round % 2].plan(cluster);
        assert!(!plan.contains("will not start") && !plan.contains("migrat"), "{plan}");
        let [lifetime, windowed] = &mut fleets[round % 2];
        lifetime.resume(2);
        windowed.resume(2);
        sales.expect(cluster, "till-totals", lifetime);
        lifetime.restart(0);
        sales.write(cluster, &mut rng);
        sales.expect(cluster, "till-totals", lifetime);
        sales.expect(cluster, "till-days", windowed);
        sales.expect(cluster, "till-sessions", windowed);
        lifetime.stop_all();
        windowed.stop_all();
    }
    let log: String = fleets.into_iter().flatten().map(Fleet::stop).collect();
    assert!(!log.contains("stopped standby replicas") && log.contains("restored state from snapshots"), "{log}");
}

pub(crate) fn a_longer_grace_reopens_no_window() {
    let [old, new] = versions();
    let cluster = cluster();
    let run = |fleet: &Fleet, ticks: &[(i64, i64)], expected: &[&str]| {
        send(&cluster, "till-ticks", ticks.iter().map(|(value, second)| ("shop", *value, *second)));
        admin::wait_caught_up(&cluster, "till-windowed", "till-ticks");
        poll::until("the windows have closed", 60, || {
            let found = admin::committed_values(&cluster, "till-minutes");
            if found == expected { Ok(()) } else { Err(format!("{found:?}\n{}", fleet.output_tails())) }
        });
    };
    old.apply(&cluster);
    let mut fleet = Fleet::start_program(&old.program("windowed"), 1, &cluster);
    run(&fleet, &[(1, 5), (2, 65), (4, 125)], &["1 None"]);
    fleet.stop_all();

    let mut early = Service::start_program(&new.program("windowed"), &cluster, &SHORT_SESSION);
    assert_eq!(early.wait_exit(), 1);
    assert!(early.final_output().contains("stage `minutes` has to be migrated"), "{}", early.output());
    assert!(new.admin(&cluster, "windowed", &["migrate"]).contains("grace: 10000 ms to 300000 ms"));
    assert!(new.admin(&cluster, "windowed", &["migrate"]).contains("no store needs a migration"));
    fleet.deploy(&new.program("windowed"));
    fleet.resume(1);
    // The first minute stays closed, the second accepts a record, and the third gets no more.
    run(&fleet, &[(100, 6), (8, 250), (16, 66)], &["1 None"]);
    fleet.restart(0);
    run(&fleet, &[(200, 7), (0, 900)], &["1 None", "18 Some(16)", "4 None", "8 Some(8)"]);
    fleet.stop();
}

pub(crate) fn the_old_flow_continues_after_a_refused_or_killed_migration() {
    let [old, new] = versions();
    let cluster = cluster();
    let mut sales = Sales::default();
    let migrate = |option: &str| new.try_admin(&cluster, "lifetime", &["migrate", option]);
    old.apply(&cluster);
    let mut fleet = Fleet::start_program(&old.program("lifetime"), 1, &cluster);
    sales.write_all(&cluster, &(0..40_000).map(|shop| (format!("shop-{shop}"), shop)).collect::<Vec<_>>());
    sales.expect(&cluster, "till-totals", &fleet);
    let output = new.admin(&cluster, "lifetime", &["migrate", "--dry-run"]);
    assert!(output.contains("stage totals: 40000 entries") && output.contains("values: drop"), "{output}");
    expect_refusal(migrate("--format=human"), "pass `--yes`");
    fleet.stop_all();

    let consumer: BaseConsumer = admin::client(&cluster, &[("isolation.level", "read_uncommitted")]);
    let changelog = "till-lifetime-totals-changelog";
    let end = || consumer.fetch_watermarks(changelog, 0, Duration::from_secs(30)).expect("the cluster responds").1;
    let before = end();
    let state = tempfile::tempdir().expect("a temporary directory can be created");
    let state = ("TOPOLOGY_STATE_DIR", state.path().to_str().expect("the path is UTF-8"));
    let variables = [SHORT_SESSION[0], SHORT_SESSION[1], state, ("TOPOLOGY_STATE_MEMORY", "1MiB")];
    let mut command = Command::new(new.program("lifetime"));
    let migration = Service::start_command(command.args(["admin", "migrate", "--yes"]), &cluster, &variables);
    let started = Instant::now();
    while end() == before {
        assert!(!poll::is_overdue(started, Duration::from_mins(2)), "{}", migration.output());
    }
    migration.kill();
    fleet.resume(1);
    sales.write(&cluster, &mut Rng::with_seed(7));
    sales.expect(&cluster, "till-totals", &fleet);
    fleet.stop_all();

    // A sale that has reached only the repartition topic is left to the new flow. Its value is that of eight zero bytes.
    admin::write_keyed(&cluster, "till-lifetime-shops-repartition", 0, "stray", "\0\0\0\0\0\0\0\0");
    sales.results.insert(b"stray".to_vec(), b"0 1 0 | 0 1 1 Some(0)".to_vec());
    assert!(migrate("--yes").1.contains("40000 entries"));
    sales.migrations = 1;
    fleet.deploy(&without_standby().program("lifetime"));
    fleet.resume(1);
    sales.write(&cluster, &mut Rng::with_seed(8));
    sales.expect(&cluster, "till-totals", &fleet);
    let log = fleet.instance(0).output();
    let counts = log.lines().filter_map(|line| line.split_once(" changelog records")?.0.rsplit(' ').next());
    let restored: usize = counts.flat_map(str::parse::<usize>).sum();
    assert!((40_000..45_000).contains(&restored), "only the rewritten entries are restored:\n{log}");
    fleet.stop();
}
