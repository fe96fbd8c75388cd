//! The state of a client connection, and the context that a handler gets for each request.

use std::net::IpAddr;

use super::{Machine, RequestId};
use crate::api::security::{Principal, sasl};
use crate::protocol::Timestamp;
use crate::storage::metadata::acl::{Operation, ResourceType};

/// Identifies a connection. Unique for the life of the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct ConnectionId(pub(crate) u64);

/// The state of a connection, owned by the task that serves its socket.
#[derive(Debug)]
pub(crate) struct Connection {
    pub(crate) id: ConnectionId,
    /// The broker that accepted the connection.
    pub(crate) broker: i32,
    pub(crate) listener: String,
    pub(crate) peer: IpAddr,
    pub(crate) principal: Principal,
    pub(crate) sasl: sasl::Exchange,
    /// The request handling time that has not yet been charged to the request quota, in nanoseconds.
    pub(crate) spent: u64,
    /// How long to mute the connection after a throttled request that has no response, in milliseconds.
    pub(crate) mute_ms: i64,
}

impl Connection {
    pub(crate) fn new(id: ConnectionId, broker: i32, listener: &str, peer: IpAddr) -> Self {
        let (principal, sasl) = (Principal::anonymous(), sasl::Exchange::default());
        Self { id, broker, listener: listener.to_owned(), peer, principal, sasl, spent: 0, mute_ms: 0 }
    }
}

/// The context of one request, like Kafka's `RequestContext`.
#[derive(Clone, Debug)]
pub(crate) struct Context {
    pub(crate) now: Timestamp,
    pub(crate) request_id: RequestId,
    pub(crate) connection: ConnectionId,
    /// The broker that received the request. It rejects partitions it does not lead and keys it does not coordinate.
    pub(crate) broker: i32,
    pub(crate) listener: String,
    pub(crate) peer: IpAddr,
    pub(crate) principal: Principal,
    pub(crate) client_id: String,
    pub(crate) version: i16,
}

impl Context {
    /// Whether the ACLs allow the principal to perform the operation on the named resource.
    pub(crate) fn is_authorized(
        &self,
        machine: &Machine,
        operation: Operation,
        kind: ResourceType,
        name: &str,
    ) -> bool {
        crate::api::security::authorizer::allows(machine, self, operation, kind, name)
    }
}
