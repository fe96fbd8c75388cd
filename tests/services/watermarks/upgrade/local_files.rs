//! Updates the timestamps of archived local state, which a service would ignore after 20 hours. The state is unchanged.

use std::fs;
use std::hash::{DefaultHasher, Hasher as _};
use std::path::Path;
use std::time::SystemTime;

use codec::{Cursor, Decode as _, Encode as _};
use lsm_tree::{AbstractTree as _, Config, SeqNo, SequenceNumberCounter};

/// The position of the write timestamp in a snapshot of format 1.
const WRITTEN_AT: std::ops::Range<usize> = 36..44;
/// The key of the checkpoint record in a store on disk.
const CHECKPOINT: [u8; 1] = [0];

/// The id of a changelog topic, and an offset.
type ChangelogPosition = Option<((i64, i64), i64)>;

pub(super) fn refresh_snapshots(state: &Path) {
    for entry in fs::read_dir(state).expect("the archive has snapshots") {
        let path = entry.expect("the directory can be listed").path();
        let mut bytes = fs::read(&path).expect("a snapshot can be read");
        let (body, checksum) = bytes.split_last_chunk_mut::<8>().expect("a snapshot ends with a checksum");
        body[WRITTEN_AT].copy_from_slice(&now().to_le_bytes());
        let mut hasher = DefaultHasher::new();
        hasher.write(body);
        *checksum = hasher.finish().to_le_bytes();
        fs::write(path, bytes).expect("the temporary directory is writable");
    }
}

pub(super) fn refresh_stores(state: &Path) {
    let paths = fs::read_dir(state).expect("the archive has stores").flatten().map(|entry| entry.path());
    for path in paths.filter(|path| path.extension().is_some_and(|extension| extension == "lsm")) {
        let config = Config::new(path, SequenceNumberCounter::default(), SequenceNumberCounter::default());
        let tree = config.open().expect("the store opens");
        let old = tree.get(CHECKPOINT, SeqNo::MAX).expect("the store is intact").expect("the store has a checkpoint");
        let (version, fields) = old.split_at(1);
        let mut cursor = Cursor::new(fields);
        let (position, _) = <(ChangelogPosition, i64)>::decode(&mut cursor).expect("the checkpoint has format 1");
        let mut new = version.to_vec();
        (position, now()).encode(&mut new);
        new.extend(cursor.rest());
        tree.insert(CHECKPOINT, new, tree.get_highest_seqno().unwrap_or_default() + 1);
        tree.flush_active_memtable(0).expect("the temporary directory is writable");
    }
}

fn now() -> i64 {
    let since = SystemTime::UNIX_EPOCH.elapsed().expect("the clock is past 1970");
    i64::try_from(since.as_millis()).expect("the timestamp fits")
}
