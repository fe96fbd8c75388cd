//! The binary without services: what it finds, writes and refuses, and its cluster by itself.
//!
//! Snapshots hold whole runs: exit code, stdout, stderr. Temporary paths are filtered.

mod abandoned_offsets;
mod checkouts;
mod cluster;
mod commands;
mod compatibility;
mod composition;
mod cost;
mod docs;
mod editor;
mod export;
mod folder;
mod formats;
mod generate;
mod hostile;
mod import;
mod languages;
mod librdkafka;
mod lint;
mod manifest_schema;
mod mermaid;
mod provision;
mod registered_schemas;
mod renamed_services;
mod review;
mod schema;
mod sql;
mod startup;
mod state;
mod symlinks;
mod teams;
mod up;
mod workflows;

use std::path::Path;

use topology_tests::binary::{self, Outcome};

/// Runs `topology WORDS` in `folder` and gives the transcript with the folder's path taken out.
fn transcript(folder: &Path, words: &[&str]) -> String {
    stable(folder, &binary::run(folder, words))
}

/// An outcome's transcript without what differs between machines.
fn stable(folder: &Path, outcome: &Outcome) -> String {
    let canonical = folder.canonicalize().expect("the folder exists");
    let text = outcome.transcript().replace(&*canonical.to_string_lossy(), "[PROJECT]");
    text.replace(&*folder.to_string_lossy(), "[PROJECT]")
}
