//! Runs the code generated from `tests/fixtures/ttl`: its manifest tests, edits of a time to live, and ever new keys.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use fastrand::Rng;
use rdkafka::message::Message as _;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use topology_tests::{poll, project};

use crate::admin::{self, Servers};
use crate::executables::{build, run};
use crate::fleet::SHORT_SESSION;
use crate::process::Service;

const CARTS: &str = "expiring-carts";
const JOINS: &str = "expiring-joins";
const PAGES: &str = "expiring-pages";
/// The executables of [`CARTS`] without `ttl`, and of [`JOINS`] without that of its aggregation.
const WITHOUT_TTL: &str = "without-ttl";
const JOINS_WITHOUT_TTL: &str = "joins-without-ttl";
const TTL: i64 = 600_000;
const START: i64 = 1_700_000_000_000;

pub(crate) fn fixture() -> PathBuf {
    project::once("services-ttl", || {
        let folder = project::fixture("ttl", "services-ttl");
        let path = folder.join("topology.yaml");
        let manifest = fs::read_to_string(&path).expect("the manifest can be read");
        fs::write(&path, manifest.replacen(", ttl: 10m", "", 1).replace("long, ttl: 10m", "long"))
            .expect("the copy is writable");
        let folder = build(folder, &[CARTS, JOINS]);
        for (from, to) in [(CARTS, WITHOUT_TTL), (JOINS, JOINS_WITHOUT_TTL)] {
            fs::rename(folder.join(from), folder.join(to)).expect("the executable was built");
        }
        fs::write(&path, manifest).expect("the copy is writable");
        build(folder, &[CARTS, JOINS, PAGES])
    })
}

/// A cluster with the topics of the fixture, and a producer for it.
fn cluster() -> (impl Servers, BaseProducer) {
    let cluster = admin::cluster_with(&[("group.min.session.timeout.ms", "1000")]);
    run(&fixture(), &["apply", "--yes", "--bootstrap-servers", &cluster.servers()]).expect_code(0);
    let producer = admin::client(&cluster, &[("partitioner", "murmur2"), ("enable.idempotence", "true")]);
    (cluster, producer)
}

fn start(program: &str, instance: &str, cluster: &dyn Servers, variables: &[(&str, &str)]) -> Service {
    let variables = [&SHORT_SESSION, variables, &[("TOPOLOGY_INSTANCE", instance)]].concat();
    Service::start_program(&fixture().join(program), cluster, &variables)
}

/// The rows that remain in a topic after compaction.
fn compacted(cluster: &dyn Servers, topic: &str) -> BTreeMap<Vec<u8>, Vec<u8>> {
    let records = admin::committed_messages(cluster, topic);
    let last: BTreeMap<_, _> = records.iter().map(|record| (record.key(), record.payload())).collect();
    last.into_iter().filter_map(|(key, value)| Some((key?.to_vec(), value?.to_vec()))).collect()
}

/// Waits until a compacted topic has exactly these rows.
#[track_caller]
fn expect_rows<'k>(
    cluster: &dyn Servers,
    topic: &str,
    rows: impl Iterator<Item = (&'k String, i64)>,
    services: &[Service],
) {
    let expected: BTreeMap<_, _> =
        rows.map(|(key, value)| (key.clone().into_bytes(), value.to_be_bytes().to_vec())).collect();
    poll::until(&format!("`{topic}` has its {} rows", expected.len()), 60, || {
        let (found, log) = (compacted(cluster, topic), services.iter().map(Service::output));
        if found == expected { Ok(()) } else { Err(format!("{} rows: {}", found.len(), log.collect::<String>())) }
    });
}

pub(crate) fn manifest_tests_see_rows_expire() {
    let folder = fixture();
    let _lock = project::build_lock();
    run(&folder, &["test"]).expect_code(0);
}

/// The value and the time of each key.
type Rows = BTreeMap<String, (i64, i64)>;

/// Writes the input of [`CARTS`], and computes its rows.
struct Shop {
    producer: BaseProducer,
    rng: Rng,
    now: i64,
    carts: Rows,
    visits: Rows,
}

impl Shop {
    /// Writes 50 minutes of records. The last ones have the same time in every partition.
    fn write(&mut self, ttl: i64) {
        for _ in 0..3000 {
            self.now += 1000;
            let user = format!("user-{}", self.rng.usize(..600));
            let size = self.rng.i64(0..5);
            self.send(&user, size, None, ttl);
        }
        self.now += 1000;
        (0..3).for_each(|partition| self.send(&format!("last-{partition}"), 9, Some(partition), ttl));
        for rows in [&mut self.carts, &mut self.visits] {
            rows.retain(|_, (_, time)| self.now - *time < ttl);
        }
        self.producer.flush(Duration::from_mins(1)).expect("the records are written");
    }

