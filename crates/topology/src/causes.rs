//! Groups the findings that have the same cause, so that a renderer can explain it once.

use indexmap::IndexMap;

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::compatibility::ROLL_OUT;

/// Fewer findings with one cause stay separate.
const GROUPED_FROM: usize = 3;

/// The findings by cause, in the order of the first of each.
///
/// Findings have the same cause if they have the same code, severity and file, and their explanations differ only in
/// names and numbers. Errors must also have the same remedy, and deployment orders the same place.
pub fn by_cause<'d>(findings: impl IntoIterator<Item = &'d Diagnostic>) -> Vec<Vec<&'d Diagnostic>> {
    let mut groups: IndexMap<_, Vec<(usize, &Diagnostic)>> = IndexMap::new();
    for (index, finding) in findings.into_iter().enumerate() {
        let location = finding.labels.first().map(|label| label.location);
        let remedy = finding.help.as_ref().filter(|_| finding.severity == Severity::Error);
        let place = (location.map(|location| location.file), location.filter(|_| finding.code == ROLL_OUT));
        let cause = (finding.code, finding.severity, place, finding.note.as_deref().map(wording), remedy);
        groups.entry(cause).or_default().push((index, finding));
    }
    let mut entries: Vec<Vec<(usize, &Diagnostic)>> = Vec::new();
    for group in groups.into_values() {
        if group.len() < GROUPED_FROM {
            entries.extend(group.into_iter().map(|finding| vec![finding]));
        } else {
            entries.push(group);
        }
    }
    entries.sort_by_key(|entry| entry[0].0);
    entries.into_iter().map(|entry| entry.into_iter().map(|(_, finding)| finding).collect()).collect()
}

/// A text without its numbers, and without the names in backticks.
fn wording(text: &str) -> String {
    text.split('`').step_by(2).flat_map(str::chars).filter(|character| !character.is_ascii_digit()).collect()
}
