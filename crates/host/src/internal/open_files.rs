//! Reads and raises this process's limit of open files, which includes sockets.

use std::io;

use rustix::io::Errno;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// The soft limits that are tried, in this order. macOS reports no hard limit, but may refuse more than the second. The
/// hard limit of a container can be a billion, and some programs close every possible descriptor when they start.
const SOFT_LIMITS: [u64; 2] = [65_536, 10_240];

/// The soft limit.
pub fn limit() -> u64 {
    getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX)
}

/// Raises the soft limit, which is 256 in a terminal of macOS, if the hard limit allows it. Child processes inherit it.
pub fn raise_limit() {
    let maximum = getrlimit(Resource::Nofile).maximum;
    for soft in SOFT_LIMITS.map(|soft| soft.min(maximum.unwrap_or(u64::MAX))) {
        if soft <= limit() || setrlimit(Resource::Nofile, Rlimit { current: Some(soft), maximum }).is_ok() {
            return;
        }
    }
}

/// The remedy, if `message` reports that the limit was reached. It takes text, because libraries pass on no error code.
pub fn advice(message: &str) -> Option<String> {
    let description = io::Error::from(Errno::MFILE).to_string();
    message.contains(description.split(" (").next()?).then(remedy)
}

/// A phrase that states the limit, and how to raise it.
pub fn remedy() -> String {
    format!(
        "the limit of open files is {}; raise the hard limit (`ulimit -Hn`, or `LimitNOFILE=` of a systemd unit)",
        limit()
    )
}
