//! Client quotas.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

/// A client quota.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Quota {
    /// The quota entity.
    pub clients: Clients,
    /// The limits; never empty in a manifest.
    pub limits: Limits,
}

/// The limit for each kind of usage.
pub type Limits = BTreeMap<Usage, Limit>;

/// A quota entity: a user, a client id, or both. An absent name means the default entity. Its JSON form is stored in
/// ownership records, and must never change.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Clients(pub BTreeMap<Trait, Option<String>>);

/// A quota entity type.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Trait {
    /// The user.
    User,
    /// The client id.
    ClientId,
}

/// A kind of usage that a quota limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Usage {
    /// Produced bytes per second and broker.
    ProducerByteRate,
    /// Fetched bytes per second and broker.
    ConsumerByteRate,
    /// Request handler time, as a percentage of one thread.
    RequestPercentage,
    /// Partitions created and deleted per second.
    ControllerMutationRate,
}

/// The value of a limit: positive and finite.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd, Serialize, Deserialize)]
#[serde(try_from = "f64", into = "f64")]
pub struct Limit(f64);

impl Usage {
    /// All variants.
    pub const ALL: [Self; 4] =
        [Self::ProducerByteRate, Self::ConsumerByteRate, Self::RequestPercentage, Self::ControllerMutationRate];

    /// Kafka's name for it, which is also the manifest key.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::ProducerByteRate => "producer_byte_rate",
            Self::ConsumerByteRate => "consumer_byte_rate",
            Self::RequestPercentage => "request_percentage",
            Self::ControllerMutationRate => "controller_mutation_rate",
        }
    }
}

impl Limit {
    /// The number.
    pub fn get(self) -> f64 {
        self.0
    }
}

/// A limit is never NaN.
impl Eq for Limit {}

impl TryFrom<f64> for Limit {
    type Error = String;

    fn try_from(number: f64) -> Result<Self, String> {
        if number.is_finite() && number > 0.0 {
            Ok(Self(number))
        } else {
            Err(format!("{number} is not a valid limit"))
        }
    }
}

impl From<Limit> for f64 {
    fn from(limit: Limit) -> Self {
        limit.0
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for Clients {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, (kind, name)) in self.0.iter().enumerate() {
            let noun = match kind {
                Trait::User => "user",
                Trait::ClientId => "client id",
            };
            f.write_str(if index > 0 { " with " } else { "" })?;
            match name {
                Some(name) => write!(f, "{noun} {name}")?,
                None => write!(f, "every other {noun}")?,
            }
        }
        Ok(())
    }
}
