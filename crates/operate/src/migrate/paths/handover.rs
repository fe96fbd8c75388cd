//! Moves the offsets of stopped groups, in an order that never lets both paths run.

use codec::flow_record::GroupInput;
use codec::internal::offset_metadata::{Mark, OffsetMetadata};
use topology::internal::compatibility::PathStart;

use super::PathMigration;
use super::input::InputOffsets;
use crate::failure::Failure;
use crate::offsets::retire_all;

impl PathMigration<'_> {
    /// Commits the new offsets, and marks the old ones. Neither path can start afterwards.
    pub(super) fn close_old_path(&self) -> Result<(), Failure> {
        if !self.is_decided()? {
            self.stage()?;
        }
        let mut old = Vec::from_iter(&self.change.old);
        old.sort_by_key(|(_, old)| old.is_drained);
        for (input, successor) in old.into_iter().filter_map(|(input, old)| Some((input, old.successor.as_ref()?))) {
            let offsets = self.offsets(input)?;
            offsets.commit(&offsets.next(), |metadata| marked(OffsetMetadata::parse(metadata), successor))?;
        }
        Ok(())
    }

    /// Removes the marks of the new offsets, the first of the path last.
    pub(super) fn open_new_path(&self) -> Result<(), Failure> {
        let mut new = Vec::from_iter(&self.change.new);
        new.sort_by_key(|(_, start)| matches!(start, PathStart::After(_)));
        new.into_iter().try_for_each(|(input, _)| self.admit(input))
    }

    /// Whether an earlier run has set the new offsets and marked all old ones. The new path may have run since.
    pub(super) fn is_decided(&self) -> Result<bool, Failure> {
        let mut is_marked = false;
        for (input, _) in self.change.old.iter().filter(|(_, old)| old.successor.is_some()) {
            is_marked = self.offsets(input)?.successor().is_some_and(|next| self.change.new.contains_key(&next));
            if !is_marked {
                return Ok(false);
            }
        }
        for (input, _) in self.change.new.iter().filter(|(_, start)| start.is_moved()) {
            is_marked &= self.offsets(input)?.exist();
        }
        Ok(is_marked)
    }

    /// Whether the group of a new input already reads it, so that its offsets must not move.
    pub(super) fn is_in_use(&self, input: &GroupInput, offsets: &InputOffsets) -> bool {
        let record = self.edit.recorded.get(&input.group).filter(|_| self.is_stateful(&input.group));
        offsets.exist()
            && offsets.successor().is_none()
            && record.is_none_or(|flow| flow.sources.contains(&input.topic))
    }

    /// Commits the new offsets with a mark that names the old path.
    fn stage(&self) -> Result<(), Failure> {
        let Some((predecessor, _)) = self.change.old.iter().min_by_key(|(_, old)| old.is_drained) else {
            return Ok(());
        };
        let mut staged = Vec::new();
        // An input can be on both paths, so all offsets are read before any is moved.
        for (input, start) in &self.change.new {
            let own = self.offsets(input)?;
            let offsets = match start.predecessors(input).next() {
                Some(old) => self.offsets(&old)?.next(),
                None if *start == PathStart::End => own.ends(self.context)?,
                None => continue,
            };
            staged.push((input, own, offsets));
        }
        for (input, own, offsets) in staged {
            if !self.is_in_use(input, &own) {
                let metadata = marked(self.last_metadata(input)?, predecessor);
                own.commit(&offsets, |_| metadata.clone())?;
            } else if self.is_forced {
                own.commit(&offsets, str::to_owned)?;
            }
        }
        Ok(())
    }

    /// The description of its flow that a group has committed last. It protects the state in the new topic too.
    fn last_metadata(&self, input: &GroupInput) -> Result<OffsetMetadata, Failure> {
        let old = self.change.old.keys().find(|old| old.group == input.group).unwrap_or(input);
        let last = self.offsets(old)?.metadata().max_by_key(|metadata| metadata.changelog_ids().len());
        let OffsetMetadata { address, changelogs, reads_packs, stateful_sinks, pending, retired, .. } =
            last.unwrap_or_default();
        Ok(OffsetMetadata { address, changelogs, reads_packs, stateful_sinks, pending, retired, ..Default::default() })
    }

    /// Lets the new flow start from the offsets of an input. Without state, they look like those of `offsets reset`.
    fn admit(&self, input: &GroupInput) -> Result<(), Failure> {
        let Some(flow) = self.edit.declared.get(&input.group) else { return Ok(()) };
        let own = self.offsets(input)?;
        let is_stateful = self.is_stateful(&input.group);
        let has_record = is_stateful && self.edit.recorded.contains_key(&input.group);
        if (has_record || !self.change.changed.contains(&input.group)) && own.metadata().all(|it| it.mark.is_none()) {
            return Ok(());
        }
        let starts_at_end = flow.starts_at_end && !own.exist() && !self.edit.is_table(input);
        own.commit(&if starts_at_end { own.ends(self.context)? } else { own.next() }, |metadata| {
            let has_state = is_stateful && !OffsetMetadata::parse(metadata).changelog_ids().is_empty();
            if has_state { GroupInput::unmark(metadata) } else { retire_all(metadata) }
        })
    }

    pub(super) fn is_stateful(&self, group: &str) -> bool {
        self.edit.declared.get(group).is_some_and(|flow| !flow.changelogs.is_empty())
    }
}

/// Also marks an offset that no flow has committed yet.
fn marked(mut metadata: OffsetMetadata, successor: &GroupInput) -> String {
    metadata.changelogs.get_or_insert_default();
    metadata.mark = Some(Mark::Replaced(successor.clone()));
    metadata.encode()
}
