//! Opens, checks and checkpoints the stores that a task or a standby replica has on disk.

use std::io;
use std::sync::Once;

use super::changelog_reader::LogExtent;
use super::disk::checkpoint::{LocalStore, Sealed};
use super::disk::directory::StateDirectory;
use super::disk::is_repaired_by_rebuild;
use super::restore::RestorePositions;
use super::snapshot::ChangelogPosition;
use super::store::Store;
use crate::service::ServiceError;
use crate::streams::watermark::checkpoint::Checkpointed;

/// Warns once that stores which belong on disk have no directory. Their changelogs are the same in memory.
pub(crate) fn warn_of_missing_directory() {
    static WARNING: Once = Once::new();
    WARNING.call_once(|| {
        tracing::warn!(
            "the state stays in memory despite `store: disk`, because TOPOLOGY_STATE_DIR is not set; set it to a \
             directory with enough space for the state"
        );
    });
}

impl Checkpointed {
    /// Whether any of its stores belongs on disk.
    pub(crate) fn needs_disk(&mut self) -> bool {
        let mut needs_disk = false;
        let is_on_disk = self.state_type.is_on_disk;
        self.state.each(&mut |_, store| needs_disk |= is_on_disk || store.is_on_disk());
        needs_disk
    }

    /// Opens the stores that belong on disk and are not open yet. A store starts from its checkpoint if `changelogs`
    /// shows that all later records still exist. Returns the changelog positions of the checkpoints that were used.
    ///
    /// After an error the state must be dropped.
    pub(crate) fn open_disks(
        &mut self,
        directory: &StateDirectory,
        partition: i32,
        changelogs: &[LogExtent],
    ) -> io::Result<RestorePositions> {
        let (mut positions, mut outcome) = (RestorePositions::new(), Ok(()));
        let is_on_disk = self.state_type.is_on_disk;
        self.each_with_disk(|changelog, store, disk| {
            if disk.is_some() || outcome.is_err() || !(is_on_disk || store.is_on_disk()) {
                return;
            }
            let extent = changelogs.iter().find(|extent| extent.topic == changelog);
            outcome =
                LocalStore::open(directory, &format!("{changelog}-{partition}"), extent, store).map(|(local, at)| {
                    positions.extend(at.map(|position| (changelog, position)));
                    *disk = Some(local);
                });
        });
        outcome.map(|()| positions)
    }

    /// Moves an offline task's stores to temporary files: the stores without a clock, or all if the state is on disk.
    pub(crate) fn spill(&mut self, directory: &StateDirectory, partition: i32) -> io::Result<()> {
        let (mut outcome, is_on_disk) = (Ok(()), self.state_type.is_on_disk);
        self.each_with_disk(|changelog, store, disk| {
            // A store with a clock emits results with equal timestamps in a different order on disk than in memory.
            // A replay must keep the order, so such a store is spilled only if the service also has it on disk.
            if outcome.is_ok() && (is_on_disk || !store.has_clock()) {
                let opened = LocalStore::open(directory, &format!("{changelog}-{partition}.replay"), None, store);
                outcome = opened.map(|(local, _)| disk.insert(local).discard());
            }
        });
        outcome
    }

    /// The first error of any store on disk.
    pub(crate) fn check_disks(&self) -> io::Result<()> {
        self.disks.iter().flatten().try_for_each(LocalStore::check)
    }

    /// Whether a store on disk cannot take more changes until earlier ones are committed.
    pub(crate) fn is_congested(&self) -> bool {
        self.disks.iter().flatten().any(LocalStore::is_congested)
    }

    /// How many entries a step may emit or expire, if any store is on disk.
    pub(crate) fn step_limit(&self) -> Option<usize> {
        self.disks.iter().flatten().next().map(LocalStore::step_limit)
    }

    /// Deletes the files of all stores when the state is dropped.
    pub(crate) fn discard_disks(&self) {
        self.disks.iter().flatten().for_each(LocalStore::discard);
    }

    /// Records that the store of `changelog` has caught up with that changelog.
    pub(crate) fn mark_complete(&mut self, changelog: &str) {
        self.each_with_disk(|own, _, disk| {
            disk.iter_mut().filter(|_| own == changelog).for_each(LocalStore::mark_complete)
        });
    }

    /// Seals a checkpoint of each store that is due for one. `position` maps a changelog to the position that its store
    /// has reached. It returns `None` to skip the store, or `Some(None)` if no restore may continue from the
    /// checkpoint.
    pub(crate) fn seal_due(
        &mut self,
        mut position: impl FnMut(&'static str) -> Option<Option<ChangelogPosition>>,
    ) -> Vec<Sealed> {
        let mut sealed = Vec::new();
        if self.has_disks() {
            self.each_with_disk(|changelog, store, disk| {
                if let Some((disk, position)) = disk.as_mut().zip(position(changelog))
                    && disk.is_due()
                {
                    sealed.push(disk.seal(store, position));
                }
            });
        }
        sealed
    }

    pub(crate) fn has_disks(&self) -> bool {
        self.disks.iter().any(Option::is_some)
    }

    /// Writes a checkpoint of each store whose position is known, and waits for it. All changes must be committed.
    pub(crate) fn write_checkpoints(&mut self, positions: &RestorePositions) {
        self.each_with_disk(|changelog, store, disk| {
            if let Some((disk, position)) = disk.as_mut().zip(position_of(positions, changelog)) {
                disk.mark_complete();
                if let Err(error) = disk.write(store, position) {
                    tracing::warn!("cannot write a checkpoint, so more state will be restored from Kafka: {error}");
                }
            }
        });
    }

    pub(crate) fn in_memory(&mut self) -> Vec<&'static str> {
        let mut changelogs = Vec::new();
        self.each_with_disk(|changelog, _, disk| changelogs.extend(disk.is_none().then_some(changelog)));
        changelogs
    }

    /// Visits every store, with its changelog and its on-disk store if that is open.
    fn each_with_disk(&mut self, mut visit: impl FnMut(&'static str, &mut dyn Store, &mut Option<LocalStore>)) {
        let mut disks = std::mem::take(&mut self.disks);
        let mut remaining = disks.iter_mut();
        self.each(&mut |changelog, store| remaining.next().into_iter().for_each(|disk| visit(changelog, store, disk)));
        self.disks = disks;
    }
}

pub(crate) fn position_of(positions: &RestorePositions, changelog: &str) -> Option<ChangelogPosition> {
    positions.iter().find(|(topic, _)| *topic == changelog).map(|(_, position)| *position)
}

/// Converts a disk error, distinguishing a corrupt store, which a rebuild repairs, from an unusable disk.
pub(crate) fn service_error(error: io::Error) -> ServiceError {
    if is_repaired_by_rebuild(&error) { ServiceError::CorruptStore(error) } else { ServiceError::Disk(error) }
}
