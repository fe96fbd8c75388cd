//! Reads the catalog of PostgreSQL, and maps its types. `requirements` has its findings.

mod requirements;

use std::collections::BTreeSet;

pub(crate) use self::requirements::{findings, row_security, unreadable};
use crate::catalog::{Database, Server, SlotState};
use crate::encoding::Encoding;
use crate::session::{Error, Row, Session, hex};
use crate::source::Source;
use crate::table::{Column, Table};

/// Managed services grant replication through a role, such as `rds_replication`.
const SETTINGS: &str = "
    SELECT current_setting('wal_level') AS wal_level, current_setting('max_replication_slots') AS max_slots,
        quote_ident(current_user) AS login, has_database_privilege(current_database(), 'CREATE') AS may_create,
        rolsuper OR rolreplication OR EXISTS (
            SELECT FROM pg_roles g WHERE g.rolname ~ '_(replication|superuser)$' AND pg_has_role(g.oid, 'MEMBER')
        ) AS may_replicate
    FROM pg_roles WHERE rolname = current_user";

/// `to_jsonb` reads the columns that earlier versions lack.
const SLOTS: &str = "
    SELECT slot_name AS name, active, database = current_database() AS is_local,
        to_jsonb(s) ->> 'wal_status' = 'lost' OR to_jsonb(s) ->> 'invalidation_reason' IS NOT NULL AS is_lost,
        (SELECT quote_ident(usename) FROM pg_stat_activity WHERE pid = active_pid) AS login
    FROM pg_replication_slots s";

const PUBLICATIONS: &str = "
    SELECT pubname AS name, puballtables AS has_all_tables, pg_has_role(pubowner, 'USAGE') AS is_owned,
        pubinsert AND pubupdate AND pubdelete AS has_all_changes, to_jsonb(p) ->> 'pubviaroot' = 'true' AS is_via_root
    FROM pg_publication p";

const MEMBERS: &str = "
    SELECT t.pubname AS publication, t.schemaname || '.' || t.tablename AS name, coalesce(r.oid, p.oid) AS id,
        to_jsonb(r) ->> 'prqual' IS NOT NULL OR to_jsonb(r) ->> 'prattrs' IS NOT NULL AS is_filtered
    FROM pg_publication_tables t JOIN pg_publication p USING (pubname)
        JOIN pg_namespace n ON n.nspname = t.schemaname
        JOIN pg_class c ON c.relnamespace = n.oid AND c.relname = t.tablename
        LEFT JOIN pg_publication_rel r ON r.prpubid = p.oid AND r.prrelid = c.oid";

const WANTED: &str = "
    WITH RECURSIVE wanted AS (
        SELECT c.*, n.nspname, n.nspname || '.' || c.relname AS name
        FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
        WHERE c.relkind IN ('r', 'p')
            AND encode(convert_to(n.nspname || '.' || c.relname, 'UTF8'), 'hex') = ANY ('{NAMES}'))";

const TABLES: &str = "
    SELECT name, format('%I.%I', nspname, relname) AS quoted, quote_ident(nspname) AS namespace,
        concat_ws(' ', 't' || w.oid, relfilenode, (
            SELECT string_agg(c.relfilenode::text, ' ' ORDER BY c.oid)
            FROM pg_partition_tree(w.oid) t JOIN pg_class c ON c.oid = t.relid
        )) AS storage,
        relkind = 'p' AS is_partitioned, relpersistence = 'p' AS is_logged,
        pg_has_role(relowner, 'USAGE') AS is_owned, row_security_active(w.oid) AS hides_rows,
        relrowsecurity AS has_policies, relreplident = 'f' AS logs_rows,
        EXISTS (
            SELECT FROM pg_index WHERE indrelid = w.oid AND indisprimary AND indimmediate
                AND (relreplident = 'd' OR relreplident = 'i' AND indisreplident)
        ) AS logs_key,
        (
            SELECT string_agg(format('ALTER TABLE %s.%I REPLICA IDENTITY FULL', c.relnamespace::regnamespace, c.relname), '; ')
            FROM pg_class c WHERE c.oid = ANY (w.oid || ARRAY(SELECT relid::oid FROM pg_partition_tree(w.oid)))
                AND c.relreplident <> 'f' AND pg_relation_size(nullif(c.reltoastrelid, 0)) > 0
        ) AS toast_remedy
    FROM wanted w";

