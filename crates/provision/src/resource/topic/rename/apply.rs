//! Copies a topic to its new name partition by partition, and translates the committed offsets of its groups.
//!
//! Records are copied in batches, and the progress in both topics is committed after each batch. Records that a killed
//! run wrote after its last commit are detected by reading them, and are not written again. A batch ends at a group's
//! committed offset, so the end offset of the new partition is the translated offset.

use codec::internal::offset_metadata::OffsetMetadata;

use super::records::{Destination, Fingerprints, Records};
use super::{CopyRecords, ObservedRename, Stretch};
use crate::client::cluster::Cluster;
use crate::model::error::Error;
use crate::model::run::Outcome;
use crate::resource::journal::{Event, Journal};
use crate::resource::step::Step;
use crate::resource::topic::model::active_reader;

/// The maximum number of offsets that a batch spans.
const BATCH_OFFSETS: i64 = 10_000;

pub(crate) async fn apply<'a>(cluster: &Cluster, step: &'a Step, change: &CopyRecords, journal: &mut Journal<'a>) {
    journal.start([step]).await;
    let report_progress =
        |copied| journal.emit(Event::CopyingRecords { step: &step.id, copied, records: change.records });
    let outcome = match copy(cluster, change, &report_progress).await {
        Ok(None) => Outcome::Done { note: None },
        Ok(Some(why)) => Outcome::Failed {
            why: format!("topic `{}` is still in use: {why}", change.from),
            help: "stop its producers and consumers, and run `apply` again to copy the remaining records".into(),
        },
        Err(error) => Outcome::Failed { why: error.to_string(), help: error.help() },
    };
    journal.finish(step, outcome);
}

struct PartitionCopy<'a> {
    cluster: &'a Cluster,
    change: &'a CopyRecords,
    destination: Destination<'a>,
    number: i32,
    /// The group whose committed offsets store the checkpoints.
    checkpoint_group: &'a str,
    /// The groups that have a committed offset in the old partition and none in the new one, each with that offset.
    waiting: Vec<(&'a str, i64)>,
}

/// The progress of a partition: the next offset to copy, and the offset that its record gets.
#[derive(Clone, Copy, Debug)]
struct Checkpoint {
    old: i64,
    new: i64,
}

/// Copies the remaining records. If the old topic is still in use, returns a description of its clients.
async fn copy(
    cluster: &Cluster,
    change: &CopyRecords,
    report_progress: &(impl Fn(u64) + Sync),
) -> Result<Option<String>, Error> {
    let (old, new) = (change.from.as_str(), change.topic.as_str());
    let found = cluster.refresh_topics(&[old, new]).await?;
    let destination = Destination::new(new, found.get(new));
    let before = cluster.rename(old, new).await?;
    if let Some(why) = active_clients(&before, change) {
        return Ok(Some(why));
    }
    let checkpoint_group = cluster.progress_group(new);
    let checkpointed = cluster.committed_offsets(&checkpoint_group).await?;
    let mut groups = Vec::new();
    for reader in &before.seen.readers {
        groups.push((reader.group.as_str(), cluster.committed_offsets(&reader.group).await?));
    }
    let mut copied = 0;
    for (number, range) in (0..).zip(before.partitions.iter().copied()) {
        let (in_old, in_new) = ((old.to_owned(), number), (new.to_owned(), number));
        let lacking = groups.iter().filter(|(_, offsets)| offsets.get(&in_new).copied().flatten().is_none());
        let waiting = lacking.filter_map(|(group, offsets)| Some((*group, range.within((*offsets.get(&in_old)?)?))));
        let partition = PartitionCopy {
            cluster,
            change,
            destination,
            number,
            checkpoint_group: &checkpoint_group,
            waiting: waiting.collect(),
        };
        partition
            .copy(range, checkpointed.get(&in_new).copied().flatten(), &|more| report_progress(copied + more))
            .await?;
        copied += (range.end - range.next()).unsigned_abs();
    }
    Ok(active_clients(&cluster.rename(old, new).await?, change))
}

fn active_clients(now: &ObservedRename, planned: &CopyRecords) -> Option<String> {
    let is_written = now.is_in_transaction || now.ends() != planned.ends;
    active_reader(&now.seen)
        .or_else(|| is_written.then(|| "records were produced to it after the plan was created".to_owned()))
}

impl PartitionCopy<'_> {
    /// `checkpointed` is the end offset of the new partition at the last checkpoint, if there is one.
    async fn copy(
        mut self,
        range: Stretch,
        checkpointed: Option<i64>,
        report_progress: &(impl Fn(u64) + Sync),
    ) -> Result<(), Error> {
        let (cluster, CopyRecords { from, topic, .. }) = (self.cluster, self.change);
        let written = cluster.end_offset(topic.as_str(), self.number).await?;
        let mut checkpoint = Checkpoint { old: range.next(), new: checkpointed.unwrap_or(written) };
        self.write(checkpoint).await?;
        if checkpoint.old >= range.end {
            return Ok(());
        }
        let mut existing = self.after_checkpoint(checkpoint.new, written).await?;
        let mut records = cluster.records(from.as_str(), self.number, checkpoint.old..range.end).await?;
        while checkpoint.old < range.end {
            let until = self.end_of_batch(&mut records).await?.min(range.end);
            cluster.copy((&mut records, until), self.destination, &mut existing).await?;
            checkpoint = Checkpoint { old: until, new: cluster.end_offset(topic.as_str(), self.number).await? };
            self.write(checkpoint).await?;
            report_progress((until - range.next()).unsigned_abs());
        }
        records.close().await;
        Ok(())
    }

    /// The records that were written after the last checkpoint. A run writes one batch between two checkpoints, so only
    /// the last records can be copies.
    async fn after_checkpoint(&self, checkpointed: i64, written: i64) -> Result<Fingerprints, Error> {
        if checkpointed >= written {
            return Ok(Fingerprints::default());
        }
        let offsets = checkpointed.max(written - 2 * BATCH_OFFSETS)..written;
        self.cluster.records(self.change.topic.as_str(), self.number, offsets).await?.fingerprints().await
    }

    async fn end_of_batch(&self, records: &mut Records) -> Result<i64, Error> {
        let full = records.peek().await? + BATCH_OFFSETS;
        Ok(self.waiting.iter().map(|(_, offset)| *offset).fold(full, i64::min))
    }

    /// Commits a checkpoint. The offsets of groups are translated first, because no run revisits them once the
    /// checkpoints show a complete copy.
    async fn write(&mut self, checkpoint: Checkpoint) -> Result<(), Error> {
        let (old, new) = (self.change.from.as_str(), self.change.topic.as_str());
        for (group, offset) in self.waiting.extract_if(.., |(_, offset)| *offset <= checkpoint.old).collect::<Vec<_>>()
        {
            // An offset in an earlier batch cannot be translated, so its group restarts at 0 and misses no record.
            let offset = if offset == checkpoint.old { checkpoint.new } else { 0 };
            // A processor records its stages in the metadata. Other consumers' metadata may refer to the old offsets.
            let metadata = self.cluster.offset_metadata_in(group, old).await?.remove(&self.number);
            match metadata.filter(|metadata| OffsetMetadata::parse(metadata).has_parts()) {
                Some(metadata) => {
                    self.cluster.commit_with_metadata(group, (new, self.number), (offset, &metadata)).await?;
                }
                None => self.cluster.commit_offsets(group, self.number, &[(new, offset)]).await?,
            }
        }
        self.cluster
            .commit_offsets(self.checkpoint_group, self.number, &[(old, checkpoint.old), (new, checkpoint.new)])
            .await
    }
}