    fn send(&mut self, user: &str, size: i64, partition: Option<i32>, ttl: i64) {
        let click = format!("click-{}", self.now);
        for (topic, key, value) in [("carts", user, &size.to_be_bytes()[..]), ("clicks", &click, user.as_bytes())] {
            let record = BaseRecord { partition, ..BaseRecord::to(topic).timestamp(self.now).key(key).payload(value) };
            self.producer.send(record).expect("the queue has room");
        }
        self.carts.insert(user.to_owned(), (size, self.now));
        let visit = self.visits.get(user).filter(|(_, time)| self.now - time < ttl);
        self.visits.insert(user.to_owned(), (visit.map_or(1, |(count, _)| count + 1), self.now));
    }

    fn expect_results(&self, cluster: &dyn Servers, services: &[Service]) {
        let mut sizes = Rows::new();
        self.carts.values().for_each(|(size, _)| sizes.entry(size.to_string()).or_default().0 += 1);
        for (topic, rows) in [("open", &self.carts), ("sizes", &sizes), ("visits", &self.visits)] {
            expect_rows(cluster, topic, rows.iter().map(|(key, (value, _))| (key, *value)), services);
        }
    }
}

/// Two instances share a state directory, so each version finds the files of the previous one.
pub(crate) fn a_ttl_can_be_added_and_removed_and_survives_a_kill() {
    let (cluster, producer) = cluster();
    let state = tempfile::tempdir().expect("a temporary directory can be created");
    let state = [("TOPOLOGY_STATE_DIR", state.path().to_str().expect("the path is UTF-8"))];
    let mut shop = Shop { producer, rng: Rng::with_seed(7), now: START, carts: Rows::new(), visits: Rows::new() };
    for (program, ttl) in [(WITHOUT_TTL, i64::MAX), (CARTS, TTL), (WITHOUT_TTL, i64::MAX)] {
        let start = |instance| start(program, instance, &cluster, &state);
        shop.write(ttl);
        let mut services = vec![start("0"), start("1")];
        shop.expect_results(&cluster, &services);
        if program == CARTS {
            services.remove(0).kill();
            shop.write(ttl);
            services.push(start("0"));
            shop.expect_results(&cluster, &services);
        }
        for service in services {
            service.stop();
        }
    }
}

/// The prices have no traffic in the last five minutes, so only the other inputs can expire them.
pub(crate) fn joins_of_a_backlog_see_rows_expire() {
    const RECORDS: i64 = 8000;
    let ((cluster, producer), mut rng) = (cluster(), Rng::with_seed(7));
    let (mut prices, mut amounts, mut articles) = (Rows::new(), Rows::new(), BTreeMap::new());
    let price = |prices: &Rows, key: &str, now| prices.get(key).filter(|(_, time)| now - time < TTL).map(|row| row.0);
    let (end, mut revenue) = (START + RECORDS * 1000, 0);
    for number in 0..RECORDS {
        let (now, key) = (START + number * 1000, format!("product-{}", rng.usize(..150)));
        let (article, bytes) = (format!("article-{}", rng.usize(..900)), number.to_be_bytes());
        let (topic, key, value) = match rng.usize(usize::from(RECORDS - number < 300)..4) {
            0 => {
                prices.insert(key.clone(), (number, now));
                ("prices", &key, &bytes[..])
            }
            1 => {
                amounts.insert(key.clone(), (number, now));
                ("amounts", &key, &bytes[..])
            }
            2 => {
                articles.insert(article.clone(), (key.clone(), now));
                ("articles", &article, key.as_bytes())
            }
            _ => {
                revenue += price(&prices, &key, now).unwrap_or(0);
                ("sales", &key, &bytes[..])
            }
        };
        producer.send(BaseRecord::to(topic).timestamp(now).key(key).payload(value)).expect("the queue has room");
    }
    // Tombstones advance every partition to the same time.
    for (topic, partition) in ["amounts", "articles"].into_iter().flat_map(|topic| [0, 1, 2].map(|it| (topic, it))) {
        let record = BaseRecord::<str, str>::to(topic).partition(partition).timestamp(end).key("last");
        producer.send(record).expect("the queue has room");
    }
    producer.flush(Duration::from_mins(1)).expect("the records are written");
    let services = ["0", "1"].map(|instance| start(JOINS, instance, &cluster, &[]));
    let owed = amounts.iter().filter_map(|(key, (amount, _))| Some((key, amount * price(&prices, key, end)?)));
    expect_rows(&cluster, "owed", owed, &services);
    let offers = articles.iter().filter(|(_, (_, time))| end - time < 6 * TTL);
    let offers = offers.map(|(key, (product, _))| (key, price(&prices, product, end).unwrap_or(0)));
    expect_rows(&cluster, "offers", offers, &services);
    let found = admin::committed_pairs(&cluster, "priced").into_iter();
    let found = found.map(|(_, value)| i64::from_be_bytes(value.try_into().expect("it has eight bytes")));
    assert_eq!(found.sum::<i64>(), revenue);

    drop(services.map(Service::stop));
    // Compaction may remove records in between.
    let written = || {
        let records = ["owed", "offers"].into_iter().flat_map(|topic| admin::committed_messages(&cluster, topic));
        records.map(|it| (it.topic().to_owned(), it.partition(), it.offset())).collect::<BTreeSet<_>>()
    };
    let before = written();
    administer("replay", &cluster);
    assert_eq!(&written() - &before, BTreeSet::new(), "a replay finds no difference");
}

