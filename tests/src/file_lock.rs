//! Locks that exclude other test processes, and other threads of this one.

use std::fs::{self, File};
use std::path::PathBuf;

use crate::binary::target;

/// Waits for the lock with this name. It is released when the file is closed, even if the process is killed. Not reentrant.
pub(crate) fn acquire(name: &str) -> File {
    let directory = PathBuf::from(target());
    fs::create_dir_all(&directory).expect("the target directory can be created");
    let file = File::create(directory.join(format!("{name}.lock"))).expect("the target directory is writable");
    file.lock().expect("the file system supports locks");
    file
}
