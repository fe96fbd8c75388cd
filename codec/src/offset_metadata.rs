//! What a stateful processor says about its flow in the metadata of each committed offset.
//!
//! Nothing reads the changelog of a stage that was removed, so its identity cannot protect the results that the stage has yet to emit,
//! or the rows that it has yet to update and delete. The offsets outlast every stage. `lint --against`, `plan` and the service, even a
//! stateless one, all decide with [`PendingResults::stranded`] whether a flow can continue from them.
//!
//! The metadata has four parts: the address of the instance, the ids of the changelogs, the list that this module writes, and the ids of
//! `retired` changelogs.

mod retired;

use std::collections::BTreeSet;

use retired::RETIRED_LABEL;
pub use retired::{RetiredChangelogs, changelog_id};

/// Precedes the ids of the changelogs. Each has 16 hexadecimal digits, of which the first 8 are the [`hash`] of its name.
pub const CHANGELOGS_LABEL: &str = " changelogs1=";
/// Precedes the list. The number is the version of the format. Earlier releases skip it, because it is not hexadecimal.
const PENDING_LABEL: &str = " pending2=";
/// The list of format 1 has no rows, and describes some stages only by their kind, which starts their description in format 2.
const FORMAT_1_LABEL: &str = " pending1=";
/// Starts the description of a store whose rows an output has.
const ROWS: &str = "the rows of ";
/// Ends a list that is incomplete.
const TRUNCATED: &str = "...";
/// Brokers accept 4096 bytes by default, and the address and the retired changelogs need the rest.
const MAX_LENGTH: usize = 3500;

/// Where a flow holds back results, and what it reads and writes.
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
    /// Each output, with the description of a stage that holds back results for it, or [whose rows it has](rows_of). Descriptions are
    /// stored, so they never change.
    pub holders: BTreeSet<(String, String)>,
    /// Whether the holders are not known, because an earlier release has generated the code.
    pub is_unknown: bool,
}

impl PendingResults {
    /// Appends the list to the ids of the changelogs, as far as it is known and fits.
    pub fn to_metadata(&self, changelog_ids: &str) -> String {
        if self.is_unknown {
            return changelog_ids.to_owned();
        }
        let mut metadata = format!("{changelog_ids}{PENDING_LABEL}");
        // The entries of sinks come first, because an incomplete list still protects each store by its changelog id.
        let mut holders = Vec::from_iter(&self.holders);
        holders.sort_by_key(|(topic, _)| topic.ends_with("-changelog"));
        for (topic, holder) in holders {
            let entry = format!("{topic}:{holder},");
            if metadata.len() + entry.len() + TRUNCATED.len() > MAX_LENGTH {
                return metadata + TRUNCATED;
            }
            metadata.push_str(&entry);
        }
        metadata
    }

    /// Why this flow cannot continue from an offset of `topic` that has this metadata; `None` if it can.
    pub fn stranded(&self, topic: &str, metadata: &str) -> Option<String> {
        if !self.inputs.contains(topic) {
            return None;
        }
        let metadata = metadata.split_once(RETIRED_LABEL).map_or(metadata, |(other_parts, _)| other_parts);
        let parts = metadata.split_once(PENDING_LABEL).or_else(|| metadata.split_once(FORMAT_1_LABEL));
        let (ids, list) = parts.unwrap_or((metadata, TRUNCATED));
        let listed = list.split(',').filter_map(|entry| entry.split_once(':')).filter(|_| !self.is_unknown);
        self.stranded_among(listed).or_else(|| {
            let reason = "its offsets were committed with a state store that the flow no longer has, and do not record whether that \
                          store holds back results";
            (list.ends_with(TRUNCATED) && self.lacks_changelog(ids)).then(|| reason.to_owned())
        })
    }

    /// The same after a flow with these holders.
    pub fn stranded_among<'h>(&self, mut holders: impl Iterator<Item = (&'h str, &'h str)>) -> Option<String> {
        let (topic, holder) = holders.find(|&(topic, holder)| {
            self.outputs.contains(topic) && !self.holders.iter().any(|own| own.0 == topic && own.1.starts_with(holder))
        })?;
        Some(if holder.starts_with(ROWS) {
            format!("{holder} would stay in topic `{topic}` without their updates and deletions")
        } else {
            format!("the results that {holder} has held back would never reach topic `{topic}`")
        })
    }

    /// The step after which the flow can start. Both commands replace the metadata.
    pub fn remedy(&self) -> String {
        let service = &self.service;
        if self.has_state {
            return format!(
                "run `topology replay {service}` with the new flow (add `--restart` under `topology up`). A topic that is not compacted \
                 then loses the pending results of a removed stage; `topology processors reset {service}` writes all results again"
            );
        }
        format!(
            "stop the processor, and run `topology processors reset {service} --to TIME` with a time before the oldest record of those \
             results; `--to +0` discards them. Neither deletes rows from a compacted topic"
        )
    }

    fn lacks_changelog(&self, metadata: &str) -> bool {
        let is_own = |id: u64| self.outputs.iter().any(|output| u64::from(hash(output.as_bytes())) == id >> 32);
        !ids_after(CHANGELOGS_LABEL, metadata).all(is_own)
    }
}

/// The [changelog ids](changelog_id) that follow a label.
pub fn ids_after<'m>(label: &str, metadata: &'m str) -> impl Iterator<Item = u64> + use<'m> {
    let ids = metadata.split_once(label).and_then(|(_, rest)| rest.split(' ').next()).unwrap_or_default();
    (0..ids.len() / 16).filter_map(|at| u64::from_str_radix(ids.get(at * 16..(at + 1) * 16)?, 16).ok())
}

/// The description of a store whose rows a compacted topic or a table has.
pub fn rows_of(store: &str) -> String {
    format!("{ROWS}{store}")
}

/// FNV-1a. It is stored, so it never changes.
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
    fn the_offsets_of_an_earlier_release_need_all_their_changelogs() {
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
    fn a_list_that_exceeds_the_limit_of_a_broker_needs_all_its_changelogs() {
        let holders = (0..1000).map(|number| (format!("topic-{number}"), "a final window".to_owned())).collect();
        let metadata = PendingResults { holders, ..PendingResults::default() }.to_metadata(EARLIER_RELEASE);
        assert!(metadata.len() <= MAX_LENGTH);
        assert_eq!(flow(&["a"], &[]).stranded("orders", &metadata), None);
        assert!(flow(&["b"], &[]).stranded("orders", &metadata).is_some());
    }
}
