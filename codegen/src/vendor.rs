//! The project's private copies of the runtimes.
//!
//! A copy is far larger than the code that follows from the manifest, so the lock file, reviews and the CLI's output
//! treat its directory as one unit.
//!
//! In reading order:
//! * `selection`: the Rust crates and features that a project needs.
//! * `manifest`: the `Cargo.toml` of a copy.
//! * `modules`: removes the modules that are never compiled.

pub(crate) mod selection;
mod manifest;
pub(crate) mod modules;

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;

use crate::file::File;
use crate::internal::languages::layout::PYTHON_SOURCES;
use crate::internal::lock::sha256;
use crate::render::HEADER;

const RUNTIME: &str = "generated/runtime/";
const CODEC: &str = "generated/codec/";
const JAVA_RUNTIME: &str = "generated/java/src/main/java/topology/runtime/";

/// The directory of the copy that a file belongs to, with a final `/`.
pub fn vendored_folder(path: &str) -> Option<&str> {
    [RUNTIME, CODEC, JAVA_RUNTIME].into_iter().find(|folder| path.starts_with(folder)).or_else(|| {
        let (_, in_package) = path.strip_prefix(PYTHON_SOURCES)?.strip_prefix('/')?.split_once('/')?;
        path.strip_suffix(in_package.strip_prefix("runtime/")?)
    })
}

/// The file that makes GitHub and GitLab collapse the copies in reviews; `None` if there is no copy.
pub(crate) fn git_attributes(files: &[File]) -> Option<File> {
    let folders: BTreeSet<&str> =
        files.iter().filter_map(|file| vendored_folder(&file.path)?.strip_prefix("generated")).collect();
    let rules: String =
        folders.iter().map(|folder| format!("{folder}** linguist-generated gitlab-generated\n")).collect();
    (!rules.is_empty()).then(|| File::generated("generated/.gitattributes", format!("# {HEADER}\n\n{rules}")))
}

/// The SHA-256 of each file by path, with one entry for the directory of a copy.
///
/// A file without the header keeps its own entry, because nothing else shows that the generator may delete it.
pub(crate) fn hashes(files: &[File]) -> BTreeMap<&str, String> {
    let sorted: BTreeMap<&str, &str> = files.iter().map(|file| (file.path.as_str(), file.text.as_str())).collect_map();
    let mut texts: BTreeMap<&str, String> = BTreeMap::new();
    for (path, text) in sorted {
        let has_header = text.lines().next().is_some_and(|line| line.ends_with(HEADER));
        texts.entry(vendored_folder(path).filter(|_| has_header).unwrap_or(path)).or_default().push_str(text);
    }
    texts.into_iter().map(|(path, text)| (path, sha256(&text))).collect_map()
}
