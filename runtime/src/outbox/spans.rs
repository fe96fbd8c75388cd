//! Stores the trace context with an inserted row, so that any relay can continue the trace.

use super::row::{Headers, Row};
use crate::librdkafka::Header;
use crate::record::error::Chain;
use crate::service::telemetry::tracer::{Operation, ProducerSpan, SpanError, Tracer, tombstone_attribute};

/// Starts the span of an insert, and puts its context into `headers`.
pub(super) fn start(row: &Row, headers: &mut Headers) -> ProducerSpan {
    let own: Vec<Header<'_>> = headers.iter().map(|(name, value)| (name.as_bytes(), Some(value.as_slice()))).collect();
    let span = Operation::Create.on(&row.topic, tombstone_attribute(row.value.as_deref()));
    let span = Tracer::global().produce(span, &own);
    let owned = |(name, value): Header<'_>| (String::from_utf8_lossy(name).into(), value.unwrap_or_default().to_vec());
    *headers = span.headers.replace_in(&own).into_iter().map(owned).collect();
    span
}

impl SpanError for sqlx::Error {
    fn describe(&self) -> Option<(&'static str, String)> {
        Some((if matches!(self, Self::Encode(_)) { "refused" } else { "database" }, Chain(self).to_string()))
    }
}
