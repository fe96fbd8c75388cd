//! Checks that everything a release offered or stored still works with this build.
//!
//! `tests/fixtures/released` holds the fixtures of the first release, and a subdirectory for each later one. To add a
//! release, append its commit to [`RELEASES`] and run these tests with its binary in recording mode:
//!
//! ```text
//! TOPOLOGY_BIN=/path/to/released/topology TOPOLOGY_RECORD=1 cargo test -p topology-tests --test cli compatibility -- --test-threads 1
//! ```
//!
//! Four files come from the release's source instead; see [`examples`], [`manifest`], [`names`] and
//! [`topology_tests::json_fields`].

mod cluster;
mod command_line;
mod examples;
mod json_output;
mod library_paths;
mod manifest;
mod names;
mod operations;
mod routes;
mod runtime_paths;
mod servers;
mod services;

use std::collections::BTreeSet;
use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use topology_tests::binary;

/// The subdirectory of each release, oldest first. The first release, d0709dc, has none.
const RELEASES: [&str; 3] = ["", "d97618be", "81ac2068"];

/// Whether the tests record the newest release instead of checking the binary.
fn is_recording() -> bool {
    std::env::var_os("TOPOLOGY_RECORD").is_some()
}

fn fixture(name: &str) -> PathBuf {
    binary::repository().join("tests/fixtures/released").join(name)
}

/// The file `name` of every release that has one.
fn released(name: &str) -> Vec<PathBuf> {
    let files = RELEASES.iter().map(|release| fixture(release).join(name));
    let files: Vec<PathBuf> = files.filter(|file| file.exists()).collect();
    assert!(!files.is_empty(), "no release has {name}");
    files
}

/// The lines of the list `name` of all releases.
fn released_lines(name: &str) -> BTreeSet<String> {
    let lists = released(name).into_iter().map(|file| fs::read_to_string(file).expect("the fixture is readable"));
    lists.flat_map(|list| list.lines().map(str::to_owned).collect::<Vec<_>>()).collect()
}

/// Creates the file `name` of the newest release.
fn record(name: &str) -> fs::File {
    let folder = fixture(RELEASES[RELEASES.len() - 1]);
    fs::create_dir_all(&folder).and_then(|()| fs::File::create(folder.join(name))).expect("the repository is writable")
}

/// Fails with the released lines of the list `name` that are not in `present`. In recording mode, writes the list.
fn check_still_present(name: &str, present: &BTreeSet<String>) -> Result<(), String> {
    if is_recording() {
        let mut file = record(name);
        return present.iter().try_for_each(|line| writeln!(file, "{line}")).map_err(|error| error.to_string());
    }
    let missing: Vec<String> = released_lines(name).difference(present).cloned().collect();
    if missing.is_empty() { Ok(()) } else { Err(format!("released, but now missing:\n{}", missing.join("\n"))) }
}

/// Asserts that every released line of the list `name` is in `present`.
#[track_caller]
fn assert_still_present(name: &str, present: &BTreeSet<String>) {
    if let Err(missing) = check_still_present(name, present) {
        panic!("{missing}");
    }
}

/// Records a directory as an archive of the newest release.
fn pack(folder: &Path, name: &str) {
    let mut archive = tar::Builder::new(GzEncoder::new(record(name), Compression::best()));
    archive.append_dir_all(".", folder).expect("the directory is readable");
    archive.into_inner().and_then(GzEncoder::finish).expect("the repository is writable");
}

fn archive(file: &Path) -> tar::Archive<GzDecoder<fs::File>> {
    tar::Archive::new(GzDecoder::new(fs::File::open(file).expect("the fixture is readable")))
}

fn unpack(file: &Path, folder: &Path) {
    archive(file).unpack(folder).expect("the directory is writable");
}
