//! Tests the data plane from a client's point of view, in simulated time.

mod fetch;
mod produce;
mod offsets;
mod sessions;
pub(crate) mod world;
