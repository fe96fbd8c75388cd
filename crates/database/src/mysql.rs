//! Reads the catalog of MySQL or MariaDB, and maps its types. `requirements` has its findings.

mod requirements;

use std::collections::{BTreeMap, BTreeSet};

pub(crate) use self::requirements::{findings, table_lock, unreadable};
use crate::catalog::{Database, Server, UNKNOWN_STORAGE};
use crate::encoding::Encoding;
use crate::session::{Error, Row, Session, hex};
use crate::source::Source;
use crate::table::{Column, Table};

const VARIABLES: &str = "SHOW GLOBAL VARIABLES WHERE Variable_name REGEXP '^(log_bin|binlog_|version)'";

const TABLES: &str = "
    SELECT CONCAT(table_schema, '.', table_name) AS name,
        IF(table_schema REGEXP '^[a-z][a-z0-9_]*$' AND table_name REGEXP '^[a-z][a-z0-9_]*$',
            CONCAT(table_schema, '.', table_name),
            CONCAT('`', REPLACE(table_schema, '`', '``'), '`.`', REPLACE(table_name, '`', '``'), '`')) AS quoted
    FROM information_schema.tables WHERE table_type <> 'VIEW' AND";

const COLUMNS: &str = "
    SELECT CONCAT(table_schema, '.', table_name) AS parent, column_name AS name, ordinal_position AS ordinal,
        column_type AS declared, data_type AS base, numeric_precision AS digits,
        IF(data_type IN ('enum', 'set'), TRIM(TRAILING ')' FROM column_type), '') AS labels,
        COALESCE(numeric_scale, datetime_precision) AS scale, is_nullable = 'YES' AS nullable,
        privileges LIKE '%select%' AS readable, 1 AS replicated
    FROM information_schema.columns WHERE";

const KEYS: &str = "
    SELECT CONCAT(table_schema, '.', table_name) AS parent, column_name AS name, seq_in_index AS ordinal
    FROM information_schema.statistics WHERE index_name = 'PRIMARY' AND";

/// The settings of the server and of the user.
#[derive(Debug)]
pub(crate) struct Settings {
    variables: Row,
    /// `'USER'@'HOST'`.
    account: String,
    /// The privileges of the user and its roles, each with its scope, such as `*.*`.
    privileges: Vec<(String, String)>,
}

pub(crate) async fn read(session: &mut Session, names: &BTreeSet<String>) -> Result<Database, Error> {
    session.rows("SET SESSION lock_wait_timeout = 10").await?;
    let settings = Settings::read(session).await?;
    let wanted = condition(names);
    let mut tables = session.rows(&format!("{TABLES} {wanted}")).await?;
    tables.retain(|table| names.contains(table.text("name")));
    let columns = session.rows(&format!("{COLUMNS} {wanted} ORDER BY ordinal_position")).await?;
    let mut tables = Table::all(tables, &columns);
    for key in session.rows(&format!("{KEYS} {wanted}")).await? {
        let mut columns = tables.get_mut(key.text("parent")).into_iter().flat_map(|table| &mut table.columns);
        if let Some(column) = columns.find(|column| column.name == key.text("name")) {
            column.key_position = key.number("ordinal");
        }
    }
    for table in tables.values_mut() {
        UNKNOWN_STORAGE.clone_into(&mut table.storage);
        // `information_schema` hides the rules of foreign keys from a user who may only read.
        let definition = session.rows(&format!("SHOW CREATE TABLE {}", table.quoted)).await;
        table.attributes = definition.unwrap_or_default().pop().unwrap_or_default();
    }
    if settings.grants("PROCESS") {
        let is_sys = settings.is_mariadb() || settings.variables.text("version").starts_with("5.");
        let view = if is_sys { "innodb_sys_tables" } else { "innodb_tables" };
        let query = format!("SELECT name AS name, table_id AS id FROM information_schema.{view} ORDER BY table_id");
        set_storage(&mut tables, &session.rows(&query).await?);
    }
    Ok(Database { tables, server: Server::MySql(settings) })
}

/// Selects at least the named tables, in a form for which the server opens no others.
fn condition(names: &BTreeSet<String>) -> String {
    let literal = |name: &str| format!("_utf8 X'{}'", hex(name));
    let parts = names.iter().filter_map(|name| name.split_once('.')).chain([("", "")]);
    let (schemas, tables): (Vec<_>, Vec<_>) = parts.map(|(schema, table)| (literal(schema), literal(table))).unzip();
    format!("table_schema IN ({}) AND table_name IN ({})", schemas.join(","), tables.join(","))
}

