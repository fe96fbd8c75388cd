//! Prints the logs and state changes of supervised processes. Each log line is prefixed with the name of its process,
//! in colour.

mod repeats;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use launch::state::Phase;
use launch::supervisor::{Changes, Event, Events};
use operate::event::Observer as _;

use self::repeats::RepeatFilter;
use crate::terminal::{Terminal, Verbosity};

/// Colours that are legible on light and on dark backgrounds.
const COLORS: [&str; 6] = ["\x1b[36m", "\x1b[35m", "\x1b[34m", "\x1b[32m", "\x1b[33m", "\x1b[96m"];

#[derive(Clone, Debug)]
pub(crate) struct EventPrinter {
    terminal: Terminal,
    /// The processes whose logs are printed. The logs of brokers and ZooKeeper matter only on failure; `logs` and
    /// `--verbose` show them.
    shown: Vec<String>,
    width: usize,
}

impl EventPrinter {
    pub(crate) fn new(terminal: Terminal, shown: Vec<String>) -> Self {
        let width = shown.iter().map(String::len).max().unwrap_or(8);
        Self { terminal, shown, width }
    }

    /// Prints events until the supervisor exits.
    pub(crate) async fn follow(self, mut events: Events) {
        let mut waiting: Vec<String> = Vec::new();
        let mut filters: BTreeMap<String, RepeatFilter> =
            self.shown.iter().map(|name| (name.clone(), RepeatFilter::default())).collect();
        let mut ticks = tokio::time::interval(Duration::from_secs(1));
        loop {
            let event = tokio::select! {
                event = events.next() => event,
                _ = ticks.tick() => {
                    for (name, filter) in &mut filters {
                        self.lines(name, &filter.overdue(Instant::now()));
                    }
                    continue;
                }
            };
            let Some(event) = event else { return };
            match event {
                Event::Log { name, line, .. } => {
                    if self.terminal.verbosity == Verbosity::Verbose {
                        self.line(&name, &line);
                    } else if let Some(filter) = filters.get_mut(&name) {
                        self.lines(&name, &filter.push(line, Instant::now()));
                    }
                }
                Event::State { name, old, new, detail, .. } => {
                    if let Some(filter) = filters.get_mut(&name).filter(|_| old != new) {
                        self.end_attempt(&name, new, filter);
                    }
                    self.state(&name, old, new, detail.as_deref());
                }
                // This event repeats every second, so only changes are printed.
                Event::WaitingFor { names } if names != waiting => {
                    self.terminal.step("Waiting for", &names.join(", "));
                    waiting = names;
                }
                Event::WaitingFor { .. } => {}
                Event::Notice { text } => self.terminal.report(&text),
            }
        }
    }

    pub(crate) fn line(&self, name: &str, line: &str) {
        let width = self.width;
        if self.terminal.color {
            let sum: usize = name.bytes().map(usize::from).sum();
            self.terminal.report(&format!("{}{name:<width$}\x1b[0m | {line}", COLORS[sum % COLORS.len()]));
        } else {
            self.terminal.report(&format!("{name:<width$} | {line}"));
        }
    }

    fn lines(&self, name: &str, lines: &[String]) {
        for line in lines {
            self.line(name, line);
        }
    }

    /// Shows or omits the withheld lines of a process if its new phase ends an attempt.
    fn end_attempt(&self, name: &str, new: Phase, filter: &mut RepeatFilter) {
        if matches!(new, Phase::Waiting | Phase::CrashLooping) && filter.crash() {
            self.line(name, "(the output of the previous attempt is repeated)");
        }
        if new == Phase::Stopping || new.is_over() {
            self.lines(name, &std::mem::take(filter).release());
        }
    }

    fn state(&self, name: &str, old: Phase, new: Phase, detail: Option<&str>) {
        let detail = detail.map_or_default(|detail| format!(": {detail}"));
        match new {
            Phase::CrashLooping => {
                self.terminal.report(&format!("{name} is in a crash loop{detail}; see `topology logs {name}`"));
            }
            Phase::Ready if old != Phase::Ready => self.terminal.step("Ready", name),
            Phase::Waiting if old != Phase::Waiting => {
                self.terminal.info(&format!("{name} will be restarted{detail}"));
            }
            Phase::Unready if old == Phase::Starting => self.terminal.info(&format!("{name} is not ready{detail}")),
            Phase::Unready => self.terminal.info(&format!("{name} is no longer ready{detail}")),
            Phase::Exited | Phase::Stopped if old != Phase::Stopping => {
                self.terminal.info(&format!("{name} exited{detail}"));
            }
            _ => {}
        }
    }
}

/// Prints the notices of a supervisor while it starts or stops processes.
pub(crate) fn notices(terminal: Terminal) -> impl FnMut(Event) {
    move |event| {
        if let Event::Notice { text } = event {
            terminal.info(&text);
        }
    }
}

/// Prints the processes that were started, restarted or stopped.
pub(crate) fn report_changes(changes: &Changes, terminal: Terminal) {
    terminal.notify(operate::event::Event::Processes(changes));
}
