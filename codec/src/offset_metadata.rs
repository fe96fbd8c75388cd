//! The description of its flow that a stateful processor stores in the metadata of each committed offset.
//!
//! Nothing reads the changelog of a removed stage. The identity in that changelog therefore cannot protect the results
//! that the stage has not emitted yet, or the output rows that it would still update and delete. Committed offsets
//! outlive every stage, so they record these instead. `lint --against`, `plan` and the service, even a stateless one,
//! all call [`PendingResults::stranded`] to decide whether a flow can continue from the offsets.
//!
//! * `parts`: everything that the metadata of an offset can contain, as one type.
//! * `format`: its string and its size limit.
//! * `retired`: the changelogs of removed stores.
//! * `skips`: the records that an operator has asked to skip.
//! * `released` and [`sinks`]: functions that work on the string.

pub(crate) mod parts;
mod format;
mod retired;
#[doc(hidden)]
pub mod skips;
mod released;
pub mod sinks;

use std::collections::BTreeSet;

use crate::flow_record::CHANGELOG_SUFFIX;
use parts::{HolderList, OffsetMetadata};
pub use released::{CHANGELOGS_LABEL, UNKNOWN_TOPIC_ID, holders_in, ids_after, lists_pending_results};
pub use retired::{RetiredChangelogs, changelog_id};

/// The maximum number of changelog ids in the metadata, which brokers limit to 4096 bytes by default.
pub const MAX_CHANGELOG_IDS: usize = 200;
/// The prefix of the description of a store whose rows are written to an output.
const ROWS: &str = "the rows of ";

/// The stages in which a flow holds back results, and its input and output topics.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PendingResults {
    /// The name of the processor.
    pub service: String,
    /// Whether it has a state store.
    pub has_state: bool,
    /// The topics that it reads as a member of its group, except retry topics.
    pub inputs: BTreeSet<String>,
    /// The topics that it writes, including its changelogs.
    pub outputs: BTreeSet<String>,
    /// Pairs of an output topic and the description of a stage that holds back results for that topic, or [whose rows
    /// the topic contains](rows_of). Descriptions are stored, so their wording must never change.
    pub holders: BTreeSet<(String, String)>,
    /// Whether `holders` is unknown, because an earlier release generated the code.
    pub is_unknown: bool,
}

impl PendingResults {
    /// The list to store in the metadata; `None` if it is unknown.
    #[doc(hidden)]
    pub fn to_list(&self) -> Option<HolderList> {
        // Sinks come first, because a store that truncation removes is still protected by its changelog id.
        let mut holders: Vec<_> = self.holders.iter().cloned().collect();
        holders.sort_by_key(|(topic, _)| topic.ends_with(CHANGELOG_SUFFIX));
        (!self.is_unknown).then_some(HolderList { holders, is_truncated: false, is_format_1: false })
    }

    /// Why this flow cannot continue from an offset of `topic` that has this metadata; `None` if it can.
    pub fn stranded(&self, topic: &str, metadata: &str) -> Option<String> {
        if !self.inputs.contains(topic) {
            return None;
        }
        let metadata = OffsetMetadata::parse(metadata);
        let is_incomplete = metadata.pending.as_ref().is_none_or(|list| list.is_truncated);
        let listed = metadata.holders().filter(|_| !self.is_unknown);
        self.stranded_among(listed).or_else(|| {
            let reason = "its offsets were committed with a state store that the flow no longer has, and do not record whether that \
                          store holds back results";
            (is_incomplete && self.lacks_changelog(metadata.changelog_ids())).then(|| reason.to_owned())
        })
    }

    /// Describes each stage that held back results at an offset with this metadata, and that this flow lacks.
    #[doc(hidden)]
    pub fn held_back(&self, metadata: &str) -> Vec<String> {
        let metadata = OffsetMetadata::parse(metadata);
        let stages = metadata.holders().filter(|(_, holder)| !self.is_unknown && !holder.starts_with(ROWS));
        stages.filter_map(|stage| self.stranded_among(std::iter::once(stage))).collect()
    }

    /// Why this flow cannot replace a flow that has these [holders](Self::holders); `None` if it can.
    pub fn stranded_among<'h>(&self, mut holders: impl Iterator<Item = (&'h str, &'h str)>) -> Option<String> {
        let (topic, holder) = holders.find(|&(topic, holder)| {
            self.outputs.contains(topic) && !self.holders.iter().any(|own| own.0 == topic && own.1.starts_with(holder))
        })?;
        Some(if holder.starts_with(ROWS) {
            format!("{holder} would stay in topic `{topic}` without their updates and deletions")
        } else {
            Self::held_back_reason(topic, holder)
        })
    }

    /// Why a flow must not lose this holder of results for `topic`.
    #[doc(hidden)]
    pub fn held_back_reason(topic: &str, holder: &str) -> String {
        format!("the results that {holder} has held back would never reach topic `{topic}`")
    }

    /// Tells the user how to start the flow without a migration. Both suggested commands replace the metadata.
    pub fn remedy(&self) -> String {
        let service = &self.service;
        if self.has_state {
            return format!(
                "run `topology replay {service}` with the new flow (add `--restart` under `topology up`). A topic that is not compacted \
                 then loses the pending results of a removed stage; `topology processors reset {service}` writes all results again"
            );
        }
        format!(
            "run `topology processors reset {service} --to TIME` while the processor is stopped. Choose a time before the oldest record \
             of the pending results. A reset deletes no rows from a compacted topic"
        )
    }

    fn lacks_changelog(&self, ids: &[u64]) -> bool {
        let is_own = |id: u64| self.outputs.iter().any(|output| u64::from(hash(output.as_bytes())) == id >> 32);
        !ids.iter().copied().all(is_own)
    }
}

