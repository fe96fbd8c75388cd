//! Derives from the group's offsets which formats a processor may write: see [`FormatGate`].

use std::sync::Arc;

use topology_codec::internal::offset_metadata::OffsetMetadata;

use super::recovery::Recovery;
use crate::client::producer::format_gate::FormatGate;
use crate::engine::group::checkpointer::GroupOffset;

impl Recovery {
    /// Call this before the member joins its group.
    pub(crate) fn set_format_gate(&self, gate: Arc<FormatGate>) {
        self.format_gate.set(gate).ok();
    }

    /// Applies the offsets with which the instance starts. If an earlier release has committed one, its instances may
    /// still run, or may return with a rollback.
    pub(super) fn choose_formats(&self, offsets: &[GroupOffset]) {
        let Some(gate) = self.format_gate.get() else { return };
        if offsets.iter().any(GroupOffset::is_of_earlier_release) {
            tracing::info!(
                "taking over from an earlier release: this instance writes its formats until it is restarted"
            );
            gate.keep_plain();
        } else if !offsets.iter().any(GroupOffset::has_checkpoint) {
            gate.note_new_group();
        }
        open_announced(gate, offsets);
    }

    /// Fetches the offsets of the topics that have closed partitions, if there are any. The next call retries a failure.
    pub(super) fn update_formats(&self) {
        let Some(gate) = self.format_gate.get() else { return };
        let topics = gate.waiting_topics();
        if !topics.is_empty() {
            open_announced(gate, &self.probe.committed(&topics).unwrap_or_default());
        }
    }
}

fn open_announced(gate: &FormatGate, offsets: &[GroupOffset]) {
    let announced =
        offsets.iter().filter(|offset| offset.offset.is_some() && OffsetMetadata::parse(&offset.metadata).reads_packs);
    announced.for_each(|offset| gate.open(&offset.topic, offset.partition));
}
