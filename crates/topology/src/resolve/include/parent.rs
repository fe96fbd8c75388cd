//! Chooses the parent of a file that several files include. A parent controls the declarations of its children.
//!
//! The choice must not depend on the reading order, or a team could take over another team's file by including it
//! first. The candidates are the `include` entries whose file is in the included file's directory or above it. If there
//! is no such entry, all entries are candidates. The parent is the nearest common ancestor of the candidates.

use std::collections::BTreeMap;
use std::iter::successors;

use super::Included;
use crate::source::{FileId, Location, Sources};

/// Sets `named` of each file to the `include` entry in its parent. `entries` has all entries that name each path.
/// `files` lists every file before those that include it.
pub(super) fn assign(files: &mut [Included<'_>], entries: &BTreeMap<String, Vec<Location>>, sources: &Sources) {
    let mut parents: BTreeMap<FileId, Location> = BTreeMap::new();
    for file in files.iter_mut().rev() {
        let path = sources.get(file.source).path();
        let all = entries.get(path).map_or(&[][..], Vec::as_slice);
        let is_above = |entry: &Location| {
            let directory = sources.get(entry.file).directory();
            directory.is_empty() || path.strip_prefix(directory).is_some_and(|rest| rest.starts_with('/'))
        };
        let above: Vec<Location> = all.iter().copied().filter(is_above).collect();
        file.named = common(if above.is_empty() { all } else { &above }, &parents).unwrap_or(file.named);
        parents.insert(file.source, file.named);
    }
}

/// An `include` entry in the nearest common ancestor of the files that contain `entries`.
fn common(entries: &[Location], parents: &BTreeMap<FileId, Location>) -> Option<Location> {
    let chain = |entry: Location| successors(Some(entry), |entry| parents.get(&entry.file).copied());
    let is_common = |link: &Location| entries.iter().all(|entry| chain(*entry).any(|other| other.file == link.file));
    let link = chain(*entries.first()?).find(is_common)?;
    Some(entries.iter().copied().find(|entry| entry.file == link.file).unwrap_or(link))
}
