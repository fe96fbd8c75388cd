//! `test`: runs the tests of the manifest, and prints the expected and the actual records of those that fail.

use operate::internal::program::ServiceProgram;
use operate::internal::testing::{self, RecordDiff, TestResult, TestRunner, TestSummary};
use serde_json::Value;
use topology::Diagnostic;
use topology::internal::ir::FAILED;
use topology::source::Sources;

use crate::args::{Format, TestArgs};
use crate::command::Scope;
use crate::executables::Executables;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::render::record::harmless;
use crate::reports;
use crate::table::Table;
use crate::terminal::Terminal;

/// How many differing records and log lines are printed. The JSON report has all.
const MAX_SHOWN: usize = 20;
/// How many characters of a value are printed.
const MAX_WIDTH: usize = 60;

pub(crate) fn run(args: &TestArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = scope.global.project()?;
    // A test must have the same result in every environment.
    let topology = &*project.checked(scope.terminal)?.with_environment(None);
    if args.allow_empty && topology.processors().all(|(_, processor)| processor.tests.is_empty()) {
        match args.format {
            Format::Human => scope.terminal.info("the manifest has no tests"),
            Format::Json => {
                scope.terminal.result(&reports::json(&operate::internal::testing::test_report(&[], &project.sources)));
            }
        }
        return Ok(ExitStatus::Clean);
    }
    let selected = testing::select(topology, &args.names)?;
    let invalid = testing::validate(topology)?;
    if !invalid.is_empty() {
        scope.terminal.findings(&project.sources, &invalid);
        return Err(Failure::findings("some test values do not match their topics; nothing was run"));
    }
    let tested: Vec<_> = selected.iter().map(|(service, _)| *service).collect();
    let executables = Executables::build(&project, &tested, scope)?;
    let (mut runner, mut results) = (TestRunner::new(topology)?, Vec::new());
    for (service, test) in selected {
        let result = runner.run(&ServiceProgram { topology, ..executables.program(service)? }, test)?;
        if args.format == Format::Human {
            print(&result, &project.sources, scope.terminal);
        }
        results.push(result);
    }
    let report = operate::internal::testing::test_report(&results, &project.sources);
    let TestSummary { passed, failed } = report.summary;
    match args.format {
        Format::Human if failed == 0 => scope.terminal.info(&format!("{passed} passed")),
        Format::Human => scope.terminal.info(&format!("{passed} passed, {failed} failed")),
        Format::Json => scope.terminal.result(&reports::json(&report)),
    }
    Ok(if failed > 0 { ExitStatus::Findings } else { ExitStatus::Clean })
}

fn print(result: &TestResult<'_>, sources: &Sources, terminal: Terminal) {
    let name = format!("{}: {}", result.service.name, harmless(&result.test.name.value));
    terminal.step(if result.failures.is_empty() { "Passed" } else { "Failed" }, &name);
    if let Some(warning) = result.warning() {
        terminal.findings(sources, &[warning]);
    }
    for mismatch in &result.failures {
        let message = format!("test `{}` fails: {}", harmless(&result.test.name.value), mismatch.message);
        let finding = mismatch
            .labels
            .iter()
            .fold(Diagnostic::error(FAILED, message), |finding, (place, text)| finding.label(*place, harmless(text)));
        terminal.findings(sources, &[finding]);
        if !mismatch.diffs.is_empty() {
            terminal.report(&table(&mismatch.diffs));
            terminal.report("");
        }
    }
    if !result.failures.is_empty() && !result.logs.is_empty() {
        let hidden = result.logs.len().saturating_sub(MAX_SHOWN);
        let more = if hidden > 0 { format!(" ({hidden} earlier lines are in `--format json`)") } else { String::new() };
        let lines = result.logs.iter().skip(hidden).map(|line| format!("     {}\n", harmless(line)));
        terminal.report(&format!("   output of its expressions{more}:\n{}", lines.collect::<String>()));
        terminal.report("");
    }
}

/// The expected and the actual values side by side, with a row for each field.
fn table(diffs: &[RecordDiff]) -> String {
    let mut table = Table::new(&["   ", "key", "field", "expected", "got"]);
    let cell = |value: &Value| {
        let text = harmless(&value.as_str().map_or_else(|| value.to_string(), str::to_owned)).replace('\n', "⏎");
        match text.char_indices().nth(MAX_WIDTH) {
            Some((cut, _)) => format!("{}…", &text[..cut]),
            None => text,
        }
    };
    for diff in diffs.iter().take(MAX_SHOWN) {
        let mut key = if diff.key.is_null() { "-".to_owned() } else { cell(&diff.key) };
        let mark = |is_same| if is_same { "   " } else { "  ≠" }.to_owned();
        if let (Some(_), Some(_)) = (&diff.expected, &diff.actual) {
            for field in &diff.fields {
                let row = [mark(field.is_same), std::mem::take(&mut key), field.name.clone()];
                table.row(row.into_iter().chain([cell(&field.expected), cell(&field.actual)]).collect());
            }
        } else {
            let part = |value: &Option<Value>| value.as_ref().map_or_else(|| "nothing".to_owned(), cell);
            table.row(vec![mark(false), key, String::new(), part(&diff.expected), part(&diff.actual)]);
        }
    }
    let hidden = diffs.len().saturating_sub(MAX_SHOWN);
    let more = if hidden > 0 { format!("... and {hidden} more; `--format json` has all\n") } else { String::new() };
    format!("{table}{more}")
}
