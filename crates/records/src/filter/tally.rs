//! Records whether the comparisons of a filter could be applied to the records of a scan.
//!
//! A topic can mix formats and schema versions, so one record that does not fit a comparison is no error. It is an
//! error if no record fits: the filter then cannot match, and an empty result would say nothing about the records.

use super::{Filter, Part, Root};

/// The use of a filter on the records of one topic.
#[derive(Clone, Debug, Default)]
pub struct Tally {
    pub(super) paths: Vec<PathUse>,
    pub(super) has_match: bool,
    /// The number of records that did not match because a comparison did not fit them.
    pub(super) inapplicable: u64,
    /// A sentence about records that a search by key skipped.
    pub remark: Option<String>,
    /// The text of the last record that was searched. It is kept for its capacity.
    pub(super) buffer: String,
}

/// The use of one operand. Its stages are the steps of its path, and then the comparison.
#[derive(Clone, Debug)]
pub(super) struct PathUse {
    path: Part,
    /// The number of stages that fitted some record.
    pub(super) fitted: usize,
    /// The latest stage that did not fit some record, and why.
    problem: Option<(usize, String)>,
    pub(super) has_value: bool,
}

impl Tally {
    pub(super) fn of(filter: &Filter) -> Self {
        let unused = |path: &Part| PathUse { path: path.clone(), fitted: 0, problem: None, has_value: false };
        Self { paths: filter.paths.iter().map(unused).collect(), ..Self::default() }
    }

    /// Why the filter cannot be applied: nothing has matched, and one of its comparisons has fitted no record.
    pub fn error(&self) -> Option<String> {
        let problem = self.paths.iter().find_map(PathUse::unresolved).filter(|_| !self.has_match)?;
        Some(format!("the filter cannot be applied: {problem}"))
    }

    /// A sentence about the comparisons that did not fit some records, unless there is an [error](Self::error).
    /// The remark follows it.
    pub fn warning(&self) -> Option<String> {
        self.mismatch().into_iter().chain(self.remark.clone()).reduce(|first, second| format!("{first} {second}"))
    }

    fn mismatch(&self) -> Option<String> {
        if let Some(problem) = self.paths.iter().find_map(PathUse::unresolved) {
            return self.has_match.then(|| sentence(format!("A part of the filter applies to no record: {problem}")));
        }
        let (_, problem) =
            self.paths.iter().find_map(|path| path.problem.as_ref()).filter(|_| self.inapplicable > 0)?;
        let noun = if self.inapplicable == 1 { "record" } else { "records" };
        Some(sentence(format!("The filter does not apply to {} {noun}: {problem}", self.inapplicable)))
    }

    /// The paths that were null in every record.
    pub fn missing_fields(&self) -> Vec<Part> {
        let missing = self.paths.iter().filter(|usage| !usage.has_value && usage.path.root != Root::Unreadable);
        missing.map(|usage| usage.path.clone()).collect()
    }

    /// Whether every operand has had a value that fitted, so that further records can skip some comparisons.
    pub(super) fn is_settled(&self) -> bool {
        self.paths.iter().all(|usage| usage.has_value && usage.fitted > usage.path.steps.len())
    }
}

impl PathUse {
    pub(super) fn fit(&mut self, stages: usize) {
        self.fitted = self.fitted.max(stages);
    }

    pub(super) fn fail(&mut self, stage: usize, why: impl FnOnce() -> String) {
        if self.problem.as_ref().is_none_or(|(known, _)| *known < stage) {
            self.problem = Some((stage, why()));
        }
    }

    fn unresolved(&self) -> Option<&str> {
        self.problem.as_ref().filter(|(stage, _)| *stage >= self.fitted).map(|(_, why)| why.as_str())
    }
}

fn sentence(text: String) -> String {
    if text.ends_with('?') { text } else { text + "." }
}
