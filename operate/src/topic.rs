//! Reads and writes the records of any topic, as JSON.
//!
//! * `scan`: reading a range of records; `produce`: validating, encoding and writing records.

mod scan;
mod produce;

pub use self::produce::{Acknowledgement, Draft, ProduceOptions, TopicProducer};
pub use self::scan::{ScanSummary, TopicScan};
