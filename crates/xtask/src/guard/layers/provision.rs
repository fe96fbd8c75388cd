//! The layers of `provision`.

use super::{Layered, Restriction};

pub(super) const CRATE: Layered = Layered {
    source: "crates/provision/src",
    layers: &[
        &["text"],
        &["model"],
        &["client"],
        &["resource"],
        &["engine"],
        &["monitor", "backup"],
        &["facade"],
        &["api"],
    ],
    restrictions: &[
        Restriction {
            code: "krafka::",
            modules: &["client", "resource", "monitor"],
            problem: "Kafka requests belong in `client`, `monitor` or the folder of a resource",
        },
        Restriction { code: "ureq::", modules: &["client"], problem: "HTTP requests belong in `client`" },
        Restriction { code: "::sleep(", modules: &["client"], problem: "a loop waits with `client::poll::Polling`" },
    ],
};
