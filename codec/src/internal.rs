//! What the runtime and the CLI share. It may change in any release.

mod tokens;
mod encoding;
#[cfg(feature = "admin")]
pub mod adoption;
pub mod bytes_root;
pub mod savepoint;

pub use encoding::{SchemaText, encode_identically};
pub use tokens::Tokens;
