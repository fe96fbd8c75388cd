//! Validates new offsets, commits them while the group is inactive, and reports the change.

use codec::flow_record::GroupInput;
use codec::internal::offset_metadata::{CommittedTopic, OffsetMetadata};
use codec::offset_metadata::RetiredChangelogs;
use records::offsets::Commit;
use records::partitions::PartitionId;
use records::{Partitions, Point};
use serde::Serialize;

use super::{Offsets, ReplacedPaths, backfill};
use crate::failure::Failure;
use crate::operations::context::{ClusterContext, Group};
use crate::pause::{ChangeOptions, while_inactive};
use crate::{FORMAT_VERSION, interrupt};

/// The report of a change to the committed offsets of a consumer group.
#[derive(Debug, Serialize)]
pub struct OffsetChange {
    format_version: u32,
    /// The service, if the manifest declares the group.
    pub service: Option<String>,
    /// The group id.
    pub group: String,
    /// Whether the change was only planned.
    pub dry_run: bool,
    /// The selected partitions, including those whose offset stays the same.
    pub partitions: Vec<PartitionChange>,
}

/// The change in one partition.
#[derive(Debug, Serialize)]
pub struct PartitionChange {
    /// The topic.
    pub topic: String,
    /// The partition number.
    pub partition: i32,
    /// The previous committed offset, if there was one.
    pub before: Option<i64>,
    /// The new committed offset.
    pub after: i64,
    /// The log end offset.
    pub end: i64,
    /// The offset at which the group starts without a committed offset.
    #[serde(skip)]
    pub default_start: i64,
}

/// Why offsets are changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Intent {
    /// `offsets reset`, which is the remedy for some edits of a flow.
    Reset(Point),
    /// Any other command. It keeps the metadata of a processor, and so every refusal that depends on it.
    Move,
}

impl OffsetChange {
    /// Describes the change from the committed offsets of `group` to `offsets`.
    pub(crate) fn new(group: &Group, offsets: &Offsets, options: ChangeOptions<'_>) -> Self {
        let partitions = offsets.iter().map(|(id @ (topic, partition), after)| PartitionChange {
            topic: topic.clone(),
            partition: *partition,
            before: group.positions[id].committed,
            after: *after,
            end: group.positions[id].bounds.end,
            default_start: group.positions[id].begins,
        });
        Self {
            format_version: FORMAT_VERSION,
            service: group.owner.service.clone(),
            group: group.id().to_owned(),
            dry_run: options.dry_run,
            partitions: partitions.collect(),
        }
    }
}

/// Commits the offsets that `plan` returns. `plan` runs a second time once the group is inactive, because the service
/// may have advanced in the meantime.
pub(crate) fn change(
    context: &ClusterContext,
    (name, intent): (&str, Intent),
    options: ChangeOptions<'_>,
    plan: impl Fn(&Group) -> Result<Offsets, Failure> + Sync,
) -> Result<OffsetChange, Failure> {
    let group = context.group(name)?;
    let planned = plan(&group)?;
    refuse_stateful_rewind(context, &group, &planned)?;
    if options.dry_run {
        return Ok(OffsetChange::new(&group, &planned, options));
    }
    // Any command that sets the first offsets in a topic starts a path.
    let has_offsets =
        |topic: &String| group.positions.iter().any(|((own, _), at)| own == topic && at.committed.is_some());
    let mut starts = planned.clone();
    starts.retain(|(topic, _), _| intent != Intent::Move || !has_offsets(topic));
    let replaced = ReplacedPaths::find(context, &group, &starts)?;
    if matches!(intent, Intent::Reset(Point::Latest | Point::Time(_))) {
        backfill::refuse_unfinished(context, &group, &replaced.new_sources, &planned)?;
    }
    // Only a commit resolves a conflict, even if the offset stays the same.
    let is_remedy =
        intent != Intent::Move && (replaced.has_conflict || keeps_ambiguous_offset(context, &group, &planned)?);
    if changed(&group, &planned).is_empty() && !is_remedy {
        return Ok(OffsetChange::new(&group, &planned, options));
    }
    while_inactive(context, &group, options, || {
        let group = context.group(name)?;
        let offsets = plan(&group)?;
        let metadata = match context.service_of(&group.owner) {
            Some(service) if intent == Intent::Move && service.processor().is_some() => str::to_owned,
            Some(_) if context.is_stateful(&group) => GroupInput::unmark,
            Some(_) => retire_all,
            None => of_undeclared_group,
        };
        replaced.mark(context, options.observer)?;
        commit_with(metadata, context, &group, &if is_remedy { offsets.clone() } else { changed(&group, &offsets) })?;
        Ok(OffsetChange::new(&group, &offsets, options))
    })
}

