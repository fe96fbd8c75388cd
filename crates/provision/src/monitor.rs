//! Reads the health of a cluster: readiness, consumer lag, topic sizes and broker liveness. It changes nothing.

pub(crate) mod status;
pub(crate) mod poller;
pub(crate) mod lag;
mod log_index;
pub(crate) mod layout;
pub(crate) mod settings;
pub(crate) mod sizes;
pub(crate) mod liveness;
pub(crate) mod unresponsive;
pub(crate) mod doctor;
