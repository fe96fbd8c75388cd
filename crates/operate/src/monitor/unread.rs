//! Looks up which offsets a `read_committed` consumer cannot read, for the readers that use such a consumer.

use std::collections::BTreeSet;

use monitoring::messages::DlqQuery;
use monitoring::omission::Omission;
use monitoring::search::Isolation;
use provision::log::LogClient;
use records::Point;

use crate::failure::Failure;
use crate::interrupt;
use crate::log::scan::{self as log_scan, Selection};
use crate::operations::context::ClusterContext;

/// What cannot be read in the dead-letter topic of one service, or in those of all.
///
/// Call it before the consumer looks up its end offsets: a transaction that ends in between is then reported
/// needlessly, instead of hiding records unreported.
pub fn unreadable_dead_letters(context: &ClusterContext, query: &DlqQuery) -> Result<Vec<Omission>, Failure> {
    let owners = if query.service.is_empty() { context.owners() } else { vec![context.owner(&query.service)?] };
    let mut selections = Vec::new();
    for topic in owners.iter().map(|owner| context.dead_letter_topic(owner)).collect::<BTreeSet<_>>() {
        let select = |number| Selection { id: (topic.clone(), number), start: Point::Earliest, end: i64::MAX };
        selections.extend(context.client.of(&topic)?.into_iter().flatten().map(select));
    }
    if selections.is_empty() {
        return Ok(Vec::new());
    }
    let lookup = log_scan::look_up(LogClient::new(&context.connection), Isolation::ReadCommitted, selections);
    let partitions = interrupt::runtime()?.block_on(lookup);
    Ok(partitions.chunk_by(|one, other| one.id.0 == other.id.0).flat_map(log_scan::omissions).collect())
}