/// Gives each table its ids in the storage engine, which change with a truncation.
fn set_storage(tables: &mut BTreeMap<String, Table>, files: &[Row]) {
    let mut ids: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for file in files {
        // A file is named `SCHEMA/TABLE#P#PARTITION`, with punctuation as `@002d`.
        let mut pieces = file.text("name").split('#').next().unwrap_or_default().split('@');
        let mut name = pieces.next().unwrap_or_default().to_owned();
        for (code, rest) in pieces.map(|piece| piece.split_at_checked(4).unwrap_or_default()) {
            name.push(u32::from_str_radix(code, 16).ok().and_then(char::from_u32).unwrap_or('@'));
            name += rest;
        }
        ids.entry(name.replacen('/', ".", 1)).or_default().push(file.text("id"));
    }
    for (name, table) in tables {
        if let Some(ids) = ids.get(name) {
            table.storage = ids.join(" ");
        }
    }
}

impl Settings {
    async fn read(session: &mut Session) -> Result<Self, Error> {
        let variable = |row: Row| (row.text("Variable_name").to_owned(), row.text("Value").to_owned());
        let variables = Row(session.rows(VARIABLES).await?.into_iter().map(variable).collect());
        let account = session.rows("SELECT CURRENT_USER() AS name").await?.pop().unwrap_or_default();
        let mut privileges = Vec::new();
        // The rest of a grant can have the hash of the password.
        for grant in session.rows("SHOW GRANTS").await?.into_iter().flat_map(|row| row.0.into_values()) {
            let Some((names, rest)) = grant.trim_start_matches("GRANT ").split_once(" ON ") else { continue };
            let scope = rest.split(" TO ").next().unwrap_or_default();
            privileges.extend(names.split(',').map(|name| (name.trim().to_owned(), scope.to_owned())));
        }
        let (user, host) = account.text("name").rsplit_once('@').unwrap_or_default();
        Ok(Self { variables, account: format!("'{}'@'{host}'", user.replace('\'', "''")), privileges })
    }

    fn is_mariadb(&self) -> bool {
        self.variables.text("version").contains("MariaDB")
    }

    /// Whether the user has a privilege. Of those that a source needs, only one can be limited to a database.
    fn grants(&self, wanted: &str) -> bool {
        let mut held = self.privileges.iter().filter(|(_, scope)| scope == "*.*" || wanted == "LOCK TABLES");
        held.any(|(name, _)| name == wanted || name == "ALL PRIVILEGES")
    }
}

pub(crate) fn encoding(source: &Source, table: &Table, column: &Column) -> Option<Encoding> {
    let Column { precision, scale, .. } = *column;
    Some(match (column.base.as_str(), column.declared.contains(" unsigned")) {
        ("tinyint", _) if source.is_boolean(table, column) => Encoding::Boolean,
        ("bit", _) if precision == Some(1) => Encoding::Boolean,
        ("bit", _) => Encoding::Bits,
        ("tinyint", _) | ("smallint", false) => Encoding::Integer("int16"),
        ("smallint" | "mediumint" | "year", _) | ("int", false) => Encoding::Integer("int32"),
        ("int", true) | ("bigint", false) => Encoding::Integer("int64"),
        ("bigint", true) => Encoding::Unsigned64,
        ("float", _) if scale.is_none() => Encoding::Float("float32"),
        ("float" | "double", _) => Encoding::Float("float64"),
        ("decimal", _) => Encoding::Decimal { precision, scale },
        ("char" | "varchar" | "tinytext" | "text" | "mediumtext" | "longtext" | "inet4" | "inet6", _) => Encoding::Text,
        ("enum", _) => Encoding::Named("data.Enum"),
        ("set", _) => Encoding::Named("data.EnumSet"),
        ("json", _) => Encoding::Named("data.Json"),
        ("uuid", _) => Encoding::Uuid,
        ("binary" | "varbinary" | "tinyblob" | "blob" | "mediumblob" | "longblob", _) => Encoding::Binary,
        ("date", _) => Encoding::Date,
        ("time", _) => Encoding::Time(scale.unwrap_or(0)),
        ("datetime", _) => Encoding::LocalTimestamp(scale.unwrap_or(0)),
        ("timestamp", _) => Encoding::Timestamp,
        ("vector", _) => Encoding::Vector,
        (name, _) if ["geom", "point", "linestring", "polygon"].iter().any(|it| name.contains(it)) => Encoding::Object,
        _ => return None,
    })
}
