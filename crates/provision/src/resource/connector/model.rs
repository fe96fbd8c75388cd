//! The declared state, the observed state and the changes of connectors. Only the declared state can contain a secret.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;
use serde::{Deserialize, Serialize};
use topology::internal::ir::{ConfigText, Connector, ConnectorKind, SourceModel, Topology};

use super::sharing::Subscriptions;
use super::sink::{self, SourceTables};
use super::snapshot::model::CaptureTopics;
use super::snapshot::state::SourceState;
use crate::model::config::Override;
use crate::model::reply::Reply;
use crate::resource::Applied;
use crate::resource::ownership::Claim;

/// A connector as the manifest declares it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct DesiredConnector {
    /// Whether it is a source or a sink.
    pub kind: ConnectorKind,
    /// Its complete configuration, with its variables not substituted.
    pub config: BTreeMap<String, ConfigText>,
    /// The topics of a source with `tables`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) capture: Option<CaptureTopics>,
    /// The topics of any source. They only add a risk, so they are not part of the digest.
    #[serde(skip)]
    pub(super) writes: Vec<String>,
    /// The captured tables that a sink reads.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) source_tables: SourceTables,
    /// The `table` of a sink. It only adds a risk.
    #[serde(skip)]
    pub(super) target_table: Option<String>,
    /// The keys that its class need not declare.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unchecked_keys: Vec<String>,
    /// Its declared topics, if only a worker can tell whether it uses others. They are not part of the digest.
    #[serde(skip)]
    pub(super) topics: Option<BTreeSet<String>>,
}

/// How a plan treats connectors. The default suits a plan that someone reviews.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConnectorRules {
    /// Whether removed connectors are deleted even if nothing else is. Their offsets stay.
    pub deletes_removed: bool,
    /// If set, a step that may lose the offsets of any other connector is a problem instead of a risk.
    pub may_reread: Option<BTreeSet<String>>,
}

/// A connector on one Connect cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ConnectorDefinition {
    /// Whether it is a source or a sink.
    pub kind: ConnectorKind,
    /// The URL of the Connect cluster; `None` for the worker of `up`, whose port can change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// Its configuration, without `name`.
    pub config: BTreeMap<String, ConnectorValue>,
}

/// A value of a configuration, in a form that may be shown and stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ConnectorValue {
    /// The value as a manifest writes it; `None` for a possible secret that no manifest has applied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub written: Option<ConfigText>,
    /// A keyed hash of the value on the worker, unless `written` determines that value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hash: Option<String>,
}

/// The current state of a Connect cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ObservedConnect {
    /// Those connectors that exist, of the ones that the manifest declares or owns.
    pub connectors: Reply<BTreeMap<String, ObservedConnector>>,
    /// The definition that each connector should get with the current variables, or why it cannot get it.
    pub targets: BTreeMap<String, Result<ConnectorDefinition, String>>,
    /// The id of the Kafka cluster that the workers use.
    pub kafka_cluster_id: Option<String>,
    #[serde(default)]
    pub(super) subscriptions: Subscriptions,
    /// The state of each source that has `tables` or does not exist.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) sources: BTreeMap<String, SourceState>,
}

/// An existing connector.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ObservedConnector {
    /// Its definition.
    pub definition: ConnectorDefinition,
    /// What has failed and why, unless an operator has paused or stopped it.
    pub failure: Option<String>,
    /// Whether an operator has paused or stopped it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_suspended: bool,
}

/// A connector to create, update, restart or delete.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SetConnector {
    /// Its name.
    pub connector: String,
    /// Its current definition; `None` if it is created.
    pub before: Option<ConnectorDefinition>,
    /// Its new definition; `None` if it is deleted. If it equals `before`, only what has failed is restarted.
    pub after: Option<ConnectorDefinition>,
    /// The keys that its class need not declare.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unchecked_keys: Vec<String>,
    /// The captured tables that a sink reads.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) source_tables: SourceTables,
}

impl DesiredConnector {
    /// The connectors of a topology whose environment is selected.
    pub(crate) fn all(topology: &Topology) -> BTreeMap<String, Self> {
        let desired = |connector: &Connector| {
            let (config, unchecked_keys) = (topology.connector_config(connector), connector.unchecked_keys.clone());
            let topics = super::active_topics::expected(topology, connector);
            let capture = CaptureTopics::of(topology, connector);
            let writes = connector.writes().map(|topic| topology[topic.value].name.to_string()).collect();
            let source_tables = sink::source_tables(topology, connector);
            let target_table = connector.target_table().map(str::to_owned);
            let kind = connector.kind;
            let desired = Self { kind, config, capture, writes, source_tables, target_table, unchecked_keys, topics };
            (connector.name.to_string(), desired)
        };
        topology.existing_connectors().map(desired).collect_map()
    }

    /// Whether it has brokers of its own, instead of those of the workers.
    pub(super) fn is_redirected(&self) -> bool {
        self.config.keys().any(|key| key.ends_with(".override.bootstrap.servers"))
    }
}

