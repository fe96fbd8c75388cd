//! Names the record that a handler is processing in the events that it logs.
//!
//! An application's subscriber gets a span. A span costs more than a simple handler, so the service's own subscriber
//! disables it, and reads the record from the task when it formats an event.

use std::fmt;

use tracing::{Event, Instrument as _, Level, Span, Subscriber};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

use super::LogFormat;

pub(super) const TARGET: &str = "topology_runtime::handler";
const FIELD: &str = "record";

tokio::task_local! {
    static CURRENT: RecordPosition;
}

/// Where a record, or the first record of a batch, was read.
#[derive(Clone, Copy)]
pub(crate) struct RecordPosition {
    pub(crate) topic: &'static str,
    pub(crate) partition: i32,
    pub(crate) offset: i64,
}

/// Adds the field `record` to the lines of another formatter.
pub(super) struct WithRecord<F>(pub(super) F, pub(super) LogFormat);

impl RecordPosition {
    /// Makes this the record of the events that `handling` logs.
    #[inline]
    pub(crate) fn scope<F: Future>(self, handling: F) -> impl Future<Output = F::Output> {
        CURRENT.scope(self, handling.instrument(self.span()))
    }

    /// It has the highest level, so that no level filter separates it from an event.
    #[inline]
    fn span(self) -> Span {
        let Self { topic, partition, offset } = self;
        // Without a subscriber, `tracing` would pass each span to the crate `log`, as an error.
        if !tracing::span_enabled!(target: TARGET, Level::ERROR) {
            return Span::none();
        }
        tracing::error_span!(target: TARGET, "record", topic, partition, offset)
    }
}

impl<S, N, F> FormatEvent<S, N> for WithRecord<F>
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
    F: FormatEvent<S, N>,
{
    fn format_event(&self, context: &FmtContext<'_, S, N>, mut writer: Writer<'_>, event: &Event<'_>) -> fmt::Result {
        let Self(inner, format) = self;
        let current = CURRENT.try_with(|position| *position).ok();
        let Some(RecordPosition { topic, partition, offset }) =
            current.filter(|_| event.metadata().fields().field(FIELD).is_none())
        else {
            return inner.format_event(context, writer, event);
        };
        let mut line = String::new();
        inner.format_event(context, Writer::new(&mut line), event)?;
        let line = line.strip_suffix('\n').unwrap_or(&line);
        match format {
            LogFormat::Text => writeln!(writer, "{line} {FIELD}={topic}:{partition}:{offset}"),
            // The name of a topic needs no escapes.
            LogFormat::Json => writeln!(
                writer,
                r#"{},"{FIELD}":{{"topic":"{topic}","partition":{partition},"offset":{offset}}}}}"#,
                line.strip_suffix('}').unwrap_or(line)
            ),
        }
    }
}
