//! Reads and records the fixtures of the releases, which are the directories of `tests/fixtures/released`.
//!
//! A fixture is an archive of stored data, or a list with one line for each fact that users may rely on. A later build
//! may add lines to a list, but must keep the released ones.
//!
//! `cargo xtask record` runs the tests that have the option `records` with the binary of a release. `TOPOLOGY_RECORD` is
//! then the name of that release, and the tests write its fixtures instead of checking those of all releases.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;

use crate::{binary, poll};

/// The time after its start in which a server must always have a line for that line to be recorded.
const STEADY: std::ops::Range<Duration> = Duration::from_secs(6)..Duration::from_secs(20);

/// Whether the tests record a release.
pub fn is_recording() -> bool {
    std::env::var_os("TOPOLOGY_RECORD").is_some()
}

/// The source tree of the release that is being recorded.
pub fn source() -> PathBuf {
    std::env::var_os("TOPOLOGY_RECORD_SOURCE").expect("`cargo xtask record` sets TOPOLOGY_RECORD_SOURCE").into()
}

/// A path that begins with the name of a release.
pub fn fixture(path: &str) -> PathBuf {
    binary::repository().join("tests/fixtures/released").join(path)
}

/// The file `name` of every release that has one, oldest first.
#[track_caller]
pub fn files(name: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(fixture("")).expect("the directory is in the repository");
    let mut releases: Vec<_> = entries.flatten().filter(|release| release.path().join(name).exists()).collect();
    assert!(!releases.is_empty(), "no release has {name}");
    releases.sort_by_key(|release| precedence(&release.file_name().to_string_lossy()));
    releases.iter().map(|release| release.path().join(name)).collect()
}

/// Orders `0.2.0-beta` before `0.2.0`, and that before `0.10.0`.
fn precedence(release: &str) -> (Vec<Option<u32>>, bool, String) {
    let (version, suffix) = release.split_once('-').unwrap_or((release, ""));
    (version.split('.').map(|number| number.parse().ok()).collect(), suffix.is_empty(), suffix.to_owned())
}

/// The lines of the list `name` of all releases.
#[track_caller]
pub fn lines(name: &str) -> BTreeSet<String> {
    files(name).iter().flat_map(|file| read_list(file)).collect()
}

/// The lines of one list.
pub fn read_list(file: &Path) -> BTreeSet<String> {
    fs::read_to_string(file).expect("the fixture is readable").lines().map(str::to_owned).collect()
}

/// Writes the list `name` of the release that is being recorded.
pub fn record_list(name: &str, lines: &BTreeSet<String>) {
    assert!(!lines.is_empty(), "{name} would be empty");
    let text: String = lines.iter().map(|line| format!("{line}\n")).collect();
    fs::write(recorded(name), text).expect("the repository is writable");
}

fn recorded(name: &str) -> PathBuf {
    fixture(&std::env::var("TOPOLOGY_RECORD").expect("a release is being recorded")).join(name)
}

/// Fails with the lines of a released list that are not in `present`.
pub fn compare(file: &Path, present: &BTreeSet<String>) -> Result<(), String> {
    let missing: String = read_list(file).difference(present).map(|line| format!("\n  {line}")).collect();
    if missing.is_empty() {
        Ok(())
    } else {
        Err(format!("{}: released, but now missing or changed:{missing}", file.display()))
    }
}

/// Asserts that every released line of the list `name` is in `present`, or records the list.
#[track_caller]
pub fn assert_still_present(name: &str, present: &BTreeSet<String>) {
    if is_recording() {
        record_list(name, present);
    } else if let Err(missing) = files(name).iter().try_for_each(|file| compare(file, present)) {
        panic!("{missing}");
    }
}

/// Like [`assert_still_present`], for a server whose first responses are incomplete.
#[track_caller]
pub fn assert_eventually_present(name: &str, observe: impl Fn() -> BTreeSet<String>) {
    if is_recording() {
        return record_list(name, &steady_lines(observe));
    }
    let mut present = BTreeSet::new();
    poll::until("the server has everything that was released", 120, || {
        present.extend(observe());
        files(name).iter().try_for_each(|file| compare(file, &present))
    });
}

fn steady_lines(observe: impl Fn() -> BTreeSet<String>) -> BTreeSet<String> {
    let started = Instant::now();
    let mut steady = observe();
    poll::until("the server has been observed", 120, || {
        steady = if started.elapsed() < STEADY.start { observe() } else { &steady & &observe() };
        if started.elapsed() < STEADY.end { Err("it is too early".to_owned()) } else { Ok(()) }
    });
    steady
}

/// Writes a directory as the archive `name` of the release that is being recorded, without owners and timestamps.
pub fn pack(folder: &Path, name: &str) {
    let file = File::create(recorded(name)).expect("the repository is writable");
    let mut archive = tar::Builder::new(GzEncoder::new(file, Compression::best()));
    archive.mode(tar::HeaderMode::Deterministic);
    archive.append_dir_all(".", folder).expect("the directory is readable");
    archive.into_inner().and_then(GzEncoder::finish).expect("the repository is writable");
}

/// Extracts an archive. The files get the current time, so that neither Cargo nor a retention takes them for old.
pub fn unpack(file: &Path, folder: &Path) {
    let mut archive = tar::Archive::new(GzDecoder::new(File::open(file).expect("the fixture is readable")));
    archive.set_preserve_mtime(false);
    archive.unpack(folder).expect("the directory is writable");
}

/// Calls `check` with a copy of the archive `name` of each release, or records what `write` puts into a directory.
pub fn sample(name: &str, write: impl FnOnce(&Path), check: impl Fn(&Path)) {
    let temporary = || tempfile::tempdir().expect("a temporary directory can be created");
    if is_recording() {
        let folder = temporary();
        write(folder.path());
        remove_process_records(folder.path());
        return pack(folder.path(), name);
    }
    for file in files(name) {
        println!("checking {}", file.display());
        let folder = temporary();
        unpack(&file, folder.path());
        check(folder.path());
    }
}

/// The record of a cluster's last process has a path and the boot id of the recording machine.
fn remove_process_records(folder: &Path) {
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        if entry.file_name() == "served.json" {
            fs::remove_file(entry.path()).expect("the directory is writable");
        } else {
            remove_process_records(&entry.path());
        }
    }
}
