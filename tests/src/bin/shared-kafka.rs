//! Runs Apache Kafka for the test runner.
//!
//! * `shared-kafka prepare` downloads Apache Kafka and the Java libraries from Maven, and creates the class archive.
//! * `shared-kafka single` and `shared-kafka cluster` start one or three nodes, print the `NAME=VALUE` of the variable that tests
//!   need, and stop the nodes when standard input closes.

use std::process::ExitCode;
use std::{env, io};

use topology_tests::kafka::{self, SharedCluster};

fn main() -> ExitCode {
    match env::args().nth(1).as_deref() {
        Some("prepare") => kafka::prepare(),
        Some("single") => serve(SharedCluster::Single),
        Some("cluster") => serve(SharedCluster::Replicated),
        _ => {
            eprintln!("usage: shared-kafka prepare|single|cluster");
            return ExitCode::from(2);
        }
    }
    ExitCode::SUCCESS
}

fn serve(cluster: SharedCluster) {
    let (kafka, variable) = cluster.serve();
    println!("{variable}");
    // A read error also means that the runner is gone.
    drop(io::copy(&mut io::stdin(), &mut io::sink()));
    drop(kafka);
}
