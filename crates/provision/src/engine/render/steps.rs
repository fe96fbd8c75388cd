//! Formats the steps of a plan, and writes the details of similar steps only once.

use crate::resource::change::Change;
use crate::resource::step::Step;
use crate::text::{NAMES_SHOWN, Paint, line};

/// The number of consecutive steps with the same details from which they are merged.
const MERGED_FROM: usize = 4;

/// The text of each step, or of each run of steps that differ only in their resource.
pub(super) fn blocks(steps: &[Step], paint: Paint) -> Vec<String> {
    let texts: Vec<(&Step, String)> = steps.iter().map(|step| (step, block(step, paint))).collect();
    let mut blocks = Vec::new();
    for run in texts.chunk_by(|(_, one), (_, other)| split(one).1 == split(other).1) {
        if run.len() < MERGED_FROM {
            blocks.extend(run.iter().map(|(_, text)| text.clone()));
            continue;
        }
        // Every resource that changes is named. A change of owner leaves the resource as it is.
        let is_handover = run.iter().all(|(step, _)| matches!(step.change, Change::HandOver(_)));
        let shown = if is_handover { run.len().min(NAMES_SHOWN) } else { run.len() };
        blocks.extend(run[..shown].iter().map(|(_, text)| split(text).0.to_owned()));
        let mut details = String::new();
        if shown < run.len() {
            line(&mut details, 2, format!("and {} more, which `--verbose` lists", run.len() - shown));
        }
        line(&mut details, 2, format!("each of these {}:", run.len()));
        blocks.push(details + split(&run[0].1).1);
    }
    blocks
}

/// The first line of a step, which names its resource, and the details.
fn split(text: &str) -> (&str, &str) {
    text.split_at(text.find('\n').map_or(text.len(), |end| end + 1))
}

/// The change of a step, with its risks.
pub(super) fn block(step: &Step, paint: Paint) -> String {
    let mut text = String::new();
    step.render_change(&mut text, paint);
    for risk in &step.risks {
        line(&mut text, 4, format!("{} {risk}", paint.change("! risk:")));
    }
    if let Some(lost) = irreversibility(step) {
        line(&mut text, 4, format!("{} {lost}", paint.change("!")));
    }
    text
}

pub(super) fn irreversibility(step: &Step) -> Option<String> {
    let lost = step.change.reversal(None).lost.filter(|_| !matches!(step.change, Change::Replicas(_)));
    lost.map(|lost| format!("This cannot be undone. {lost}"))
}
