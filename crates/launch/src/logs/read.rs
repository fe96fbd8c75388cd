//! Reads the end of a log.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;

use worktree::Files;

use super::sink::numbered;
use crate::Error;
use crate::folder::EnvironmentFolder;

/// The size of the blocks in which a file is read backwards.
const BLOCK: u64 = 64 << 10;

/// Returns the last `count` lines of a process's log, oldest first. Also reads the newest rotated file if the current
/// file is too short.
///
/// Returns no lines if the log does not exist.
pub fn tail(folder: &EnvironmentFolder, name: &str, count: usize) -> Result<Vec<String>, Error> {
    let path = folder.log(name);
    let mut lines = tail_of_file(folder.files(), &path, count)?;
    if lines.len() < count {
        let mut older = tail_of_file(folder.files(), &numbered(&path, 1), count - lines.len())?;
        older.append(&mut lines);
        lines = older;
    }
    Ok(lines)
}

fn tail_of_file(files: Files<'_>, path: &Path, count: usize) -> Result<Vec<String>, Error> {
    match files.open(path).and_then(|file| read_backwards(file, count)) {
        Ok(lines) => Ok(lines),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) => Err(Error::file("read the log", path)(error)),
    }
}

fn read_backwards(mut file: File, count: usize) -> io::Result<Vec<String>> {
    let mut start = file.seek(SeekFrom::End(0))?;
    let mut content = Vec::new();
    let mut line_ends = 0;
    // Read one more newline than `count`, to be sure that the first line is complete.
    while start > 0 && line_ends <= count {
        let length = BLOCK.min(start);
        start -= length;
        file.seek(SeekFrom::Start(start))?;
        let mut block = vec![0; usize::try_from(length).unwrap_or(0)];
        file.read_exact(&mut block)?;
        line_ends += block.split(|byte| *byte == b'\n').count() - 1;
        block.append(&mut content);
        content = block;
    }
    let text = String::from_utf8_lossy(&content);
    let lines: Vec<&str> = text.lines().collect();
    Ok(lines[lines.len().saturating_sub(count)..].iter().map(ToString::to_string).collect())
}
