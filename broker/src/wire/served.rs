//! The APIs and versions that the broker supports.

use crate::{admin, control, data, group, quota, security, share, transaction};

/// An API key with its minimum and maximum supported version.
pub(crate) type Api = (i16, i16, i16);

/// Returns every supported API, sorted by key.
pub(crate) fn served() -> Vec<Api> {
    let mut all: Vec<Api> = areas().into_iter().flatten().copied().collect();
    all.sort_unstable();
    all
}

/// Whether a version of an API is supported. As in Kafka, `Produce` advertises version 0 but requires at least version
/// 3 (KAFKA-18659).
pub(crate) fn is_served(key: i16, version: i16) -> bool {
    let serves = |(known, min, max): &Api| *known == key && (*min..=*max).contains(&version);
    areas().into_iter().flatten().any(serves) && !(key == 0 && version < 3)
}

fn areas() -> [&'static [Api]; 8] {
    [
        admin::SERVED,
        control::SERVED,
        data::SERVED,
        group::SERVED,
        quota::SERVED,
        security::SERVED,
        share::SERVED,
        transaction::SERVED,
    ]
}
