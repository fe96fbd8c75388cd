//! A cluster change, which the console's charts show as a marker.

use serde::Serialize;

/// A recorded run of `topology apply`, or of another command that changes the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Apply {
    /// When the run started, in epoch milliseconds.
    pub at_ms: u64,
    /// The command, the manifest, the user and the number of steps, in one line.
    pub summary: String,
}
