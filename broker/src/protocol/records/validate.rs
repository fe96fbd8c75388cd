//! Validates a produced batch, and converts it to the form that the log stores.
//!
//! The order of the checks, the error codes and the messages follow Kafka 4.3 (`ProduceRequest`, `UnifiedLog`,
//! `LogValidator`). An uncompressed batch that needs no change is validated in place, without a copy. Producer sequence
//! numbers are not checked here, because they depend on the log.

use std::cell::RefCell;
use std::fmt::Debug;

use bytes::Bytes;
use kafka_protocol::error::ResponseError;

use super::build;
use super::compression::{self, DecompressError, MAX_DECOMPRESSED_BYTES};
use super::header::{BatchError, Compression, HEADER_LENGTH, Header, TimestampType, update_checksum};
use super::walk::{self, RecordView};

/// The rules that a batch must satisfy in one partition. Times are in milliseconds.
#[derive(Clone, Debug)]
pub(crate) struct Rules<'a> {
    pub(crate) topic: &'a str,
    pub(crate) partition: i32,
    /// The version of the `Produce` request.
    pub(crate) version: i16,
    pub(crate) now: i64,
    /// The topic's compression codec, or `None` to retain the producer's codec.
    pub(crate) compression: Option<Compression>,
    pub(crate) timestamp_type: TimestampType,
    pub(crate) before_max_ms: i64,
    pub(crate) after_max_ms: i64,
    /// Whether every record needs a key.
    pub(crate) compacted: bool,
    pub(crate) max_message_bytes: usize,
    pub(crate) segment_bytes: usize,
    /// An additional check for each record, if the topic has schema validation.
    pub(crate) validator: Option<&'a dyn RecordValidator>,
}

/// A topic-specific check of individual records.
pub(crate) trait RecordValidator: Debug {
    /// Returns the error message if the record is invalid.
    fn record_error(&self, record: &RecordView<'_>) -> Option<String>;
}

/// A batch that may be appended.
#[derive(Clone, Debug)]
pub(crate) struct Validated {
    pub(crate) batch: Bytes,
    /// The header of `batch`. Its base offset is 0 until the log assigns one.
    pub(crate) header: Header,
    /// The `log_append_time_ms` of the response, which is −1 unless the topic uses `LogAppendTime`.
    pub(crate) log_append_time: i64,
}

/// The reason why a batch is rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ValidationError {
    pub(crate) error: ResponseError,
    /// Kafka sends a message only for errors in individual records and for an unknown future magic.
    pub(crate) message: Option<String>,
    pub(crate) records: Vec<RecordError>,
    /// Whether Kafka detects this error while it parses the request, before it accesses the log.
    pub(crate) in_request_parser: bool,
}

/// An error in one record of a batch (KIP-467).
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RecordError {
    pub(crate) index: i32,
    pub(crate) message: String,
}

impl From<ResponseError> for ValidationError {
    fn from(error: ResponseError) -> Self {
        Self { error, message: None, records: Vec::new(), in_request_parser: false }
    }
}

/// Validates the records that were produced to one partition, and converts them to the topic's codec and timestamp
/// type.
///
/// # Errors
///
/// Returns the error with which Kafka would reject the records.
pub(crate) fn validate(payload: &Bytes, rules: &Rules<'_>) -> Result<Validated, ValidationError> {
    let header = only_batch(payload, rules)?;
    let batch = payload.slice(..header.size);
    check_batch(&header)?;
    let codec = header.compression().ok_or(ResponseError::UnknownServerError)?;
    let scan = match codec {
        Compression::None => inspect(&batch[HEADER_LENGTH..], &header, rules)?,
        codec => with_decompressed(codec, &batch[HEADER_LENGTH..], |section| inspect(section, &header, rules))??,
    };
    let target = rules.compression.unwrap_or(codec);
    let rebuild = target != codec || (codec != Compression::None && !scan.contiguous);
    let batch =
        if rebuild { rebuilt(&batch, &header, target, rules)? } else { with_timestamps(batch, &header, &scan, rules) };
    let header = Header::parse(&batch).map_err(|_| ResponseError::UnknownServerError)?;
    if rebuild && batch.len() > rules.max_message_bytes {
        return Err(ResponseError::MessageTooLarge.into());
    }
    if batch.len() > rules.segment_bytes {
        return Err(ResponseError::RecordListTooLarge.into());
    }
    let stamped = rules.timestamp_type == TimestampType::LogAppendTime;
    Ok(Validated { batch, header, log_append_time: if stamped { rules.now } else { -1 } })
}

