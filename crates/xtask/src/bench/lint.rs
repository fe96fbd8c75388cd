//! Measures `lint` and the language server on a large generated manifest.

use std::path::{Path, PathBuf};

use super::{keystroke, measure};
use crate::shell;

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
pub(super) fn run(topology: &Path) -> Result<(), String> {
    println!("\nlint of a manifest with three environments, whole process, median of 7:");
    for topics in [10_000, 100_000] {
        let manifest = project(topics)?;
        let cost = measure::median(7, topology, &["lint", "--manifest", &manifest.to_string_lossy(), "--quiet"])?;
        println!(
            "  {topics} topics, {} services, {} files: {:.3} s wall, {:.3} s CPU, {:.0} MB",
            topics / 10,
            topics / TOPICS_PER_TEAM,
            cost.wall_seconds,
            cost.cpu_seconds,
            cost.peak_megabytes
        );
    }
    Ok(())
}

pub(super) fn run_lsp(topology: &Path) -> Result<(), String> {
    println!("\nkeystroke to diagnostics, median:");
    for topics in [1_000, 10_000] {
        let manifest = project(topics)?;
        let took = keystroke::run(topology, &manifest, &manifest.with_file_name("teams/team-0.yaml"))?;
        println!("  {topics} topics: {:.1} ms", took.as_secs_f64() * 1e3);
    }
    Ok(())
}

/// Writes a project with this many topics, and returns the path of its manifest.
fn project(topics: usize) -> Result<PathBuf, String> {
    let directory = shell::target().join(format!("bench-lint-{topics}"));
    shell::write(&directory.join("order.avsc"), include_str!("../../../../examples/shop/schemas/order.avsc"))?;
    for team in 0..topics / TOPICS_PER_TEAM {
        shell::write(&directory.join(format!("teams/team-{team}.yaml")), &team_file(team))?;
    }
    let manifest = directory.join("topology.yaml");
    shell::write(&manifest, ROOT).map(|()| manifest)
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
