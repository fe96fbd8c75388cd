//! The console on a large cluster: 10,000 topics, with a day of history for 1,000 consumer groups and 1,000 active topics.
//!
//! It runs the released program for an environment of a manifest, and writes the history where a previous console would have
//! saved it. There is no peer to run beside it: neither Kafbat UI nor AKHQ is on Maven Central.
//!
//! The argument `kafka` uses Apache Kafka instead of the embedded cluster. `memory` skips the CPU measurement and the browser.
#![expect(clippy::print_stdout, reason = "a benchmark prints figures")]

mod console;
mod graph;
mod groups;

use std::thread::sleep;
use std::time::{Duration, Instant};

use console::Console;
use rdkafka::producer::BaseProducer;
use topology_bench::contender::{Contender, peak_megabytes, processor_seconds, resident_megabytes};

/// The number of requests for each page.
const RUNS: usize = 21;

/// How long a live page stays open while its cost is measured.
const WATCHED: Duration = Duration::from_mins(1);

/// The refresh interval of such a page.
const RENEWAL: Duration = Duration::from_secs(3);

fn main() {
    let on_kafka = std::env::args().any(|argument| argument == "kafka");
    let is_complete = !std::env::args().any(|argument| argument == "memory");
    let (cluster, _) = if on_kafka { Contender::kafka() } else { Contender::embedded() };
    groups::fill(&cluster);
    println!("\n{} topics and {} groups on {}", groups::TOPICS, groups::GROUPS, cluster.name);
    let idle = is_complete.then(|| share(&cluster, || sleep(WATCHED / 2)));
    let console = Console::start(&cluster);
    let (_, bytes) = console.get("/");
    println!("  start to first page: {:.2} s", console.started.elapsed().as_secs_f64());
    if let Some(idle) = idle {
        measure_polling(&cluster, &console, idle);
    }
    // Records are written only now, so that the brokers' CPU time above is that of the polling alone.
    let (producer, began): (BaseProducer, _) =
        (cluster.client().create().expect("a client can be made"), Instant::now());
    while began.elapsed() < WATCHED {
        groups::touch(&producer);
        console.get("/");
        sleep(RENEWAL);
    }
    let assets: usize = console::ASSETS.iter().map(|path| console.get(path).1).sum();
    println!("  first page: {} kB, and {} kB of assets (goal: 200 kB)", bytes / 1000, assets / 1000);
    for (what, paths, goal) in [
        ("first page with its assets", &[&["/"], &console::ASSETS[..]].concat()[..], "100 ms"),
        ("topics", &["/topics"], "300 ms"),
        ("topics, searched", &["/topics?search=999"], "300 ms"),
        ("a day of charts", &["/?range=24h"], "none"),
        ("graph", &["/graph"], "none"),
        ("groups", &["/groups"], "none"),
        ("metrics", &["/metrics"], "none"),
        ("everything as JSON", &["/api/system"], "none"),
    ] {
        let (milliseconds, bytes) = median(&console, paths);
        println!("  {what}: {milliseconds:.1} ms, {} kB (goal: {goal})", bytes / 1000);
    }
    let (resident, peak) = (resident_megabytes(console.pid()), peak_megabytes(console.pid()));
    println!("  memory: {resident:.1} MB, at most {peak:.1} MB (goal: 100 MB)");
    if is_complete {
        graph::measure(&console);
    }
}

/// Prints the CPU usage while a page is open. `idle` is the share of a core that the brokers use without a console.
fn measure_polling(cluster: &Contender, console: &Console, idle: f64) {
    let watched = || {
        let began = Instant::now();
        while began.elapsed() < WATCHED {
            console.get("/");
            sleep(RENEWAL);
        }
    };
    let before = processor_seconds(console.pid());
    let busy = share(cluster, watched);
    let own = (processor_seconds(console.pid()) - before) / WATCHED.as_secs_f64();
    println!("  CPU of the brokers: {:.2} % of a core for its polling (goal: 1 %)", (busy - idle) * 100.0);
    println!("  its own CPU: {:.2} % of a core", own * 100.0);
}

/// The share of a core that the brokers use during `work`.
fn share(cluster: &Contender, work: impl FnOnce()) -> f64 {
    let (began, before) = (Instant::now(), cluster.processor_seconds());
    work();
    (cluster.processor_seconds() - before) / began.elapsed().as_secs_f64()
}

/// The median time in which all of these were answered, and their bytes.
fn median(console: &Console, paths: &[&str]) -> (f64, usize) {
    let run = |_| {
        let began = Instant::now();
        let bytes = paths.iter().map(|path| console.get(path).1).sum();
        (began.elapsed().as_secs_f64() * 1e3, bytes)
    };
    let mut runs: Vec<(f64, usize)> = (0..RUNS).map(run).collect();
    runs.sort_by(|one, other| one.0.total_cmp(&other.0));
    runs[RUNS / 2]
}
