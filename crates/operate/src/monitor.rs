//! Collects the data that the console shows.
//!
//! A page must load even if the cluster is large or the registry is down, so reads here are limited in time and size.

mod history;
mod scan;
mod search;
mod tail;
mod unread;
mod dead_letters;
mod error_groups;
mod produce;
mod decoding;
mod schema_versions;
mod subjects;
mod fields;
mod process;
mod instances;
mod shared_page;
mod scrape;
mod entity;

pub use monitoring::omission::{Omission, OmissionReason};
pub use monitoring::search::Isolation;

pub(crate) use self::dead_letters::DlqCounts;
pub use self::dead_letters::dead_letters;
pub use self::entity::entity_history;
pub use self::error_groups::dead_letters_by_error;
pub use self::history::LagHistory;
pub use self::instances::{Directory, ServiceAddress};
pub use self::process::{process_details, process_log};
pub use self::produce::{preview_record, produce_record, sample_record};
pub use self::scan::{scan, search_topics};
pub use self::search::search;
pub use self::subjects::{schema_fields, subject_names, subjects, versions};
pub use self::tail::{tail, tail_topic};
pub use self::unread::unreadable_dead_letters;
pub use crate::log::lag::observe_lag;
