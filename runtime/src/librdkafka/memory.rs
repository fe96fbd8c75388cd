//! Process-wide resources: the allocator's arenas, and threads that outlive their clients.

use std::ffi::c_int;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use rdkafka::bindings;

/// The number of arenas that all threads share. A service has a dozen threads, and freed memory stays in its arena.
#[cfg(all(target_os = "linux", target_env = "gnu"))]
const ARENAS: i32 = 4;
/// Without a memory budget, an arena keeps this many free bytes. The buffers of every fetch and
/// transaction would otherwise be returned to the system, and each of their pages faulted in again.
#[cfg(all(target_os = "linux", target_env = "gnu"))]
const RETAINED_BYTES: i32 = 16 << 20;
/// It serves blocks up to this size. Larger ones are mostly tables that grow, and would leave their old memory in the arena.
#[cfg(all(target_os = "linux", target_env = "gnu"))]
const RETAINED_BLOCK: i32 = 4 << 20;
/// With a memory budget, blocks of at least this size are allocated with `mmap`. This is glibc's initial threshold.
#[cfg(all(target_os = "linux", target_env = "gnu"))]
const LARGE_BLOCK: i32 = 128 << 10;

/// Whether the service runs as its own process, so that it may configure the allocator.
static OWNS_ALLOCATOR: AtomicBool = AtomicBool::new(false);

/// Limits the number of arenas, and lets them keep freed memory. With few arenas, a processor under load uses a tenth less
/// memory and no more time.
pub(crate) fn share_arenas() {
    OWNS_ALLOCATOR.store(true, Ordering::Relaxed);
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    {
        configure(libc::M_ARENA_MAX, "MALLOC_ARENA_MAX", ARENAS);
        set_thresholds(RETAINED_BLOCK, RETAINED_BYTES);
    }
}

/// Makes glibc return large blocks to the system when they are freed, because batch buffers fragment its arenas. Has no
/// effect in an embedded service.
pub(crate) fn return_large_blocks() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    if OWNS_ALLOCATOR.load(Ordering::Relaxed) {
        set_thresholds(LARGE_BLOCK, LARGE_BLOCK);
    }
}

#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn set_thresholds(block: i32, retained: i32) {
    configure(libc::M_MMAP_THRESHOLD, "MALLOC_MMAP_THRESHOLD_", block);
    configure(libc::M_TRIM_THRESHOLD, "MALLOC_TRIM_THRESHOLD_", retained);
}

/// Sets a parameter of the allocator, unless its environment variable is set.
#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn configure(parameter: c_int, variable: &str, value: c_int) {
    if std::env::var_os(variable).is_none() {
        // SAFETY: the call sets an integer under the allocator's own lock.
        unsafe { libc::mallopt(parameter, value) };
    }
}

/// Waits at most `limit` for the threads of all clients to exit. They must not run while the process tears down the
/// resources that they use.
pub(crate) fn wait_for_clients(limit: Duration) {
    // SAFETY: the call only reads a counter.
    unsafe { bindings::rd_kafka_wait_destroyed(c_int::try_from(limit.as_millis()).unwrap_or(c_int::MAX)) };
}
