//! Reads the catalog of the database behind a Debezium source.
//!
//! It logs in as the connector does, reads no rows and changes nothing. It knows neither manifests nor Kafka.
//!
//! * `source`: the settings of a connector.
//! * `session`: the login and the queries; `read`: one session for each database; `tls`: connections
//!   with OpenSSL, if the feature `tls` is on. Otherwise the driver uses rustls.
//! * `table`: tables and columns; `catalog`: what one source sees of its database.
//! * `finding`: what keeps a topic from being equal to its table.
//! * `postgres`, `mysql`: the queries, the column types and the requirements of each server.
//! * `encoding`: how Debezium writes a value; `schema`: the JSON Schemas of a table.

mod source;
mod session;
#[cfg(feature = "tls")]
mod tls;
mod read;
mod table;
mod catalog;
mod finding;
mod postgres;
mod mysql;
mod encoding;
mod schema;

/// For the crates of this workspace. It may change in any release.
#[doc(hidden)]
pub mod internal {
    pub use crate::catalog::{Catalog, SlotState};
    pub use crate::finding::{Finding, Impact};
    pub use crate::read::read;
    pub use crate::schema::{ColumnChange, Part, TableSchema};
    pub use crate::session::Error;
    pub use crate::source::{Dialect, Source};
}
