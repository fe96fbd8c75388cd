//! Resolves the effective value of a broker config: dynamic overrides static, which overrides Kafka's default.

use std::collections::BTreeMap;

use super::Settings;
use super::definition::{Scope, definitions};
use crate::storage::metadata::{ConfigResource, Metadata};

/// A read-only view of everything that determines a config's value: the dynamic and the static configs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ClusterConfig<'a> {
    pub(crate) metadata: &'a Metadata,
    pub(crate) settings: &'a Settings,
}

impl<'a> ClusterConfig<'a> {
    /// Returns the effective cluster-wide value of a broker config, or an empty string if it has none.
    pub(crate) fn broker_str(self, name: &str) -> &'a str {
        let explicit = self.overrides().into_iter().flatten().find_map(|configs| configs.get(name));
        explicit.map(String::as_str).or_else(|| definitions(Scope::Broker).get(name)?.default).unwrap_or_default()
    }

    /// Like [`broker_str`](Self::broker_str), for a numeric config. Returns 0 if the config has no value.
    pub(crate) fn broker_i64(self, name: &str) -> i64 {
        self.broker_str(name).trim().parse().unwrap_or(0)
    }

    /// Like [`broker_str`](Self::broker_str), for a boolean config.
    pub(crate) fn broker_bool(self, name: &str) -> bool {
        self.broker_str(name).trim().eq_ignore_ascii_case("true")
    }

    /// Returns the dynamic cluster-wide and the static broker configs, in order of precedence.
    pub(super) fn overrides(self) -> [Option<&'a BTreeMap<String, String>>; 2] {
        let cluster_wide = ConfigResource { kind: ConfigResource::BROKER, name: String::new() };
        [self.metadata.configs.get(&cluster_wide), Some(&self.settings.configs)]
    }
}
