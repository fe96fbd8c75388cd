//! Measures the console on a large cluster: 10,000 topics, with a day of history for 1,000 consumer groups and 1,000
//! active topics.
//!
//! The driver runs the release binary on a generated manifest, and writes the history files that an earlier console
//! would have saved. There is no comparison, because neither Kafbat UI nor AKHQ is on Maven Central.
//!
//! The arguments select jobs, by default all:
//!
//! * `polling`: the CPU time of the brokers and of the console while a page is open.
//! * `memory`: the response times of the pages, and the memory after serving them.
//! * `graph`: the frame times of a large graph.
//! * `scan`: the throughput of filtered scans, on a cluster of its own.
//!
//! The argument `kafka` uses Apache Kafka instead of the embedded cluster.
#![expect(clippy::print_stdout, reason = "a benchmark prints figures")]

mod console;
mod graph;
mod groups;
mod polling;
mod scan;

use std::time::Instant;

use console::Console;
use polling::{Load, Workload};
use topology_bench::cluster::{ClusterUnderTest, Start};
use topology_bench::meter::{peak_megabytes, resident_megabytes};

/// The number of requests for each page.
const RUNS: usize = 21;

fn main() {
    let (options, jobs): (Vec<String>, Vec<String>) = std::env::args().skip(1).partition(|word| word == "kafka");
    let start: Start = if options.is_empty() { ClusterUnderTest::embedded } else { ClusterUnderTest::kafka };
    let is_selected = |job: &str| jobs.is_empty() || jobs.iter().any(|selected| selected == job);
    if ["polling", "memory", "graph"].into_iter().any(is_selected) {
        measure_large_cluster(&start().0, is_selected);
    }
    if is_selected("scan") {
        scan::measure(&start().0);
    }
}

fn measure_large_cluster(cluster: &ClusterUnderTest, is_selected: impl Fn(&str) -> bool) {
    let mut workload = Workload::new(cluster, groups::fill(cluster));
    println!("\n{} topics and {} groups on {}", groups::TOPICS, groups::GROUPS, cluster.name);
    let baseline = is_selected("polling").then(|| workload.baseline());
    let console = Console::start(cluster);
    let (_, bytes) = console.get("/");
    println!("  start to first page: {:.2} s", console.started.elapsed().as_secs_f64());
    if let Some(baseline) = baseline {
        workload.measure(&console, &baseline);
    } else if is_selected("memory") {
        workload.run(Load::Traffic, polling::TRAFFIC_TIME, Some(&console));
    }
    if is_selected("memory") {
        let assets: usize = console::ASSETS.iter().map(|path| console.get(path).1).sum();
        println!("  first page: {} kB, and {} kB of assets", bytes / 1000, assets / 1000);
        measure_pages(&console);
    }
    if is_selected("graph") {
        graph::measure(&console);
    }
}

fn measure_pages(console: &Console) {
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
        let (milliseconds, bytes) = median(console, paths);
        println!("  {name}: {milliseconds:.1} ms, {} kB", bytes / 1000);
    }
    let (resident, peak) = (resident_megabytes(console.pid()), peak_megabytes(console.pid()));
    println!("  memory: {resident:.1} MB, peak {peak:.1} MB");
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
