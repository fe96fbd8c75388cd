//! `topic tail`: prints the records of a topic as they arrive.

use std::ops::ControlFlow;

use operate::topic::{ScanSummary, TopicScan};
use records::Point;

use crate::args::{Format, TailArgs};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::plural::counted;
use crate::render::record;
use crate::session::Session;
use crate::terminal;

pub(crate) fn run(args: &TailArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let context = Session::open(scope, &args.endpoints)?.context;
    let from = args.from.unwrap_or(if args.until_end { Point::Earliest } else { Point::Latest });
    let topic = context.topic_named(&args.topic);
    let mut scan = TopicScan::new(&context, &topic, &args.partition, from)?;
    if !args.until_end {
        scan = scan.follow();
        let count = counted(scan.partition_count(), "partition");
        scope.terminal.step("Following", &format!("{topic} ({count}); press Ctrl-C to stop"));
    }
    let summary = scan.run(args.filter.as_ref(), args.limit, |found, decoded, document| {
        scope.terminal.result(&match args.format {
            Format::Json => format!("{document}\n"),
            Format::Human => record::line(found, decoded, scope.terminal.color_stdout),
        });
        if terminal::is_stdout_closed() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    });
    match summary {
        Ok(ScanSummary { read, matched: 0, missing_fields }) if args.filter.is_some() => {
            let fields: String = missing_fields.iter().map(|field| format!("; no record has `{field}`")).collect();
            let records = counted(read, "record");
            scope.terminal.info(&format!("no record matches the filter ({records} read){fields}"));
        }
        // Ctrl-C is the normal way to stop.
        Err(failure) if !failure.is_interrupt() => return Err(failure),
        _ => {}
    }
    Ok(ExitStatus::Clean)
}
