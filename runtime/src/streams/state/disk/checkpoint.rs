//! Local checkpoints: the files of a store on disk, with the changelog offset from which a restore continues.
//!
//! The files contain every change before that offset, and may contain later committed changes. Reapplying a change is
//! harmless, because a changelog record replaces the value of its key. A checkpoint is one record of the tree: a
//! version byte followed by Avro data. It also holds the few changelog records that the store has only in memory.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use topology_codec::{Cursor, Decode, Encode};

use super::directory::StateDirectory;
use super::tree::{Tree, corrupt};
use super::{CHECKPOINT, Disk};
use crate::record::time;
use crate::streams::state::changelog_reader::LogExtent;
use crate::streams::state::snapshot::{ChangelogPosition, MAX_SNAPSHOT_AGE};
use crate::streams::state::store::Store;

const VERSION: u8 = 1;
/// How often a write buffer is flushed even if it is not full. This limits how much is restored after a crash.
const INTERVAL: Duration = Duration::from_secs(30);

/// The tree of one store, open while a task or a standby replica holds that store.
pub(crate) struct LocalStore {
    tree: Arc<Tree>,
    /// When the store was last caught up with its changelog, in milliseconds since 1970. Compaction can eventually
    /// remove the tombstones that were written after this time.
    complete_at: i64,
    sealed_at: Instant,
}

/// A frozen write buffer. It reaches the disk only if [`flush`](Self::flush) is called.
#[must_use]
pub(crate) struct Sealed(std::sync::Weak<Tree>);

struct Checkpoint {
    /// `None` if the files must not be used again.
    position: Option<ChangelogPosition>,
    complete_at: i64,
    records: Vec<Record>,
}

/// A changelog key, with its value and timestamp.
type Record = (Vec<u8>, (Option<Vec<u8>>, i64));

impl LocalStore {
    /// Attaches an empty store to a tree on disk. If the tree has a checkpoint of `changelog`, the store starts from
    /// that checkpoint, and its position is returned.
    ///
    /// After an error the store may be partly filled.
    pub(crate) fn open(
        directory: &StateDirectory,
        name: &str,
        changelog: Option<&LogExtent>,
        store: &mut dyn Store,
    ) -> io::Result<(Self, Option<ChangelogPosition>)> {
        let mut found = None;
        let is_usable = |bytes: &[u8]| {
            found = changelog.and_then(|changelog| {
                let usable = Checkpoint::read(bytes).ok_or("it has another format").and_then(|one| one.of(changelog));
                usable.inspect_err(|reason| tracing::info!("discarding the state store `{name}`: {reason}")).ok()
            });
            found.is_some()
        };
        let tree = Tree::open(directory.lease(name)?, &directory.budget, (&[CHECKPOINT], is_usable))?;
        let Checkpoint { position, complete_at, records } =
            found.unwrap_or(Checkpoint { position: None, complete_at: time::now(), records: Vec::new() });
        let loaded = store.attach(Disk::of(&tree)).and_then(|()| {
            records.iter().try_for_each(|(key, (value, time))| store.restore(key, value.as_deref(), *time))
        });
        if loaded.is_err() {
            tree.fail(&corrupt("it was written by another version of the flow"));
        }
        tree.check().map(|()| (Self { tree, complete_at, sealed_at: Instant::now() }, position))
    }

    /// The first error of the tree. If there is one, the changes since the last commit must not be committed.
    pub(crate) fn check(&self) -> io::Result<()> {
        self.tree.check()
    }

    /// Deletes the files when the store is dropped.
    pub(crate) fn discard(&self) {
        self.tree.discard();
    }

    /// Records that the store is now caught up with its changelog.
    pub(crate) fn mark_complete(&mut self) {
        self.complete_at = time::now();
    }

    /// Whether the store must not accept more changes until the transaction of its last checkpoint has committed.
    pub(crate) fn is_congested(&self) -> bool {
        self.tree.is_congested()
    }

    /// How many entries a step of its task may emit or expire.
    pub(crate) fn step_limit(&self) -> usize {
        self.tree.budget().step_limit()
    }

    /// Whether a checkpoint is due. Blocks while writes are too far ahead of the running flush.
    pub(crate) fn is_due(&self) -> bool {
        (self.tree.is_full() || self.sealed_at.elapsed() >= INTERVAL) && self.tree.can_seal()
    }

    /// Freezes the write buffer as the next checkpoint. The store must have emitted all its changes.
    pub(crate) fn seal(&mut self, store: &mut dyn Store, position: Option<ChangelogPosition>) -> Sealed {
        let mut records = Vec::new();
        store.checkpoint();
        store.all(&mut |key, value, time| records.push((key.to_vec(), (value.map(<[u8]>::to_vec), time))));
        let checkpoint = Checkpoint { position, complete_at: self.complete_at, records };
        self.tree.put([CHECKPOINT].into(), Some(&checkpoint.to_bytes()));
        self.tree.seal();
        self.sealed_at = Instant::now();
        Sealed(Arc::downgrade(&self.tree))
    }

    /// Writes a checkpoint of committed state, and waits for it.
    pub(crate) fn write(&mut self, store: &mut dyn Store, position: ChangelogPosition) -> io::Result<()> {
        self.tree.quiesce();
        drop(self.seal(store, Some(position)));
        self.tree.flush_now();
        self.check()
    }
}

impl Drop for LocalStore {
    fn drop(&mut self) {
        // Waits for the flush, so that the next owner (perhaps this task, after a rollback) finds the files unlocked.
        self.tree.quiesce();
    }
}

impl std::fmt::Debug for LocalStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("LocalStore").field(&self.tree.path()).finish()
    }
}

impl Sealed {
    /// Starts to write the checkpoint. All of its changes must be committed.
    pub(crate) fn flush(self) {
        self.0.upgrade().iter().for_each(Tree::flush);
    }
}

impl Checkpoint {
    fn to_bytes(&self) -> Vec<u8> {
        let mut out = vec![VERSION];
        (self.position.map(|position| (position.topic, position.next)), self.complete_at).encode(&mut out);
        self.records.encode(&mut out);
        out
    }

    fn read(bytes: &[u8]) -> Option<Self> {
        let mut cursor = Cursor::new(bytes.strip_prefix(&[VERSION])?);
        let ((position, complete_at), records) = <((Option<_>, _), _)>::decode(&mut cursor).ok()?;
        Some(Self { position: position.map(|(topic, next)| ChangelogPosition { topic, next }), complete_at, records })
    }

    /// Checks that the changelog still has every record that follows this checkpoint.
    fn of(self, changelog: &LogExtent) -> Result<Self, &'static str> {
        let position = self.position.ok_or("it has no changelog offset")?;
        if Some(position.topic) != changelog.id {
            return Err("its changelog topic was recreated, or is on another cluster");
        }
        if !(changelog.first..=changelog.end).contains(&position.next) {
            return Err("its changelog was truncated");
        }
        if u128::from(time::now().abs_diff(self.complete_at)) > MAX_SNAPSHOT_AGE.as_millis() {
            return Err("it is so old that compaction may have removed tombstones from its changelog");
        }
        Ok(self)
    }
}
