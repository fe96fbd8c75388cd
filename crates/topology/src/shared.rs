//! The type of a topology in a public field that both the CLI and other programs fill, as in `operate`'s `ClusterContext`.
//!
//! The field has the released type. The CLI seals its IR in that type, so that it is neither converted nor compared.

use std::sync::Arc;

pub use crate::facade::public::Topology as SharedTopology;
use crate::internal::ir::Topology;

/// Wraps the IR. Only [`unshare`] can read the result, so it must not reach another program.
pub fn share(topology: Arc<Topology>) -> Arc<SharedTopology> {
    Arc::new(SharedTopology::sealed(topology))
}

/// The IR of a shared topology, including the edits of a program.
pub fn unshare(topology: &SharedTopology) -> &Arc<Topology> {
    topology.lasting_model()
}
