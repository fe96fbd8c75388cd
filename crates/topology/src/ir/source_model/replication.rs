//! Names the replication slot and the publication of a source for PostgreSQL.

use super::DatabaseKind;

/// The name, the host and the port of the replication slot of a source for PostgreSQL. The name is unique on its server, not
/// in its database.
pub fn replication_slot<'c>(class: &str, setting: impl Fn(&str) -> Option<&'c str>) -> Option<[&'c str; 3]> {
    let keys = [("slot.name", "debezium"), ("database.hostname", ""), ("database.port", "5432")];
    let is_postgres = DatabaseKind::of_class(class) == Some(DatabaseKind::PostgreSql);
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
