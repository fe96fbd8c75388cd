//! Edits the stages after an aggregation and a table in `tests/fixtures/derive`, and compares the derived results with a
//! batch computation over all records, which the source no longer has.

pub(crate) mod emptied;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::process::Command;
use std::time::Duration;

use fastrand::Rng;
use rdkafka::Offset;
use rdkafka::message::Message as _;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::{poll, project};

use super::{Version, cluster};
use crate::admin::{self, Servers};
use crate::executables::build;
use crate::fleet::{Fleet, SHORT_SESSION};
use crate::process::Service;

type Rows = BTreeMap<String, String>;

const BASES: [&str; 2] = ["depot-depot-totals-changelog", "depot-depot-stock-changelog"];
const EDITS: [(&str, &str); 9] = [
    ("aggregate: max(event)", "aggregate: min(event)"),
    ("#+ ", ""),
    ("totals, map: 'format", "large, map: 'format"),
    ("10000 % 3", "10000 % 2"),
    ("sum(event % 10000)", "max(event % 10000)"),
    ("limit = 2", "limit = 4"),
    ("shelves: 40", "shelves: 70"),
    ("total: sum(event), other: sum(event % 7)", "other: sum(event % 7), total: sum(event)"),
    ("store: memory", "store: disk"),
];

pub(crate) fn build_fixtures() {
    versions();
    emptied::restarted();
}

fn versions() -> [Version; 2] {
    [version("services-derive-old", &[]), version("services-derive-new", &EDITS)]
}

fn version(name: &str, edits: &[(&str, &str)]) -> Version {
    Version(project::once(name, || {
        let folder = project::fixture("derive", name);
        let manifest = fs::read_to_string(folder.join("topology.yaml")).expect("the fixture has a manifest");
        let manifest = edits.iter().fold(manifest, |text, (old, new)| text.replace(old, new));
        fs::write(folder.join("topology.yaml"), manifest).expect("the copy is writable");
        build(folder, &["depot", "tally"])
    }))
}

/// All sales of each product, and the rows of the table.
#[derive(Default)]
struct Input {
    sales: BTreeMap<String, Vec<i64>>,
    stock: BTreeMap<String, i64>,
    /// How many sales of each product the field `distinct` lacks.
    before_restart: BTreeMap<String, usize>,
}

impl Input {
    /// Three products get enough sales to spill their distinct values, and the groups get enough rows to spill theirs.
    fn write(&mut self, cluster: &dyn Servers, rng: &mut Rng) {
        let producer: BaseProducer =
            admin::client(cluster, &[("partitioner", "murmur2"), ("enable.idempotence", "true")]);
        let send = |topic: &str, key: &str, value: Option<i64>| {
            let bytes = value.map(i64::to_be_bytes);
            let record = BaseRecord { payload: bytes.as_ref(), ..BaseRecord::to(topic).key(key) };
            producer.send(record).expect("the queue has room");
        };
        for number in 0..5000 {
            let product = rng.u32(..if number < 1000 { 3 } else { 8000 }).to_string();
            let value = rng.i64(0..9000);
            let row = (rng.u8(..4) > 0).then_some(value);
            send("depot-sales", &product, Some(value));
            send("depot-stock", &product, row);
            self.sales.entry(product.clone()).or_default().push(value);
            self.stock.remove(&product);
            self.stock.extend(row.map(|row| (product, row)));
        }
        producer.flush(Duration::from_mins(1)).expect("the records are written");
    }

    /// The rows of each sink in a version of the flow.
    fn results(&self, version: usize) -> Vec<(&'static str, Rows)> {
        let first = |key: &String| self.before_restart.get(key).copied().unwrap_or_default();
        let totals = self
            .sales
            .iter()
            .map(|(key, all)| (key, all.iter().sum::<i64>(), BTreeSet::from_iter(&all[first(key)..]).len()));
        let large = totals.clone().filter(|row| version == 0 || row.1 % 3 > 0);
        let large = large.map(|(key, total, distinct)| (key.clone(), format!("{total} {distinct}"))).collect();
        let groups = grouped(totals.map(|row| (row.1 % [3, 2][version], (row.1, row.2))), |rows| {
            let distinct = rows.iter().map(|row| row.1);
            let other = if version == 0 { distinct.sum() } else { distinct.max().unwrap_or_default() };
            let top: Vec<i64> = rows.iter().rev().take([2, 4][version]).map(|row| row.0).collect();
            format!("{other} {top:?}")
        });
        let count = |rows: &[()]| rows.len().to_string();
        let shelves = grouped(self.stock.values().map(|row| (row % [40, 70][version], ())), count);
        let sizes = grouped(shelves.values().map(|size| (size, ())), count);
        let digits = grouped(self.stock.values().map(|row| (row % 10, *row)), |rows| rows[0].to_string());
        let mut results = vec![("depot-large", large), ("depot-groups", groups), ("depot-sizes", sizes)];
        results.extend((version == 1).then_some(("depot-digits", digits)));
        results
    }

