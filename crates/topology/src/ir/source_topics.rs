//! What the configuration of a source connector implies, for the classes that are known: its topics, its replication slot and its
//! publication.

/// The packages of the Debezium connectors that name a topic `PREFIX.ENTRY` for each entry of their include list.
const NAMED_BY_ENTRY: [&str; 6] = ["postgresql", "mysql", "mariadb", "oracle", "db2", "mongodb"];

/// The topics that a source certainly writes, each with the key that names it. `setting` returns the written value of a key.
pub(crate) fn implied_topics<'c>(
    class: &str,
    setting: impl Fn(&str) -> Option<&'c str>,
) -> Vec<(&'static str, String)> {
    if may_route(&setting) {
        return Vec::new();
    }
    let Some(package) = class.strip_prefix("io.debezium.connector.").and_then(|rest| rest.split('.').next()) else {
        let named = |key: &'static str| Some((key, setting(key)?.trim().to_owned()));
        return ["topic", "kafka.topic"].into_iter().filter_map(named).filter(|(_, name)| is_name(name)).collect();
    };
    let is_standard = setting("topic.naming.strategy").or_else(|| setting("topic.delimiter")).is_none();
    let Some(prefix) = setting("topic.prefix").filter(|prefix| is_standard && is_name(prefix)) else {
        return Vec::new();
    };
    let mut topics = Vec::new();
    for key in
        ["table.include.list", "collection.include.list"].into_iter().filter(|_| NAMED_BY_ENTRY.contains(&package))
    {
        // An entry is a regular expression, which is usually written as a plain name.
        let entries =
            setting(key).into_iter().flat_map(|list| list.split(',')).map(|entry| entry.trim().replace("\\.", "."));
        topics.extend(entries.filter(|entry| is_name(entry)).map(|entry| (key, format!("{prefix}.{entry}"))));
    }
    if setting("heartbeat.interval.ms")
        .is_some_and(|interval| interval.parse::<u64>().is_ok_and(|interval| interval > 0))
    {
        let start = setting("topic.heartbeat.prefix").unwrap_or("__debezium-heartbeat");
        topics.extend(is_name(start).then(|| ("heartbeat.interval.ms", format!("{start}.{prefix}"))));
    }
    topics
}

/// The name, the host and the port of the replication slot of a source for PostgreSQL. The name is unique on its server, not
/// in its database.
pub fn replication_slot<'c>(class: &str, setting: impl Fn(&str) -> Option<&'c str>) -> Option<[&'c str; 3]> {
    let keys = [("slot.name", "debezium"), ("database.hostname", ""), ("database.port", "5432")];
    let is_postgres = matches!(class.rsplit('.').next(), Some("PostgresConnector" | "Postgres"));
    let [slot, host, port] = keys.map(|(key, default)| setting(key).unwrap_or(default));
    let is_loopback = ["127.0.0.1", "::1", "[::1]"].contains(&host) || host.eq_ignore_ascii_case("localhost");
    is_postgres.then_some([slot, if is_loopback { "localhost" } else { host }, port])
}

/// The name, the database, the host and the port of the publication of such a source, and whether the source replaces its
/// tables by its own.
pub fn publication<'c>(class: &str, setting: impl Fn(&str) -> Option<&'c str>) -> Option<([&'c str; 4], bool)> {
    let [_, host, port] = replication_slot(class, &setting)?;
    let (name, database) = (setting("publication.name").unwrap_or("dbz_publication"), setting("database.dbname"));
    let is_filtered = setting("publication.autocreate.mode").is_some_and(|mode| mode.eq_ignore_ascii_case("filtered"));
    Some(([name, database.unwrap_or_default(), host, port], is_filtered))
}

/// Whether a transformation may change the topic of a record.
fn may_route<'c>(setting: &impl Fn(&str) -> Option<&'c str>) -> bool {
    let mut aliases = setting("transforms").into_iter().flat_map(|aliases| aliases.split(',')).map(str::trim);
    aliases.any(|alias| match setting(&format!("transforms.{alias}.type")) {
        Some("io.debezium.transforms.ExtractNewRecordState") => {
            setting(&format!("transforms.{alias}.route.by.field")).is_some()
        }
        Some(class) => !class.starts_with("org.apache.kafka.connect.transforms.") || class.ends_with("Router"),
        None => !alias.is_empty(),
    })
}

/// Whether a value is a plain name, without a placeholder or a pattern.
fn is_name(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c))
}
