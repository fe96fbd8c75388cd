//! Shows the effects of a rebuild, and asks whether to replace the state.

use std::io::{self, IsTerminal as _};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use operate::internal::rebuild::{RebuildReport, TopicReport};
use operate::internal::remedy::Confirmation;

use crate::failure::Failure;
use crate::plural::counted;
use crate::table::Table;
use crate::terminal::Terminal;

/// How often an open prompt checks for Ctrl-C.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub(crate) struct RebuildPrompt {
    terminal: Terminal,
    /// `None` unless the user was asked.
    answer: Mutex<Option<Result<bool, Failure>>>,
}

impl RebuildPrompt {
    pub(crate) fn new(terminal: Terminal) -> Self {
        Self { terminal, answer: Mutex::new(None) }
    }

    /// Fails if there is no terminal, so that a script does not wait for a build and a replay that it cannot confirm.
    pub(crate) fn require_terminal() -> Result<(), Failure> {
        if io::stdin().is_terminal() {
            return Ok(());
        }
        Err(Failure::usage("cannot ask for confirmation: stdin is not a terminal")
            .help("count the rows that would change with `--dry-run`, and pass `--yes` to skip the prompt"))
    }

    /// Whether the user was asked and has declined. Fails if the prompt has failed.
    pub(crate) fn was_declined(&self) -> Result<bool, Failure> {
        let answer = self.answer.lock().unwrap_or_else(PoisonError::into_inner).take();
        Ok(answer.transpose()? == Some(false))
    }
}

impl Confirmation for RebuildPrompt {
    fn confirm(&self, report: &RebuildReport, is_cancelled: &dyn Fn() -> bool) -> bool {
        let terminal = self.terminal;
        terminal.info(rebuild_text(report).trim_end());
        let question = format!("Rebuild the state of `{}` anyway?", report.processor);
        let (sender, receiver) = mpsc::channel();
        // The rebuild handles signals, so Ctrl-C does not end a read from stdin.
        thread::spawn(move || {
            drop(sender.send(terminal.confirm(&question, "pass `--yes` to skip the prompt; nothing was changed")));
        });
        let answer = loop {
            match receiver.recv_timeout(POLL_INTERVAL) {
                Err(RecvTimeoutError::Timeout) if !is_cancelled() => {}
                received => break received.unwrap_or(Ok(false)),
            }
        };
        let is_confirmed = matches!(answer, Ok(true));
        *self.answer.lock().unwrap_or_else(PoisonError::into_inner) = Some(answer);
        is_confirmed
    }
}

pub(crate) fn rebuild_text(report: &RebuildReport) -> String {
    let mut table = Table::new(&["STAGE", "ROLE", "TOPIC", "ROWS", "CHANGED", "ADDED", "REMOVED"]);
    let (name, mut differing, mut moving) = (&report.processor, 0, 0);
    for TopicReport { diff, stage, role } in &report.topics {
        differing += diff.changed + diff.added + diff.removed;
        moving += diff.moving;
        let counts = [diff.rows, diff.changed, diff.added, diff.removed].map(|count| count.to_string());
        table.row([stage.as_str(), *role, diff.topic.as_str()].map(str::to_owned).into_iter().chain(counts).collect());
    }
    let mut text = match (report.replaced, differing) {
        (Some(count), _) => format!("replaced {} of {name}\n{table}", counted(count, "row")),
        (None, 0) if !report.refusals.is_empty() => {
            format!("no row of {name} differs, but the processor will not start without a replay\n{table}")
        }
        (None, 0) => format!("the state of {name} matches its source records\n{table}"),
        (None, _) => format!("would replace {} of {name}\n{table}", counted(differing, "row")),
    };
    if report.replaced.is_none() {
        text.extend(report.refusals.iter().map(|refusal| format!("{refusal}\n")));
    }
    if moving > 0 && report.replaced.is_none() {
        text += &format!("{} kept changing and could not be compared\n", counted(moving, "row"));
    }
    match report.skipped {
        None | Some(0) => text,
        Some(count) => text + &format!("skipped {}\n", counted(count, "failed record")),
    }
}
