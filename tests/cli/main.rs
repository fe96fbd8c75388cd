//! The binary without services: what it finds, writes and refuses, and its cluster by itself.
//!
//! Snapshots hold whole runs: exit code, stdout, stderr. Temporary paths are filtered.

mod folder;

mod acls;
mod checkouts;
mod cluster;
mod commands;
mod composition;
mod cost;
mod editor;
mod edits;
mod export;
mod external;
mod formats;
mod generate;
mod hostile;
mod import;
mod languages;
mod librdkafka;
mod links;
mod lint;
mod manifest_schema;
mod manual;
mod mermaid;
mod owners;
mod permissions;
mod prefixes;
mod progress;
mod compatibility;
mod registered;
mod rename;
mod replicas;
mod review;
mod risks;
mod schema;
mod sequences;
mod silence;
mod sql;
mod startup;
mod state;
mod target;
mod teams;
mod throttles;
mod tutorial;
mod up;
mod users;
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
