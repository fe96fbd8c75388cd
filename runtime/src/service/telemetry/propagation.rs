//! Reads and writes W3C trace context in the headers of records and HTTP requests.

use opentelemetry::Context;
use opentelemetry::propagation::{Extractor, Injector, TextMapPropagator as _};
use opentelemetry_sdk::propagation::TraceContextPropagator;

use crate::librdkafka::Header;

const NAMES: [&str; 2] = ["traceparent", "tracestate"];

/// The context in the headers that `header` looks up. It is empty if they are missing or malformed.
pub(crate) fn extract<'a>(header: impl Fn(&str) -> Option<&'a [u8]>) -> Context {
    let values = ReceivedHeaders(NAMES.map(|name| str::from_utf8(header(name)?).ok()));
    TraceContextPropagator::new().extract_with_context(&Context::new(), &values)
}

/// The headers that carry a context. There are none if the context has no span.
#[derive(Debug, Default)]
pub(crate) struct TraceHeaders([String; 2]);

impl TraceHeaders {
    pub(crate) fn of(context: &Context) -> Self {
        let mut headers = Self::default();
        TraceContextPropagator::new().inject_context(context, &mut headers);
        headers
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&'static str, &str)> {
        NAMES.into_iter().zip(self.0.iter().map(String::as_str)).filter(|(_, value)| !value.is_empty())
    }

    /// Replaces the trace headers in `headers`. They are placed first, because failure headers must stay last.
    pub(crate) fn replace_in<'a>(&'a self, headers: &[Header<'a>]) -> Vec<Header<'a>> {
        if self.iter().next().is_none() {
            return headers.to_vec();
        }
        let others = headers.iter().filter(|(name, _)| !NAMES.iter().any(|own| own.as_bytes() == *name));
        self.iter().map(|(name, value)| (name.as_bytes(), Some(value.as_bytes()))).chain(others.copied()).collect()
    }
}

impl Injector for TraceHeaders {
    fn set(&mut self, name: &str, value: String) {
        if let Some(index) = index_of(name) {
            self.0[index] = value;
        }
    }
}

struct ReceivedHeaders<'a>([Option<&'a str>; 2]);

impl Extractor for ReceivedHeaders<'_> {
    fn get(&self, name: &str) -> Option<&str> {
        self.0[index_of(name)?]
    }

    fn keys(&self) -> Vec<&str> {
        NAMES.to_vec()
    }
}

fn index_of(name: &str) -> Option<usize> {
    NAMES.iter().position(|own| *own == name)
}
