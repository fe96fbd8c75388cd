//! Moves a group: decides, shows before and after, and commits while nobody reads.

use std::collections::BTreeMap;

use records::Partitions;
use records::partitions::PartitionId;
use records::positions::{Commit, Position};
use serde_json::{Value, json};

use super::rest::at_rest;
use crate::args::{Format, MoveArgs};
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::site::{Group, Site};
use crate::table::Table;
use crate::terminal::Terminal;

/// The offsets that a group shall go to.
pub(crate) type Targets = BTreeMap<PartitionId, i64>;

/// Moves the group of a service to where `plan` says. It is asked again once the group is at rest: until then, the service
/// has gone on.
pub(crate) fn run(
    site: &Site,
    name: &str,
    moving: MoveArgs,
    terminal: Terminal,
    plan: impl Fn(&Group) -> Result<Targets, Failure> + Sync,
) -> Result<ExitStatus, Failure> {
    let group = site.group(name)?;
    let planned = plan(&group)?;
    check_memory(site, &group, &planned)?;
    if moving.dry_run || changed(&group, &planned).is_empty() {
        terminal.result(&report(&group, &planned, moving));
        return Ok(ExitStatus::Clean);
    }
    let done = at_rest(site, &group, moving.restart, terminal, || {
        let group = site.group(name)?;
        let targets = plan(&group)?;
        let write = if site.remembers(&group) { Partitions::commit_with_metadata } else { Partitions::commit };
        commit_by(write, site, &group, &changed(&group, &targets))?;
        Ok(report(&group, &targets, moving))
    })?;
    terminal.result(&done);
    Ok(ExitStatus::Clean)
}

/// A processor that remembers must not handle records again: it would count them twice.
fn check_memory(site: &Site, group: &Group, targets: &Targets) -> Result<(), Failure> {
    let goes_back = |(partition, target): (&PartitionId, &i64)| {
        group.positions[partition].committed.is_some_and(|committed| *target < committed)
    };
    if !site.remembers(group) || !targets.iter().any(goes_back) {
        return Ok(());
    }
    let name = group.name();
    Err(Failure::usage(format!("`{name}` remembers what it has handled: what it handles again would count twice"))
        .help(format!("`topology processors reset {name}` lets it forget and begin anew; nothing was changed")))
}

/// The targets where the group is not yet.
fn changed(group: &Group, targets: &Targets) -> Targets {
    let is_there = |partition: &PartitionId, offset: i64| group.positions[partition].committed == Some(offset);
    let moved = targets.iter().filter(|(partition, offset)| !is_there(partition, **offset));
    moved.map(|(partition, offset)| (partition.clone(), *offset)).collect()
}

/// Commits offsets without metadata, so that they belong with no earlier changelog.
pub(crate) fn commit(site: &Site, group: &Group, targets: &Targets) -> Result<(), Failure> {
    commit_by(Partitions::commit, site, group, targets)
}

fn commit_by(
    write: fn(&Partitions, &Targets) -> Result<Commit, records::Error>,
    site: &Site,
    group: &Group,
    targets: &Targets,
) -> Result<(), Failure> {
    if targets.is_empty() {
        return Ok(());
    }
    match write(&Partitions::connect(&site.cluster, Some(group.id()))?, targets)? {
        Commit::Done => Ok(()),
        Commit::Refused => Err(Failure::world(format!("somebody has joined the group `{}` meanwhile", group.id()))
            .help("stop them and run the command again; nothing was changed")),
    }
}

fn report(group: &Group, targets: &Targets, moving: MoveArgs) -> String {
    match moving.format {
        Format::Json => format!("{:#}\n", document(group, targets, moving.dry_run)),
        Format::Human => text(group, targets, moving.dry_run),
    }
}

pub(crate) fn text(group: &Group, targets: &Targets, is_dry_run: bool) -> String {
    let count = changed(group, targets).len();
    if count == 0 {
        return format!("{} is there already: nothing moves\n", group.name());
    }
    let mut table = Table::new(&["TOPIC", "PARTITION", "BEFORE", "AFTER", "END", "LAG"]);
    for ((topic, partition), target) in targets {
        let position = &group.positions[&(topic.clone(), *partition)];
        let end = position.bounds.end;
        let before = before(position);
        let cells = [topic.clone(), partition.to_string(), before, target.to_string(), end.to_string()];
        table.row(cells.into_iter().chain([(end - target).to_string()]).collect());
    }
    let verb = if is_dry_run { "would move" } else { "moved" };
    format!("{} {verb} in {count} of {} partitions\n{table}", group.name(), targets.len())
}

/// Where the group was; in brackets where it has not committed anything and would begin.
fn before(position: &Position) -> String {
    position.committed.map_or_else(|| format!("({})", position.begins), |offset| offset.to_string())
}

pub(crate) fn document(group: &Group, targets: &Targets, is_dry_run: bool) -> Value {
    let partitions = targets.iter().map(|((topic, partition), target)| {
        let position = &group.positions[&(topic.clone(), *partition)];
        let (before, end) = (position.committed, position.bounds.end);
        json!({ "topic": topic, "partition": partition, "before": before, "after": target, "end": end })
    });
    json!({
        "format_version": 1,
        "service": group.owner.service,
        "group": group.id(),
        "dry_run": is_dry_run,
        "partitions": partitions.collect::<Vec<_>>(),
    })
}
