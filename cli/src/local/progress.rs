//! Prints what the supervisor reports while it starts or stops processes.

use launch::supervisor::{Changes, Event};

use crate::terminal::Terminal;

/// Shows what a supervisor has to say while it works.
pub(crate) fn notices(terminal: Terminal) -> impl FnMut(Event) {
    move |event| {
        if let Event::Notice { text } = event {
            terminal.info(&text);
        }
    }
}

/// Says which processes changed.
pub(crate) fn report_changes(changes: &Changes, terminal: Terminal) {
    for (verb, names) in
        [("Started", &changes.started), ("Restarted", &changes.restarted), ("Stopped", &changes.stopped)]
    {
        if !names.is_empty() {
            terminal.step(verb, &names.join(", "));
        }
    }
}
