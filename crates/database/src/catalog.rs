//! What one source sees of its database.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::json;
use sha2::{Digest as _, Sha256};

use crate::encoding::Encoding;
use crate::finding::Finding;
use crate::session::hex;
use crate::source::Source;
use crate::table::{Column, Table};
use crate::{mysql, postgres};

/// Stands for the files of a table in a fingerprint, if the server does not show them.
pub(crate) const UNKNOWN_STORAGE: &str = "?";

/// The length of the hash of an enum value in a fingerprint.
const LABEL_DIGITS: usize = 8;

/// The tables of a source, and the state of their replication.
#[derive(Debug)]
pub struct Catalog {
    pub(crate) source: Source,
    pub(crate) database: Arc<Database>,
}

/// The state of a source's replication slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SlotState {
    /// The server has no slots.
    NotUsed,
    /// It was never created, or was dropped.
    Missing,
    /// The server has deleted changes that were not read.
    Invalidated,
    /// No client reads it.
    Inactive,
    /// A client reads it.
    Active,
}

/// What one session has read, for all sources that share its login.
#[derive(Debug)]
pub(crate) struct Database {
    pub(crate) tables: BTreeMap<String, Table>,
    pub(crate) server: Server,
}

#[derive(Debug)]
pub(crate) enum Server {
    Postgres(postgres::Replication),
    MySql(mysql::Settings),
}

impl Catalog {
    /// A hash of a table's definition, followed by its files and a hash of each enum value; `None` if there is no such table.
    ///
    /// It is stored, so a change of its input causes a snapshot of every table.
    pub fn fingerprint(&self, table: &str) -> Option<String> {
        let table = self.database.tables.get(table)?;
        let membership = match &self.database.server {
            Server::Postgres(replication) => replication.membership(&self.source, &table.name).map(|it| it.text("id")),
            Server::MySql(_) => None,
        };
        let column = |it: &Column| json!([it.name, it.position, it.base, it.scale]);
        let columns = [self.source.key_columns(table), self.source.value_columns(table)];
        let mut words = vec![table.storage.clone()];
        for it in columns.iter().flatten() {
            let word = |label: &str| hex(&Sha256::digest(format!("{} {label}", it.name))[..LABEL_DIGITS / 2]);
            words.extend(it.labels.split_terminator(',').map(word));
        }
        let columns = columns.map(|columns| columns.into_iter().map(column).collect::<Vec<_>>());
        let hash = hex(&Sha256::digest(json!([membership, columns]).to_string())[..8]);
        Some(format!("{hash} {}", words.join(" ")))
    }

    /// Whether the rows of a table can have changed without events between two fingerprints.
    ///
    /// A new partition or enum value is no change. Files are compared only if both fingerprints have them.
    pub fn has_changed(earlier: &str, later: &str) -> bool {
        let words: BTreeSet<&str> = later.split(' ').collect();
        let is_file = |word: &str| word.len() != LABEL_DIGITS && word.bytes().all(|byte| byte.is_ascii_digit());
        let is_compared = |word: &&str| !(is_placeholder(word) || (words.contains(UNKNOWN_STORAGE) && is_file(word)));
        let mut earlier = earlier.split(' ');
        let hash = earlier.next();
        !hash.into_iter().chain(earlier.filter(is_compared)).all(|word| words.contains(word))
    }

    /// Whether a fingerprint has the files of its table, without which a truncation is not detected.
    pub fn has_storage(fingerprint: &str) -> bool {
        !fingerprint.split(' ').any(is_placeholder)
    }

    /// The finding for which a snapshot of a table must not start, if there is one.
    pub fn snapshot_obstacle(&self, table: &str) -> Option<Finding> {
        let Some(table) = self.database.tables.get(table) else { return self.keyed_table(table).err() };
        match &self.database.server {
            Server::Postgres(replication) => postgres::unreadable(&self.source, table, replication),
            Server::MySql(settings) => {
                mysql::unreadable(&self.source, table, settings).or_else(|| mysql::table_lock(&self.source, table))
            }
        }
    }

    /// The finding about rows of a table that the connector's queries may not return, if there is one.
    pub fn hidden_rows(&self, table: &str) -> Option<Finding> {
        let Some(table) = self.database.tables.get(table) else { return self.keyed_table(table).err() };
        let Server::Postgres(replication) = &self.database.server else { return None };
        postgres::row_security(&self.source, table, replication)
    }

    /// The state of the replication slot.
    pub fn slot(&self) -> SlotState {
        match &self.database.server {
            Server::Postgres(replication) => replication.slot_state(&self.source),
            Server::MySql(_) => SlotState::NotUsed,
        }
    }

    /// Whether the publication has a table, or the server needs no publication.
    pub fn is_published(&self, table: &str) -> bool {
        match &self.database.server {
            Server::Postgres(replication) => replication.membership(&self.source, table).is_some(),
            Server::MySql(_) => true,
        }
    }

    /// Those tables of the source that exist.
    pub(crate) fn tables(&self) -> impl Iterator<Item = &Table> {
        self.source.tables.iter().filter_map(|name| self.database.tables.get(name))
    }

    /// The encoding of a column or of its elements; `None` if Debezium drops or damages its values.
    pub(crate) fn encoding(&self, table: &Table, column: &Column) -> Option<Encoding> {
        match &self.database.server {
            Server::Postgres(_) => postgres::encoding(&self.source, column),
            Server::MySql(_) => mysql::encoding(&self.source, table, column),
        }
    }
}

/// Whether a word of a fingerprint stands for unknown files. Release 0.3.0 stored the table's creation time, if any.
fn is_placeholder(word: &str) -> bool {
    word.is_empty() || word == UNKNOWN_STORAGE || word.contains(['-', ':'])
}

#[cfg(test)]
mod tests {
    use super::Catalog;

    #[test]
    fn files_are_compared_only_if_both_fingerprints_have_them() {
        for (earlier, later, has_changed) in [
            ("a 2026-10-01 12:00:00 12345678", "a ? 12345678", false),
            ("a 2026-10-01 12:00:00", "a 1070", false),
            ("a 2026-10-01 12:00:00", "b ?", true),
            ("a ?", "a 1070", false),
            ("a 1070 1071", "a ?", false),
            ("a 1070 12345678", "a ? 87654321", true),
            ("1234567890123456 1070", "b ?", true),
            ("a 1070", "a 1071", true),
        ] {
            assert_eq!(Catalog::has_changed(earlier, later), has_changed, "{earlier} -> {later}");
        }
    }
}
