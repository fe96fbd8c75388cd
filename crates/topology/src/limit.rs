//! The size limits of a manifest.
//!
//! Every limit is far above real manifests and far below what exhausts resources. A finding names the limit that was
//! exceeded.

/// The maximum nesting depth of collections.
pub(crate) const DEPTH: usize = 64;

/// The maximum total number of nodes that the aliases of a manifest expand to.
pub(crate) const ALIASED_NODES: u64 = 1_000_000;

/// The maximum size of a file in bytes. It keeps offsets within 32 bits, and bounds memory use.
pub(crate) const FILE_BYTES: usize = 64 << 20;

/// The maximum number of findings of one run. Further findings are only counted.
pub(crate) const FINDINGS: usize = 10_000;
