//! The settings of a Debezium source, and the columns that they select.

use std::collections::BTreeMap;
use std::fmt;

use regex_lite::Regex;

use crate::session::Error;
use crate::table::{Column, Table};

/// The kind of database that a connector's class reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Dialect {
    /// PostgreSQL 12 or later.
    PostgreSql,
    /// MySQL.
    MySql,
    /// MariaDB.
    MariaDb,
}

/// A connector that captures tables.
pub struct Source {
    pub(crate) dialect: Dialect,
    /// Each as `SCHEMA.TABLE`.
    pub(crate) tables: Vec<String>,
    settings: BTreeMap<String, String>,
    included: Vec<Regex>,
    excluded: Vec<Regex>,
    key_columns: Vec<Regex>,
    /// The `tinyint` columns that a converter turns into Booleans, each with whether they must have the length 1.
    booleans: Vec<(Regex, bool)>,
}

impl Source {
    /// The keys of which only the presence matters, so their values need not be resolved.
    pub const SESSION_KEYS: [&str; 3] = ["database.initial.statements", "database.options", "driver.options"];

    /// Whether a key of the configuration is needed. The others may have secrets that only a worker can resolve.
    pub fn needs(key: &str) -> bool {
        const PREFIXES: [&str; 4] = ["column.", "message.key.", "slot.", "publication."];
        crate::session::LOGIN_KEYS.contains(&key)
            || PREFIXES.iter().any(|prefix| key.starts_with(prefix))
            || key.rsplit('.').next() == Some("mode")
    }

    /// Whether the connector's sessions can have another role or other settings than those of the CLI.
    pub(crate) fn alters_sessions(&self) -> bool {
        Self::SESSION_KEYS.iter().any(|key| self.setting(key).is_some())
    }

    /// A source with its resolved configuration.
    pub fn new(dialect: Dialect, tables: Vec<String>, settings: BTreeMap<String, String>) -> Result<Self, Error> {
        let setting = |key: &str| settings.get(key).map_or("", |value| value.trim());
        let list = |key: &str| patterns(key, setting(key));
        let mut key_columns = Vec::new();
        for (table, columns) in setting("message.key.columns").split(';').filter_map(|entry| entry.split_once(':')) {
            for column in columns.split(',') {
                key_columns.extend(patterns("message.key.columns", &format!("{table}.{}", column.trim()))?);
            }
        }
        let mut booleans = Vec::new();
        for alias in setting("converters").split(',').map(str::trim) {
            if setting(&format!("{alias}.type")).ends_with(".TinyIntOneToBooleanConverter") {
                let key = format!("{alias}.selector");
                let selectors = patterns(&key, if setting(&key).is_empty() { ".*" } else { setting(&key) })?;
                let checks_length = setting(&format!("{alias}.length.checker")) != "false";
                booleans.extend(selectors.into_iter().map(|selector| (selector, checks_length)));
            }
        }
        let included = list("column.include.list")?;
        let excluded = list("column.exclude.list")?;
        Ok(Self { dialect, tables, settings, included, excluded, key_columns, booleans })
    }

    pub(crate) fn setting(&self, key: &str) -> Option<&str> {
        self.settings.get(key).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    /// A setting that is one of several words, in lower case.
    pub(crate) fn mode(&self, key: &str, default: &str) -> String {
        self.setting(key).unwrap_or(default).to_ascii_lowercase()
    }

    /// The columns that the column lists select for the value of a record.
    pub(crate) fn value_columns<'t>(&self, table: &'t Table) -> Vec<&'t Column> {
        let is_selected = |column: &&Column| {
            let is_in = |list: &[Regex]| list.iter().any(|pattern| pattern.is_match(&table.path(column)));
            if self.included.is_empty() { !is_in(&self.excluded) } else { is_in(&self.included) }
        };
        table.columns.iter().filter(is_selected).collect()
    }

    /// The columns of the key of a record, in its order.
    pub(crate) fn key_columns<'t>(&self, table: &'t Table) -> Vec<&'t Column> {
        let mut columns = Vec::new();
        for pattern in &self.key_columns {
            columns.extend(table.columns.iter().filter(|column| pattern.is_match(&table.path(column))));
        }
        if columns.is_empty() {
            columns.extend(table.columns.iter().filter(|column| column.key_position.is_some()));
            columns.sort_by_key(|column| column.key_position);
        }
        columns
    }

    /// Whether a converter writes a `tinyint` column as a Boolean.
    pub(crate) fn is_boolean(&self, table: &Table, column: &Column) -> bool {
        self.booleans.iter().any(|(selector, checks_length)| {
            (!checks_length || column.declared.starts_with("tinyint(1)")) && selector.is_match(&table.path(column))
        })
    }
}

/// Omits the settings, which have a password.
impl fmt::Debug for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Source").field("tables", &self.tables).finish_non_exhaustive()
    }
}

/// Debezium's lists match whole names and ignore case, and `\,` is a comma within a pattern.
fn patterns(key: &str, list: &str) -> Result<Vec<Regex>, Error> {
    let list = list.replace(r"\,", "\0");
    let parse = |pattern: &str| Regex::new(&format!("(?i)^(?:{})$", pattern.replace('\0', ",")));
    let parsed: Result<_, _> = list.split(',').map(str::trim).filter(|it| !it.is_empty()).map(parse).collect();
    parsed.map_err(|_| Error::Setting(key.to_owned()))
}
