//! `dlq`: lists, shows, replays and purges dead letters.

use operate::dlq::{DeadLetter, DeadLetterQueue, DlqFilter, DlqReplayOptions};
use operate::internal::content::Content;
use operate::internal::context::{ClusterContext, VALUE_TYPE};
use records::Place;
use serde_json::json;
use topology::internal::ir::Topology;

use crate::args::{DlqCommand, DlqListArgs, DlqPurgeArgs, DlqReplayArgs, DlqSelection, DlqShowArgs, Format};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::{Failure, FailureKind};
use crate::plural::counted;
use crate::render::record::{Formats, harmless, inline};
use crate::reports;
use crate::session::Session;
use crate::table::Table;

pub(crate) fn run(command: DlqCommand, scope: &Scope) -> Result<ExitStatus, Failure> {
    match command {
        DlqCommand::List(args) => list(&args, scope)?,
        DlqCommand::Show(args) => show(&args, scope)?,
        DlqCommand::Replay(args) => replay(&args, scope)?,
        DlqCommand::Purge(args) => purge(&args, scope)?,
    }
    Ok(ExitStatus::Clean)
}

fn list(args: &DlqListArgs, scope: &Scope) -> Result<(), Failure> {
    let context = Session::open(scope, &args.endpoints)?.context;
    let connectors =
        operate::internal::context::manifest_of(&context).into_iter().flat_map(Topology::existing_connectors);
    let sinks: Vec<_> = connectors.filter(|sink| args.service.is_none() && sink.dead_letters.is_some()).collect();
    let queues = match &args.service {
        Some(name) => vec![DeadLetterQueue::open(&context, name)?],
        None => match DeadLetterQueue::open_all(&context) {
            Err(failure) if failure.kind() == FailureKind::Usage && !sinks.is_empty() => Vec::new(),
            queues => queues?,
        },
    };
    let mut table = Table::new(&["SERVICE", "RECORD", "FAILED AT", "KIND", "ATTEMPTS", "REPLAYED", "ERROR"]);
    let (mut count, mut pending) = (0, 0);
    let selection = on_cluster(&context, &args.selection);
    let mut add = |queue: &DeadLetterQueue<'_>| {
        queue.list(filter(&selection), |letter| {
            count += 1;
            pending += usize::from(!letter.replayed);
            match args.format {
                Format::Json => scope.terminal.result(&format!("{}\n", json!(letter))),
                Format::Human => table.row(row(queue.owner.name(), &letter)),
            }
        })
    };
    queues.iter().try_for_each(&mut add)?;
    for sink in sinks {
        match DeadLetterQueue::open(&context, sink.name.as_str()).and_then(|queue| add(&queue)) {
            // A principal that may read the queues of services need not have access to those of sinks.
            Err(failure) if !failure.is_interrupt() && !queues.is_empty() => {
                scope.terminal.report(&format!("warning: not listed: `{}`: {}", sink.name, failure.problem()));
            }
            listed => listed?,
        }
    }
    if args.format == Format::Human {
        let text = format!("{table}{}, {pending} not replayed\n", counted(count, "dead letter"));
        scope.terminal.result(if count == 0 { "no dead letters\n" } else { &text });
    }
    for queue in &queues {
        warn_of_unrecognized(queue, "not listed", scope);
    }
    Ok(())
}

fn show(args: &DlqShowArgs, scope: &Scope) -> Result<(), Failure> {
    let (context, name) = (Session::open(scope, &args.endpoints)?.context, &args.service);
    let (selection, mut is_empty) = (on_cluster(&context, &args.selection), true);
    let queue = DeadLetterQueue::open(&context, name)?;
    queue.show(filter(&selection), |letter| {
        is_empty = false;
        scope.terminal.result(&match args.format {
            Format::Human => details(&letter),
            Format::Json => format!("{}\n", json!(letter)),
        });
    })?;
    warn_of_unrecognized(&queue, "not shown", scope);
    match selection.records.first() {
        Some(record) if is_empty => Err(Failure::usage(format!("`{name}` has no dead letter for record {record}"))
            .help(format!("`topology dlq list {name}` lists its dead letters"))),
        _ => Ok(()),
    }
}

fn replay(args: &DlqReplayArgs, scope: &Scope) -> Result<(), Failure> {
    let context = Session::open(scope, &args.endpoints)?.context;
    let selection = on_cluster(&context, &args.selection);
    let options = DlqReplayOptions { filter: filter(&selection), again: args.again, dry_run: args.dry_run };
    let report = DeadLetterQueue::open(&context, &args.service)?.replay(options, &scope.terminal)?;
    scope.terminal.result(&reports::dlq_replay(&report));
    Ok(())
}

