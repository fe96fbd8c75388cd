//! `replay`: a service handles records again.
//!
//! An open end moves the positions of its group back. A range cannot be done so: nothing stops a service at its end. Its
//! records are copied to the service's retry topic instead, where nobody else sees them.
//!
//! * [`projection`]: without a beginning, a processor handles everything again, beside the running one. [`progress`] says how far
//!   that is, and [`word`] that it may replace what is kept.

mod progress;
mod projection;
mod word;

use std::collections::BTreeMap;

use records::copy::Copier;
use records::letters::again;
use records::partitions::PartitionId;
use records::read::Range;
use records::{Point, Reader, Writer};
use serde_json::json;

use crate::args::{Format, ReplayArgs};
use crate::command::Scope;
use crate::command::offsets::moves::{self, Targets};
use crate::command::offsets::reset::{chosen, targets};
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt;
use crate::plural::counted;
use crate::site::{Group, Site};
use crate::table::Table;

pub(crate) fn run(args: &ReplayArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let site = Site::find(scope, &args.endpoints)?;
    let Some(from) = args.from else { return projection::run(&site, args, scope) };
    match args.to {
        None => moves::run(&site, &args.service, args.moving, scope.terminal, |group| back(&site, group, args, from)),
        Some(to) => {
            let group = site.group(&args.service)?;
            let ranges = ranges(&site, &group, args, from..to)?;
            let count = if args.moving.dry_run { None } else { Some(send_again(&site, &group, ranges.clone())?) };
            scope.terminal.result(&report(&group, &ranges, count, args.moving.format));
            Ok(ExitStatus::Clean)
        }
    }
}

/// Where the group goes: back, and never ahead of records that it has not handled.
fn back(site: &Site, group: &Group, args: &ReplayArgs, from: Point) -> Result<Targets, Failure> {
    let chosen = chosen(group, args.topic.as_deref(), &args.partition)?;
    let mut targets = targets(site, group, &chosen, from)?;
    targets.retain(|partition, target| *target < group.positions[partition].next());
    Ok(targets)
}

/// What is handled again. What the service has not handled yet is not: it will be anyway.
fn ranges(
    site: &Site,
    group: &Group,
    args: &ReplayArgs,
    points: std::ops::Range<Point>,
) -> Result<BTreeMap<PartitionId, Range>, Failure> {
    let retry = group.owner.retry_topic();
    if site.client.of(&retry)?.is_none() {
        return Err(Failure::usage(format!(
            "`{}` cannot handle a range again: it has no topic `{retry}`",
            group.name()
        ))
        .help("give it `on_error: { then: dead_letter }`, or leave out `--to` and replay up to the end"));
    }
    let chosen = chosen(group, args.topic.as_deref(), &args.partition)?;
    let (from, to) = (targets(site, group, &chosen, points.start)?, targets(site, group, &chosen, points.end)?);
    let ranges = from.into_iter().map(|(partition, from)| {
        let to = to[&partition].min(group.positions[&partition].next());
        (partition, Range { from: from.min(to), to: Some(to) })
    });
    Ok(ranges.collect())
}

/// Copies the records of the ranges to the retry topic, and says how many there were.
fn send_again(site: &Site, group: &Group, ranges: BTreeMap<PartitionId, Range>) -> Result<usize, Failure> {
    let mut count = 0;
    let retry = group.owner.retry_topic();
    interrupt::block_on(async {
        let mut copier = Copier::new(Reader::open(&site.cluster, ranges)?);
        let writer = Writer::connect(&site.cluster)?;
        while let Some(batch) = copier.next(|record| Some(again(record, group.name(), &retry))).await? {
            writer.write(&batch.copies, |_| {}).await?;
            count += batch.copies.len();
        }
        Ok(())
    })?;
    Ok(count)
}

fn report(group: &Group, ranges: &BTreeMap<PartitionId, Range>, count: Option<usize>, format: Format) -> String {
    let ranges =
        ranges.iter().map(|((topic, partition), range)| (topic, partition, range.from, range.to.unwrap_or(range.from)));
    if format == Format::Json {
        let partitions = ranges.map(
            |(topic, partition, from, to)| json!({ "topic": topic, "partition": partition, "from": from, "to": to }),
        );
        let partitions: Vec<_> = partitions.collect();
        let document = json!({
            "format_version": 1, "service": group.owner.service, "group": group.id(), "dry_run": count.is_none(),
            "partitions": partitions, "records": count,
        });
        return format!("{document:#}\n");
    }
    let mut table = Table::new(&["TOPIC", "PARTITION", "FROM", "TO"]);
    for (topic, partition, from, to) in ranges {
        table.row(vec![topic.clone(), partition.to_string(), from.to_string(), to.to_string()]);
    }
    let what = match count {
        Some(count) => format!("{} handles {} again", group.name(), counted(count, "record")),
        None => format!("{} would handle these records again", group.name()),
    };
    format!("{what}\n{table}")
}
