//! Reads every setting of a broker or a topic, with the source of its value.

use krafka::admin::{ConfigEntry, ConfigResource, DescribeConfigsOptions};
use serde::Serialize;
use topology::internal::ir::ConfigText;

use crate::client::cluster::Cluster;
use crate::client::cluster::errors::failed;
use crate::model::error::Error;
use crate::resource::topic::model::ObservedTopic;

/// The effective value of one config of a broker or a topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct EffectiveSetting {
    /// Its name.
    pub name: String,
    /// Its value; `None` if it has none, or is sensitive.
    pub value: Option<String>,
    /// Where the value comes from.
    pub source: SettingSource,
    /// The config that supplies the value, if that has another name, such as `log.retention.hours`.
    pub inherited_from: Option<String>,
    /// Whether the value is a secret, which is never returned.
    pub is_sensitive: bool,
    /// Whether changing it needs a restart of the broker.
    pub is_read_only: bool,
}

/// Where the value of a setting comes from, in Kafka's order of precedence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum SettingSource {
    /// An override of the topic.
    Topic,
    /// A dynamic config of one broker.
    DynamicBroker,
    /// A dynamic config of all brokers.
    DynamicCluster,
    /// The broker's properties file.
    StaticBroker,
    /// Kafka's built-in default.
    Default,
    /// The cluster does not report the source.
    Unknown,
}

impl Cluster {
    /// The settings of a broker or a topic, ordered by name.
    pub(super) async fn settings(&self, resource: ConfigResource) -> Result<Vec<EffectiveSetting>, Error> {
        let fail = |error| failed("return the configuration", error);
        let options = DescribeConfigsOptions::default().include_synonyms(true);
        let mut settings = Vec::new();
        for entries in self.admin.describe_configs([resource], options).await.map_err(fail)?.into_values() {
            settings.extend(entries.map_err(fail)?.into_iter().map(setting));
        }
        settings.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(settings)
    }
}

impl ObservedTopic {
    /// The overrides and the defaults that were observed, ordered by name. The source of a default is unknown.
    pub fn settings(&self) -> Vec<EffectiveSetting> {
        let mut values: std::collections::BTreeMap<String, String> = self.defaults.clone().into();
        values.extend(self.config.clone());
        let setting = |(name, value): (String, String)| {
            let source = if self.config.contains_key(&name) { SettingSource::Topic } else { SettingSource::Unknown };
            let is_sensitive = is_secret(&name, &value);
            let value = (!is_sensitive).then_some(value);
            EffectiveSetting { name, value, source, inherited_from: None, is_sensitive, is_read_only: false }
        };
        values.into_iter().map(setting).collect()
    }
}

fn setting(entry: ConfigEntry) -> EffectiveSetting {
    let ConfigEntry { name, value, read_only, config_source, synonyms, .. } = entry;
    let is_sensitive = entry.is_sensitive || is_secret(&name, value.as_deref().unwrap_or_default());
    let source = match config_source {
        1 => SettingSource::Topic,
        2 => SettingSource::DynamicBroker,
        3 => SettingSource::DynamicCluster,
        4 => SettingSource::StaticBroker,
        5 => SettingSource::Default,
        _ => SettingSource::Unknown,
    };
    // Synonyms are in order of precedence.
    let inherited_from = synonyms.into_iter().next().map(|synonym| synonym.name).filter(|synonym| *synonym != name);
    let value = value.filter(|_| !is_sensitive);
    EffectiveSetting { name, value, source, inherited_from, is_sensitive, is_read_only: read_only }
}

/// Whether a value is withheld even if the broker does not mark it as sensitive.
fn is_secret(name: &str, value: &str) -> bool {
    ConfigText::is_likely_secret_key(name) || ConfigText::escaped(value).reveals_secret(name)
}
