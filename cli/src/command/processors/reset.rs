//! `processors reset`: deletes the state of a processor and rewinds its offsets.

use operate::context::{ClusterContext, Group};
use operate::offsets::{self, OffsetChange, Offsets, Selection};
use operate::pause::while_inactive;
use provision::Desired;
use records::Point;
use serde::Serialize;
use topology::name::TopicName;

use super::DeclaredProcessor;
use crate::args::ProcessorsResetArgs;
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::session::Session;
use crate::{interrupt, reports};

#[derive(Serialize)]
struct ResetReport<'a> {
    #[serde(flatten)]
    change: OffsetChange,
    /// The internal topics that were recreated.
    emptied: Vec<&'a str>,
}

pub(crate) fn run(args: &ProcessorsResetArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let session = Session::open(scope, &args.endpoints)?;
    let (context, name, terminal) = (&session.context, &args.processor, scope.terminal);
    let declared = DeclaredProcessor::find(context, name)?;
    if declared.service.is_aggregate() {
        return Err(Failure::usage(format!("`{name}` is an aggregate: a reset would execute every command again"))
            .help(format!("`topology aggregates rebuild {name}` rebuilds its state from its events")));
    }
    let topics: Vec<TopicName> = declared.topics.iter().map(|topic| topic.name.clone()).collect();
    let (group, options) = (context.group(name)?, reports::options(args.moving, &terminal));
    let mut change = OffsetChange::new(&group, &start_offsets(context, &group, &topics, args.to)?, options);
    if !options.dry_run {
        session.permit_deletion(terminal)?;
        let question = format!("Delete the state of `{name}` ({} topics)?", topics.len());
        if !topics.is_empty() && !args.yes && !terminal.confirm(&question, "pass `--yes` to delete without a prompt")? {
            terminal.say("nothing was changed");
            return Ok(ExitStatus::Clean);
        }
        let desired = Desired::of(declared.topology);
        change = while_inactive(context, &group, options, || {
            let incomplete = |failure: Failure| {
                failure
                    .help("run the command again before the processor starts: its state and offsets are inconsistent")
            };
            let recreate = async { Ok(provision::make_anew(&context.connection, &desired, &topics).await) };
            interrupt::block_on(recreate)?.map_err(|error| incomplete(error.into()))?;
            let group = context.group(name).map_err(incomplete)?;
            let offsets = start_offsets(context, &group, &topics, args.to).map_err(incomplete)?;
            offsets::commit(context, &group, &offsets).map_err(incomplete)?;
            Ok(OffsetChange::new(&group, &offsets, options))
        })?;
    }
    let report = ResetReport { change, emptied: topics.iter().map(TopicName::as_str).collect() };
    reports::print(&report, text, args.moving.format, terminal);
    Ok(ExitStatus::Clean)
}

/// The offsets to start from: `to` in the source topics, and the log start offset in the internal topics.
fn start_offsets(
    context: &ClusterContext,
    group: &Group,
    internal: &[TopicName],
    to: Point,
) -> Result<Offsets, Failure> {
    let mut offsets = Selection::default().resolve(context, group, to)?;
    for (partition @ (topic, _), position) in &group.positions {
        // Without a committed offset, the processor starts at the first record anyway.
        if position.committed.is_some() && internal.iter().any(|name| name.as_str() == topic) {
            offsets.insert(partition.clone(), position.bounds.first);
        }
    }
    Ok(offsets)
}

fn text(ResetReport { change, emptied }: &ResetReport<'_>) -> String {
    let verb = if change.dry_run { "would be emptied" } else { "emptied" };
    emptied.iter().map(|topic| format!("{verb}: {topic}\n")).collect::<String>() + &reports::offset_change(change)
}
