//! An input that is one partition, processed in offset order: a source topic, or an internal topic without watermarks.

use std::sync::Arc;

use rdkafka::error::RDKafkaErrorCode;

use super::UNKNOWN;
use super::plan::InputPlan;
use crate::engine::queue::merged::{Item, Kind, Payload};
use crate::engine::queue::{RecordQueue, Records};
use crate::engine::{Failure, RawRecord, header};
use crate::record::time::{self, MaxClockSkew};

/// How many records are read from the client in one batch.
const BATCH_SIZE: usize = 256;

#[derive(Debug)]
pub(super) struct Direct {
    pub(super) record_queue: RecordQueue,
    records: Arc<Records>,
    index: usize,
    head: Option<Head>,
    /// Whether the next record has been a probe.
    is_probed: bool,
    /// Whether the partition has reported its end, and has had no record since.
    pub(super) is_at_end: bool,
    /// The offset after the last item.
    pub(super) position: Option<i64>,
    /// Where the partition last reported its end.
    pub(super) end: Option<i64>,
    horizon: MaxClockSkew,
}

/// The next item.
#[derive(Clone, Copy, Debug)]
pub(super) struct Head {
    /// Unknown for an item that is released at once and advances no watermark.
    pub(super) time: i64,
    pub(super) offset: i64,
    kind: Kind,
}

impl Direct {
    pub(super) fn new(record_queue: RecordQueue, horizon: MaxClockSkew) -> Self {
        let records = Arc::new(Records::none());
        Self {
            record_queue,
            records,
            index: 0,
            head: None,
            is_probed: false,
            is_at_end: false,
            position: None,
            end: None,
            horizon,
        }
    }

    pub(super) fn head(&self) -> Option<&Head> {
        self.head.as_ref()
    }

    /// Finds the next item, if one has arrived.
    #[inline]
    pub(super) fn refill(&mut self, plan: &InputPlan) {
        while self.head.is_none() {
            if self.index >= self.records.len() {
                (self.records, self.index) = (Arc::new(self.record_queue.take(BATCH_SIZE)), 0);
            }
            match self.records.get(self.index) {
                Some(Ok(raw)) => {
                    self.is_at_end = false;
                    self.head = Some(head(&raw, plan, self.is_probed, &mut self.horizon));
                }
                Some(Err(RDKafkaErrorCode::PartitionEOF)) => {
                    let end = self.records.offset(self.index);
                    self.index += 1;
                    self.reach_end(end, plan);
                }
                // The worker reports it.
                Some(Err(_)) => self.head = Some(Head { time: UNKNOWN, offset: -1, kind: Kind::Direct }),
                None => {
                    match self.record_queue.stored_end() {
                        Some(end) => self.reach_end(end, plan),
                        None => self.is_at_end &= self.record_queue.is_fetched(),
                    }
                    return;
                }
            }
        }
    }

    /// Transaction markers and deleted records have offsets too, so only the end of the partition proves that all are
    /// processed.
    fn reach_end(&mut self, end: Option<i64>, plan: &InputPlan) {
        (self.is_at_end, self.end) = (true, end);
        let end = end.filter(|end| plan.is_reported && self.position != Some(*end));
        self.head = end.map(|offset| Head { time: UNKNOWN, offset, kind: Kind::End });
    }

    /// Takes the next item.
    #[inline]
    pub(super) fn pop(&mut self, input: usize) -> Option<Item> {
        let Head { time, offset, kind } = self.head.take()?;
        let payload = match kind {
            Kind::End => Payload::None,
            _ => Payload::Fetched(Arc::clone(&self.records), self.index),
        };
        self.is_probed = kind == Kind::Probe;
        self.index += usize::from(kind == Kind::Direct);
        let resume = offset + i64::from(kind == Kind::Direct);
        if offset >= 0 {
            self.position = Some(resume);
        }
        Some(Item { input, payload, kind, offset, time, resume })
    }
}

#[inline]
fn head(raw: &RawRecord<'_>, plan: &InputPlan, is_probed: bool, horizon: &mut MaxClockSkew) -> Head {
    let (offset, timestamp) = (raw.offset, raw.timestamp.unwrap_or_else(time::now));
    let time = match &plan.extractor {
        None => Some(timestamp),
        Some(extractor) => {
            header::show(raw);
            match extractor(raw, &plan.schemas, timestamp) {
                Err(Failure::UnknownSchema { .. }) if !is_probed => {
                    return Head { time: UNKNOWN, offset, kind: Kind::Probe };
                }
                time => time.ok().flatten(),
            }
        }
    };
    // A time far in the future would hold back the rest of the partition, or close every window.
    Head { time: time.filter(|time| horizon.allows(*time)).unwrap_or(UNKNOWN), offset, kind: Kind::Direct }
}
