//! Compares the Nexmark queries of `examples/nexmark` with Flink SQL. Both run exactly-once on the same topics of one
//! Apache Kafka broker.
//!
//! Arguments name the queries to run; without any, all run. `NEXMARK_EVENTS` sets the number of events. A query counts
//! only if both sides have the same final results. `--disk` runs the queries that have the most state, with `store:
//! disk` and with Flink on `RocksDB`.
//!
//! * `events`: generates the input. `results`: reduces the output to a comparable digest.
//! * `service`, `flink`: the two sides.
#![expect(clippy::print_stdout, reason = "a benchmark prints figures")]

mod events;
mod flink;
mod results;
mod service;

use topology_bench::meter::Cost;
use topology_bench::node::Node;

use flink::Flink;
use results::Outcome;
use service::Project;

const DEFAULT_EVENTS: u32 = 1_000_000;
const ROUNDS: usize = 3;

const DISK: &str = "--disk";
/// The queries with the most state of each kind: sessions, distinct counts, a table, top N and a join.
const ON_DISK: [&str; 5] = ["q11", "q16", "q18", "q19", "q20"];

#[derive(Clone, Copy, PartialEq, Eq)]
enum StateStorage {
    Memory,
    Disk,
}

/// A query, its input topics, and which of its output records are final results.
#[derive(Clone, Copy)]
struct Query {
    name: &'static str,
    inputs: &'static [&'static str],
    outcome: Outcome,
}

const BIDS: &[&str] = &["bids"];
const WITH_AUCTIONS: &[&str] = &["auctions", "bids"];
const SELLERS: &[&str] = &["auctions", "persons"];

const fn query(name: &'static str, inputs: &'static [&'static str], outcome: Outcome) -> Query {
    Query { name, inputs, outcome }
}

const WITHOUT_WINDOWS: [Query; 12] = [
    query("q0", BIDS, Outcome::Records),
    query("q1", BIDS, Outcome::Records),
    query("q2", BIDS, Outcome::Records),
    query("q3", SELLERS, Outcome::Records),
    query("q4", WITH_AUCTIONS, Outcome::Rows),
    query("q6", WITH_AUCTIONS, Outcome::Rows),
    query("q9", WITH_AUCTIONS, Outcome::Rows),
    query("q15", BIDS, Outcome::Rows),
    query("q16", BIDS, Outcome::Rows),
    query("q18", BIDS, Outcome::Rows),
    query("q19", BIDS, Outcome::Rankings),
    query("q20", WITH_AUCTIONS, Outcome::Records),
];

/// These run last, because the events that close their windows would change the results of the others.
const WITH_WINDOWS: [Query; 5] = [
    query("q5", BIDS, Outcome::Rows),
    query("q7", BIDS, Outcome::Rows),
    query("q8", SELLERS, Outcome::Records),
    query("q11", BIDS, Outcome::Records),
    query("q17", BIDS, Outcome::Rows),
];

fn main() {
    let (flags, mut args): (Vec<String>, Vec<String>) = std::env::args().skip(1).partition(|arg| arg == DISK);
    let storage = if flags.is_empty() { StateStorage::Memory } else { StateStorage::Disk };
    if storage == StateStorage::Disk && args.is_empty() {
        args = ON_DISK.map(str::to_owned).into();
    }
    let is_wanted = |query: &&Query| args.is_empty() || args.iter().any(|arg| arg == query.name);
    let count = std::env::var("NEXMARK_EVENTS")
        .map_or(DEFAULT_EVENTS, |count| count.parse().expect("NEXMARK_EVENTS is a number"));
    let wanted: Vec<&str> =
        WITHOUT_WINDOWS.iter().chain(&WITH_WINDOWS).filter(is_wanted).map(|query| query.name).collect();
    Project::build(&wanted, storage);
    let node = Node::start();
    let project = Project::apply(&node);
    events::write(&node, &project, count);
    println!("{count} events; thousands per CPU second, median (range) of {ROUNDS} runs");
    println!("      {:>22} {:>6} {:>22} {:>6} | CPU x  memory x  results", "topology", "MB", "Flink", "MB");
    let mut ratios: Vec<f64> = WITHOUT_WINDOWS
        .iter()
        .filter(is_wanted)
        .filter_map(|query| run(&node, &project, *query, (count, storage)))
        .collect();
    events::close_windows(&node, &project);
    ratios.extend(
        WITH_WINDOWS.iter().filter(is_wanted).filter_map(|query| run(&node, &project, *query, (count, storage))),
    );
    let queries = f64::from(u32::try_from(ratios.len()).expect("there are few queries"));
    let mean = (ratios.iter().map(|ratio| ratio.ln()).sum::<f64>() / queries).exp();
    println!(
        "geometric mean of {queries} queries {mean:.1} x, worst {:.1} x",
        ratios.into_iter().fold(f64::INFINITY, f64::min)
    );
}

/// Runs a query on both sides and prints its row. Returns the ratio of Flink's CPU time to ours, or `None` if the
/// results differ.
fn run(node: &Node, project: &Project, query: Query, (events, storage): (u32, StateStorage)) -> Option<f64> {
    let mut flink = Flink::start(node, query, (events, storage));
    let (mut ours, mut theirs, mut results) = (Vec::new(), Vec::new(), 0);
    for round in 0..ROUNDS {
        ours.push(project.run(node, query, storage));
        theirs.push(flink.run(round));
        if round == 0 {
            let [own, peer] = [results::of_service(node, query), flink.results(node)];
            if own != peer || own.count == 0 {
                println!(
                    "{:<5} does not count, because the results differ: {own:?}, and in Flink {peer:?}",
                    query.name
                );
                return None;
            }
            results = own.count;
        }
    }
    let [ours, theirs] = [ours, theirs].map(|costs| Summary::of(&costs, events));
    let (cpu, memory) = (ours.rates[1] / theirs.rates[1], theirs.megabytes / ours.megabytes);
    println!("{:<5} {ours} {theirs} | {cpu:>5.1} {memory:>9.1} {results:>8}", query.name);
    Some(cpu)
}

/// The statistics of one side over all rounds.
struct Summary {
    /// The lowest, the median and the highest number of events per CPU second, in thousands.
    rates: [f64; 3],
    /// The median peak memory.
    megabytes: f64,
}

impl Summary {
    fn of(costs: &[Cost], events: u32) -> Self {
        let sorted = |figure: &dyn Fn(&Cost) -> f64| {
            let mut figures: Vec<f64> = costs.iter().map(figure).collect();
            figures.sort_by(f64::total_cmp);
            [0, costs.len() / 2, costs.len() - 1].map(|index| figures[index])
        };
        let rates = sorted(&|cost| f64::from(events) / cost.cpu_seconds / 1e3);
        Self { rates, megabytes: sorted(&|cost| cost.peak_megabytes)[1] }
    }
}

impl std::fmt::Display for Summary {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let [lowest, median, highest] = self.rates;
        write!(f, "{:>22} {:>6.0}", format!("{median:.0} ({lowest:.0}-{highest:.0})"), self.megabytes)
    }
}
