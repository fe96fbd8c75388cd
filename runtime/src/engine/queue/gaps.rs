//! Finds and reports offsets that were deleted before they were read.
//!
//! The client continues at the log start offset without an error. Compaction and transactions also leave offsets
//! without records, so a jump is a gap only if it begins before the log start offset.

use std::ops::Range;
use std::sync::Arc;

use crate::engine::worker::TaskContext;
use crate::service::ServiceError;
use crate::service::settings::OnGap;

#[derive(Debug)]
pub(crate) struct GapReporter {
    pub(crate) topic: &'static str,
    pub(crate) partition: i32,
    pub(crate) on_gap: OnGap,
    pub(crate) task_context: Arc<TaskContext>,
}

/// The deleted offsets among those that the client has jumped over.
pub(super) fn deleted(jump: &Range<i64>, log_start: i64) -> Option<Range<i64>> {
    // A jump of one offset below the log start is a transaction marker between records deleted after their fetch.
    let is_marker = jump.end < log_start && jump.end - jump.start == 1;
    Some(jump.start..jump.end.min(log_start)).filter(|deleted| !deleted.is_empty() && !is_marker)
}

impl GapReporter {
    /// Reports that the topic was recreated after a checkpoint. The number of unread records in the old topic is
    /// unknown.
    pub(super) fn report_recreated(&self, read_up_to: i64) {
        let Self { topic, partition, task_context, .. } = self;
        let what = format!(
            "`{topic}` was deleted and recreated since the last checkpoint; the old {topic}[{partition}] was read up \
             to offset {read_up_to}, and it is unknown whether that was its end"
        );
        task_context.readiness.note_error(&what);
        tracing::warn!(topic, partition, "{what}");
    }

    /// Reports that the committed offset belongs to the old topic of a checkpoint.
    pub(super) fn report_stale_offset(&self, old_offset: i64) {
        let Self { topic, partition, .. } = self;
        tracing::warn!(
            topic,
            partition,
            old_offset,
            "the committed offset belongs to a deleted topic of the same name, and is ignored"
        );
    }

    /// Reports a gap, and returns whether reading continues after it.
    pub(super) fn report(&self, gap: &Range<i64>) -> bool {
        let Self { topic, partition, task_context, .. } = self;
        let (count, last) = (gap.end.abs_diff(gap.start), gap.end - 1);
        let what = format!(
            "offsets {} to {last} of {topic}[{partition}] were deleted before they were read, by retention or by a \
             request",
            gap.start
        );
        task_context.metrics.lost(count);
        task_context.readiness.note_error(&what);
        if self.on_gap == OnGap::Warn {
            tracing::warn!(
                topic,
                partition,
                lost = count,
                "{what}; the results lack these records. Raise the topic's `retention`, or set TOPOLOGY_ON_GAP=stop \
                 to stop instead"
            );
            return true;
        }
        let remedy = if task_context.is_broadcast {
            "restart the service".to_owned()
        } else {
            let service = task_context.context.service().name;
            format!("run `topology offsets reset {service} --topic {topic} --partition {partition} --to earliest`")
        };
        let help = format!(
            "the results would lack these records, and TOPOLOGY_ON_GAP is `stop`. To continue without them, {remedy}"
        );
        task_context.shutdown.fail(ServiceError::Record { record: what, help });
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_jump_from_before_the_log_start_is_a_gap() {
        assert_eq!(deleted(&(60..360), 360), Some(60..360));
        assert_eq!(deleted(&(60..362), 360), Some(60..360));
        assert_eq!(deleted(&(60..61), 61), Some(60..61));
        assert_eq!(deleted(&(60..360), 500), Some(60..360));
        assert_eq!(deleted(&(60..360), 60), None, "compaction");
        assert_eq!(deleted(&(60..61), 500), None, "a transaction marker");
    }
}
