//! Runs lint rules for every environment, and checks the overrides of environments.
//!
//! Rules that read overridable values run once for each distinct set of values. A finding that all environments share
//! is reported once, with its usual message. The message of any other finding names the affected environments.

use std::borrow::Cow;
use std::cell::LazyCell;
use std::collections::BTreeSet;

use indexmap::{IndexMap, IndexSet};

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Cluster, Environment, Topic, TopicId, Topology};
use crate::name::EnvironmentName;
use crate::rule::Rule;
use crate::source::Location;

const COMPILED_SETTING: Rule = Rule {
    code: "environment::compiled-setting",
    severity: Severity::Error,
    summary: "An environment that changes a topic's compaction, or a `max.message.bytes` that a service relies on.",
    why: "One build of a service runs in all environments. Compaction determines whether a value can be a tombstone, and \
          `max.message.bytes` limits the records that a generated service writes to the topic, or copies from it to an \
          internal topic.",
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

const MISSING_SUBJECT: Rule = Rule {
    code: "environment::missing-subject",
    severity: Severity::Error,
    summary: "A subject that an environment lacks, although one of its topics or schemas needs it.",
    why: "A registry accepts a schema only if the subjects of its references exist.",
    example: "\
environments: { dev: { cluster: {} }, prod: { cluster: {} } }
schemas:
  note: { file: titled.json, subject: note, environments: [dev] }
  page: { file: refers.json, subject: page }
",
    fix: "\
environments: { dev: { cluster: {} }, prod: { cluster: {} } }
schemas:
  note: { file: titled.json, subject: note, environments: [dev] }
  page: { file: refers.json, subject: page, environments: [dev] }
",
};

pub(super) const RULES: &[Rule] = &[COMPILED_SETTING, MISSING_SUBJECT];

/// The key by which equal findings are merged: the code, whether it is an error, the message and the locations.
type Identity = (&'static str, bool, String, Vec<Location>);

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
            let key = (
                finding.code,
                finding.severity == Severity::Error,
                finding.message.clone(),
                finding.labels.iter().map(|label| label.location).collect(),
            );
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
    let compiled = LazyCell::new(|| compiled_limits(topology));
    for (id, topic) in topology.topics() {
        let declared = &base[id];
        let differences = [
            ("cleanup.policy", "compaction", topic.tombstones != declared.tombstones),
            ("max.message.bytes", "`max.message.bytes`", limit(topic) != limit(declared) && compiled.contains(&id)),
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

/// The topics whose `max.message.bytes` a generated service relies on. It limits its own records by that of the topics
/// that it writes, and its internal topics inherit that of its inputs. Reading alone works with any limit.
fn compiled_limits(topology: &Topology) -> BTreeSet<TopicId> {
    let mut topics = BTreeSet::new();
    for service in topology.services.iter().filter(|service| service.has_generated_code()) {
        let copies_inputs = !Topology::internal_topic_names(service).is_empty();
        topics.extend(service.writes().chain(service.reads().filter(|_| copies_inputs)).map(|topic| topic.value));
    }
    topics
}

/// Checks that nothing in the current environment needs a subject whose `environments` exclude it.
pub(super) fn missing_subjects(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    if !topology.current_environments().any(|(_, environment)| environment.lacks_subjects()) {
        return;
    }
    findings.extend(topology.subject_versions().into_iter().filter_map(|found| {
        let schema = found.subject.schema?;
        let list = topology.subject_excluded_by(schema)?;
        topology.declared_subject(schema).filter(|declared| declared.name.value == found.subject.name)?;
        Some(
            MISSING_SUBJECT
                .finding(format!("the subject of schema `{}` is needed, but does not exist", topology[schema].name))
                .label(list, "the subject exists only in these environments")
                .label(found.subject.location, "this needs it")
                .help("add the environment to the list, or give the topic or schema that needs it the same list"),
        )
    }));
}
