//! Compares the Nexmark queries of `examples/nexmark` with Flink SQL. Both run exactly-once on the same topics of one
//! Apache Kafka broker.
//!
//! Arguments name the queries to run; without any, all run. A query counts only if both sides have the same final
//! results. `CONTRIBUTING.md` lists the options and variables.
//!
//! * `events`: generates the input. `results`: reduces the output to a comparable digest.
//! * `service`: our side. `progress` decides when it has finished.
//! * `flink`: the other side. `sql` has its statements and options, and `stored` keeps its measurements.
//! * `engine`: our side without Kafka.
//! * `usage`: what a run costs. `report` prints and compares it.

mod engine;
mod events;
mod flink;
mod progress;
mod report;
mod results;
mod service;
mod sql;
mod stored;
mod usage;

use std::env;
use std::path::PathBuf;
use std::process::ExitCode;

use topology_bench::generated;
use topology_bench::node::Node;

use flink::Flink;
use report::Report;
use results::Outcome;
use service::Project;

const DEFAULT_EVENTS: u32 = 5_000_000;
/// Callgrind takes about 50 times as long for each event.
const ENGINE_EVENTS: u32 = 500_000;
const DEFAULT_ROUNDS: u32 = 3;

/// The queries with the most state of each kind: sessions, distinct counts, a table, top N and a join.
const ON_DISK: [&str; 5] = ["q11", "q16", "q18", "q19", "q20"];

/// The queries that `sql.yaml` lacks.
const WITHOUT_SQL: [&str; 2] = ["q6", "q8"];

/// The options and variables of a run.
struct Settings {
    queries: Vec<String>,
    events: u32,
    rounds: u32,
    storage: StateStorage,
    sides: Sides,
    /// The directory for a profile of each service.
    profiles: Option<PathBuf>,
    /// Options of the form `key=value`, separated by commas, that override those in `sql`.
    flink_options: String,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum StateStorage {
    Memory,
    Disk,
}

/// Which sides run.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Sides {
    Both,
    /// Flink runs only the queries that have no stored measurement.
    Reuse,
    /// Flink does not run. Its stored measurements are compared.
    Alone,
    /// Only Flink runs, to store its measurements.
    Flink,
    /// The queries in SQL run beside the flows, and Flink does not run.
    Sql,
    /// Only our engine runs, without Kafka.
    Engine,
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

fn main() -> ExitCode {
    let settings = Settings::read();
    let is_sql = settings.sides == Sides::Sql;
    let is_wanted = |query: &Query| {
        let is_named = settings.queries.is_empty() || settings.queries.iter().any(|name| name == query.name);
        is_named && !(is_sql && WITHOUT_SQL.contains(&query.name))
    };
    let in_sql = |query: &Query| Query { name: format!("sql-{}", query.name).leak(), ..*query };
    let [plain, windowed]: [Vec<Query>; 2] =
        [&WITHOUT_WINDOWS[..], &WITH_WINDOWS].map(|queries| queries.iter().copied().filter(is_wanted).collect());
    if settings.sides == Sides::Engine {
        engine::run(&[plain, windowed].concat(), &settings);
        return ExitCode::SUCCESS;
    }
    let runs_services = settings.sides != Sides::Flink;
    let queries = || plain.iter().chain(&windowed).filter(|_| runs_services);
    let services = queries().copied().chain(queries().filter(|_| is_sql).map(in_sql));
    let services: Vec<&str> = services.map(|query| query.name).collect();
    Project::generate(settings.storage);
    if runs_services {
        generated::build(&service::folder(), &services);
    }
    let node = Node::start();
    let project = Project::apply(&node);
    events::write(&node, &project, settings.events);

    let (mut report, mut flink) = (Report::begin(&settings), None);
    let mut run = |query: Query| {
        let ours = runs_services.then(|| project.measure(&node, query, &settings));
        if is_sql {
            return report.add(query.name, Some(&project.measure(&node, in_sql(&query), &settings)), ours.as_ref());
        }
        let file = stored::path(query, &settings);
        let mut theirs = matches!(settings.sides, Sides::Reuse | Sides::Alone).then(|| stored::read(&file)).flatten();
        if theirs.is_none() && settings.sides != Sides::Alone {
            let flink = flink.get_or_insert_with(|| Flink::start(&node, &settings));
            stored::write(&file, theirs.insert(flink.measure(query)));
        }
        report.add(query.name, ours.as_ref(), theirs.as_ref());
    };
    plain.into_iter().for_each(&mut run);
    events::close_windows(&node, &project);
    windowed.into_iter().for_each(run);
    report.finish()
}

impl Settings {
    fn read() -> Self {
        let (mut queries, mut storage, mut sides) = (Vec::new(), StateStorage::Memory, Sides::Both);
        for arg in env::args().skip(1) {
            match arg.as_str() {
                "--disk" => storage = StateStorage::Disk,
                "--reuse" => sides = Sides::Reuse,
                "--alone" => sides = Sides::Alone,
                "--flink" => sides = Sides::Flink,
                "--sql" => sides = Sides::Sql,
                "--engine" => sides = Sides::Engine,
                name if WITHOUT_WINDOWS.iter().chain(&WITH_WINDOWS).any(|query| query.name == name) => {
                    queries.push(arg);
                }
                _ => panic!("`{arg}` is neither a query nor an option"),
            }
        }
        if storage == StateStorage::Disk {
            assert!(sides != Sides::Engine, "`--engine` keeps all state in memory, so it cannot be used with `--disk`");
            assert!(queries.iter().all(|name| ON_DISK.contains(&name.as_str())), "`--disk` takes only {ON_DISK:?}");
            if queries.is_empty() {
                queries = ON_DISK.map(str::to_owned).into();
            }
        }
        let number = |name: &str, default: u32| {
            let number = env::var(name).map_or(Some(default), |text| text.parse().ok());
            number.filter(|number| *number > 0).unwrap_or_else(|| panic!("{name} must be a positive number"))
        };
        Self {
            queries,
            events: number("NEXMARK_EVENTS", if sides == Sides::Engine { ENGINE_EVENTS } else { DEFAULT_EVENTS }),
            rounds: number("NEXMARK_ROUNDS", DEFAULT_ROUNDS),
            storage,
            sides,
            profiles: env::var_os("NEXMARK_PROFILES").map(PathBuf::from),
            flink_options: env::var("NEXMARK_FLINK_OPTIONS").unwrap_or_default(),
        }
    }
}
