//! Writes files as a reproducible ZIP archive with Unix permissions. It does not support ZIP64, so 4 GiB is the limit.
//!
//! `xtask` compiles this file too, so it imports nothing from its crate.

use std::io::{self, Write as _};

use flate2::write::DeflateEncoder;
use flate2::{Compression, Crc};

/// Version 2.0 of the format, the first with Deflate.
const FORMAT: u16 = 20;
const MADE_ON_UNIX: u16 = 0x0300;
const DEFLATE: u16 = 8;
/// 1 January 1980, the earliest date of the format.
const DATE: u16 = 0x21;

/// A file in an archive.
pub(super) struct Entry<'a> {
    pub(super) path: &'a str,
    pub(super) bytes: &'a [u8],
    pub(super) is_program: bool,
}

pub(super) fn pack(files: &[Entry<'_>]) -> io::Result<Vec<u8>> {
    let mut archive: Vec<u8> = Vec::new();
    let mut directory: Vec<u8> = Vec::new();
    for file in files {
        let mut encoder = DeflateEncoder::new(Vec::new(), Compression::default());
        encoder.write_all(file.bytes)?;
        let compressed = encoder.finish()?;
        let header = header(file, compressed.len())?;
        let mode: u32 = if file.is_program { 0o100_755 } else { 0o100_644 };

        directory.extend(b"PK\x01\x02");
        directory.extend((MADE_ON_UNIX | FORMAT).to_le_bytes());
        directory.extend(&header);
        directory.extend([0_u8; 6]); // The comment's length, the disk, and the internal attributes.
        directory.extend((mode << 16).to_le_bytes());
        directory.extend(four_bytes(archive.len())?);
        directory.extend(file.path.bytes());

        archive.extend(b"PK\x03\x04");
        archive.extend(header);
        archive.extend(file.path.bytes());
        archive.extend(compressed);
    }
    let offset = four_bytes(archive.len())?;
    archive.extend(&directory);
    archive.extend(b"PK\x05\x06");
    archive.extend([0_u8; 4]); // This disk, and that of the directory.
    archive.extend(two_bytes(files.len())?.repeat(2)); // The entries on this disk, and on all disks.
    archive.extend(four_bytes(directory.len())?);
    archive.extend(offset);
    archive.extend([0_u8; 2]); // The comment's length.
    Ok(archive)
}

/// The fields that a file's local header shares with its entry in the central directory.
fn header(file: &Entry<'_>, compressed_size: usize) -> io::Result<Vec<u8>> {
    const UTF8_NAME: u16 = 0x0800;
    const TIME: u16 = 0;
    let mut checksum = Crc::new();
    checksum.update(file.bytes);
    let mut header = [FORMAT, UTF8_NAME, DEFLATE, TIME, DATE].map(u16::to_le_bytes).concat();
    header.extend(checksum.sum().to_le_bytes());
    header.extend(four_bytes(compressed_size)?);
    header.extend(four_bytes(file.bytes.len())?);
    header.extend(two_bytes(file.path.len())?);
    header.extend([0_u8; 2]); // The extra field's length.
    Ok(header)
}

fn two_bytes(number: usize) -> io::Result<[u8; 2]> {
    u16::try_from(number).map(u16::to_le_bytes).map_err(io::Error::other)
}

fn four_bytes(number: usize) -> io::Result<[u8; 4]> {
    u32::try_from(number).map(u32::to_le_bytes).map_err(io::Error::other)
}
