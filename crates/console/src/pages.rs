//! The pages, as pure functions from polled data to HTML. They are built from the components in `ui`.

pub(crate) mod acls;
pub(crate) mod action;
pub(crate) mod brokers;
pub(crate) mod config;
pub(crate) mod cost;
pub(crate) mod dead_letters;
mod size;
pub(crate) mod drift;
pub(crate) mod graph;
pub(crate) mod group;
pub(crate) mod groups;
pub(crate) mod messages;
pub(crate) mod overview;
pub(crate) mod partitions;
pub(crate) mod process;
mod reassignments;
pub(crate) mod schemas;
pub(crate) mod search;
pub(crate) mod service;
pub(crate) mod services;
mod sparkline;
pub(crate) mod topic;
pub(crate) mod topics;

use topology::Topology;
use topology::ir::Service;

/// The names of the topics that a service reads, and of those that it writes.
fn topics_of<'a>(topology: &'a Topology, service: &Service) -> (Vec<&'a str>, Vec<&'a str>) {
    let (mut reads, mut writes): (Vec<&str>, Vec<&str>) = (
        service.reads().map(|id| topology[id.value].name.as_str()).collect(),
        service.writes().map(|id| topology[id.value].name.as_str()).collect(),
    );
    for names in [&mut reads, &mut writes] {
        names.sort_unstable();
        names.dedup();
    }
    (reads, writes)
}