fn purge(args: &DlqPurgeArgs, scope: &Scope) -> Result<(), Failure> {
    let (session, terminal) = (Session::open(scope, &args.endpoints)?, scope.terminal);
    let queue = DeadLetterQueue::open(&session.context, &args.service)?;
    session.permit_deletion(terminal)?;
    let (name, mut count, mut pending) = (queue.owner.name(), 0, 0);
    queue.list(DlqFilter::default(), |letter| {
        count += 1;
        pending += usize::from(!letter.replayed);
    })?;
    warn_of_unrecognized(&queue, if count == 0 { "not deleted" } else { "a purge also deletes" }, scope);
    let letters = counted(count, "dead letter");
    let question = format!("Permanently delete {letters} of {name} ({pending} not replayed)?");
    if count == 0 {
        terminal.result(&format!("{name} has no dead letters\n"));
    } else if args.dry_run {
        terminal.result(&format!("would delete {letters} of {name} ({pending} not replayed)\n"));
    } else if args.yes || terminal.confirm(&question, "pass `--yes` to delete without a prompt")? {
        queue.purge()?;
        terminal.result(&format!("deleted {letters} of {name}\n"));
    } else {
        terminal.info("nothing was deleted");
    }
    Ok(())
}

fn warn_of_unrecognized(queue: &DeadLetterQueue<'_>, consequence: &str, scope: &Scope) {
    if queue.unrecognized() > 0 {
        let (records, topic) = (counted(queue.unrecognized(), "record"), &queue.topic);
        scope.terminal.report(&format!(
            "warning: {consequence}: {records} without the headers of a dead letter; \
             `topology topic tail {topic} --until-end` shows all records"
        ));
    }
}

/// The selection, with the names that its topics have on the cluster.
fn on_cluster(context: &ClusterContext, args: &DlqSelection) -> DlqSelection {
    let place = |record: &Place| Place { topic: context.topic_named(&record.topic), ..*record };
    DlqSelection { records: args.records.iter().map(place).collect(), kind: args.kind.clone() }
}

fn filter(args: &DlqSelection) -> DlqFilter<'_> {
    DlqFilter { records: &args.records, kinds: &args.kind }
}

fn origin(letter: &DeadLetter) -> String {
    format!("{}:{}:{}", letter.topic, letter.partition, letter.offset)
}

fn row(service: &str, letter: &DeadLetter) -> Vec<String> {
    vec![
        service.to_owned(),
        origin(letter),
        letter.failed_at.as_deref().unwrap_or("-").to_owned(),
        harmless(&letter.kind),
        letter.tries.to_string(),
        if letter.replayed { "yes" } else { "no" }.to_owned(),
        harmless(letter.error.lines().next().unwrap_or_default()),
    ]
}

fn details(letter: &DeadLetter) -> String {
    let (attempts, failed_at) = (counted(letter.tries, "attempt"), letter.failed_at.as_deref().unwrap_or("-"));
    let (content, replayed) = (json!(letter.content), if letter.replayed { " · replayed" } else { "" });
    let mut text =
        format!("{} · {} after {attempts} · {failed_at}{replayed}\n", origin(letter), harmless(&letter.kind));
    text += &format!("  error    {}\n", harmless(&letter.error).replace('\n', "\n           "));
    if let Some(name) = content[VALUE_TYPE].as_str() {
        text += &format!("  type     {}\n", harmless(name));
    }
    for (side, part) in [("key", Content::key(&content)), ("value", Content::value(&content))] {
        let shown = match content["unreadable"].get(side) {
            Some(why) => format!("unreadable: {} ({})", why["reason"].as_str().unwrap_or_default(), why["bytes"]),
            None if part.format() == Some("binary") || part.decoded().is_some() => {
                inline(part, Formats::Labelled).unwrap_or_default()
            }
            None => format!("{:#}", content[side]).replace('\n', "\n           "),
        };
        let note = part.unknown_fields().map_or_default(|note| format!(" ({note})"));
        text += &format!("  {side:<8} {shown}{note}\n");
    }
    if content["headers"].as_object().is_some_and(|headers| !headers.is_empty()) {
        text += &format!("  headers  {}\n", content["headers"]);
    }
    text
}
