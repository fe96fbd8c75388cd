//! Finds the records that would take neither path or both, if the offsets were handed over now.

use std::collections::BTreeSet;
use std::time::Duration;

use codec::flow_record::GroupInput;
use codec::offset_metadata::hash;
use topology::internal::compatibility::PathStart;

use super::input::InputOffsets;
use super::stop::pause_for;
use super::{PathMigration, refusal};
use crate::failure::Failure;
use crate::operations::plan::abandoned::SUFFIXES;

const RUN_OLD_FLOW: &str = "start the previous version of its processor, and migrate while it is running";
/// How long a topic must get no record, before two groups are expected to stop at its end.
const QUIET_PERIOD: Duration = Duration::from_secs(2);
const PAUSE: &str = "pause the producers of that topic, and migrate when both groups have read it to the end";

/// Records that only `--force` skips or repeats.
struct PathGap {
    groups: Vec<String>,
    reason: String,
    remedy: &'static str,
}

impl PathMigration<'_> {
    /// Fails before anything is stopped if a gap cannot close.
    pub fn check(&self) -> Result<(), Failure> {
        for gap in self.gaps()?.into_iter().filter(|_| !self.is_forced) {
            if gap.groups.iter().try_fold(true, |all, group| Ok::<_, Failure>(all && !self.runs(group)?))? {
                return Err(self.refuse(&gap.reason, gap.remedy));
            }
        }
        if self.is_forced || self.is_decided()? {
            return Ok(());
        }
        for [one, other] in self.aligned_inputs()? {
            if (self.runs(&one.group)? || self.runs(&other.group)?) && !self.is_quiet(&one)? {
                let GroupInput { group, topic } = one;
                let reason = format!(
                    "groups `{group}` and `{}` both read `{topic}`, and cannot stop at the same offsets while it gets records",
                    other.group
                );
                return Err(self.refuse(&reason, PAUSE));
            }
        }
        Ok(())
    }

    /// Accepts the gaps, and adds the present ones to the losses.
    pub fn force(&mut self) -> Result<(), Failure> {
        self.is_forced = true;
        for [one, other] in self.aligned_inputs()? {
            let GroupInput { group, topic } = one;
            let loss = format!(
                "records of `{topic}` that only `{group}` or only `{}` has read are skipped or repeated",
                other.group
            );
            self.change.losses.insert(loss);
        }
        let gaps = self.gaps()?.into_iter();
        self.change
            .losses
            .extend(gaps.map(|gap| format!("records are skipped or repeated if this remains: {}", gap.reason)));
        Ok(())
    }

    pub(super) fn require_no_gap(&self) -> Result<(), Failure> {
        self.gaps()?.first().filter(|_| !self.is_forced).map_or(Ok(()), |gap| Err(self.refuse(&gap.reason, gap.remedy)))
    }

    /// The inputs that must be read to their ends.
    pub(super) fn drained_inputs(&self) -> Result<Vec<&GroupInput>, Failure> {
        let old = self.change.old.iter().filter(|(_, old)| old.is_drained);
        let mut inputs: Vec<&GroupInput> = old.map(|(input, _)| input).collect();
        for (input, _) in self.change.new.iter().filter(|(_, start)| **start == PathStart::End) {
            inputs.extend(self.is_in_use(input, &self.offsets(input)?).then_some(input));
        }
        Ok(inputs)
    }

    fn gaps(&self) -> Result<Vec<PathGap>, Failure> {
        let mut gaps = Vec::new();
        if self.is_decided()? {
            return Ok(gaps);
        }
        self.require_old_offsets()?;
        for input in self.drained_inputs()?.into_iter().filter(|input| !self.is_taken_over(input)) {
            gaps.extend(self.unread(input, &self.offsets(input)?)?);
        }
        for group in &self.change.groups {
            for topic in self.abandoned_topics(group)? {
                let offsets = InputOffsets::fetch(self.context, self.group_id(group), &topic)?;
                gaps.extend(self.unread(&GroupInput { group: group.clone(), topic }, &offsets)?);
            }
        }
        for [one, other] in self.aligned_inputs()? {
            gaps.extend(self.misalignment(&one, &other)?);
        }
        Ok(gaps)
    }

    /// The pairs of inputs that must stop at the same offsets, because one set of offsets continues both.
    pub(super) fn aligned_inputs(&self) -> Result<Vec<[GroupInput; 2]>, Failure> {
        let mut pairs = Vec::new();
        for (input, start) in &self.change.new {
            let mut readers: BTreeSet<GroupInput> = start.predecessors(input).collect();
            readers.extend(self.is_in_use(input, &self.offsets(input)?).then(|| input.clone()));
            pairs.extend(readers.iter().zip(readers.iter().skip(1)).map(|(one, other)| [one.clone(), other.clone()]));
        }
        Ok(pairs)
    }

    /// A refusal that `--force` overrides.
    pub(super) fn refuse(&self, reason: &str, remedy: &str) -> Failure {
        let processor = self.processors().pop().unwrap_or_default();
        refusal(reason, &format!("{remedy}. `topology migrate {processor} --force` skips or repeats these records"))
    }

    fn is_quiet(&self, input: &GroupInput) -> Result<bool, Failure> {
        let offsets = self.offsets(input)?;
        let before = offsets.ends(self.context)?;
        pause_for(QUIET_PERIOD)?;
        Ok(self.distance(&before, &offsets.ends(self.context)?)? == 0)
    }

    /// Whether the new path reads what an old input leaves.
    fn is_taken_over(&self, old: &GroupInput) -> bool {
        self.change.new.iter().any(|(input, start)| start.predecessors(input).any(|it| it == *old))
    }

    /// Fails unless the offsets of the old path show how far it has delivered the records.
    fn require_old_offsets(&self) -> Result<(), Failure> {
        for (input @ GroupInput { group, topic }, old) in &self.change.old {
            let offsets = self.offsets(input)?;
            let lists: Vec<Vec<u32>> =
                offsets.metadata().filter_map(|it| it.reached.or(it.sinks).or(it.stateful_sinks)).collect();
            let is_dropped = |sink: &&String| lists.iter().any(|list| !list.contains(&hash(sink.as_bytes())));
            let reason = if !offsets.exist() && offsets.has_had_records() {
                format!("group `{group}` has no offsets in `{topic}`; they may have expired")
            } else if let Some(next) = offsets.successor().filter(|next| !self.change.new.contains_key(next)) {
                format!("group `{}` has already replaced `{group}` in `{topic}`", next.group)
            } else if let Some(sink) = old.outputs.iter().find(is_dropped).filter(|_| old.successor.is_none()) {
                format!("group `{group}` has already read on in `{topic}` without writing `{sink}`")
            } else {
                continue;
            };
            return Err(refusal(&reason, &self.manual_remedy()));
        }
        Ok(())
    }

    fn manual_remedy(&self) -> String {
        let inputs = self.change.new.iter().filter(|(_, start)| start.is_moved());
        let commands = inputs.filter_map(|(GroupInput { group, topic }, _)| {
            let service = &self.edit.declared.get(group)?.service;
            let replay =
                if self.is_stateful(group) { format!(" and `topology replay {service}`") } else { String::new() };
            Some(format!("`topology offsets reset {service} --topic {topic} --to POINT`{replay}"))
        });
        format!(
            "stop the old flows, and run {}, where POINT is the first record that they have not delivered",
            commands.collect::<Vec<_>>().join(", ")
        )
    }

    /// The internal topics and retry topics of a group whose records only its old flow can deliver.
    fn abandoned_topics(&self, group: &str) -> Result<BTreeSet<String>, Failure> {
        let owner = self.context.owner(&self.group_id(group))?;
        let mut outputs =
            self.change.old.iter().filter(|(input, _)| input.group == group).flat_map(|(_, old)| &old.outputs);
        let is_cut_off = outputs.any(|topic| self.change.old.keys().any(|input| input.topic == *topic));
        let mut kept = self.context.internal_topics(self.context.service_of(&owner).filter(|_| !is_cut_off));
        if self.converted.iter().any(|name| name == owner.name()) {
            kept.retain(|topic| !SUFFIXES.iter().any(|suffix| topic.ends_with(suffix)));
        }
        let prefix = format!("{}-", owner.group);
        let topics = self.context.group_status(&owner.group)?.partitions.into_iter().map(|partition| partition.topic);
        Ok(topics
            .filter(|it| it.starts_with(&prefix) && !kept.contains(it) && self.context.declared_topic(it).is_none())
            .collect())
    }

    fn unread(&self, input: &GroupInput, offsets: &InputOffsets) -> Result<Option<PathGap>, Failure> {
        let GroupInput { group, topic } = input;
        let lag = self.lag(offsets, &offsets.ends(self.context)?)?;
        let reason = format!("group `{group}` has unread records in `{topic}` (lag {lag})");
        Ok((lag > 0).then(|| PathGap { groups: vec![group.clone()], reason, remedy: RUN_OLD_FLOW }))
    }

    fn misalignment(&self, one: &GroupInput, other: &GroupInput) -> Result<Option<PathGap>, Failure> {
        let distance = self.distance(&self.offsets(one)?.next(), &self.offsets(other)?.next())?;
        let groups = vec![one.group.clone(), other.group.clone()];
        let reason =
            format!("groups `{}` both read `{}`, and are {distance} offsets apart", groups.join("` and `"), one.topic);
        Ok((distance > 0).then_some(PathGap { groups, reason, remedy: PAUSE }))
    }
}
