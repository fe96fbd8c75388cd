//! Kills services and brokers at random under load, and then accounts for every record.
//!
//! `TOPOLOGY_TEST_KILLS` sets the number of kills on each cluster, and `TOPOLOGY_TEST_SEED` changes their order:
//! `TOPOLOGY_TEST_KILLS=200 cargo test --package topology-tests --test services -- kills_lose`

use std::collections::BTreeMap;
use std::fmt;
use std::thread;
use std::time::{Duration, Instant};

use fastrand::Rng;
use topology_tests::{binary, poll};

use crate::admin::{self, Servers};
use crate::clusters::{self, Embedded, Killable};
use crate::exactly_once::assert_exactly_once;
use crate::fleet::Fleet;
use crate::load::Load;

/// The roles that consume `orders`, with their groups. The first and the last are exactly-once. The last two have retry
/// topics and a dead-letter topic.
const SERVICES: [(&str, &str); 3] = [("copier once", "copiers"), ("fragile", "fragile"), ("billing once", "billing")];
/// The groups that have retry topics and a dead-letter topic.
const FRAGILE: &str = "fragile";
const BILLING: &str = "billing";

pub(crate) fn kills_lose_and_duplicate_nothing_on_the_embedded_cluster() {
    kill_loop("the embedded cluster", Embedded::start(), 10);
}

pub(crate) fn kills_lose_and_duplicate_nothing_on_apache_kafka() {
    kill_loop("Apache Kafka", clusters::apache(), 5);
}

/// Kills at least `kills` processes under load. Asserts that no record is lost, and that exactly-once services
/// duplicate no output, including dead letters.
fn kill_loop(name: &str, cluster: impl Killable, kills: usize) {
    let (kills, seed) = (number("TOPOLOGY_TEST_KILLS", kills), number("TOPOLOGY_TEST_SEED", 11));
    admin::create_all(&cluster, &["orders", "copies", "invoices"], 6, &[]);
    for group in [FRAGILE, BILLING] {
        admin::create(&cluster, &retry(group), 3, &[]);
        admin::create(&cluster, &format!("{}-1s", retry(group)), 3, &[]);
        admin::create(&cluster, &dead_letters(group), 1, &[]);
    }
    let start_time = Instant::now();
    let load = Load::start(&cluster, "orders", order);
    let mut system = System::start(cluster);
    let mut random = Rng::with_seed(seed as u64);
    let mut rounds = 1..;
    while system.disruptions.services + system.disruptions.brokers < kills
        && let Some(round) = rounds.next()
    {
        system.wait_for_progress();
        // The pause randomizes the moment of the kill.
        thread::sleep(Duration::from_millis(random.u64(..300)));
        system.disrupt(round, &mut random);
        if round % 4 == 0 {
            system.replay();
        }
    }
    let disruptions = system.disruptions;
    let summary = system.audit(&load.stop());
    println!("{name}, seed {seed}, {disruptions}, {} s: {summary}", start_time.elapsed().as_secs());
}

/// The numbers of kills and other disruptions so far.
#[derive(Clone, Copy, Default)]
struct Disruptions {
    services: usize,
    brokers: usize,
    /// Freezes and graceful restarts of services.
    others: usize,
    /// How often a service exited by itself.
    crashes: usize,
}

impl fmt::Display for Disruptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { services, brokers, others, crashes } = self;
        write!(f, "{services} kills of services and {brokers} of brokers, {others} freezes and restarts, ")?;
        write!(f, "{crashes} crashes")
    }
}

/// At-least-once and exactly-once services that consume the same topic, and their cluster.
struct System<C> {
    cluster: C,
    fleets: [Fleet; 3],
    disruptions: Disruptions,
}

impl<C: Killable> System<C> {
    fn start(cluster: C) -> Self {
        let fleets = SERVICES.map(|(role, _)| Fleet::start(role, 2, &cluster));
        Self { cluster, fleets, disruptions: Disruptions::default() }
    }

    /// Polls the cluster until `probe` succeeds, and restarts the services that exit meanwhile.
    fn wait<T>(&mut self, what: &str, probe: impl Fn(&C) -> Result<T, String>) -> T {
        poll::until(what, 120, || {
            self.disruptions.crashes += self.fleets.iter_mut().map(Fleet::supervise).sum::<usize>();
            let output_tails = || self.fleets.iter().map(Fleet::output_tails).collect::<String>();
            probe(&self.cluster).map_err(|error| format!("{error}\n{}", output_tails()))
        })
    }

    /// Waits until the committed offsets of every group have advanced.
    fn wait_for_progress(&mut self) {
        let committed =
            |cluster: &C, group| admin::group_progress(cluster, group, "orders").map(|progress| progress.committed);
        let before = SERVICES.map(|(_, group)| self.wait("the cluster responds", |cluster| committed(cluster, group)));
        for ((_, group), before) in SERVICES.into_iter().zip(before) {
            self.wait(&format!("`{group}` makes progress"), |cluster| match committed(cluster, group)? {
                now if now > before => Ok(()),
                now => Err(format!("its committed offsets add up to {now}")),
            });
        }
    }

    /// Kills brokers in one round of five. Otherwise kills, or sometimes freezes or restarts, one instance per service.
    fn disrupt(&mut self, round: usize, random: &mut Rng) {
        if round % 5 == 2 {
            self.cluster.kill(random.usize(..3));
            self.disruptions.brokers += 1;
            return;
        }
        for fleet in &mut self.fleets {
            let (instance, action) = (random.usize(..fleet.count()), random.usize(..10));
            match action {
                0..8 => fleet.kill(instance),
                8 => fleet.restart(instance),
                _ => fleet.freeze(instance),
            }
            *if action < 8 { &mut self.disruptions.services } else { &mut self.disruptions.others } += 1;
        }
    }

