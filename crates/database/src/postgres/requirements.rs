//! Checks what logical replication needs of the server, the user, the slot, the publication and each table.

use super::{Replication, publication_name, slot_name};
use crate::catalog::Catalog;
use crate::finding::Finding;
use crate::finding::Impact::{Advisory, Blocking, Changed, Repairable};
use crate::source::Source;
use crate::table::Table;

const CANNOT_STREAM: &str = "The connector cannot read changes.";

pub(crate) fn findings(catalog: &Catalog, replication: &Replication) -> Vec<Finding> {
    let mut findings = server(replication);
    findings.extend(slot(&catalog.source, replication));
    findings.extend(publication_options(catalog, replication).or_else(|| publication_tables(catalog, replication)));
    for table in catalog.tables() {
        findings.extend(logging(&catalog.source, table).or_else(|| large_values(table)));
        let visibility = [unreadable, row_security, row_filter];
        findings.extend(visibility.iter().find_map(|check| check(&catalog.source, table, replication)));
    }
    findings
}

fn server(Replication { settings, .. }: &Replication) -> Vec<Finding> {
    let mut findings = Vec::new();
    let level = settings.text("wal_level");
    if level != "logical" {
        let help = "run `ALTER SYSTEM SET wal_level = logical`, and restart PostgreSQL";
        findings.push(Blocking.finding(format!("`wal_level` is `{level}`"), CANNOT_STREAM, help));
    }
    if !settings.is("may_replicate") {
        let user = settings.text("login");
        let help = format!("run `ALTER ROLE {user} REPLICATION`; on Amazon RDS, grant it `rds_replication`");
        findings.push(Blocking.finding(format!("user `{user}` may not replicate"), CANNOT_STREAM, help));
    }
    findings
}

fn slot(source: &Source, replication: &Replication) -> Option<Finding> {
    let name = slot_name(source);
    let count = replication.slots.len();
    Some(match replication.slot(source) {
        Some(slot) if !slot.is("is_local") => Blocking.finding(
            format!("replication slot `{name}` belongs to another database of the server"),
            CANNOT_STREAM,
            "set another `slot.name` in the connector's `config`",
        ),
        Some(slot) if slot.is("is_lost") => Changed.finding(
            format!("replication slot `{name}` is invalidated"),
            "The server has deleted changes that the connector had not read.",
            format!("run `SELECT pg_drop_replication_slot('{name}')`, and then `topology apply`"),
        ),
        None if replication.settings.number("max_slots").is_some_and(|max: usize| count >= max) => Blocking.finding(
            format!("all {count} replication slots of the server are taken"),
            CANNOT_STREAM,
            format!("run `ALTER SYSTEM SET max_replication_slots = {}`, and restart PostgreSQL", count + 10),
        ),
        // Without a publication, the connector has never run.
        None if replication.publication(source).is_some() => Repairable.finding(
            format!("replication slot `{name}` does not exist"),
            "The server retains no changes for the connector.",
            "run `topology apply`",
        ),
        _ => return None,
    })
}

fn publication_options(catalog: &Catalog, replication: &Replication) -> Option<Finding> {
    let publication = replication.publication(&catalog.source)?;
    let name = publication.text("name");
    let lacks = |what: &str, option: &str| {
        let help = format!("run `ALTER PUBLICATION {name} SET ({option})`, and then `topology connectors snapshot`");
        Some(Blocking.finding(format!("publication `{name}` {what}"), "Those changes do not reach the topics.", help))
    };
    if !publication.is("has_all_changes") {
        return lacks("omits inserts, updates or deletes", "publish = 'insert, update, delete, truncate'");
    }
    if !publication.is("is_via_root") && catalog.tables().any(|table| table.attributes.is("is_partitioned")) {
        return lacks("has changes under the names of partitions", "publish_via_partition_root = true");
    }
    (publication.is("has_all_tables") && creation_mode(&catalog.source) == "filtered").then(|| {
        Blocking.finding(
            format!("publication `{name}` is for all tables"),
            "The connector fails when it tries to set the tables.",
            "set `publication.autocreate.mode: disabled` in the connector's `config`",
        )
    })
}

fn creation_mode(source: &Source) -> String {
    source.mode("publication.autocreate.mode", "all_tables")
}

