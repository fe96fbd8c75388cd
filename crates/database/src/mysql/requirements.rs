//! Checks what reading the binary log needs of the server, the user and each table.

use super::Settings;
use crate::catalog::{Catalog, UNKNOWN_STORAGE};
use crate::finding::Finding;
use crate::finding::Impact::{Advisory, Blocking, BlockingSnapshots};
use crate::source::{Dialect, Source};
use crate::table::{Column, Table};

/// The value that each variable must have, on a server that has the variable.
const VARIABLES: [(&str, &str); 4] = [
    ("binlog_format", "ROW"),
    ("binlog_row_image", "FULL"),
    ("binlog_row_value_options", ""),
    ("log_bin_compress", "OFF"),
];

const UNDETECTED: &str = "A truncated or recreated table is not detected.";

const LOCKING_ENGINES: [&str; 5] = ["MyISAM", "MRG_MyISAM", "Aria", "MEMORY", "CSV"];

pub(crate) fn findings(catalog: &Catalog, settings: &Settings) -> Vec<Finding> {
    let mut findings = server(&catalog.source, settings);
    findings.extend(privileges(&catalog.source, settings));
    for table in catalog.tables() {
        findings.extend(unreadable(&catalog.source, table, settings));
        findings.extend(table_lock(&catalog.source, table));
        findings.extend(table.columns.iter().filter_map(|column| defect(&catalog.source, table, column)));
        findings.extend(unknown_storage(table, settings));
        findings.extend(versioning(table));
        findings.extend(cascade(table));
    }
    findings
}

pub(crate) fn unreadable(source: &Source, table: &Table, Settings { account, .. }: &Settings) -> Option<Finding> {
    source.value_columns(table).iter().any(|column| !column.is_readable).then(|| {
        let help = format!("run `GRANT SELECT ON {} TO {account}`", table.quoted);
        Blocking.finding(format!("user {account} may not read table `{}`", table.name), "A snapshot fails.", help)
    })
}

/// Finds a table whose engine locks it for every query, although the source is meant to take no locks.
pub(crate) fn table_lock(source: &Source, table: &Table) -> Option<Finding> {
    let engine = table.attributes.text("Create Table").split_once("\n) ENGINE=")?.1.split_whitespace().next()?;
    (LOCKING_ENGINES.contains(&engine) && !takes_locks(source)).then(|| {
        let finding = BlockingSnapshots.finding(
            format!("table `{}` has the engine {engine}", table.name),
            "A snapshot blocks its writers until all rows are read.",
            format!(
                "run `ALTER TABLE {} ENGINE = InnoDB`, or accept locks with `snapshot.locking.mode: minimal` in the \
                 connector's `config`",
                table.quoted
            ),
        );
        Finding { blocked_table: Some(table.name.clone()), ..finding }
    })
}

/// Finds a table whose files the server does not show, although the user may see them.
fn unknown_storage(table: &Table, settings: &Settings) -> Option<Finding> {
    (table.storage == UNKNOWN_STORAGE && settings.grants("PROCESS")).then(|| {
        let help = "run `topology connectors snapshot` after you truncate or recreate it";
        Advisory.finding(format!("InnoDB does not list table `{}`", table.name), UNDETECTED, help)
    })
}

fn takes_locks(source: &Source) -> bool {
    source.mode("snapshot.locking.mode", "minimal") != "none"
}

fn server(source: &Source, settings: &Settings) -> Vec<Finding> {
    const WHY: &str = "The connector needs whole rows in the binary log.";
    let mut findings = Vec::new();
    if settings.is_mariadb() != (source.dialect == Dialect::MariaDb) {
        let name = if settings.is_mariadb() { "MariaDB" } else { "MySQL" };
        let help = format!("write `database: {}`", name.to_lowercase());
        findings.push(Advisory.finding(format!("the server is {name}"), "Debezium has another class for it.", help));
    }
    if settings.variables.text("log_bin") == "OFF" {
        let help = "restart the server with `--log-bin` and `--server-id=1`";
        findings.push(Blocking.finding("`log_bin` is `OFF`".to_owned(), WHY, help));
    }
    for (name, needed) in VARIABLES {
        if let Some(value) = settings.variables.0.get(name).filter(|value| *value != needed) {
            let help = format!(
                "run `SET GLOBAL {name} = '{needed}'`, set it in the option file too, and reconnect the writers"
            );
            findings.push(Blocking.finding(format!("`{name}` is `{value}`"), WHY, help));
        }
    }
    findings
}