    /// Replays the dead letters with `topology dlq replay`, as an operator would.
    fn replay(&mut self) {
        let servers = self.cluster.servers();
        let folder = tempfile::tempdir().expect("a temporary directory can be created");
        for group in [FRAGILE, BILLING] {
            self.wait(&format!("the dead letters of `{group}` are replayed"), |_| {
                let arguments = ["dlq", "replay", group, "--bootstrap-servers", &servers];
                let replayed = binary::run(folder.path(), &arguments);
                if replayed.code == 0 { Ok(()) } else { Err(replayed.transcript()) }
            });
        }
    }

    /// Waits until every record has been processed.
    fn settle(&mut self, written: &[String]) {
        // The order matters, because failed records move from each topic to the next.
        let retry_chain = ["orders", "fragile-retry", "fragile-retry-1s"].map(|topic| (FRAGILE, topic));
        for (group, topic) in [("copiers", "orders"), (BILLING, "orders")].into_iter().chain(retry_chain) {
            self.wait(&format!("`{group}` has no lag in `{topic}`"), |cluster| {
                admin::check_caught_up(cluster, group, topic)
            });
        }
        // These retry topics end with transaction markers, so the lag does not show that all records were read.
        self.wait("`billing` has processed its retry topics", |cluster| {
            let lost = Balance::of(cluster, BILLING, written, admin::committed_values(cluster, "invoices")).lost;
            if lost.is_empty() {
                return Ok(());
            }
            // Pause, because reading all topics takes CPU time that the services need to finish.
            thread::sleep(Duration::from_millis(500));
            Err(format!("{} are missing: {:?}", lost.len(), first(&lost)))
        });
    }

    /// Waits until all records are processed, and accounts for each of them. Returns a summary.
    fn audit(mut self, written: &[String]) -> String {
        self.settle(written);
        let dead_lettered =
            [FRAGILE, BILLING].map(|group| admin::committed_values(&self.cluster, &dead_letters(group)));
        self.replay();
        for (group, dead_lettered) in [FRAGILE, BILLING].into_iter().zip(dead_lettered) {
            let lost = Balance::new(admin::committed_values(&self.cluster, &retry(group)), dead_lettered).lost;
            assert!(lost.is_empty(), "{} dead letters of `{group}` were not replayed: {:?}", lost.len(), first(&lost));
        }
        self.settle(written);

        let Self { cluster, fleets: [copiers, handlers, billers], .. } = self;
        copiers.stop();
        let billing_log = billers.stop();
        let billing_log: Vec<&str> = billing_log.lines().filter(|line| !line.starts_with("handled ")).collect();
        let handled = handled(&handlers.stop());
        assert_exactly_once(&cluster, "orders", written);
        assert_exactly_once(&cluster, "copies", written);
        let billed = Balance::of(&cluster, BILLING, written, admin::committed_values(&cluster, "invoices"));
        let handled = Balance::of(&cluster, FRAGILE, written, handled);
        let faults = [("billed", &billed.lost), ("billed once", &billed.duplicated), ("handled", &handled.lost)];
        for (what, faults) in faults {
            let (count, first) = (faults.len(), first(faults));
            assert!(
                faults.is_empty(),
                "{count} were not {what}: {first:?}\nthe log of `billing`:\n{}",
                billing_log.join("\n")
            );
        }
        let count = |topic: String| admin::committed_values(&cluster, &topic).len();
        let [exactly_once, at_least_once] =
            [BILLING, FRAGILE].map(|group| (count(dead_letters(group)), count(retry(group))));
        format!(
            "{} records, none lost; exactly once: no duplicates, including {} dead letters and {} replays; at least once: {} \
             handled again, {} dead letters and {} replays",
            written.len(),
            exactly_once.0,
            exactly_once.1,
            handled.duplicated.len(),
            at_least_once.0,
            at_least_once.1
        )
    }
}

/// The records that have fewer or more outcomes than inputs.
struct Balance {
    lost: Vec<String>,
    duplicated: Vec<String>,
}

impl Balance {
    /// The balance of a group with a dead-letter topic. A record is an input when it is written and whenever it is
    /// replayed. Its outcome is an output record or a dead letter.
    fn of(cluster: &dyn Servers, group: &str, written: &[String], outputs: Vec<String>) -> Self {
        let dead_lettered = admin::committed_values(cluster, &dead_letters(group));
        let replays = admin::committed_values(cluster, &retry(group));
        Self::new(outputs.into_iter().chain(dead_lettered), replays.into_iter().chain(written.iter().cloned()))
    }

    fn new(outcomes: impl IntoIterator<Item = String>, inputs: impl IntoIterator<Item = String>) -> Self {
        let mut counts: BTreeMap<String, i64> = BTreeMap::new();
        outcomes.into_iter().for_each(|value| *counts.entry(value).or_default() += 1);
        inputs.into_iter().for_each(|value| *counts.entry(value).or_default() -= 1);
        let (mut lost, mut duplicated) = (Vec::new(), Vec::new());
        for (value, count) in counts.into_iter().filter(|(_, count)| *count != 0) {
            if count < 0 { &mut lost } else { &mut duplicated }.push(value);
        }
        Self { lost, duplicated }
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
fn handled(log: &str) -> Vec<String> {
    log.lines().filter_map(|line| Some(line.strip_prefix("handled ")?.split_once(" at ")?.0.to_owned())).collect()
}
