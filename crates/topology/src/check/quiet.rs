//! Finds the findings that are true but need no action. They are reported only if `lints` gives their code a level.
//!
//! They are dropped after the `allow` entries have been applied, so an entry for one of them does not become unused.

use std::collections::BTreeSet;

use crate::diagnostic::Diagnostic;
use crate::internal::ir::{Service, Topology};
use crate::source::{Location, Sources};

pub(super) fn remove(topology: &Topology, sources: &Sources, findings: &mut Vec<Diagnostic>) {
    let has_clients = !topology.services.is_empty() || !topology.connectors.is_empty();
    let has_generated_code = topology.services.iter().any(Service::has_generated_code)
        || topology.package().version.is_some()
        || !topology.package_languages().is_empty();
    let sinks = topology.processors().flat_map(|(service, _)| service.writes());
    let sinks: BTreeSet<Location> = sinks.map(|topic| topology[topic.value].declared).collect();
    let is_quiet = |finding: &Diagnostic| {
        let location = finding.labels.first().map(|label| label.location);
        match finding.code {
            // Without services, the clients of every topic are elsewhere.
            "topic::unused" => !has_clients,
            // The result of a processor is usually meant for another system.
            "topic::no-consumer" => location.is_some_and(|location| sinks.contains(&location)),
            "schema::any-json" | "schema::several-definitions" => !has_generated_code,
            // An unlimited retention agrees with compaction.
            "topic::unused-retention" => location
                .is_some_and(|location| ["forever", "-1"].contains(&sources.slice(location).trim_matches(['"', '\'']))),
            _ => false,
        }
    };
    findings.retain(|finding| topology.lints.contains_key(finding.code) || !is_quiet(finding));
}
