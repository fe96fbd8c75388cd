//! Names what a change of paths does to the stateful stages on them. State never moves to another group.

use std::collections::{BTreeMap, BTreeSet};

use codec::flow_record::{CHANGELOG_SUFFIX, FlowRecord, Link};
use codec::offset_metadata::rows_of;

use super::difference::PathDifference;
use super::{PathChange, PathEdit, PathStart, input_of};

/// A stage with pending results for a topic.
struct PathHolder<'e> {
    group: &'e String,
    topic: &'e String,
    description: &'e String,
}

impl PathEdit {
    /// Adds the losses of a difference. Fails if a stage would repeat results.
    pub(super) fn add_stages(&self, difference: &PathDifference<'_>, change: &mut PathChange) -> Result<(), String> {
        self.add_holders(difference, change)?;
        let after = difference.after;
        let is_computed_from_table = |stage: &str| {
            difference.sink.is_some()
                && after.changelogs.contains(&format!("{}-{stage}{CHANGELOG_SUFFIX}", after.group))
                && !stages(Some(after), None).contains(stage)
        };
        for Link { group, input, .. } in &difference.removed {
            let remaining = stages(self.declared.get(group), None);
            let recorded = stages(self.recorded.get(group), Some(input));
            for stage in recorded.difference(&remaining).filter(|stage| !is_computed_from_table(stage)) {
                let hint = if self.declared.contains_key(group) { "" } else { " (a renamed processor needs `was`)" };
                change.losses.insert(format!("stage `{stage}` of group `{group}`: drop{hint}"));
            }
        }
        for link @ Link { group, input, .. } in &difference.added {
            let recorded = self.recorded.get(group);
            let is_back = recorded.is_some_and(|flow| !flow.sources.contains(input));
            for stage in stages(self.declared.get(group), Some(input)) {
                let verb = match change.new.get(&input_of(link)) {
                    Some(PathStart::Table) => continue,
                    _ if is_back && stages(recorded, Some(input)).contains(stage) => {
                        "continues, without the records of its absence"
                    }
                    _ if !change.losses.is_empty() && !stages(recorded, None).contains(stage) => "starts empty",
                    _ => continue,
                };
                change.losses.insert(format!("stage `{stage}` of group `{group}`: from now ({verb})"));
            }
        }
        Ok(())
    }

    fn add_holders(&self, difference: &PathDifference<'_>, change: &mut PathChange) -> Result<(), String> {
        let old = holders(&self.recorded, &difference.removed);
        let new = holders(&self.declared, &difference.added);
        for PathHolder { group, description, .. } in new.iter().filter(|it| !it.has_rows() && !it.is_among(&old)) {
            if self.recorded.get(*group).is_some_and(|flow| flow.holders.iter().any(|(_, own)| own == *description)) {
                return Err(format!(
                    "{description} of group `{group}` may hold back results of records that the old path has delivered"
                ));
            }
        }
        for holder @ &PathHolder { group, topic, description } in &old {
            if !holder.has_rows() && !holder.is_among(&new) {
                change.losses.insert(format!("the results that {description} of group `{group}` holds back: drop"));
            } else if holder.has_rows()
                && difference.sink == Some(topic.as_str())
                && new.iter().all(|other| other.description != description)
            {
                change.losses.insert(format!("{description} stay in `{topic}` until they are overwritten"));
            }
            if self.declared.get(group).is_none_or(|flow| !flow.sinks.contains(topic)) {
                change.released.entry(group.clone()).or_default().insert((topic.clone(), description.clone()));
            }
        }
        Ok(())
    }
}

impl PathHolder<'_> {
    fn has_rows(&self) -> bool {
        self.description.starts_with(&rows_of(""))
    }

    fn is_among(&self, others: &[Self]) -> bool {
        others.iter().any(|other| other.group == self.group && other.description == self.description)
    }
}

/// The stages that have pending results for the outputs of these links.
fn holders<'e>(flows: &'e BTreeMap<String, FlowRecord>, links: &[Link]) -> Vec<PathHolder<'e>> {
    let all = flows.iter().flat_map(|(group, flow)| {
        flow.holders.iter().map(move |(topic, description)| PathHolder { group, topic, description })
    });
    all.filter(|holder| links.iter().any(|link| link.group == *holder.group && link.output == *holder.topic)).collect()
}

/// The stages that accumulate the records of a source, or of any.
fn stages<'f>(flow: Option<&'f FlowRecord>, source: Option<&str>) -> BTreeSet<&'f str> {
    let pairs = flow.into_iter().flat_map(|flow| &flow.stage_sources);
    pairs.filter(|(_, topic)| source.is_none_or(|source| source == topic)).map(|(stage, _)| stage.as_str()).collect()
}
