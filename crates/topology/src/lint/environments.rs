//! Runs lint rules for every environment, and checks the overrides of environments.
//!
//! Rules that read overridable values run once for each distinct set of values. A finding that all environments share
//! is reported once, with its usual message. The message of any other finding names the affected environments.

use std::borrow::Cow;

use indexmap::{IndexMap, IndexSet};

use crate::diagnostic::{Diagnostic, Severity};
use crate::ir::{Cluster, Environment, Topic, Topology};
use crate::name::EnvironmentName;
use crate::rule::Rule;
use crate::source::Location;

const COMPILED_SETTING: Rule = Rule {
    code: "environment::compiled-setting",
    severity: Severity::Error,
    summary: "An environment that changes a topic's compaction or `max.message.bytes`.",
    why: "One build of a service runs in all environments. Compaction determines whether a value can be a tombstone, and \
          `max.message.bytes` limits the records that a service accepts, so both must be the same everywhere.",
    example: "\
environments: { prod: { cluster: { provider: embedded }, topics: { prices: { cleanup: compact } } } }
topics: { prices: { key: string, value: long } }
producers: { catalogue: { topics: [prices] } }
consumers: { shelf: { topics: [prices] } }
",
    fix: "\
environments: { prod: { cluster: { provider: embedded }, topics: { prices: { partitions: 12 } } } }
topics: { prices: { key: string, value: long, cleanup: compact } }
producers: { catalogue: { topics: [prices] } }
consumers: { shelf: { topics: [prices] } }
",
};

pub(super) const RULES: &[Rule] = &[COMPILED_SETTING];

/// The key by which equal findings are merged: the code, the message and the locations.
type Identity = (&'static str, String, Vec<Location>);

/// Calls `check` with the values of each environment, and merges the findings.
pub(super) fn in_each(topology: &Topology, mut check: impl FnMut(&Topology) -> Vec<Diagnostic>) -> Vec<Diagnostic> {
    if topology.environments.iter().all(|environment| environment.overrides.is_empty()) {
        return check(topology);
    }
    let mut view = Cow::Borrowed(topology);
    let found = topology.distinct_environments().map(|environment| {
        if view.current_environments().all(|(_, current)| current.name != environment.name) {
            view.to_mut().select_values(Some(environment.name.as_str()));
        }
        (view.current_environments().map(|(index, _)| &topology.environments[index].name).collect(), check(&view))
    });
    merged(topology, found)
}

/// Merges equal findings from different environments. Each item of `found` has a group of environments and their
/// findings.
pub(crate) fn merged<'t>(
    topology: &Topology,
    found: impl Iterator<Item = (Vec<&'t EnvironmentName>, Vec<Diagnostic>)>,
) -> Vec<Diagnostic> {
    let mut merged: IndexMap<Identity, (Diagnostic, IndexSet<&EnvironmentName>)> = IndexMap::new();
    for (environments, findings) in found {
        for finding in findings {
            let key =
                (finding.code, finding.message.clone(), finding.labels.iter().map(|label| label.location).collect());
            merged.entry(key).or_insert((finding, IndexSet::new())).1.extend(&environments);
        }
    }
    merged.into_values().map(|(finding, environments)| with_environments(finding, &environments, topology)).collect()
}

/// Appends the names of `environments` to the message of a finding, unless all environments have the finding.
fn with_environments(
    mut finding: Diagnostic,
    environments: &IndexSet<&EnvironmentName>,
    topology: &Topology,
) -> Diagnostic {
    let names: Vec<String> = environments.iter().map(|name| format!("`{name}`")).collect();
    // Findings about a cluster or a policy already name their environments.
    let mentions = |text: &str| {
        ["environment ", "environments ", "cluster of "]
            .iter()
            .any(|lead| names.iter().any(|name| text.contains(&format!("{lead}{name}"))))
    };
    let is_named = mentions(&finding.message) || finding.labels.iter().any(|label| mentions(&label.text));
    if environments.len() < topology.environments.len() && !is_named {
        finding.message += &suffix(&names);
    }
    finding
}

/// The message suffix that names some environments. The names must be quoted.
pub(super) fn suffix(names: &[String]) -> String {
    let noun = if names.len() == 1 { "environment" } else { "environments" };
    format!(" in {noun} {}", names.join(", "))
}

/// Whether two environments have a bootstrap server in common, comparing the addresses as written.
pub(super) fn share_cluster(one: &Environment, other: &Environment) -> bool {
    let (Cluster::External(one), Cluster::External(other)) = (&one.cluster, &other.cluster) else { return false };
    one.bootstrap_servers.value.iter().any(|server| other.bootstrap_servers.value.contains(server))
}

/// Checks that the current environment does not override the topic settings that are compiled into services. `base` is
/// the topology without overrides.
pub(super) fn check(topology: &Topology, base: &Topology, findings: &mut Vec<Diagnostic>) {
    let limit = |topic: &Topic| topic.config.get("max.message.bytes").map(|limit| limit.value.clone());
    for (topic, declared) in topology.topics.iter().zip(&base.topics).filter(|(topic, _)| topic.exists) {
        let differences = [
            ("cleanup.policy", "compaction", topic.tombstones != declared.tombstones),
            ("max.message.bytes", "`max.message.bytes`", limit(topic) != limit(declared)),
        ];
        for (key, what, _) in differences.into_iter().filter(|(.., differs)| *differs) {
            let Some(setting) = topic.config.get(key) else { continue };
            findings.push(
                COMPILED_SETTING
                    .finding(format!("{what} of topic `{}` is overridden", topic.name))
                    .label(setting.location, "this differs from the topic's declaration")
                    .label(topic.declared, "the topic is declared here")
                    .note("Services depend on this setting, and one build of them runs in all environments.")
                    .help("set it on the topic, for all environments"),
            );
        }
    }
}
