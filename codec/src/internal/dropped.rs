//! Finds the removed or bypassed stages whose pending results a migration can discard.
//!
//! The migration deletes them from the offset metadata and the flow records, after which the checks accept the new flow.
//! It leaves their changelogs alone, so the old flow can continue until the new one has committed.

use std::collections::{BTreeMap, BTreeSet};

use crate::flow_record::{CHANGELOG_SUFFIX, FlowRecord};
use crate::offset_metadata::parts::OffsetMetadata;
use crate::offset_metadata::{PendingResults, rows_of};

const ROWS_STAY: &str = "drop (they stay in that topic until the new flow replaces them)";
const NEVER_EMITTED: &str = "drop (they are never emitted)";

/// The lines of a report for each dropped stage, by the name in its changelog.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DroppedStages(pub BTreeMap<String, BTreeSet<String>>);

impl DroppedStages {
    /// Adds the stages of offset metadata that `flow` drops, and returns the metadata without them.
    pub fn take_from_metadata(&mut self, flow: &PendingResults, metadata: &str) -> String {
        let mut parts = OffsetMetadata::parse(metadata);
        let count = parts.holders().count();
        parts.retain_holders(|topic, holder| !self.add(flow, topic, holder));
        if parts.holders().count() == count { metadata.to_owned() } else { parts.encode() }
    }

    /// Moves the stages that `flow` drops out of an `earlier` record, if that belongs to the same group.
    pub fn take_from_record(&mut self, flow: &FlowRecord, earlier: &mut FlowRecord) {
        if earlier.group == flow.group && flow.shares_manifest_with(earlier) {
            let own = flow.pending();
            earlier.holders.retain(|(topic, holder)| !self.add(&own, flow.renames.get(topic).unwrap_or(topic), holder));
        }
    }

    /// Returns whether the results of this holder for `topic` are dropped.
    fn add(&mut self, flow: &PendingResults, topic: &str, holder: &str) -> bool {
        let is_stranded = flow.stranded_among(std::iter::once((topic, holder))).is_some();
        // Without rows or suppressed updates, a store downstream would retract or join wrong values from then on.
        let is_append_only =
            ["a final window", "a stream-stream join", "a `process`"].iter().any(|kind| holder.starts_with(kind));
        let is_dropped = is_stranded && (is_append_only || !topic.ends_with(CHANGELOG_SUFFIX));
        let stage = holder.split_once("stage `").and_then(|(_, rest)| rest.split_once('`'));
        let Some((stage, _)) = stage.filter(|_| is_dropped) else { return false };
        self.0.entry(stage.to_owned()).or_default().insert(if holder.starts_with(&rows_of("")) {
            format!("rows for `{topic}`: {ROWS_STAY}")
        } else {
            format!("pending results for `{topic}`: {NEVER_EMITTED}")
        });
        true
    }
}
