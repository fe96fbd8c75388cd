//! Generated services beside the same work by hand on rdkafka: the same librdkafka, events, codec, framing and settings, on
//! the embedded cluster and on Apache Kafka, in turns.
//!
//! With a role in its environment, this binary is a service or its peer. Otherwise it starts the clusters and runs both sides.
//! Arguments name the workloads and the clusters (`embedded`, `kafka`); the default is all of each.
#![expect(clippy::print_stdout, reason = "a benchmark prints figures")]

mod by_hand;
mod cluster;
mod events;
mod generated;
mod race;
mod senders;

use std::process::{Command, ExitCode};

use topology_bench::contender::{Contender, Start};

use cluster::Cluster;
use race::Work;

/// Names what this process does, where it is not the benchmark.
const ROLE: &str = "BENCH_ROLE";

fn main() -> ExitCode {
    if let Ok(role) = std::env::var(ROLE) {
        return match role.split_once(' ') {
            Some(("generated", work)) => generated::run(work),
            Some((_, work)) => by_hand::run(work),
            None => ExitCode::FAILURE,
        };
    }
    let words: Vec<String> = std::env::args().skip(1).collect();
    let is_wanted = |name: &str| {
        !Work::ALL.iter().any(|work| words.contains(&work.name().to_owned())) || words.contains(&name.to_owned())
    };
    let clusters: [(&str, Start); 2] = [("embedded", embedded), ("kafka", Contender::kafka)];
    let is_named = |name: &str| words.iter().any(|word| word == name);
    let has_selection = clusters.iter().any(|(name, _)| is_named(name));
    for (name, start) in clusters {
        if has_selection && !is_named(name) {
            continue;
        }
        let cluster = Cluster::new(start().0);
        println!("\n{}: {} records each, medians of {} pairs", cluster.name(), events::COUNT, race::PAIRS);
        println!("{}", race::HEADER);
        for work in Work::ALL.into_iter().filter(|work| is_wanted(work.name())) {
            println!("{}", race::run(&cluster, work));
        }
    }
    ExitCode::SUCCESS
}

/// Starts the optimised embedded cluster that is built beside this binary.
fn embedded() -> (Contender, f64) {
    let server = std::env::current_exe().expect("this binary has a path").with_file_name("embedded-cluster");
    Contender::served_by(&mut Command::new(server))
}
