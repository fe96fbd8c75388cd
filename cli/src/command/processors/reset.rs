//! `processors reset`: a processor forgets what it keeps, and begins anew.

use provision::Desired;
use records::partitions::PartitionId;
use records::positions::Position;
use topology::name::TopicName;

use super::Keeper;
use crate::args::{Format, ProcessorsResetArgs};
use crate::command::Scope;
use crate::command::offsets::moves::{self, Targets};
use crate::command::offsets::reset::{chosen, targets};
use crate::command::offsets::rest::at_rest;
use crate::connect;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt;
use crate::site::{Group, Site};

pub(crate) fn run(args: &ProcessorsResetArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let site = Site::find(scope, &args.endpoints)?;
    let keeper = Keeper::find(&site, &args.processor)?;
    if keeper.service.is_aggregate() {
        let name = &args.processor;
        return Err(Failure::usage(format!("`{name}` is an aggregate: it would decide about all commands again"))
            .help(format!("`topology aggregates rebuild {name}` makes what it keeps anew from its events")));
    }
    let topics: Vec<TopicName> = keeper.topics.iter().map(|topic| topic.name.clone()).collect();
    let group = site.group(&args.processor)?;
    let planned = beginnings(&site, &group, &topics, args)?;
    if args.moving.dry_run {
        scope.terminal.result(&report(&group, &planned, &topics, args));
        return Ok(ExitStatus::Clean);
    }
    site.permit_deletion(scope.terminal)?;
    let question = format!("Delete all that `{}` keeps ({} topics)?", args.processor, topics.len());
    if !topics.is_empty() && !args.yes && !scope.terminal.confirm(&question, "`--yes` deletes without asking")? {
        scope.terminal.say("nothing was changed");
        return Ok(ExitStatus::Clean);
    }
    let desired = Desired::of(keeper.topology);
    let done = at_rest(&site, &group, args.moving.restart, scope.terminal, || {
        let half_done = |failure: Failure| {
            failure.help("run the command again before the processor starts: what it keeps and where it reads do not belong together now")
        };
        let made = interrupt::block_on(async { Ok(provision::make_anew(&site.connection, &desired, &topics).await) })?;
        made.map_err(|error| half_done(connect::failed(&error)))?;
        let group = site.group(&args.processor).map_err(half_done)?;
        let targets = beginnings(&site, &group, &topics, args).map_err(half_done)?;
        moves::commit(&site, &group, &targets).map_err(half_done)?;
        Ok(report(&group, &targets, &topics, args))
    })?;
    scope.terminal.result(&done);
    Ok(ExitStatus::Clean)
}

/// Where it begins: in its sources as it is told, and in what it hands on to itself at the first record.
fn beginnings(site: &Site, group: &Group, own: &[TopicName], args: &ProcessorsResetArgs) -> Result<Targets, Failure> {
    let mut beginnings = targets(site, group, &chosen(group, None, &[])?, args.to)?;
    let is_own = |(topic, _): &PartitionId| own.iter().any(|name| name.as_str() == topic);
    // Without a commit it begins at the first record anyway.
    let of_own =
        group.positions.iter().filter(|(partition, position)| is_own(partition) && position.committed.is_some());
    let first = |position: &Position| position.bounds.first;
    beginnings.extend(of_own.map(|(partition, position)| (partition.clone(), first(position))));
    Ok(beginnings)
}

fn report(group: &Group, targets: &Targets, topics: &[TopicName], args: &ProcessorsResetArgs) -> String {
    if args.moving.format == Format::Json {
        let mut document = moves::document(group, targets, args.moving.dry_run);
        document["emptied"] = topics.iter().map(TopicName::as_str).collect();
        return format!("{document:#}\n");
    }
    let verb = if args.moving.dry_run { "would be emptied" } else { "emptied" };
    let emptied = topics.iter().map(|topic| format!("{verb}: {topic}\n"));
    emptied.collect::<String>() + &moves::text(group, targets, args.moving.dry_run)
}
