//! Collects the findings of one run.
//!
//! An incorrect value is reported once, where it is written, however often an alias repeats it. After a syntax error
//! the rest of the manifest is unread, so findings about missing declarations are suppressed.

use indexmap::IndexSet;
use schema::suggest::Search;

use crate::diagnostic::{Diagnostic, Severity};
use crate::limit;
use crate::source::{FileId, Location};

/// The findings that have been collected so far.
#[derive(Clone, Debug)]
pub(crate) struct Findings {
    list: Vec<Diagnostic>,
    seen: IndexSet<(&'static str, Location, String)>,
    uncounted: usize,
    near: Search,
    is_complete: bool,
    /// The files that were read only up to a syntax error.
    truncated: Vec<FileId>,
    /// The findings about missing declarations that are not reported.
    suppressed: Vec<Diagnostic>,
    concealed: Vec<Location>,
}

impl Findings {
    /// Creates an empty collection for a manifest that is assumed to be complete.
    pub(crate) fn new() -> Self {
        let near = Search::default();
        let (list, truncated, suppressed, concealed) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        Self { list, seen: IndexSet::new(), uncounted: 0, near, is_complete: true, truncated, suppressed, concealed }
    }

    /// Records that a whole file is unread, so that declarations may be missing.
    pub(crate) fn mark_incomplete(&mut self) {
        self.is_complete = false;
    }

    /// Records that a file was read only up to a syntax error.
    pub(crate) fn truncate(&mut self, file: FileId) {
        self.truncated.push(file);
    }

    pub(crate) fn truncated(&self) -> &[FileId] {
        &self.truncated
    }

    /// Adds a finding, unless it is a duplicate.
    pub(crate) fn push(&mut self, mut finding: Diagnostic) {
        if self.list.len() == limit::FINDINGS {
            self.uncounted += 1;
            return;
        }
        let key = finding.labels.first().map(|label| (finding.code, label.location, label.text.clone()));
        if key.is_none_or(|key| self.seen.insert(key)) {
            make_printable(&mut finding);
            self.list.push(finding);
        }
    }

    /// The collected findings with this code, so that later passes can refine them.
    pub(crate) fn with_code(&mut self, code: &str) -> impl Iterator<Item = &mut Diagnostic> {
        self.list.iter_mut().filter(move |finding| finding.code == code)
    }

    /// Marks a secret in the source, so that no finding shows it.
    pub(crate) fn conceal(&mut self, place: Location) {
        self.concealed.push(place);
    }

    pub(crate) fn concealed(&self) -> &[Location] {
        &self.concealed
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// The errors so far, including the suppressed ones.
    pub(crate) fn errors(&self) -> impl Iterator<Item = &Diagnostic> {
        self.list.iter().chain(&self.suppressed).filter(|finding| finding.severity == Severity::Error)
    }

    /// Whether a whole file is unread, or errors were dropped because there are too many.
    pub(crate) fn may_lack_errors(&self) -> bool {
        !self.is_complete || self.uncounted > 0
    }

    /// Adds a finding about a missing declaration. The finding is suppressed if part of the manifest is unread, because
    /// that part may have the declaration.
    pub(crate) fn push_absence(&mut self, finding: Diagnostic) {
        if self.is_complete && self.truncated.is_empty() {
            self.push(finding);
        } else {
            self.suppressed.push(finding);
        }
    }

    /// The candidate that is most similar to `word`, for a "did you mean" hint.
    pub(crate) fn nearest<'c>(&mut self, word: &str, candidates: impl Iterator<Item = &'c str>) -> Option<&'c str> {
        self.near.nearest(word, candidates)
    }

    /// Returns all findings in source order.
    pub(crate) fn finish(mut self) -> Vec<Diagnostic> {
        self.list.sort_by_key(|finding| finding.labels.first().map(|label| label.location));
        if self.uncounted > 0 {
            let message = format!("{} more findings are not shown", self.uncounted);
            self.list.push(
                Diagnostic::error("manifest::too-many-findings", message)
                    .note(format!("The first {} are shown.", limit::FINDINGS))
                    .help("fix these findings first"),
            );
        }
        self.list
    }
}

/// Escapes control characters, which quoted names can contain, so that a manifest cannot send escape sequences to the
/// user's terminal.
fn make_printable(finding: &mut Diagnostic) {
    let labels = finding.labels.iter_mut().map(|label| &mut label.text);
    for text in labels.chain([&mut finding.message]).chain(&mut finding.note).chain(&mut finding.help) {
        if text.contains(char::is_control) {
            *text =
                text.chars().map(|c| if c.is_control() { c.escape_default().to_string() } else { c.into() }).collect();
        }
    }
}
