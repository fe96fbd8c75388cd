//! The size limits of a manifest.
//!
//! Every limit is far above real manifests and far below what exhausts resources. A finding names the limit that was
//! exceeded.

/// How deep collections may nest.
pub(crate) const DEPTH: usize = 64;

/// How many nodes the aliases of a manifest may stand for, all in all.
pub(crate) const ALIASED_NODES: u64 = 1_000_000;

/// The size of a file in bytes. Places are 32-bit offsets; this also bounds memory.
pub(crate) const FILE_BYTES: usize = 64 << 20;

/// How many findings are kept of one run; the rest is counted.
pub(crate) const FINDINGS: usize = 10_000;
