//! Constructors and accessors that the tests of all handlers share.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use kafka_protocol::messages::ResponseKind;

use super::{ConnectionId, Context, Machine, Outcome, RequestId};
use crate::api::security::Principal;
use crate::protocol::Timestamp;
use crate::storage::config::Settings;
use crate::storage::log::Logs;
use crate::storage::metadata::journal::Journal;
use crate::storage::metadata::{Broker, Metadata};

impl Machine {
    /// Creates an in-memory cluster with the brokers `1..=brokers`, which have no rack and no endpoints.
    pub(crate) fn in_memory(settings: Settings, brokers: i32, now: Timestamp) -> Self {
        let mut machine = Self::new(settings, Metadata::default(), Journal::default(), Logs::default(), now);
        for id in 1..=brokers {
            machine.metadata.brokers.insert(id, Broker { id, rack: None, endpoints: BTreeMap::new(), alive: true });
        }
        machine
    }
}

impl Context {
    /// Creates the context of an anonymous request from localhost to broker 1.
    pub(crate) fn anonymous(client_id: &str, version: i16) -> Self {
        Self {
            now: 0,
            request_id: RequestId(1),
            connection: ConnectionId(1),
            broker: 1,
            listener: "PLAINTEXT".to_owned(),
            peer: IpAddr::V4(Ipv4Addr::LOCALHOST),
            principal: Principal::anonymous(),
            client_id: client_id.to_owned(),
            version,
        }
    }
}

impl Outcome {
    /// Returns the immediate response, and panics for any other outcome.
    pub(crate) fn unwrap_reply(self) -> ResponseKind {
        let Self::Reply(response) = self else { panic!("expected a response: {self:?}") };
        *response
    }
}
