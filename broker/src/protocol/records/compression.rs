//! Compresses and decompresses the records section of a batch with Kafka's four codecs.
//!
//! Snappy is accepted both raw and in the framing of Java's `SnappyOutputStream`; lz4 and zstd use their standard
//! frames. The caller limits the decompressed size, which protects against decompression bombs.

use std::io::{self, Read, Write};

use super::header::Compression;

/// The maximum decompressed size of a batch. It equals Kafka's default `socket.request.max.bytes`, so compression does
/// not allow a larger batch than a client could send uncompressed.
pub(crate) const UNPACKED_LIMIT: usize = 100 * 1024 * 1024;

/// The magic bytes of Java's snappy framing. The version and the oldest compatible version follow, and both are 1.
const XERIAL_MAGIC: [u8; 8] = *b"\x82SNAPPY\0";
const XERIAL_HEADER: usize = 16;
/// The snappy block size of Kafka's producers.
const XERIAL_BLOCK: usize = 32 * 1024;

/// An error in decompressing records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum UnpackError {
    #[error("the compressed data is corrupt")]
    Damaged,
    #[error("the decompressed records exceed the size limit")]
    TooLarge,
}

/// Decompresses `compressed`, and appends at most `limit` bytes to `out`.
///
/// # Errors
///
/// Fails if the input is corrupt, or decompresses to more than `limit` bytes.
pub(crate) fn unpack(codec: Compression, packed: &[u8], out: &mut Vec<u8>, limit: usize) -> Result<(), UnpackError> {
    match codec {
        Compression::None => take(packed, out, limit),
        Compression::Gzip => take(flate2::bufread::MultiGzDecoder::new(packed), out, limit),
        Compression::Snappy => unpack_snappy(packed, out, limit),
        Compression::Lz4 => take(lz4_flex::frame::FrameDecoder::new(packed), out, limit),
        Compression::Zstd => unpack_zstd(packed, out, limit),
    }
}

fn take(from: impl Read, out: &mut Vec<u8>, limit: usize) -> Result<(), UnpackError> {
    let read = from.take(limit as u64 + 1).read_to_end(out).map_err(|_| UnpackError::Damaged)?;
    if read > limit { Err(UnpackError::TooLarge) } else { Ok(()) }
}

fn unpack_zstd(mut packed: &[u8], out: &mut Vec<u8>, limit: usize) -> Result<(), UnpackError> {
    let mut left = limit;
    while !packed.is_empty() {
        let before = out.len();
        let frame = ruzstd::decoding::StreamingDecoder::new(&mut packed).map_err(|_| UnpackError::Damaged)?;
        take(frame, out, left)?;
        left -= out.len() - before;
    }
    Ok(())
}

fn unpack_snappy(packed: &[u8], out: &mut Vec<u8>, limit: usize) -> Result<(), UnpackError> {
    if !packed.starts_with(&XERIAL_MAGIC) {
        return unpack_snappy_block(packed, out, limit);
    }
    let mut rest = packed.get(XERIAL_HEADER..).ok_or(UnpackError::Damaged)?;
    let mut left = limit;
    while let Some((length, after)) = rest.split_first_chunk::<4>() {
        let length = usize::try_from(u32::from_be_bytes(*length)).map_err(|_| UnpackError::Damaged)?;
        let block = after.get(..length).ok_or(UnpackError::Damaged)?;
        let before = out.len();
        unpack_snappy_block(block, out, left)?;
        left -= out.len() - before;
        rest = &after[length..];
    }
    if rest.is_empty() { Ok(()) } else { Err(UnpackError::Damaged) }
}

fn unpack_snappy_block(block: &[u8], out: &mut Vec<u8>, limit: usize) -> Result<(), UnpackError> {
    let length = snap::raw::decompress_len(block).map_err(|_| UnpackError::Damaged)?;
    // One byte of snappy expands to at most 64 bytes (a three-byte copy). A larger declared length is corrupt, so no
    // memory is allocated for it.
    if length > limit {
        return Err(UnpackError::TooLarge);
    }
    if length > block.len().saturating_mul(64) {
        return Err(UnpackError::Damaged);
    }
    let start = out.len();
    out.resize(start + length, 0);
    match snap::raw::Decoder::new().decompress(block, &mut out[start..]) {
        Ok(written) => {
            out.truncate(start + written);
            Ok(())
        }
        Err(_) => Err(UnpackError::Damaged),
    }
}

/// Compresses `plain` with the framing of Kafka's own clients, and appends the result to `out`.
///
/// # Errors
///
/// Fails only if the encoder runs out of memory.
pub(crate) fn pack(codec: Compression, plain: &[u8], out: &mut Vec<u8>) -> io::Result<()> {
    match codec {
        Compression::None => out.extend_from_slice(plain),
        Compression::Gzip => {
            let mut encoder = flate2::write::GzEncoder::new(out, flate2::Compression::default());
            encoder.write_all(plain)?;
            encoder.finish()?;
        }
        Compression::Snappy => pack_snappy(plain, out)?,
        Compression::Lz4 => {
            let info = lz4_flex::frame::FrameInfo::new()
                .block_size(lz4_flex::frame::BlockSize::Max64KB)
                .block_mode(lz4_flex::frame::BlockMode::Independent);
            let mut encoder = lz4_flex::frame::FrameEncoder::with_frame_info(info, out);
            encoder.write_all(plain)?;
            encoder.finish().map_err(io::Error::other)?;
        }
        Compression::Zstd => {
            ruzstd::encoding::compress(plain, out, ruzstd::encoding::CompressionLevel::Fastest);
        }
    }
    Ok(())
}

fn pack_snappy(plain: &[u8], out: &mut Vec<u8>) -> io::Result<()> {
    out.extend_from_slice(&XERIAL_MAGIC);
    out.extend_from_slice(&1_u32.to_be_bytes());
    out.extend_from_slice(&1_u32.to_be_bytes());
    let mut encoder = snap::raw::Encoder::new();
    for piece in plain.chunks(XERIAL_BLOCK) {
        let block = encoder.compress_vec(piece).map_err(io::Error::other)?;
        let length = u32::try_from(block.len()).map_err(io::Error::other)?;
        out.extend_from_slice(&length.to_be_bytes());
        out.extend_from_slice(&block);
    }
    Ok(())
}
