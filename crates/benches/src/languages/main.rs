//! Compares the rate, CPU time and memory of generated Python and Java services with those of hand-written clients.
//!
//! Both sides use the same Kafka client, and run in turn on one Apache Kafka broker. On loopback they also have the same
//! settings, which shows the cost of the runtime. With `--rtt=MS`, the hand-written client has its defaults. The producers
//! write the backlog that the consumers then read. `crates/benches/languages` has the manifest and the programs.
//! The job `await` is separate, in [`awaited`].
#![expect(clippy::print_stdout, reason = "the benchmark prints its results")]

mod project;
mod run;
mod awaited;

use topology_bench::node::Node;
use topology_bench::{options, remote};
use topology_tests::registry::Registry;

use project::{Language, Project, Side};
use run::Usage;

const WORKLOADS: [&str; 3] = ["produce", "consume", "process"];

fn main() {
    let jobs = options::select(&["java", "python", "await"], |job| job);
    let mut languages = vec![Language::Java, Language::Python];
    languages.retain(|language| jobs.contains(&language.name()));
    if !languages.is_empty() {
        compare(&languages);
    }
    if options::has("await") || (options::is_selected("await") && !remote::is_enabled()) {
        awaited::run();
    }
}

fn compare(languages: &[Language]) {
    let node = Node::start();
    let registry = Registry::start(&node.server);
    let project = Project::build(&node.server, &registry.url);
    println!(
        "| language | workload | hand-written, k/s | generated, k/s | rate ratio | hand-written, µs/record | generated, µs/record | CPU ratio | memory | memory ratio | backlog |"
    );
    println!("|---|---|---|---|---|---|---|---|---|---|---|");
    let mut backlog = 0;
    for &language in languages {
        let records = options::records().unwrap_or(language.records());
        let measure = |workload: &str, side: Side| {
            let usage = run::measure(&mut project.command(language, workload, side), records);
            remote::print_traffic(side.name());
            usage
        };
        let workloads = options::select(&WORKLOADS, |workload| workload);
        if !workloads.contains(&"produce") {
            backlog += measure("produce", Side::HandWritten).records;
        }
        for workload in workloads {
            let rounds = (0..options::rounds().unwrap_or(3))
                .map(|_| [Side::HandWritten, Side::Generated].map(|side| measure(workload, side)));
            let rounds: Vec<[Usage; 2]> = rounds.collect();
            if workload == "produce" {
                backlog += rounds.iter().flatten().map(|usage| usage.records).sum::<u32>();
            }
            report(&format!("{} | {workload}", language.name()), &rounds, backlog);
        }
    }
}

fn report(name: &str, rounds: &[[Usage; 2]], backlog: u32) {
    let median = |figure: fn(&[Usage; 2]) -> f64| {
        let mut figures: Vec<f64> = rounds.iter().map(figure).collect();
        figures.sort_by(f64::total_cmp);
        figures[figures.len() / 2]
    };
    let peak = |side: usize| rounds.iter().map(|pair| pair[side].peak_megabytes).fold(0.0, f64::max);
    println!(
        "| {name} | {:.0} | {:.0} | {:.2}× | {:.2} | {:.2} | {:.2}× | {:.0} MB (hand-written: {:.0} MB) | {:.2}× | {backlog} |",
        median(|[plain, _]| plain.rate / 1e3),
        median(|[_, generated]| generated.rate / 1e3),
        median(|[plain, generated]| generated.rate / plain.rate),
        median(|[plain, _]| plain.cpu_micros),
        median(|[_, generated]| generated.cpu_micros),
        median(|[plain, generated]| generated.cpu_micros / plain.cpu_micros),
        peak(1),
        peak(0),
        peak(1) / peak(0),
    );
}
