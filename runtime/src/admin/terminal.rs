//! Prints the results of an admin command for an operator: results on stdout, everything else on stderr.

use std::io::{self, Write as _};
use std::sync::atomic::{AtomicBool, Ordering};

use topology_codec::admin::internal::CheckedMessage;
use topology_codec::admin::{
    AggregateDiff, EventMetadata, HistoryOutput, MovedState, Progress, ReplayMessage, ReplayOutput, TimelineEvent,
    TopicDiff, VersionedState,
};
use topology_codec::internal::migration::{FieldChange, MigratedStore, Migration};

use super::driver::send_line;
use crate::service::ServiceError;

/// The value of `--format`.
#[derive(Clone, Copy)]
pub(super) enum OutputFormat {
    Human,
    /// The lines that the CLI would receive.
    Json,
}

pub(super) struct Terminal {
    format: OutputFormat,
    has_findings: AtomicBool,
}

/// A message that can be shown to an operator.
pub(super) trait Printable {
    /// The human-readable text; empty if there is nothing to show.
    fn text(&self) -> String;

    /// Whether this message makes the command exit with code 1.
    fn is_finding(&self) -> bool {
        false
    }
}

/// An event and the state after it, both as JSON text.
pub(super) struct EventLine<'a> {
    pub(super) metadata: &'a EventMetadata,
    pub(super) event: &'a str,
    pub(super) state: &'a str,
}

impl Terminal {
    pub(super) fn new(format: OutputFormat) -> Self {
        Self { format, has_findings: AtomicBool::new(false) }
    }

    /// Prints a result. Fails if stdout is closed.
    pub(super) fn print(&self, result: &impl Printable, json: serde_json::Result<String>) -> Result<(), ServiceError> {
        self.has_findings.fetch_or(result.is_finding(), Ordering::Relaxed);
        match self.format {
            OutputFormat::Human => result.text().lines().try_for_each(|line| send_line(Ok(sanitize(line)))),
            OutputFormat::Json => send_line(json),
        }
    }

    pub(super) fn has_findings(&self) -> bool {
        self.has_findings.load(Ordering::Relaxed)
    }
}

/// Prints a message to stderr.
pub(super) fn note(text: &str) {
    // A failed write to stderr cannot be reported anywhere.
    writeln!(io::stderr(), "{}", sanitize(text)).ok();
}

/// Replaces control characters, so that records cannot send commands to the terminal.
fn sanitize(text: &str) -> String {
    text.replace(|character: char| character.is_control() && character != '\n', "\u{FFFD}")
}

impl Printable for Progress {
    fn text(&self) -> String {
        match self {
            Self::Replaying { read, of } => format!("replayed {read} of {of} offsets"),
            Self::Comparing { compared, of } => format!("compared {compared} of {of} offsets"),
        }
    }
}

impl Printable for MigratedStore {
    fn text(&self) -> String {
        let Self { migration: Migration { stage, fields, longer_grace, .. }, entries, .. } = self;
        let count = if self.migration.rewrites_values() { format!(": {entries} entries") } else { String::new() };
        let fields = fields.iter().filter(|field| !field.name.is_empty());
        let fields = fields.map(|FieldChange { name, verb, .. }| format!("  {name}: {verb}\n"));
        let grace = longer_grace.map(|(old, new)| format!("  grace: {old} ms to {new} ms; closed windows stay closed"));
        let sinks = self.sinks.iter().flat_map(|sinks| &sinks.lines).map(|line| format!("\n{line}"));
        let window = self.migration.window.map(|window| window.describe(stage));
        let derived = self.migration.effects().chain(window).map(|line| format!("  {line}\n"));
        [format!("stage {stage}{count}\n")].into_iter().chain(fields).chain(derived).chain(grace).chain(sinks).collect()
    }
}

impl Printable for MovedState {
    fn text(&self) -> String {
        let Self { topic, before, after, entries } = self;
        format!("{topic}: from {before} to {after} partitions, {entries} entries change their partition")
    }
}

impl Printable for ReplayOutput {
    fn text(&self) -> String {
        match self {
            Self::Compared { topics, skipped } => {
                let line = |TopicDiff { topic, rows, changed, added, removed, moving }: &TopicDiff| {
                    let moving =
                        if *moving > 0 { format!(", {moving} changing too often to compare") } else { String::new() };
                    format!("{topic}: {rows} rows, {changed} changed, {added} added, {removed} removed{moving}\n")
                };
                let skipped = (*skipped > 0).then(|| format!("skipped {skipped} failed records"));
                topics.iter().map(line).chain(skipped).collect()
            }
            Self::Ready { .. } => String::new(),
            Self::Replaced { replaced } => format!("replaced {replaced} rows"),
        }
    }
}

impl Printable for ReplayMessage {
    fn text(&self) -> String {
        let refusal = |refusal: &String| format!("the processor will not start without a replay: {refusal}\n");
        self.refusals.iter().map(refusal).chain([self.output.text()]).collect()
    }
}

impl Printable for CheckedMessage {
    fn text(&self) -> String {
        let losses = self.losses.iter().chain(&self.risks).map(|loss| format!("warning: {loss}\n"));
        let downstream = self.downstream.iter().map(|effect| format!("note: {effect}\n"));
        losses.chain(downstream).chain([self.message.text()]).collect()
    }
}

impl Printable for HistoryOutput {
    fn text(&self) -> String {
        match self {
            Self::Event(TimelineEvent { metadata, event, state }) => {
                EventLine { metadata, event: &event.to_string(), state: &state.to_string() }.text()
            }
            Self::Hidden { hidden: 0 } => String::new(),
            Self::Hidden { hidden } => format!("{hidden} earlier events are not shown; raise `--limit` to see them"),
            Self::Difference(AggregateDiff { stored, key, problem, replayed }) => {
                let [stored, replayed] = [stored, replayed].map(|VersionedState { state, version }| {
                    format!("{state} (version {})", version.unwrap_or_default())
                });
                let problem = problem.as_ref().map(|problem| format!(": {problem}")).unwrap_or_default();
                format!("{key}: stored {stored}, replayed {replayed}{problem}")
            }
            Self::Totals { events, aggregates, differ } => match differ {
                None => format!("rebuilt {aggregates} aggregates from {events} events"),
                Some(0) => format!("the state of all {aggregates} aggregates matches their {events} events"),
                Some(count) => format!("the state of {count} of {aggregates} aggregates does not match their events"),
            },
        }
    }

    fn is_finding(&self) -> bool {
        matches!(self, Self::Difference(_))
    }
}

impl Printable for EventLine<'_> {
    fn text(&self) -> String {
        let Self { metadata: EventMetadata { version, time, name, .. }, event, state } = self;
        let version = version.map_or_else(|| "-".to_owned(), |version| version.to_string());
        format!("{version}  {}  {name} {event} -> {state}", time.as_deref().unwrap_or("-"))
    }
}
