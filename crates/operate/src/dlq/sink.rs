//! The dead letters of a sink connector, which a worker writes with headers of its own.

use records::dlq_headers::DeadLetterHeaders;
use records::{Place, Record};
use topology::internal::ir::{Connector, Topology};

use crate::failure::Failure;

/// The start of the name of each context header.
pub(super) const HEADER_PREFIX: &str = "__connect.errors.";

const NO_HEADERS: &str =
    "not recorded; set `errors.deadletterqueue.context.headers.enable: true` in the sink's `config`";

/// The failure of a dead letter; `None` if it is that of another sink. One without headers is its own origin.
pub(super) fn headers(sink: &Connector, record: &Record) -> Option<DeadLetterHeaders> {
    let text = |name: &str| {
        let name = format!("{HEADER_PREFIX}{name}");
        let header = record.headers.iter().rfind(|header| header.name == name.as_bytes())?;
        str::from_utf8(header.value.as_deref()?).ok()
    };
    if text("connector.name").is_some_and(|name| name != sink.name.as_str()) {
        return None;
    }
    let origin = || {
        let partition = text("partition")?.parse().ok()?;
        Some(Place { topic: text("topic")?.to_owned(), partition, offset: text("offset")?.parse().ok()? })
    };
    // The outer exceptions only say which stage has failed.
    let cause =
        text("exception.stacktrace").and_then(|trace| trace.rsplit("\nCaused by: ").next()?.split("\n\t").next());
    Some(DeadLetterHeaders {
        origin: origin().unwrap_or_else(|| record.place.clone()),
        timestamp: record.timestamp,
        tries: 1,
        kind: match text("stage") {
            Some(stage) if stage.ends_with("_CONVERTER") => "poison",
            _ => "failed",
        }
        .to_owned(),
        error: topology::mask_passwords(cause.or(text("exception.message")).unwrap_or(NO_HEADERS).trim_end()),
        service: sink.name.to_string(),
        failed_at: None,
    })
}

/// Why a sink has no queue.
pub(super) fn no_queue(topology: &Topology, sink: &Connector) -> Failure {
    let problem = format!("`{}` has no dead-letter queue", sink.name);
    match &sink.dead_letters {
        Some(topic) => Failure::usage(format!("{problem}: topic `{}` does not exist", topology[topic.value].name))
            .help("run `topology apply` to create it"),
        None => Failure::usage(problem).help("name a topic under its `dead_letters`, and set `errors.tolerance: all`"),
    }
}
