//! The transactional outbox: records are inserted in your database transaction, and a relay produces each exactly once.
//!
//! A database and Kafka cannot share a transaction. An insert is therefore part of your transaction, and needs neither
//! Kafka nor the schema registry. The relay records its next batch in the database under a unique mark, and commits
//! that mark to Kafka in the same transaction as the records. After a failure, the next relay compares the two marks to
//! learn whether the batch was produced.
//!
//! * `row`: the stored form of a record, and its encoding before schema ids are known.
//! * `storage`: the tables and all SQL statements.
//! * `relay`: produces the rows, from one instance at a time.
//! * `journal`: the relay's Kafka transactions.
//! * `inserting`: the builder for an insert.
//! * `service`: runs a service with an outbox.

mod inserting;
mod journal;
mod relay;
mod row;
mod service;
#[cfg(feature = "opentelemetry")]
mod spans;
mod storage;

use std::fmt;
use std::sync::Arc;

use sqlx::Pool;
use tokio::sync::Notify;

use crate::schema::format::Format;
use crate::schema::topic::Topic;
use crate::service::embed::ServiceHandle;
use row::Encoder;

pub use inserting::Inserting;
#[doc(hidden)]
pub use row::Row;
pub use service::OutboxService;
pub use storage::Storage;
#[doc(hidden)]
pub use storage::{Next, Noted, Relayer};

/// Inserts records into the outbox. Cheap to clone, and usable from any task.
pub struct Outbox<D: Storage> {
    shared: Arc<Shared>,
    database: Pool<D>,
    /// `None` until user code receives the outbox.
    service: Option<ServiceHandle>,
}

/// State shared by the inserts and the relay of a process.
struct Shared {
    /// The outbox name. Several services can share the tables.
    name: &'static str,
    encoder: Encoder,
    /// Notified on every insert, so that the relay polls sooner: the insert's transaction may commit soon.
    inserted: Notify,
}

impl Shared {
    fn new(name: &'static str, encoder: Encoder) -> Self {
        Self { name, encoder, inserted: Notify::new() }
    }
}

impl<D: Storage> Outbox<D> {
    /// The handle for health, metrics and shutdown.
    #[expect(clippy::missing_panics_doc, reason = "an outbox without a service never leaves this crate")]
    pub fn service(&self) -> &ServiceHandle {
        self.service.as_ref().expect("every outbox that user code receives has a service")
    }

    /// A pool that connects to the database on demand. Any other connection to the same database works too.
    pub fn database(&self) -> &Pool<D> {
        &self.database
    }

    /// Creates the outbox tables if they do not exist. [`Storage::TABLES`] has the SQL, for use in migrations.
    pub async fn create_tables(&self) -> sqlx::Result<()> {
        D::create_tables(&mut *self.database.acquire().await?).await
    }

    /// Inserts a record in the transaction of `connection`. `.await` completes once the row is inserted.
    ///
    /// The record is produced to Kafka if and only if the transaction commits. Records of consecutive transactions are
    /// produced in order. Concurrent transactions are ordered only if the second waits for the first before it inserts,
    /// for example because both update the same row.
    pub fn insert<'a, K: Format, V: Format>(
        &'a self,
        connection: &'a mut D::Connection,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
        value: &V::Borrowed,
    ) -> Inserting<'a, D> {
        let mut inserting = Inserting::new(&self.shared, connection, self.shared.encoder.row(topic, key, value));
        let schemas = self.shared.encoder.topics().iter().find(|schemas| schemas.declared == topic.name());
        for (name, text) in schemas.map_or(&[][..], |schemas| schemas.headers::<V>(value)) {
            inserting = inserting.header(&String::from_utf8_lossy(name), text.unwrap_or_default());
        }
        inserting
    }
}

impl<D: Storage> Clone for Outbox<D> {
    fn clone(&self) -> Self {
        Self { shared: Arc::clone(&self.shared), database: self.database.clone(), service: self.service.clone() }
    }
}

impl<D: Storage> fmt::Debug for Outbox<D> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Outbox").field("name", &self.shared.name).finish_non_exhaustive()
    }
}
