//! Follows logs as they grow, across rotations and restarts.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use worktree::Files;

use super::sink::numbered;
use crate::Error;
use crate::folder::EnvironmentFolder;

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// A stream of the new lines in several logs, like `tail -F`.
#[derive(Debug)]
pub struct Follow {
    files: Vec<Followed>,
    pending: std::collections::VecDeque<(String, String)>,
}

#[derive(Debug)]
struct Followed {
    name: String,
    path: PathBuf,
    file: Option<File>,
    partial: Vec<u8>,
}

impl Follow {
    /// Follows the logs of the named processes from their current ends. A missing log is followed once it is created.
    pub fn new<S: AsRef<str>>(folder: &EnvironmentFolder, names: &[S]) -> Result<Self, Error> {
        let follow = |name: &S| Followed::at_end(name.as_ref(), folder.log(name.as_ref()));
        let files = names.iter().map(follow).collect::<Result<_, _>>()?;
        Ok(Self { files, pending: std::collections::VecDeque::new() })
    }

    /// Also follows the log of a newly started process, from its beginning.
    pub fn add(&mut self, folder: &EnvironmentFolder, name: &str) {
        self.files.push(Followed { name: name.to_owned(), path: folder.log(name), file: None, partial: Vec::new() });
    }

    /// Waits for the next line, and returns the process name and the text. This method is cancel safe.
    pub async fn next(&mut self) -> Result<(String, String), Error> {
        loop {
            if let Some(line) = self.pending.pop_front() {
                return Ok(line);
            }
            for followed in &mut self.files {
                let lines = followed.poll().map_err(Error::file("read the log", &followed.path))?;
                self.pending.extend(lines.into_iter().map(|line| (followed.name.clone(), line)));
            }
            if self.pending.is_empty() {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        }
    }
}

impl Followed {
    fn at_end(name: &str, path: PathBuf) -> Result<Self, Error> {
        let mut followed = Self { name: name.to_owned(), path, file: None, partial: Vec::new() };
        followed.file = open(&followed.path).map_err(Error::file("read the log", &followed.path))?;
        if let Some(file) = &mut followed.file {
            file.seek(SeekFrom::End(0)).map_err(Error::file("read the log", &followed.path))?;
        }
        Ok(followed)
    }

    /// Reads the new lines: the rest of the open file, and then any files that rotation has created since.
    fn poll(&mut self) -> io::Result<Vec<String>> {
        let newer = self.newer_files()?;
        let mut bytes = Vec::new();
        if let Some(file) = &mut self.file {
            file.read_to_end(&mut bytes)?;
        }
        for mut file in newer.into_iter().rev() {
            file.read_to_end(&mut bytes)?;
            self.file = Some(file);
        }
        self.partial.append(&mut bytes);
        Ok(self.complete_lines())
    }

    /// The files that are newer than the open file, newest first.
    fn newer_files(&self) -> io::Result<Vec<File>> {
        let mut newer: Vec<File> = Vec::new();
        for number in 0.. {
            let path = if number == 0 { self.path.clone() } else { numbered(&self.path, number) };
            let Some(file) = open(&path)? else { break };
            if is_same(self.file.as_ref(), &file)? {
                break;
            }
            // If the log rotates during this loop, the same file appears under two names.
            if !is_same(newer.last(), &file)? {
                newer.push(file);
            }
        }
        Ok(newer)
    }

    fn complete_lines(&mut self) -> Vec<String> {
        let Some(end) = self.partial.iter().rposition(|byte| *byte == b'\n') else { return Vec::new() };
        let rest = self.partial.split_off(end + 1);
        let complete = std::mem::replace(&mut self.partial, rest);
        String::from_utf8_lossy(&complete).lines().map(str::to_owned).collect()
    }
}

fn open(path: &Path) -> io::Result<Option<File>> {
    match Files::NAMED.open(path) {
        Ok(file) => Ok(Some(file)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

fn is_same(old: Option<&File>, new: &File) -> io::Result<bool> {
    let Some(old) = old else { return Ok(false) };
    let (old, new) = (old.metadata()?, new.metadata()?);
    Ok((old.dev(), old.ino()) == (new.dev(), new.ino()))
}
