//! The expected traffic of topics and the cost budget, for estimates.

use crate::pricing::Provider;
use crate::source::{Location, Spanned};

/// The expected traffic of a topic.
#[derive(Clone, Debug, PartialEq)]
pub struct Traffic {
    /// Where `traffic` is written.
    pub declared: Location,
    /// The average number of records per second; positive.
    pub rate: f64,
    /// The ratio of peak to average rate. Default: 2.
    pub peak: f64,
    /// The uncompressed size of a record's key, value and headers, in bytes. Default: [`Traffic::SIZE`].
    pub size: Option<u32>,
    /// The compression ratio of batches. Default: 1, uncompressed.
    pub compression: f64,
    /// The number of consumer groups outside the manifest. Default: 0.
    pub readers: u32,
    /// The number of distinct keys, which determines the size of a compacted topic.
    pub keys: Option<u32>,
}

impl Traffic {
    /// The assumed size of a record, in bytes.
    pub const SIZE: u32 = 1000;
}

/// The cost budget of a system.
#[derive(Clone, Debug, PartialEq)]
pub struct Budget {
    /// The provider whose prices apply.
    pub provider: Spanned<Provider>,
    /// In US dollars a month.
    pub dollars: f64,
    /// Its source location.
    pub declared: Location,
}
