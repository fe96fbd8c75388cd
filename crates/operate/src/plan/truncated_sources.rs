//! Reports the sources that have lost records, if the plan recommends a replay or a reset of their processor.

use std::collections::{BTreeMap, BTreeSet};

use provision::internal::Observed;
use provision::plan::Notice;
use provision::{Connection, Plan};
use topology::internal::ir::Topology;

use super::read;
use crate::log;

pub(super) fn check(topology: &Topology, observed: &Observed, connection: &Connection, plan: &mut Plan) {
    let rebuilt: BTreeSet<String> = plan.notices.iter().filter_map(rebuilt_processor).cloned().collect();
    let stateful = topology.processors().filter(|(service, own)| own.has_state() && !service.is_aggregate());
    for (service, _) in stateful.filter(|(service, _)| rebuilt.contains(service.name.as_str())) {
        let sources: BTreeSet<&str> =
            service.reads_as_group().map(|topic| topology[topic.value].name.as_str()).collect();
        let partitions = read::partitions(sources.into_iter(), observed, usize::MAX);
        if partitions.is_empty() {
            continue;
        }
        let mut deleted = BTreeMap::<String, i64>::new();
        // An error does not fail the plan, because the replay or the reset repeats this check.
        for ((topic, _), bounds) in log::bounds(&partitions, connection).unwrap_or_default() {
            *deleted.entry(topic).or_default() += bounds.first;
        }
        for (topic, offsets) in deleted.into_iter().filter(|(_, offsets)| *offsets > 0) {
            plan.notices.push(Notice::SourceTruncated { processor: service.name.to_string(), topic, offsets });
        }
    }
}

/// The processor that a notice advises to rebuild from its sources.
fn rebuilt_processor(notice: &Notice) -> Option<&String> {
    match notice {
        Notice::RebuildRequired { processor, .. }
        | Notice::StageOutdated { processor, .. }
        | Notice::RetractionsMissing { processor, .. }
        | Notice::EmptyGroupsRemain { processor, .. }
        | Notice::StateIdentityNotChecked { processor, .. }
        | Notice::ResultsStranded { processor, .. }
        | Notice::RecordsRepeated { processor, .. }
        | Notice::StateSchemaChanged { service: processor, incompatibility: Some(_), .. } => Some(processor),
        _ => None,
    }
}
