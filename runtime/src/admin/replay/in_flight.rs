//! Handles the records that the service has read from its sources, but that are still in its repartition topics.

use std::time::Instant;

use super::{ROUND_INTERVAL, Replay};
use crate::admin::driver::{Phase, blocking};
use crate::admin::reader::MergingReader;
use crate::engine::RawRecord;
use crate::engine::watermark::Framing;
use crate::service::ServiceError;

impl Replay<'_> {
    /// Whether a repartition topic has a record or a new watermark after the group's offset.
    pub(super) async fn has_records_in_flight(&self) -> Result<bool, ServiceError> {
        let offsets = blocking(|| self.recovery.offsets())?;
        let mut partitions = self.repartitions.clone();
        // A topic without offsets is new to the flow.
        partitions.retain(|(topic, _)| offsets.iter().any(|own| own.topic == *topic && own.offset.is_some()));
        if partitions.is_empty() {
            return Ok(false);
        }
        let mut reader = blocking(|| MergingReader::open_unread(&self.driver.config, &partitions, &offsets))?;
        let mut scan = self.driver.scan(Phase::Comparing);
        let mut is_found = false;
        loop {
            let check = |_, raw: &RawRecord<'_>| {
                is_found |= !matches!(Framing::of(raw), Framing::Marker(marker) if marker.is_repeat);
                Ok(())
            };
            if !scan.next_batch(&mut reader, check).await? || is_found {
                return Ok(is_found);
            }
        }
    }

    /// Extends the read of the sources to the group's offsets. Returns whether it had to wait.
    ///
    /// The flow treats a partition without unread records as idle. If the service still holds records back, that is only
    /// true after `producer_delay`. Without the wait, a later round would process an earlier record out of order.
    pub(super) async fn extend_sources(&mut self) -> Result<bool, ServiceError> {
        let before: Vec<_> = self.sources.ends().collect();
        blocking(|| self.sources.extend_to_committed(&self.recovered))?;
        let start = Instant::now();
        let Some(delay) = self.producer_delay.filter(|_| self.sources.ends().ne(before)) else { return Ok(false) };
        if !self.has_records_in_flight().await? {
            return Ok(false);
        }
        while start.elapsed() < delay && self.has_source_at_end()? {
            self.driver.service.pause(ROUND_INTERVAL).await;
            self.driver.check_interrupt()?;
        }
        Ok(true)
    }

    fn has_source_at_end(&self) -> Result<bool, ServiceError> {
        for (topic, partition, read) in self.sources.ends() {
            if blocking(|| self.sources.end_of(topic, partition))? <= read {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
