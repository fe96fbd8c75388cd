//! The description of its whole flow that a stateful processor records in partition 0 of each changelog.
//!
//! The identity of a store protects that store, and the [offset metadata](crate::offset_metadata) protects the inputs
//! that a flow still reads. Neither covers an edit that replaces the sources, the group or the writer of a topic, or
//! that spans several processors. A changelog outlives all of these, so it records the flow and its place in the
//! manifest. `lint --against`, `plan` and the service all call [`FlowRecord::conflicts`] to compare two flows.
//!
//! All names are those of the manifest, without the prefix of the environment.
//!
//! * `format`: the lines of a record.
//! * `graph`: follows records from topic to topic.
//! * `conflict`: compares a flow with earlier ones.
//! * `repeat`: finds records that would reach a store twice.
//! * `replaced`: marks the offsets from which a rollback would repeat records.
//! * `switch`: finds the steps that must be drained before a new path starts at the end of its source.
//! * `unrecorded`: makes a new path wait until the stores downstream have recorded it.
//! * `unchecked`: makes it wait if the changelog of such a store is hidden.
//! * `history`: finds the earlier flows among the offsets and records of a cluster.
//! * `search`: finds the last record in a changelog.
//! * `legacy`: the marks and commit times that the procedures of release 0.2.0 rely on.

mod format;
mod graph;
mod conflict;
mod repeat;
mod replaced;
mod switch;
mod unrecorded;
mod unchecked;
mod history;
mod search;
mod legacy;

use std::collections::{BTreeMap, BTreeSet};

pub use conflict::Conflict;
pub use graph::TopicGraph;
pub use history::{Continuation, History};
pub use legacy::Refusal;
pub use repeat::Repeat;
pub use replaced::{GroupInput, Replaced};
pub use search::TailSearch;
pub use switch::PathSwitch;
pub use unchecked::Unchecked;
pub use unrecorded::Unrecorded;

use crate::offset_metadata::PendingResults;
#[cfg(feature = "admin")]
use crate::state_identity::{DependencyKind, StateIdentity};

/// The record key of a [`FlowRecord`]. It shares the prefix of recorded offsets, which earlier releases skip during a
/// restore.
pub const KEY: &[u8] = b"\xff\xfftopology-offsets-flow";

/// The suffix of every changelog's name.
pub const CHANGELOG_SUFFIX: &str = "-changelog";

/// What a processor reads, stores and writes, and how its topics relate to those of other processors.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FlowRecord {
    /// The name of the topology.
    pub topology: String,
    /// The name of the processor.
    pub service: String,
    /// Its consumer group.
    pub group: String,
    /// Whether it has `start: latest`.
    pub starts_at_end: bool,
    /// The declared topics that it reads as a member of its group.
    pub sources: BTreeSet<String>,
    /// The declared topics that it writes.
    pub sinks: BTreeSet<String>,
    /// Its changelogs.
    pub changelogs: BTreeSet<String>,
    /// The [holders](PendingResults::holders) of its pending results.
    pub holders: BTreeSet<(String, String)>,
    /// Pairs of a stage that accumulates records, and a source of those records.
    pub stage_sources: BTreeSet<(String, String)>,
    /// The links between all topics that share an origin with its sources, and the links into and from its sinks.
    pub links: BTreeSet<Link>,
    /// The current name of each renamed topic, by its earlier name.
    pub renames: BTreeMap<String, String>,
    /// Pairs of a sink, and the first changelog of another processor that accumulates the records of that sink.
    pub downstream_stores: BTreeSet<(String, String)>,
    /// Whether it can use a new source, sink or group only after `apply` has granted ACLs.
    pub has_derived_acls: bool,
    /// The prefix of its environment. The manifest does not determine this field and the following ones.
    pub prefix: String,
    /// For each store, by the name of its changelog after the group, the part of its identity that decides which rows
    /// it deletes.
    pub deletions: BTreeMap<String, String>,
    /// When the writer of the record started, in milliseconds since the Unix epoch.
    pub started: i64,
    /// The sources of its earlier flows. The group may still have offsets in them.
    pub former_sources: BTreeSet<String>,
    /// The stage sources of its earlier flows, since the state was last rebuilt.
    pub former_stage_sources: BTreeSet<(String, String)>,
    /// The links of its earlier flows. Their records remain in their output topics.
    pub former_links: BTreeSet<Link>,
    /// Those of its links that [repeat](Repeat) records unless their group starts after them. Each has the time
    /// before which a committed offset does not show that the link runs.
    pub repeating_links: BTreeMap<Link, i64>,
    /// Whether a replay wrote the record while one of its links was [unrecorded](Unrecorded).
    pub is_waiting: bool,
    /// The holders that were removed together with their sink, each with the time of the removal.
    pub removed_holders: BTreeMap<(String, String), i64>,
    /// The groups that were reset after the changelog was abandoned, and may therefore ignore this record.
    pub reset_groups: BTreeSet<String>,
}

/// A pair of topics, of which a processor derives the second from the first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Link {
    /// The topic that the processor reads.
    pub input: String,
    /// The topic that it writes; one of its changelogs if the input reaches a store but no sink.
    pub output: String,
    /// Its consumer group.
    pub group: String,
    /// Whether it has `start: latest`.
    pub starts_at_end: bool,
}

