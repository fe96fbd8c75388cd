//! How much the clients of somebody may use of a cluster.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

/// What some clients may use.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Quota {
    /// Whose clients.
    pub clients: Clients,
    /// How much of what; never empty in a manifest.
    pub limits: Limits,
}

/// How much of what may be used.
pub type Limits = BTreeMap<Usage, Limit>;

/// The clients that share a quota: those of a user, those that call themselves by a client id, or those that do both. A name
/// that is absent stands for each one that has no quota of its own. Its JSON form is part of what clusters remember: it
/// never changes.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Clients(pub BTreeMap<Trait, Option<String>>);

/// What clients are told apart by.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Trait {
    /// Who they are.
    User,
    /// What they call themselves.
    ClientId,
}

/// Something that clients use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Usage {
    /// Bytes that are written, a second and broker.
    ProducerByteRate,
    /// Bytes that are read, a second and broker.
    ConsumerByteRate,
    /// Time of a broker's threads, in percent of one.
    RequestPercentage,
    /// Partitions that are created and deleted, a second.
    ControllerMutationRate,
}

/// How much: more than 0, and finite.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd, Serialize, Deserialize)]
#[serde(try_from = "f64", into = "f64")]
pub struct Limit(f64);

impl Usage {
    /// All of them.
    pub const ALL: [Self; 4] =
        [Self::ProducerByteRate, Self::ConsumerByteRate, Self::RequestPercentage, Self::ControllerMutationRate];

    /// Kafka's word, which is that of a manifest too.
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

/// It is never NaN.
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
