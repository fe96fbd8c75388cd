//! The layers of `runtime`.

use super::{Layered, Restriction};

pub(super) const CRATE: Layered = Layered {
    source: "runtime/src",
    layers: &[
        &["librdkafka", "record"],
        &["schema"],
        &["service"],
        &["client"],
        &["engine"],
        &["consumer", "producer_service"],
        &["outbox", "streams"],
        &["eventsourcing"],
        &["processor"],
        &["admin", "testing"],
        &["run", "api"],
    ],
    restrictions: &[
        Restriction { code: "unsafe_code", modules: &["librdkafka"], problem: "`unsafe` code belongs in `librdkafka`" },
        Restriction {
            code: "feature = \"streams\"",
            modules: &["processor", "admin", "testing", "run", "api"],
            problem: "only the layers from `processor` upwards may depend on the feature `streams`",
        },
    ],
};
