//! The outbox tables and all SQL statements on them.
//!
//! One table holds the pending rows. The other holds each service's active relay and current batch. Every change is
//! conditional on the relay's name, which fences a relay that has been replaced.
//!
//! Rows are ordered by id. In PostgreSQL, ids become visible out of order as transactions commit, so the relay stores
//! no position: it deletes rows by id, and every remaining row is pending.

use std::future::Future;
use std::str::FromStr as _;

use sqlx::{Connection, Database, Row as _};

use super::row::{Row, ids};

/// The maximum number of rows in a batch, and the batch's approximate maximum size in bytes.
pub(super) const MAX_ROWS: i64 = 1000;
const MAX_BYTES: i64 = 8 << 20;

pub(super) const NO_IDS: &str = "[]";

type Options<D> = <<D as Database>::Connection as Connection>::Options;

/// The active relay of a service.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Relayer {
    /// The instance name; empty after the relay has resigned.
    pub(super) instance: String,
    /// The unique name that the relay chose when it took over.
    pub(super) name: String,
    /// The heartbeat counter.
    pub(super) beats: i64,
}

/// The last recorded batch, which may or may not have been produced.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Noted {
    /// The mark that is committed in Kafka if the batch was produced.
    pub(super) mark: String,
    /// The ids of the rows, as JSON.
    pub(super) ids: String,
}

/// The next batch of pending rows.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Next {
    pub(super) rows: Vec<Row>,
    /// Whether the batch contains all pending rows.
    pub(super) are_all: bool,
}

/// A database that can hold an outbox: `sqlx`'s `Postgres` or `Sqlite`, each behind a Cargo feature.
pub trait Storage: Database + private::Sealed {
    /// The SQL that creates the outbox tables, for use in migrations. It does not change existing tables.
    const TABLES: &'static str;

    #[doc(hidden)]
    fn options(url: &str) -> sqlx::Result<Options<Self>>;

    #[doc(hidden)]
    fn create_tables(connection: &mut Self::Connection) -> impl Future<Output = sqlx::Result<()>> + Send;

    #[doc(hidden)]
    fn insert(
        connection: &mut Self::Connection,
        service: &str,
        row: Row,
    ) -> impl Future<Output = sqlx::Result<()>> + Send;

    /// Whether any row is pending.
    #[doc(hidden)]
    fn has_rows(connection: &mut Self::Connection, service: &str) -> impl Future<Output = sqlx::Result<bool>> + Send;

    #[doc(hidden)]
    fn relayer(connection: &mut Self::Connection, service: &str) -> impl Future<Output = sqlx::Result<Relayer>> + Send;

    /// Replaces the relay `last` with `next`, and returns the last recorded batch. Returns `None` if another relay took
    /// over first.
    #[doc(hidden)]
    fn relieve(
        connection: &mut Self::Connection,
        service: &str,
        last: &Relayer,
        next: &Relayer,
    ) -> impl Future<Output = sqlx::Result<Option<Noted>>> + Send;

    /// Deletes the rows listed in `written`, records up to `most` pending rows under `mark`, and returns them. Returns
    /// `None` if another relay has taken over.
    #[doc(hidden)]
    fn next(
        connection: &mut Self::Connection,
        service: &str,
        relayer: &Relayer,
        written: &str,
        mark: &str,
        most: i64,
    ) -> impl Future<Output = sqlx::Result<Option<Next>>> + Send;
}

mod private {
    /// Prevents implementations outside this crate.
    pub trait Sealed {}
}

const INSERT: &str = "INSERT INTO topology_outbox (service, topic, key, value, headers, schemas, time) \
                      VALUES ($1, $2, $3, $4, $5, $6, $7)";
const HAS_ROWS: &str = "SELECT 1 FROM topology_outbox WHERE service = $1 LIMIT 1";
const RELAYER: &str = "SELECT instance, name, beats FROM topology_outbox_relay WHERE service = $1";
const RELIEVE: &str = "INSERT INTO topology_outbox_relay AS relay (service, instance, name, beats, mark, ids) \
                       VALUES ($1, $2, $3, 0, '', '[]') ON CONFLICT (service) DO UPDATE \
                       SET instance = excluded.instance, name = excluded.name WHERE relay.name = $4 RETURNING mark, ids";