/// The minimum batch length that Kafka does not treat as corrupt.
const MIN_BATCH_LENGTH: i32 = 14;

/// Returns the size and magic of the next batch. Like Kafka's request parser, it treats an incomplete batch as absent.
fn peek(bytes: &[u8]) -> Result<Option<(usize, i8)>, ValidationError> {
    let Some(front) = bytes.first_chunk::<12>() else { return Ok(None) };
    let length = i32::from_be_bytes([front[8], front[9], front[10], front[11]]);
    if length < MIN_BATCH_LENGTH {
        return Err(ResponseError::CorruptMessage.into());
    }
    let Some(&magic) = bytes.get(16) else { return Ok(None) };
    if magic > 2 {
        let message = Some(format!("Invalid magic found in record: {magic}"));
        return Err(ValidationError { message, ..ResponseError::CorruptMessage.into() });
    }
    let size = usize::try_from(length).map_err(|_| ResponseError::CorruptMessage)? + 12;
    Ok((bytes.len() >= size).then_some((size, magic.cast_signed())))
}

fn only_batch(payload: &[u8], rules: &Rules<'_>) -> Result<Header, ValidationError> {
    let header = check_request_format(payload, rules)
        .map_err(|rejection| ValidationError { in_request_parser: true, ..rejection })?;
    if header.base_offset != 0 {
        return Err(ResponseError::InvalidRecord.into());
    }
    if header.size > rules.max_message_bytes {
        return Err(ResponseError::MessageTooLarge.into());
    }
    match Header::check(payload) {
        Ok(header) => Ok(header),
        Err(BatchError::Magic(_)) => Err(ResponseError::InvalidRecord.into()),
        Err(_) => Err(ResponseError::CorruptMessage.into()),
    }
}

/// Performs the checks of Kafka's `ProduceRequest.validateRecords`: there must be exactly one complete batch, with a
/// format and a codec that the request version supports.
fn check_request_format(payload: &[u8], rules: &Rules<'_>) -> Result<Header, ValidationError> {
    let Some((size, magic)) = peek(payload)? else { return Err(ResponseError::InvalidRecord.into()) };
    if magic != 2 {
        return Err(ResponseError::InvalidRecord.into());
    }
    let header = Header::parse(payload).map_err(|_| ResponseError::CorruptMessage)?;
    if rules.version < 7 && header.compression() == Some(Compression::Zstd) {
        return Err(ResponseError::UnsupportedCompressionType.into());
    }
    if peek(&payload[size..])?.is_some() {
        return Err(ResponseError::InvalidRecord.into());
    }
    Ok(header)
}

fn check_batch(header: &Header) -> Result<(), ValidationError> {
    let from_offsets = i64::from(header.last_offset_delta) + 1;
    let countable = from_offsets > 0 && i64::from(header.count) == from_offsets;
    let sequenced = header.producer_id < 0 || header.base_sequence >= 0;
    if countable && !header.is_control() && sequenced { Ok(()) } else { Err(ResponseError::InvalidRecord.into()) }
}

/// The result of scanning the records of a batch.
#[derive(Clone, Copy, Debug)]
struct Scan {
    max_timestamp: i64,
    /// Whether the offset deltas are 0, 1, 2 and so on.
    contiguous: bool,
}

