//! How tests ended: for people with what was expected beside what came, and as one JSON document.

use serde_json::{Value, json};
use topology::Diagnostic;
use topology::ir::{FAILED, NEEDS_ONE_PARTITION, Service, Test};
use topology::source::Sources;

use super::compare::{Pair, Unmet};
use crate::args::Format;
use crate::render::record::harmless;
use crate::table::Table;
use crate::terminal::Terminal;

/// How many records are shown that differ; JSON has all.
const SHOWN: usize = 20;
/// How much of a value is shown.
const WIDEST: usize = 60;

/// What came of a test.
pub(super) struct Verdict<'t> {
    pub(super) service: &'t Service,
    pub(super) test: &'t Test,
    pub(super) failures: Vec<Unmet>,
    /// How it has failed on the declared partitions, if it has passed only on one.
    pub(super) on_declared_partitions: Vec<Unmet>,
    /// What expressions have printed and logged.
    pub(super) said: Vec<String>,
}

impl Verdict<'_> {
    /// The warning about a test that has passed only on one partition.
    fn warning(&self) -> Option<Diagnostic> {
        let unmet = self.on_declared_partitions.first()?;
        let name = &self.test.name;
        let message = format!("test `{}` passes only if every topic has one partition", harmless(&name.value));
        let finding = Diagnostic::warning(NEEDS_ONE_PARTITION, message)
            .label(name.location, format!("on the declared partitions, {}", unmet.what))
            .note(
                "Each partition has its own state and watermark, so a record does not advance event time for the keys of \
                 other partitions, nor meet their records. A cluster would not give the results that the test expects.",
            )
            .help(
                "add `partitions: declared` to the test and adapt it to the results that it then shows, or add \
                 `partitions: 1` to keep it on one partition",
            );
        Some(finding)
    }
}

/// Says how a test ended.
pub(super) fn tell(verdict: &Verdict<'_>, sources: &Sources, terminal: Terminal) {
    let name = format!("{}: {}", verdict.service.name, harmless(&verdict.test.name.value));
    terminal.step(if verdict.failures.is_empty() { "Passed" } else { "Failed" }, &name);
    if let Some(warning) = verdict.warning() {
        terminal.findings(sources, &[warning]);
    }
    for unmet in &verdict.failures {
        let message = format!("test `{}` fails: {}", harmless(&verdict.test.name.value), unmet.what);
        let finding = unmet
            .places
            .iter()
            .fold(Diagnostic::error(FAILED, message), |finding, (place, text)| finding.label(*place, harmless(text)));
        terminal.findings(sources, &[finding]);
        if !unmet.pairs.is_empty() {
            terminal.report(&beside(&unmet.pairs));
            terminal.report("");
        }
    }
    if !verdict.failures.is_empty() && !verdict.said.is_empty() {
        let hidden = verdict.said.len().saturating_sub(SHOWN);
        let more =
            if hidden > 0 { format!(" at last, after {hidden} lines that `--format json` has") } else { String::new() };
        let lines = verdict.said.iter().skip(hidden).map(|line| format!("     {}\n", harmless(line)));
        terminal.report(&format!("   its expressions have said{more}:\n{}", lines.collect::<String>()));
        terminal.report("");
    }
}

/// What was expected beside what came, a row for each field.
fn beside(pairs: &[Pair]) -> String {
    let mut table = Table::new(&["   ", "key", "field", "expected", "got"]);
    let cell = |value: &Value| {
        let text = harmless(&value.as_str().map_or_else(|| value.to_string(), str::to_owned)).replace('\n', "⏎");
        match text.char_indices().nth(WIDEST) {
            Some((cut, _)) => format!("{}…", &text[..cut]),
            None => text,
        }
    };
    for pair in pairs.iter().take(SHOWN) {
        let mut key = if pair.key.is_null() { "-".to_owned() } else { cell(&pair.key) };
        let mark = |is_same| if is_same { "   " } else { "  ≠" }.to_owned();
        if let (Some(_), Some(_)) = (&pair.expected, &pair.came) {
            for field in &pair.fields {
                let row = [mark(field.is_same), std::mem::take(&mut key), field.name.clone()];
                table.row(row.into_iter().chain([cell(&field.expected), cell(&field.came)]).collect());
            }
        } else {
            let part = |value: &Option<Value>| value.as_ref().map_or_else(|| "nothing".to_owned(), cell);
            table.row(vec![mark(false), key, String::new(), part(&pair.expected), part(&pair.came)]);
        }
    }
    let hidden = pairs.len().saturating_sub(SHOWN);
    let more = if hidden > 0 { format!("... and {hidden} more; `--format json` has all\n") } else { String::new() };
    format!("{table}{more}")
}

/// Says how all tests ended.
pub(super) fn sum_up(verdicts: &[Verdict<'_>], sources: &Sources, format: Format, terminal: Terminal) {
    let failed = verdicts.iter().filter(|verdict| !verdict.failures.is_empty()).count();
    let passed = verdicts.len() - failed;
    match format {
        Format::Human if failed == 0 => terminal.say(&format!("{passed} passed")),
        Format::Human => terminal.say(&format!("{passed} passed, {failed} failed")),
        Format::Json => {
            let document = json!({
                "format_version": 1,
                "tests": verdicts.iter().map(|verdict| document(verdict, sources)).collect::<Vec<_>>(),
                "summary": { "passed": passed, "failed": failed },
            });
            terminal.result(&format!("{document:#}\n"));
        }
    }
}

fn document(verdict: &Verdict<'_>, sources: &Sources) -> Value {
    let name = &verdict.test.name;
    let line = |location| sources.line_column(location).line;
    let failure = |unmet: &Unmet| {
        let places = unmet.places.iter().map(|(place, text)| json!({ "line": line(*place), "text": text }));
        let records =
            unmet.pairs.iter().map(|pair| json!({ "key": pair.key, "expected": pair.expected, "got": pair.came }));
        json!({
            "message": unmet.what,
            "places": places.collect::<Vec<_>>(),
            "records": records.collect::<Vec<_>>(),
        })
    };
    let warnings = verdict.warning().map(|warning| {
        let failures: Vec<Value> = verdict.on_declared_partitions.iter().map(failure).collect();
        json!({ "code": warning.code, "message": warning.message, "failures": failures })
    });
    json!({
        "processor": verdict.service.name.as_str(),
        "name": name.value,
        "file": sources.get(name.location.file).name,
        "line": line(name.location),
        "passed": verdict.failures.is_empty(),
        "output": verdict.said,
        "failures": verdict.failures.iter().map(failure).collect::<Vec<_>>(),
        "warnings": warnings.as_slice(),
    })
}
