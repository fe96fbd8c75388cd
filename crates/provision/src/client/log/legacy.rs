//! Converts messages of the formats v0 and v1, from before Kafka 0.11, to record batches.
//!
//! Brokers never rewrite old segments, so a topic with a long retention can still have them.

use std::io::Read as _;

use bytes::{Buf as _, Bytes};
use krafka::__private::protocol::{Record, RecordBatch, TimestampType};

const MAX_BYTES: usize = RecordBatch::MAX_DECOMPRESSED_SIZE;

/// The attribute bits of the compression codec and of the timestamp type.
const CODEC: u8 = 0x07;
const LOG_APPEND_TIME: u8 = 0x08;

struct Message {
    offset: i64,
    magic: u8,
    attributes: u8,
    timestamp: i64,
    record: Record,
}

/// Decodes one whole message, which may wrap compressed ones; `None` if it is corrupt.
pub(super) fn decode(mut bytes: Bytes) -> Option<RecordBatch> {
    let (outer, mut batch, mut messages) = (message(&mut bytes)?, RecordBatch::new(), Vec::new());
    if outer.magic == 1 && outer.attributes & LOG_APPEND_TIME != 0 {
        (batch.attributes.timestamp_type, batch.max_timestamp) = (TimestampType::LogAppendTime, outer.timestamp);
    }
    let last_offset = outer.offset;
    if outer.attributes & CODEC == 0 {
        messages.push(outer);
    } else {
        let mut inner = Bytes::from(decompress(outer.attributes & CODEC, outer.record.value?)?);
        while !inner.is_empty() {
            messages.push(message(&mut inner)?);
        }
    }
    // Inner offsets are absolute in v0 and relative in v1. In both, the wrapper has the offset of the last message.
    let first = messages.first()?.offset;
    let delta = |message: &Message| i32::try_from(message.offset.checked_sub(first)?).ok();
    batch.last_offset_delta = delta(messages.last()?)?;
    batch.base_offset = last_offset.checked_sub(batch.last_offset_delta.into())?;
    for message in messages {
        let delta = delta(&message)?;
        batch.records.push(message.record.with_offset_delta(delta).with_timestamp_delta(message.timestamp));
    }
    Some(batch)
}

fn message(bytes: &mut Bytes) -> Option<Message> {
    let offset = bytes.try_get_i64().ok()?;
    let mut body = sized(bytes)?;
    let (_crc, magic, attributes) = (body.try_get_u32().ok()?, body.try_get_u8().ok()?, body.try_get_u8().ok()?);
    let timestamp = if magic == 0 { -1 } else { body.try_get_i64().ok()? };
    let mut nullable =
        || if body.starts_with(&[0xff; 4]) { take(&mut body, 4).map(|_| None) } else { sized(&mut body).map(Some) };
    Some(Message { offset, magic, attributes, timestamp, record: Record::new(nullable()?, nullable()?) })
}

fn decompress(codec: u8, mut data: Bytes) -> Option<Vec<u8>> {
    let mut out = Vec::new();
    match codec {
        1 => drop(flate2::read::MultiGzDecoder::new(&*data).take(MAX_BYTES as u64 + 1).read_to_end(&mut out).ok()?),
        2 => {
            // Java clients write a header and blocks with lengths, and others write one bare block.
            let is_framed = data.starts_with(b"\x82SNAPPY\0") && take(&mut data, 16).is_some();
            while !data.is_empty() {
                let block = if is_framed { sized(&mut data)? } else { std::mem::take(&mut data) };
                snap::raw::decompress_len(&block).ok().filter(|length| *length <= MAX_BYTES - out.len())?;
                out.extend(snap::raw::Decoder::new().decompress_vec(&block).ok()?);
            }
        }
        3 => {
            // In v0, the frame header has a wrong checksum, which a frame decoder rejects. Blocks are independent.
            let header = take(&mut data, 7)?;
            take(&mut data, usize::from(header[4] & 0x08))?;
            let (checksum_bytes, block_bytes) = (usize::from(header[4] & 0x10) / 4, 256 << (header[5] >> 3 & 0x0e));
            while let size @ 1.. = data.try_get_u32_le().ok().filter(|_| out.len() <= MAX_BYTES)? {
                let block = take(&mut data, (size & 0x7fff_ffff) as usize)?;
                let is_stored = size >> 31 == 1;
                out.extend(if is_stored {
                    block.into()
                } else {
                    lz4_flex::block::decompress(&block, block_bytes).ok()?
                });
                take(&mut data, checksum_bytes)?;
            }
        }
        _ => return None,
    }
    (out.len() <= MAX_BYTES).then_some(out)
}

/// Takes bytes that are prefixed with their length.
fn sized(bytes: &mut Bytes) -> Option<Bytes> {
    let length = bytes.try_get_u32().ok()?;
    take(bytes, length as usize)
}

fn take(bytes: &mut Bytes, length: usize) -> Option<Bytes> {
    (length <= bytes.len()).then(|| bytes.split_to(length))
}
