//! Stores the console's muted groups in one file for each cluster.
//!
//! The files are in the user's state directory, because a console without a manifest has no project.

use std::fmt::Write as _;
use std::fs::{File, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};

use worktree::Files;

use crate::failure::Failure;
use crate::user_state;

pub(super) fn load(cluster_id: &str) -> Option<String> {
    Files::NAMED.read_text(directory()?.join(file_name(cluster_id))).ok()
}

/// Waits for the lock on a cluster's list. The lock has its own file, because saving replaces that of the list.
pub(super) fn lock(cluster_id: &str) -> Result<File, Failure> {
    write_file(&(file_name(cluster_id) + ".lock"), |path| {
        let file = Files::NAMED.open_with(path, OpenOptions::new().write(true).create(true).truncate(false))?;
        file.lock().map(|()| file)
    })
}

pub(super) fn save(cluster_id: &str, text: &str) -> Result<(), Failure> {
    write_file(&file_name(cluster_id), |path| Files::NAMED.replace(path, text))
}

fn write_file<T>(name: &str, write: impl FnOnce(&Path) -> io::Result<T>) -> Result<T, Failure> {
    let directory = directory()
        .ok_or_else(|| Failure::environment("this user has no home directory").help("set `XDG_STATE_HOME`"))?;
    let file = directory.join(name);
    let written = Files::NAMED.create_directory(&directory).and_then(|()| write(&file));
    written.map_err(|error| {
        Failure::environment(format!("cannot write `{}`", file.display()))
            .because(&error)
            .help("set `XDG_STATE_HOME` to a writable directory")
    })
}

fn directory() -> Option<PathBuf> {
    Some(user_state::directory()?.join("muted-groups"))
}

/// The cluster chooses its id, so every byte that could have a meaning in a path is escaped.
fn file_name(cluster_id: &str) -> String {
    let mut name = String::new();
    for byte in cluster_id.bytes() {
        if byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_') {
            name.push(char::from(byte));
        } else {
            write!(name, "%{byte:02X}").expect("a string accepts any text");
        }
    }
    name + ".json"
}
