//! Finds what keeps a topic from being equal to its table. The rules in this module apply to every server.

use crate::catalog::{Catalog, Server};
use crate::encoding::Encoding;
use crate::table::{Column, Table};
use crate::{mysql, postgres};

/// Something about a database that its source's owner must know.
#[derive(Clone, Debug)]
pub struct Finding {
    /// How serious it is.
    pub impact: Impact,
    /// What was found.
    pub what: String,
    /// Why it matters, as a sentence.
    pub why: &'static str,
    /// What to do.
    pub help: String,
    /// The table whose snapshots it blocks, if any.
    pub blocked_table: Option<String>,
}

/// How serious a finding is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Impact {
    /// The connector fails or writes wrong data, so it should not be deployed.
    Blocking,
    /// A snapshot of one table would harm the database, so none may be taken.
    BlockingSnapshots,
    /// The database has changed, and `apply` repairs the effect.
    Repairable,
    /// The database has changed, and the user must act.
    Changed,
    /// A limit that may not matter.
    Advisory,
}

impl Impact {
    /// A finding with this impact.
    pub fn finding(self, what: String, why: &'static str, help: impl Into<String>) -> Finding {
        Finding { impact: self, what, why, help: help.into(), blocked_table: None }
    }
}

impl Catalog {
    /// The findings about the server and the tables.
    pub fn findings(&self) -> Vec<Finding> {
        let mut findings = match &self.database.server {
            Server::Postgres(replication) => postgres::findings(self, replication),
            Server::MySql(settings) => mysql::findings(self, settings),
        };
        for name in &self.source.tables {
            findings.extend(self.keyed_table(name).err());
        }
        findings.extend(self.column_findings());
        findings
    }

    /// The findings about columns that records lack, or have in an unexpected form.
    pub fn column_findings(&self) -> Vec<Finding> {
        let mut findings = Vec::new();
        for table in self.tables() {
            let columns = self.source.value_columns(table);
            findings.extend(columns.into_iter().filter_map(|column| self.column_finding(table, column)));
        }
        findings
    }

    /// A table, if it exists and its records have a key.
    pub(crate) fn keyed_table(&self, name: &str) -> Result<&Table, Finding> {
        let table = self.database.tables.get(name).ok_or_else(|| {
            let is_mysql = matches!(self.database.server, Server::MySql(_));
            let grant = if is_mysql { "; if it exists, grant `SELECT` on it to `database.user`" } else { "" };
            Impact::Blocking.finding(
                format!("the database has no table `{name}`"),
                "The connector runs, and writes nothing for it. Names are case-sensitive, and a view is not a table.",
                format!("create the table, or correct its name under `tables`{grant}"),
            )
        })?;
        let key = self.source.key_columns(table);
        if key.is_empty() {
            return Err(Impact::Blocking.finding(
                format!("table `{name}` has no primary key"),
                "A compacted topic identifies each row by its key.",
                format!(
                    "run `ALTER TABLE {} ADD PRIMARY KEY (...)` with the columns that identify a row",
                    table.quoted
                ),
            ));
        }
        match key.into_iter().find(|column| !column.is_replicated || self.encoding(table, column).is_none()) {
            Some(column) => Err(Impact::Blocking.finding(
                format!("Debezium cannot capture the key column `{}`", table.path(column)),
                "Different rows get the same key.",
                "change the primary key, or name other unique columns in `message.key.columns`",
            )),
            None => Ok(table),
        }
    }

    fn column_finding(&self, table: &Table, column: &Column) -> Option<Finding> {
        let path = table.path(column);
        let exclude = match self.source.setting("column.include.list") {
            Some(_) => "remove it from `column.include.list`".to_owned(),
            None => format!("add `{path}` to `column.exclude.list` in the connector's `config`"),
        };
        if !column.is_replicated {
            let why = "Only snapshots have its values, so the table's schema omits it.";
            return Some(Impact::Advisory.finding(format!("column `{path}` is generated"), why, exclude));
        }
        let (impact, why) = match self.encoding(table, column) {
            None => (Impact::Blocking, "Its values do not reach the topic."),
            Some(Encoding::Unknown) => (Impact::Advisory, "Its values arrive as the bytes of their text form."),
            Some(_) => return None,
        };
        let what = format!("Debezium does not support the type `{}` of column `{path}`", column.declared);
        Some(impact.finding(what, why, format!("change its type, or {exclude}")))
    }
}