/// Follows domains and arrays to the base type, but, like Debezium, not a domain within an array.
///
/// The modifier of a `numeric` has its precision and a signed 11-bit scale.
const COLUMNS: &str = ",
    typed (relation, number, type, modifier, depth) AS (
        SELECT attrelid, attnum, atttypid, atttypmod, 0 FROM pg_attribute JOIN wanted w ON w.oid = attrelid
        WHERE attnum > 0 AND NOT attisdropped
        UNION ALL
        SELECT relation, number, CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END,
            greatest(modifier, typtypmod), depth + (typtype <> 'd')::int
        FROM typed JOIN pg_type t ON t.oid = type WHERE depth = 0 AND (typtype = 'd' OR typcategory = 'A'))
    SELECT w.name AS parent, attname AS name, attnum AS ordinal, format_type(atttypid, atttypmod)
            || repeat('[]', attndims - 1) AS declared,
        CASE WHEN typtype = 'e' THEN 'enum' WHEN typtype IN ('c', 'd') THEN 'other' ELSE typname END AS base,
        (SELECT string_agg(concat(e.oid, ' ', quote_literal(enumlabel)), ',' ORDER BY e.oid) FROM pg_enum e WHERE enumtypid = t.oid)
            AS labels,
        CASE typname WHEN 'numeric' THEN (modifier - 4) >> 16 ELSE modifier END AS digits,
        CASE WHEN typname = 'numeric' AND modifier >= 0 THEN greatest((((modifier - 4) & 2047) # 1024) - 1024, 0)
            WHEN typcategory = 'D' THEN modifier END AS scale,
        greatest(depth, attndims) AS dimensions, NOT attnotnull AS nullable, attgenerated = '' AS replicated,
        has_schema_privilege(relnamespace, 'USAGE') AND has_column_privilege(relation, attnum, 'SELECT') AS readable,
        (SELECT array_position(conkey, attnum) FROM pg_constraint WHERE conrelid = relation AND contype = 'p')
            AS key_position
    FROM typed JOIN pg_type t ON t.oid = type JOIN wanted w ON w.oid = relation
        JOIN pg_attribute ON attrelid = relation AND attnum = number
    WHERE depth > 0 OR typtype <> 'd' AND typcategory <> 'A' ORDER BY attnum";

/// The results of the queries about logical replication.
#[derive(Debug)]
pub(crate) struct Replication {
    settings: Row,
    slots: Vec<Row>,
    publications: Vec<Row>,
    members: Vec<Row>,
}

pub(crate) async fn read(session: &mut Session, names: &BTreeSet<String>) -> Result<Database, Error> {
    session
        .rows(
            "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET LOCAL statement_timeout = '10s'; SET LOCAL jit = off",
        )
        .await?;
    let wanted = WANTED.replace("NAMES", &names.iter().map(hex).collect::<Vec<_>>().join(","));
    let tables = session.rows(&format!("{wanted}{TABLES}")).await?;
    let columns = session.rows(&format!("{wanted}{COLUMNS}")).await?;
    let replication = Replication {
        settings: session.rows(SETTINGS).await?.pop().unwrap_or_default(),
        slots: session.rows(SLOTS).await?,
        publications: session.rows(PUBLICATIONS).await?,
        members: session.rows(MEMBERS).await?,
    };
    session.rows("COMMIT").await?;
    Ok(Database { tables: Table::all(tables, &columns), server: Server::Postgres(replication) })
}

impl Replication {
    pub(crate) fn slot_state(&self, source: &Source) -> SlotState {
        match self.slot(source) {
            None => SlotState::Missing,
            Some(slot) if slot.is("is_lost") => SlotState::Invalidated,
            Some(slot) if slot.is("active") => SlotState::Active,
            Some(_) => SlotState::Inactive,
        }
    }

    /// The entry of a table in the source's publication.
    pub(crate) fn membership(&self, source: &Source, table: &str) -> Option<&Row> {
        let publication = publication_name(source);
        self.members.iter().find(|it| it.text("name") == table && it.text("publication") == publication)
    }

    fn slot(&self, source: &Source) -> Option<&Row> {
        let name = slot_name(source);
        self.slots.iter().find(|slot| slot.text("name") == name)
    }

    fn publication(&self, source: &Source) -> Option<&Row> {
        let name = publication_name(source);
        self.publications.iter().find(|publication| publication.text("name") == name)
    }
}

fn slot_name(source: &Source) -> &str {
    source.setting("slot.name").unwrap_or("debezium")
}

fn publication_name(source: &Source) -> &str {
    source.setting("publication.name").unwrap_or("dbz_publication")
}

pub(crate) fn encoding(source: &Source, column: &Column) -> Option<Encoding> {
    let Column { precision, scale, dimensions, .. } = *column;
    Some(match column.base.as_str() {
        _ if dimensions > 1 => return None,
        "money" | "name" | "interval" | "bit" | "varbit" | "xml" | "point" if dimensions > 0 => return None,
        "bool" => Encoding::Boolean,
        "bit" | "varbit" if precision == Some(1) => Encoding::Boolean,
        "bit" | "varbit" => Encoding::Bits,
        "int2" => Encoding::Integer("int16"),
        "int4" => Encoding::Integer("int32"),
        "int8" | "oid" => Encoding::Integer("int64"),
        "float4" => Encoding::Float("float32"),
        "float8" => Encoding::Float("float64"),
        "numeric" => Encoding::Decimal { precision, scale },
        "money" => {
            Encoding::Decimal { precision: Some(19), scale: source.mode("money.fraction.digits", "2").parse().ok() }
        }
        "text" | "varchar" | "bpchar" | "char" | "name" | "citext" | "inet" | "cidr" | "macaddr" | "macaddr8"
        | "isbn" | "int4range" | "int8range" | "numrange" | "daterange" | "tsrange" | "tstzrange" | "tsvector" => {
            Encoding::Text
        }
        "enum" => Encoding::Named("data.Enum"),
        "hstore" if source.mode("hstore.handling.mode", "json") == "map" => Encoding::Object,
        "json" | "jsonb" | "hstore" => Encoding::Named("data.Json"),
        "xml" => Encoding::Named("data.Xml"),
        "ltree" => Encoding::Named("data.Ltree"),
        "uuid" => Encoding::Uuid,
        "bytea" => Encoding::Binary,
        "date" => Encoding::Date,
        "time" => Encoding::Time(scale.unwrap_or(6)),
        "timetz" => Encoding::ZonedTime,
        "timestamp" => Encoding::LocalTimestamp(scale.unwrap_or(6)),
        "timestamptz" => Encoding::Timestamp,
        "interval" => Encoding::Interval,
        "point" | "geometry" | "geography" | "sparsevec" => Encoding::Object,
        "vector" | "halfvec" => Encoding::Vector,
        _ if source.mode("include.unknown.datatypes", "false") == "true" => Encoding::Unknown,
        _ => return None,
    })
}
