//! The conversions that the facades of other crates need.

use std::borrow::Cow;

use super::service::Service;
use super::topology::Topology;
pub use super::view::{Node, View};
use crate::internal::ir;

/// The IR that a topology shows, including the edits of a program.
pub fn model(topology: &Topology) -> Cow<'_, ir::Topology> {
    topology.model()
}

/// Like [`model`], for a result that borrows from the IR. The topology retains each edited IR that this returns.
pub fn lasting_model(topology: &Topology) -> &ir::Topology {
    topology.lasting_model()
}

/// The IR of a service, for a result that borrows from it.
pub fn lasting_service<'t>(topology: &'t Topology, service: &Service) -> &'t ir::Service {
    topology.lasting_service(service)
}
