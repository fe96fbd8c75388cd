//! Terminates the process while client threads are still running.

/// Exits at once. Unlike [`std::process::exit`], it runs no exit handlers, which would free memory that those threads
/// use.
pub(crate) fn exit(code: u8) -> ! {
    // SAFETY: `_exit` takes an integer and does not return.
    unsafe { libc::_exit(code.into()) }
}
