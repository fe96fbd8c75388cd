//! One log-structured merge tree, whose write buffer is flushed only on request.
//!
//! A flush has two steps. [`Tree::seal`] freezes the write buffer and starts an empty one. [`Tree::flush`] writes the
//! frozen buffer to a file in the background, and then compacts. No other buffer is sealed until both have finished.

use std::io::{self, ErrorKind};
use std::ops::Bound;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, mpsc};
use std::thread;

use lsm_tree::compaction::Leveled;
use lsm_tree::config::PinningPolicy;
use lsm_tree::{AbstractTree as _, AnyTree, Config, Guard as _, SeqNo, SequenceNumberCounter, Slice};

use super::budget::Budget;
use super::directory::{Lease, at};
use super::{Scan, verify};
use crate::engine::blocking;
use crate::service::panics;

/// The sequence number of all reads. There are no snapshots, so compaction may drop every overwritten value.
const LATEST: SeqNo = SeqNo::MAX;
/// The size limits of the files that compaction writes. Within those limits, a tree aims for `FILES` files.
const MIN_FILE_SIZE: u64 = 512 << 10;
const MAX_FILE_SIZE: u64 = 16 << 20;
const FILES: u64 = 128;
/// How many flushed write buffers are merged into the first level at once. Each adds a filter check to a lookup.
const FLUSHES_PER_COMPACTION: u8 = 8;
/// The memory overhead of an entry in a write buffer, in addition to its key and value.
const ENTRY_OVERHEAD: usize = 128;
/// The OS error code of a failed device. No [`ErrorKind`] corresponds to it.
const EIO: i32 = libc::EIO;

pub(super) struct Tree {
    lsm: AnyTree,
    sequence: SequenceNumberCounter,
    /// The estimated size of the active write buffer, in bytes.
    buffered: AtomicUsize,
    /// The size of the largest buffer that was sealed. Only a commit seals one, so it can exceed the flush threshold.
    largest_buffer: AtomicUsize,
    phase: Mutex<Phase>,
    fault: OnceLock<(ErrorKind, String)>,
    is_new: bool,
    is_closing: AtomicBool,
    budget: Arc<Budget>,
    /// Must be dropped last, because the files have to be closed before another task may open them.
    lease: Lease,
}

enum Phase {
    Idle,
    /// A frozen write buffer waits for its transaction to commit.
    Sealed,
    /// The channel closes when the background thread has released the tree.
    Flushing(mpsc::Receiver<()>),
}

impl Tree {
    /// Opens the tree in a leased directory. Starts an empty one if the directory is corrupt, or if `is_usable` rejects the record
    /// with the key `checkpoint`.
    pub(super) fn open(
        lease: Lease,
        budget: &Arc<Budget>,
        (checkpoint, is_usable): (&[u8], impl FnOnce(&[u8]) -> bool),
    ) -> io::Result<Arc<Self>> {
        let sequence = SequenceNumberCounter::default();
        let open = || guarded(|| config(&lease.path, budget, &sequence).open());
        let reopen = || {
            verify::tree(&lease.path).map_err(classify)?;
            let lsm = open()?;
            let record = guarded(|| lsm.get(checkpoint, LATEST));
            if !record.as_ref().is_ok_and(|record| record.as_deref().is_some_and(is_usable)) {
                close_files(&lsm, budget);
                return record.map(|_| None);
            }
            Ok(Some(lsm))
        };
        let existing = match if verify::is_created(&lease.path) { reopen() } else { Ok(None) } {
            Err(error) if is_repaired_by_rebuild(&error) => {
                tracing::warn!("discarding a corrupt state store: {}", at(&lease.path, &error));
                None
            }
            opened => opened.map_err(|error| at(&lease.path, &error))?,
        };
        let is_new = existing.is_none();
        let lsm = match existing {
            Some(lsm) => lsm,
            None => lease.clear().and_then(|()| open().map_err(|error| at(&lease.path, &error)))?,
        };
        sequence.fetch_max(lsm.get_highest_seqno().map_or(0, |last| last + 1));
        budget.trees.fetch_add(1, Ordering::Relaxed);
        Ok(Arc::new(Self {
            lsm,
            sequence,
            buffered: AtomicUsize::new(0),
            largest_buffer: AtomicUsize::new(0),
            phase: Mutex::new(Phase::Idle),
            fault: OnceLock::new(),
            is_new,
            is_closing: AtomicBool::new(false),
            budget: Arc::clone(budget),
            lease,
        }))
    }

    pub(super) fn is_new(&self) -> bool {
        self.is_new
    }

    pub(super) fn path(&self) -> &Path {
        &self.lease.path
    }

    pub(super) fn budget(&self) -> &Budget {
        &self.budget
    }

    pub(super) fn get(&self, key: &[u8]) -> Option<Slice> {
        self.attempt(|| self.lsm.get(key, LATEST)).flatten()
    }

