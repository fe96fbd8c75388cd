//! Compares generated stream processors with Kafka Streams, on the same jobs and records and one Apache Kafka broker.
//!
//! Arguments name the jobs to run: those of `job`, and `stages`, `latency`, `merge-latency`, `restore`, `disk`,
//! `aggregates` and `migrate`. Without any, all run. Only the services of these jobs are built.
//!
//! A service is measured from when it has joined its group, and Kafka Streams from its first record, each until all
//! output is committed. A job counts only if both wrote the same output. `--alone` skips Kafka Streams.
#![expect(clippy::print_stdout, reason = "a benchmark prints figures")]

mod aggregates;
mod disk;
mod job;
mod latency;
mod migrate;
mod records;
mod restore;
mod runner;

use topology_bench::meter::Cost;
use topology_bench::node::Node;

use job::{Job, REKEYED};
use runner::{Application, Peer, Service};

const LATENCY: &str = "latency";
const MERGE_LATENCY: &str = "merge-latency";
const RESTORE: &str = "restore";
const DISK: &str = "disk";
const AGGREGATES: &str = "aggregates";
const STAGES: &str = "stages";
const ALONE: &str = "--alone";

/// The service whose latency is measured.
const RELAY: &str = "relay";

/// Services that merge their inputs by event time, each with its input topic. The first has traffic in every partition,
/// and the second joins an idle table.
const MERGING: [(&str, &str); 2] = [("relay-rekeyed", "rekeyed-ticks"), ("relay-joined", "joined-ticks")];

const LATENCY_HEADING: &str = "\nexactly once, 1,000 records/s                 p50       p99";

/// How often each side of a job runs.
const ROUNDS: u32 = 3;

fn main() {
    let (options, args): (Vec<String>, Vec<String>) = std::env::args().skip(1).partition(|arg| arg.starts_with("--"));
    let has_peer = !options.iter().any(|option| option == ALONE);
    let is_wanted = |name: &str| args.is_empty() || args.iter().any(|arg| arg == name);
    if is_wanted(migrate::NAME) {
        migrate::run(&options);
    }
    if args == [migrate::NAME] {
        return;
    }
    runner::build(&services(is_wanted));
    if is_wanted(STAGES) {
        runner::measure_stages();
    }
    if args.iter().all(|arg| arg == STAGES) && !args.is_empty() {
        return;
    }
    let node = Node::start();
    runner::prepare(&node);
    let jobs: Vec<Job> = Job::ALL.into_iter().filter(|job| is_wanted(job.name)).collect();
    let mut filled: Vec<&str> = Vec::new();
    if !jobs.is_empty() {
        println!("\n{:>57}   CPU s/M     MB |  rate x  CPU x  memory x", "k/s (range)");
    }
    for job in jobs {
        for topic in job.inputs {
            if !filled.contains(topic) {
                records::fill(&node, topic);
                filled.push(topic);
            }
        }
        run(&node, &if has_peer { job } else { Job { guarantees: &[], ..job } });
    }
    if is_wanted(LATENCY) {
        latency(&node);
    }
    if is_wanted(MERGE_LATENCY) {
        merge_latency(&node);
    }
    if is_wanted(RESTORE) || is_wanted(DISK) {
        records::fill(&node, "members");
    }
    if is_wanted(RESTORE) {
        restore::run(&node);
    }
    if is_wanted(DISK) {
        disk::run(&node, has_peer);
    }
    if is_wanted(AGGREGATES) {
        aggregates::run(&node);
    }
}