fn privileges(source: &Source, settings: &Settings) -> Vec<Finding> {
    let account = &settings.account;
    // Each privilege is followed by those that can replace it.
    let mut needed =
        vec![vec!["REPLICATION SLAVE", "REPLICATION REPLICA"], vec!["REPLICATION CLIENT", "BINLOG MONITOR", "SUPER"]];
    if takes_locks(source) {
        needed.push(vec!["RELOAD", "FLUSH_TABLES", "LOCK TABLES"]);
    }
    needed.retain(|names| !names.iter().any(|name| settings.grants(name)));
    let missing = needed.iter().map(|names| names[0]).collect::<Vec<_>>().join(", ");
    let lacking = [
        (!missing.is_empty()).then_some((Blocking, missing.as_str(), "The connector cannot start.", "")),
        (!settings.grants("PROCESS")).then_some((Advisory, "PROCESS", UNDETECTED, ", and then `topology apply`")),
    ];
    let findings = lacking.into_iter().flatten().map(|(impact, names, why, then)| {
        let help = format!("run `GRANT {names} ON *.* TO {account}`{then}");
        impact.finding(format!("user {account} lacks {names}"), why, help)
    });
    findings.collect()
}

/// Finds a column that Debezium reads wrongly, although it has an encoding.
fn defect(source: &Source, table: &Table, column: &Column) -> Option<Finding> {
    const UNPARSED: &str = "The connector cannot parse the table's definition, even if it excludes the column.";
    let is_in = |columns: Vec<&Column>| columns.iter().any(|other| other.name == column.name);
    let (why, replacement) = match column.base.as_str() {
        "inet4" | "inet6" => (UNPARSED, "`VARCHAR(45)`"),
        _ if column.declared.ends_with("COMPRESSED*/") => (UNPARSED, "one without `COMPRESSED`"),
        "uuid" if is_in(source.value_columns(table)) || is_in(source.key_columns(table)) => {
            ("Debezium turns a UUID that ends with `00` into another UUID.", "`CHAR(36)`")
        }
        "timestamp"
            if source.dialect == Dialect::MariaDb && column.scale > Some(0) && is_in(source.key_columns(table)) =>
        {
            ("Snapshots omit the trailing zeros that changes have, so a row can get two keys.", "`DATETIME(6)`")
        }
        _ => return None,
    };
    let what = format!("Debezium does not support the type `{}` of column `{}`", column.declared, table.path(column));
    Some(Blocking.finding(what, why, format!("change its type to {replacement}")))
}

fn versioning(table: &Table) -> Option<Finding> {
    table.attributes.text("Create Table").contains("WITH SYSTEM VERSIONING").then(|| {
        Blocking.finding(
            format!("table `{}` is system-versioned", table.name),
            "The connector fails on its hidden columns, or takes its history for rows.",
            "remove it from `tables`, or capture a copy without `WITH SYSTEM VERSIONING`",
        )
    })
}

fn cascade(table: &Table) -> Option<Finding> {
    const RULES: [&str; 4] = ["ON DELETE CASCADE", "ON DELETE SET NULL", "ON UPDATE CASCADE", "ON UPDATE SET NULL"];
    let rule = RULES.into_iter().find(|rule| table.attributes.text("Create Table").contains(rule))?;
    Some(Advisory.finding(
        format!("table `{}` has a foreign key with `{rule}`", table.name),
        "The binary log lacks the changes of that rule, so the topic retains the earlier rows.",
        "change those rows with statements of their own, or run `topology connectors snapshot` afterwards",
    ))
}
