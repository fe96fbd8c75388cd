//! Tests the commands of the binary: their diagnostics, the files that they write, provisioning and the local cluster.
//!
//! Snapshots record whole runs: exit code, stdout and stderr. Temporary paths are filtered out.

mod abandoned_offsets;
mod applications;
mod broadcast;
mod checkouts;
mod cluster;
mod commands;
mod compatibility;
mod composition;
mod connectors;
mod cost;
mod crates;
mod docs;
mod editor;
mod estate;
mod export;
mod expressions;
mod folder;
mod formats;
mod generate;
mod hostile;
mod import;
mod java_library;
mod languages;
mod librdkafka;
mod lint;
mod lint_levels;
mod logical_types;
mod manifest_schema;
mod manifest_version;
mod mermaid;
mod migrations;
mod open_files;
mod package;
mod package_versions;
mod provision;
mod registered_schemas;
mod renamed_services;
mod review;
mod schema;
mod schema_pull;
mod sql;
mod startup;
mod state;
mod stock_clients;
mod symlinks;
mod teams;
mod toolchains;
mod new_projects;
mod python_embedded;
mod python_environment;
mod python_producer;
mod type_names;
mod type_versions;
mod up;
mod workflows;
mod workstation;

use std::path::Path;

use topology_tests::binary::{self, Outcome};

/// Runs `topology ARGS` in `folder`, and returns the normalized transcript.
fn transcript(folder: &Path, args: &[&str]) -> String {
    normalized(folder, &binary::run(folder, args))
}

/// The transcript of an outcome, with `[PROJECT]` in place of the path of `folder`, which differs between runs.
fn normalized(folder: &Path, outcome: &Outcome) -> String {
    let canonical = folder.canonicalize().expect("the directory exists");
    let text = outcome.transcript().replace(&*canonical.to_string_lossy(), "[PROJECT]");
    text.replace(&*folder.to_string_lossy(), "[PROJECT]")
}