const SIZES: &str = "SELECT id, CAST(coalesce(length(key), 0) + coalesce(length(value), 0) AS bigint) FROM topology_outbox \
                     WHERE service = $1 ORDER BY id LIMIT $2";
const ROWS: &str = "SELECT id, topic, key, value, headers, schemas, time FROM topology_outbox \
                    WHERE service = $1 AND id <= $2 ORDER BY id LIMIT $3";
const NOTE: &str = "UPDATE topology_outbox_relay SET mark = $3, ids = $4, instance = $5, beats = beats + 1 \
                    WHERE service = $1 AND name = $2";

/// The id of the last row that fits in a batch. The first row always fits.
fn last_of(sizes: &[(i64, i64)]) -> Option<i64> {
    let mut bytes = 0;
    let fits = sizes.iter().take_while(|(_, size)| {
        let is_first_or_fits = bytes == 0 || bytes + size <= MAX_BYTES;
        bytes += size.max(&1);
        is_first_or_fits
    });
    fits.last().map(|(id, _)| *id)
}

/// Masks secrets in the URL parameters that `sqlx` ignores, such as `sslpassword`, because `sqlx` logs those values.
#[cfg(any(test, feature = "outbox-postgres", feature = "outbox-sqlite"))]
fn without_ignored_secrets(url: &str) -> String {
    let Some((address, query)) = url.split_once('?') else { return url.to_owned() };
    let is_ignored_secret = |name: &str| {
        let is_used = matches!(name, "password" | "sslkey" | "ssl-key") || name.starts_with("options");
        !is_used && ["key", "pas", "pwd", "secret", "token"].iter().any(|word| name.to_lowercase().contains(word))
    };
    let parameters = query.split('&').map(|parameter| match parameter.split_once('=') {
        Some((name, _)) if is_ignored_secret(name) => format!("{name}=***"),
        _ => parameter.to_owned(),
    });
    format!("{address}?{}", parameters.collect::<Vec<_>>().join("&"))
}

/// Implements [`Storage`]. The databases share all but a few statements, but have different `sqlx` types.
macro_rules! storage {
    ($database:ty {
        tables: $tables:expr,
        create: $create:expr,
        options: $options:expr,
        begin: $begin:expr,
        delete: $delete:expr
    }) => {
        impl private::Sealed for $database {}

        impl Storage for $database {
            const TABLES: &'static str = $tables;

            fn options(url: &str) -> sqlx::Result<Options<Self>> {
                Options::<Self>::from_str(&without_ignored_secrets(url)).map($options)
            }

            async fn create_tables(connection: &mut Self::Connection) -> sqlx::Result<()> {
                sqlx::raw_sql($create).execute(connection).await.map(drop)
            }

            async fn insert(connection: &mut Self::Connection, service: &str, row: Row) -> sqlx::Result<()> {
                let insert = sqlx::query(INSERT).bind(service).bind(row.topic).bind(row.key).bind(row.value);
                insert.bind(row.headers).bind(row.schemas).bind(row.time).execute(connection).await.map(drop)
            }

            async fn has_rows(connection: &mut Self::Connection, service: &str) -> sqlx::Result<bool> {
                let first = sqlx::query(HAS_ROWS).bind(service).fetch_optional(connection).await?;
                Ok(first.is_some())
            }

            async fn relayer(connection: &mut Self::Connection, service: &str) -> sqlx::Result<Relayer> {
                let found = sqlx::query_as(RELAYER).bind(service).fetch_optional(connection).await?;
                let (instance, name, beats) = found.unwrap_or_default();
                Ok(Relayer { instance, name, beats })
            }

            async fn relieve(
                connection: &mut Self::Connection,
                service: &str,
                last: &Relayer,
                next: &Relayer,
            ) -> sqlx::Result<Option<Noted>> {
                let relieve =
                    sqlx::query_as(RELIEVE).bind(service).bind(&next.instance).bind(&next.name).bind(&last.name);
                let noted = relieve.fetch_optional(connection).await?;
                Ok(noted.map(|(mark, ids)| Noted { mark, ids }))
            }

            async fn next(
                connection: &mut Self::Connection,
                service: &str,
                relayer: &Relayer,
                written: &str,
                mark: &str,
                most: i64,
            ) -> sqlx::Result<Option<Next>> {
                let mut transaction = connection.begin_with($begin).await?;
                if written != NO_IDS {
                    sqlx::query($delete).bind(service).bind(written).execute(&mut *transaction).await?;
                }
                let sizes = sqlx::query_as(SIZES).bind(service).bind(most).fetch_all(&mut *transaction).await?;
                let last = last_of(&sizes);
                let is_full = i64::try_from(sizes.len()).is_ok_and(|count| count == most);
                let are_all = !is_full && last == sizes.last().map(|(id, _)| *id);
                let rows = match last {
                    Some(last) => {
                        let rows = sqlx::query(ROWS).bind(service).bind(last).bind(most);
                        rows.fetch_all(&mut *transaction).await?
                    }
                    None => Vec::new(),
                };
                let rows: Vec<Row> = rows.iter().map(read).collect::<sqlx::Result<_>>()?;
                let note = sqlx::query(NOTE).bind(service).bind(&relayer.name).bind(mark).bind(ids(&rows));
                let noted = note.bind(&relayer.instance).execute(&mut *transaction).await?;
                // Dropping the transaction rolls it back.
                if noted.rows_affected() == 0 {
                    return Ok(None);
                }
                transaction.commit().await?;
                return Ok(Some(Next { rows, are_all }));

                fn read(row: &<$database as Database>::Row) -> sqlx::Result<Row> {
                    Ok(Row {
                        id: row.try_get(0)?,
                        topic: row.try_get(1)?,
                        key: row.try_get(2)?,
                        value: row.try_get(3)?,
                        headers: row.try_get(4)?,
                        schemas: row.try_get(5)?,
                        time: row.try_get(6)?,
                    })
                }
            }
        }
    };
}

