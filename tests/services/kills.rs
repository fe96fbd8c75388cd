//! Kills services and brokers at random under load, and then accounts for every record.
//!
//! `TOPOLOGY_TEST_KILLS` sets the number of kills on each cluster, and `TOPOLOGY_TEST_SEED` changes their order:
//! `TOPOLOGY_TEST_KILLS=200 cargo test --package topology-tests --test services -- kills_lose`
#![expect(clippy::print_stdout, reason = "a long run is made for its figures")]

use std::collections::BTreeMap;
use std::fmt;
use std::thread;
use std::time::{Duration, Instant};

use fastrand::Rng;
use topology_tests::{binary, poll};

use crate::admin::{self, Servers};
use crate::clusters::{self, Embedded, Mortal};
use crate::exactly_once::each_is_there_once;
use crate::fleet::Fleet;
use crate::load::Load;

/// The roles that consume `orders`, with their groups. The first and the last are exactly-once. The last two have retry
/// topics and a dead-letter topic.
const SERVICES: [(&str, &str); 3] = [("copier once", "copiers"), ("fragile", "fragile"), ("billing once", "billing")];
/// The groups that have retry topics and a dead-letter topic.
const FRAGILE: &str = "fragile";
const BILLING: &str = "billing";

pub(crate) fn kills_lose_and_double_nothing_on_the_embedded_cluster() {
    survive("the embedded cluster", Embedded::start(), 10);
}

pub(crate) fn kills_lose_and_double_nothing_on_apache_kafka() {
    survive("Apache Kafka", clusters::apache(), 5);
}

/// Kills at least `kills` processes under load. Asserts that no record is lost, and that exactly-once services
/// duplicate no output, including dead letters.
fn survive(name: &str, cluster: impl Mortal, kills: usize) {
    let (kills, seed) = (number("TOPOLOGY_TEST_KILLS", kills), number("TOPOLOGY_TEST_SEED", 11));
    for topic in ["orders", "copies", "invoices"] {
        admin::create(&cluster, topic, 6, &[]);
    }
    for group in [FRAGILE, BILLING] {
        admin::create(&cluster, &retry(group), 3, &[]);
        admin::create(&cluster, &format!("{}-1s", retry(group)), 3, &[]);
        admin::create(&cluster, &dead_letters(group), 1, &[]);
    }
    let began = Instant::now();
    let load = Load::begin(&cluster, "orders", order);
    let mut system = System::start(cluster);
    let mut random = Rng::with_seed(seed as u64);
    let mut events = 1..;
    while system.seen.services + system.seen.brokers < kills
        && let Some(event) = events.next()
    {
        system.goes_on();
        // The pause randomizes the moment of the kill.
        thread::sleep(Duration::from_millis(random.u64(..300)));
        system.disturb(event, &mut random);
        if event % 4 == 0 {
            system.replay();
        }
    }
    let seen = system.seen;
    let fate = system.end(&load.end());
    println!("{name}, seed {seed}, {seen}, {} s: {fate}", began.elapsed().as_secs());
}

/// The numbers of kills and other disruptions so far.
#[derive(Clone, Copy, Default)]
struct Seen {
    services: usize,
    brokers: usize,
    /// Freezes and graceful restarts of services.
    others: usize,
    /// How often a service exited by itself.
    gave_up: usize,
}

impl fmt::Display for Seen {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { services, brokers, others, gave_up } = self;
        write!(f, "{services} kills of services and {brokers} of brokers, {others} freezes and restarts, ")?;
        write!(f, "{gave_up} services ended by themselves")
    }
}

/// At-least-once and exactly-once services that consume the same topic, and their cluster.
struct System<C> {
    cluster: C,
    fleets: [Fleet; 3],
    seen: Seen,
}

impl<C: Mortal> System<C> {
    fn start(cluster: C) -> Self {
        let fleets = SERVICES.map(|(role, _)| Fleet::start(role, 2, &cluster));
        Self { cluster, fleets, seen: Seen::default() }
    }

    /// Polls the cluster until `probe` succeeds, and restarts the services that exit meanwhile.
    fn wait<T>(&mut self, what: &str, look: impl Fn(&C) -> Result<T, String>) -> T {
        poll::until(what, 120, || {
            self.seen.gave_up += self.fleets.iter_mut().map(Fleet::supervise).sum::<usize>();
            let last_words = || self.fleets.iter().map(Fleet::last_words).collect::<String>();
            look(&self.cluster).map_err(|seen| format!("{seen}\n{}", last_words()))
        })
    }

    /// Waits until the committed offsets of every group have advanced.
    fn goes_on(&mut self) {
        let position = |cluster: &C, group| admin::standing(cluster, group, "orders").map(|standing| standing.position);
        let before = SERVICES.map(|(_, group)| self.wait("the cluster answers", |cluster| position(cluster, group)));
        for ((_, group), before) in SERVICES.into_iter().zip(before) {
            self.wait(&format!("`{group}` goes on"), |cluster| match position(cluster, group)? {
                now if now > before => Ok(()),
                now => Err(format!("it is at {now}")),
            });
        }
    }

    /// Kills brokers in one round of five. In the other rounds, kills one instance of each service, or occasionally
    /// freezes or restarts it.
    fn disturb(&mut self, event: usize, random: &mut Rng) {
        if event % 5 == 2 {
            self.cluster.kill(random.usize(..3));
            self.seen.brokers += 1;
            return;
        }
        for fleet in &mut self.fleets {
            let (instance, way) = (random.usize(..fleet.count()), random.usize(..10));
            match way {
                0..8 => fleet.kill(instance),
                8 => fleet.restart(instance),
                _ => fleet.freeze(instance),
            }
            *if way < 8 { &mut self.seen.services } else { &mut self.seen.others } += 1;
        }
    }

