//! Runs blocking work on whichever thread calls it: a Tokio worker, a thread of a store, or a test.

use tokio::runtime::{Handle, RuntimeFlavor};

/// Runs blocking work, and lets the runtime move its other tasks to another thread meanwhile.
pub(crate) fn blocking<T>(work: impl FnOnce() -> T) -> T {
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(work),
        _ => work(),
    }
}
