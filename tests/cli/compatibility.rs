//! Checks that everything a release offered or stored still works with this build.
//!
//! `tests/fixtures/released` has a directory for each release, which these tests write when `cargo xtask record` runs
//! them; see [`topology_tests::released`]. The state and the commands of stateful services need a built project, and
//! are in `tests/services/watermarks`.

mod cluster;
mod command_line;
mod examples;
mod exports;
mod facade;
mod json_output;
mod languages;
mod local;
mod manifest;
mod names;
mod operations;
mod provisioning;
mod routes;
mod servers;
mod services;
