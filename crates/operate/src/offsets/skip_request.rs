//! Asks a stateful processor to skip one record that moving its offset cannot skip alone.
//!
//! The offset stays the same, and its metadata gets a [request](codec::offset_metadata::skips). The processor then handles
//! a failure of that record as it would under `on_error: { then: skip }`.

use codec::internal::offset_metadata::OffsetMetadata;
use codec::offset_metadata::skips::SkipRequest;
use records::read::Range;
use records::{Partitions, Place, Record};
use schema::internal::CollectMap as _;

use super::change::commit_with;
use super::{OffsetChange, Offsets, Selection};
use crate::failure::Failure;
use crate::operations::context::{ClusterContext, Group};
use crate::pause::{ChangeOptions, while_inactive};

/// Requests a skip of the record at `index` of the pack at `place`. The report lists the partition with an unchanged
/// offset, or no partition if the group is already past the record.
///
/// If the offset cannot hold a request, a record outside a pack is skipped by moving the offset.
pub fn request_skip(
    context: &ClusterContext,
    name: &str,
    (place, index): (&Place, usize),
    options: ChangeOptions<'_>,
) -> Result<OffsetChange, Failure> {
    let group = context.group(name)?;
    let Some(record) = unprocessed_record(context, &group, place)? else {
        return Ok(OffsetChange::new(&group, &Offsets::new(), options));
    };
    let packed = record.unpack();
    let records = packed.as_deref().unwrap_or(std::slice::from_ref(&record));
    let Some(Record { value, .. }) = records.get(index) else {
        let last = records.len() - 1;
        return Err(Failure::usage(format!("{place} has no record with index {index}: its last index is {last}"))
            .help(format!("copy the command from the error of `{name}`; nothing was changed")));
    };
    let partition = (place.topic.clone(), place.partition);
    let metadata = Partitions::connect(&context.cluster, Some(group.id()))?.committed_metadata(&partition)?;
    if !OffsetMetadata::parse(&metadata).supports_skips() {
        return if packed.is_some() { Err(no_offset(name, place)) } else { super::skip(context, name, place, options) };
    }
    let commit = || {
        // The processor may have advanced before it stopped.
        let group = context.group(name)?;
        let committed = group.positions.get(&partition).and_then(|position| position.committed);
        let committed = committed.ok_or_else(|| no_offset(name, place))?;
        let offsets: Offsets =
            (committed <= place.offset).then(|| (partition.clone(), committed)).into_iter().collect_map();
        let with_request = |earlier: &str| {
            let mut metadata = OffsetMetadata::parse(earlier);
            let mut requests = metadata.skips.clone();
            requests.add(SkipRequest::new(place.offset, index, value.as_deref()));
            metadata.set_skips(requests, committed);
            metadata.encode()
        };
        if !options.dry_run {
            commit_with(with_request, context, &group, &offsets)?;
        }
        Ok(OffsetChange::new(&group, &offsets, options))
    };
    if options.dry_run { commit() } else { while_inactive(context, &group, options, commit) }
}

/// The Kafka record at `place`; `None` if the group is past it.
fn unprocessed_record(context: &ClusterContext, group: &Group, place: &Place) -> Result<Option<Record>, Failure> {
    let selected = Selection { topic: Some(&place.topic), partitions: &[place.partition] }.positions(group)?;
    let Some((partition, position)) = selected.into_iter().find(|(_, position)| position.next() <= place.offset) else {
        return Ok(None);
    };
    let range = Range { from: place.offset, to: Some(place.offset.saturating_add(1)) };
    let record = if place.offset < position.bounds.end { context.first_record(&partition, range)? } else { None };
    record.map(Some).ok_or_else(|| {
        Failure::usage(format!("record {place} does not exist"))
            .help(format!("copy the command from the error of `{}`; nothing was changed", group.name()))
    })
}

fn no_offset(name: &str, place: &Place) -> Failure {
    Failure::usage(format!(
        "cannot skip one record of {place}: the partition has no offset that `{name}` has committed with its state"
    ))
    .help(format!("run `{name}` with `on_error: {{ then: dead_letter }}` instead; nothing was changed"))
}