    /// Writes more records, and runs two instances until the sinks have all results.
    fn process(&mut self, cluster: &dyn Servers, (fleet, version): (&mut Fleet, usize), rng: &mut Rng) {
        self.write(cluster, rng);
        fleet.resume(2);
        for (topic, expected) in self.results(version) {
            poll::until(&format!("`{topic}` has the results of the batch computation"), 300, || {
                let wrong = differences(&rows(cluster, topic), &expected);
                if wrong == 0 { Ok(()) } else { Err(format!("{wrong} rows differ\n{}", fleet.output_tails())) }
            });
        }
        let stages = &["group", "shelf", "size", "digit"][..3 + version];
        let internal = stages.iter().map(|stage| format!("depot-depot-by-{stage}-repartition"));
        for topic in ["depot-sales", "depot-stock"].map(String::from).into_iter().chain(internal) {
            let mut last = BTreeMap::new();
            last.extend(admin::committed_messages(cluster, &topic).iter().map(|it| (it.partition(), it.offset())));
            for (partition, offset) in last {
                poll::until(&format!("`{topic}` has no unread record"), 30, || {
                    let committed = admin::committed_offset(cluster, "depot-depot", &topic, partition);
                    if committed > Some(offset) { Ok(()) } else { Err(format!("{committed:?} of {offset}")) }
                });
            }
        }
        fleet.stop_all();
    }
}

/// The result of each key, from its sorted values.
fn grouped<K: ToString, V: Ord>(pairs: impl Iterator<Item = (K, V)>, result: impl Fn(&[V]) -> String) -> Rows {
    let mut groups: BTreeMap<String, Vec<V>> = BTreeMap::new();
    pairs.for_each(|(key, value)| groups.entry(key.to_string()).or_default().push(value));
    for values in groups.values_mut() {
        values.sort();
    }
    groups.into_iter().map(|(key, values)| (key, result(&values))).collect()
}

fn rows(cluster: &dyn Servers, topic: &str) -> Rows {
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("the bytes are UTF-8");
    let mut rows = Rows::new();
    rows.extend(admin::committed_pairs(cluster, topic).into_iter().map(|(key, value)| (text(key), text(value))));
    rows.retain(|_, value| !value.is_empty());
    rows
}

fn differences(one: &Rows, other: &Rows) -> usize {
    one.keys().chain(other.keys()).filter(|key| one.get(*key) != other.get(*key)).collect::<BTreeSet<_>>().len()
}

/// The timestamp of the last record of each key in two sinks.
fn timestamps(cluster: &dyn Servers) -> BTreeMap<String, Option<i64>> {
    let records =
        ["depot-large", "depot-groups"].into_iter().flat_map(|topic| admin::committed_messages(cluster, topic));
    let mut times = BTreeMap::new();
    times.extend(records.map(|it| (format!("{} {:?}", it.topic(), it.key()), it.timestamp().to_millis())));
    times
}

/// The number of records in a topic, without the identities of a store, and that of the wanted flow.
fn length(cluster: &dyn Servers, topic: &str) -> usize {
    let records = admin::committed_messages(cluster, topic);
    let is_identity = |key: &[u8]| key.ends_with(b"-identity") || key.ends_with(b"-wanted1");
    records.iter().filter(|record| !record.key().is_some_and(is_identity)).count()
}

pub(crate) fn derived_results_equal_a_batch_computation_on_the_embedded_cluster() {
    edit_and_roll_back(&versions(), &cluster());
}

pub(crate) fn derived_results_equal_a_batch_computation_on_apache_kafka() {
    edit_and_roll_back(&versions(), &Kafka::shared_exclusively(SharedCluster::Single));
}