/// Commits offsets with metadata that marks the group's current changelogs as retired. The processor can then use a
/// changelog only after it has been recreated.
pub(crate) fn commit(context: &ClusterContext, group: &Group, offsets: &Offsets) -> Result<(), Failure> {
    commit_with(retire_all, context, group, offsets)
}

pub(crate) fn retire_all(earlier: &str) -> String {
    let mut retired = RetiredChangelogs::of(earlier);
    retired.add(earlier, []);
    retired.to_metadata("")
}

/// Keeps marked metadata, and else the list of retired changelogs. A group that is not in the manifest may still use the
/// others.
fn of_undeclared_group(earlier: &str) -> String {
    if OffsetMetadata::parse(earlier).mark.is_some() {
        return earlier.to_owned();
    }
    RetiredChangelogs::of(earlier).to_metadata("")
}

pub(super) fn commit_with(
    metadata: impl Fn(&str) -> String,
    context: &ClusterContext,
    group: &Group,
    offsets: &Offsets,
) -> Result<(), Failure> {
    if offsets.is_empty() {
        return Ok(());
    }
    match Partitions::connect(&context.cluster, Some(group.id()))?.commit_replacing_metadata(offsets, metadata)? {
        Commit::Done => Ok(()),
        Commit::Refused => {
            Err(Failure::environment(format!("a consumer joined group `{}` before the commit", group.id()))
                .help("stop it and run the command again; nothing was changed"))
        }
    }
}

fn refuse_stateful_rewind(context: &ClusterContext, group: &Group, offsets: &Offsets) -> Result<(), Failure> {
    let rewinds = |(partition, offset): (&PartitionId, &i64)| {
        group.positions[partition].committed.is_some_and(|committed| *offset < committed)
    };
    if !context.is_stateful(group) || !offsets.iter().any(rewinds) {
        return Ok(());
    }
    let name = group.name();
    Err(Failure::usage(format!("cannot rewind `{name}`: it is stateful, so reprocessed records would count twice"))
        .help(format!("`topology processors reset {name}` clears its state and rewinds it; nothing was changed")))
}

/// Whether an offset stays the same in a topic where the service has refused one that may belong to a deleted topic.
fn keeps_ambiguous_offset(context: &ClusterContext, group: &Group, offsets: &Offsets) -> Result<bool, Failure> {
    if changed(group, offsets).len() == offsets.len() {
        return Ok(false);
    }
    let committed = interrupt::block_on(async {
        Ok(provision::status::offset_metadata(&context.connection, &[group.id()]).await?)
    })?;
    let is_marked = |metadata: &str| OffsetMetadata::parse(metadata).topic == Some(CommittedTopic::Unknown);
    let mut marked = committed.values().flatten().filter(|(_, metadata)| is_marked(metadata));
    Ok(marked.any(|(topic, _)| offsets.keys().any(|(name, _)| name == topic)))
}

fn changed(group: &Group, offsets: &Offsets) -> Offsets {
    let mut changed = offsets.clone();
    changed.retain(|partition, offset| group.positions[partition].committed != Some(*offset));
    changed
}
