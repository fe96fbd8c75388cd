//! The result of handling a request, and the effects that the state machine asks the server to perform.

use std::time::Duration;

use kafka_protocol::messages::ResponseKind;

/// Identifies a request, so that it can be answered after it was parked. Unique for the life of the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct RequestId(pub(crate) u64);

#[derive(Debug)]
pub(crate) enum Outcome {
    /// Send this response now.
    Reply(Box<ResponseKind>),
    /// The handler responds later, by calling [`Machine::reply`](super::Machine::reply) with the request's id.
    Parked,
    /// Send no response, as for `Produce` with `acks=0`.
    NoResponse,
    /// Close the connection without a response.
    Close,
    /// Send the response after a delay, then close the connection. Used when authentication fails.
    ReplyThenClose { response: Box<ResponseKind>, after: Duration },
}

impl<R: Into<ResponseKind>> From<R> for Outcome {
    fn from(response: R) -> Self {
        Self::Reply(Box::new(response.into()))
    }
}

/// A side effect that the server performs for the state machine.
#[derive(Debug)]
pub(crate) enum Effect {
    /// Send the response to a parked request.
    Reply(RequestId, Box<ResponseKind>),
    /// Close a broker's listeners and connections.
    StopBroker(i32),
    /// Reopen a broker's listeners on the same ports.
    StartBroker(i32),
}
