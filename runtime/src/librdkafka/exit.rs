//! Terminates the process while client threads are still running.

/// Exits at once. Unlike [`std::process::exit`], it skips exit handlers, which would free the client threads' memory.
pub(crate) fn exit(code: u8) -> ! {
    // SAFETY: `_exit` takes an integer and does not return.
    unsafe { libc::_exit(code.into()) }
}
