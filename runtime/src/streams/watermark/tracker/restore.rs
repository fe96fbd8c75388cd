//! Saves a tracker to its checkpoints, and restores it from them.

use topology_codec::pack::may_hold_packs;

use super::Tracker;
use super::markers::Sent;
use crate::engine::RawRecord;
use crate::engine::queue::RecordQueue;
use crate::engine::watermark::{self, Framing, MARKER, Marker, TaskId};
use crate::record::time;
use crate::streams::watermark::checkpoint::{Checkpoint, Checkpointed};

impl Tracker {
    /// Continues from restored state. State without a checkpoint keeps the clocks that its records have set.
    pub(crate) fn restore(&mut self, restored: &mut Checkpointed) {
        let Checkpointed { state, checkpoints, .. } = restored;
        if let Some(newest) = checkpoints.iter().flatten().max_by_key(|checkpoint| checkpoint.sequence) {
            self.adopt(newest);
        }
        self.each_store(state, |tracker, stage, store| {
            let checkpoint = tracker.plan.stages[stage].store.and_then(|store| checkpoints[store].as_ref());
            // Restoring the records can have advanced the store's clock beyond its watermark.
            checkpoint.and_then(|checkpoint| checkpoint.watermark).into_iter().for_each(|time| store.reset_clock(time));
            tracker.stages[stage].watermark = store.now().unwrap_or(crate::streams::watermark::UNKNOWN);
            tracker.stages[stage].note_due(store);
        });
        self.publish();
    }

    fn adopt(&mut self, checkpoint: &Checkpoint) {
        (self.sequence, self.pacer.is_partial) = (checkpoint.sequence, checkpoint.is_interrupted);
        self.may_have_packs |= checkpoint.may_have_packs;
        for (input, plan) in self.inputs.iter_mut().zip(&self.plan.inputs) {
            let Some((_, restored)) = checkpoint.inputs.iter().find(|(topic, _)| topic == plan.schemas.topic) else {
                continue;
            };
            input.clone_from(restored);
            // An upstream task that was removed from the flow would otherwise hold back the watermark forever.
            let is_current = |task: TaskId| plan.writers.into_iter().flatten().any(|writer| writer.id() == task.writer);
            for channel in input.channels.iter_mut().filter(|channel| !is_current(channel.task)) {
                channel.hold = crate::streams::watermark::UNBOUNDED;
            }
        }
        for (output, plan) in self.outputs.iter_mut().zip(&self.plan.outputs) {
            let sent = checkpoint.markers.iter().find(|(topic, _)| topic == plan.topic);
            let sent = sent.and_then(|(_, (bytes, partitions))| {
                Some(Sent { marker: Marker::read(bytes)?, partitions: (*partitions).try_into().ok()?, at: None })
            });
            output.sent = sent.filter(|sent| sent.marker.stamp.task == output.stamp.task);
            output.stamp = output.sent.map_or(output.stamp, |sent| sent.marker.stamp);
        }
    }

    /// Starts the idle timeout from the restored watermarks, which an earlier timeout may have already advanced.
    pub(crate) fn resume_idle_timeout(&mut self) {
        for (stage, plan) in self.stages.iter().zip(&self.plan.stages) {
            for input in &plan.upstream.inputs {
                self.idle_floors[*input] = self.idle_floors[*input].max(stage.watermark);
            }
        }
    }

    /// Makes the queues of repartition topics return the unprocessed records of their packs. A shuffle does so itself.
    pub(crate) fn unpack(&self, record_queues: Vec<RecordQueue>) -> Vec<RecordQueue> {
        let inputs = record_queues.into_iter().zip(self.plan.inputs.iter().zip(&self.inputs));
        let unpacked = inputs.map(|(queue, (plan, input))| {
            let is_packed = plan.writers.is_none() && may_hold_packs(plan.schemas.topic);
            if is_packed { queue.unpacking(input.packs.clone()) } else { queue }
        });
        unpacked.collect()
    }

    /// Whether the committed offsets and the `stored` checkpoints do not describe the progress.
    pub(crate) fn needs_checkpoint(&self, stored: &[Option<Checkpoint>]) -> bool {
        let has_packs = |stored: &Option<Checkpoint>| stored.as_ref().is_some_and(|stored| stored.may_have_packs);
        self.plan.is_tracked()
            || self.inputs.iter().any(|input| !input.packs.0.is_empty())
            || (self.may_have_packs && !stored.iter().all(has_packs))
    }

    /// Replaces the checkpoints with the current progress.
    pub(crate) fn checkpoint(&mut self, checkpoints: &mut [Option<Checkpoint>]) {
        // A replay starts without a checkpoint, so the wall clock keeps its sequence numbers above the earlier ones.
        self.sequence = time::now().max(self.sequence + 1);
        let inputs = self.plan.inputs.iter().map(|input| input.schemas.topic.to_owned()).zip(self.inputs.clone());
        let markers = self.outputs.iter().zip(&self.plan.outputs).filter_map(|(output, plan)| {
            let (sent, mut bytes) = (output.sent?, Vec::new());
            sent.marker.write(&mut bytes);
            Some((plan.topic.to_owned(), (bytes, sent.partitions.try_into().ok()?)))
        });
        let shared = Checkpoint {
            watermark: None,
            is_interrupted: self.pacer.is_partial && self.pacer.is_limited(),
            may_have_packs: self.may_have_packs,
            sequence: self.sequence,
            inputs: inputs.collect(),
            markers: markers.collect(),
        };
        for (store, checkpoint) in checkpoints.iter_mut().enumerate() {
            let watermark = self.stores.get(store).copied().flatten().map(|stage| self.stages[stage].watermark);
            *checkpoint = Some(Checkpoint { watermark, ..shared.clone() });
        }
    }

    /// Whether [`is_left_over`](Self::is_left_over) has to examine a record.
    #[inline]
    pub(crate) fn may_be_left_over(&self, raw: &RawRecord<'_>) -> bool {
        (!self.inputs[raw.input].channels.is_empty() || (raw.key.is_none() && raw.header(MARKER).is_some()))
            && self.plan.inputs[raw.input].writers.is_none()
    }

    /// Whether a record is left over from a version of the flow in which its topic carried watermarks: a marker, or a record that was
    /// processed ahead of the committed offset.
    pub(crate) fn is_left_over(&self, raw: &RawRecord<'_>) -> bool {
        let (plan, input) = (&self.plan.inputs[raw.input], &self.inputs[raw.input]);
        if !self.may_be_left_over(raw) {
            return false;
        }
        let task = match Framing::of(raw) {
            Framing::Marker(_) => return true,
            Framing::Unknown => {
                watermark::warn_unknown(plan.schemas.topic, raw);
                return true;
            }
            Framing::Stamped(stamp) => stamp.task,
            Framing::Unstamped => TaskId::UNSTAMPED,
        };
        let is_processed = |next: i64| (input.position..next).contains(&raw.offset);
        input.channels.iter().any(|channel| channel.task == task && is_processed(channel.next))
    }
}
