//! Evaluates the topic rules of a policy for the internal topics of services.
//!
//! An internal topic holds copies of the records that its service reads, so `matching` selects it by its own name or by
//! the name of a source topic.
//!
//! If a policy has no `internal` key, only its maximum retention is checked. A violation is then only a warning,
//! because earlier releases accepted such a manifest.

use super::Violation;
use super::breach::{Breach, number, range, time};
use super::value::{allows, conditions};
use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{
    Bounds, Constraint, Declaration, InternalKind, InternalTopic, Policy, PolicyRules, Property, Service, Topology,
};

const NOT_ENFORCED: &str = "This is a warning because the policy has no `internal`. With `internal: true` under \
                            `topics` it covers internal topics, and with `false` it does not.";

pub(super) fn violations(topology: &Topology, policy: &Policy, scope: &str) -> Vec<Violation> {
    let Some(rules) = &policy.topics else { return Vec::new() };
    let kinds = policy.internal_topics.as_deref();
    let mut found = Vec::new();
    for constraint in &rules.constraints {
        let checked = match (kinds, retention_bounds(&constraint.value)) {
            (Some(_), Some(bounds)) => Constraint::Retention(bounds),
            (Some(_), None) => constraint.value.clone(),
            (None, Some(bounds)) => Constraint::Retention(Bounds { min: None, ..bounds }),
            (None, None) => continue,
        };
        for (id, service) in topology.services().filter(|(id, _)| topology.has_service(*id)) {
            for topic in
                topology.internal_topics(service).iter().filter(|topic| is_selected(topology, rules, kinds, topic))
            {
                let Some(breach) = breach(topology, (service, topic), &checked) else { continue };
                let mut finding = breach.finding(policy, scope);
                if kinds.is_none() {
                    let note = format!("{} {NOT_ENFORCED}", policy.reason);
                    finding = Diagnostic { severity: Severity::Warning, ..finding.note(note) };
                }
                found.push(Violation { exempt_as: vec![Declaration::Service(id)], rule: constraint.location, finding });
            }
        }
    }
    found
}

fn retention_bounds(constraint: &Constraint) -> Option<Bounds> {
    match constraint {
        Constraint::Retention(bounds) => Some(*bounds),
        Constraint::Config(key, bounds) if key == "retention.ms" => Some(*bounds),
        _ => None,
    }
}

fn is_selected(
    topology: &Topology,
    rules: &PolicyRules,
    kinds: Option<&[InternalKind]>,
    topic: &InternalTopic,
) -> bool {
    // Repartition topics are not selected by default, because their records are deleted once they are processed.
    let has_kind = kinds.map_or(topic.kind != InternalKind::Repartition, |it| it.contains(&topic.kind));
    let cleanup = if topic.kind == InternalKind::Changelog { "compact" } else { "delete" };
    let mut names = topic.sources.iter().map(|source| &topology[*source].name).chain([&topic.name]);
    has_kind
        && rules.cleanup.is_none_or(|wanted| wanted == cleanup)
        && rules.matching.as_ref().is_none_or(|regex| names.any(|name| regex.value.is_match(name.as_str())))
}

fn breach(topology: &Topology, (service, topic): (&Service, &InternalTopic), rule: &Constraint) -> Option<Breach> {
    let inherited = |key: &str, value: Option<String>, allowed: String| {
        let what = value.map_or_else(|| format!("does not set `{key}`"), |value| format!("has `{key}: {value}`"));
        let remedy = if matches!(key, "partitions" | "replication_factor" | "min.insync.replicas") {
            format!("set `{key}` to {allowed} on the topics of the service, from which this topic inherits it")
        } else if key == "retention.ms" {
            format!("set the `retention` of `{}` under `internal_topics` to {allowed}", topic.kind.key())
        } else {
            format!("remove `{}` from `internal` of the policy", topic.kind.key())
        };
        (what, service.declared, remedy)
    };
    let counted = |key: &str, value: Option<u64>, bounds: Bounds| {
        let is_within = value.is_some_and(|value| bounds.contains(value));
        (!is_within).then(|| inherited(key, value.map(number), range(bounds, number)))
    };
    // Only these configs are checked, because the manifest cannot set any other for an internal topic.
    let is_derived = |key: &str| key == "min.insync.replicas" || topic.config.contains_key(key);
    let (what, location, remedy) = match rule {
        Constraint::Retention(bounds) => {
            let (what, remedy) = retention(topic, *bounds)?;
            (what, topology.internal_retention(service, topic.kind).map_or(service.declared, |it| it.location), remedy)
        }
        Constraint::Partitions(bounds) => {
            counted("partitions", Some(topic.partitions.get().into()), Bounds { min: None, ..*bounds })?
        }
        Constraint::ReplicationFactor(bounds) => {
            counted("replication_factor", topic.replication_factor.count().map(|count| count.get().into()), *bounds)?
        }
        Constraint::Config(key, bounds) if is_derived(key) => counted(key, config(topic, key), *bounds)?,
        Constraint::Value(property @ Property::Config(key), rule) if is_derived(key) => {
            let value = topic.config.get(key);
            let is_allowed = value.map_or(rule.is_optional, |value| allows(rule, property, value));
            (!is_allowed).then(|| inherited(key, value.cloned(), conditions(rule)))?
        }
        _ => return None,
    };
    let subject = format!("{} `{}` of {} `{}`", topic.kind.noun(), topic.name, service.noun(), service.name);
    Some(Breach { subject: (subject, service.declared), what, location, remedy })
}

/// Describes how a topic violates the retention bounds, and the remedy; `None` if the topic complies.
fn retention(topic: &InternalTopic, bounds: Bounds) -> Option<(String, String)> {
    let millis = config(topic, "retention.ms").unwrap_or(Bounds::UNLIMITED);
    if bounds.contains(millis) {
        return None;
    }
    if topic.kind == InternalKind::Changelog {
        let remedy = "let the stage expire its state, and ask to remove `changelog` from `internal` of the policy";
        return Some(("retains the state of each key until its stage deletes it".to_owned(), remedy.to_owned()));
    }
    let example = time(bounds.max.filter(|max| millis > *max).or(bounds.min)?);
    let key = format!("`internal_topics: {{ {}: {{ retention: {example} }} }}`", topic.kind.key());
    Some((format!("has `retention: {}`", time(millis)), format!("write {key} on the service or in `defaults`")))
}

fn config(topic: &InternalTopic, key: &str) -> Option<u64> {
    let value = topic.config.get(key)?;
    if value == "-1" { Some(Bounds::UNLIMITED) } else { value.parse().ok() }
}
