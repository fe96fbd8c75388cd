//! The event time of the record in flight, and the timestamps and watermark stamps of its output.

use super::{Output, Staged};
use crate::engine::RawRecord;
use crate::record::error::HandlerError;
use crate::record::time::{self, Moment};

impl Output {
    /// Begins with a record, which has a time in any case: those of brokers before 0.10 have none of their own.
    pub(crate) fn begin(&mut self, raw: &RawRecord<'_>) {
        self.clear();
        self.time = Some(raw.timestamp.unwrap_or_else(time::now));
    }

    /// The time of what is in work, in milliseconds since 1970: that of the record, or of the latest one that it is made of.
    pub fn time(&self) -> i64 {
        self.time.unwrap_or_default()
    }

    /// Writes with another time for as long as `write` runs.
    pub fn at<R>(&mut self, time: i64, write: impl FnOnce(&mut Self) -> R) -> R {
        let before = self.time.replace(time);
        let written = write(self);
        self.time = before;
        written
    }

    /// Lets `stages` go by the time that the value of the record in work says, if it says any.
    ///
    /// # Errors
    ///
    /// When no record can have that time, and as `stages` does.
    pub fn timed(
        &mut self,
        moment: impl Moment,
        stages: impl FnOnce(&mut Self) -> Result<(), HandlerError>,
    ) -> Result<(), HandlerError> {
        let Some(time) = moment.milliseconds() else { return stages(self) };
        time::check_own(time)?;
        self.horizon.check(time)?;
        self.own_time = Some(time);
        self.at(time, stages)
    }

    /// The time of the record in work, by its value where a source says so.
    pub(crate) fn time_of_record(&self) -> i64 {
        self.own_time.unwrap_or_else(|| self.time())
    }

    /// Gives the collected records that have no timestamp that of the record which they follow from.
    pub(crate) fn inherit_timestamp(&mut self, raw: &RawRecord<'_>) {
        self.records.iter_mut().for_each(|record| record.timestamp = record.timestamp.or(raw.timestamp));
    }

    /// How many records are collected.
    pub(crate) fn staged(&self) -> usize {
        self.records.len()
    }

    /// Stamps the records for `topic`, from number `first` on. Returns their latest timestamp.
    pub(crate) fn stamp(&mut self, first: usize, topic: &'static str, write: impl FnOnce(&mut Vec<u8>)) -> Option<i64> {
        let records = self.records.get_mut(first..).filter(|records| !records.is_empty())?;
        let (topic, start) = (self.producer.as_ref()?.number(topic).ok()?, self.bytes.len());
        write(&mut self.bytes);
        let stamp = |record: &mut Staged| {
            record.stamp = Some(start..self.bytes.len());
            record.timestamp
        };
        records.iter_mut().filter(|record| record.topic == topic).filter_map(stamp).max()
    }
}