/// The services that the selected jobs need.
fn services(is_wanted: impl Fn(&str) -> bool) -> Vec<&'static str> {
    let others: [(&str, &[&'static str]); 6] = [
        (STAGES, &[STAGES]),
        (LATENCY, &[RELAY]),
        (MERGE_LATENCY, &MERGING.map(|(service, _)| service)),
        (RESTORE, &[restore::NAME]),
        (DISK, &disk::SERVICES),
        (AGGREGATES, &aggregates::SERVICES),
    ];
    let mut names: Vec<&'static str> = Job::ALL.iter().map(|job| job.name).filter(|name| is_wanted(name)).collect();
    for (job, used) in others {
        if is_wanted(job) {
            names.extend_from_slice(used);
        }
    }
    names
}

/// Runs the sides alternately, and prints the medians: one row for the service, and one for Kafka Streams with each
/// guarantee.
fn run(node: &Node, job: &Job) {
    let mut costs: Vec<Vec<Cost>> = vec![Vec::new(); 1 + job.guarantees.len()];
    let mut expected = (job.name == REKEYED).then(|| records::rekeyed_digest(node));
    for round in 1..=ROUNDS {
        if round > 1 {
            runner::reset(node, job.name);
        }
        costs[0].push(Service::start(node, job.name).cost(job.input_records));
        let written = records::digest(node, job.output, job.outcome);
        let expected = *expected.get_or_insert(written);
        assert_eq!(written, expected.repeated(round, job.outcome), "each round writes the expected results once more");
        for (guarantee, index) in job.guarantees.iter().zip(1..) {
            let mut peer =
                Peer::start(node, Application { job: job.peer, guarantee, round }, job.inputs, job.peer_records);
            costs[index].push(peer.cost());
            assert_eq!(
                records::digest(node, &peer.output, job.outcome),
                expected,
                "both sides must write the same output"
            );
        }
    }
    let ours = median(&costs[0]);
    println!("{:<40} {}", job.name, row(job, &costs[0]));
    for (guarantee, rounds) in job.guarantees.iter().zip(&costs[1..]) {
        let theirs = median(rounds);
        println!(
            "{:<40} {} | {:>7.1} {:>6.1} {:>9.1}",
            format!("  Kafka Streams, {guarantee}"),
            row(job, rounds),
            theirs.seconds / ours.seconds,
            theirs.cpu_seconds / ours.cpu_seconds,
            theirs.peak_megabytes / ours.peak_megabytes
        );
    }
}

/// The median of each figure.
fn median(rounds: &[Cost]) -> Cost {
    let of = |figure: fn(&Cost) -> f64| {
        let mut figures: Vec<f64> = rounds.iter().map(figure).collect();
        figures.sort_by(f64::total_cmp);
        figures[figures.len() / 2]
    };
    Cost {
        seconds: of(|cost| cost.seconds),
        cpu_seconds: of(|cost| cost.cpu_seconds),
        peak_megabytes: of(|cost| cost.peak_megabytes),
    }
}

fn row(job: &Job, rounds: &[Cost]) -> String {
    let (records, cost) = (f64::from(job.records), median(rounds));
    let rate = |cost: &Cost| records / cost.seconds / 1e3;
    let rates = || rounds.iter().map(rate);
    let (lowest, highest) = (rates().fold(f64::INFINITY, f64::min), rates().fold(0.0, f64::max));
    let rates = format!("{:.0} ({lowest:.0}-{highest:.0})", rate(&cost));
    format!("{rates:>16} {:>9.2} {:>6.0}", cost.cpu_seconds * 1e6 / records, cost.peak_megabytes)
}

fn latency(node: &Node) {
    println!("{LATENCY_HEADING}");
    let service = Service::start(node, RELAY);
    runner::wait_ready(&service);
    print_latency(RELAY, latency::measure(node, "ticks", "relayed"));
    drop(service);
    // Kafka Streams gets its own input topic, because it would otherwise also read the records of the run above.
    let input = "peer-ticks";
    node.create(input);
    let peer = Peer::start(node, Application { job: "filter", guarantee: "exactly_once_v2", round: 0 }, &[input], 0);
    print_latency("  Kafka Streams", latency::measure(node, input, &peer.output));
}

/// Prints the latency of stages that wait for watermarks, with the default `max_producer_delay`.
fn merge_latency(node: &Node) {
    println!("{LATENCY_HEADING}");
    for (name, input) in MERGING {
        let service = Service::start_with_defaults(node, name);
        runner::wait_ready(&service);
        print_latency(name, latency::measure(node, input, "relayed-by-key"));
    }
}

fn print_latency(name: &str, found: latency::Latency) {
    println!("{name:<40} {:>5.0} ms {:>6.0} ms", found.median, found.p99);
}
