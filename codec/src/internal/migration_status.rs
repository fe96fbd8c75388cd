//! What a service reports to the CLI during a migration, apart from its results and the progress of its reads.

use std::fmt;

use serde::{Deserialize, Serialize};

/// How far a migration has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MigrationStatus {
    /// This many entries were converted without being written.
    Checked(u64),
    /// The service waits for a line on stdin, which confirms that all instances have stopped. It exits when stdin closes.
    Ready,
    /// This many stored rows have passed through the stages that are derived.
    Derived(u64),
    /// This many entries were written in the transaction.
    Written(u64),
}

impl fmt::Display for MigrationStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Checked(count) => write!(f, "checked {count} entries"),
            Self::Ready => f.write_str("waiting for the savepoint"),
            Self::Derived(count) => write!(f, "derived the results of {count} rows"),
            Self::Written(count) => write!(f, "wrote {count} entries"),
        }
    }
}