    /// Writes a value, or a tombstone.
    pub(super) fn put(&self, key: Slice, value: Option<&[u8]>) {
        self.buffered.fetch_add(key.len() + value.map_or(0, <[u8]>::len) + ENTRY_OVERHEAD, Ordering::Relaxed);
        self.attempt(|| {
            Ok(match value {
                Some(value) => self.lsm.insert(key, value, self.sequence.next()),
                None => self.lsm.remove(key, self.sequence.next()),
            })
        });
    }

    /// The records from `first` to `last`, without the first `prefix` bytes of their keys.
    pub(super) fn range(self: &Arc<Self>, first: Vec<u8>, last: Bound<Vec<u8>>, prefix: usize) -> Scan {
        let records = self.attempt(|| Ok(self.lsm.range((Bound::Included(first), last), LATEST, None)));
        let records = records.map(|records| Box::new(records.map(|record| record.into_inner())) as _);
        Box::new(Records { records, tree: Arc::clone(self), prefix })
    }

    /// Runs an operation unless the tree is faulty. If the operation fails, marks the tree as faulty.
    fn attempt<T>(&self, operation: impl FnOnce() -> lsm_tree::Result<T>) -> Option<T> {
        if self.fault.get().is_some() {
            return None;
        }
        guarded(operation).inspect_err(|error| self.fail(error)).ok()
    }

    pub(super) fn fail(&self, error: &io::Error) {
        if is_repaired_by_rebuild(error) {
            self.discard();
        }
        self.fault.get_or_init(|| (error.kind(), at(self.path(), error).to_string()));
    }

    /// Returns the first error. After an error, nothing computed from the tree since the last commit may be committed.
    pub(super) fn check(&self) -> io::Result<()> {
        self.fault.get().map_or(Ok(()), |(kind, message)| Err(io::Error::new(*kind, message.clone())))
    }

    /// Deletes the files when the tree is closed.
    pub(super) fn discard(&self) {
        self.lease.discard();
    }

    pub(super) fn is_full(&self) -> bool {
        self.buffered.load(Ordering::Relaxed) >= self.budget.write_buffer()
    }

    fn is_far_ahead(&self) -> bool {
        self.buffered.load(Ordering::Relaxed) >= 2 * self.budget.write_buffer()
    }

    /// Whether writes must wait until the transaction of the frozen buffer has committed.
    pub(super) fn is_congested(&self) -> bool {
        self.is_far_ahead() && matches!(*self.phase(), Phase::Sealed)
    }

    /// Whether a write buffer can be sealed. First waits for the running flush if writes are far ahead of it.
    pub(super) fn can_seal(&self) -> bool {
        if self.is_far_ahead() {
            self.wait();
        }
        let mut phase = self.phase();
        if matches!(&*phase, Phase::Flushing(done) if done.try_recv() == Err(mpsc::TryRecvError::Disconnected)) {
            *phase = Phase::Idle;
        }
        matches!(*phase, Phase::Idle) && self.fault.get().is_none()
    }

    /// Freezes the write buffer.
    pub(super) fn seal(&self) {
        self.attempt(|| Ok(self.lsm.rotate_memtable()));
        self.largest_buffer.fetch_max(self.buffered.swap(0, Ordering::Relaxed), Ordering::Relaxed);
        *self.phase() = Phase::Sealed;
    }

    /// Starts to write the frozen buffer to a file.
    pub(super) fn flush(self: &Arc<Self>) {
        let ((running, done), tree) = (mpsc::channel(), Arc::clone(self));
        *self.phase() = Phase::Flushing(done);
        let work = move || {
            tree.write_and_compact();
            drop((tree, running));
        };
        if self.budget.is_synchronous {
            work();
        } else if let Err(error) = thread::Builder::new().name("state-flush".to_owned()).spawn(work) {
            self.fail(&error);
        }
    }

