//! Finds the topics that the configuration of a connector names, or implies by its defaults.

use super::{
    DatabaseKind, Settings, SourceModel, SourceRecords, SourceTopic, SourceTopicRole as Role, entries, is_name,
};

/// The packages of the Debezium connectors that name a topic `PREFIX.ENTRY` for each entry of their include list.
const NAMED_BY_ENTRY: [&str; 6] = ["postgresql", "mysql", "mariadb", "oracle", "db2", "mongodb"];

/// The packages of those that have a schema history, and write schema changes by default.
const WITH_HISTORY: [&str; 5] = ["mysql", "mariadb", "oracle", "db2", "sqlserver"];

impl SourceModel {
    pub(super) fn add_topics(&mut self, class: &str, setting: Settings<'_, '_>) {
        let package = class.strip_prefix("io.debezium.connector.").and_then(|rest| rest.split('.').next());
        if let Some(package) = package.or(self.database.map(DatabaseKind::keyword)) {
            let is_standard = setting("topic.naming.strategy").or_else(|| setting("topic.delimiter")).is_none();
            let prefix = setting("topic.prefix").filter(|_| is_standard);
            self.add_tables(package, prefix, setting);
            self.add_helpers(package, prefix, setting);
        } else {
            // Any class may write further topics.
            self.is_complete = false;
            self.add_named(Role::Records, "topic", setting);
            self.add_named(Role::Records, "kafka.topic", setting);
            self.add_named(Role::Reports, "reporter.result.topic.name", setting);
            self.add_named(Role::Reports, "reporter.error.topic.name", setting);
        }
        self.add_named(Role::Offsets, "offsets.storage.topic", setting);
    }

    fn add_tables(&mut self, package: &str, prefix: Option<&str>, setting: Settings<'_, '_>) {
        let key = if package == "mongodb" { "collection.include.list" } else { "table.include.list" };
        let list = setting(key).filter(|_| NAMED_BY_ENTRY.contains(&package));
        // Whether the signal table gets a topic depends on the version of Debezium.
        self.is_complete &= list.is_some() && setting("signal.data.collection").is_none();
        for entry in entries(list) {
            // An entry is a regular expression, which is usually written as a plain name.
            let table = entry.replace("\\.", ".");
            if let Some(topic) = self.add(Role::Table, key, prefix.map(|prefix| format!("{prefix}.{table}"))) {
                topic.table = Some(table.clone());
            }
            self.tables.extend(is_name(&table).then_some(table));
        }
    }

    fn add_helpers(&mut self, package: &str, prefix: Option<&str>, setting: Settings<'_, '_>) {
        let is_true = |value: &str| value.eq_ignore_ascii_case("true");
        let has_channel = |key: &str, channel: &str| entries(setting(key)).any(|entry| entry == channel);
        let switches = [
            "heartbeat.interval.ms",
            "include.schema.changes",
            "provide.transaction.metadata",
            "signal.enabled.channels",
            "notification.enabled.channels",
        ];
        self.is_complete &= switches.into_iter().filter_map(setting).all(|value| !value.contains("${"));
        let [heartbeats, schema_changes, transactions, signals, notifications] = switches;
        if setting(heartbeats).is_some_and(|interval| interval.parse::<u64>().is_ok_and(|interval| interval > 0)) {
            let start = setting("topic.heartbeat.prefix").unwrap_or("__debezium-heartbeat");
            let named = setting("topic.heartbeat.name").map(str::to_owned);
            self.add(Role::Heartbeat, heartbeats, named.or_else(|| Some(format!("{start}.{}", prefix?))));
        }
        if WITH_HISTORY.contains(&package) {
            if setting(schema_changes).is_none_or(is_true) {
                self.add(Role::SchemaChanges, schema_changes, prefix.map(str::to_owned));
            }
            if setting("schema.history.internal").is_none_or(|class| class.ends_with(".KafkaSchemaHistory")) {
                self.add_named(Role::History, "schema.history.internal.kafka.topic", setting);
            }
        }
        if setting(transactions).is_some_and(is_true) {
            let end = setting("topic.transaction").unwrap_or("transaction");
            self.add(Role::Transactions, transactions, prefix.map(|prefix| format!("{prefix}.{end}")));
        }
        if has_channel(signals, "kafka") {
            let key = "signal.kafka.topic";
            let by_default = || Some(format!("{}-signal", setting("topic.prefix")?));
            self.add(Role::Signals, key, setting(key).map(str::to_owned).or_else(by_default));
        }
        if has_channel(notifications, "sink") {
            self.add_named(Role::Notifications, "notification.sink.topic.name", setting);
        }
    }

    /// Adds the topic that a key names, if the key is set.
    fn add_named(&mut self, role: Role, key: &'static str, setting: Settings<'_, '_>) {
        if let Some(name) = setting(key) {
            self.add(role, key, Some(name.to_owned()));
        }
    }

    /// Adds a topic by its name before the transformations, unless they drop its records or its name is uncertain.
    fn add(&mut self, role: Role, setting: &'static str, name: Option<String>) -> Option<&mut SourceTopic> {
        let name = name.filter(|name| is_name(name));
        let (name, records) = if role.has_own_client() {
            (name, SourceRecords::default())
        } else {
            self.transforms.follow(name, role)?
        };
        self.is_complete &= name.is_some();
        self.topics.push(SourceTopic { name: name?, role, setting, table: None, records });
        self.topics.last_mut()
    }
}
