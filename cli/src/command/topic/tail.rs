//! `topic tail`: prints the records of a topic as they arrive.

use std::collections::BTreeMap;

use operate::context::{ClusterContext, Decoded, no_partition};
use records::decode::Decoder;
use records::filter::{Filter, Part};
use records::partitions::PartitionId;
use records::read::Range;
use records::{Point, Reader};

use crate::args::{Format, TailArgs};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt;
use crate::plural::counted;
use crate::render::record;
use crate::session::Session;
use crate::terminal::{self, Terminal};

pub(crate) fn run(args: &TailArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let context = Session::open(scope, &args.endpoints)?.context;
    let ranges = ranges(args, &context)?;
    if !args.until_end {
        let count = counted(ranges.len(), "partition");
        scope.terminal.step("Following", &format!("{} ({count}); press Ctrl-C to stop", args.topic));
    }
    match interrupt::block_on(follow(args, &context, ranges, scope.terminal)) {
        // Ctrl-C is the normal way to stop.
        Err(failure) if failure.is_interrupt() => Ok(ExitStatus::Clean),
        Err(failure) => Err(failure),
        Ok(seen) => {
            if let (Some(_), Seen { read, shown: 0, unmet }) = (&args.filter, seen) {
                let parts: Vec<String> = unmet.iter().map(|part| format!("; no record has `{part}`")).collect();
                scope.terminal.say(&format!("none of the {read} records matches the filter{}", parts.concat()));
            }
            Ok(ExitStatus::Clean)
        }
    }
}

/// The offset range to read in each partition.
fn ranges(args: &TailArgs, context: &ClusterContext) -> Result<BTreeMap<PartitionId, Range>, Failure> {
    let known = context.partitions(&args.topic)?;
    if let Some(unknown) = args.partition.iter().find(|wanted| !known.contains(wanted)) {
        return Err(no_partition(&args.topic, *unknown, known.len()));
    }
    let wanted = known.into_iter().filter(|number| args.partition.is_empty() || args.partition.contains(number));
    let wanted: Vec<PartitionId> = wanted.map(|number| (args.topic.clone(), number)).collect();
    let from = args.from.unwrap_or(if args.until_end { Point::Earliest } else { Point::Latest });
    let mut ranges = context.ranges(&wanted, from)?;
    if !args.until_end {
        for range in ranges.values_mut() {
            range.to = None;
        }
    }
    Ok(ranges)
}

/// How many records were read, and how many matched the filter.
#[derive(Debug)]
struct Seen {
    read: u64,
    shown: u64,
    /// The fields in the filter that no record had.
    unmet: Vec<Part>,
}

async fn follow(
    args: &TailArgs,
    context: &ClusterContext,
    ranges: BTreeMap<PartitionId, Range>,
    terminal: Terminal,
) -> Result<Seen, Failure> {
    let mut reader = Reader::open(&context.cluster, ranges)?;
    if !args.until_end && args.partition.is_empty() {
        reader = reader.with_new_partitions(&context.cluster, &args.topic)?;
    }
    let mut decoder = Decoder::new(context.schemas()?);
    let mut seen = Seen { read: 0, shown: 0, unmet: args.filter.as_ref().map(Filter::parts).unwrap_or_default() };
    while args.limit.is_none_or(|limit| seen.shown < limit) && !terminal::is_unread() {
        let Some(found) = reader.next().await? else { break };
        seen.read += 1;
        let decoded = Decoded::of(context, &mut decoder, &found)?;
        let document = decoded.document(&found);
        seen.unmet.retain(|part| !part.is_in(&document));
        if args.filter.as_ref().is_none_or(|filter| filter.admits(&document)) {
            seen.shown += 1;
            terminal.result(&match args.format {
                Format::Json => format!("{document}\n"),
                Format::Human => record::line(&found, &decoded, terminal.color_stdout),
            });
        }
    }
    Ok(seen)
}
