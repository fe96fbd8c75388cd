//! Compares the embedded cluster with Apache Kafka 4.3.1. Each has three brokers, and they run one after the other with
//! the same client and topic settings.
//!
//! CPU time is that of the broker processes. Each figure is printed for both sides, with the ratio. The argument
//! `embedded` or `kafka` runs only that side.
#![expect(clippy::print_stdout, reason = "a benchmark prints figures")]
#![expect(clippy::cast_precision_loss, reason = "figures are printed with three digits")]

mod load;
mod report;

use report::Report;
use topology_bench::cluster::{ClusterUnderTest, Start};

fn main() {
    let mut report = Report::default();
    let args: Vec<String> = std::env::args().skip(1).collect();
    let sides: [(&str, Start); 2] = [("embedded", ClusterUnderTest::embedded), ("kafka", ClusterUnderTest::kafka)];
    for (name, start) in sides {
        if !args.is_empty() && !args.iter().any(|arg| arg == name) {
            continue;
        }
        let (cluster, seconds) = start();
        println!("{}: {} brokers after {seconds:.3} s", cluster.name, 3);
        report.add("process start to 3 brokers answering Metadata, s", seconds);
        report.add("memory when idle, MB", cluster.resident_megabytes());
        load::run(&cluster, &mut report);
        report.next();
    }
    report.print();
}
