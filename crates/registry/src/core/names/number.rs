//! Versions and schema ids. Both range from 1 to 2^31-1, the positive values of a Java `int`.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::core::error::{ApiError, truncated};

/// The version of a schema under a subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "i64")]
pub(crate) struct Version(u32);

impl Version {
    pub(crate) const FIRST: Self = Self(1);

    pub(crate) fn get(self) -> u32 {
        self.0
    }

    /// The next version, or `None` on overflow.
    pub(crate) fn next(self) -> Option<Self> {
        Self::try_from(i64::from(self.0) + 1).ok()
    }
}

impl TryFrom<i64> for Version {
    type Error = String;

    fn try_from(number: i64) -> Result<Self, String> {
        positive(number).map(Self).ok_or_else(|| format!("version {number} is not between 1 and 2147483647"))
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The version in a request: a number, `latest` or `-1`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum VersionSelector {
    Exactly(Version),
    Latest,
}

impl FromStr for VersionSelector {
    type Err = ApiError;

    fn from_str(text: &str) -> Result<Self, ApiError> {
        if text.eq_ignore_ascii_case("latest") || text == "-1" {
            return Ok(Self::Latest);
        }
        let number = text.parse::<i64>().ok().and_then(|number| Version::try_from(number).ok());
        number.map(Self::Exactly).ok_or_else(|| ApiError::InvalidVersion(truncated(text)))
    }
}

/// The id of a schema within its context. Serialized Kafka records name their schema by this id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "i64")]
pub(crate) struct SchemaId(u32);

impl SchemaId {
    pub(crate) const FIRST: Self = Self(1);

    /// The next id, or `None` on overflow.
    pub(crate) fn next(self) -> Option<Self> {
        Self::try_from(i64::from(self.0) + 1).ok()
    }
}

impl TryFrom<i64> for SchemaId {
    type Error = String;

    fn try_from(number: i64) -> Result<Self, String> {
        positive(number).map(Self).ok_or_else(|| format!("schema id {number} is not between 1 and 2147483647"))
    }
}

impl fmt::Display for SchemaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Returns `number` if it is between 1 and 2^31-1.
fn positive(number: i64) -> Option<u32> {
    i32::try_from(number).ok().and_then(|number| u32::try_from(number).ok()).filter(|&number| number > 0)
}