fn inspect(section: &[u8], header: &Header, rules: &Rules<'_>) -> Result<Scan, ValidationError> {
    let mut rest = section;
    let mut scan = Scan { max_timestamp: -1, contiguous: true };
    let mut errors = RecordErrors::default();
    for index in 0..header.count {
        let record = walk::next(&mut rest).map_err(|_| ResponseError::InvalidRecord)?;
        let timestamp = record.timestamp(header);
        scan.max_timestamp = scan.max_timestamp.max(timestamp);
        scan.contiguous &= record.offset_delta == index;
        if rules.compacted && record.key.is_none() {
            errors.key(index, rules);
        } else if has_invalid_timestamp(timestamp, header, rules) {
            errors.timestamp(index, &record, header, rules);
        } else if let Some(message) = rules.validator.and_then(|validator| validator.record_error(&record)) {
            errors.records.push(RecordError { index, message });
        }
    }
    if !rest.is_empty() {
        return Err(ResponseError::InvalidRecord.into());
    }
    errors.into_result().map(|()| scan)
}

/// Whether a record's timestamp is invalid. A timestamp of −1 means none, and is never out of range.
fn has_invalid_timestamp(timestamp: i64, header: &Header, rules: &Rules<'_>) -> bool {
    if rules.timestamp_type == TimestampType::CreateTime && timestamp != -1 {
        let age = rules.now.wrapping_sub(timestamp);
        age > rules.before_max_ms || age.wrapping_neg() > rules.after_max_ms
    } else {
        header.timestamp_type() == TimestampType::LogAppendTime
    }
}

/// The record errors of a batch, and whether any of them is an invalid timestamp.
#[derive(Debug, Default)]
struct RecordErrors {
    records: Vec<RecordError>,
    time: bool,
}

impl RecordErrors {
    fn key(&mut self, index: i32, rules: &Rules<'_>) {
        let (topic, partition) = (rules.topic, rules.partition);
        let message =
            format!("Compacted topic cannot accept message without key in topic partition {topic}-{partition}");
        self.records.push(RecordError { index, message });
    }

    fn timestamp(&mut self, index: i32, record: &RecordView<'_>, header: &Header, rules: &Rules<'_>) {
        let (timestamp, offset) = (record.timestamp(header), record.offset(header));
        let message = if rules.timestamp_type == TimestampType::CreateTime && timestamp != -1 {
            let earliest = rules.now.wrapping_sub(rules.before_max_ms);
            let latest = rules.now.wrapping_add(rules.after_max_ms);
            format!(
                "Timestamp {timestamp} of message with offset {offset} is out of range. \
                 The timestamp should be within [{earliest}, {latest}]"
            )
        } else {
            let (key, value) = (record.key.map_or(0, <[u8]>::len), record.value.map_or(0, <[u8]>::len));
            format!(
                "Invalid timestamp type in message DefaultRecord(offset={offset}, timestamp={timestamp}, \
                 key={key} bytes, value={value} bytes). Producer should not set timestamp type to LogAppendTime."
            )
        };
        self.time = true;
        self.records.push(RecordError { index, message });
    }

    fn into_result(self) -> Result<(), ValidationError> {
        if self.records.is_empty() {
            return Ok(());
        }
        let (error, message) = if self.time {
            let message = "One or more records have been rejected due to invalid timestamp";
            (ResponseError::InvalidTimestamp, message.to_owned())
        } else {
            (ResponseError::InvalidRecord, self.summary())
        };
        Err(ValidationError { message: Some(message), records: self.records, ..error.into() })
    }

    fn summary(&self) -> String {
        let shown: Vec<String> = self
            .records
            .iter()
            .take(3)
            .map(|error| format!("RecordError(batchIndex={}, message='{}')", error.index, error.message))
            .collect();
        format!(
            "One or more records have been rejected due to {} record errors in total, \
             and only showing the first three errors at most: [{}]",
            self.records.len(),
            shown.join(", ")
        )
    }
}

