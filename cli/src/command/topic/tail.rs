//! `topic tail`: prints the records of a topic as they arrive.

use std::ops::ControlFlow;

use operate::context::ClusterContext;
use operate::monitor::{self, Omission, OmissionReason};
use operate::topic::{ScanEvent, ScanProgress, TopicScan};
use records::Point;
use records::internal::Deserializers;

use crate::args::{Format, TailArgs};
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
    let is_declared = context.declared(&topic).is_some() && chosen == Deserializers::default();
    let formats = if is_declared { Formats::Implied } else { Formats::Labelled };
    let omissions = monitor::unreadable_offsets(&context, std::slice::from_ref(&topic), &args.partition, from)?;
    let terminal = scope.terminal;
    let (unavailable, omissions): (Vec<_>, Vec<_>) = omissions
        .into_iter()
        .partition(|omission| matches!(omission.reason, OmissionReason::Offline | OmissionReason::Timeout));
    for omission in &omissions {
        report_omission(omission, terminal);
    }
    let late: Vec<_> =
        unavailable.iter().flat_map(|omission| &omission.partitions).map(|offsets| offsets.partition).collect();
    let mut print = |event: ScanEvent<'_>| {
        match (event, args.format) {
            (ScanEvent::Record(_, _, document), Format::Json) => terminal.result(&format!("{document}\n")),
            (ScanEvent::Record(found, _, document), Format::Human) => {
                terminal.result(&record::line(&found.place, document, formats, terminal.color_stdout));
            }
            (ScanEvent::Inapplicable(why), _) => terminal.report(&format!("warning: so far, {}", harmless(why))),
        }
        if terminal::is_stdout_closed() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    };
    let (mut offsets, mut progress, mut result) = (0, ScanProgress::default(), Ok(()));
    let wants_more = |progress: &ScanProgress| {
        args.limit.is_none_or(|limit| progress.matched < limit) && !terminal::is_stdout_closed()
    };
    for partitions in passes(&context, &topic, args, &late)? {
        if result.is_err() || (progress.read > 0 && !wants_more(&progress)) {
            break;
        }
        if !late.is_empty() && (partitions.is_empty() || partitions.iter().any(|number| late.contains(number))) {
            let late: Vec<_> = late.iter().map(|number| format!("partition {number}")).collect();
            terminal.report(&format!("warning: waiting for a leader to read {}", late.join(", ")));
        }
        let mut scan = TopicScan::new(&context, &topic, &partitions, from)?.with_deserializers(chosen);
        if !args.until_end {
            scan = scan.follow();
            let count = counted(scan.partition_count(), "partition");
            scope.terminal.step("Following", &format!("{topic} ({count}); press Ctrl-C to stop"));
            let report = move |omission: &Omission| report_omission(omission, terminal);
            monitor::watch_open_transactions(&context, (&topic, &args.partition), &omissions, report)?;
        }
        offsets += scan.offset_count().unwrap_or_default();
        result = scan.run_with_progress(args.filter.as_ref(), args.limit, &mut progress, &mut print);
    }
    let skipped = offsets.saturating_sub(progress.read);
    if skipped > 0 && result.is_ok() && wants_more(&progress) {
        let skipped = counted(skipped, "offset");
        terminal.info(&format!("note: skipped {skipped} of transaction markers, aborted records or compacted records"));
    }
    // Ctrl-C is the normal way to stop.
    result.or_else(|failure| if failure.is_interrupt() { Ok(()) } else { Err(failure) })?;
    if args.filter.is_some() {
        report_filter(&progress, scope)?;
    }
    Ok(ExitStatus::Clean)
}

/// The partitions of each scan. Up to the end, those without a leader come last, so that they do not hold up the others.
fn passes(context: &ClusterContext, topic: &str, args: &TailArgs, late: &[i32]) -> Result<Vec<Vec<i32>>, Failure> {
    if late.is_empty() || !args.until_end {
        return Ok(vec![args.partition.clone()]);
    }
    let mut available = if args.partition.is_empty() { context.partitions(topic)? } else { args.partition.clone() };
    available.retain(|number| !late.contains(number));
    Ok([available, late.to_vec()].into_iter().filter(|partitions| !partitions.is_empty()).collect())
}

fn report_omission(omission: &Omission, terminal: Terminal) {
    if omission.may_hide_matches {
        terminal.report(&format!("warning: {}", harmless(&omission.message)));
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
