//! Formats a recorded run.

use super::paint::Paint;
use super::{line, write_step};
use crate::plan::Step;
use crate::runs::{Fate, Outcome, Run, RunStep};

impl Run {
    /// Formats the steps as in a plan, each with its outcome.
    pub fn to_text(&self, color: bool) -> String {
        let paint = Paint::new(color);
        let mut text = String::new();
        for RunStep { id, reason, change, fate, .. } in &self.steps {
            let step = Step {
                id: id.clone(),
                reason: reason.clone(),
                irreversible: false,
                risks: Vec::new(),
                differences: Vec::new(),
                change: change.clone(),
            };
            write_step(&mut text, &step, paint);
            line(&mut text, 4, shown(fate, paint));
        }
        text
    }
}

fn shown(fate: &Fate, paint: Paint) -> String {
    match fate {
        Fate::Planned => paint.change("not sent"),
        Fate::Sent => paint.change("sent without a response: it may or may not have taken effect"),
        Fate::Answered { outcome: Outcome::Done { note: None } } => paint.add("done"),
        Fate::Answered { outcome: Outcome::Done { note: Some(note) } } => format!("{}: {note}", paint.add("done")),
        Fate::Answered { outcome: Outcome::Failed { why, .. } } => format!("{}: {why}", paint.remove("failed")),
        Fate::Answered { outcome: Outcome::NotAttempted { why } } => {
            format!("{}: {why}", paint.change("not attempted"))
        }
    }
}
