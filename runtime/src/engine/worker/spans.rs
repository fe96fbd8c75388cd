//! Starts the spans in which records are processed.
//!
//! One span covers all attempts at a record and its `on_error`, so the write to a failure topic is a child of it.

use opentelemetry::trace::get_active_span;
use opentelemetry::{Context, KeyValue};

use super::{Halted, Worker};
use crate::engine::EngineTask;
use crate::engine::failure::Failure;
use crate::engine::failure_router::failure_kind;
use crate::engine::raw::RawRecord;
use crate::service::telemetry::propagation;
use crate::service::telemetry::tracer::{self, Operation, SpanError};

const GROUP: &str = "messaging.consumer.group.name";

impl<H: EngineTask> Worker<H> {
    /// Starts the span of a record, as a child of the span that produced it. Watermark markers have no span.
    pub(super) fn process_span(&self, raw: &RawRecord<'_>) -> Option<Context> {
        let (tracer, group) = self.task_context.tracer.as_ref().filter(|_| raw.is_record())?;
        let attributes = [
            KeyValue::new(GROUP, *group),
            tracer::partition_attribute(raw.partition),
            tracer::offset_attribute(raw.offset),
        ];
        let attributes = attributes.into_iter().chain(tracer::tombstone_attribute(raw.value));
        let (span, producer) = (Operation::Process.on(self.task.topic(raw.input), attributes), raw.trace_context());
        Some(tracer.start(span.with_links(vec![tracer::link(&producer)]), &producer))
    }

    /// Starts the span of a batch. A span has only one parent, so it begins a trace and links to each record.
    pub(super) fn batch_span(&self, raws: &[RawRecord<'_>]) -> Option<Context> {
        let (tracer, group) = self.task_context.tracer.as_ref()?;
        let attributes = [
            KeyValue::new(GROUP, *group),
            tracer::partition_attribute(self.partition_state().partition()),
            KeyValue::new("messaging.batch.message_count", i64::try_from(raws.len()).unwrap_or(i64::MAX)),
        ];
        let links = raws.iter().map(|raw| tracer::link(&raw.trace_context())).collect();
        Some(tracer.start(Operation::Process.on(self.task.topic(0), attributes).with_links(links), &Context::new()))
    }
}

impl RawRecord<'_> {
    /// The context of the span that produced the record.
    pub(crate) fn trace_context(&self) -> Context {
        propagation::extract(|name| self.header(name))
    }
}

/// Adds a failed attempt to the current span.
pub(super) fn attempt_failed(failure: &Failure) {
    let attributes = vec![
        KeyValue::new("exception.type", failure_kind(failure)),
        KeyValue::new("exception.message", failure.to_string()),
    ];
    get_active_span(|span| span.add_event("exception", attributes));
}

/// Marks the current span as failed, after the last attempt.
pub(super) fn record_failed(failure: &Failure) {
    get_active_span(|span| failure.record(&span));
}

impl SpanError for Failure {
    fn describe(&self) -> Option<(&'static str, String)> {
        (!matches!(self, Self::UnknownSchema { .. })).then(|| (failure_kind(self), self.to_string()))
    }
}

/// `Halted` marks no span: a record that stops the service has marked its own, and a rebalance is not an error.
impl SpanError for Halted {
    fn describe(&self) -> Option<(&'static str, String)> {
        None
    }
}
