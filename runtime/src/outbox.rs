//! Records that are part of a person's own transaction: they wait in a table, and a relay writes each to Kafka once.
//!
//! A database and Kafka share no transaction. So an insert is part of the person's, and needs neither Kafka nor the registry;
//! the relay then notes in the database which rows it writes next, and commits a mark of that note in one transaction with the
//! records. Whoever goes on after it compares the two, and knows whether the rows are written.
//!
//! * `row`: a record as it waits, and how it becomes bytes without the ids of its schemas.
//! * `storage`: the tables, and every statement on them.
//! * `relay`: who writes the rows, one process at a time.
//! * `journal`: the relay's transactions in Kafka.
//! * `inserting`: a record on its way into the table.
//! * `service`: a service with an outbox.

mod inserting;
mod journal;
mod relay;
mod row;
mod service;
mod storage;

use std::fmt;
use std::sync::Arc;

use sqlx::Pool;
use tokio::sync::Notify;

use crate::schema::format::Format;
use crate::schema::topic::Topic;
use row::Encoder;

pub use inserting::Inserting;
#[doc(hidden)]
pub use row::Row;
pub use service::OutboxService;
pub use storage::Storage;
#[doc(hidden)]
pub use storage::{Next, Noted, Relayer};

/// Puts records into the outbox; cheap to clone, usable from any task.
pub struct Outbox<D: Storage> {
    shared: Arc<Shared>,
    database: Pool<D>,
}

/// What inserts and the relay of a process have in common.
struct Shared {
    /// Whose rows these are: several services can share the tables.
    name: &'static str,
    encoder: Encoder,
    /// Rung for every insert: its transaction may be committed soon.
    inserted: Notify,
}

impl Shared {
    fn new(name: &'static str, encoder: Encoder) -> Self {
        Self { name, encoder, inserted: Notify::new() }
    }
}

impl<D: Storage> Outbox<D> {
    /// Connections to the database, made when they are needed. Any other of the same database does as well.
    pub fn database(&self) -> &Pool<D> {
        &self.database
    }

    /// Makes the tables where they are missing. [`Storage::TABLES`] has them for migrations.
    pub async fn create_tables(&self) -> sqlx::Result<()> {
        D::create_tables(&mut *self.database.acquire().await?).await
    }

    /// Inserts a record as part of the transaction of `connection`. `.await` resolves once the row is there.
    ///
    /// The record is written to Kafka once the transaction is committed, and never if it is not. Transactions that follow each
    /// other are in order. Of two that are open at once that holds if the later one inserts after it has waited for the other,
    /// as it does to change the same row.
    pub fn insert<'a, K: Format, V: Format>(
        &'a self,
        connection: &'a mut D::Connection,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
        value: &V::Borrowed,
    ) -> Inserting<'a, D> {
        Inserting::new(&self.shared, connection, self.shared.encoder.row(topic, key, value))
    }
}

impl<D: Storage> Clone for Outbox<D> {
    fn clone(&self) -> Self {
        Self { shared: Arc::clone(&self.shared), database: self.database.clone() }
    }
}

impl<D: Storage> fmt::Debug for Outbox<D> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Outbox").field("name", &self.shared.name).finish_non_exhaustive()
    }
}
