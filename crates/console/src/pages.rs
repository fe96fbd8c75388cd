//! The pages, as pure functions from polled data to HTML. They are built from the components in `ui`.

pub(crate) mod acls;
pub(crate) mod action;
pub(crate) mod broker;
pub(crate) mod brokers;
pub(crate) mod config;
pub(crate) mod connectors;
pub(crate) mod cost;
pub(crate) mod dead_letters;
mod size;
pub(crate) mod drift;
pub(crate) mod graph;
pub(crate) mod group;
pub(crate) mod groups;
pub(crate) mod messages;
mod muting;
pub(crate) mod overview;
pub(crate) mod partitions;
mod problems;
pub(crate) mod process;
mod reassignments;
pub(crate) mod schemas;
pub(crate) mod search;
pub(crate) mod service;
pub(crate) mod services;
mod sparkline;
pub(crate) mod topic;
pub(crate) mod topics;
