//! What stores had when an instance gave a partition up, in files of this machine.
//!
//! Whoever gets the partition next with the same folder reads that, and of the changelogs only what has come since. A file is a
//! shortcut and no truth: one that is torn, old or of another topic is passed over, and the changelog tells everything.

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

use super::entry::{self, HEAD, StateEntry, beside};
use super::store::Store;
use crate::librdkafka::TopicId;
use crate::streams::sub_topology::State;

/// What every file begins with: a word, and the number of the format.
const WORD: [u8; 12] = *b"topology\0\0\0\x01";
/// A key that was removed since a file was written is missing in the changelog sooner or later, by default after a day.
pub(crate) const LASTS: Duration = Duration::from_hours(20);
/// How much is written and read at once.
const BLOCK: usize = 1 << 18;

/// The files of a folder.
#[derive(Debug)]
pub(crate) struct Snapshots {
    folder: PathBuf,
    writing: Mutex<Vec<JoinHandle<()>>>,
}

/// Up to where a partition of a changelog is contained in a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ChangelogPosition {
    /// A topic that was deleted and made anew is another one.
    pub(crate) topic: TopicId,
    pub(crate) next: i64,
}

impl Snapshots {
    /// Those of a folder, which is made when there is something to write.
    pub(crate) fn of(folder: PathBuf) -> Self {
        Self { folder, writing: Mutex::default() }
    }

    /// Where the file of a store is.
    pub(crate) fn path(&self, changelog: &str, partition: i32) -> PathBuf {
        self.folder.join(format!("{changelog}-{partition}"))
    }

    /// What a store had, if that is known and still of use.
    pub(crate) fn open(&self, changelog: &str, partition: i32, topic: TopicId) -> Option<Snapshot> {
        let path = self.path(changelog, partition);
        let snapshot = Snapshot::open(&path, topic);
        if let Err(error) = &snapshot
            && error.kind() != io::ErrorKind::NotFound
        {
            tracing::info!("`{}` is of no use: {error}", path.display());
        }
        snapshot.ok()
    }

    /// Begins to write what the stores of a partition have; `marks` says of each changelog what is contained.
    pub(crate) fn write<S: State>(
        self: &Arc<Self>,
        mut state: S,
        partition: i32,
        marks: Vec<(&'static str, ChangelogPosition)>,
    ) {
        let snapshots = Arc::clone(self);
        let written = spawn_blocking(move || {
            let began = Instant::now();
            state.each(&mut |changelog, store| {
                let Some((_, mark)) = marks.iter().find(|(topic, _)| *topic == changelog) else { return };
                let path = snapshots.path(changelog, partition);
                if let Err(error) = write(&path, *mark, store) {
                    tracing::warn!("`{}` cannot be written, so state will be read from Kafka: {error}", path.display());
                }
            });
            tracing::debug!(partition, "the state was written to files in {:?}", began.elapsed());
        });
        let mut writing = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        writing.retain(|written| !written.is_finished());
        writing.push(written);
    }

    /// Waits until everything is written, at most so long.
    pub(crate) async fn finish(&self, limit: Duration) {
        let writing = std::mem::take(&mut *self.writing.lock().unwrap_or_else(PoisonError::into_inner));
        let all = async {
            for written in writing {
                // It panics only for a fault of this crate, and what is missing is in the changelog.
                written.await.ok();
            }
        };
        if timeout(limit, all).await.is_err() {
            tracing::warn!("state was not written to files within {limit:?}; it will be read from Kafka");
        }
    }
}

/// Writes a file beside the old one, and then in its place. Who finds another instance at that leaves it to it.
fn write(path: &Path, mark: ChangelogPosition, store: &mut dyn Store) -> io::Result<()> {
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder)?;
    }
    let new = beside(path, "new");
    let file = File::options().write(true).create(true).truncate(false).open(&new)?;
    match file.try_lock() {
        Ok(()) => {}
        Err(TryLockError::WouldBlock) => return Ok(()),
        Err(TryLockError::Error(error)) => return Err(error),
    }
    let written = fill(file, mark, store).and_then(|()| fs::rename(&new, path));
    if written.is_err() {
        fs::remove_file(&new).ok();
    }
    written
}

fn fill(file: File, mark: ChangelogPosition, store: &mut dyn Store) -> io::Result<()> {
    // A process that was killed at this has left something.
    file.set_len(0)?;
    let mut out = BufWriter::with_capacity(BLOCK, Summed::new(file));
    out.write_all(&WORD)?;
    let keys = i64::try_from(store.len()).unwrap_or(i64::MAX);
    for number in [mark.topic.0, mark.topic.1, mark.next, millis(SystemTime::now()), keys] {
        out.write_all(&number.to_le_bytes())?;
    }
    let mut outcome = Ok(());
    store.all(&mut |key, value, time| {
        if outcome.is_ok() {
            outcome = StateEntry { key, value: value.unwrap_or_default(), time }.write(&mut out);
        }
    });
    outcome?;
    // What could not be read is missing.
    if let Some(fault) = store.take_fault() {
        return Err(fault);
    }
    let Summed { mut inner, sum } = out.into_inner()?;
    inner.write_all(&sum.finish().to_le_bytes())?;
    // A file that is there after a loss of power has to be whole.
    inner.sync_all()
}

