//! The builder for an insert into the outbox.

use std::fmt;
use std::future::{Future, IntoFuture};
use std::pin::Pin;

use super::Shared;
use super::row::{Headers, Row};
use super::storage::Storage;
use crate::record::error::SendError;

/// A pending insert, executed by `.await`. Set headers and the timestamp before awaiting it.
///
/// A record that its topic would reject fails with [`sqlx::Error::Encode`], which wraps a [`SendError`].
#[must_use = "the record is inserted by `.await`"]
pub struct Inserting<'a, D: Storage> {
    shared: &'a Shared,
    connection: &'a mut D::Connection,
    row: Result<Row, SendError>,
    headers: Headers,
}

impl<'a, D: Storage> Inserting<'a, D> {
    pub(super) fn new(shared: &'a Shared, connection: &'a mut D::Connection, row: Result<Row, SendError>) -> Self {
        Self { shared, connection, row, headers: Vec::new() }
    }

    /// Adds a header. Names may repeat.
    pub fn header(mut self, name: &str, value: &(impl AsRef<[u8]> + ?Sized)) -> Self {
        self.headers.push((name.to_owned(), value.as_ref().to_vec()));
        self
    }

    /// Sets the record's timestamp, in milliseconds since the Unix epoch. The default is the current time.
    pub fn timestamp(mut self, milliseconds: i64) -> Self {
        self.row = self.row.map(|row| Row { time: milliseconds, ..row });
        self
    }

    /// Finishes the row, and checks that its topic would accept it.
    fn row(&mut self) -> Result<Row, SendError> {
        let mut row = std::mem::replace(&mut self.row, Ok(Row::default()))?;
        self.shared.encoder.finish(&mut row, &self.headers)?;
        Ok(row)
    }

    #[cfg(feature = "opentelemetry")]
    async fn insert_in_span(mut self) -> sqlx::Result<()> {
        let Ok(row) = &self.row else { return self.insert().await };
        let span = super::spans::start(row, &mut self.headers);
        self.insert().await.inspect_err(|error| span.failed(error))
    }

    async fn insert(mut self) -> sqlx::Result<()> {
        let row = self.row().map_err(|refused| sqlx::Error::Encode(Box::new(refused)))?;
        D::insert(self.connection, self.shared.name, row).await?;
        self.shared.inserted.notify_one();
        Ok(())
    }
}

impl<'a, D: Storage> IntoFuture for Inserting<'a, D> {
    type Output = sqlx::Result<()>;
    type IntoFuture = Pin<Box<dyn Future<Output = Self::Output> + Send + 'a>>;

    fn into_future(self) -> Self::IntoFuture {
        #[cfg(feature = "opentelemetry")]
        let insert = self.insert_in_span();
        #[cfg(not(feature = "opentelemetry"))]
        let insert = self.insert();
        Box::pin(insert)
    }
}

impl<D: Storage> fmt::Debug for Inserting<'_, D> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Inserting").field("row", &self.row).finish_non_exhaustive()
    }
}
