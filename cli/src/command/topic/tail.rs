//! `topic tail`: prints the records of a topic as they arrive.

use std::borrow::Cow;
use std::ops::ControlFlow;

use operate::internal::monitor::{Isolation, Omission, OmissionReason};
use operate::topic::{ScanEvent, ScanProgress, TopicScan};
use records::Point;
use records::internal::{Deserializers, FORBIDDEN_NULL};
use serde_json::Value;
use topology::internal::ir::{Payload, Service, Topology};

use crate::args::{Format, IsolationLevel, TailArgs};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::plural::counted;
use crate::render::record::{self, Formats, harmless};
use crate::session::Session;
use crate::terminal::{self, Terminal};

pub(crate) fn run(args: &TailArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let context = Session::open(scope, &args.endpoints)?.context;
    let from = args.from.unwrap_or(if args.until_end { Point::Earliest } else { Point::Latest });
    let topic = context.topic_named(&args.topic);
    let chosen =
        Deserializers { key: args.key_deserializer, value: args.value_deserializer, headers: args.header_deserializer };
    let is_declared = operate::internal::context::manifest_of(&context)
        .is_some_and(|topology| topology.topics.iter().any(|it| it.name.as_str() == topic))
        && chosen == Deserializers::default();
    let formats = if is_declared { Formats::Implied } else { Formats::Labelled };
    let allows_null_key =
        operate::internal::context::manifest_of(&context).is_some_and(|topology| has_opaque_keys(topology, &topic));
    let isolation = match args.isolation_level {
        IsolationLevel::ReadCommitted => Isolation::ReadCommitted,
        IsolationLevel::ReadUncommitted => Isolation::ReadUncommitted,
    };
    let terminal = scope.terminal;
    let partitions = (topic.as_str(), args.partition.as_slice());
    let mut scan = TopicScan::with_isolation(&context, partitions, from, isolation)?.with_deserializers(chosen);
    if !args.until_end {
        scan = scan.follow();
        let count = counted(scan.partition_count(), "partition");
        terminal.step("Following", &format!("{topic} ({count}); press Ctrl-C to stop"));
    }
    let mut print = |event: ScanEvent<'_>| {
        match (event, args.format) {
            (ScanEvent::Record(_, _, document), Format::Json) => terminal.result(&format!("{document}\n")),
            (ScanEvent::Record(found, _, document), Format::Human) => {
                let shown = if allows_null_key { with_null_key(document) } else { Cow::Borrowed(document) };
                terminal.result(&record::line(&found.place, &shown, formats, terminal.color_stdout));
            }
            (ScanEvent::Inapplicable(why), _) => terminal.report(&format!("warning: so far, {}", harmless(why))),
            (ScanEvent::Omitted(omission), _) => report_omission(omission, terminal),
            (ScanEvent::Resumed { partition, offset }, _) => {
                terminal.report(&format!("note: reading partition {partition} again, from offset {offset}"));
            }
        }
        if terminal::is_stdout_closed() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    };
    let mut progress = ScanProgress::default();
    let result = scan.run_with_progress(args.filter.as_ref(), args.limit, &mut progress, &mut print);
    match result {
        Err(failure) if !failure.is_interrupt() => return Err(failure),
        Err(_) if args.until_end => {
            terminal.report("warning: interrupted before the end of the topic, so the result is incomplete");
        }
        // Ctrl-C is the normal way to stop following.
        _ => {}
    }
    if args.filter.is_some() {
        report_filter(&progress, scope)?;
    }
    Ok(ExitStatus::Clean)
}

/// Whether the keys are `bytes` that no service reads, so that none can fail on a null key.
fn has_opaque_keys(topology: &Topology, name: &str) -> bool {
    let mut read = topology.services.iter().flat_map(Service::reads);
    topology.topics.iter().any(|topic| topic.name.as_str() == name && topic.key.value == Payload::Bytes)
        && read.all(|topic| topology[topic.value].name.as_str() != name)
}

/// The record without the failure for its null key.
fn with_null_key(document: &Value) -> Cow<'_, Value> {
    let mut document = Cow::Borrowed(document);
    if document["unreadable"]["key"]["reason"] == FORBIDDEN_NULL
        && let Some(failures) = document.to_mut()["unreadable"].as_object_mut()
    {
        failures.remove("key");
    }
    document
}

fn report_omission(omission: &Omission, terminal: Terminal) {
    if omission.may_hide_matches {
        let is_open = omission.reason == OmissionReason::OpenTransaction;
        let remedy = if is_open { " `--isolation-level read_uncommitted` reads these records." } else { "" };
        terminal.report(&format!("warning: {}{remedy}", harmless(&omission.message)));
    } else {
        terminal.info(&format!("note: {}", omission.message));
    }
}

/// Says why the output might lack a record, and fails if the filter could not be applied to any.
fn report_filter(progress: &ScanProgress, scope: &Scope) -> Result<(), Failure> {
    let ScanProgress { read, matched, undecodable, tally } = progress;
    if let Some(error) = tally.error() {
        let help = "correct the filter, or choose another deserializer, such as `--value-deserializer json`";
        return Err(Failure::usage(harmless(&error)).help(help));
    }
    if let Some(warning) = tally.warning() {
        scope.terminal.info(&format!("warning: {}", harmless(&warning)));
    }
    if *undecodable > 0 {
        scope
            .terminal
            .info(&format!("warning: {} cannot be decoded, and may match too", counted(*undecodable, "record")));
    }
    if *matched == 0 {
        let fields: String = tally.missing_fields().iter().map(|field| format!("; no record has `{field}`")).collect();
        scope.terminal.info(&format!("no record matches the filter ({} read){fields}", counted(*read, "record")));
    }
    Ok(())
}
