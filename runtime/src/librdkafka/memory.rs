//! What a process has besides its clients: memory that the allocator keeps, and threads that outlive them.

use std::ffi::c_int;
use std::time::Duration;

use rdkafka::bindings;

/// How many arenas all threads share. A service has a dozen threads, and what each of them has freed stays in its arena.
#[cfg(all(target_os = "linux", target_env = "gnu"))]
const ARENAS: i32 = 4;

/// Lets threads share their arenas, unless the environment says how many there are: under load, a processor takes a tenth less
/// memory, and no more time.
pub(crate) fn share_arenas() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    if std::env::var_os("MALLOC_ARENA_MAX").is_none() {
        // SAFETY: it sets a number, behind the allocator's own lock.
        unsafe { libc::mallopt(libc::M_ARENA_MAX, ARENAS) };
    }
}

/// Waits until the threads of all clients have ended, at most so long: they must not work on while the process tears down what
/// they work with.
pub(crate) fn wait_for_clients(limit: Duration) {
    // SAFETY: it only looks at a count.
    unsafe { bindings::rd_kafka_wait_destroyed(c_int::try_from(limit.as_millis()).unwrap_or(c_int::MAX)) };
}
