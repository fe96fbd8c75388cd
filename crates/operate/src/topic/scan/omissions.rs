//! Reports what a running scan does not read: each omission once, and each partition that becomes available again.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use monitoring::omission::{Omission, OmissionReason};

use super::ScanEvent;
use crate::log::scan::TopicReader;

/// What a scan has reported.
#[derive(Default)]
pub(super) struct ReportedOmissions {
    /// The reason, the partition, and the first offset or the count that identifies each omission.
    current: BTreeSet<(OmissionReason, i32, i128)>,
    /// The position of each unavailable partition, if it has one yet.
    unavailable: BTreeMap<i32, Option<i64>>,
}

impl ReportedOmissions {
    /// Reports what has changed since the previous call.
    pub(super) fn update(
        &mut self,
        reader: &TopicReader,
        each: &mut dyn FnMut(ScanEvent<'_>) -> ControlFlow<()>,
    ) -> ControlFlow<()> {
        let (omissions, previous) = (reader.omissions(), std::mem::take(&mut self.current));
        for omission in omissions.iter().filter(|omission| !is_routine(omission)) {
            // More records behind the same transaction are no news, whereas more deleted records are.
            let is_open = omission.reason == OmissionReason::OpenTransaction;
            let mut identities = omission.partitions.iter().map(|offsets| {
                (
                    omission.reason,
                    offsets.partition,
                    if is_open { i128::from(offsets.start) } else { i128::from(offsets.count) },
                )
            });
            self.current.extend(identities.clone());
            if identities.any(|identity| !previous.contains(&identity)) {
                each(ScanEvent::Omitted(omission))?;
            }
        }
        let failures = omissions.iter().filter(|omission| omission.is_failure());
        let failed: BTreeSet<i32> = failures.flat_map(|omission| &omission.partitions).map(|of| of.partition).collect();
        for (partition, position) in reader.positions() {
            if failed.contains(&partition) {
                self.unavailable.insert(partition, position);
            } else if let Some(offset) = self.unavailable.remove(&partition).and_then(|stopped| stopped.or(position)) {
                each(ScanEvent::Resumed { partition, offset })?;
            }
        }
        ControlFlow::Continue(())
    }
}

/// Whether every consumer skips these offsets. They are reported only as totals, at the end of a scan.
pub(super) fn is_routine(omission: &Omission) -> bool {
    matches!(omission.reason, OmissionReason::Compacted | OmissionReason::Aborted | OmissionReason::TransactionMarker)
}
