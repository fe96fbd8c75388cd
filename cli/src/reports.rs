//! Prints the reports of `operate` that several commands, or a command and the console, have in common.

use operate::dlq::DlqReplay;
use operate::internal::connectors::{
    ConnectorChangeReport, ConnectorHealth, ConnectorOffset, ConnectorOperation, ConnectorState, ConnectorSummary,
    OperationVariant,
};
use operate::offsets::OffsetChange;
use operate::pause::ChangeOptions;
use operate::text::harmless;
use provision::lag::Quantity;
use serde::Serialize;

use crate::args::{Format, OffsetChangeArgs};
use crate::humanize::duration;
use crate::plural::counted;
use crate::table::Table;
use crate::terminal::Terminal;

/// Converts the flags to options that report progress on the terminal.
pub(crate) fn options(args: OffsetChangeArgs, terminal: &Terminal) -> ChangeOptions<'_> {
    ChangeOptions { dry_run: args.dry_run, restart: args.restart, observer: terminal }
}

/// Writes a report to stdout, as JSON or as the result of `text`.
pub(crate) fn print<R: Serialize>(report: &R, text: impl FnOnce(&R) -> String, format: Format, terminal: Terminal) {
    terminal.result(&match format {
        Format::Human => text(report),
        Format::Json => json(report),
    });
}

/// A report as indented JSON, with a final line feed.
pub(crate) fn json(report: &impl Serialize) -> String {
    format!("{:#}\n", serde_json::json!(report))
}

/// The offsets before and after a change. A default start offset, which is not committed, is in parentheses.
pub(crate) fn offset_change(change: &OffsetChange) -> String {
    let name = change.service.as_ref().unwrap_or(&change.group);
    let count = change.partitions.iter().filter(|partition| partition.before != Some(partition.after)).count();
    if count == 0 {
        return format!("the offsets of {name} need no change\n");
    }
    let mut table = Table::new(&["TOPIC", "PARTITION", "BEFORE", "AFTER", "END", "LAG"]);
    for row in &change.partitions {
        let before = row.before.map_or_else(|| format!("({})", row.default_start), |offset| offset.to_string());
        let offsets = [row.after, row.end, row.end - row.after].map(|offset| offset.to_string());
        table.row([row.topic.clone(), row.partition.to_string(), before].into_iter().chain(offsets).collect());
    }
    let verb = if change.dry_run { "would reset" } else { "reset" };
    format!("{verb} the offsets of {name} in {count} of {} partitions\n{table}", change.partitions.len())
}

/// How many dead letters were replayed.
pub(crate) fn dlq_replay(DlqReplay { name, dry_run, replayed, skipped }: &DlqReplay) -> String {
    let verb = if *dry_run { "would replay" } else { "replayed" };
    let text = format!("{verb} {} of {name}", counted(replayed, "dead letter"));
    if *skipped == 0 {
        return text + "\n";
    }
    format!("{text}; skipped {skipped} already replayed, which `--again` includes\n")
}

/// One row for each connector, with the lag of a sink, followed by the causes of failures.
pub(crate) fn connector_table<'a>(
    connectors: impl Iterator<Item = (&'a ConnectorSummary, Option<Quantity>)>,
) -> String {
    let (mut table, mut failures) = (
        Table::new(&["CONNECTOR", "KIND", "STATUS", "RUNNING TASKS", "LAG", "OFFSETS MOVED", "DETAIL"]),
        String::new(),
    );
    for (summary, lag) in connectors {
        table.row(vec![
            summary.name.clone(),
            summary.kind.clone(),
            summary.status.as_str().to_owned(),
            format!("{} / {}", summary.count(ConnectorState::Running), summary.tasks.len()),
            lag.map_or_else(|| "-".to_owned(), |lag| lag.to_string()),
            summary.offset_age_millis().map_or_else(|| "-".to_owned(), |age| format!("{} ago", duration(age))),
            if summary.is_declared { "" } else { "not in the manifest" }.to_owned(),
        ]);
        let failure = summary.failure.as_deref().or(summary.hint()).filter(|_| summary.is_declared);
        failures.extend(failure.map(|failure| format!("{}: {failure}\n", summary.name)));
    }
    harmless(&if failures.is_empty() { table.to_string() } else { format!("{table}\n{failures}") })
}

/// The offsets of a connector, as the JSON objects that its class defines.
pub(crate) fn connector_offsets(offsets: &[ConnectorOffset]) -> String {
    let mut table = Table::new(&["PARTITION", "OFFSET"]);
    for ConnectorOffset { partition, offset } in offsets {
        table.row(vec![partition.to_string(), offset.to_string()]);
    }
    harmless(&table.to_string())
}

/// What an operation on a connector has done, or would do.
pub(crate) fn connector_change(report: &ConnectorChangeReport) -> String {
    let (name, status) = (&report.connector, report.status.as_str());
    let [verb, planned, done] = match (report.operation, &report.variant) {
        (_, Some(OperationVariant::Stop)) => ["stop", "stop", "stopped"],
        (_, Some(OperationVariant::RestartAll)) => ["restart", "restart", "restarted"],
        (_, Some(OperationVariant::SetOffsets(_))) => ["set", "set the offsets of", "set the offsets of"],
        (ConnectorOperation::Pause, _) => ["pause", "pause", "paused"],
        (ConnectorOperation::Resume, _) => ["resume", "resume", "resumed"],
        (ConnectorOperation::Restart, _) => ["restart", "restart the failed tasks of", "restarted the failed tasks of"],
        (ConnectorOperation::Reset, _) => ["reset", "reset the offsets of", "reset the offsets of"],
    };
    let can_restart = report.operation == ConnectorOperation::Restart && report.status != ConnectorHealth::Stopped;
    let hint = if can_restart { "; `--all` also restarts what has not failed" } else { "" };
    let mut text = match (report.changed, report.dry_run) {
        (false, _) => format!("nothing to {verb}: the status of {name} is {status}{hint}\n"),
        (true, true) => format!("would {planned} {name}\n"),
        (true, false) => format!("{done} {name}; its status is {status}\n"),
    };
    text.extend(report.risk.map(|risk| format!("{risk}\n")));
    if !report.offsets.is_empty() {
        text += &format!("\nThe offsets before the change:\n{}", connector_offsets(&report.offsets));
    }
    if let Some(OperationVariant::SetOffsets(new)) = &report.variant {
        text += &format!("\nThe new offsets:\n{}", connector_offsets(new));
        if new.iter().any(|new| report.offsets.iter().all(|old| old.partition != new.partition)) {
            text += "\nwarning: a partition had no offset before; a source ignores a partition that it does not have\n";
        }
    }
    text
}
