//! The connectors of Kafka Connect.

pub(crate) mod status;
pub(crate) mod client;
pub(crate) mod risk;