/// A file that is being read.
pub(crate) struct Snapshot {
    file: Summed<io::Take<File>>,
    /// What was read of it, and how much of that is done with.
    block: Vec<u8>,
    done: usize,
    /// The offset of the changelog from which on more has to be read.
    pub(crate) next: i64,
    /// How many keys there are, roughly.
    pub(crate) keys: usize,
}

impl Snapshot {
    fn open(path: &Path, topic: TopicId) -> io::Result<Self> {
        let file = File::open(path)?;
        let body = file.metadata()?.len().checked_sub(8).ok_or_else(torn)?;
        let file = Summed::new(file.take(body));
        let mut snapshot = Self { file, block: Vec::new(), done: 0, next: 0, keys: 0 };
        if *snapshot.take(WORD.len())? != WORD {
            return Err(io::Error::other("another version has written it"));
        }
        let mut numbers = [0; 5];
        for number in &mut numbers {
            *number = i64::from_le_bytes(snapshot.take(8)?.try_into().map_err(io::Error::other)?);
        }
        let [first, second, next, written, keys] = numbers;
        if (first, second) != topic {
            return Err(io::Error::other("its topic was deleted since, or is on another cluster"));
        }
        let age = millis(SystemTime::now()).saturating_sub(written);
        if u128::from(age.unsigned_abs()) > LASTS.as_millis() {
            return Err(io::Error::other(format!("it is older than {} hours", LASTS.as_secs() / 3600)));
        }
        // A number that is wrong must not cost more than the file has.
        let most = usize::try_from(body).unwrap_or(usize::MAX) / HEAD;
        snapshot.next = next;
        snapshot.keys = usize::try_from(keys).unwrap_or_default().min(most);
        Ok(snapshot)
    }

    /// The next key with its value; none behind the last one.
    pub(crate) fn next(&mut self) -> io::Result<Option<StateEntry<'_>>> {
        if self.left() == 0 && !self.read(1)? {
            return self.end().map(|()| None);
        }
        let length = entry::length(self.peek(HEAD)?);
        StateEntry::of(self.take(length)?).map(Some).ok_or_else(torn)
    }

    /// How much was read and is not done with.
    fn left(&self) -> usize {
        self.block.len() - self.done
    }

    fn take(&mut self, length: usize) -> io::Result<&[u8]> {
        self.peek(length)?;
        self.done += length;
        Ok(&self.block[self.done - length..self.done])
    }

    /// The next bytes.
    fn peek(&mut self, length: usize) -> io::Result<&[u8]> {
        if self.left() < length && !self.read(length)? {
            return Err(torn());
        }
        Ok(&self.block[self.done..self.done + length])
    }

    /// Reads on until so many bytes are left, and a block more. Says whether there are as many: what a torn file says of a length is
    /// not believed before.
    fn read(&mut self, length: usize) -> io::Result<bool> {
        self.block.drain(..std::mem::take(&mut self.done));
        let missing = length.saturating_sub(self.block.len()).max(BLOCK);
        self.file.by_ref().take(missing as u64).read_to_end(&mut self.block)?;
        Ok(self.left() >= length)
    }

    /// Everything was read: what it adds up to stands behind it.
    fn end(&mut self) -> io::Result<()> {
        let Summed { inner, sum } = &mut self.file;
        let mut written = [0; 8];
        inner.get_mut().read_exact(&mut written)?;
        if u64::from_le_bytes(written) == sum.finish() { Ok(()) } else { Err(torn()) }
    }
}

fn torn() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "it is damaged")
}

fn millis(time: SystemTime) -> i64 {
    let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
}

/// Adds up what passes through it. Another version of Rust may come to another sum; its files are passed over then.
struct Summed<T> {
    inner: T,
    sum: DefaultHasher,
}

impl<T> Summed<T> {
    fn new(inner: T) -> Self {
        Self { inner, sum: DefaultHasher::new() }
    }
}

impl<T: Write> Write for Summed<T> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.inner.write(bytes)?;
        self.sum.write(&bytes[..written]);
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}

impl<T: Read> Read for Summed<T> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.inner.read(buffer)?;
        self.sum.write(&buffer[..read]);
        Ok(read)
    }
}

#[cfg(test)]
mod tests;
