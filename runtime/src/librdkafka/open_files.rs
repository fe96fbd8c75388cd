//! Reads and raises the limit of open files.
//!
//! Each state store on disk holds files open. The soft limit is 1,024 in systemd units and containers, and programs are expected
//! to raise it themselves (`systemd.exec(5)`).

use std::io;

/// Soft limits to try if the hard limit is refused. macOS reports no hard limit but enforces one; it accepts 10,240.
const FALLBACKS: [libc::rlim_t; 3] = [1 << 20, 61_440, 10_240];

pub(crate) fn raise_open_files_limit() {
    let Some(current) = limits() else { return };
    for soft in [current.rlim_max].into_iter().chain(FALLBACKS).filter(|soft| *soft > current.rlim_cur) {
        // SAFETY: `setrlimit` only reads the struct.
        if unsafe { libc::setrlimit(libc::RLIMIT_NOFILE, &libc::rlimit { rlim_cur: soft, ..current }) } == 0 {
            return;
        }
    }
}

/// Returns advice that names the limit, if `message` reports `EMFILE`. Libraries pass on no error code.
pub(crate) fn open_files_advice(message: &str) -> Option<String> {
    let emfile = io::Error::from_raw_os_error(libc::EMFILE).to_string();
    let limit = limits().filter(|_| emfile.split(" (").next().is_some_and(|text| message.contains(text)))?.rlim_cur;
    Some(format!(
        "the process has reached its limit of {limit} open files; raise it (`ulimit -n`, or `LimitNOFILE=` of a systemd unit)"
    ))
}

fn limits() -> Option<libc::rlimit> {
    let mut limits = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: `getrlimit` only writes the struct.
    (unsafe { libc::getrlimit(libc::RLIMIT_NOFILE, &raw mut limits) } == 0).then_some(limits)
}
