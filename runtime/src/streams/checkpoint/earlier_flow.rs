//! Checks that a flow can continue from offsets that were committed by a flow with other stores.
//!
//! The offset metadata usually decides this without a scan. But offsets expire, and tools and earlier releases
//! overwrite their metadata, so the checkpoints in the changelogs are the fallback. All methods block.

use std::collections::{BTreeMap, BTreeSet};

use rdkafka::error::KafkaResult;
use topology_codec::internal::migration::Returning;
use topology_codec::offset_metadata::RetiredChangelogs;
use topology_codec::state_identity::StateIdentity;

use super::changelog_ids::ChangelogIds;
use super::format::{InputOffset, OffsetCheckpoint, differ};
use super::recovery::{Recovered, Recovery};
use crate::engine::group::checkpointer::GroupOffset;
use crate::librdkafka::TopicId;
use crate::service::ServiceError;

const REMOVED_STORE: &str = "the flow no longer has a state store of its last checkpoint, and the group's offsets, which have expired \
                             or were reset, do not record whether that store holds back results";

impl Recovery {
    /// Checks that the changelogs with these ids reflect every input record before `offsets`.
    pub(super) fn check_flow(
        &self,
        ids: &ChangelogIds,
        offsets: &[GroupOffset],
    ) -> KafkaResult<Result<(), ServiceError>> {
        Ok(self.refusal(ids, offsets)?.map_or(Ok(()), |reason| Err(self.layout.repair.outdated_state(&reason))))
    }

    /// Why the flow cannot continue from its state and the group's offsets; `None` if it can.
    pub(crate) fn outdated(&self) -> KafkaResult<Option<String>> {
        if let Some(flow_check) = &self.layout.flow_check
            && let Some(conflict) = flow_check.conflict(&self.config, &self.shutdown)?
        {
            return Ok(Some(conflict.to_string()));
        }
        self.refusal(&self.changelog_ids()?, &self.probe.committed(&self.layout.inputs)?)
    }

