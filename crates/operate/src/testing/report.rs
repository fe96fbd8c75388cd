//! Converts test results to the report of `topology test --format json`.

use serde::Serialize;
use topology::source::Sources;

use super::{Mismatch, Outcome, RecordDiff, TestResult};
use crate::FORMAT_VERSION;

/// The results of all tests, with locations resolved to files and lines.
#[derive(Debug, Serialize)]
pub struct TestReport<'a> {
    format_version: u32,
    tests: Vec<TestEntry<'a>>,
    /// The totals.
    pub summary: TestSummary,
}

/// The number of tests with each outcome.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct TestSummary {
    /// The tests that passed, with or without a warning.
    pub passed: usize,
    /// The tests that failed.
    pub failed: usize,
}

#[derive(Debug, Serialize)]
struct TestEntry<'a> {
    processor: &'a str,
    name: &'a str,
    file: &'a str,
    line: usize,
    passed: bool,
    output: &'a [String],
    failures: Vec<FailureEntry<'a>>,
    warnings: Vec<WarningEntry<'a>>,
}

#[derive(Debug, Serialize)]
struct WarningEntry<'a> {
    code: &'static str,
    message: String,
    failures: Vec<FailureEntry<'a>>,
}

#[derive(Debug, Serialize)]
struct FailureEntry<'a> {
    message: &'a str,
    places: Vec<LineLabel<'a>>,
    records: &'a [RecordDiff],
}

#[derive(Debug, Serialize)]
struct LineLabel<'a> {
    line: usize,
    text: &'a str,
}

/// Reports the results in their order.
pub fn test_report<'a>(results: &'a [TestResult<'_>], sources: &'a Sources) -> TestReport<'a> {
    TestReport::of(results.iter().map(TestResult::outcome), sources)
}

impl<'a> TestReport<'a> {
    pub(crate) fn of(results: impl Iterator<Item = Outcome<'a>>, sources: &'a Sources) -> Self {
        let tests: Vec<_> = results.map(|result| test(result, sources)).collect();
        let passed = tests.iter().filter(|test| test.passed).count();
        Self { format_version: FORMAT_VERSION, summary: TestSummary { passed, failed: tests.len() - passed }, tests }
    }
}

fn test<'a>(result: Outcome<'a>, sources: &'a Sources) -> TestEntry<'a> {
    let name = &result.test.name;
    let line = |location| sources.line_column(location).line;
    let failure = |mismatch: &'a Mismatch| FailureEntry {
        message: &mismatch.message,
        places: mismatch.labels.iter().map(|(location, text)| LineLabel { line: line(*location), text }).collect(),
        records: &mismatch.diffs,
    };
    let warning = result.warning().map(|warning| WarningEntry {
        code: warning.code,
        message: warning.message,
        failures: result.on_declared_partitions.iter().map(failure).collect(),
    });
    TestEntry {
        processor: result.processor,
        name: &name.value,
        file: &sources.get(name.location.file).name,
        line: line(name.location),
        passed: result.failures.is_empty(),
        output: result.logs,
        failures: result.failures.iter().map(failure).collect(),
        warnings: warning.into_iter().collect(),
    }
}
