//! Whether brokers answer.

use serde::Serialize;

/// Whether the brokers of a cluster answer at this moment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Pulse {
    /// Every broker that the cluster has, or had a while ago, by id.
    pub brokers: Vec<BrokerPulse>,
}

/// Whether a broker answers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct BrokerPulse {
    /// Its id.
    pub id: i32,
    /// Where clients reach it.
    pub address: String,
    /// Why it does not answer: a phrase.
    pub problem: Option<String>,
    /// For how long it has not answered, in milliseconds.
    pub silent_ms: u64,
}
