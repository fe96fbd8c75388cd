//! What the runtime and the CLI share. It may change in any release.

mod tokens;
mod encoding;
pub mod bytes_root;

pub use encoding::{SchemaText, encode_identically};
pub use tokens::Tokens;
