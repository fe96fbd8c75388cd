//! Only the benchmarks of this repository use this module, so it may change in any release.

mod engine_bench;

pub use engine_bench::EngineBench;
