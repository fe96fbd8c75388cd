//! The layers of `launch`.

use super::Layered;

pub(super) const CRATE: Layered = Layered {
    source: "crates/launch/src",
    layers: &[
        &["Progress", "pipe", "port_conflict", "probe"],
        &["Error", "error", "spec"],
        &["folder", "proc", "version"],
        &["logs", "ports", "socket", "state"],
        &["background", "lock", "status"],
        &["run"],
        &["supervisor"],
        &["command", "control"],
        &["java"],
        &["distribution"],
        &["kafka"],
    ],
    restrictions: &[],
};
