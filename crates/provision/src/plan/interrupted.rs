//! Reports unfinished runs. Their remaining changes are found by the usual comparison.

use super::findings::Notice;
use crate::runs::{Run, RunState};

pub(super) fn notices(unfinished: &[Run]) -> impl Iterator<Item = Notice> {
    unfinished.iter().map(|run| {
        let (id, errand) = (run.id.clone(), run.errand.clone());
        match run.state {
            RunState::UnderWay => Notice::RunUnderWay { run: id, errand },
            RunState::Interrupted | RunState::Ended => {
                Notice::RunInterrupted { run: id, errand, done: run.done(), steps: run.steps.len() }
            }
        }
    })
}
