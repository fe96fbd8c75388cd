//! Measures the registry on the embedded cluster: startup, memory, lookups, registrations and leader failover.
//!
//! There is no comparison: Confluent's registry is not completely available from Maven Central, and its sizing guide
//! states no throughput. The figures are printed with the machine's load average. If that is above 1 or 2, other
//! processes have distorted the wall times, and the CPU time is the figure to use.
//!
//! Arguments name the jobs to run: `start`, `failover`, `lookups` and `registrations`. Without any, all run.
#![expect(clippy::print_stdout, reason = "a benchmark prints figures")]
#![expect(clippy::cast_precision_loss, reason = "figures are printed with three digits")]

mod connection;
mod load;
mod log;
mod process;
mod failover;

use serde_json::json;

use connection::Connection;
use load::concurrently;
use process::{Cluster, Cores, Registry, load_average};

/// How many schemas are in the log for lookups and registrations.
const LARGE: usize = 100_000;

/// The number of measured startups.
const RUNS: usize = 5;

fn main() {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let is_wanted = |job: &str| args.is_empty() || args.iter().any(|arg| arg == job);
    if is_wanted("start") || is_wanted("failover") {
        let cluster = filled(10_000);
        if is_wanted("start") {
            start(&cluster);
        }
        if is_wanted("failover") {
            failover::measure(&cluster);
        }
    }
    if is_wanted("start") || is_wanted("lookups") || is_wanted("registrations") {
        let cluster = filled(LARGE);
        if is_wanted("start") {
            start(&cluster);
        }
        if is_wanted("lookups") {
            lookups(&cluster);
        }
        if is_wanted("registrations") {
            registrations(&cluster);
        }
    }
}

/// Starts a cluster whose log has `count` schemas.
fn filled(count: usize) -> Cluster {
    let cluster = Cluster::start();
    log::fill(&cluster, count);
    println!("\n{count} schemas of {} bytes in the log (load {})", log::mean_bytes(count), load_average());
    cluster
}

fn start(cluster: &Cluster) {
    // An unmeasured start loads the binary into the page cache. It writes nothing that later starts would not.
    drop(Registry::start(cluster, Cores::All));
    let mut starts: Vec<_> = (0..RUNS)
        .map(|_| {
            let registry = Registry::start(cluster, Cores::All);
            (registry.started.as_secs_f64(), registry.cpu_seconds(), registry.memory())
        })
        .collect();
    starts.sort_by(|one, other| one.0.total_cmp(&other.0));
    let [(fastest, cpu, _), .., (slowest, ..)] = starts[..] else { unreachable!("there are several runs") };
    let (median, _, [resident, peak]) = starts[RUNS / 2];
    println!(
        "  start to ready: {fastest:.3} s, median {median:.3} s, slowest {slowest:.3} s of {RUNS}; \
         {cpu:.2} s of CPU time"
    );
    println!("  memory when ready: {resident:.1} MB, peak {peak:.1} MB");
}

/// Measures `GET /schemas/ids/{id}` across all ids, with the registry on one core and the clients on another.
fn lookups(cluster: &Cluster) {
    let registry = Registry::start(cluster, Cores::One(0));
    process::pin_to(Cores::One(1));
    for connections in [1, 8, 32] {
        let figures = concurrently(&registry, connections, 80_000 / connections, |connection, worker, number| {
            let id = (worker * 7919 + number * 104_729) % LARGE + 1;
            connection.get(&format!("/schemas/ids/{id}"))
        });
        figures.print(&format!("GET /schemas/ids/{{id}}, {connections} connections"));
    }
    process::pin_to(Cores::All);
}

fn registrations(cluster: &Cluster) {
    let registry = Registry::start(cluster, Cores::All);
    // Each client cycles through twenty subjects, so almost every registration has an earlier version to be checked
    // against.
    let new = |worker: usize, number: usize| {
        let field = |position: usize| json!({"name": format!("f{position}"), "type": "string", "default": ""});
        let fields: Vec<_> = (0..=number / 20).map(field).collect();
        let name = format!("Growing{worker}x{}", number % 20);
        let schema = json!({"type": "record", "name": name, "fields": fields}).to_string();
        let path = format!("/subjects/growing-{worker}-{}/versions", number % 20);
        (path, json!({"schema": schema}).to_string())
    };
    let register = move |connection: &mut Connection, worker: usize, number: usize| {
        let (path, body) = new(worker, number);
        connection.post(&path, &body)
    };
    concurrently(&registry, 1, 400, move |connection, _, number| register(connection, 1_000, number))
        .print("register new (BACKWARD), 1 connection");
    for (connections, first) in [(8, 0), (32, 100), (64, 200)] {
        concurrently(&registry, connections, 12_800 / connections, move |connection, worker, number| {
            register(connection, first + worker, number)
        })
        .print(&format!("register new (BACKWARD), {connections} connections"));
    }
    concurrently(&registry, 32, 1_000, move |connection, worker, number| {
        register(connection, 100 + worker, number % 200)
    })
    .print("register existing, 32 connections");
}