impl ConnectorDefinition {
    /// The definition that an ownership record has.
    pub(crate) fn applied(claim: &Claim) -> Option<&Self> {
        if let Some(Applied::Connector(definition)) = &claim.applied { Some(definition) } else { None }
    }

    /// The value of a key as it is written.
    pub(super) fn setting(&self, key: &str) -> Option<&str> {
        Some(self.config.get(key)?.written.as_ref()?.written())
    }

    pub(super) fn class(&self) -> &str {
        self.setting("connector.class").unwrap_or_default()
    }

    /// The tables that a Debezium source lists by name.
    pub(super) fn tables(&self) -> Vec<String> {
        SourceModel::new(self.class(), |key| self.setting(key)).tables
    }

    /// The shortest alias of its class.
    pub(super) fn class_alias(&self) -> &str {
        let simple = self.class().rsplit(['.', '$']).next().unwrap_or_default();
        simple.strip_suffix("Connector").unwrap_or(simple)
    }

    /// The manifest that has written it, if any.
    fn manifest(&self) -> Option<&str> {
        self.setting(Connector::MANIFEST_KEY)
    }

    /// Names the same manifest as an existing connector, if nothing else differs. Its adoption then needs no restart.
    pub(super) fn keep_manifest_of(&mut self, seen: &Self) {
        let (key, mut config) = (Connector::MANIFEST_KEY, self.config.clone());
        config.remove(key);
        config.extend(seen.config.get(key).map(|value| (key.to_owned(), value.clone())));
        if config == seen.config {
            self.config = config;
        }
    }

    /// The consumer group of a sink with this name.
    pub(super) fn group(&self, name: &str) -> Option<String> {
        let group =
            || self.setting("consumer.override.group.id").map_or_else(|| format!("connect-{name}"), str::to_owned);
        (self.kind == ConnectorKind::Sink).then(group)
    }

    /// Whether the two are known to be on different Connect clusters.
    pub(super) fn is_elsewhere(&self, other: &Self) -> bool {
        self.url.as_ref().zip(other.url.as_ref()).is_some_and(|(one, other)| one != other)
    }

    /// The values that drift compares.
    pub(crate) fn settings(&self) -> BTreeMap<String, String> {
        self.config.iter().map(|(key, value)| (key.clone(), value.shown(key))).collect_map()
    }
}

impl std::fmt::Display for ConnectorValue {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // Another client has written the value, so it may contain line breaks or terminal escapes.
        let shown = |c: char| if c.is_control() { c.escape_default().collect() } else { String::from(c) };
        match &self.written {
            Some(text) => f.write_str(&text.written().chars().map(shown).collect::<String>()),
            None => f.write_str("<secret>"),
        }
    }
}

impl ObservedConnect {
    pub(crate) fn is_unasked(&self) -> bool {
        self.connectors == Reply::Unasked
    }

    /// An existing connector.
    pub(crate) fn get(&self, name: &str) -> Option<&ObservedConnector> {
        self.connectors.available()?.get(name)
    }

    /// The definition that a connector should get.
    pub(crate) fn target(&self, name: &str) -> Option<&ConnectorDefinition> {
        self.targets.get(name)?.as_ref().ok()
    }

    /// Whether an ownership record belongs to the current connector of its name. That connector must name the record's manifest,
    /// or still have the manifest and the class that it was adopted with.
    pub(crate) fn is_recorded_in(&self, name: &str, claim: &Claim) -> bool {
        let Some((seen, applied)) = self.get(name).zip(ConnectorDefinition::applied(claim)) else { return true };
        let seen = &seen.definition;
        let is_as_adopted = seen.manifest() == applied.manifest() && seen.class() == applied.class();
        !seen.is_elsewhere(applied) && (is_as_adopted || seen.manifest() == Some(claim.manifest.as_str()))
    }
}

impl ObservedConnector {
    /// Its failure, as `drift` shows it.
    pub(crate) fn drifted_status(&self) -> Option<(String, Override)> {
        let (before, after) = (Some("running".to_owned()), Some(self.failure.clone()?));
        Some(("status".to_owned(), Override { before, after, default: None }))
    }
}

impl SetConnector {
    /// Whether the connector is created.
    pub fn adds(&self) -> bool {
        self.before.is_none()
    }

    /// Whether the connector is deleted.
    pub fn destroys(&self) -> bool {
        self.after.is_none()
    }

    /// The heartbeat topic of a Debezium source that is deleted.
    pub(crate) fn abandoned_heartbeats(&self) -> Option<String> {
        let source = self.before.as_ref().filter(|_| self.destroys())?;
        Some(format!("{}.{}", source.setting("topic.heartbeat.prefix")?, source.setting("topic.prefix")?))
    }

    /// Whether its configuration stays, and only what has failed is restarted.
    pub fn restarts(&self) -> bool {
        self.before == self.after
    }
}
