//! The short forms of connectors: a source that lists `tables`, and a sink that mirrors its topic in a `table`.
//!
//! Both expand into [`Connector::config`], below the written entries, so no other code needs to know about them.
//!
//! * [`config`]: the configuration of a source; [`login`]: that of its own Kafka clients.
//! * [`mirror`]: the configuration of a JDBC sink; [`connect_schema`]: its schemas.

mod config;
mod login;
mod mirror;
mod connect_schema;

use indexmap::IndexMap;

use super::{ConfigEntry, ConfigText, Connector, ConnectorId, DatabaseKind, TopicId, Topology};
use crate::source::{Location, Spanned};

pub(crate) use mirror::Mirror;

const JSON_CONVERTER: &str = "org.apache.kafka.connect.json.JsonConverter";

/// The tables of a source, and the topics that Debezium needs besides theirs.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Capture {
    /// The kind of database.
    pub database: DatabaseKind,
    /// The tables; not empty.
    pub tables: Vec<CapturedTable>,
    /// The topic of its heartbeats.
    pub heartbeats: TopicId,
    /// The topic in which snapshots are requested.
    pub signals: TopicId,
    /// The topic in which it reports the progress of snapshots.
    pub notifications: TopicId,
    /// The schema history of MySQL or MariaDB.
    pub history: Option<TopicId>,
    /// Its `topic.prefix`.
    pub(crate) prefix: String,
}

/// An entry of `tables`.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct CapturedTable {
    /// `SCHEMA.TABLE`, as written.
    pub name: Spanned<String>,
    /// The topic of its rows.
    pub topic: TopicId,
    /// The JSON Schema of its primary key, relative to the manifest. The file need not exist.
    pub key_file: String,
    /// The JSON Schema of its rows, relative to the manifest. The file need not exist.
    pub value_file: String,
}

impl Capture {
    pub(crate) const PREFIX_KEY: &str = "topic.prefix";
    pub(crate) const HEARTBEATS_KEY: &str = "topic.heartbeat.prefix";
    pub(crate) const SIGNALS_KEY: &str = "signal.kafka.topic";
    pub(crate) const NOTIFICATIONS_KEY: &str = "notification.sink.topic.name";
    pub(crate) const HISTORY_KEY: &str = "schema.history.internal.kafka.topic";

    /// The topics that have no rows.
    pub(crate) fn helpers(&self) -> impl Iterator<Item = TopicId> {
        [self.heartbeats, self.signals, self.notifications].into_iter().chain(self.history)
    }
}

impl CapturedTable {
    /// Its schema, which MySQL and MariaDB call a database.
    pub fn schema(&self) -> &str {
        self.name.value.split_once('.').unwrap_or_default().0
    }

    /// Its name within the schema.
    pub fn table(&self) -> &str {
        self.name.value.split_once('.').unwrap_or_default().1
    }
}

impl Connector {
    /// Whether a key of its `config` is derived rather than written.
    pub(crate) fn derives(&self, key: &str) -> bool {
        self.config.get(key).is_some_and(|entry| entry.key == self.declared)
    }
}

impl Topology {
    /// The tables of the sources of all environments.
    pub(crate) fn captured_tables(&self) -> impl Iterator<Item = &CapturedTable> {
        self.connectors.iter().flat_map(|connector| &connector.capture).flat_map(|capture| &capture.tables)
    }

    /// Gives each connector the values of the selected environment, and expands them with the current names.
    pub(crate) fn configure_connectors(&mut self) {
        for index in 0..self.connectors.len().min(self.layers.connectors.len()) {
            let overrides = self.selected.map(|selected| &self.environments[selected].overrides.connectors);
            let overridden = overrides.and_then(|all| Some(&all.get(&ConnectorId(index))?.value));
            let layers: Vec<_> = [&self.layers.connectors[index]].into_iter().chain(overridden).collect();
            self.connectors[index].configure(&layers);
            let connector = &self.connectors[index];
            let mut expansion = Expansion { config: connector.config.clone(), declared: connector.declared };
            match &connector.capture {
                Some(capture) => config::expand(self, connector, capture, &mut expansion),
                None => mirror::expand(self, connector, &mut expansion),
            }
            let Connector { config, unchecked_keys, .. } = &mut self.connectors[index];
            // Debezium reads many keys without declaring them.
            for key in expansion.config.keys().filter(|key| !config.contains_key(*key)) {
                if !unchecked_keys.contains(key) {
                    unchecked_keys.push(key.clone());
                }
            }
            *config = expansion.config;
        }
    }
}

/// The written configuration of a connector, to which derived entries are added.
struct Expansion {
    config: IndexMap<String, ConfigEntry>,
    declared: Location,
}

impl Expansion {
    fn get(&self, key: &str) -> Option<&str> {
        self.config.get(key).map(|entry| entry.value.value.written())
    }

    /// The items of a list.
    fn items(&self, key: &str) -> Vec<String> {
        let items = self.get(key).unwrap_or_default().split(',').map(str::trim);
        items.filter(|item| !item.is_empty()).map(str::to_owned).collect()
    }

    /// Sets a key, also if it is written.
    fn replace(&mut self, key: &str, value: &str) {
        let places = self.config.get(key).map(|entry| (entry.key, entry.value.location));
        let (of_key, of_value) = places.unwrap_or((self.declared, self.declared));
        let entry = ConfigEntry { key: of_key, value: Spanned::new(ConfigText::new(value), of_value) };
        self.config.insert(key.to_owned(), entry);
    }

    /// Sets a key, unless it has a value.
    fn add(&mut self, key: &str, value: &str) {
        if !self.config.contains_key(key) {
            self.replace(key, value);
        }
    }

    fn add_all(&mut self, prefix: &str, entries: &[(&str, &str)]) {
        for (key, value) in entries {
            self.add(&format!("{prefix}{key}"), value);
        }
    }

    /// Makes an item the first of a list, unless the list has it.
    fn prepend(&mut self, key: &str, item: &str) {
        let mut items = self.items(key);
        if items.iter().all(|known| known != item) {
            items.insert(0, item.to_owned());
            self.replace(key, &items.join(","));
        }
    }
}

/// Whether a class, or its alias, is Kafka's `JsonConverter`.
fn is_json_converter(class: &str) -> bool {
    [JSON_CONVERTER, "JsonConverter", "Json"].contains(&class.trim())
}
