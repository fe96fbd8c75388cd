//! The test's own connection to a PostgreSQL server.

use runtime::sqlx::{self, Connection as _, PgConnection};
use tokio::runtime::{Builder, Runtime};
pub(crate) use topology_tests::postgres::Postgres;

/// A connection that stays open, with its locks.
pub(crate) struct Session {
    connection: PgConnection,
    runtime: Runtime,
}

impl Session {
    pub(crate) fn open(postgres: &Postgres) -> Self {
        let runtime = Builder::new_current_thread().enable_all().build().expect("a runtime can be created");
        let connection = runtime.block_on(PgConnection::connect(&postgres.url())).expect("the server responds");
        Self { connection, runtime }
    }

    /// Runs a statement, and returns the strings in the first column of its result.
    pub(crate) fn query(&mut self, statement: &'static str) -> Vec<String> {
        let rows = sqlx::query_scalar(statement).fetch_all(&mut self.connection);
        self.runtime.block_on(rows).expect("the server responds")
    }
}