/// Checks that the publication has the tables, or that the connector can make it so.
fn publication_tables(catalog: &Catalog, replication: &Replication) -> Option<Finding> {
    const WHY: &str = "The connector gets the changes of published tables only, and cannot correct the publication.";
    let name = publication_name(&catalog.source);
    let mode = creation_mode(&catalog.source);
    // PostgreSQL refuses updates of a published table without a key, so no remedy may publish one.
    let tables = catalog.source.tables.iter().map(|table| catalog.keyed_table(table).ok());
    let tables: Vec<&Table> = tables.collect::<Option<_>>()?;
    let missing: Vec<&Table> = tables.iter().copied().filter(|table| !catalog.is_published(&table.name)).collect();
    let list = |tables: &[&Table]| tables.iter().map(|table| table.quoted.as_str()).collect::<Vec<_>>().join(", ");
    let may_add = mode == "filtered" && missing.iter().all(|table| table.attributes.is("is_owned"));
    let Some(publication) = replication.publication(&catalog.source) else {
        let what = format!("publication `{name}` does not exist");
        if mode == "all_tables" || (may_add && replication.settings.is("may_create")) {
            let finding = Repairable.finding(what, CANNOT_STREAM, "run `topology apply`");
            return replication.slot(&catalog.source).map(|_| finding);
        }
        let create = format!("CREATE PUBLICATION {name} FOR TABLE {} WITH (publish_via_partition_root)", list(&tables));
        return Some(Blocking.finding(what, WHY, format!("run `{create}` as the owner of the tables")));
    };
    let published = replication.members.iter().filter(|member| member.text("publication") == name).count();
    let what = match missing.as_slice() {
        [] if mode != "filtered" || publication.is("is_owned") || published == tables.len() => return None,
        [] => format!("publication `{name}` has tables that the connector does not list"),
        _ => format!("publication `{name}` lacks `{}`", list(&missing)),
    };
    if may_add && publication.is("is_owned") {
        return Some(Repairable.finding(what, "Its changes do not reach its topic.", "run `topology apply`"));
    }
    let (verb, tables) = if mode == "filtered" { ("SET", &tables) } else { ("ADD", &missing) };
    let help = format!("run `ALTER PUBLICATION {name} {verb} TABLE {}` as the owner of the tables", list(tables));
    Some(Blocking.finding(what, WHY, help))
}

/// Checks that the log has the changes of a table, with their keys.
fn logging(source: &Source, table: &Table) -> Option<Finding> {
    let Table { name, quoted, attributes, .. } = table;
    if !attributes.is("is_logged") {
        let help = format!("run `ALTER TABLE {quoted} SET LOGGED`");
        return Some(Blocking.finding(format!("table `{name}` is unlogged"), CANNOT_STREAM, help));
    }
    let has_key = source.key_columns(table).iter().all(|it| it.key_position.is_some() && attributes.is("logs_key"));
    (!has_key && !attributes.is("logs_rows")).then(|| {
        Blocking.finding(
            format!("the replica identity of table `{name}` is not its key"),
            "Deletes do not reach its topic, or PostgreSQL refuses them once the table is published.",
            format!("run `ALTER TABLE {quoted} REPLICA IDENTITY FULL`"),
        )
    })
}

/// Debezium reads an unchanged TOAST value from the table, where its row may no longer be.
fn large_values(table: &Table) -> Option<Finding> {
    let remedy = table.attributes.text("toast_remedy");
    (!remedy.is_empty()).then(|| {
        Advisory.finding(
            format!("table `{}` has large (TOAST) values that the log omits", table.name),
            "If a row is updated and soon deleted, the update has a placeholder for them, which can stop a reader or a sink.",
            format!("run `{remedy}`"),
        )
    })
}

pub(crate) fn unreadable(source: &Source, table: &Table, replication: &Replication) -> Option<Finding> {
    let Table { name, quoted, attributes, .. } = table;
    let (user, schema) = (replication.settings.text("login"), attributes.text("namespace"));
    source.value_columns(table).iter().any(|column| !column.is_readable).then(|| {
        let help = format!("run `GRANT USAGE ON SCHEMA {schema} TO {user}; GRANT SELECT ON {quoted} TO {user}`");
        Blocking.finding(format!("user `{user}` may not read table `{name}`"), "A snapshot fails.", help)
    })
}

/// Finds policies that can apply to the connector. Those of a partition do not apply to a query of its parent.
pub(crate) fn row_security(source: &Source, table: &Table, replication: &Replication) -> Option<Finding> {
    let user = replication.settings.text("login");
    let reader = replication.slot(source).map(|slot| slot.text("login")).filter(|it| !it.is_empty() && *it != user);
    let help = match reader {
        _ if !table.attributes.is("has_policies") => return None,
        Some(reader) => {
            format!("log in as the connector does, as `{reader}`, so that the CLI can check its privileges")
        }
        None if table.attributes.is("hides_rows") => format!("run `ALTER ROLE {user} BYPASSRLS`"),
        None if source.alters_sessions() => {
            "remove `database.initial.statements` and the driver's `options`, which can change the role".to_owned()
        }
        None => return None,
    };
    let why = "A snapshot copies no row that the policies hide, and cannot tell which rows were deleted.";
    Some(Advisory.finding(format!("table `{}` has row-level security", table.name), why, help))
}

fn row_filter(source: &Source, Table { name, .. }: &Table, replication: &Replication) -> Option<Finding> {
    replication.membership(source, name).filter(|member| member.is("is_filtered")).map(|_| {
        Advisory.finding(
            format!("the publication filters the rows or columns of table `{name}`"),
            "A snapshot also copies the others, which are then never updated.",
            "publish the whole table, or give the connector the same filter",
        )
    })
}