#[cfg(feature = "outbox-postgres")]
storage!(sqlx::Postgres {
    tables: include_str!("postgres.sql"),
    // Take a lock, because concurrent creation of a table fails even with `IF NOT EXISTS`. Suppress the notice that a
    // table already exists.
    create: concat!(
        "SELECT pg_advisory_xact_lock(hashtext('topology_outbox')), set_config('client_min_messages', 'warning', true);\n",
        include_str!("postgres.sql")
    ),
    // PgBouncer refuses this startup parameter by default, and PostgreSQL needs it only before version 12.
    options: |options| options.extra_float_digits(None),
    // If a relay dies in this transaction, its locks block the next relay until the server notices, which can take
    // hours. The timeout does not affect a live relay, which times out after `DATABASE_TIMEOUT` anyway.
    begin: "BEGIN; SET LOCAL idle_in_transaction_session_timeout = '10s'",
    delete: "DELETE FROM topology_outbox WHERE service = $1 \
             AND id = ANY (ARRAY(SELECT json_array_elements_text($2::json)::bigint))"
});

#[cfg(feature = "outbox-sqlite")]
storage!(sqlx::Sqlite {
    tables: include_str!("sqlite.sql"),
    create: include_str!("sqlite.sql"),
    // WAL mode lets the relay read while others write.
    options: |options| options.create_if_missing(true).journal_mode(sqlx::sqlite::SqliteJournalMode::Wal),
    begin: "BEGIN IMMEDIATE",
    delete: "DELETE FROM topology_outbox WHERE service = $1 AND id IN (SELECT value FROM json_each($2))"
});

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn masks_only_the_secrets_that_sqlx_would_log() {
        let used = "postgres://ada:a@db/shop?password=b&sslkey=c.pem&sslmode=require&connect_timeout=5";
        assert_eq!(
            without_ignored_secrets(&format!("{used}&sslpassword=d&Password=e")),
            format!("{used}&sslpassword=***&Password=***")
        );
    }

    #[test]
    fn a_batch_respects_its_byte_limit_but_has_at_least_one_row() {
        let half = MAX_BYTES / 2;
        assert_eq!(last_of(&[]), None);
        assert_eq!(last_of(&[(3, MAX_BYTES * 2), (4, 1)]), Some(3));
        assert_eq!(last_of(&[(3, half), (5, half), (6, 1)]), Some(5));
        assert_eq!(last_of(&[(3, 0), (4, MAX_BYTES)]), Some(3));
    }
}
