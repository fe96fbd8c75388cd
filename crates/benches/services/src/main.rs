//! Compares generated services with the same workloads on plain `rdkafka`, on the embedded cluster and on Apache Kafka.
//! Both sides use the same librdkafka, events, codec, wire format and settings, and their runs alternate. With
//! `--rtt=MS`, plain `rdkafka` has its default settings instead.
//!
//! If [`ROLE`] is set, this binary runs one side of a workload. Otherwise it is the driver, which starts the clusters
//! and runs both sides. Arguments name the workloads and the clusters (`embedded`, `kafka`); the default is all of
//! each.
#![expect(clippy::print_stdout, reason = "a benchmark prints figures")]

mod baseline;
mod cluster;
mod events;
mod generated;
mod comparison;
mod senders;

use std::process::{Command, ExitCode};

use topology_bench::cluster::{ClusterUnderTest, Start};
use topology_bench::options;

use cluster::Cluster;
use comparison::Workload;

/// The environment variable that selects the side and the workload of a child process.
const ROLE: &str = "BENCH_ROLE";

fn main() -> ExitCode {
    if let Ok(role) = std::env::var(ROLE) {
        return match role.split_once(' ') {
            Some(("generated", workload)) => generated::run(workload),
            Some((_, workload)) => baseline::run(workload),
            None => ExitCode::FAILURE,
        };
    }
    let rounds = options::rounds().unwrap_or(5);
    let clusters: [(&str, Start); 2] = [("embedded", embedded), ("kafka", ClusterUnderTest::kafka)];
    for (_, start) in options::select(&clusters, |(name, _)| name) {
        let cluster = Cluster::new(start().0);
        println!("\n{}: {} records each, medians of {rounds} pairs", cluster.name(), *events::COUNT);
        println!("{}", comparison::HEADER);
        for workload in options::select(&Workload::ALL, Workload::name) {
            println!("{}", comparison::run(&cluster, workload, rounds));
        }
    }
    ExitCode::SUCCESS
}

/// Starts the optimised embedded cluster that is built beside this binary.
fn embedded() -> (ClusterUnderTest, f64) {
    let server = std::env::current_exe().expect("this binary has a path").with_file_name("embedded-cluster");
    ClusterUnderTest::served_by(&mut Command::new(server))
}
