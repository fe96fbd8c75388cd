//! The embedded cluster beside Apache Kafka 4.3.1: three brokers each, the same client, the same topic settings, the
//! same machine, one after the other in one run.
//!
//! Processor time is that of the brokers' processes. Each figure is printed for both, with the ratio. The argument `embedded`
//! or `kafka` runs only that side.
#![expect(clippy::print_stdout, reason = "a benchmark prints figures")]
#![expect(clippy::cast_precision_loss, reason = "figures are printed with three digits")]

mod load;
mod report;

use report::Report;
use topology_bench::contender::{Contender, Start};

fn main() {
    let mut report = Report::default();
    let words: Vec<String> = std::env::args().skip(1).collect();
    let sides: [(&str, Start); 2] = [("embedded", Contender::embedded), ("kafka", Contender::kafka)];
    for (name, start) in sides {
        if !words.is_empty() && !words.iter().any(|word| word == name) {
            continue;
        }
        let (contender, seconds) = start();
        println!("{}: {} brokers after {seconds:.3} s", contender.name, 3);
        report.add("process start to 3 brokers answering Metadata, s", seconds);
        report.add("memory when idle, MB", contender.resident_megabytes());
        load::run(&contender, &mut report);
        report.next();
    }
    report.print();
}
