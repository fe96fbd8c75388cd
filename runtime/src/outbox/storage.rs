//! The tables of an outbox, and every statement on them.
//!
//! Two tables: the rows that wait, and for each service who relays them and what is written next. A relay that has lost its
//! place changes nothing any more, since its name is a condition of every change.
//!
//! The order of the rows is that of their ids. Ids of PostgreSQL become visible late, when their transactions are committed,
//! so no position is kept: rows are deleted one by one, and whatever is there is still to be written.

use std::future::Future;
use std::str::FromStr as _;

use sqlx::{Connection, Database, Row as _};

use super::row::{Row, ids};

/// How many rows are written together at most, and about how many bytes.
pub(super) const MOST_ROWS: i64 = 1000;
const MOST_BYTES: i64 = 8 << 20;

/// The ids of no rows.
pub(super) const NO_IDS: &str = "[]";

/// How a database's connections are made.
type Options<D> = <<D as Database>::Connection as Connection>::Options;

/// Who relays the rows of a service.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Relayer {
    /// The instance; empty when it has left.
    pub(super) instance: String,
    /// What it has called itself when it began.
    pub(super) name: String,
    /// Counts its signs of life.
    pub(super) beats: i64,
}

/// What a relay was about to write, or has written.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Noted {
    /// What Kafka has as the last mark if the rows are written.
    pub(super) mark: String,
    /// The ids of the rows, as JSON.
    pub(super) ids: String,
}

/// The first rows that wait.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Next {
    pub(super) rows: Vec<Row>,
    /// Whether no others waited.
    pub(super) are_all: bool,
}

/// A database that an outbox can be in: `sqlx`'s `Postgres` or `Sqlite`, each behind a feature.
pub trait Storage: Database + private::Sealed {
    /// The tables of outboxes, as SQL for migrations. They are left alone where they exist.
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

    /// Whether a row waits.
    #[doc(hidden)]
    fn has_rows(connection: &mut Self::Connection, service: &str) -> impl Future<Output = sqlx::Result<bool>> + Send;

    #[doc(hidden)]
    fn relayer(connection: &mut Self::Connection, service: &str) -> impl Future<Output = sqlx::Result<Relayer>> + Send;

    /// Puts `next` in the place of `last`, and gives what was noted; nothing if somebody else has the place by now.
    #[doc(hidden)]
    fn relieve(
        connection: &mut Self::Connection,
        service: &str,
        last: &Relayer,
        next: &Relayer,
    ) -> impl Future<Output = sqlx::Result<Option<Noted>>> + Send;

    /// Deletes the rows with the ids of `written`, and gives the first `most` that wait after noting them under `mark`.
    /// Nothing if somebody else relays by now.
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
    /// Keeps the set of databases closed.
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

/// The last of the first rows that are not too much together; there is one if any waits.
fn last_of(sizes: &[(i64, i64)]) -> Option<i64> {
    let mut bytes = 0;
    let fits = sizes.iter().take_while(|(_, size)| {
        let is_first_or_fits = bytes == 0 || bytes + size <= MOST_BYTES;
        bytes += size.max(&1);
        is_first_or_fits
    });
    fits.last().map(|(id, _)| *id)
}

/// The databases take the same statements but for a few; only the types of `sqlx` differ.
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
                Options::<Self>::from_str(url).map($options)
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
                // Dropped, it is rolled back.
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
    // One after the other: two that make the same table at the same time fail, `IF NOT EXISTS` or not. That a table is there
    // is no news.
    create: concat!(
        "SELECT pg_advisory_xact_lock(hashtext('topology_outbox')), set_config('client_min_messages', 'warning', true);\n",
        include_str!("postgres.sql")
    ),
    // PgBouncer refuses this startup parameter by default, and PostgreSQL needs it only before version 12.
    options: |options| options.extra_float_digits(None),
    // A relay that vanishes in this transaction keeps its locks until the server notices, which can take hours, and the next
    // relay would wait for them. One that is still there has given up after this time.
    begin: "BEGIN; SET LOCAL idle_in_transaction_session_timeout = '10s'",
    delete: "DELETE FROM topology_outbox WHERE service = $1 \
             AND id = ANY (ARRAY(SELECT json_array_elements_text($2::json)::bigint))"
});

#[cfg(feature = "outbox-sqlite")]
storage!(sqlx::Sqlite {
    tables: include_str!("sqlite.sql"),
    create: include_str!("sqlite.sql"),
    // The relay reads while others write.
    options: |options| options.create_if_missing(true).journal_mode(sqlx::sqlite::SqliteJournalMode::Wal),
    begin: "BEGIN IMMEDIATE",
    delete: "DELETE FROM topology_outbox WHERE service = $1 AND id IN (SELECT value FROM json_each($2))"
});

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn takes_no_more_bytes_than_a_batch_has_but_one_row_at_least() {
        let half = MOST_BYTES / 2;
        assert_eq!(last_of(&[]), None);
        assert_eq!(last_of(&[(3, MOST_BYTES * 2), (4, 1)]), Some(3));
        assert_eq!(last_of(&[(3, half), (5, half), (6, 1)]), Some(5));
        assert_eq!(last_of(&[(3, 0), (4, MOST_BYTES)]), Some(3));
    }
}
