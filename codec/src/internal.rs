//! What the runtime and the CLI share. It may change in any release.

mod tokens;
mod encoding;
mod plain_key;
#[cfg(feature = "admin")]
pub mod adoption;
pub mod bytes_root;
#[cfg(feature = "admin")]
pub mod description;
pub mod dropped;
pub mod failure;
pub mod savepoint;
#[cfg(feature = "admin")]
pub mod migration;
#[cfg(feature = "admin")]
pub mod migration_status;
#[cfg(feature = "admin")]
pub mod reported;
pub mod rfc_3339;
#[cfg(feature = "admin")]
pub mod wanted_flow;

pub use encoding::{SchemaText, encode_identically};
pub use plain_key::escape_like_connect;
pub use tokens::Tokens;

/// The metadata of a committed offset.
pub mod offset_metadata {
    pub use crate::offset_metadata::parts::{CommittedTopic, HolderList, Mark, OffsetMetadata, name_hashes};
}
