//! Plans how a new path of processors continues where the path that it replaces has stopped.
//!
//! Both paths lead from a common topic to a state store, or to a sink that another processor takes over. The new path
//! takes over the offsets in the common topic, and starts at the ends of its later topics, once the old path has
//! drained its own. All names are those of the manifest. This module sees no offsets; `topology migrate` moves them.
//!
//! * `difference`: the links in which two paths differ.
//! * `stages`: the stateful stages on those links.
//! * `records`: the flow records after the change.
//! * `findings`: reports the change for `lint --against`.

mod difference;
mod stages;
mod records;
pub(super) mod findings;

use std::collections::{BTreeMap, BTreeSet};

use codec::flow_record::{FlowRecord, GroupInput, Link};
use codec::offset_metadata::PendingResults;
use schema::internal::CollectMap as _;

use self::difference::PathDifference;
use crate::internal::ir::{Operation, Topology};

/// The flows before and after an edit.
#[derive(Debug)]
pub struct PathEdit {
    /// The last flow of each stateful group.
    pub recorded: BTreeMap<String, FlowRecord>,
    /// The flow of each group of the manifest.
    pub declared: BTreeMap<String, FlowRecord>,
    /// The groups that would repeat records.
    pub repeating: BTreeSet<String>,
    /// Pairs of a group, and the group that would take over its sink without its state.
    pub takeovers: BTreeSet<(String, String)>,
    /// The inputs that fill a table.
    tables: BTreeSet<GroupInput>,
}

/// What a migration does to the paths of an edit.
#[derive(Debug, Default)]
pub struct PathChange {
    /// The groups of both paths and of their stores, in the order in which they stop.
    pub groups: Vec<String>,
    /// Those that must not continue with their old flow.
    pub changed: BTreeSet<String>,
    /// The inputs of the old paths.
    pub old: BTreeMap<GroupInput, OldInput>,
    /// The inputs of the new paths.
    pub new: BTreeMap<GroupInput, PathStart>,
    /// A line for each effect that needs consent.
    pub losses: BTreeSet<String>,
    /// The holders of each group that no longer deliver results to their topic.
    released: BTreeMap<String, BTreeSet<(String, String)>>,
}

/// An input of an old path.
#[derive(Debug, Default)]
pub struct OldInput {
    /// The topics of the path that its group derives from it.
    pub outputs: BTreeSet<String>,
    /// Whether its group must read it to the end.
    pub is_drained: bool,
    /// The input that replaces it; `None` if its group goes on reading it.
    pub successor: Option<GroupInput>,
}

/// Where an input of a new path starts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PathStart {
    /// Where these groups have stopped in the same topic.
    After(BTreeSet<String>),
    /// At the end of the topic.
    End,
    /// Where it would start anyway, because a table needs all rows.
    Table,
    /// Where it would start anyway, because it replaces no other.
    Own,
}

/// The remedy of a conflict that no migration resolves, because of `cause`.
pub fn path_refusal(remedy: &str, cause: &str) -> String {
    format!("{remedy} (cannot migrate the path: {cause})")
}

impl PathEdit {
    /// An edit without conflicts. Of several records of a group, the latest counts.
    pub fn new(topology: &Topology, records: impl IntoIterator<Item = FlowRecord>) -> Self {
        let mut records: Vec<FlowRecord> = records.into_iter().filter(|flow| !flow.changelogs.is_empty()).collect();
        records.sort_by_key(|flow| flow.started);
        let by_group = |flow: FlowRecord| (flow.group.clone(), flow);
        let topology = topology.as_declared();
        let tables = topology.processors().flat_map(|(_, processor)| {
            let tables = processor.flow.iter().filter(|stage| matches!(stage.operation, Operation::Table { .. }));
            tables.filter_map(|stage| {
                let topic = topology[stage.operation.source()?.value].name.to_string();
                Some(GroupInput { group: processor.reading.group.to_string(), topic })
            })
        });
        Self {
            recorded: records.into_iter().map(by_group).collect_map(),
            declared: topology.flow_records().into_values().map(by_group).collect_map(),
            repeating: BTreeSet::new(),
            takeovers: BTreeSet::new(),
            tables: tables.collect(),
        }
    }

    /// The change that resolves all conflicts, or the reason why there is none.
    pub fn change(&self) -> Result<PathChange, String> {
        let is_renamed =
            |(old, new): &&(String, String)| !self.declared.contains_key(old) && !self.recorded.contains_key(new);
        if let Some((old, new)) = self.takeovers.iter().find(is_renamed) {
            return Err(format!("group `{new}` replaces `{old}`, whose state only `was` or the same `group` keeps"));
        }
        let mut change = PathChange::default();
        let mut writers = BTreeMap::<String, BTreeSet<String>>::new();
        for difference in self.differences() {
            self.add_new_path(&difference, &mut change)?;
            self.add_old_path(&difference, &mut change);
            self.add_stages(&difference, &mut change)?;
            for link in difference.removed.iter().chain(&difference.added) {
                writers.entry(link.group.clone()).or_default().extend(difference.running_writers(link));
                change.changed.extend((!difference.is_unchanged(link)).then(|| link.group.clone()));
            }
            writers.entry(difference.before.group.clone()).or_default();
            change.changed.insert(difference.before.group.clone());
        }
        if let Some(group) = self.refused().find(|group| change.new.keys().all(|input| input.group != **group)) {
            return Err(format!("the new path of group `{group}` replaces no path that is in use"));
        }
        while !writers.is_empty() {
            let next = writers.iter().find(|(_, upstream)| upstream.iter().all(|it| !writers.contains_key(it)));
            let group = next.ok_or("the processors of the old path feed each other, so none can stop first")?.0.clone();
            writers.remove(&group);
            change.groups.push(group);
        }
        Ok(change)
    }

