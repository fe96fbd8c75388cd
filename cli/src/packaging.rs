//! Builds the packages that a project publishes: its generated code, and the runtimes on which that code depends.
//!
//! The code is generated in memory as if the manifest took the runtimes from a registry, so the packages of all
//! projects share one runtime. This module does not change `generated/`, and uploads nothing.
//!
//! * `rust`, `python`, `java`: the files of one language, and the commands that publish them.
//! * `schemas`: the schema files and the settings of the topics, for all other languages.
//! * `zip`: the format of wheels and JARs.
//! * `output`: the directory `dist`.

mod rust;
mod python;
mod java;
mod schemas;
mod zip;
mod output;

use std::collections::BTreeMap;
use std::path::Path;

use codegen::internal::lock;
use codegen::{File, Options};
use topology::internal::ir::{RuntimeDependency, Topology};

pub(crate) use self::output::OutputDirectory;
use crate::args::PackageLanguage;
use crate::failure::Failure;
use crate::terminal::Terminal;
use crate::{disk, generation};

/// The contents of a directory, by relative path.
type FileTree = BTreeMap<String, Vec<u8>>;

/// The packages of one language.
pub(crate) struct Bundle {
    pub(crate) language: PackageLanguage,
    /// Each package follows its dependencies.
    pub(crate) packages: Vec<Package>,
    files: FileTree,
}

/// A crate, a Python distribution, a Maven artifact or an archive of schemas.
pub(crate) struct Package {
    pub(crate) name: String,
    pub(crate) version: String,
    pub(crate) role: Role,
    /// Its directory or its files, as paths from the working directory. The first is the main one.
    pub(crate) paths: Vec<String>,
    /// The shell command that publishes it. For a runtime, it also succeeds if the registry already has this version.
    pub(crate) publish: String,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    /// The same for all projects.
    Runtime,
    Generated,
}

/// Generates the code of the packages.
pub(crate) fn generate(topology: &Topology) -> Result<Vec<File>, Failure> {
    generation::check_names(topology)?;
    let runtime = RuntimeDependency::released(env!("CARGO_PKG_VERSION"), None);
    Ok(codegen::internal::generate(&topology.with_runtime_dependency(runtime), &Options::default()))
}

/// Whether the project's lock file has the names of the `generated` types.
pub(crate) fn are_names_locked(root: &Path, generated: &[File]) -> Result<bool, Failure> {
    let locked = disk::read(&root.join(lock::PATH))?.map(|text| lock::names(&text));
    let current = generated.iter().find(|file| file.path == lock::PATH).map(|file| lock::names(&file.text));
    Ok(locked.unwrap_or_default() == current.unwrap_or_default())
}

/// Builds the packages of all `languages`, and writes them only if all have been built.
pub(crate) async fn build(
    topology: &Topology,
    generated: &[File],
    languages: &[PackageLanguage],
    output: &OutputDirectory,
    terminal: Terminal,
) -> Result<Vec<Bundle>, Failure> {
    languages.iter().try_for_each(|language| output.check(*language))?;
    let mut bundles = Vec::new();
    for language in languages {
        bundles.push(match language {
            PackageLanguage::Rust => rust::bundle(topology, generated, output)?,
            PackageLanguage::Python => python::bundle(generated, output)?,
            PackageLanguage::Java => Box::pin(java::bundle(generated, output, terminal)).await?,
            PackageLanguage::Schemas => schemas::bundle(topology, output)?,
        });
    }
    output.write(&bundles)?;
    Ok(bundles)
}

impl Bundle {
    fn new(language: PackageLanguage) -> Self {
        Self { language, packages: Vec::new(), files: FileTree::new() }
    }
}

/// The files whose paths begin with `prefix`, without that prefix.
fn below(files: &[File], prefix: &str) -> FileTree {
    let relative = |file: &File| Some((file.path.strip_prefix(prefix)?.to_owned(), file.text.clone().into_bytes()));
    files.iter().filter_map(relative).collect()
}

fn toml(bytes: &[u8]) -> toml_edit::DocumentMut {
    String::from_utf8_lossy(bytes).parse().expect("the generator writes valid TOML")
}

fn archive(files: &FileTree) -> Result<Vec<u8>, Failure> {
    let entries: Vec<_> = files.iter().map(|(path, bytes)| zip::Entry { path, bytes, is_program: false }).collect();
    zip::pack(&entries)
        .map_err(|error| Failure::findings("the generated code is too large for a ZIP archive").because(&error))
}