    fn write_and_compact(&self) {
        self.attempt(|| self.lsm.flush(&self.lsm.get_flush_lock(), LATEST));
        self.budget.progress.fetch_add(1, Ordering::Relaxed);
        let strategy = Arc::new(self.strategy());
        let is_wanted = || !self.is_closing.load(Ordering::Relaxed);
        while is_wanted() {
            let _compaction = self.budget.compaction.lock().unwrap_or_else(PoisonError::into_inner);
            let has_compacted = self.attempt(|| {
                let before = self.lsm.current_version().id();
                if is_wanted() {
                    self.lsm.compact(Arc::clone(&strategy) as _, LATEST)?;
                }
                Ok(self.lsm.current_version().id() != before)
            });
            if has_compacted != Some(true) {
                break;
            }
            self.budget.progress.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// The compaction strategy. The first level holds as many files as there are flushes per compaction, and each
    /// compaction rewrites that whole level. Files much larger than a write buffer would therefore multiply the work.
    /// Much smaller files would make that level overflow at once, and each of them costs a synchronous write.
    fn strategy(&self) -> Leveled {
        let buffer = self.budget.write_buffer().max(self.largest_buffer.load(Ordering::Relaxed));
        let file_size = (buffer as u64).max(self.lsm.disk_space() / FILES);
        Leveled::default()
            .with_l0_threshold(FLUSHES_PER_COMPACTION)
            .with_table_target_size(file_size.clamp(MIN_FILE_SIZE, MAX_FILE_SIZE))
    }

    /// Waits for the running flush, if there is one.
    fn wait(&self) {
        let mut phase = self.phase();
        let Phase::Flushing(done) = &*phase else { return };
        let timeout = self.budget.stall_timeout;
        let has_ended = blocking(|| {
            loop {
                let progress = self.budget.progress.load(Ordering::Relaxed);
                match done.recv_timeout(timeout) {
                    Err(mpsc::RecvTimeoutError::Timeout)
                        if self.budget.progress.load(Ordering::Relaxed) != progress => {}
                    ended => break ended != Err(mpsc::RecvTimeoutError::Timeout),
                }
            }
        });
        *phase = Phase::Idle;
        if !has_ended {
            self.fail(&io::Error::new(ErrorKind::TimedOut, format!("no write has finished for {timeout:?}")));
        }
    }

    /// Waits for the running flush, and skips a compaction that has not started yet.
    pub(super) fn quiesce(&self) {
        self.is_closing.store(true, Ordering::Relaxed);
        self.wait();
        self.is_closing.store(false, Ordering::Relaxed);
    }

    /// Writes the frozen buffer to a file on this thread.
    pub(super) fn flush_now(&self) {
        blocking(|| self.attempt(|| self.lsm.flush(&self.lsm.get_flush_lock(), LATEST)));
        *self.phase() = Phase::Idle;
    }

    fn phase(&self) -> MutexGuard<'_, Phase> {
        self.phase.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Tree {
    fn drop(&mut self) {
        self.budget.trees.fetch_sub(1, Ordering::Relaxed);
        close_files(&self.lsm, &self.budget);
    }
}

type FallibleScan = Box<dyn DoubleEndedIterator<Item = lsm_tree::Result<(Slice, Slice)>> + Send>;

/// A scan that ends at the first error.
struct Records {
    records: Option<FallibleScan>,
    tree: Arc<Tree>,
    prefix: usize,
}

impl Iterator for Records {
    type Item = (Vec<u8>, Slice);

    fn next(&mut self) -> Option<Self::Item> {
        let records = self.records.as_mut()?;
        let (key, value) = self.tree.attempt(|| records.next().transpose())??;
        Some((key[self.prefix..].to_vec(), value))
    }
}

impl DoubleEndedIterator for Records {
    fn next_back(&mut self) -> Option<Self::Item> {
        let records = self.records.as_mut()?;
        let (key, value) = self.tree.attempt(|| records.next_back().transpose())??;
        Some((key[self.prefix..].to_vec(), value))
    }
}

fn config(path: &Path, budget: &Budget, sequence: &SequenceNumberCounter) -> Config {
    // Only the few files of the first level pin their indexes and filters in memory. The others use the block cache.
    let (first_level, other_levels) = (|| PinningPolicy::new([true, false]), || PinningPolicy::new([false, true]));
    Config::new(path, sequence.clone(), SequenceNumberCounter::default())
        .use_cache(Arc::clone(&budget.blocks))
        .use_descriptor_table(Some(Arc::clone(&budget.files)))
        .index_block_pinning_policy(first_level())
        .filter_block_pinning_policy(first_level())
        .index_block_partitioning_policy(other_levels())
        .filter_block_partitioning_policy(other_levels())
}

/// Removes the files of a tree from the shared descriptor table. An open file uses disk space even after deletion.
fn close_files(lsm: &AnyTree, budget: &Budget) {
    let close = || {
        lsm.current_version()
            .iter_tables()
            .for_each(|file| budget.files.remove_for_table(&(lsm.id(), file.id()).into()));
        Ok(())
    };
    guarded(close).ok();
}

/// Runs an `lsm-tree` operation, and converts a panic to an error. The library can panic on corrupt files.
fn guarded<T>(operation: impl FnOnce() -> lsm_tree::Result<T>) -> io::Result<T> {
    match catch_unwind(AssertUnwindSafe(operation)) {
        Ok(Ok(result)) => Ok(result),
        Ok(Err(lsm_tree::Error::Io(error))) => Err(classify(error)),
        Ok(Err(error)) => Err(corrupt(&format!("a file is damaged or missing ({error:?})"))),
        Err(payload) => Err(corrupt(&panics::message(&*payload))),
    }
}

/// Reports the errors of damaged files as corruption. Leaves other errors, such as a full disk, unchanged.
fn classify(error: io::Error) -> io::Error {
    let is_damage = matches!(error.kind(), ErrorKind::NotFound | ErrorKind::UnexpectedEof | ErrorKind::InvalidInput);
    if is_damage || error.raw_os_error() == Some(EIO) { corrupt(&error.to_string()) } else { error }
}

pub(super) fn corrupt(reason: &str) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, reason)
}

/// Whether an error comes from a corrupt or stalled store, as opposed to a full or read-only disk.
pub(crate) fn is_repaired_by_rebuild(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::InvalidData | ErrorKind::TimedOut)
}