    /// The processors of the manifest whose flow changes.
    pub fn services(&self, change: &PathChange) -> Vec<String> {
        change.changed.iter().filter_map(|group| self.declared.get(group)).map(|flow| flow.service.clone()).collect()
    }

    /// Whether a group fills a table from a topic.
    pub fn is_table(&self, input: &GroupInput) -> bool {
        self.tables.contains(input)
    }

    fn refused(&self) -> impl Iterator<Item = &String> {
        self.repeating.iter().chain(self.takeovers.iter().map(|(_, group)| group))
    }

    fn add_new_path(&self, difference: &PathDifference<'_>, change: &mut PathChange) -> Result<(), String> {
        for link @ Link { group, input: topic, .. } in &difference.added {
            let mut start = difference.start_of(link).ok_or_else(|| {
                format!("the new path over `{topic}` and the path that it replaces do not start at a common topic")
            })?;
            if self.is_table(&input_of(link)) && start != PathStart::After([group.clone()].into()) {
                if difference.sink.is_none() {
                    return Err(format!(
                        "group `{group}` must read all rows of table `{topic}`, and would pass them on"
                    ));
                }
                start = PathStart::Table;
            }
            match (change.new.entry(input_of(link)).or_insert_with(|| start.clone()), start) {
                (PathStart::After(known), PathStart::After(groups)) => known.extend(groups),
                (known, start) if *known == start => {}
                _ => return Err(format!("group `{group}` would have to start `{topic}` at two different offsets")),
            }
        }
        Ok(())
    }

    fn add_old_path(&self, difference: &PathDifference<'_>, change: &mut PathChange) {
        for link in &difference.removed {
            let old = change.old.entry(input_of(link)).or_default();
            old.outputs.extend((!link.output.is_empty()).then(|| link.output.clone()));
            old.is_drained |= difference.removed.iter().any(|writer| writer.output == link.input);
            if self.declared.get(&link.group).is_none_or(|flow| !flow.sources.contains(&link.input)) {
                let closest =
                    difference.added.iter().max_by_key(|new| (new.input == link.input, new.group == link.group));
                old.successor = closest.map(input_of);
            }
        }
    }
}

impl PathChange {
    /// A line for each effect.
    pub fn lines(&self) -> Vec<String> {
        if self.new.is_empty() {
            return vec!["the state stores downstream record the added path".to_owned()];
        }
        let drained = self.old.iter().filter(|(_, old)| old.is_drained);
        let drained = drained.map(|(old, _)| format!("group `{}` first reads `{}` to the end", old.group, old.topic));
        let mut starts = Vec::from_iter(&self.new);
        starts.sort_by_key(|(_, start)| !matches!(start, PathStart::After(_)));
        let starts = starts.into_iter().map(|(GroupInput { group, topic }, start)| match start {
            PathStart::After(groups) if groups.iter().eq([group]) => format!("group `{group}` continues in `{topic}`"),
            PathStart::After(groups) => {
                let groups: Vec<&str> = groups.iter().map(String::as_str).collect();
                format!("group `{group}` starts in `{topic}` where `{}` stops", groups.join("` and `"))
            }
            PathStart::Own => format!("group `{group}` gets an added path from `{topic}`"),
            PathStart::End => format!("group `{group}` starts at the end of `{topic}`"),
            PathStart::Table => {
                format!(
                    "group `{group}` computes its results from all rows of `{topic}`; rows that it does not write \
                     stay in its sinks until you run `topology replay` for it"
                )
            }
        });
        drained.chain(starts).chain(self.losses.iter().cloned()).collect()
    }

    /// Whether the reason of a conflict is about held-back results that are among the losses.
    pub fn names_loss(&self, reason: &str) -> bool {
        let mut holders = self.released.values().flatten();
        holders.any(|(topic, holder)| reason.ends_with(&PendingResults::held_back_reason(topic, holder)))
    }
}

impl PathStart {
    /// Whether the migration chooses the offsets.
    pub fn is_moved(&self) -> bool {
        matches!(self, Self::After(_) | Self::End)
    }

    /// The inputs whose offsets an input with this start takes over.
    pub fn predecessors(&self, input: &GroupInput) -> impl Iterator<Item = GroupInput> {
        let groups = if let Self::After(groups) = self { Some(groups) } else { None };
        groups.into_iter().flatten().map(|group| GroupInput { group: group.clone(), topic: input.topic.clone() })
    }
}

fn input_of(link: &Link) -> GroupInput {
    GroupInput { group: link.group.clone(), topic: link.input.clone() }
}

/// Whether `links` has this link, with any `start`.
fn has<'l>(links: impl IntoIterator<Item = &'l Link>, link: &Link) -> bool {
    links.into_iter().any(|own| own.group == link.group && own.input == link.input && own.output == link.output)
}
