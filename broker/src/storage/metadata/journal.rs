//! The write-ahead log of metadata changes. It is replayed at startup, and replaced by a snapshot when it grows too
//! large.
//!
//! Each line is an atomic entry: the length and the CRC-32C of a JSON array of changes, as eight hexadecimal digits
//! each, and then the array. An entry that a crash has torn has the wrong length or checksum. The file is truncated at
//! that entry, and the removed bytes are saved next to it. Appends are not synced, so they survive a crash of the
//! process but not a power failure.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use crate::storage::metadata::change::Change;

/// The size below which the journal is never rewritten.
const MIN_REWRITE_SIZE: u64 = 256 * 1024;
/// The factor by which the journal may grow between rewrites.
const GROWTH_FACTOR: u64 = 4;
/// The length of an entry's prefix: two eight-digit numbers, each followed by a space.
const PREFIX_LENGTH: usize = 18;

/// The metadata journal. For an in-memory cluster, it discards all changes.
#[derive(Debug, Default)]
pub(crate) struct Journal {
    open: Option<Open>,
    closed: bool,
}

#[derive(Debug)]
struct Open {
    file: File,
    path: PathBuf,
    size: u64,
    /// The file's size after the last rewrite.
    size_after_rewrite: u64,
}

/// The content of a journal file.
#[derive(Debug)]
pub(crate) struct Contents {
    pub(crate) changes: Vec<Change>,
    /// The number of bytes that were truncated, starting at the first invalid entry.
    pub(crate) cut: u64,
}

impl Journal {
    /// Opens or creates the journal, reads it, and truncates it at the first invalid entry.
    pub(crate) fn open(path: &Path) -> io::Result<(Self, Contents)> {
        let file = OpenOptions::new().read(true).write(true).create(true).truncate(false).open(path)?;
        let bytes = fs::read(path)?;
        let (changes, valid) = parse(&bytes);
        let cut = (bytes.len() - valid) as u64;
        if cut > 0 {
            fs::write(path.with_extension("cut"), &bytes[valid..])?;
            file.set_len(valid as u64)?;
        }
        let open = Open { file, path: path.to_owned(), size: valid as u64, size_after_rewrite: 0 };
        Ok((Self { open: Some(open), closed: false }, Contents { changes, cut }))
    }

    /// Appends changes as one entry, so that after a crash either all or none of them are present.
    pub(crate) fn append(&mut self, changes: &[Change]) -> io::Result<()> {
        if self.closed {
            return Err(io::Error::other("the cluster has stopped"));
        }
        let Some(open) = &mut self.open else { return Ok(()) };
        let line = line(changes)?;
        if let Err(error) = open.file.write_all_at(&line, open.size) {
            open.file.set_len(open.size)?;
            return Err(error);
        }
        open.size += line.len() as u64;
        Ok(())
    }

    /// Makes all further appends fail.
    pub(crate) fn close(&mut self) {
        self.closed = true;
    }

    /// Whether the journal is large enough for a [`rewrite`](Self::rewrite).
    pub(crate) fn has_grown(&self) -> bool {
        self.open
            .as_ref()
            .is_some_and(|open| open.size > MIN_REWRITE_SIZE.max(open.size_after_rewrite.saturating_mul(GROWTH_FACTOR)))
    }

    /// Atomically replaces the journal with one that has only these changes. After an error, the old journal remains.
    pub(crate) fn rewrite(&mut self, changes: &[Change]) -> io::Result<()> {
        let Some(open) = &mut self.open else { return Ok(()) };
        let new = open.path.with_extension("new");
        let line = line(changes)?;
        fs::write(&new, &line)?;
        let file = OpenOptions::new().read(true).write(true).open(&new)?;
        file.sync_data()?;
        fs::rename(&new, &open.path)?;
        (open.file, open.size, open.size_after_rewrite) = (file, line.len() as u64, line.len() as u64);
        Ok(())
    }
}

fn line(changes: &[Change]) -> io::Result<Vec<u8>> {
    let json = serde_json::to_vec(changes).map_err(io::Error::other)?;
    let mut line = format!("{:08x} {:08x} ", json.len(), crc32c::crc32c(&json)).into_bytes();
    line.extend_from_slice(&json);
    line.push(b'\n');
    Ok(line)
}

/// Returns the changes of the leading valid entries, and the length of those entries in bytes.
fn parse(bytes: &[u8]) -> (Vec<Change>, usize) {
    let (mut changes, mut at) = (Vec::new(), 0);
    while let Some((entry, length)) = parse_entry(&bytes[at..]) {
        changes.extend(entry);
        at += length;
    }
    (changes, at)
}

fn parse_entry(bytes: &[u8]) -> Option<(Vec<Change>, usize)> {
    let prefix = std::str::from_utf8(bytes.get(..PREFIX_LENGTH)?).ok()?;
    let length = usize::from_str_radix(prefix.get(..8)?, 16).ok()?;
    let checksum = u32::from_str_radix(prefix.get(9..17)?, 16).ok()?;
    let json = bytes.get(PREFIX_LENGTH..PREFIX_LENGTH.checked_add(length)?)?;
    let ended = bytes.get(PREFIX_LENGTH + length) == Some(&b'\n');
    if !ended || crc32c::crc32c(json) != checksum {
        return None;
    }
    Some((serde_json::from_slice(json).ok()?, PREFIX_LENGTH + length + 1))
}

#[cfg(test)]
mod tests;