/// Each version has a state directory, so the rollback finds the snapshots from before the edit.
fn edit_and_roll_back(versions: &[Version; 2], cluster: &dyn Servers) {
    let mut input = Input::default();
    let mut rng = Rng::with_seed(7);
    let mut fleets = versions.each_ref().map(|version| Fleet::start_program(&version.program("depot"), 0, cluster));
    versions[0].apply(cluster);
    input.process(cluster, (&mut fleets[0], 0), &mut rng);
    let plan = versions[1].plan(cluster);
    assert!(plan.contains("stage `digits`: derive") && !plan.contains("starts empty"), "{plan}");
    versions[1].apply(cluster);
    for number in [1, 0] {
        let version = &versions[number];
        (0..3).for_each(|partition| admin::truncate(cluster, "depot-sales", partition, Offset::End));
        let mut early = Service::start_program(&version.program("depot"), cluster, &SHORT_SESSION);
        assert!(early.wait_exit() == 1 && early.final_output().contains("has to be migrated"), "{}", early.output());

        let results = input.results(number);
        let after = |(topic, new): &(&str, Rows)| length(cluster, topic) + differences(&rows(cluster, topic), new);
        let lengths: Vec<usize> = results.iter().map(after).collect();
        let bases = BASES.map(|changelog| length(cluster, changelog));
        let (code, output) = version.try_admin(cluster, "depot", &["migrate"]);
        let counts = ["2 changed, 1 added, 0 deleted", "2 changed, 0 added, 1 deleted"][number];
        assert!(code == 3 && output.contains(&format!("`depot-groups`: {counts}")), "{output}");
        let times = timestamps(cluster);
        for option in ["--dry-run", "--yes"] {
            let output = version.admin(cluster, "depot", &["migrate", option]);
            assert!(output.contains(counts) && output.contains("setting `shelves` has another value"), "{output}");
            assert!(output.contains("stage `groups`: derive (from the rows of `totals`)"), "{output}");
        }
        for ((topic, expected), records) in results.iter().zip(lengths) {
            poll::until(&format!("`{topic}` has got exactly the differences"), 20, || {
                let actual = rows(cluster, topic);
                let found = (differences(&actual, expected), length(cluster, topic));
                let first = [&actual, expected].map(|rows| rows.iter().take(5).collect::<Vec<_>>());
                if found == (0, records) {
                    Ok(())
                } else {
                    Err(format!("{found:?} instead of (0, {records}): {first:?}"))
                }
            });
        }
        assert!(timestamps(cluster).iter().all(|(key, time)| Some(time) >= times.get(key)), "a row went back in time");
        // Only the flow record is repeated, so that it stays near the end of its partition.
        assert_eq!(BASES.map(|changelog| length(cluster, changelog)), bases.map(|length| length + 1));
        let plan = version.plan(cluster);
        assert!(!plan.contains("will not start") && !plan.contains("migrat"), "{plan}");
        input.process(cluster, (&mut fleets[number], number), &mut rng);
    }
}

pub(crate) fn nothing_is_derived_from_a_failing_row_or_an_incomplete_changelog() {
    let [old, _] = versions();
    let cluster = cluster();
    let mut input = Input::default();
    let mut rng = Rng::with_seed(7);
    let expect_refusal = |shelves: &str, reason: &str| {
        let variables = [SHORT_SESSION[0], SHORT_SESSION[1], ("TOPOLOGY_SETTING_SHELVES", shelves)];
        let mut command = Command::new(old.program("depot"));
        let mut migration = Service::start_command(command.args(["admin", "migrate"]), &cluster, &variables);
        assert!(migration.wait_exit() == 3 && migration.final_output().contains(reason), "{}", migration.output());
    };
    old.apply(&cluster);
    let mut fleet = Fleet::start_program(&old.program("depot"), 0, &cluster);
    input.process(&cluster, (&mut fleet, 0), &mut rng);
    expect_refusal("0", "cannot process a row of `depot-depot-stock-changelog`");
    input.process(&cluster, (&mut fleet, 0), &mut rng);

    admin::configure(&cluster, BASES[1], ("cleanup.policy", "delete"));
    admin::truncate(&cluster, BASES[1], 1, Offset::Offset(500));
    expect_refusal("9", "a changelog has lost records");
}
