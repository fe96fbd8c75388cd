//! Formats a recorded run.

use super::steps;
use crate::model::run::Outcome;
use crate::resource::run::{Fate, Run, RunStep};
use crate::resource::step::Step;
use crate::text::{Paint, line};

impl Run {
    /// Formats the steps as in a plan, each with its outcome.
    pub fn to_text(&self, color: bool) -> String {
        let paint = Paint::new(color);
        let mut text = String::new();
        for RunStep { id, reason, change, fate, .. } in &self.steps {
            let step = Step::new(id.clone(), reason, change.clone());
            text += &steps::block(&step, paint);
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