    /// Replays the dead letters with `topology dlq replay`, as an operator would.
    fn replay(&mut self) {
        let servers = self.cluster.servers();
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        for group in [FRAGILE, BILLING] {
            self.wait(&format!("the dead letters of `{group}` are sent back"), |_| {
                let words = ["dlq", "replay", group, "--bootstrap-servers", &servers];
                let replayed = binary::run(folder.path(), &words);
                if replayed.code == 0 { Ok(()) } else { Err(replayed.transcript()) }
            });
        }
    }

    /// Waits until every record has been processed.
    fn settle(&mut self, written: &[String]) {
        // The order matters, because failed records move from each topic to the next.
        let set_aside = ["orders", "fragile-retry", "fragile-retry-1s"].map(|topic| (FRAGILE, topic));
        for (group, topic) in [("copiers", "orders"), (BILLING, "orders")].into_iter().chain(set_aside) {
            self.wait(&format!("`{group}` is done with `{topic}`"), |cluster| admin::is_done(cluster, group, topic));
        }
        // Transaction markers follow the records in these retry topics, so the lag does not show that all records were
        // read.
        self.wait("`billing` is done with what it has set aside", |cluster| {
            let lost = Balance::of(cluster, BILLING, written, admin::committed_records(cluster, "invoices")).lost;
            if lost.is_empty() {
                return Ok(());
            }
            // Pause, because reading all topics takes CPU time that the services need to finish.
            thread::sleep(Duration::from_millis(500));
            Err(format!("{} are missing: {:?}", lost.len(), first(&lost)))
        });
    }

    /// Waits until all records are processed, and accounts for each of them. Returns a summary.
    fn end(mut self, written: &[String]) -> String {
        self.settle(written);
        let letters = [FRAGILE, BILLING].map(|group| admin::committed_records(&self.cluster, &dead_letters(group)));
        self.replay();
        for (group, letters) in [FRAGILE, BILLING].into_iter().zip(letters) {
            let lost = Balance::new(admin::committed_records(&self.cluster, &retry(group)), letters).lost;
            assert!(lost.is_empty(), "{} letters of `{group}` were not sent back: {:?}", lost.len(), first(&lost));
        }
        self.settle(written);

        let Self { cluster, fleets: [copiers, handlers, billers], .. } = self;
        copiers.end();
        billers.end();
        let handled = handled(&handlers.end());
        each_is_there_once(&cluster, "orders", written);
        each_is_there_once(&cluster, "copies", written);
        let billed = Balance::of(&cluster, BILLING, written, admin::committed_records(&cluster, "invoices"));
        let handled = Balance::of(&cluster, FRAGILE, written, handled);
        let faults = [("billed", &billed.lost), ("billed once", &billed.doubled), ("handled", &handled.lost)];
        for (what, faults) in faults {
            assert!(faults.is_empty(), "{} were not {what}: {:?}", faults.len(), first(faults));
        }
        let count = |topic: String| admin::committed_records(&cluster, &topic).len();
        let [once, least] = [BILLING, FRAGILE].map(|group| (count(dead_letters(group)), count(retry(group))));
        format!(
            "{} records, none lost; exactly once: none doubled, nor of {} dead letters and {} replays; at least once: {} \
             handled again, {} dead letters and {} replays",
            written.len(),
            once.0,
            once.1,
            handled.doubled.len(),
            least.0,
            least.1
        )
    }
}

/// The records that have fewer or more outcomes than inputs.
struct Balance {
    lost: Vec<String>,
    doubled: Vec<String>,
}

impl Balance {
    /// The balance of a group with a dead-letter topic. A record is an input when it is written and whenever it is
    /// replayed. Its outcome is an output record or a dead letter.
    fn of(cluster: &dyn Servers, group: &str, written: &[String], outputs: Vec<String>) -> Self {
        let letters = admin::committed_records(cluster, &dead_letters(group));
        let replays = admin::committed_records(cluster, &retry(group));
        Self::new(outputs.into_iter().chain(letters), replays.into_iter().chain(written.iter().cloned()))
    }

    fn new(ends: impl IntoIterator<Item = String>, beginnings: impl IntoIterator<Item = String>) -> Self {
        let mut counts: BTreeMap<String, i64> = BTreeMap::new();
        ends.into_iter().for_each(|value| *counts.entry(value).or_default() += 1);
        beginnings.into_iter().for_each(|value| *counts.entry(value).or_default() -= 1);
        let (mut lost, mut doubled) = (Vec::new(), Vec::new());
        for (value, count) in counts.into_iter().filter(|(_, count)| *count != 0) {
            if count < 0 { &mut lost } else { &mut doubled }.push(value);
        }
        Self { lost, doubled }
    }
}

fn first(values: &[String]) -> &[String] {
    &values[..values.len().min(5)]
}

fn dead_letters(group: &str) -> String {
    format!("{group}-dead-letters")
}

/// The topic to which the dead letters of a group are replayed.
fn retry(group: &str) -> String {
    format!("{group}-retry")
}

pub(crate) fn number(variable: &str, default: usize) -> usize {
    std::env::var(variable).map_or(default, |text| text.parse().expect("the variable is a number"))
}

/// The value of an order. Most orders always succeed, and some fail at random.
fn order(number: usize) -> String {
    match number % 100 {
        10 | 20 | 30 | 40 | 50 => format!("shaky {number}"),
        60 => format!("moody {number}"),
        _ => format!("order {number}"),
    }
}

/// The values that handlers have printed as handled.
fn handled(said: &str) -> Vec<String> {
    said.lines().filter_map(|line| Some(line.strip_prefix("handled ")?.split_once(" at ")?.0.to_owned())).collect()
}
