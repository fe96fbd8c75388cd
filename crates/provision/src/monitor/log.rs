//! Reads partition logs with plain Fetch requests, and accounts for every offset.
//!
//! A consumer silently skips transaction markers, aborted records and compacted offsets, and waits at an open
//! transaction. A search must report all of these, so it reads the record batches itself.
//!
//! * `client`: the requests; `batches`: the entries of a response.

mod client;
mod batches;

pub use self::batches::{Fetched, LogEntry, LogRecord};
pub use self::client::{FetchPosition, Leaders, LogClient, LogError, Visibility};
