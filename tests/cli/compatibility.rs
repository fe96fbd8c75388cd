//! Checks that the data of every release still opens, and that what 0.4.0 documents still exists.
//!
//! `tests/fixtures/released` has a directory for each release, which these tests write when `cargo xtask record` runs
//! them; see [`topology_tests::released`]. The state and the commands of stateful services need a built project, and
//! are in `tests/services/watermarks`.

mod cluster;
mod command_line;
mod dead_letters;
mod examples;
mod exports;
mod generated;
mod json_output;
mod local;
mod manifest;
mod names;
mod operations;
mod provisioning;
mod routes;
mod servers;
