//! Stores the bytes of one segment in a file or in memory.

use std::collections::VecDeque;
use std::fs;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};

use super::shared::SharedResources;

/// The bytes of one segment.
#[derive(Debug)]
pub(crate) enum SegmentData {
    Memory(Chunks),
    File { id: u64, path: PathBuf, shared: Arc<SharedResources> },
}

impl SegmentData {
    /// Creates file-backed data. The file is created on first use.
    pub(crate) fn file(path: PathBuf, shared: &Arc<SharedResources>) -> Self {
        Self::File { id: shared.next_id(), path, shared: Arc::clone(shared) }
    }

    /// Appends bytes at position `at`, which must be the current end. After an I/O error, the end is unchanged.
    pub(crate) fn write(&mut self, at: u64, bytes: &Bytes) -> io::Result<()> {
        match self {
            Self::Memory(chunks) => chunks.push(bytes.clone()),
            Self::File { id, path, shared } => {
                let file = shared.files.get(*id, path)?;
                if let Err(error) = file.write_all_at(bytes, at) {
                    // This is only cleanup: bytes beyond `at` are never read, and the next write overwrites them.
                    if let Err(error) = file.set_len(at) {
                        tracing::debug!(%error, "cannot truncate a partially written batch");
                    }
                    return Err(error);
                }
            }
        }
        Ok(())
    }

    /// Reads `length` bytes at position `at`, or fewer at the end of the segment.
    pub(crate) fn read(&self, at: u64, length: usize) -> io::Result<Bytes> {
        match self {
            Self::Memory(chunks) => Ok(chunks.read(at, length)),
            Self::File { id, path, shared } => {
                let file = shared.files.get(*id, path)?;
                let mut bytes = vec![0; length];
                let mut filled = 0;
                while filled < length {
                    match file.read_at(&mut bytes[filled..], at + filled as u64) {
                        Ok(0) => break,
                        Ok(read) => filled += read,
                        Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                        Err(error) => return Err(error),
                    }
                }
                bytes.truncate(filled);
                Ok(Bytes::from(bytes))
            }
        }
    }

    pub(crate) fn truncate(&mut self, to: u64) -> io::Result<()> {
        match self {
            Self::Memory(chunks) => chunks.truncate(to),
            Self::File { id, path, shared } => shared.files.get(*id, path)?.set_len(to)?,
        }
        Ok(())
    }

    /// Creates the file of an empty segment, whose name preserves the log end offset.
    pub(crate) fn touch(&mut self) -> io::Result<()> {
        match self {
            Self::Memory(_) => Ok(()),
            Self::File { id, path, shared } => shared.files.get(*id, path).map(|_| ()),
        }
    }

    /// Renames the file, atomically replacing any file at `to`. Does nothing for data in memory.
    pub(crate) fn rename(&mut self, to: PathBuf) -> io::Result<()> {
        if let Self::File { path, .. } = self {
            fs::rename(&*path, &to)?;
            *path = to;
        }
        Ok(())
    }

    /// Closes the file, for example after it has been replaced.
    pub(crate) fn close(&self) {
        if let Self::File { id, shared, .. } = self {
            shared.files.close(*id);
        }
    }

    pub(crate) fn remove(self) -> io::Result<()> {
        self.close();
        match self {
            Self::Memory(_) => Ok(()),
            Self::File { path, .. } => match fs::remove_file(path) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
                _ => Ok(()),
            },
        }
    }
}

/// The bytes of an in-memory segment, one chunk for each append.
#[derive(Debug, Default)]
pub(crate) struct Chunks {
    chunks: VecDeque<(u64, Bytes)>,
    end: u64,
}

impl Chunks {
    fn push(&mut self, bytes: Bytes) {
        let at = self.end;
        self.end += bytes.len() as u64;
        self.chunks.push_back((at, bytes));
    }

    fn read(&self, at: u64, length: usize) -> Bytes {
        let end = self.end.min(at.saturating_add(length as u64));
        let first = self.chunks.partition_point(|(start, bytes)| start + bytes.len() as u64 <= at);
        let mut out = BytesMut::new();
        for (start, bytes) in self.chunks.range(first..) {
            if *start >= end {
                break;
            }
            let from = usize::try_from(at.saturating_sub(*start)).unwrap_or(usize::MAX);
            let to = usize::try_from(end - start).unwrap_or(usize::MAX).min(bytes.len());
            if *start <= at && end <= start + bytes.len() as u64 {
                return bytes.slice(from..to);
            }
            out.extend_from_slice(&bytes[from..to]);
        }
        out.freeze()
    }

    fn truncate(&mut self, to: u64) {
        while let Some((start, bytes)) = self.chunks.back_mut() {
            if *start + bytes.len() as u64 <= to {
                break;
            }
            if *start >= to {
                self.chunks.pop_back();
            } else {
                bytes.truncate(usize::try_from(to - *start).unwrap_or(usize::MAX));
            }
        }
        self.end = self.end.min(to);
    }
}
