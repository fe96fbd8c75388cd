//! Log files: one per process, rotated by size, and readable while they are written.
//!
//! Lines are stored as the process wrote them. The current file is `NAME.log`; older files are `NAME.log.1` and so on.

mod follow;
mod read;
mod sink;

pub use follow::Follow;
pub use read::tail;
pub use sink::Rotation;
pub(crate) use sink::Sink;

/// How many trailing log lines are shown when a process fails.
pub const EXCERPT: usize = 20;
