//! The topic, broker, group and client-metrics configs of Kafka 4.3, with their types, defaults and ranges.
//!
//! - [`definition`]: the definition of each config, loaded once from a table
//! - [`check`]: validates one value, with Kafka's error messages
//! - [`settings`]: the static settings of a cluster; [`secret`] keeps their passwords out of `Debug` output
//! - [`embedded`]: this cluster's equivalent of `server.properties`
//! - [`effective`]: resolves a broker config: dynamic overrides static, which overrides the default
//! - [`topic`]: the typed, effective configs of a topic; [`subject_strategy`] is the type of two of them
//! - [`sources`]: every source that sets a config, in order of precedence
//! - [`entries`]: configs as `DescribeConfigs` returns them
//! - [`documentation`]: the documentation string of each config
//! - [`validate`]: validates the configs of one resource together

pub(crate) mod definition;
pub(crate) mod check;
pub(crate) mod settings;
pub(crate) mod secret;
pub(crate) mod embedded;
pub(crate) mod effective;
pub(crate) mod topic;
pub(crate) mod subject_strategy;
pub(crate) mod sources;
pub(crate) mod entries;
pub(crate) mod documentation;
pub(crate) mod validate;

pub(crate) use effective::ClusterConfig;
pub(crate) use settings::Settings;
pub(crate) use topic::TopicConfig;

#[cfg(test)]
mod tests;
