//! Finds declarations that cannot work, lose data or are likely mistakes.
//!
//! Each module is a family of rules, with their explanations. A rule sees only the resolved topology and returns its
//! findings as values. Rules are independent of each other, and `resolve` reports the errors that prevent resolution.
//! One cause gives one finding: topics that share a default are reported together.

mod topic_users;
mod usage;
mod environments;
mod namespaces;
mod shared_access;
mod topics;
mod external;
mod internal;
mod replication;
mod config;
mod services;
mod connectors;
mod settings;
mod renames;
mod cycle;
mod stages;
mod state;
mod time;
mod ordering;
mod sources;
mod sinks;
mod dead_letters;
mod partitioners;
mod protobuf_form;
mod headers;
mod aggregates;
mod joins;
mod lookups;
mod rows;
mod updates;
mod ttl;
mod cogroups;
mod cluster;
mod platform;
mod contracts;
mod subjects;
mod definitions;
mod framing;
mod json;
mod key_tuples;
mod keys;
mod package;
mod expression;
mod access;
mod budget;
mod boundary;
mod policy;
#[cfg(test)]
mod tests;

use crate::diagnostic::Diagnostic;
use crate::internal::ir::{Date, Topic, Topology};
use crate::rule::Rule;

pub(crate) use boundary::BOUNDARY;
pub(crate) use environments::merged;
pub(crate) use topics::is_internal;
pub use updates::UPDATES_AS_RECORDS;
pub(crate) use usage::depends_on_grants;

/// Kafka's maximum length of a topic name.
const MAX_NAME_LENGTH: usize = 249;

/// Returns all lint findings about a topology in all of its environments, in source order. The expiry dates of policy
/// exemptions are ignored; see [`check_on`](crate::check::check_on).
///
/// If the manifest had errors, findings about missing declarations may be caused by those errors.
pub fn lint(topology: &Topology) -> Vec<Diagnostic> {
    lint_on(topology, None)
}

pub(crate) fn lint_on(topology: &Topology, today: Option<Date>) -> Vec<Diagnostic> {
    let topology = &*topology.with_environment(None);
    let mut findings = Vec::new();
    let users = topic_users::TopicUsers::of(topology);
    usage::check(topology, &users, &mut findings);
    let mut policies = policy::Policies::new(today);
    // These rules read values that an environment can override.
    findings.extend(environments::in_each(topology, |view| {
        let mut findings = Vec::new();
        let existing = &*view.without_prefix();
        environments::check(existing, topology, &mut findings);
        environments::missing_subjects(existing, &mut findings);
        topics::check(existing, &mut findings);
        external::check(existing, &mut findings);
        internal::check(existing, &mut findings);
        replication::check(existing, &mut findings);
        config::check(existing, &mut findings);
        services::check(view, &mut findings);
        connectors::check(existing, view, &mut findings);
        time::check(existing, &mut findings);
        ordering::check(existing, &mut findings);
        sources::check(existing, &mut findings);
        aggregates::check(existing, &topic_users::TopicUsers::of(existing), &mut findings);
        joins::check(existing, &mut findings);
        platform::check(existing, &mut findings);
        access::check(existing, &mut findings);
        budget::check(existing, &mut findings);
        policies.check(view, &mut findings);
        findings
    }));
    policies.check_boundaries(topology, &mut findings);
    policies.finish(topology, &mut findings);
    namespaces::check(topology, &mut findings);
    shared_access::check(topology, &mut findings);
    connectors::slots::check_environments(topology, &mut findings);
    settings::check(topology, &mut findings);
    renames::check(topology, &mut findings);
    cycle::check(topology, &users, &mut findings);
    stages::check(topology, &mut findings);
    state::check(topology, &mut findings);
    sinks::check(topology, &mut findings);
    dead_letters::check(topology, &mut findings);
    partitioners::check(topology, &mut findings);
    headers::check(topology, &mut findings);
    lookups::check(topology, &mut findings);
    rows::check(topology, &mut findings);
    updates::check(topology, &mut findings);
    ttl::check(topology, &mut findings);
    cogroups::check(topology, &mut findings);
    cluster::check(topology, &mut findings);
    contracts::check(topology, &mut findings);
    subjects::check(topology, &mut findings);
    definitions::check(topology, &mut findings);
    framing::check(topology, &mut findings);
    protobuf_form::check(topology, &mut findings);
    json::check(topology, &mut findings);
    key_tuples::check(topology, &mut findings);
    keys::check(topology, &mut findings);
    package::check(topology, &mut findings);
    expression::check(topology, &mut findings);
    findings.sort_by_key(|finding| finding.labels.first().map(|label| label.location));
    findings
}

pub(crate) fn rules() -> impl Iterator<Item = &'static Rule> {
    [
        usage::RULES,
        environments::RULES,
        namespaces::RULES,
        topics::RULES,
        external::RULES,
        internal::RULES,
        replication::RULES,
        config::RULES,
        services::RULES,
        connectors::RULES,
        settings::RULES,
        renames::RULES,
        cycle::RULES,
        stages::RULES,
        state::RULES,
        time::RULES,
        ordering::RULES,
        sources::RULES,
        sinks::RULES,
        dead_letters::RULES,
        partitioners::RULES,
        headers::RULES,
        aggregates::RULES,
        joins::RULES,
        lookups::RULES,
        rows::RULES,
        updates::RULES,
        ttl::RULES,
        cogroups::RULES,
        cluster::RULES,
        platform::RULES,
        contracts::RULES,
        definitions::RULES,
        framing::RULES,
        protobuf_form::RULES,
        json::RULES,
        key_tuples::RULES,
        package::RULES,
        expression::RULES,
        access::RULES,
        budget::RULES,
        policy::RULES,
    ]
    .into_iter()
    .flatten()
}

/// Names the topics that share a finding, as the subject of a sentence.
pub(crate) fn subject(topics: &[&Topic]) -> String {
    match topics {
        [one] => format!("topic `{}`", one.name),
        [first, second] => format!("topics `{}` and `{}`", first.name, second.name),
        [first, second, others @ ..] => {
            let noun = if others.len() == 1 { "other" } else { "others" };
            format!("topics `{}`, `{}` and {} {noun}", first.name, second.name, others.len())
        }
        [] => "no topic".to_owned(),
    }
}

/// The singular or plural verb that follows [`subject`].
fn verb<'a>(topics: &[&Topic], one: &'a str, many: &'a str) -> &'a str {
    if topics.len() == 1 { one } else { many }
}
