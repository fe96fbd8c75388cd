//! Lists every source that sets a config, in order of precedence, for the synonyms of `DescribeConfigs`.

use kafka_protocol::protocol::StrBytes;

use super::definition::{Definition, Scope, Synonym, definitions};
use super::{ClusterConfig, embedded};
use crate::storage::metadata::ConfigResource;

/// The source of a config value. The discriminants are the source ids of `DescribeConfigs`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    Topic = 1,
    DynamicBroker = 2,
    DynamicDefaultBroker = 3,
    StaticBroker = 4,
    Default = 5,
    BrokerLogger = 6,
    ClientMetrics = 7,
    Group = 8,
}

/// The value of a config in one source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SourceValue {
    pub(crate) name: StrBytes,
    pub(crate) value: StrBytes,
    pub(crate) source: Source,
}

/// Returns the values of a broker config and its synonyms from every source, in order of precedence.
pub(crate) fn of_broker(config: ClusterConfig<'_>, broker: i32, name: &str) -> Vec<SourceValue> {
    let names = with_synonyms(name);
    let mut sourced = Vec::new();
    let mut add = |name: &str, value: Option<String>, source| {
        if let Some(value) = value {
            let (name, value) = (StrBytes::from_string(name.to_owned()), StrBytes::from_string(value));
            sourced.push(SourceValue { name, value, source });
        }
    };
    for (resource, source) in
        [(broker.to_string(), Source::DynamicBroker), (String::new(), Source::DynamicDefaultBroker)]
    {
        let resource = ConfigResource { kind: ConfigResource::BROKER, name: resource };
        let Some(set) = config.metadata.configs.get(&resource) else { continue };
        for name in &names {
            add(name, set.get(*name).cloned(), source);
        }
    }
    for name in &names {
        let set = config.settings.configs.get(*name).cloned();
        add(name, set.or_else(|| embedded::of_broker(config, broker, name)), Source::StaticBroker);
    }
    for name in &names {
        let default = definitions(Scope::Broker).get(name).and_then(|definition| definition.default);
        add(name, default.map(str::to_owned), Source::Default);
    }
    sourced
}

/// Like [`of_broker`], but as `DescribeConfigs` reports it: the list starts at the first source that sets the config
/// under its own name.
pub(crate) fn described_of_broker(config: ClusterConfig<'_>, broker: i32, name: &str) -> Vec<SourceValue> {
    of_broker(config, broker, name).into_iter().skip_while(|sourced| *sourced.name != *name).collect()
}

/// Returns the config together with its synonyms in other units, the finest unit first.
fn with_synonyms(name: &str) -> Vec<&str> {
    const ROLL: [&str; 2] = ["log.roll.ms", "log.roll.hours"];
    const JITTER: [&str; 2] = ["log.roll.jitter.ms", "log.roll.jitter.hours"];
    const RETENTION: [&str; 3] = ["log.retention.ms", "log.retention.minutes", "log.retention.hours"];
    match name {
        name if ROLL.contains(&name) => ROLL.to_vec(),
        name if JITTER.contains(&name) => JITTER.to_vec(),
        name if RETENTION.contains(&name) => RETENTION.to_vec(),
        "log.flush.interval.ms" => vec![name, "log.flush.scheduler.interval.ms"],
        _ => match listener_config(name) {
            Some(base) => vec![name, base],
            None => vec![name],
        },
    }
}

/// Returns `<config>` for a name of the form `listener.name.<listener>.<config>`.
pub(crate) fn listener_config(name: &str) -> Option<&str> {
    name.strip_prefix("listener.name.")?.split_once('.').map(|(_, config)| config)
}

/// Returns the value that a topic or group config inherits from the broker, and the sources that set it.
pub(crate) fn inherited(
    config: ClusterConfig<'_>,
    broker: i32,
    definition: &Definition,
) -> (Option<StrBytes>, Vec<SourceValue>) {
    let sourced = definition.synonyms.first().map_or_default(|synonym| of_broker(config, broker, synonym.name));
    let factor = |sourced: &SourceValue| {
        let is = |synonym: &&Synonym| *sourced.name == *synonym.name;
        definition.synonyms.iter().find(is).map_or(1, |synonym| synonym.factor)
    };
    let value = match sourced.first() {
        Some(first) if factor(first) == 1 => Some(first.value.clone()),
        Some(first) => {
            let value = first.value.trim().parse::<i64>().unwrap_or(0).saturating_mul(factor(first));
            Some(StrBytes::from_string(value.to_string()))
        }
        None => definition.default.map(StrBytes::from_static_str),
    };
    let normal = value.map(|value| definition.normalize(&value).map_or(value, StrBytes::from_string));
    let first = definition.synonyms.first().map_or("", |synonym| synonym.name);
    (normal, sourced.into_iter().skip_while(|sourced| *sourced.name != *first).collect())
}
