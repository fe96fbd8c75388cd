//! Reads partition logs with plain Fetch requests, and accounts for every offset.
//!
//! A consumer silently skips transaction markers, aborted records and compacted offsets, and waits at an open
//! transaction. A search must report all of these, so it reads the record batches itself.
//!
//! * `client`: the connections of a search; `requests`: the requests, which the log index also sends.
//! * `batches`: the batches and the entries of a response; `legacy`: the formats before Kafka 0.11.

mod client;
pub(crate) mod requests;
pub(crate) mod batches;
mod legacy;
#[cfg(test)]
mod tests;

pub use self::batches::{Fetched, LogEntry, LogRecord};
pub use self::client::{FetchPosition, Leaders, LogClient, LogError, Visibility};
