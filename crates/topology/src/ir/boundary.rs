//! The boundaries between the files of a manifest, and what the root manifest delegates across them.
//!
//! A file controls its own declarations and those of the files below it in the tree of includes. `lint` reports any
//! effect of a file on other declarations.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;

use super::Topology;
use crate::source::FileId;

/// The files of a manifest, and its `delegations`.
#[derive(Debug)]
pub(crate) struct Boundaries {
    /// The path of each file, relative to the root manifest.
    pub(crate) paths: BTreeMap<FileId, String>,
    pub(crate) delegations: Vec<Delegation>,
}

/// A permission for some files to affect resources that they do not declare.
#[derive(Debug)]
pub(crate) struct Delegation {
    pub(crate) to: BTreeSet<FileId>,
    pub(crate) actions: Vec<Action>,
    /// The resources that it covers; `None` for all resources, including those that no file declares.
    pub(crate) scope: Option<DelegatedScope>,
    /// The indexes of the environments in which it applies; `None` for all.
    pub(crate) environments: Option<BTreeSet<usize>>,
}

/// The resources of a delegation. A name that ends with `*` is a prefix.
#[derive(Debug)]
pub(crate) struct DelegatedScope {
    pub(crate) topics: Vec<String>,
    pub(crate) services: Vec<String>,
    pub(crate) declared_in: BTreeSet<FileId>,
}

/// A way in which one file can affect the declarations of another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Override,
    Grant,
    Write,
    DefineEnvironments,
    SetPolicies,
}

impl Topology {
    /// The root manifest.
    pub(crate) fn root_file(&self) -> FileId {
        self.name.location.file
    }

    /// A file, followed by the file that includes it, and so on up to the root manifest.
    pub(crate) fn controllers(&self, file: FileId) -> impl Iterator<Item = FileId> {
        successors(Some(file), |file| self.includes.get(file).map(|entry| entry.file))
    }

    /// Whether `file` is `other`, or includes `other` directly or indirectly.
    pub(crate) fn controls(&self, file: FileId, other: FileId) -> bool {
        self.controllers(other).any(|controller| controller == file)
    }
}
