//! Reads the host name from the C library, because the standard library has no stable function for it.

use std::ffi::CStr;

pub(crate) fn host_name() -> Option<String> {
    // POSIX limits a host name to 255 bytes.
    let mut buffer = [0_u8; 256];
    // SAFETY: `gethostname` writes at most `buffer.len()` bytes to the buffer.
    let status = unsafe { libc::gethostname(buffer.as_mut_ptr().cast(), buffer.len()) };
    let name = CStr::from_bytes_until_nul(&buffer).ok().filter(|_| status == 0)?;
    Some(name.to_string_lossy().into_owned())
}
