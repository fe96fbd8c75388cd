//! Makes a service process records again.
//!
//! An open-ended replay rewinds the committed offsets. That cannot replay a bounded range, because the service would
//! not stop at the end of the range, so its records are copied to the service's retry topic instead.

use records::copy::Copier;
use records::dlq_headers::retry_record;
use records::read::Range;
use records::{Point, Writer};
use schema::internal::CollectMap as _;
use serde::Serialize;
use topology::internal::ir::Service;

use crate::failure::Failure;
use crate::offsets::{self, OffsetChange, Selection};
use crate::operations::context::{ClusterContext, Group};
use crate::pause::ChangeOptions;
use crate::{FORMAT_VERSION, interrupt, log};

/// The report of replaying a bounded range.
#[derive(Debug, Serialize)]
pub struct RangeReplay {
    format_version: u32,
    /// The service, if the manifest declares the group.
    pub service: Option<String>,
    /// The group id.
    pub group: String,
    dry_run: bool,
    /// The range in each selected partition.
    pub partitions: Vec<PartitionRange>,
    /// The number of copied records; `None` in a dry run.
    pub records: Option<usize>,
}

/// A range of offsets in one partition.
#[derive(Debug, Serialize)]
pub struct PartitionRange {
    /// The topic.
    pub topic: String,
    /// The partition number.
    pub partition: i32,
    /// The first offset.
    pub from: i64,
    /// The offset after the last one.
    pub to: i64,
}

/// Rewinds a group to a point. Offsets are never moved forward, because that would skip records.
pub fn rewind(
    context: &ClusterContext,
    name: &str,
    selection: Selection<'_>,
    from: Point,
    options: ChangeOptions<'_>,
) -> Result<OffsetChange, Failure> {
    offsets::change(context, (name, offsets::Intent::Move), options, |group| {
        let mut offsets = selection.resolve(context, group, from)?;
        offsets.retain(|partition, offset| *offset < group.positions[partition].next());
        Ok(offsets)
    })
}

/// Copies a range of records to the retry topic, except those that the group has yet to process anyway.
pub fn range(
    context: &ClusterContext,
    name: &str,
    selection: Selection<'_>,
    points: std::ops::Range<Point>,
    ChangeOptions { dry_run, .. }: ChangeOptions<'_>,
) -> Result<RangeReplay, Failure> {
    let group = context.group(name)?;
    let (name, retry) = (group.name(), group.owner.retry_topic());
    context.require_retry_support(name)?;
    if context.client.of(&retry)?.is_none() {
        return Err(Failure::usage(format!(
            "cannot replay a range for `{name}`: retry topic `{retry}` does not exist"
        ))
        .help("set `on_error: { then: dead_letter }` on the service, or omit `--to` to replay up to the end"));
    }
    let from = selection.resolve(context, &group, points.start)?;
    if let Some((topic, _)) = from.keys().find(|(topic, _)| context.reaches_state(&group.owner, topic)) {
        let remedy = if context.service_of(&group.owner).is_some_and(Service::is_aggregate) {
            format!("resend the commands that still apply with `topology aggregates send {name} ID COMMAND`")
        } else {
            format!("run `topology replay {name}` without `--from` and `--to` to rebuild its state")
        };
        return Err(Failure::usage(format!(
            "cannot replay a range of `{topic}` for `{name}`: its records reach a stateful stage, which has processed \
             them already"
        ))
        .help(format!("{remedy}; nothing was sent")));
    }
    let to = selection.resolve(context, &group, points.end)?;
    let partitions = from.into_iter().map(|(id, from)| {
        let to = to[&id].min(group.positions[&id].next());
        PartitionRange { topic: id.0, partition: id.1, from: from.min(to), to }
    });
    let partitions: Vec<_> = partitions.collect();
    let records = if dry_run { None } else { Some(interrupt::block_on(copy(context, &group, &partitions))?) };
    let (service, group) = (group.owner.service, group.owner.group.to_string());
    Ok(RangeReplay { format_version: FORMAT_VERSION, service, group, dry_run, partitions, records })
}

async fn copy(context: &ClusterContext, group: &Group, ranges: &[PartitionRange]) -> Result<usize, Failure> {
    let ranges = ranges.iter().map(|it| ((it.topic.clone(), it.partition), Range { from: it.from, to: Some(it.to) }));
    let mut copier = Copier::new(log::read(&context.cluster, ranges.collect_map())?);
    let (writer, retry, mut count) = (Writer::connect(&context.cluster)?, group.owner.retry_topic(), 0);
    while let Some(batch) = copier.next(|record| Some(retry_record(record, group.name(), &retry))).await? {
        writer.write(&batch.copies, |_| {}).await?;
        count += batch.copies.len();
    }
    Ok(count)
}
