//! Finds declarations that cannot work, lose data or are likely mistakes.
//!
//! Each module is a family of rules, with their explanations. A rule sees only the resolved topology and returns its
//! findings as values. Rules are independent of each other, and `resolve` reports the errors that prevent resolution.
//! One cause gives one finding: topics that share a default are reported together.

mod flows;
mod usage;
mod topics;
mod replication;
mod config;
mod services;
mod settings;
mod renames;
mod cycle;
mod stages;
mod state;
mod time;
mod sources;
mod sinks;
mod aggregates;
mod joins;
mod lookups;
mod rows;
mod updates;
mod cogroups;
mod cluster;
mod platform;
mod contracts;
mod json;
mod expression;
mod access;
mod budget;
#[cfg(test)]
mod tests;

use crate::diagnostic::Diagnostic;
use crate::explain::Rule;
use crate::ir::{Topic, Topology};

pub(crate) use config::{needs_external_cluster, refusal};
pub(crate) use topics::is_internal;

/// Returns all lint findings about a topology, in source order.
///
/// If the manifest had errors, findings about missing declarations may be caused by those errors.
pub fn lint(topology: &Topology) -> Vec<Diagnostic> {
    let mut findings = Vec::new();
    let flows = flows::Flows::of(topology);
    usage::check(topology, &flows, &mut findings);
    topics::check(topology, &mut findings);
    replication::check(topology, &mut findings);
    config::check(topology, &mut findings);
    services::check(topology, &mut findings);
    settings::check(topology, &mut findings);
    renames::check(topology, &mut findings);
    cycle::check(topology, &flows, &mut findings);
    stages::check(topology, &mut findings);
    state::check(topology, &mut findings);
    time::check(topology, &mut findings);
    sources::check(topology, &mut findings);
    sinks::check(topology, &mut findings);
    aggregates::check(topology, &flows, &mut findings);
    joins::check(topology, &mut findings);
    lookups::check(topology, &mut findings);
    rows::check(topology, &mut findings);
    updates::check(topology, &mut findings);
    cogroups::check(topology, &mut findings);
    cluster::check(topology, &mut findings);
    platform::check(topology, &mut findings);
    contracts::check(topology, &mut findings);
    json::check(topology, &mut findings);
    expression::check(topology, &mut findings);
    access::check(topology, &mut findings);
    budget::check(topology, &mut findings);
    findings.sort_by_key(|finding| finding.labels.first().map(|label| label.location));
    findings
}

/// The rules of all families.
pub(crate) fn rules() -> impl Iterator<Item = &'static Rule> {
    [
        usage::RULES,
        topics::RULES,
        replication::RULES,
        config::RULES,
        services::RULES,
        settings::RULES,
        renames::RULES,
        cycle::RULES,
        stages::RULES,
        state::RULES,
        time::RULES,
        sources::RULES,
        sinks::RULES,
        aggregates::RULES,
        joins::RULES,
        lookups::RULES,
        rows::RULES,
        updates::RULES,
        cogroups::RULES,
        cluster::RULES,
        platform::RULES,
        contracts::RULES,
        json::RULES,
        expression::RULES,
        access::RULES,
        budget::RULES,
    ]
    .into_iter()
    .flatten()
}

/// Topics that have one finding in common, as the subject of a sentence.
fn subject(topics: &[&Topic]) -> String {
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

/// The verb after [`subject`].
fn verb<'a>(topics: &[&Topic], one: &'a str, many: &'a str) -> &'a str {
    if topics.len() == 1 { one } else { many }
}
