//! Asks whether a topic accepts a record, by writing it in a transaction that is aborted.

use tokio::sync::oneshot;

use super::buffer::RecordBuffer;
use super::limits::Refusal;
use crate::librdkafka::Outgoing;

/// Sends a probe to the commit thread, or drops it if that thread has exited.
pub(crate) struct Prober(pub(crate) Box<dyn Fn(Probe) + Send + Sync>);

/// A record that is written in a transaction of its own, which is aborted.
#[derive(Debug)]
pub(crate) struct Probe {
    pub(crate) record: RecordBuffer,
    pub(crate) responder: oneshot::Sender<Result<(), Refusal>>,
}

impl Prober {
    /// Returns the broker's verdict, or `None` if the probe failed for another reason.
    pub(crate) async fn probe(&self, record: &Outgoing<'_>) -> Option<Result<(), Refusal>> {
        let ((responder, response), mut buffer) = (oneshot::channel(), RecordBuffer::default());
        buffer.push(0, record);
        (self.0)(Probe { record: buffer, responder });
        response.await.ok()
    }
}
