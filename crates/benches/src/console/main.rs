//! Measures the console on a large cluster: 10,000 topics, with a day of history for 1,000 consumer groups and 1,000
//! active topics.
//!
//! The driver runs the release binary on a generated manifest, and writes the history files that an earlier console
//! would have saved. There is no comparison, because neither Kafbat UI nor AKHQ is on Maven Central.
//!
//! The argument `kafka` uses Apache Kafka instead of the embedded cluster. `memory` skips the CPU measurement and the
//! browser.
#![expect(clippy::print_stdout, reason = "a benchmark prints figures")]

mod console;
mod graph;
mod groups;

use std::thread::sleep;
use std::time::{Duration, Instant};

use console::Console;
use rdkafka::producer::BaseProducer;
use topology_bench::cluster::ClusterUnderTest;
use topology_bench::meter::{cpu_seconds, peak_megabytes, resident_megabytes};

/// The number of requests for each page.
const RUNS: usize = 21;

/// How long a live page stays open while its cost is measured.
const OBSERVATION_TIME: Duration = Duration::from_mins(1);

/// The refresh interval of such a page.
const REFRESH_INTERVAL: Duration = Duration::from_secs(3);

fn main() {
    let on_kafka = std::env::args().any(|argument| argument == "kafka");
    let is_complete = !std::env::args().any(|argument| argument == "memory");
    let (cluster, _) = if on_kafka { ClusterUnderTest::kafka() } else { ClusterUnderTest::embedded() };
    groups::fill(&cluster);
    println!("\n{} topics and {} groups on {}", groups::TOPICS, groups::GROUPS, cluster.name);
    let idle = is_complete.then(|| broker_cpu_share(&cluster, || sleep(OBSERVATION_TIME / 2)));
    let console = Console::start(&cluster);
    let (_, bytes) = console.get("/");
    println!("  start to first page: {:.2} s", console.started.elapsed().as_secs_f64());
    if let Some(idle) = idle {
        measure_polling(&cluster, &console, idle);
    }
    // Records are written only now, so that the brokers' CPU time above is that of the polling alone.
    let (producer, started): (BaseProducer, _) =
        (cluster.client().create().expect("a client can be created"), Instant::now());
    while started.elapsed() < OBSERVATION_TIME {
        groups::produce_to_active_topics(&producer);
        console.get("/");
        sleep(REFRESH_INTERVAL);
    }
    let assets: usize = console::ASSETS.iter().map(|path| console.get(path).1).sum();
    println!("  first page: {} kB, and {} kB of assets", bytes / 1000, assets / 1000);
    for (name, paths) in [
        ("first page with its assets", &[&["/"], &console::ASSETS[..]].concat()[..]),
        ("topics", &["/topics"]),
        ("topics, searched", &["/topics?search=999"]),
        ("a day of charts", &["/?range=24h"]),
        ("graph", &["/graph"]),
        ("groups", &["/groups"]),
        ("metrics", &["/metrics"]),
        ("everything as JSON", &["/api/system"]),
    ] {
        let (milliseconds, bytes) = median(&console, paths);
        println!("  {name}: {milliseconds:.1} ms, {} kB", bytes / 1000);
    }
    let (resident, peak) = (resident_megabytes(console.pid()), peak_megabytes(console.pid()));
    println!("  memory: {resident:.1} MB, peak {peak:.1} MB");
    if is_complete {
        graph::measure(&console);
    }
}

/// Prints the CPU usage while a page is open. `idle` is the share of a core that the brokers use without a console.
fn measure_polling(cluster: &ClusterUnderTest, console: &Console, idle: f64) {
    let watched = || {
        let started = Instant::now();
        while started.elapsed() < OBSERVATION_TIME {
            console.get("/");
            sleep(REFRESH_INTERVAL);
        }
    };
    let before = cpu_seconds(console.pid());
    let busy = broker_cpu_share(cluster, watched);
    let own = (cpu_seconds(console.pid()) - before) / OBSERVATION_TIME.as_secs_f64();
    println!("  CPU of the brokers: {:.2} % of a core for the console's polling", (busy - idle) * 100.0);
    println!("  CPU of the console: {:.2} % of a core", own * 100.0);
}

/// The fraction of one core that the brokers use during `work`.
fn broker_cpu_share(cluster: &ClusterUnderTest, work: impl FnOnce()) -> f64 {
    let (started, before) = (Instant::now(), cluster.cpu_seconds());
    work();
    (cluster.cpu_seconds() - before) / started.elapsed().as_secs_f64()
}

/// Requests all `paths` [`RUNS`] times. Returns the median total time in milliseconds, and the total response size.
fn median(console: &Console, paths: &[&str]) -> (f64, usize) {
    let run = |_| {
        let started = Instant::now();
        let bytes = paths.iter().map(|path| console.get(path).1).sum();
        (started.elapsed().as_secs_f64() * 1e3, bytes)
    };
    let mut runs: Vec<(f64, usize)> = (0..RUNS).map(run).collect();
    runs.sort_by(|one, other| one.0.total_cmp(&other.0));
    runs[RUNS / 2]
}
