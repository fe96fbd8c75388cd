//! Starts a span for an outgoing record, and puts its context into the record's headers.

use std::sync::Arc;

use super::{Delivery, Producer};
use crate::librdkafka::{Header, Outgoing};
use crate::record::error::SendError;
use crate::service::telemetry::tracer::{Operation, ProducerSpan, Tracer, tombstone_attribute};

/// The span of a record, which is empty if the service is not traced.
#[derive(Debug)]
pub(crate) struct RecordSpan(Option<ProducerSpan>);

impl Producer {
    /// Sets the tracer of a producer that has not been cloned yet.
    pub(super) fn with_tracer(mut self, tracer: Option<Tracer>) -> Self {
        if let Some(shared) = Arc::get_mut(&mut self.shared) {
            shared.tracer = tracer;
        }
        self
    }

    /// Starts the span of a record whose acknowledgement is not awaited individually.
    pub(crate) fn create_span(&self, record: &Outgoing<'_>) -> RecordSpan {
        self.span(Operation::Create, record)
    }

    /// Starts the span of a record that ends with its acknowledgement.
    pub(super) fn send_span(&self, record: &Outgoing<'_>) -> RecordSpan {
        self.span(Operation::Send, record)
    }

    fn span(&self, operation: Operation, record: &Outgoing<'_>) -> RecordSpan {
        RecordSpan(self.shared.tracer.as_ref().map(|tracer| {
            let span = operation.on(self.shared.topics[record.topic].topic, tombstone_attribute(record.value));
            tracer.produce(span, record.headers)
        }))
    }
}

impl RecordSpan {
    /// The record with the context of this span. `headers` provides the storage.
    pub(crate) fn inject<'a: 'h, 'h>(
        &'a self,
        record: &Outgoing<'a>,
        headers: &'h mut Vec<Header<'a>>,
    ) -> Outgoing<'h> {
        let Some(span) = &self.0 else { return *record };
        *headers = span.headers.replace_in(record.headers);
        Outgoing { headers, ..*record }
    }

    /// Marks the span as failed if `outcome` is an error.
    pub(crate) fn record<T>(&self, outcome: &Result<T, SendError>) {
        if let (Some(span), Err(error)) = (&self.0, outcome) {
            span.failed(error);
        }
    }

    /// Records the position of an acknowledged record, or the error.
    pub(super) fn record_delivery(&self, outcome: &Result<Delivery, SendError>) {
        match (&self.0, outcome) {
            (Some(span), Ok(delivery)) => span.delivered(delivery.partition, delivery.offset),
            _ => self.record(outcome),
        }
    }
}