/// Runs an admin command of [`JOINS`].
fn administer(command: &str, cluster: &dyn Servers) {
    let mut service =
        Service::start_command(Command::new(fixture().join(JOINS)).args(["admin", command]), cluster, &[]);
    assert_eq!(service.wait_exit(), 0, "{}", service.final_output());
}

/// Without the `ttl`, the maximum never has to retract an expired sum.
pub(crate) fn a_new_ttl_upstream_of_an_aggregation_needs_a_migration() {
    let (cluster, producer) = cluster();
    let send = |key: &str, time: i64, value: i64| {
        let value = value.to_be_bytes();
        let record = BaseRecord::to("quotes").partition(0).timestamp(START + time).key(key).payload(&value);
        producer.send(record).expect("the queue has room");
        producer.flush(Duration::from_mins(1)).expect("the record is written");
    };
    let expect_best = |service: Service, best| {
        let services = [service];
        expect_rows(&cluster, "best", [(&"all".to_owned(), best)].into_iter(), &services);
        services.map(Service::stop)
    };
    send("tea", 0, 9);
    send("rice", TTL / 2, 5);
    expect_best(start(JOINS_WITHOUT_TTL, "0", &cluster, &[]), 9);
    send("salt", TTL, 2);
    let refused = start(JOINS, "0", &cluster, &[]);
    refused.wait_for("topology migrate", 1);
    refused.kill();
    administer("migrate", &cluster);
    expect_best(start(JOINS, "0", &cluster, &[]), 5);
}

pub(crate) fn memory_and_changelogs_stay_level_with_ever_new_keys() {
    const KEYS: i64 = 20_000;
    let (cluster, producer) = cluster();
    let service = start(PAGES, "0", &cluster, &[]);
    let (group, page) = (format!("expiry-{PAGES}"), "x".repeat(200));
    // Each round lasts for twice the time to live. Returns the megabytes of memory, and the bytes of the changelogs.
    let measure = |rounds: std::ops::Range<i64>| {
        for number in rounds.start * KEYS..rounds.end * KEYS {
            let (key, time) = (format!("page-{number:09}"), START + number * 2 * TTL / KEYS);
            let record = BaseRecord::to("pages").timestamp(time).key(&key).payload(&page);
            producer.send(record).expect("the queue has room");
            if (number + 1) % (KEYS / 4) == 0 {
                producer.flush(Duration::from_mins(1)).expect("the records are written");
                admin::wait_caught_up(&cluster, &group, "pages");
            }
        }
        let rows = ["pages", "lengths"].map(|stage| compacted(&cluster, &format!("{group}-{stage}-changelog")));
        (service.peak_megabytes(), rows.iter().flatten().map(|(key, value)| key.len() + value.len()).sum::<usize>())
    };
    let (once, tenfold) = (measure(0..1), measure(1..10));
    let figures = format!("megabytes of memory and bytes of changelogs: {once:?}, and then {tenfold:?}");
    println!("{figures}");
    // The values alone of the further keys have 34 megabytes.
    assert!(tenfold.0 < once.0 + 20 && tenfold.1 < once.1 + once.1 / 50, "{figures}");
}
