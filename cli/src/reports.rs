//! Prints the reports of `operate` that several commands, or a command and the console, have in common.

use operate::dlq::DlqReplay;
use operate::offsets::OffsetChange;
use operate::pause::ChangeOptions;
use serde::Serialize;

use crate::args::{Format, OffsetChangeArgs};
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
