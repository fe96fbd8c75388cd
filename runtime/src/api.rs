//! The public modules that gather items of several layers.

#[cfg(feature = "streams")]
mod aliases;
#[cfg(feature = "streams")]
pub mod stream;

/// How keys and values are encoded: one marker type for each format.
///
/// The markers have no values; they appear in the types of [`Topic`](crate::Topic). Data with a schema uses Confluent's wire format: a
/// zero byte, the schema id as four big-endian bytes, for Protobuf the message indexes, and the body. Everything else is encoded as
/// Kafka's own serializers do it.
pub mod format {
    pub use crate::schema::format::*;
    #[cfg(feature = "streams")]
    pub use crate::streams::format::{Changes, Partials, Plain, Responses, Subtotals, TableChanges};
}

/// Sending records: the producer that handlers and services use, and the service that only produces.
///
/// The producer is idempotent: within one process, records are written once and in order for each partition, even if
/// connections break. It partitions keys by murmur2, like the Java client, unless their topic has another partitioner.
pub mod producer {
    pub use crate::client::producer::{Delivery, Payload, Producer, Queueing, Sending};
    #[cfg(feature = "streams")]
    pub use crate::eventsourcing::client::{CommandError, CommandRequest, CommandRequest as Asking};
    pub use crate::producer_service::ProducerService;

    /// A transactional outbox: records wait in a table of your database, and a relay writes each to Kafka once.
    #[cfg(feature = "outbox")]
    pub mod outbox {
        pub use crate::outbox::*;
    }
}
