//! The layers of `broker`.

use super::{Layered, Restriction};

pub(super) const CRATE: Layered = Layered {
    source: "broker/src",
    layers: &[&["error", "protocol"], &["storage"], &["api"], &["server"], &["aliases"]],
    restrictions: &[
        Restriction { code: "tokio", modules: &["server"], problem: "sockets, tasks and timers belong in `server`" },
        Restriction { code: "Instant::now", modules: &["server"], problem: "only `server` may read the clock" },
        Restriction { code: "SystemTime::now", modules: &["server"], problem: "only `server` may read the clock" },
    ],
};