    /// Those of the `stores` whose changelogs are retired, each with its id in the offset metadata.
    pub(crate) fn returning<'i>(
        &self,
        stores: impl Iterator<Item = (&'static str, &'i StateIdentity)>,
    ) -> KafkaResult<BTreeMap<&'static str, (Returning, u64)>> {
        let ids = self.changelog_ids()?;
        let offsets = self.probe.committed(&self.layout.inputs)?.into_iter().filter(|own| own.offset.is_some());
        let offsets: Vec<_> = offsets.map(|own| (own.topic, own.metadata)).collect();
        let returning = stores.filter_map(|(changelog, own)| {
            let id = ids.entry(changelog)?;
            Some((changelog, (Returning::of(own, id, &offsets)?, id)))
        });
        Ok(returning.collect())
    }

    fn refusal(&self, ids: &ChangelogIds, offsets: &[GroupOffset]) -> KafkaResult<Option<String>> {
        let changelogs = &self.layout.changelogs;
        let is_retired = |name: &&&str| offsets.iter().any(|offset| ids.is_retired(name, &offset.metadata));
        if let Some(changelog) = changelogs.iter().find(is_retired) {
            return Ok(Some(RetiredChangelogs::reason(changelog)));
        }
        // An aggregate has the same single store in every version.
        if self.layout.repair.is_aggregate {
            return Ok(None);
        }
        let listed = |(index, offset): (usize, &GroupOffset)| {
            Some(Recovered {
                index,
                offset: offset.offset?,
                changelogs: vec![ChangelogIds::listed_in(&offset.metadata)?],
            })
        };
        let mut commits = self.find(offsets)?;
        let has_removed_store = |commit: &Recovered| {
            ChangelogIds::listed_in(&offsets[commit.index].metadata).is_none()
                && commit.changelogs.iter().all(|flow| !flow.are_among(changelogs))
        };
        // A partition retains the checkpoint of an earlier flow until its task commits. If the last flow lacked the store
        // too, the removal was accepted then.
        let is_accepted =
            self.last_changelogs().is_some_and(|last| last.iter().all(|it| changelogs.contains(&it.as_str())));
        if commits.iter().any(has_removed_store) && (!is_accepted || self.may_lack_checkpoint(ids, &commits, offsets)) {
            return Ok(Some(REMOVED_STORE.to_owned()));
        }
        commits.extend(offsets.iter().enumerate().filter_map(listed));
        for changelog in changelogs {
            if self.was_bypassed(changelog, &commits, offsets)? {
                return Ok(Some(RetiredChangelogs::reason(changelog)));
            }
        }
        Ok(None)
    }

    /// Finds a changelog that was recreated after a flow with the ids `before`, and whose state this flow needs.
    ///
    /// It is not needed if its stage was removed in between, because a stage that returns then starts with empty state.
    /// Nor is it if an offset has the new id, which only a replay or an instance that has passed this check commits.
    pub(super) fn lost_changelog(
        &self,
        (before, ids): (&ChangelogIds, &ChangelogIds),
        offsets: &[GroupOffset],
    ) -> Option<&'static str> {
        let was_removed = |name: &str| match self.last_changelogs() {
            Some(last) => !last.contains(name),
            None => offsets.iter().any(|offset| before.is_retired(name, &offset.metadata)),
        };
        let is_in_use =
            |name: &str| offsets.iter().any(|offset| ChangelogIds::in_metadata(&offset.metadata).agree_on(ids, name));
        let mut recreated = self.layout.changelogs.iter().copied().filter(|name| before.is_recreated_in(ids, name));
        recreated.find(|name| !was_removed(name) && !is_in_use(name))
    }

    /// Whether the last checkpoint of a partition may have been in a changelog that was removed or recreated: a flow with
    /// such a changelog has announced the partition, and `commits` has no checkpoint of that flow or a later one.
    pub(super) fn may_lack_checkpoint(
        &self,
        ids: &ChangelogIds,
        commits: &[Recovered],
        offsets: &[GroupOffset],
    ) -> bool {
        let is_missing = |input: &InputOffset, flow: &ChangelogIds| {
            input.offset > 0 && unrecovered((input, flow), commits, offsets).is_some_and(|own| !own.has_checkpoint())
        };
        self.scan().announcements().any(|OffsetCheckpoint { inputs, flow, .. }| {
            !flow.changelogs.remain_in(ids) && inputs.iter().any(|input| is_missing(input, &flow.changelogs))
        })
    }

    /// The changelogs of the last flow that has committed, if one of this flow's changelogs records that.
    pub(super) fn last_changelogs(&self) -> Option<&BTreeSet<String>> {
        self.layout.flow_check.as_ref()?.last_changelogs()
    }

    /// Whether a flow that lacked this changelog has committed an input offset past the changelog's own checkpoint.
    /// A new stage does not count, because it has no checkpoint for a partition until its flow commits that partition.
    fn was_bypassed(
        &self,
        changelog: &'static str,
        commits: &[Recovered],
        offsets: &[GroupOffset],
    ) -> KafkaResult<bool> {
        let without = commits.iter().filter(|commit| commit.changelogs.iter().all(|flow| !flow.contains(changelog)));
        let without: Vec<(&GroupOffset, i64)> = without.map(|commit| (&offsets[commit.index], commit.offset)).collect();
        if without.is_empty() {
            return Ok(false);
        }
        let is_chosen = |number: i32| without.iter().any(|(input, _)| input.partition == number);
        let checkpoints = self.inputs_in(changelog, is_chosen)?;
        for (input, offset) in without {
            let is_same = |own: &&InputOffset| own.topic == input.topic && own.partition == input.partition;
            let own: Vec<&InputOffset> = checkpoints.iter().filter(is_same).collect();
            if !own.is_empty() && are_behind(&own, self.probe.ids(&[&input.topic])?.pop(), offset) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// The group's offset in a partition that a flow has announced, unless `commits` has a checkpoint of that flow or a later
/// one.
pub(super) fn unrecovered<'o>(
    (input, flow): (&InputOffset, &ChangelogIds),
    commits: &[Recovered],
    offsets: &'o [GroupOffset],
) -> Option<&'o GroupOffset> {
    let index = offsets.iter().position(|own| own.topic == input.topic && own.partition == input.partition)?;
    let is_found = |commit: &Recovered| {
        commit.index == index && (commit.offset > input.offset || commit.changelogs.contains(flow))
    };
    (!commits.iter().any(is_found)).then(|| &offsets[index])
}

/// Whether all checkpoints of an input partition are before `offset` in the topic with this id. A checkpoint past
/// `offset` is harmless: another instance of this flow wrote it after the offset fetch.
fn are_behind(checkpoints: &[&InputOffset], id: Option<TopicId>, offset: i64) -> bool {
    // A checkpoint of a deleted topic of the same name covers no record of the current topic.
    checkpoints.iter().map(|own| if differ(own.id, id) { 0 } else { own.offset }).all(|own| own < offset)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_checkpoint_of_a_deleted_input_covers_no_record_of_the_recreated_one() {
        let checkpoint = InputOffset { topic: "orders".to_owned(), id: Some((1, 1)), partition: 0, offset: 1000 };
        assert!(!are_behind(&[&checkpoint], Some((1, 1)), 1000));
        assert!(are_behind(&[&checkpoint], Some((1, 1)), 1001));
        assert!(are_behind(&[&checkpoint], Some((2, 2)), 50));
        assert!(!are_behind(&[&checkpoint], Some((2, 2)), 0));
    }
}
