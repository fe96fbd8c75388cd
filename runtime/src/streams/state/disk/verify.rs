//! Verifies the two checksums that `lsm-tree` writes but does not check before it uses the data.
//!
//! A flipped bit in a tree's file list could omit a file. A flipped bit in a file's table of contents could abort the
//! process with a huge allocation. This module relies on the file format of the versions in `Cargo.toml`.

use std::fs::{self, File};
use std::io::{self, Read, Seek as _, SeekFrom};
use std::path::Path;

use lsm_tree::checksum::ChecksummedWriter;

use super::tree::corrupt;

/// Starts the trailer of a table file. Two version bytes follow, then the checksum, offset and length of the table of
/// contents.
const TRAILER_MAGIC: &[u8] = b"SFA!";
const TRAILER_SIZE: u8 = 38;

/// Whether a directory holds a tree. It may not, if a process died while creating or deleting the tree.
pub(super) fn is_created(directory: &Path) -> bool {
    directory.join("current").exists()
}

pub(super) fn tree(directory: &Path) -> io::Result<()> {
    let mut current = File::open(directory.join("current"))?;
    let (version, expected) = (u64::from_le_bytes(next(&mut current)?), u128::from_le_bytes(next(&mut current)?));
    check(File::open(directory.join(format!("v{version}")))?, expected)?;
    fs::read_dir(directory.join("tables"))?.try_for_each(|entry| table(File::open(entry?.path())?))
}

fn table(mut file: File) -> io::Result<()> {
    // A file without a trailer was being written when the process died. The tree fails to open if it needs such a file.
    let Some(trailer) = file.metadata()?.len().checked_sub(TRAILER_SIZE.into()) else { return Ok(()) };
    file.seek(SeekFrom::Start(trailer))?;
    if !next::<6>(&mut file)?.starts_with(TRAILER_MAGIC) {
        return Ok(());
    }
    let (expected, contents) = (u128::from_le_bytes(next(&mut file)?), u64::from_le_bytes(next(&mut file)?));
    file.seek(SeekFrom::Start(contents.min(trailer)))?;
    check(file.take(trailer.saturating_sub(contents)), expected)
}

fn check(mut bytes: impl Read, expected: u128) -> io::Result<()> {
    let mut hasher = ChecksummedWriter::new(io::sink());
    io::copy(&mut bytes, &mut hasher)?;
    if hasher.checksum().into_u128() == expected { Ok(()) } else { Err(corrupt("a checksum does not match")) }
}

fn next<const N: usize>(file: &mut File) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    file.read_exact(&mut bytes).map(|()| bytes)
}
