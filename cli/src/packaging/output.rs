//! Writes the output directory, which has a directory for each language.
//!
//! Each of those is prepared beside its place and then renamed, so it is never incomplete. It lists the hashes of its
//! files, and a later run replaces it only if it contains nothing else.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use launch::proc::identity::RunId;
use operate::internal::project::refused;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use topology::internal::ir::Topology;
use worktree::Files;

use super::{Bundle, FileTree};
use crate::args::PackageLanguage;
use crate::disk::cannot_write;
use crate::failure::Failure;

const INVENTORY: &str = ".topology-package.json";
/// The entries that an inventory does not list: itself, and what the publishing commands create.
const UNLISTED: [&str; 3] = [INVENTORY, "Cargo.lock", "target"];

/// The output directory of one run. Dropping it removes the intermediate files.
pub(crate) struct OutputDirectory {
    /// Its absolute path, without symbolic links.
    path: PathBuf,
    is_new: bool,
    topology: String,
    run: RunId,
}

/// The files that a run has written for one language.
#[derive(Deserialize, Serialize)]
struct Inventory {
    topology: String,
    /// The SHA-256 of each file.
    files: BTreeMap<PathBuf, String>,
}

impl OutputDirectory {
    /// The directory `named`, or else `dist` in the project.
    pub(crate) fn new(root: &Path, named: Option<&Path>, topology: &Topology) -> Result<Self, Failure> {
        let path = named.map_or_else(|| Files::of(root).resolve("dist"), |path| Files::NAMED.resolve(path));
        let path = path.map_err(|error| refused(&error))?;
        let run = RunId::new().map_err(|error| Failure::environment("cannot start a build").because(&error))?;
        Ok(Self { is_new: !path.exists(), path, topology: topology.name.value.to_string(), run })
    }

    pub(super) fn run(&self) -> &RunId {
        &self.run
    }

    /// The directory for intermediate files.
    pub(super) fn staging(&self) -> PathBuf {
        self.path.join(format!(".partial-{}", self.run.as_str()))
    }

    /// The path of an entry in a language's directory, as an argument of a command in the working directory.
    pub(super) fn shown(&self, language: PackageLanguage, entry: &str) -> String {
        shown(&self.path.join(language.as_str()).join(entry))
    }

    /// Fails unless an earlier run for this topology wrote everything in the directory of a language.
    pub(super) fn check(&self, language: PackageLanguage) -> Result<(), Failure> {
        let folder = self.path.join(language.as_str());
        let refusal = |reason: &str| {
            Failure::findings(format!("`{}` cannot be replaced: {reason}; nothing was changed", shown(&folder)))
                .help("move or delete it, or choose another directory with `--out`")
        };
        let Ok(metadata) = folder.symlink_metadata() else { return Ok(()) };
        if !metadata.is_dir() {
            return Err(refusal("it is a file or a symbolic link"));
        }
        let bytes = Files::NAMED.read(folder.join(INVENTORY)).unwrap_or_default();
        let inventory = serde_json::from_slice::<Inventory>(&bytes).ok();
        if let Some(other) = inventory.as_ref().filter(|inventory| inventory.topology != self.topology) {
            return Err(refusal(&format!("it has the packages of `{}`", other.topology.escape_debug())));
        }
        match foreign_file(&folder, inventory.as_ref()) {
            Ok(None) => Ok(()),
            Ok(Some(path)) => Err(refusal(&format!("`{}` was added or edited", shown(&path).escape_debug()))),
            Err(error) => Err(Failure::environment(format!("`{}` could not be read", shown(&folder))).because(&error)),
        }
    }

    /// Replaces the directories of these languages.
    pub(super) fn write(&self, bundles: &[Bundle]) -> Result<(), Failure> {
        for bundle in bundles {
            write_tree(&self.staging().join(bundle.language.as_str()), &self.contents(bundle))?;
            // A file may have been added during the build.
            self.check(bundle.language)?;
        }
        for name in bundles.iter().map(|bundle| bundle.language.as_str()) {
            let folder = self.path.join(name);
            let staged = self.staging().join(name);
            if folder.exists() {
                Files::NAMED
                    .rename(&folder, staged.with_extension("old"))
                    .map_err(|error| cannot_write(&folder, &error))?;
            }
            Files::NAMED.rename(staged, &folder).map_err(|error| cannot_write(&folder, &error))?;
        }
        Ok(())
    }

    fn contents(&self, bundle: &Bundle) -> FileTree {
        let mut contents = bundle.files.clone();
        // `cargo publish` refuses files that are neither committed nor ignored.
        contents.insert(".gitignore".to_owned(), b"*\n".to_vec());
        let files = contents.iter().map(|(path, bytes)| (PathBuf::from(path), sha256(bytes))).collect();
        let inventory = serde_json::to_vec_pretty(&Inventory { topology: self.topology.clone(), files });
        contents.insert(INVENTORY.to_owned(), inventory.expect("the paths are UTF-8"));
        contents
    }
}

impl Drop for OutputDirectory {
    fn drop(&mut self) {
        // A directory that remains only takes space.
        drop(Files::NAMED.remove_tree(self.staging()));
        if self.is_new {
            drop(Files::NAMED.remove_empty_directory(&self.path));
        }
    }
}

pub(super) fn write_tree(folder: &Path, files: &FileTree) -> Result<(), Failure> {
    for (path, bytes) in files {
        let path = folder.join(path);
        let created = Files::NAMED.create_directory(path.parent().unwrap_or(folder));
        created.and_then(|()| Files::NAMED.replace(&path, bytes)).map_err(|error| cannot_write(&path, &error))?;
    }
    Ok(())
}

/// A file or a link below `root` that the inventory does not list with its current hash.
fn foreign_file(root: &Path, inventory: Option<&Inventory>) -> io::Result<Option<PathBuf>> {
    let mut folders = vec![PathBuf::new()];
    while let Some(folder) = folders.pop() {
        for entry in Files::NAMED.list(root.join(&folder))? {
            let relative = folder.join(&entry.name);
            let path = root.join(&relative);
            let Some(inventory) = inventory else { return Ok(Some(path)) };
            if UNLISTED.iter().any(|name| relative == Path::new(name)) {
                continue;
            }
            if entry.kind.is_dir() {
                folders.push(relative);
            } else if !entry.kind.is_file()
                || inventory.files.get(&relative) != Some(&sha256(&Files::NAMED.read(&path)?))
            {
                return Ok(Some(path));
            }
        }
    }
    Ok(None)
}

/// A path relative to the working directory, unless it is outside of it or would look like an option.
fn shown(path: &Path) -> String {
    let relative = std::env::current_dir().ok().and_then(|here| path.strip_prefix(here).ok()?.to_str());
    let relative = relative.filter(|text| !text.is_empty() && !text.starts_with('-'));
    relative.map_or_else(|| path.display().to_string(), str::to_owned)
}

fn sha256(bytes: &[u8]) -> String {
    hex::encode(Sha256::digest(bytes))
}
