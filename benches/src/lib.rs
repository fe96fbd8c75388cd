//! What several benchmarks share: the clusters that they run on, and what processes cost.

pub mod contender;
pub mod meter;
pub mod node;
