//! Decides whether a flow can follow the earlier flows of its manifest.
//!
//! Pending results must reach their topics for as long as any processor writes those topics, and no record may reach a
//! store [twice](super::repeat).

use std::collections::BTreeSet;
use std::fmt;

use super::{FlowRecord, Refusal, Repeat, Replaced, TopicGraph, Unchecked, Unrecorded};
use crate::offset_metadata::{PendingResults, RetiredChangelogs, rows_of};
#[cfg(feature = "admin")]
use crate::state_identity::StateIdentity;

/// Why a flow cannot start. `Display` gives the reason as a clause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Conflict {
    /// Pending results of its earlier flow would not reach a topic that it writes.
    Stranded(String),
    /// They would not reach a topic that it feeds through other processors.
    Rerouted(String),
    /// It writes a topic in place of another processor, whose pending results it lacks.
    TakenOver {
        /// The consumer group of that processor.
        group: String,
        /// Which results are affected.
        reason: String,
    },
    /// A stage would process records twice.
    Repeated(Repeat),
    /// It would continue from offsets after which another path has delivered the records.
    Replaced(Replaced),
    /// It must wait for another processor. A service does so instead of refusing to start.
    Unrecorded(Unrecorded),
    /// It has a new path that it cannot check. A service waits until that is resolved.
    Unchecked(Unchecked),
    /// It starts to write this topic, for which a hidden changelog may hold back results. A service waits too.
    UncheckedSink(String),
    /// `apply` has found a conflict, and has marked its offsets.
    Refused {
        /// The source with the mark.
        topic: String,
        /// The kind of that conflict.
        refusal: Refusal,
    },
    /// This changelog belongs to a stage that was removed and has returned.
    Outdated(String),
    /// A store was removed, and the offsets have expired. Its changelog may have the only copy of some of them.
    LostCheckpoint,
}

impl FlowRecord {
    /// Why this flow cannot start. `earlier` is the last flow of its group, unless the group is new. `others` are the
    /// last flows of other groups. `written` is the result of [`repeats_for`](Self::repeats_for) for all last flows.
    pub fn conflicts(&self, earlier: Option<&Self>, others: &[&Self], written: Vec<Repeat>) -> Vec<Conflict> {
        let earlier = earlier.map(|earlier| self.with_current_names(earlier));
        let loss = earlier.as_ref().and_then(|earlier| self.loss_in_group(earlier));
        let mut found = Vec::from_iter(loss.or_else(|| self.takeover(earlier.as_ref(), others)));
        let own = earlier.iter().flat_map(|earlier| self.repeats_since(earlier)).filter(|repeat| repeat.link.is_none());
        let mut repeats: Vec<Repeat> = own.chain(written).collect();
        // The remedy depends only on the topic, so one repeat for each is enough.
        repeats.sort_by_key(|repeat| {
            (repeat.topic.clone(), repeat.link.is_some(), !repeat.is_certain, repeat.is_suspected)
        });
        repeats.dedup_by_key(|repeat| (repeat.topic.clone(), repeat.link.is_some()));
        found.extend(repeats.into_iter().map(Conflict::Repeated));
        found
    }

    fn loss_in_group(&self, earlier: &Self) -> Option<Conflict> {
        let stranded = self.pending().stranded_among(pairs(&earlier.holders)).map(Conflict::Stranded);
        stranded.or_else(|| self.chained().stranded_among(pairs(&earlier.chained().holders)).map(Conflict::Rerouted))
    }

    /// The sinks and the buffering stages, extended to the topics that other processors derive from those sinks. Output
    /// rows are omitted, because the identity of a downstream table protects them.
    fn chained(&self) -> PendingResults {
        let downstream = TopicGraph::downstream(&self.links);
        let outputs = downstream.reachable(self.sinks.iter().map(String::as_str));
        let mut holders = BTreeSet::new();
        for (topic, holder) in pairs(&self.holders).filter(|(_, holder)| !has_rows(holder)) {
            holders.extend(downstream.reachable([topic]).into_iter().map(|it| (it.to_owned(), holder.to_owned())));
        }
        PendingResults { outputs: outputs.into_iter().map(str::to_owned).collect(), holders, ..Default::default() }
    }

