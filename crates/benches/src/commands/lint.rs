//! Measures `lint` and the language server on a large generated manifest.

use std::path::{Path, PathBuf};

use topology_bench::{cli, meter};
use topology_tests::binary::target;

use crate::{keystroke, write};

const TOPICS_PER_TEAM: usize = 50;
const TOPICS_PER_SERVICE_PAIR: usize = 20;

const ROOT: &str = r#"topology: large
version: 1
include: [teams/*.yaml]
delegations: [{ to: teams/*.yaml, may: [write] }]
environments:
  local: { cluster: { provider: embedded } }
  staging:
    cluster: { provider: external, bootstrap_servers: "${KAFKA_BROKERS}" }
    registry: { url: "${REGISTRY_URL}" }
    defaults: { topics: { config: { min.insync.replicas: 1 } } }
  prod:
    cluster: { provider: external, bootstrap_servers: "${KAFKA_BROKERS}" }
    registry: { url: "${REGISTRY_URL}" }
    defaults: { topics: { config: { min.insync.replicas: 2 } } }
policies:
  documented: { reason: Topics must be discoverable., topics: { require: [doc], retention: { max: 90d } } }
schemas:
  order: { file: order.avsc }
"#;

/// Measures `lint` as a whole process.
pub(super) fn run() {
    println!("\nlint of a manifest with three environments, whole process, median of 7:");
    for topics in [10_000, 100_000] {
        let directory = project(topics);
        let cost = meter::median(7, |_| cli::measure(&directory, &["lint", "--quiet"]));
        println!("  {topics} topics, {} services, {} files: {cost}", topics / 10, topics / TOPICS_PER_TEAM);
    }
}

pub(super) fn run_lsp() {
    println!("\nkeystroke to diagnostics, median:");
    for topics in [1_000, 10_000] {
        let directory = project(topics);
        let took = keystroke::run(&directory.join("topology.yaml"), &directory.join("teams/team-0.yaml"))
            .expect("the language server reports diagnostics");
        println!("  {topics} topics: {:.1} ms", took.as_secs_f64() * 1e3);
    }
}

/// Writes a project with this many topics, and returns its directory.
fn project(topics: usize) -> PathBuf {
    let directory = Path::new(&target()).join(format!("bench-lint-{topics}"));
    write(&directory.join("order.avsc"), include_str!("../../../../examples/shop/schemas/order.avsc"));
    for team in 0..topics / TOPICS_PER_TEAM {
        write(&directory.join(format!("teams/team-{team}.yaml")), &team_file(team));
    }
    write(&directory.join("topology.yaml"), ROOT);
    directory
}

/// The topics of one team, a fifth of them with production overrides, and its share of the services.
fn team_file(team: usize) -> String {
    let numbers = team * TOPICS_PER_TEAM..(team + 1) * TOPICS_PER_TEAM;
    let name = |topic: usize| format!("team-{}.orders-{topic}", topic / TOPICS_PER_TEAM);
    let mut text = String::from("topics:\n");
    for topic in numbers.clone() {
        text += &format!(
            "  {}:\n    doc: Orders of shop {topic}, keyed by their id.\n    key: string\n    value: order\n    \
             partitions: {}\n    retention: 7d\n",
            name(topic),
            3 + topic % 10
        );
    }
    // A service is declared in the team of its first topic, so some services also use topics of the next team.
    let firsts = numbers.clone().filter(|topic| topic % TOPICS_PER_SERVICE_PAIR == 0);
    for (section, prefix) in [("producers", "writer"), ("consumers", "reader")] {
        text += &format!("{section}:\n");
        for first in firsts.clone() {
            let topics: Vec<String> = (first..first + TOPICS_PER_SERVICE_PAIR).map(name).collect();
            text += &format!("  {prefix}-{first}: {{ topics: [{}] }}\n", topics.join(", "));
        }
    }
    text += "environments:\n  prod:\n    topics:\n";
    for topic in numbers.step_by(5) {
        text += &format!("      {}: {{ partitions: 48, retention: 30d }}\n", name(topic));
    }
    text
}
