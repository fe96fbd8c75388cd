//! Prints the events that `operate` reports during long operations.

use operate::event::{Event, Observer};

use crate::terminal::Terminal;

impl Observer for Terminal {
    fn notify(&self, event: Event<'_>) {
        if let Event::Warning(text) = event {
            return self.report(text);
        }
        for (verb, text) in lines(event) {
            if verb.is_empty() { self.info(&text) } else { self.step(verb, &text) }
        }
    }
}

/// The lines of an event, each as a verb and its text. A message has no verb.
pub(crate) fn lines(event: Event<'_>) -> Vec<(&'static str, String)> {
    match event {
        Event::Notice(text) | Event::Warning(text) => vec![("", text.to_owned())],
        Event::Stopping(signal) => vec![("Stopping", format!("({signal}; again to kill)"))],
        Event::Processes(changes) => {
            let all = [("Started", &changes.started), ("Restarted", &changes.restarted), ("Stopped", &changes.stopped)];
            all.iter().filter(|(_, names)| !names.is_empty()).map(|(verb, names)| (*verb, names.join(", "))).collect()
        }
    }
}
