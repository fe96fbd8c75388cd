//! Copies a topic to its new name partition by partition, and translates the committed offsets of its groups.
//!
//! Records are copied in batches, and the progress in both topics is committed after each batch. Records that a killed
//! run wrote after its last commit are detected by reading them, and are not written again. A batch ends at a group's
//! committed offset, so the end offset of the new partition is the translated offset.

use super::journal::Journal;
use super::recheck::{admit, reader};
use super::{Event, Outcome};
use crate::cluster::{Cluster, Destination, Fingerprints, Records};
use crate::error::Error;
use crate::observed::{ObservedRename, Stretch};
use crate::plan::{CopyRecords, Step};

/// The maximum number of offsets that a batch spans.
const BATCH: i64 = 10_000;

/// The copy of one partition.
struct Partition<'a> {
    cluster: &'a Cluster,
    change: &'a CopyRecords,
    destination: Destination<'a>,
    number: i32,
    /// The group whose committed offsets store the checkpoints.
    notes: &'a str,
    /// The groups that have a committed offset in the old partition and none in the new one, each with that offset.
    waiting: Vec<(&'a str, i64)>,
}

/// The progress of a partition: the next offset to copy, and the offset that its record gets.
#[derive(Clone, Copy, Debug)]
struct Note {
    old: i64,
    new: i64,
}

pub(super) async fn carry_out<'a>(
    cluster: &Cluster,
    steps: Vec<(&'a Step, &'a CopyRecords)>,
    journal: &mut Journal<'a>,
) {
    for (step, change) in steps {
        if !journal.is_well() {
            journal.skip([step], "an earlier step failed, and the new topic may not be ready");
            continue;
        }
        if admit(cluster, vec![(step, ())], journal).await.is_empty() {
            continue;
        }
        journal.start([step]).await;
        let tell = |copied| journal.tell(Event::CopyingRecords { step: &step.id, copied, records: change.records });
        let outcome = match copy(cluster, change, &tell).await {
            Ok(None) => Outcome::Done { note: None },
            Ok(Some(why)) => Outcome::Failed {
                why: format!("topic `{}` is still in use: {why}", change.from),
                help: "stop its producers and consumers, and run `apply` again to copy the remaining records".into(),
            },
            Err(error) => Outcome::Failed { why: error.to_string(), help: error.help() },
        };
        journal.finish(step, outcome);
    }
}

/// Copies the remaining records. If the old topic is still in use, returns a description of its clients.
async fn copy(cluster: &Cluster, change: &CopyRecords, tell: &(impl Fn(u64) + Sync)) -> Result<Option<String>, Error> {
    let (old, new) = (change.from.as_str(), change.topic.as_str());
    let found = cluster.look_again(&[old, new]).await?;
    let destination = Destination::new(new, found.get(new));
    let before = cluster.rename(old, new).await?;
    if let Some(why) = user(&before, change) {
        return Ok(Some(why));
    }
    let notes = cluster.progress_group(new);
    let noted = cluster.positions_of(&notes).await?;
    let mut groups = Vec::new();
    for reader in &before.seen.readers {
        groups.push((reader.group.as_str(), cluster.positions_of(&reader.group).await?));
    }
    let mut copied = 0;
    for (number, stretch) in (0..).zip(before.partitions.iter().copied()) {
        let (in_old, in_new) = ((old.to_owned(), number), (new.to_owned(), number));
        let lacking = groups.iter().filter(|(_, positions)| positions.get(&in_new).copied().flatten().is_none());
        let waiting =
            lacking.filter_map(|(group, positions)| Some((*group, stretch.within((*positions.get(&in_old)?)?))));
        let partition = Partition { cluster, change, destination, number, notes: &notes, waiting: waiting.collect() };
        partition.copy(stretch, noted.get(&in_new).copied().flatten(), &|more| tell(copied + more)).await?;
        copied += (stretch.end - stretch.next()).unsigned_abs();
    }
    Ok(user(&cluster.rename(old, new).await?, change))
}

fn user(now: &ObservedRename, planned: &CopyRecords) -> Option<String> {
    let is_written = now.is_in_transaction || now.ends() != planned.ends;
    reader(&now.seen)
        .or_else(|| is_written.then(|| "records were produced to it after the plan was created".to_owned()))
}

impl Partition<'_> {
    /// `checkpointed_end` is the end offset of the new partition at the last checkpoint, if there is one.
    async fn copy(mut self, stretch: Stretch, noted: Option<i64>, tell: &(impl Fn(u64) + Sync)) -> Result<(), Error> {
        let (cluster, CopyRecords { from, topic, .. }) = (self.cluster, self.change);
        let written = cluster.end_of(topic.as_str(), self.number).await?;
        let mut note = Note { old: stretch.next(), new: noted.unwrap_or(written) };
        self.write(note).await?;
        if note.old >= stretch.end {
            return Ok(());
        }
        let mut there = self.unnoted(note.new, written).await?;
        let mut records = cluster.records(from.as_str(), self.number, note.old..stretch.end).await?;
        while note.old < stretch.end {
            let until = self.end_of_batch(&mut records).await?.min(stretch.end);
            cluster.copy((&mut records, until), self.destination, &mut there).await?;
            note = Note { old: until, new: cluster.end_of(topic.as_str(), self.number).await? };
            self.write(note).await?;
            tell((until - stretch.next()).unsigned_abs());
        }
        records.close().await;
        Ok(())
    }

    /// The records that were written after the last checkpoint. A run writes one batch between two checkpoints, so only
    /// the last records can be copies.
    async fn unnoted(&self, noted: i64, written: i64) -> Result<Fingerprints, Error> {
        if noted >= written {
            return Ok(Fingerprints::default());
        }
        let offsets = noted.max(written - 2 * BATCH)..written;
        self.cluster.records(self.change.topic.as_str(), self.number, offsets).await?.fingerprints().await
    }

    async fn end_of_batch(&self, records: &mut Records) -> Result<i64, Error> {
        let full = records.peek().await? + BATCH;
        Ok(self.waiting.iter().map(|(_, position)| *position).fold(full, i64::min))
    }

    /// Commits a checkpoint. The offsets of groups are translated first, because no run revisits them once the
    /// checkpoints show a complete copy.
    async fn write(&mut self, note: Note) -> Result<(), Error> {
        let (old, new) = (self.change.from.as_str(), self.change.topic.as_str());
        for (group, position) in self.waiting.extract_if(.., |(_, position)| *position <= note.old).collect::<Vec<_>>()
        {
            // An offset in an earlier batch cannot be translated. Such a group restarts at offset 0, so that it misses
            // no record.
            let position = if position == note.old { note.new } else { 0 };
            self.cluster.set_positions(group, self.number, &[(new, position)]).await?;
        }
        self.cluster.set_positions(self.notes, self.number, &[(old, note.old), (new, note.new)]).await
    }
}
