//! Reads and writes the records of any topic, as JSON.
//!
//! * `scan`: reading a range of records; `produce`: validating, encoding and writing records; `input`: splitting a text into records.
//! * `null_keys`: which topics can take a record without a key.

mod scan;
mod produce;
mod null_keys;
mod input;

pub use self::input::{Input, InputKind};
pub use self::produce::{Acknowledgement, Draft, ProduceOptions, TopicProducer};
#[doc(hidden)]
pub use self::scan::{ScanEvent, ScanProgress};
pub use self::scan::{ScanSummary, TopicScan};
