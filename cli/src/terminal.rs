//! Writes results to stdout and everything else to stderr, and prompts for confirmation.

use std::io::{self, BufRead as _, IsTerminal, Write};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use indicatif::{MultiProgress, ProgressBar, ProgressStyle};
use topology::Diagnostic;
use topology::source::Sources;

use crate::args::{Color, Global};
use crate::failure::Failure;
use crate::render::human;

/// The progress bars. They are suspended while a line is written to stderr.
static PROGRESS: LazyLock<MultiProgress> = LazyLock::new(MultiProgress::new);

/// Whether a result could not be written.
static WRITE_FAILED: AtomicBool = AtomicBool::new(false);

/// Whether stdout was closed by its reader.
static STDOUT_CLOSED: AtomicBool = AtomicBool::new(false);

/// Whether a result has been written.
static HAS_RESULT: AtomicBool = AtomicBool::new(false);

/// Whether anything was written to stdout.
pub(crate) fn has_result() -> bool {
    HAS_RESULT.load(Ordering::Relaxed)
}

/// Whether stdout is closed (`| head`), in which case a command that streams must exit.
pub(crate) fn is_stdout_closed() -> bool {
    STDOUT_CLOSED.load(Ordering::Relaxed)
}

/// Whether a result could not be written to stdout, which makes any command fail.
pub(crate) fn has_write_failed() -> bool {
    WRITE_FAILED.load(Ordering::Relaxed)
}

/// How much is printed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Verbosity {
    /// Only findings, failures and results.
    Quiet,
    Normal,
    /// Also the logs of brokers, and every finding and step in full.
    Verbose,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Terminal {
    pub(crate) verbosity: Verbosity,
    /// Whether stderr is coloured.
    pub(crate) color: bool,
    /// Whether stdout is coloured.
    pub(crate) color_stdout: bool,
    /// Whether stderr is a terminal, and so can show progress bars.
    pub(crate) is_interactive: bool,
}

impl Terminal {
    pub(crate) fn new(global: &Global) -> Self {
        let wanted = |is_terminal: bool| match global.color {
            Color::Always => true,
            Color::Never => false,
            Color::Auto => is_terminal && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty()),
        };
        let is_interactive = io::stderr().is_terminal();
        Self {
            verbosity: match (global.quiet, global.verbose) {
                (true, _) => Verbosity::Quiet,
                (_, true) => Verbosity::Verbose,
                _ => Verbosity::Normal,
            },
            color: wanted(is_interactive),
            color_stdout: wanted(io::stdout().is_terminal()),
            is_interactive,
        }
    }

    /// Writes a result to stdout. A closed pipe (`| head`) is not a failure, but a full disk is; see
    /// [`has_write_failed`].
    pub(crate) fn result(self, text: &str) {
        HAS_RESULT.fetch_or(!text.is_empty(), Ordering::Relaxed);
        let mut stdout = io::stdout().lock();
        match stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush()) {
            Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
                WRITE_FAILED.store(true, Ordering::Relaxed);
                self.report(&format!("the result could not be written: {error}"));
            }
            Err(_) => STDOUT_CLOSED.store(true, Ordering::Relaxed),
            Ok(()) => {}
        }
    }

    /// Writes an informational line to stderr, unless `--quiet` is set.
    pub(crate) fn info(self, text: &str) {
        if self.verbosity > Verbosity::Quiet {
            self.report(text);
        }
    }

    /// Writes a line to stderr, even with `--quiet`. A write error is ignored, because it cannot be reported.
    #[expect(clippy::unused_self, reason = "all output goes through the terminal")]
    pub(crate) fn report(self, text: &str) {
        PROGRESS.suspend(|| drop(writeln!(io::stderr().lock(), "{}", text.trim_end_matches('\n'))));
    }

    /// Shows findings as source excerpts on stderr.
    pub(crate) fn findings(self, sources: &Sources, diagnostics: &[Diagnostic]) {
        if !diagnostics.is_empty() {
            self.report(&human::render(sources, diagnostics, self.style()));
        }
    }

    /// Creates a progress bar. It is hidden with `--quiet`, or if stderr is not a terminal.
    pub(crate) fn progress(self, template: &str) -> ProgressBar {
        if !self.is_interactive || self.verbosity == Verbosity::Quiet {
            return ProgressBar::hidden();
        }
        let style = ProgressStyle::with_template(template).unwrap_or_else(|_| ProgressStyle::default_spinner());
        let bar = PROGRESS.add(ProgressBar::new_spinner().with_style(style));
        bar.enable_steady_tick(Duration::from_millis(200));
        bar
    }

    /// Returns whether the user types `yes` at a prompt. `otherwise` is the hint if stdin is not a terminal.
    #[expect(clippy::unused_self, reason = "all output goes through the terminal")]
    pub(crate) fn confirm(self, question: &str, otherwise: &str) -> Result<bool, Failure> {
        if !io::stdin().is_terminal() {
            return Err(Failure::usage("cannot ask for confirmation: stdin is not a terminal").help(otherwise));
        }
        let mut answer = String::new();
        drop(write!(io::stderr(), "{question} Type `yes` to confirm: "));
        io::stdin()
            .lock()
            .read_line(&mut answer)
            .map_err(|error| Failure::environment("the answer could not be read").because(&error))?;
        Ok(answer.trim() == "yes")
    }

    /// Prints a step of a longer command, with its verb right-aligned as Cargo does.
    pub(crate) fn step(self, verb: &str, object: &str) {
        let (green, plain) = if self.color { ("\x1b[1;32m", "\x1b[0m") } else { ("", "") };
        self.info(&format!("{green}{verb:>12}{plain} {object}"));
    }

    fn style(self) -> human::Style {
        let width = std::env::var("COLUMNS").ok().and_then(|columns| columns.parse().ok()).unwrap_or(110);
        human::Style {
            color: self.color,
            width: usize::clamp(width, 60, 140),
            is_verbose: self.verbosity == Verbosity::Verbose,
        }
    }
}
