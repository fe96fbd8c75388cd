//! Compares the CPU time per record of generated Python and Java services with that of hand-written clients.
//!
//! Both sides use the same Kafka client and settings, and run in turn on one Apache Kafka broker. The producers
//! write the backlog that the consumers then read. `crates/benches/languages` has the manifest and the programs.
//! The job `await` is separate, in [`awaited`].
#![expect(clippy::print_stdout, reason = "the benchmark prints its results")]

mod project;
mod run;
mod awaited;

use topology_bench::node::Node;
use topology_tests::registry::Registry;

use project::{Language, Project, Side};
use run::Usage;

const WORKLOADS: [&str; 3] = ["produce", "consume", "process"];

fn main() {
    let jobs: Vec<String> = std::env::args().skip(1).collect();
    let is_selected = |name: &str| jobs.is_empty() || jobs.iter().any(|job| job == name);
    let mut languages = vec![Language::Java, Language::Python];
    languages.retain(|language| is_selected(language.name()));
    if !languages.is_empty() {
        compare(&languages);
    }
    if is_selected("await") {
        awaited::run();
    }
}

fn compare(languages: &[Language]) {
    let node = Node::start();
    let registry = Registry::start(&node.server);
    let project = Project::build(&node.server, &registry.url);
    println!(
        "| language | workload | hand-written, µs/record | generated, µs/record | CPU ratio | memory | memory ratio | backlog |"
    );
    println!("|---|---|---|---|---|---|---|---|");
    let mut backlog = 0;
    for &language in languages {
        let records = number("LANGUAGES_RECORDS").unwrap_or(language.records());
        for workload in WORKLOADS {
            let rounds = (0..number("LANGUAGES_ROUNDS").unwrap_or(3)).map(|_| {
                [Side::HandWritten, Side::Generated]
                    .map(|side| run::measure(&mut project.command(language, workload, side), records))
            });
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
        "| {name} | {:.2} | {:.2} | {:.2}× | {:.0} MB (hand-written: {:.0} MB) | {:.2}× | {backlog} |",
        median(|[plain, _]| plain.cpu_micros),
        median(|[_, generated]| generated.cpu_micros),
        median(|[plain, generated]| generated.cpu_micros / plain.cpu_micros),
        peak(1),
        peak(0),
        peak(1) / peak(0),
    );
}

fn number(variable: &str) -> Option<u32> {
    let number = std::env::var(variable).ok()?.parse().ok().filter(|number| *number > 0);
    Some(number.unwrap_or_else(|| panic!("{variable} must be a positive number")))
}
