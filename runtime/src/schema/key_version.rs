//! Determines the registered version whose id the keys of a topic are written with.
//!
//! Generated code has the `key_version` of the manifest. One build runs in all environments, so a variable of the
//! process overrides it, like the prefix.

use std::num::NonZeroU32;
use std::sync::LazyLock;

use super::prefix;

/// The variable with the overrides, such as `guests=2,rooms=1`.
pub(crate) const VARIABLE: &str = "TOPOLOGY_KEY_VERSIONS";
/// Its value in this process. `Settings` validates it.
pub(crate) static OVERRIDES: LazyLock<String> = LazyLock::new(|| std::env::var(VARIABLE).unwrap_or_default());

/// A version of a subject on the cluster.
#[derive(Clone, Debug)]
pub(crate) struct KeyVersion {
    pub(crate) subject: String,
    pub(crate) version: u32,
}

impl KeyVersion {
    /// The version in this environment, for a topic, its key subject and its `key_version` as they are declared.
    pub(crate) fn of(topic: &str, subject: &str, declared: Option<u32>) -> Option<Self> {
        let overridden = parse(&OVERRIDES).into_iter().flatten().rfind(|(name, _)| *name == topic);
        let version = overridden.map(|(_, version)| version).or(declared)?;
        Some(Self { subject: prefix::insert(prefix::of_topic(topic), subject), version })
    }
}

/// The topics and versions in a value of [`VARIABLE`]; `None` if it is malformed.
pub(crate) fn parse(text: &str) -> Option<Vec<(&str, u32)>> {
    let pairs = text.split_terminator(',').map(|pair| {
        let (topic, version) = pair.trim().split_once('=')?;
        Some((topic, version.parse::<NonZeroU32>().ok()?.get()))
    });
    pairs.collect()
}
