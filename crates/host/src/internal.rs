//! What only the other crates of this workspace use. It may change in any release.

pub mod open_files;
