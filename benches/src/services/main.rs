//! Generated services beside the same work by hand on rdkafka: the same librdkafka, events, codec, framing and settings, on
//! the embedded cluster and on Apache Kafka, in turns.
//!
//! The binary is all of it: with a role in its environment it is a service or its peer, else it starts clusters and runs
//! them. Words name the works to run, or `embedded` for that cluster alone; without any, all run on both.
#![expect(clippy::print_stdout, reason = "a benchmark prints figures")]

mod by_hand;
mod cluster;
mod events;
mod generated;
mod race;
mod senders;

use std::process::ExitCode;

use topology_bench::contender::Contender;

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
    let starts = if words.iter().any(|word| word == "embedded") {
        &[Contender::embedded as fn() -> (Contender, f64)][..]
    } else {
        &[Contender::embedded, Contender::kafka]
    };
    for start in starts {
        let cluster = Cluster::new(start().0);
        println!("\n{}: {} records each, medians of {} pairs", cluster.name(), events::COUNT, race::PAIRS);
        println!("{}", race::HEADER);
        for work in Work::ALL.into_iter().filter(|work| is_wanted(work.name())) {
            println!("{}", race::run(&cluster, work));
        }
    }
    ExitCode::SUCCESS
}
