//! Compares generated stream processors with Kafka Streams, on the same jobs and records and one Apache Kafka broker.
//!
//! Arguments name the jobs to run: those of `job`, and `stages`, `latency`, `latency-64`, `merge-latency`, `restore`,
//! `disk`, `aggregates`, `migrate` and `scale`. Without any, all run. Only the services of these jobs are built.
//!
//! A service is measured from when it has joined its group until all output is committed, and Kafka Streams from its
//! first record to its last. A job counts only if both wrote the same output. `--alone` skips Kafka Streams.
#![expect(clippy::print_stdout, reason = "a benchmark prints figures")]

mod aggregates;
mod disk;
mod job;
mod latency;
mod migrate;
mod records;
mod restore;
mod runner;
mod scale;

use topology_bench::meter::Cost;
use topology_bench::node::Node;
use topology_bench::options::{self, is_selected};
use topology_bench::remote;

use job::{Job, REKEYED};
use runner::{Application, Peer, Service};

const LATENCY: &str = "latency";
const WIDE_LATENCY: &str = "latency-64";
const MERGE_LATENCY: &str = "merge-latency";
const RESTORE: &str = "restore";
const DISK: &str = "disk";
const AGGREGATES: &str = "aggregates";
const STAGES: &str = "stages";
const ALONE: &str = "--alone";

/// The services whose latency is measured, with 3 and with 64 partitions.
const RELAY: &str = "relay";
const WIDE_RELAY: &str = "relay-64";

/// Services that merge their inputs by event time, each with its input topic. The first has traffic in every partition,
/// and the second joins an idle table.
const MERGING: [(&str, &str); 2] = [("relay-rekeyed", "rekeyed-ticks"), ("relay-joined", "joined-ticks")];

const LATENCY_HEADING: &str = "\nexactly once, 1,000 records/s                 p50       p99";

/// How often each side of a job runs by default.
const ROUNDS: u32 = 3;

fn main() {
    let args: Vec<String> = std::env::args().skip(1).filter(|arg| !arg.starts_with("--")).collect();
    let has_peer = !options::has(ALONE);
    if is_selected(migrate::NAME) {
        migrate::run();
    }
    if args == [migrate::NAME] {
        return;
    }
    runner::build(&services());
    if is_selected(STAGES) {
        runner::measure_stages();
    }
    if is_selected(scale::NAME) {
        scale::run(has_peer);
    }
    if args.iter().all(|arg| [STAGES, scale::NAME, migrate::NAME].contains(&arg.as_str())) && !args.is_empty() {
        return;
    }
    let node = Node::start();
    runner::prepare(&node);
    let jobs: Vec<Job> = Job::ALL.into_iter().filter(|job| is_selected(job.name)).collect();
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
        let job = job.with_records(options::records().unwrap_or(job.records));
        // Runs with a round trip take long, so they compare only the service's own guarantee.
        let guarantees = if remote::is_enabled() { &job.guarantees[..1] } else { job.guarantees };
        run(&node, &Job { guarantees: if has_peer { guarantees } else { &[] }, ..job });
    }
    if is_selected(LATENCY) {
        latency(&node, RELAY, ["ticks", "peer-ticks"], "relayed");
    }
    if is_selected(WIDE_LATENCY) {
        latency(&node, WIDE_RELAY, latency::WIDE_INPUTS, "wide-relayed");
    }
    if is_selected(MERGE_LATENCY) {
        merge_latency(&node);
    }
    if is_selected(RESTORE) || is_selected(DISK) {
        records::fill(&node, "members");
    }
    if is_selected(RESTORE) {
        restore::run(&node);
    }
    if is_selected(DISK) {
        disk::run(&node, has_peer);
    }
    if is_selected(AGGREGATES) {
        aggregates::run(&node);
    }
}

/// The services that the selected jobs need.
fn services() -> Vec<&'static str> {
    let others: [(&str, &[&'static str]); 8] = [
        (scale::NAME, &[scale::NAME]),
        (STAGES, &[STAGES]),
        (LATENCY, &[RELAY]),
        (WIDE_LATENCY, &[WIDE_RELAY]),
        (MERGE_LATENCY, &MERGING.map(|(service, _)| service)),
        (RESTORE, &[restore::NAME]),
        (DISK, &disk::SERVICES),
        (AGGREGATES, &aggregates::SERVICES),
    ];
    let mut names: Vec<&'static str> = Job::ALL.iter().map(|job| job.name).filter(|name| is_selected(name)).collect();
    for (job, used) in others {
        if is_selected(job) {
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
    for round in 1..=options::rounds().unwrap_or(ROUNDS) {
        if round > 1 {
            runner::reset(node, job.name);
        }
        costs[0].push(Service::start(node, job.name).cost(job.input_records));
        remote::print_traffic(job.name);
        let written = records::digest(node, job.output, job.outcome);
        let expected = *expected.get_or_insert(written);
        assert_eq!(written, expected.repeated(round, job.outcome), "each round writes the expected results once more");
        for (guarantee, index) in job.guarantees.iter().zip(1..) {
            let mut peer =
                Peer::start(node, Application { job: job.peer, guarantee, round }, job.inputs, job.peer_records);
            costs[index].push(peer.cost());
            remote::print_traffic("Kafka Streams");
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

/// Kafka Streams gets its own input topic, because it would otherwise also read the records of the service's run.
fn latency(node: &Node, name: &'static str, [input, peer_input]: [&'static str; 2], output: &str) {
    println!("{LATENCY_HEADING}");
    let service = Service::start(node, name);
    runner::wait_ready(&service);
    print_latency(name, latency::measure(node, input, output));
    drop(service);
    if options::has(ALONE) {
        return;
    }
    node.create_with(peer_input, node.partitions(input));
    let peer = Peer::start(node, Application { job: name, guarantee: "exactly_once_v2", round: 0 }, &[peer_input], 0);
    print_latency("  Kafka Streams", latency::measure(node, peer_input, &peer.output));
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
    remote::print_traffic(name.trim());
}
