//! Shows and changes the committed offsets of consumer groups.
//!
//! * `listing`: the current offsets and lag.
//! * `selection`: selecting partitions, and resolving a point such as `earliest` to their offsets.
//! * `change`: validating and committing new offsets.
//! * `skip_request`: skipping one record of a pack.
//! * `replaced`: marking the offsets of the paths that a processor replaces.
//! * `backfill`: refusing the end of a new source whose writers have lag.
//! * `old_path`: refusing it while the path that it replaces is not drained.
//! * `backup`: exporting and importing offsets.

mod listing;
mod selection;
mod change;
pub(crate) mod skip_request;
mod replaced;
mod backfill;
mod old_path;
mod backup;

use std::collections::BTreeMap;

use records::partitions::PartitionId;
use records::read::Range;
use records::{Place, Point, Record};

use crate::failure::Failure;
use crate::operations::context::{ClusterContext, Group};
use crate::pause::ChangeOptions;

pub use self::backup::OffsetBackup;
pub(crate) use self::change::{Intent, change, commit, retire_all};
pub use self::change::{OffsetChange, PartitionChange};
pub use self::listing::{GroupOffsets, OffsetListing, PartitionOffsets, list};
pub(crate) use self::replaced::ReplacedPaths;
pub use self::selection::Selection;

/// An offset for each of several partitions.
pub type Offsets = BTreeMap<PartitionId, i64>;

/// Resets the offsets of a service or consumer group to a point.
pub fn reset(
    context: &ClusterContext,
    name: &str,
    selection: Selection<'_>,
    to: Point,
    options: ChangeOptions<'_>,
) -> Result<OffsetChange, Failure> {
    change(context, (name, Intent::Reset(to)), options, |group| selection.resolve(context, group, to))
}

/// Skips a record, which must be the group's next one. Does nothing if the group is already past the record.
pub fn skip(
    context: &ClusterContext,
    name: &str,
    record: &Place,
    options: ChangeOptions<'_>,
) -> Result<OffsetChange, Failure> {
    change(context, (name, Intent::Move), options, |group| after(context, group, record))
}

fn after(context: &ClusterContext, group: &Group, record: &Place) -> Result<Offsets, Failure> {
    let Place { topic, partition: number, offset } = record;
    let selected = Selection { topic: Some(topic), partitions: &[*number] }.positions(group)?;
    let Some((partition, position)) = selected.into_iter().next() else { return Ok(Offsets::new()) };
    let (name, next, end, to) = (group.name(), position.next(), position.bounds.end, offset.saturating_add(1));
    if *offset >= end {
        return Err(Failure::usage(format!("record {record} does not exist: the log end offset is {end}")));
    }
    if *offset < next {
        return Ok(Offsets::new());
    }
    // Compaction and transactions leave gaps, so the next record need not be at the next offset.
    let reset = format!("`topology offsets reset {name} --topic {topic} --partition {number} --to {to}`");
    match context.first_record(&partition, Range { from: next, to: Some(to) })? {
        Some(Record { place, .. }) if place != *record => {
            Err(Failure::usage(format!("`{name}` has not reached {record}: its next record is {place}"))
                .help(format!("to skip all records up to and including it, run {reset}")))
        }
        // A pack without an intact record is skipped like any other record.
        Some(first) => match first.unpack().map(|records| records.len()) {
            Some(count) => Err(Failure::usage(format!("cannot skip {record} alone: it is a pack of {count} records"))
                .help(format!(
                    "to skip one record that fails, add the `--index` from the error of `{name}`; \
                     to skip all unprocessed records of the pack, run {reset}"
                ))),
            None => Ok(Offsets::from([(partition, to)])),
        },
        None => Err(Failure::usage(format!("record {record} does not exist: compaction or a transaction left a gap"))
            .help(format!("`topology topic tail {topic} --from {offset} --until-end` shows the following records"))),
    }
}
