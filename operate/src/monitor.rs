//! Collects the data that the console shows.
//!
//! A page must load even if the cluster is large or the registry is down, so reads here are limited in time and size.

mod lag;
mod history;
mod search;
mod tail;
mod dead_letters;
mod decoding;
mod subjects;
mod process;

pub use self::dead_letters::dead_letters;
pub use self::history::LagHistory;
pub use self::lag::observe_lag;
pub use self::process::{process_details, query_state};
pub use self::search::search;
pub use self::subjects::{subjects, versions};
pub use self::tail::tail;
