//! Compresses and decompresses the records section of a batch with Kafka's four codecs.
//!
//! Snappy is accepted both raw and in the framing of Java's `SnappyOutputStream`; lz4 and zstd use their standard
//! frames. The caller limits the decompressed size, which protects against decompression bombs.

use std::io::{self, Read, Write};

use super::header::Compression;

/// The maximum decompressed size of a batch. It equals Kafka's default `socket.request.max.bytes`, so compression does
/// not allow a larger batch than a client could send uncompressed.
pub(crate) const MAX_DECOMPRESSED_BYTES: usize = 100 * 1024 * 1024;

/// The magic bytes of Java's snappy framing. The version and the oldest compatible version follow, and both are 1.
const XERIAL_MAGIC: [u8; 8] = *b"\x82SNAPPY\0";
const XERIAL_HEADER: usize = 16;
/// The snappy block size of Kafka's producers.
const XERIAL_BLOCK: usize = 32 * 1024;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum DecompressError {
    #[error("the compressed data is corrupt")]
    Corrupt,
    #[error("the decompressed records exceed the size limit")]
    TooLarge,
}

/// Decompresses `compressed`, and appends at most `limit` bytes to `out`.
///
/// # Errors
///
/// Fails if the input is corrupt, or decompresses to more than `limit` bytes.
pub(crate) fn decompress(
    codec: Compression,
    compressed: &[u8],
    out: &mut Vec<u8>,
    limit: usize,
) -> Result<(), DecompressError> {
    match codec {
        Compression::None => take(compressed, out, limit),
        Compression::Gzip => take(flate2::bufread::MultiGzDecoder::new(compressed), out, limit),
        Compression::Snappy => decompress_snappy(compressed, out, limit),
        Compression::Lz4 => take(lz4_flex::frame::FrameDecoder::new(compressed), out, limit),
        Compression::Zstd => decompress_zstd(compressed, out, limit),
    }
}

fn take(from: impl Read, out: &mut Vec<u8>, limit: usize) -> Result<(), DecompressError> {
    let read = from.take(limit as u64 + 1).read_to_end(out).map_err(|_| DecompressError::Corrupt)?;
    if read > limit { Err(DecompressError::TooLarge) } else { Ok(()) }
}

fn decompress_zstd(mut compressed: &[u8], out: &mut Vec<u8>, limit: usize) -> Result<(), DecompressError> {
    let mut left = limit;
    while !compressed.is_empty() {
        let before = out.len();
        let frame = ruzstd::decoding::StreamingDecoder::new(&mut compressed).map_err(|_| DecompressError::Corrupt)?;
        take(frame, out, left)?;
        left -= out.len() - before;
    }
    Ok(())
}

fn decompress_snappy(compressed: &[u8], out: &mut Vec<u8>, limit: usize) -> Result<(), DecompressError> {
    if !compressed.starts_with(&XERIAL_MAGIC) {
        return decompress_snappy_block(compressed, out, limit);
    }
    let mut rest = compressed.get(XERIAL_HEADER..).ok_or(DecompressError::Corrupt)?;
    let mut left = limit;
    while let Some((length, after)) = rest.split_first_chunk::<4>() {
        let length = usize::try_from(u32::from_be_bytes(*length)).map_err(|_| DecompressError::Corrupt)?;
        let block = after.get(..length).ok_or(DecompressError::Corrupt)?;
        let before = out.len();
        decompress_snappy_block(block, out, left)?;
        left -= out.len() - before;
        rest = &after[length..];
    }
    if rest.is_empty() { Ok(()) } else { Err(DecompressError::Corrupt) }
}

fn decompress_snappy_block(block: &[u8], out: &mut Vec<u8>, limit: usize) -> Result<(), DecompressError> {
    let length = snap::raw::decompress_len(block).map_err(|_| DecompressError::Corrupt)?;
    // One byte of snappy expands to at most 64 bytes (a three-byte copy). A larger declared length is corrupt, so no
    // memory is allocated for it.
    if length > limit {
        return Err(DecompressError::TooLarge);
    }
    if length > block.len().saturating_mul(64) {
        return Err(DecompressError::Corrupt);
    }
    let start = out.len();
    out.resize(start + length, 0);
    match snap::raw::Decoder::new().decompress(block, &mut out[start..]) {
        Ok(written) => {
            out.truncate(start + written);
            Ok(())
        }
        Err(_) => Err(DecompressError::Corrupt),
    }
}

/// Compresses `plain` with the framing of Kafka's own clients, and appends the result to `out`.
///
/// # Errors
///
/// Fails only if the encoder runs out of memory.
pub(crate) fn compress(codec: Compression, plain: &[u8], out: &mut Vec<u8>) -> io::Result<()> {
    match codec {
        Compression::None => out.extend_from_slice(plain),
        Compression::Gzip => {
            let mut encoder = flate2::write::GzEncoder::new(out, flate2::Compression::default());
            encoder.write_all(plain)?;
            encoder.finish()?;
        }
        Compression::Snappy => compress_snappy(plain, out)?,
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

fn compress_snappy(plain: &[u8], out: &mut Vec<u8>) -> io::Result<()> {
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