impl FlowRecord {
    /// Adds the identity of a store. `changelog` and `group` are both declared names, or both names on the cluster.
    #[cfg(feature = "admin")]
    pub fn add_identity(&mut self, (changelog, group): (&str, &str), identity: StateIdentity) {
        let mut dependencies = identity.dependencies;
        dependencies.retain(|name, _| !crate::internal::reported::is_part(name));
        dependencies.retain(|_, one| matches!(one.kind, DependencyKind::Deletions | DependencyKind::Topic));
        if let Some(store) = changelog.strip_prefix(group).filter(|_| !dependencies.is_empty())
            && let Ok(json) = serde_json::to_string(&StateIdentity { dependencies, ..StateIdentity::default() })
        {
            self.deletions.insert(store.to_owned(), json);
        }
    }

    /// Tells the user how to start this flow despite a [`Conflict`]. For a loss or a repeat, this is the remedy if no
    /// migration covers the edit.
    pub fn remedy(&self, conflict: &Conflict) -> String {
        match conflict {
            Conflict::Repeated(repeat) => repeat.remedy(self),
            Conflict::Replaced(replaced) => self.start_command(&replaced.topic),
            Conflict::Refused { topic, refusal } => refusal.remedy(self, topic),
            Conflict::Unrecorded(unrecorded) => unrecorded.remedy(),
            Conflict::Unchecked(_) => "run `topology migrate`, or grant it Read on that changelog".to_owned(),
            Conflict::UncheckedSink(_) => format!(
                "run `topology migrate`, or grant it Read on the topics with the prefix `{}`",
                self.name_prefix()
            ),
            Conflict::Outdated(_) => format!(
                "run `topology migrate {}`, unless its offsets have expired or were reset; or {}",
                self.service,
                self.pending().remedy()
            ),
            _ => self.pending().remedy(),
        }
    }

    /// The prefix of the changelogs of its manifest on the cluster, unless their processor names its group.
    pub fn name_prefix(&self) -> String {
        format!("{}{}-", self.prefix, self.topology)
    }

    /// Tells the user how to choose where this flow starts in a source.
    fn start_command(&self, topic: &str) -> String {
        let service = &self.service;
        let replay =
            if self.changelogs.is_empty() { String::new() } else { format!(" and `topology replay {service}`") };
        format!(
            "stop the old flows, and run `topology offsets reset {service} --topic {topic} --to POINT`{replay}, where \
             POINT is the first record that they have not delivered"
        )
    }

    /// The sinks that it derives from a topic on the cluster; `None` if that topic is not a source.
    pub fn sinks_from(&self, name: &str) -> Option<BTreeSet<String>> {
        let source = self.sources.iter().find(|source| self.is_named(name, source))?;
        let outputs = self.own_links().filter(|link| link.input == *source).map(|link| &link.output);
        Some(outputs.filter(|output| self.sinks.contains(*output)).cloned().collect())
    }

    /// Whether `name` on the cluster is a declared topic, which has no prefix if it is external.
    fn is_named(&self, name: &str, topic: &str) -> bool {
        let is_topic = |name: &str| name == topic || self.renames.get(name).is_some_and(|current| current == topic);
        is_topic(name) || name.strip_prefix(&self.prefix).is_some_and(is_topic)
    }

    /// Whether `other` was recorded for the same manifest and environment.
    pub fn shares_manifest_with(&self, other: &Self) -> bool {
        (&self.topology, &self.prefix) == (&other.topology, &other.prefix)
    }

    pub(crate) fn pending(&self) -> PendingResults {
        PendingResults {
            service: self.service.clone(),
            has_state: !self.changelogs.is_empty(),
            outputs: &self.sinks | &self.changelogs,
            holders: self.holders.clone(),
            ..PendingResults::default()
        }
    }

    /// A copy of `earlier` in which the topics have the names that this flow uses.
    fn with_current_names(&self, earlier: &Self) -> Self {
        let name = |topic: &String| self.renames.get(topic).unwrap_or(topic).clone();
        let names = |topics: &BTreeSet<String>| topics.iter().map(name).collect();
        let held = |(topic, holder): &(String, String)| (name(topic), holder.clone());
        let link = |link: &Link| Link { input: name(&link.input), output: name(&link.output), ..link.clone() };
        let read = |(stage, topic): &(String, String)| (stage.clone(), name(topic));
        Self {
            sources: names(&earlier.sources),
            sinks: names(&earlier.sinks),
            holders: earlier.holders.iter().map(held).collect(),
            stage_sources: earlier.stage_sources.iter().map(read).collect(),
            former_stage_sources: earlier.former_stage_sources.iter().map(read).collect(),
            former_links: earlier.former_links.iter().map(link).collect(),
            repeating_links: earlier.repeating_links.iter().map(|(old, since)| (link(old), *since)).collect(),
            links: earlier.links.iter().map(link).collect(),
            former_sources: names(&earlier.former_sources),
            removed_holders: earlier.removed_holders.iter().map(|(holder, time)| (held(holder), *time)).collect(),
            ..earlier.clone()
        }
    }

    /// Whether this flow's manifest has a processor in `group` that writes `topic`.
    fn knows_writer(&self, group: &str, topic: &str) -> bool {
        self.links.iter().any(|link| link.group == group && link.output == topic)
    }
}

#[cfg(test)]
mod tests;
