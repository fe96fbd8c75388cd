//! Finds dead-letter, retry and repartition topics with a shorter retention than in an earlier revision.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{SHORTER, revert_or_allow};
use crate::diagnostic::Diagnostic;
use crate::internal::ir::{InternalKind, Topology, format_duration};
use crate::name::TopicName;
use crate::source::Location;

/// The retention of one internal topic.
struct Retention {
    kind: InternalKind,
    /// `u64::MAX` if it is unlimited.
    millis: u64,
    /// The location that sets the retention for this kind of topic, if the manifest sets it.
    written: Option<Location>,
    /// The location of the service's name.
    service: Location,
}

/// Reports the internal topics whose retention is reduced. Topics that share a setting are reported together. Both
/// topologies must have an environment selected.
pub(super) fn reductions(new: &Topology, old: &Topology) -> Vec<Diagnostic> {
    let (current, earlier) = (retentions(new), retentions(old));
    let mut found: BTreeMap<(Location, InternalKind, u64, u64), Vec<&str>> = BTreeMap::new();
    for (name, now) in &current {
        let Some(before) = earlier.get(name) else { continue };
        // Skip a retention that neither revision sets. A retry topic can inherit a reduction from the dead-letter
        // topic, and the finding for the dead-letter topic covers both.
        if now.millis < before.millis && (now.written.is_some() || before.written.is_some()) {
            let change = (now.written.unwrap_or(now.service), now.kind, before.millis, now.millis);
            found.entry(change).or_default().push(name.as_str().strip_prefix(new.prefix()).unwrap_or(name.as_str()));
        }
    }
    let mut findings = Vec::new();
    for ((location, kind, before, now), names) in found {
        let more = if names.len() > 1 { format!(" and {} more", names.len() - 1) } else { String::new() };
        let (noun, before, now) = (kind.noun(), described(before), described(now));
        let message = format!("the retention of {noun} `{}`{more} is reduced from {before} to {now}", names[0]);
        let finding = SHORTER.finding(message).label(location, "this decides the retention now");
        findings.push(finding.note(SHORTER.why).help(revert_or_allow()));
    }
    findings
}

/// The retention of each internal topic that no error affects, by its name on the cluster.
fn retentions(topology: &Topology) -> BTreeMap<TopicName, Retention> {
    let mut all = BTreeMap::new();
    for service in &topology.services {
        if topology.damage.is_total || topology.damage.is_broken(service.declared, &["internal_topics", "external"]) {
            continue;
        }
        for topic in topology.internal_topics(service) {
            let millis = topic.config.get("retention.ms").and_then(|value| value.parse().ok()).unwrap_or(u64::MAX);
            let written = topology.internal_retention(service, topic.kind).map(|value| value.location);
            all.insert(topic.name, Retention { kind: topic.kind, millis, written, service: service.declared });
        }
    }
    all
}

fn described(millis: u64) -> String {
    if millis == u64::MAX { "unlimited".to_owned() } else { format_duration(Duration::from_millis(millis)) }
}
