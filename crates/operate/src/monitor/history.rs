//! Stores lag samples across restarts of the console, in one file per day. Two files cover the last 24 hours.
//!
//! The console works without its history, so I/O errors are ignored.

use std::fs::OpenOptions;
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use launch::folder::Project;

const SECONDS_PER_DAY: u64 = 86_400;

/// The history files of an environment.
#[derive(Debug)]
pub struct LagHistory {
    project: Project,
    folder: PathBuf,
}

impl LagHistory {
    /// Locates the files, without creating them.
    pub fn new(project: Project, environment: &str) -> Self {
        let folder = project.environment(environment).lag();
        Self { project, folder }
    }

    /// Calls `each` with every line of yesterday and today, oldest first.
    pub fn read(&self, each: &mut dyn FnMut(&str)) {
        let today = today();
        for day in [today.saturating_sub(1), today] {
            let Ok(file) = self.project.files().open(self.file(day)) else { continue };
            BufReader::new(file).lines().map_while(Result::ok).for_each(|line| each(&line));
        }
    }

    /// Appends a line to today's file.
    pub fn append(&self, line: &str) {
        let today = today();
        if !self.file(today).exists() {
            drop(self.project.create());
            drop(self.project.files().create_directory(&self.folder));
            self.delete_before(today.saturating_sub(1));
        }
        let file = self.project.files().open_with(self.file(today), OpenOptions::new().create(true).append(true));
        // A single write, so that the lines of two consoles do not interleave.
        drop(file.and_then(|mut file| file.write_all(format!("{line}\n").as_bytes())));
    }

    fn delete_before(&self, first: u64) {
        let files = self.project.files();
        for entry in files.list(&self.folder).unwrap_or_default() {
            if day(Path::new(&entry.name)).is_some_and(|day| day < first) {
                drop(files.remove_file(self.folder.join(entry.name)));
            }
        }
    }

    fn file(&self, day: u64) -> PathBuf {
        self.folder.join(format!("{day}.jsonl"))
    }
}

fn day(file: &Path) -> Option<u64> {
    file.file_name()?.to_str()?.strip_suffix(".jsonl")?.parse().ok()
}

/// Days since 1970.
fn today() -> u64 {
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    now.as_secs() / SECONDS_PER_DAY
}
