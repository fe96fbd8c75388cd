//! Formats the findings about a manifest for a comment: the deployment order, and then all others by severity.

use std::cmp::Reverse;

use topology::internal::by_cause;
use topology::internal::compatibility::ROLL_OUT;
use topology::name::{EnvironmentName, TopologyName};
use topology::source::Sources;
use topology::{Diagnostic, Severity};

use super::{COMMENT_BYTES, escape, fitting, title};
use crate::text::line;

/// How many further findings of one cause are listed.
const OTHERS_SHOWN: usize = 3;

/// The findings that a comment shows.
#[derive(Clone, Copy, Debug)]
pub struct Findings<'a> {
    /// The source files that the findings point into.
    pub sources: &'a Sources,
    /// The findings. Among those of one severity, the first are shown if not all fit.
    pub diagnostics: &'a [Diagnostic],
    /// The git revision with which the manifest was compared.
    pub revision: Option<&'a str>,
}

impl Findings<'_> {
    /// The comment for a manifest whose errors prevent a plan. It has the same marker as the plan.
    pub fn without_plan(self, manifest: &TopologyName, environment: &EnvironmentName) -> String {
        self.alone(title(manifest.as_str(), environment.as_str()), "the manifest has errors")
    }

    /// Like [`Findings::without_plan`], for a cluster or a registry that could not be read.
    pub fn without_cluster(self, manifest: &TopologyName, environment: &EnvironmentName) -> String {
        self.alone(
            title(manifest.as_str(), environment.as_str()),
            "the cluster or the registry could not be read; see the log",
        )
    }

    fn alone(self, mut text: String, reason: &str) -> String {
        line(&mut text, 0, format!("**No plan: {reason}.**"));
        self.write(&mut text, COMMENT_BYTES);
        text
    }

    /// Appends both sections, whose entries take at most `room` bytes.
    pub(crate) fn write(self, text: &mut String, room: usize) {
        let (orders, mut others): (Vec<_>, Vec<_>) = self.diagnostics.iter().partition(|found| found.code == ROLL_OUT);
        others.sort_by_key(|finding| Reverse(finding.severity));
        let start = text.len();
        self.section(text, "Deployment order", &orders, room / 2);
        let room = room.saturating_sub(text.len() - start);
        self.section(text, "Findings", &others, room);
        let basis = match self.revision {
            Some(revision) => format!("Compared with revision `{revision}`."),
            None => "Not compared with a git revision; `--against REVISION` adds the findings of `lint --against`."
                .to_owned(),
        };
        line(text, 0, format!("\n{}", escape(&basis)));
    }

    /// Appends one section. If space is short, explanations are omitted before findings are.
    fn section(self, text: &mut String, title: &str, findings: &[&Diagnostic], room: usize) {
        if findings.is_empty() {
            return;
        }
        let causes = by_cause(findings.iter().copied());
        let explained = causes.iter().map(|cause| self.headline(cause) + &explanation(cause));
        let (shown, omitted) = match fitting(explained, room) {
            all @ (_, 0) => all,
            _ => fitting(causes.iter().map(|cause| self.headline(cause)), room),
        };
        line(text, 0, format!("\n#### {title} ({})\n\n{}", findings.len(), shown.trim_end()));
        if omitted > 0 {
            line(
                text,
                0,
                format!("\n{omitted} more are not shown. Run `topology lint --against REVISION` to see all."),
            );
        }
    }

    fn headline(self, cause: &[&Diagnostic]) -> String {
        let finding = cause[0];
        let severity = match finding.severity {
            Severity::Error => "Error",
            Severity::Warning => "Warning",
            Severity::Advice => "Advice",
        };
        let location = finding.labels.first().map(|label| {
            let file = self.sources.get(label.location.file).path();
            escape(&format!("at `{file}:{}`", self.sources.line_column(label.location).line))
        });
        let location = location.map_or_default(|location| format!(" {location}"));
        let others = if cause.len() > 1 { format!(", and {} more like it", cause.len() - 1) } else { String::new() };
        format!("- **{severity}**: {} (`{}`{location}){others}\n", escape(&finding.message), finding.code)
    }
}

fn explanation(cause: &[&Diagnostic]) -> String {
    let finding = cause[0];
    let others = cause
        .iter()
        .filter(|other| other.message != finding.message)
        .take(OTHERS_SHOWN)
        .map(|other| format!("  - Also: {}\n", escape(&other.message)));
    let why = finding.note.iter().map(|note| format!("  - Why: {}\n", escape(note)));
    why.chain(finding.help.iter().map(|help| format!("  - Help: {}\n", escape(help)))).chain(others).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn comment(warnings: usize) -> String {
        let cause = |index: usize| format!("{index:b}").replace('0', "o").replace('1', "i");
        let warning = |index| {
            Diagnostic::warning("a::b", format!("<b> number {index}")).note("long ".repeat(100) + &cause(index))
        };
        let mut diagnostics: Vec<Diagnostic> = (0..warnings).map(warning).collect();
        diagnostics.extend([Diagnostic::error("a::c", "broken"), Diagnostic::advice(ROLL_OUT, "billing first")]);
        let findings = Findings { sources: &Sources::default(), diagnostics: &diagnostics, revision: None };
        findings.without_plan(&"shop".parse().unwrap(), &"prod".parse().unwrap())
    }

    #[test]
    fn explanations_are_dropped_before_findings_and_warnings_before_errors() {
        let (few, many, too_many) = (comment(2), comment(500), comment(5000));
        assert!(few.contains("Why: long") && few.contains(r"\<b\> number 1"), "{few}");
        assert!(!many.contains("Why:") && many.contains("number 499") && !many.contains("not shown"));
        assert!(too_many.len() < 65_536 && too_many.contains("more are not shown"));
        assert!(too_many.contains("broken") && too_many.contains("billing first"));
    }
}