    fn takeover(&self, earlier: Option<&Self>, others: &[&Self]) -> Option<Conflict> {
        let is_new = |topic: &&String| earlier.is_none_or(|earlier| !earlier.sinks.contains(*topic));
        let new_sinks: Vec<&String> = self.sinks.iter().filter(is_new).collect();
        let others = others.iter().filter(|other| !new_sinks.is_empty() && other.group != self.group);
        let others: Vec<Self> = others.map(|other| self.with_current_names(other)).collect();
        others.iter().find_map(|other| {
            let is_taken = |topic: &String| {
                let has_replaced = |later: &Self| {
                    later.started > other.started
                        && later.sinks.contains(topic)
                        && !later.knows_writer(&other.group, topic)
                };
                new_sinks.contains(&topic)
                    && !self.knows_writer(&other.group, topic)
                    && !other.knows_writer(&self.group, topic)
                    && !others.iter().any(has_replaced)
            };
            let holders = other.holders.iter().chain(other.removed_holders.keys());
            let holders: BTreeSet<_> = holders.filter(|(topic, _)| is_taken(topic)).cloned().collect();
            let reason = if earlier.is_none() && self.recomputes(other) {
                self.undeleted_rows(other, &holders)
            } else {
                PendingResults { holders: BTreeSet::new(), ..self.pending() }.stranded_among(pairs(&holders))
            };
            Some(Conflict::TakenOver { group: other.group.clone(), reason: reason? })
        })
    }

    /// Whether a new group with this flow computes the results of a removed processor again. If that processor remains,
    /// its sink has moved, and a recomputation would repeat results without notice.
    fn recomputes(&self, other: &Self) -> bool {
        !self.starts_at_end && self.links.iter().all(|link| link.group != other.group)
    }

    /// A processor that starts with empty state deletes only the rows that it has written itself.
    fn undeleted_rows(&self, other: &Self, holders: &BTreeSet<(String, String)>) -> Option<String> {
        let mut rows = pairs(holders).filter(|(_, holder)| has_rows(holder)).peekable();
        rows.peek()?;
        let reason = self.pending().stranded_among(rows);
        #[cfg(feature = "admin")]
        let reason = reason.or_else(|| {
            self.deletions.iter().find_map(|(store, own)| {
                let read = |json: &str| serde_json::from_str::<StateIdentity>(json).ok();
                read(own)?.adopt(&read(other.deletions.get(store)?)?).err().map(|edit| edit.reason)
            })
        });
        // Without that feature, this flow has no stores to compare.
        #[cfg(not(feature = "admin"))]
        let _ = other;
        reason
    }
}

impl Conflict {
    /// What the processor would do if it started, as a predicate.
    pub fn consequence(&self) -> &'static str {
        match self.kind() {
            Refusal::Loss => "would lose results",
            Refusal::Repeat => "would process records twice",
            Refusal::Unrecorded => "has a new path to a state store",
        }
    }

    /// The kind of this conflict.
    pub fn kind(&self) -> Refusal {
        match self {
            Self::Repeated(_) | Self::Replaced(_) => Refusal::Repeat,
            Self::Unrecorded(_) | Self::Unchecked(_) => Refusal::Unrecorded,
            Self::Refused { refusal, .. } => *refusal,
            _ => Refusal::Loss,
        }
    }
}

impl fmt::Display for Conflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Stranded(reason) | Self::Rerouted(reason) => f.write_str(reason),
            Self::TakenOver { group, reason } => write!(f, "it takes over a sink of group `{group}`, and {reason}"),
            Self::Repeated(repeat) => repeat.fmt(f),
            Self::Replaced(replaced) => replaced.fmt(f),
            Self::Unrecorded(unrecorded) => unrecorded.fmt(f),
            Self::Unchecked(unchecked) => unchecked.fmt(f),
            Self::UncheckedSink(topic) => write!(
                f,
                "it starts to write `{topic}`, for which another processor may hold back results, and ACLs hide the \
                 changelogs that would show that"
            ),
            Self::Refused { topic, .. } => write!(
                f,
                "`topology apply` has found that in the changelogs of other flows, and has marked its offsets in `{topic}`"
            ),
            Self::Outdated(changelog) => f.write_str(&RetiredChangelogs::reason(changelog)),
            Self::LostCheckpoint => f.write_str(
                "the flow no longer has a state store of its last checkpoint, and the group's offsets have expired or were reset",
            ),
        }
    }
}

fn pairs(holders: &BTreeSet<(String, String)>) -> impl Iterator<Item = (&str, &str)> {
    holders.iter().map(|(topic, holder)| (topic.as_str(), holder.as_str()))
}

fn has_rows(holder: &str) -> bool {
    holder.starts_with(&rows_of(""))
}