/// Describes a store whose rows are written to a compacted topic or a table.
pub fn rows_of(store: &str) -> String {
    format!("{ROWS}{store}")
}

/// The 32-bit FNV-1a hash. Its results are stored, so it must never change.
pub fn hash(bytes: &[u8]) -> u32 {
    bytes.iter().fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193))
}

#[cfg(test)]
mod tests {
    use super::*;

    const EARLIER_RELEASE: &str = "host - changelogs1=e40c292c462054ec";

    fn flow(outputs: &[&str], holders: &[(&str, &str)]) -> PendingResults {
        PendingResults {
            inputs: ["orders".to_owned()].into(),
            outputs: outputs.iter().map(ToString::to_string).collect(),
            holders: holders.iter().map(|&(topic, holder)| (topic.to_owned(), holder.to_owned())).collect(),
            ..PendingResults::default()
        }
    }

    #[test]
    fn format_1_protects_a_topic_while_the_flow_writes_it() {
        let before = flow(&["a", "sums"], &[("sums", "stage `seldom`")]);
        let metadata = format!("{EARLIER_RELEASE} pending1=sums:stage `seldom`,");
        assert_eq!(
            flow(&["sums"], &[]).stranded("orders", &metadata).as_deref(),
            Some("the results that stage `seldom` has held back would never reach topic `sums`")
        );
        assert_eq!(before.stranded("orders", &metadata), None);
        assert_eq!(flow(&["other"], &[]).stranded("orders", &metadata), None);
        assert_eq!(flow(&["sums"], &[]).stranded("no-longer-read", &metadata), None);
    }

    #[test]
    fn format_2_names_every_stage_and_continues_from_format_1() {
        let window = |stage| format!("a final window (stage `{stage}`)");
        let before = flow(&["sums"], &[("sums", &window("hours")), ("sums", &rows_of("stage `totals`"))]);
        let metadata = before.to_metadata("");
        assert_eq!(metadata, " pending2=sums:a final window (stage `hours`),sums:the rows of stage `totals`,");
        assert_eq!(before.stranded("orders", &metadata), None);
        assert_eq!(before.stranded("orders", " pending1=sums:a final window,"), None);
        assert!(flow(&["sums"], &[]).stranded("orders", " pending1=sums:a final window,").is_some());
        let reason = |stage| flow(&["sums"], &[("sums", &window(stage))]).stranded("orders", &metadata);
        assert!(reason("hours-2").is_some_and(|reason| reason.contains("(stage `hours`) has held back")));
        assert!(reason("hours").is_some_and(|reason| reason.starts_with("the rows of stage `totals` would stay")));
    }

    #[test]
    fn offsets_of_an_earlier_release_require_all_their_changelogs() {
        assert_eq!(flow(&["a"], &[]).stranded("orders", EARLIER_RELEASE), None);
        assert!(flow(&["b"], &[]).stranded("orders", EARLIER_RELEASE).is_some());
        for metadata in ["", "host -", " changelogs1=ééééééééé", " pending1=,:,é"] {
            assert_eq!(flow(&["b"], &[]).stranded("orders", metadata), None);
        }
    }

    #[test]
    fn code_of_an_earlier_release_records_no_list_and_accepts_any() {
        let (old, regenerated) = (
            PendingResults { is_unknown: true, ..flow(&["a", "sums"], &[]) },
            flow(&["a", "sums"], &[("sums", "a `process`")]),
        );
        assert_eq!(old.to_metadata(EARLIER_RELEASE), EARLIER_RELEASE);
        assert_eq!(old.stranded("orders", &regenerated.to_metadata(EARLIER_RELEASE)), None);
    }

    #[test]
    fn a_truncated_list_requires_all_its_changelogs() {
        let holders = (0..1000).map(|number| (format!("topic-{number}"), "a final window".to_owned())).collect();
        let metadata = PendingResults { holders, ..PendingResults::default() }.to_metadata(EARLIER_RELEASE);
        assert!(metadata.len() <= format::MAX_LENGTH);
        assert_eq!(flow(&["a"], &[]).stranded("orders", &metadata), None);
        assert!(flow(&["b"], &[]).stranded("orders", &metadata).is_some());
    }
}
