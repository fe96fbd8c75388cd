//! Resolves the effective value of a broker config: dynamic overrides static, which overrides Kafka's default.

use std::collections::BTreeMap;

use super::definition::{Scope, definitions};
use crate::machine::Machine;
use crate::metadata::ConfigResource;

/// Returns the effective cluster-wide value of a broker config, or an empty string if it has none.
pub(crate) fn broker_str<'a>(machine: &'a Machine, name: &str) -> &'a str {
    set(machine, name)
        .or_else(|| definitions(Scope::Broker).get(name).and_then(|definition| definition.default))
        .unwrap_or_default()
}

/// Like [`broker_str`](Self::broker_str), for a numeric config. Returns 0 if the config has no value.
pub(crate) fn broker_i64(machine: &Machine, name: &str) -> i64 {
    broker_str(machine, name).trim().parse().unwrap_or(0)
}

/// Like [`broker_str`](Self::broker_str), for a boolean config.
pub(crate) fn broker_bool(machine: &Machine, name: &str) -> bool {
    broker_str(machine, name).trim().eq_ignore_ascii_case("true")
}

/// Returns the value of a broker config only if it is set explicitly.
pub(crate) fn set<'a>(machine: &'a Machine, name: &str) -> Option<&'a str> {
    places(machine).into_iter().flatten().find_map(|place| place.get(name)).map(String::as_str)
}

/// Returns the dynamic cluster-wide and the static broker configs, in order of precedence.
pub(super) fn places(machine: &Machine) -> [Option<&BTreeMap<String, String>>; 2] {
    let cluster_wide = ConfigResource { kind: ConfigResource::BROKER, name: String::new() };
    [machine.metadata.configs.get(&cluster_wide), Some(&machine.settings.configs)]
}
