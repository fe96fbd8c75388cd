//! Starts spans that follow OpenTelemetry's semantic conventions for messaging.
//!
//! Keys and values are never attributes, because they may contain personal data.

use std::sync::Arc;

use opentelemetry::global::{self, BoxedTracer};
use opentelemetry::trace::{FutureExt as _, Link, SpanBuilder, SpanKind, SpanRef, Status, TraceContextExt as _};
use opentelemetry::{Context, InstrumentationScope, KeyValue};

use super::propagation::{self, TraceHeaders};
use crate::librdkafka::Header;
use crate::record::error::{Chain, SendError};

#[derive(Clone, Debug)]
pub(crate) struct Tracer(Arc<BoxedTracer>);

/// The messaging operation of a span.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Operation {
    /// A record is handed to the client, and its acknowledgement is not awaited.
    Create,
    /// A record is sent and acknowledged.
    Send,
    /// A handler or a flow processes records.
    Process,
}

impl Operation {
    pub(crate) fn on(self, topic: &str, attributes: impl IntoIterator<Item = KeyValue>) -> SpanBuilder {
        let (name, kind) = match self {
            Self::Create => ("create", SpanKind::Producer),
            Self::Send => ("send", SpanKind::Producer),
            Self::Process => ("process", SpanKind::Consumer),
        };
        let common = [
            KeyValue::new("messaging.system", "kafka"),
            KeyValue::new("messaging.operation.name", name),
            KeyValue::new("messaging.operation.type", name),
            KeyValue::new("messaging.destination.name", topic.to_owned()),
        ];
        let span = SpanBuilder::from_name(format!("{name} {topic}")).with_kind(kind);
        span.with_attributes(common.into_iter().chain(attributes))
    }
}

impl Tracer {
    /// A tracer of the global provider. Without a provider, it records nothing and only propagates contexts.
    pub(crate) fn global() -> Self {
        let scope = InstrumentationScope::builder("topology-runtime").with_version(env!("CARGO_PKG_VERSION"));
        Self(Arc::new(global::tracer_with_scope(scope.build())))
    }

    /// Starts a span, and returns the context in which it is active.
    pub(crate) fn start(&self, span: SpanBuilder, parent: &Context) -> Context {
        parent.with_span(span.start_with_context(&*self.0, parent))
    }

    /// Starts the span of an outgoing record with these headers.
    ///
    /// The parent is the current span, unless the headers name another trace, as in a batch handler's output. The new
    /// span then belongs to that trace, and links to the current span.
    pub(crate) fn produce(&self, span: SpanBuilder, headers: &[Header<'_>]) -> ProducerSpan {
        let named = propagation::extract(|name| headers.iter().rfind(|(other, _)| *other == name.as_bytes())?.1);
        let (current, trace) = (Context::current(), |context: &Context| context.span().span_context().trace_id());
        let context = if named.has_active_span() && trace(&named) != trace(&current) {
            self.start(span.with_links(vec![link(&current)]), &named)
        } else {
            self.start(span, &current)
        };
        ProducerSpan { headers: TraceHeaders::of(&context), context }
    }
}

/// The span of an outgoing record. It ends when it is dropped.
#[derive(Debug)]
pub(crate) struct ProducerSpan {
    context: Context,
    pub(crate) headers: TraceHeaders,
}

impl ProducerSpan {
    pub(crate) fn delivered(&self, partition: i32, offset: i64) {
        self.context.span().set_attributes([partition_attribute(partition), offset_attribute(offset)]);
    }

    pub(crate) fn failed(&self, error: &impl SpanError) {
        error.record(&self.context.span());
    }
}

/// An error that can be the outcome of a span.
pub(crate) trait SpanError {
    /// The `error.type` attribute and the message, or `None` if this does not count as a failure.
    fn describe(&self) -> Option<(&'static str, String)>;

    /// Marks a span as failed.
    fn record(&self, span: &SpanRef<'_>) {
        if let Some((kind, message)) = self.describe() {
            span.set_attribute(KeyValue::new("error.type", kind));
            span.set_status(Status::error(message));
        }
    }
}

impl SpanError for SendError {
    fn describe(&self) -> Option<(&'static str, String)> {
        let kind = match self {
            Self::UndeclaredTopic { .. } => "undeclared_topic",
            Self::Refused { .. } => "refused",
            Self::Unavailable { .. } => "unavailable",
            Self::TimedOut { .. } => "timed_out",
            Self::Lost { .. } => "lost",
            Self::Closed { .. } => "closed",
        };
        Some((kind, Chain(self).to_string()))
    }
}

/// Runs a future in a context, and then ends its span, even if a handler still holds the context.
pub(crate) async fn in_span<T, E: SpanError>(
    context: Context,
    future: impl Future<Output = Result<T, E>>,
) -> Result<T, E> {
    let outcome = future.with_context(context.clone()).await.inspect_err(|error| error.record(&context.span()));
    context.span().end();
    outcome
}

/// A link to the span of a context. A span builder ignores it if the context has no span.
pub(crate) fn link(context: &Context) -> Link {
    Link::with_context(context.span().span_context().clone())
}

pub(crate) fn partition_attribute(partition: i32) -> KeyValue {
    KeyValue::new("messaging.destination.partition.id", partition.to_string())
}

pub(crate) fn offset_attribute(offset: i64) -> KeyValue {
    KeyValue::new("messaging.kafka.offset", offset)
}

/// Marks a record whose value is null.
pub(crate) fn tombstone_attribute(value: Option<&[u8]>) -> Option<KeyValue> {
    value.is_none().then(|| KeyValue::new("messaging.kafka.message.tombstone", true))
}