/// Updates the timestamp type and the largest timestamp of a batch, if necessary, without rewriting its records.
fn with_timestamps(batch: Bytes, header: &Header, scan: &Scan, rules: &Rules<'_>) -> Bytes {
    let max_timestamp = match rules.timestamp_type {
        TimestampType::CreateTime => scan.max_timestamp,
        TimestampType::LogAppendTime => rules.now,
    };
    if header.timestamp_type() == rules.timestamp_type && header.max_timestamp == max_timestamp {
        return batch;
    }
    let mut bytes = Vec::from(batch);
    bytes[21..23].copy_from_slice(&attributes(header, rules).to_be_bytes());
    bytes[35..43].copy_from_slice(&max_timestamp.to_be_bytes());
    update_checksum(&mut bytes);
    Bytes::from(bytes)
}

/// Retains the codec, transactional and control bits, and takes the timestamp type from the topic.
fn attributes(header: &Header, rules: &Rules<'_>) -> i16 {
    let stamped = rules.timestamp_type == TimestampType::LogAppendTime;
    (header.attributes & 0b11_0111) | if stamped { 0b1000 } else { 0 }
}

/// Rebuilds a batch to change its codec or to make its offsets contiguous.
fn rebuilt(batch: &Bytes, header: &Header, target: Compression, rules: &Rules<'_>) -> Result<Bytes, ValidationError> {
    let codec = header.compression().ok_or(ResponseError::UnknownServerError)?;
    let section = with_decompressed(codec, &batch[HEADER_LENGTH..], |section| rewritten(section, header, rules))??;
    let (header, records) = section;
    let bytes = build::compress(&header, target, &records).map_err(|_| ResponseError::UnknownServerError)?;
    Ok(Bytes::from(bytes))
}

fn rewritten(section: &[u8], header: &Header, rules: &Rules<'_>) -> Result<(Header, Vec<u8>), ValidationError> {
    let mut rest = section;
    let mut records = Vec::with_capacity(section.len());
    let (mut base_timestamp, mut max_timestamp) = (None, -1);
    for index in 0..header.count {
        let record = walk::next(&mut rest).map_err(|_| ResponseError::InvalidRecord)?;
        let timestamp = match rules.timestamp_type {
            TimestampType::CreateTime => record.timestamp(header),
            TimestampType::LogAppendTime => rules.now,
        };
        let base: i64 = *base_timestamp.get_or_insert(timestamp);
        max_timestamp = timestamp.max(max_timestamp);
        let timestamp_delta = timestamp.wrapping_sub(base);
        build::write(&mut records, &RecordView { offset_delta: index, timestamp_delta, ..record });
    }
    let attributes = attributes(header, rules);
    let base_timestamp = base_timestamp.unwrap_or(-1);
    Ok((Header { attributes, base_timestamp, max_timestamp, ..*header }, records))
}

/// The capacity of the decompression buffer that each thread retains between batches.
const MAX_RETAINED_SCRATCH: usize = 4 * 1024 * 1024;

thread_local! {
    static SCRATCH: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// Decompresses records into a temporary buffer, and passes them to `visit`.
fn with_decompressed<T>(
    codec: Compression,
    compressed: &[u8],
    visit: impl FnOnce(&[u8]) -> T,
) -> Result<T, ValidationError> {
    SCRATCH.with_borrow_mut(|scratch| {
        scratch.clear();
        let shown = match compression::decompress(codec, compressed, scratch, MAX_DECOMPRESSED_BYTES) {
            Ok(()) => Ok(visit(scratch)),
            Err(DecompressError::TooLarge) => Err(ResponseError::MessageTooLarge.into()),
            // Kafka has no specific error code for corrupt compressed data.
            Err(DecompressError::Corrupt) => Err(ResponseError::UnknownServerError.into()),
        };
        scratch.clear();
        scratch.shrink_to(MAX_RETAINED_SCRATCH);
        shown
    })
}
