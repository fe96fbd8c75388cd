//! Local snapshots of in-memory stores, written when an instance releases a partition.
//!
//! The next owner with the same state directory loads the snapshot, and reads only the later changelog records. A
//! snapshot is only a cache: if it is damaged, too old or from another topic, the changelog is read in full instead.
//!
//! It is a plain file and not a tree, so that it is written and read in one pass, without sorting.

use std::fs;
use std::fs::{File, TryLockError};
use std::hash::{DefaultHasher, Hasher as _};
use std::io;
use std::io::{BufWriter, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::timeout;

use super::entry::{self, HEAD, StateEntry, with_suffix};
use super::store::Store;
use crate::librdkafka::TopicId;
use crate::streams::watermark::checkpoint::Checkpointed;

/// The start of every file: a magic string and the format version.
const MAGIC: [u8; 12] = *b"topology\0\0\0\x01";
/// The maximum age of a snapshot. An older snapshot could miss deletions, because compaction removes tombstones, by
/// default after a day.
pub(crate) const MAX_SNAPSHOT_AGE: Duration = Duration::from_hours(20);
/// The buffer size for reads and writes, in bytes.
const BLOCK_SIZE: usize = 1 << 18;

#[derive(Debug)]
pub(crate) struct Snapshots {
    directory: PathBuf,
    writing: Mutex<Vec<JoinHandle<()>>>,
}

/// The offset up to which a changelog partition has been applied to its store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ChangelogPosition {
    /// The topic id, which detects a recreated topic.
    pub(crate) topic: TopicId,
    pub(crate) next: i64,
}

impl Snapshots {
    /// Uses `directory`, which is created on the first write.
    pub(crate) fn of(directory: PathBuf) -> Self {
        Self { directory, writing: Mutex::default() }
    }

    pub(crate) fn path(&self, changelog: &str, partition: i32) -> PathBuf {
        self.directory.join(format!("{changelog}-{partition}"))
    }

    /// Opens the snapshot of a store, if it exists and is usable.
    pub(crate) fn open(&self, changelog: &str, partition: i32, topic: TopicId) -> Option<Snapshot> {
        let path = self.path(changelog, partition);
        let snapshot = Snapshot::open(&path, topic);
        if let Err(error) = &snapshot
            && error.kind() != io::ErrorKind::NotFound
        {
            tracing::info!("ignoring snapshot `{}`: {error}", path.display());
        }
        snapshot.ok()
    }

    /// Starts to write snapshots of a partition's stores in the background. `positions` has the position of each changelog.
    pub(crate) fn write(
        self: &Arc<Self>,
        mut state: Checkpointed,
        partition: i32,
        positions: Vec<(&'static str, ChangelogPosition)>,
    ) {
        let snapshots = Arc::clone(self);
        let written = spawn_blocking(move || {
            let started_at = Instant::now();
            state.each(&mut |changelog, store| {
                let Some((_, position)) = positions.iter().find(|(topic, _)| *topic == changelog) else { return };
                let path = snapshots.path(changelog, partition);
                if let Err(error) = write(&path, *position, store) {
                    tracing::warn!(
                        "cannot write snapshot `{}`, so state will be restored from Kafka: {error}",
                        path.display()
                    );
                }
            });
            tracing::debug!(partition, "wrote state snapshots in {:?}", started_at.elapsed());
        });
        let mut writing = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        writing.retain(|written| !written.is_finished());
        writing.push(written);
    }

    /// Waits up to `limit` for all writes to finish.
    pub(crate) async fn finish(&self, limit: Duration) {
        let writing = std::mem::take(&mut *self.writing.lock().unwrap_or_else(PoisonError::into_inner));
        let all = async {
            for written in writing {
                // A writer panics only on a bug in this crate, and the changelog still has the state.
                written.await.ok();
            }
        };
        if timeout(limit, all).await.is_err() {
            tracing::warn!("state snapshots were not written within {limit:?}; state will be restored from Kafka");
        }
    }
}

/// Writes a temporary file, and renames it over the old snapshot. Does nothing if another instance is writing it.
fn write(path: &Path, position: ChangelogPosition, store: &mut dyn Store) -> io::Result<()> {
    if let Some(directory) = path.parent() {
        fs::create_dir_all(directory)?;
    }
    let new = with_suffix(path, "new");
    let file = File::options().write(true).create(true).truncate(false).open(&new)?;
    match file.try_lock() {
        Ok(()) => {}
        Err(TryLockError::WouldBlock) => return Ok(()),
        Err(TryLockError::Error(error)) => return Err(error),
    }
    let written = fill(file, position, store).and_then(|()| fs::rename(&new, path));
    if written.is_err() {
        fs::remove_file(&new).ok();
    }
    written
}

fn fill(file: File, position: ChangelogPosition, store: &mut dyn Store) -> io::Result<()> {
    // A process that was killed while writing may have left data in the file.
    file.set_len(0)?;
    let mut out = BufWriter::with_capacity(BLOCK_SIZE, Checksummed::new(file));
    out.write_all(&MAGIC)?;
    let keys = i64::try_from(store.len()).unwrap_or(i64::MAX);
    for number in [position.topic.0, position.topic.1, position.next, millis(SystemTime::now()), keys] {
        out.write_all(&number.to_le_bytes())?;
    }
    let mut outcome = Ok(());
    store.all(&mut |key, value, time| {
        if outcome.is_ok() {
            outcome = StateEntry { key, value: value.unwrap_or_default(), time }.write(&mut out);
        }
    });
    outcome?;
    let Checksummed { mut inner, sum } = out.into_inner()?;
    inner.write_all(&sum.finish().to_le_bytes())?;
    // A file that survives a power failure must be complete.
    inner.sync_all()
}

/// A snapshot that is being read.
pub(crate) struct Snapshot {
    file: Checksummed<io::Take<File>>,
    /// The read buffer. Its first `done` bytes are consumed.
    block: Vec<u8>,
    done: usize,
    /// The changelog offset at which the restore continues.
    pub(crate) next: i64,
    /// The approximate number of keys.
    pub(crate) keys: usize,
}

impl Snapshot {
    fn open(path: &Path, topic: TopicId) -> io::Result<Self> {
        let file = File::open(path)?;
        let body = file.metadata()?.len().checked_sub(8).ok_or_else(damaged)?;
        let file = Checksummed::new(file.take(body));
        let mut snapshot = Self { file, block: Vec::new(), done: 0, next: 0, keys: 0 };
        if *snapshot.take(MAGIC.len())? != MAGIC {
            return Err(io::Error::other("it was written in another format version"));
        }
        let mut numbers = [0; 5];
        for number in &mut numbers {
            *number = i64::from_le_bytes(snapshot.take(8)?.try_into().map_err(io::Error::other)?);
        }
        let [first, second, next, written, keys] = numbers;
        if (first, second) != topic {
            return Err(io::Error::other("its changelog topic was recreated, or is on another cluster"));
        }
        let age = millis(SystemTime::now()).saturating_sub(written);
        if u128::from(age.unsigned_abs()) > MAX_SNAPSHOT_AGE.as_millis() {
            return Err(io::Error::other(format!("it is older than {} hours", MAX_SNAPSHOT_AGE.as_secs() / 3600)));
        }
        // A corrupt count must not allocate more than the file could hold.
        let max_keys = usize::try_from(body).unwrap_or(usize::MAX) / HEAD;
        snapshot.next = next;
        snapshot.keys = usize::try_from(keys).unwrap_or_default().min(max_keys);
        Ok(snapshot)
    }

