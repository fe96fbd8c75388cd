//! Finds unresponsive brokers, to explain why an operation is slow.

use std::fmt;

use super::liveness::LivenessProbe;
use crate::client::connection::Connection;
use crate::model::error::Reason;

/// A broker that does not respond.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SilentBroker {
    /// The broker id; `None` if no broker responds, so that only addresses are known.
    pub id: Option<i32>,
    /// `host:port`.
    pub server: String,
    /// Whether it is the controller, or the broker that clients use as the controller. All changes go through it.
    pub is_controller: bool,
    /// How the request failed.
    pub reason: Reason,
}

impl fmt::Display for SilentBroker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { id, server, is_controller, reason } = self;
        let role = if *is_controller { ", the controller" } else { "" };
        match id {
            Some(id) => write!(f, "broker {id} at {server}{role}: {reason}"),
            None => write!(f, "{server}: {reason}"),
        }
    }
}

pub(crate) async fn silent(connection: &Connection) -> Vec<SilentBroker> {
    let mut probe = LivenessProbe::new(connection);
    probe.probe().await;
    probe.silent()
}
