//! The event time of the record in flight, and the timestamps and watermark stamps of its output.

use std::ops::Range;

use super::Output;
use crate::engine::RawRecord;
use crate::engine::watermark::Stamp;
use crate::record::error::HandlerError;
use crate::record::time::{self, Moment};

impl Output {
    /// Starts processing a record. A record without a timestamp, as from brokers before 0.10, gets the current time.
    #[expect(clippy::inline_always, reason = "it runs for each record, and a call costs a third of it")]
    #[inline(always)]
    pub(crate) fn begin(&mut self, raw: &RawRecord<'_>) {
        self.clear();
        let timestamp = raw.timestamp.unwrap_or_else(time::now);
        // A tombstone has no value to extract a time from, so use the event time that the merge of the inputs gave it.
        let merged = raw.sequence.filter(|_| raw.value.is_none() && raw.is_in_order()).map(|it| it.item().time);
        self.time = Some(merged.filter(|time| *time > 0).map_or(timestamp, |time| time.min(timestamp)));
    }

    /// The current event time, in milliseconds since the Unix epoch: the time of the current record, or of the latest
    /// record that contributed to the current result.
    pub fn time(&self) -> i64 {
        self.time.unwrap_or_default()
    }

    /// Runs `write` with `time` as the current event time.
    pub fn at<R>(&mut self, time: i64, write: impl FnOnce(&mut Self) -> R) -> R {
        let before = self.time.replace(time);
        let written = write(self);
        self.time = before;
        written
    }

    /// Runs `stages` with the event time extracted from the current record's value, if there is one.
    ///
    /// # Errors
    ///
    /// Fails if the time is out of range for a record, or if `stages` fails.
    pub fn timed(
        &mut self,
        moment: impl Moment,
        stages: impl FnOnce(&mut Self) -> Result<(), HandlerError>,
    ) -> Result<(), HandlerError> {
        let Some(time) = moment.milliseconds() else { return stages(self) };
        time::check_own(time)?;
        self.horizon.check(time)?;
        self.extracted_time = Some(time);
        self.at(time, stages)
    }

    /// The event time of the current record: the extracted time if the source defines one, otherwise the timestamp.
    pub(crate) fn time_of_record(&self) -> i64 {
        self.extracted_time.unwrap_or_else(|| self.time())
    }

    /// Gives the input record's timestamp to the collected records that have none.
    pub(crate) fn inherit_timestamp(&mut self, raw: &RawRecord<'_>) {
        self.records.iter_mut().for_each(|record| record.timestamp = record.timestamp.or(raw.timestamp));
    }

    pub(crate) fn staged(&self) -> usize {
        self.records.len()
    }

    /// Stamps the records for `topic`, from index `first` on. Returns their latest timestamp.
    #[inline]
    pub(crate) fn stamp(&mut self, first: usize, topic: &'static str, stamp: Stamp) -> Option<i64> {
        let records = self.records.get_mut(first..).filter(|records| !records.is_empty())?;
        let (topic, mut encoded, mut latest) = (self.producer.as_ref()?.number(topic).ok()?, None, None);
        for record in records.iter_mut().filter(|record| record.topic == topic) {
            match &mut record.held {
                Some(held) => held.stamp = Some(stamp),
                None => record.stamp = Some(encoded.get_or_insert_with(|| append(stamp, &mut self.bytes)).clone()),
            }
            latest = latest.max(record.timestamp);
        }
        latest
    }
}

/// Encodes a stamp, and returns its position.
pub(super) fn append(stamp: Stamp, bytes: &mut Vec<u8>) -> Range<usize> {
    let start = bytes.len();
    stamp.write(bytes);
    start..bytes.len()
}