    pub(crate) fn next(&mut self) -> io::Result<Option<StateEntry<'_>>> {
        if self.left() == 0 && !self.read(1)? {
            return self.end().map(|()| None);
        }
        let length = entry::length(self.peek(HEAD)?);
        StateEntry::of(self.take(length)?).map(Some).ok_or_else(damaged)
    }

    fn left(&self) -> usize {
        self.block.len() - self.done
    }

    fn take(&mut self, length: usize) -> io::Result<&[u8]> {
        self.peek(length)?;
        self.done += length;
        Ok(&self.block[self.done - length..self.done])
    }

    /// The next `length` bytes, without consuming them.
    fn peek(&mut self, length: usize) -> io::Result<&[u8]> {
        if self.left() < length && !self.read(length)? {
            return Err(damaged());
        }
        Ok(&self.block[self.done..self.done + length])
    }

    /// Reads at least one block, and enough to buffer `length` bytes. Returns whether the file had that many. Nothing
    /// is allocated in advance, because `length` may come from a damaged file.
    fn read(&mut self, length: usize) -> io::Result<bool> {
        self.block.drain(..std::mem::take(&mut self.done));
        let missing = length.saturating_sub(self.block.len()).max(BLOCK_SIZE);
        self.file.by_ref().take(missing as u64).read_to_end(&mut self.block)?;
        Ok(self.left() >= length)
    }

    /// Verifies the checksum that follows the last entry.
    fn end(&mut self) -> io::Result<()> {
        let Checksummed { inner, sum } = &mut self.file;
        let mut written = [0; 8];
        inner.get_mut().read_exact(&mut written)?;
        if u64::from_le_bytes(written) == sum.finish() { Ok(()) } else { Err(damaged()) }
    }
}

fn damaged() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "it is damaged")
}

fn millis(time: SystemTime) -> i64 {
    let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
}

/// Computes a checksum of the bytes that pass through it. Another Rust version may hash differently, in which case
/// existing snapshots are ignored.
struct Checksummed<T> {
    inner: T,
    sum: DefaultHasher,
}

impl<T> Checksummed<T> {
    fn new(inner: T) -> Self {
        Self { inner, sum: DefaultHasher::new() }
    }
}

impl<T: Write> Write for Checksummed<T> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.inner.write(bytes)?;
        self.sum.write(&bytes[..written]);
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}

impl<T: Read> Read for Checksummed<T> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.inner.read(buffer)?;
        self.sum.write(&buffer[..read]);
        Ok(read)
    }
}

#[cfg(test)]
mod tests;
