//! Formats a plan as a comment on a pull request.
//!
//! Problems and changes come first. Each section has a size limit, so that a long section cannot displace another and the
//! whole comment stays below GitHub's limit of 65,536 characters. Names and messages are escaped, because other people
//! choose them.

pub(crate) mod findings;

use indexmap::IndexMap;
use topology::Severity;

use self::findings::Findings;
use super::steps;
use crate::engine::plan::Plan;
use crate::engine::runs::revisions::revision_risk;
use crate::model::problem::Problem;
use crate::resource::notice::Notice;
use crate::resource::notice::encodings::ChangedEncoding;
use crate::resource::step::Step;
use crate::text::{Paint, in_line, line};

/// The maximum size of a comment, less a reserve for the headings and counts of the last section.
const COMMENT_BYTES: usize = 64_000;

/// The maximum size of the risks section, and of the problems section.
const WARNING_BYTES: usize = 16_000;

/// The maximum size of each list of affected parties, and of the notices.
const CONTEXT_BYTES: usize = 5_000;

/// The most lines of changes whose risks are not repeated in a section of their own.
const SHORT_CHANGE_LINES: usize = 40;

/// The maximum number of characters of one message.
const MESSAGE_CHARACTERS: usize = 700;

/// What a comment shows beside the plan.
#[derive(Clone, Copy, Debug)]
pub struct Review<'a> {
    /// The name of the topology.
    pub manifest: &'a str,
    /// A description of each affected service of the manifest.
    pub affected: &'a [String],
    /// The cost estimate, as a sentence.
    pub cost: Option<&'a str>,
}

impl Plan {
    /// The plan as GitHub Flavored Markdown. Its first line is a hidden marker that names the manifest and the environment.
    pub fn to_markdown(&self, review: Review<'_>) -> String {
        self.to_markdown_with(review, &[], None)
    }

    /// Like [`Plan::to_markdown`], with a description of each affected principal, and with the findings about the
    /// manifest.
    pub fn to_markdown_with(
        &self,
        review: Review<'_>,
        principals: &[String],
        findings: Option<Findings<'_>>,
    ) -> String {
        let diagnostics = findings.iter().flat_map(|findings| findings.diagnostics);
        let mut text = self.header(review, diagnostics.filter(|found| found.severity == Severity::Error).count());
        list(&mut text, "Problems", self.problems.iter().map(problem).collect(), WARNING_BYTES);
        let encodings = self.notices.iter().filter_map(|notice| match notice {
            Notice::EncodingChanges(ChangedEncoding { risk, .. }) => Some(escape(risk)),
            _ => None,
        });
        // A short list of changes shows each risk under its step. A long one can hide or omit it.
        let blocks = steps::blocks(&self.steps, Paint::new(false));
        let is_long = blocks.iter().flat_map(|block| block.lines()).nth(SHORT_CHANGE_LINES).is_some();
        let of_steps = if is_long { risks(&self.steps) } else { Vec::new() };
        let all_risks = revision_risk(self).map(escape).into_iter().chain(of_steps).chain(encodings);
        let mut warnings = String::new();
        list(&mut warnings, "Risks and irreversible steps", all_risks.collect(), WARNING_BYTES);
        // The topics of other teams are not part of the change under review.
        let notices = self.notices.iter().filter(|notice| !matches!(notice, Notice::TopicsNotInManifest { .. }));
        let notices = notices.filter(|notice| !matches!(notice, Notice::EncodingChanges(_)));
        let (others, notices): (Vec<_>, Vec<_>) = notices.partition(|notice| notice.affects_other_manifest());
        let others: Vec<String> = others.iter().map(ToString::to_string).collect();
        let mut affected = String::new();
        for (title, phrases) in [
            ("Affected manifests", &others[..]),
            ("Affected services", review.affected),
            ("Affected principals", principals),
        ] {
            list(&mut affected, title, phrases.iter().map(|it| escape(it)).collect(), CONTEXT_BYTES);
        }
        let mut notes = String::new();
        let notices = notices.iter().map(ToString::to_string).chain(self.external_use_changes());
        list(
            &mut notes,
            "Notices",
            notices.map(|it| escape(&it.replace(":\n", ": ").replace('\n', "; "))).collect(),
            CONTEXT_BYTES,
        );
        let mut room = COMMENT_BYTES.saturating_sub(text.len() + warnings.len() + affected.len() + notes.len());
        let mut found = String::new();
        if let Some(findings) = findings {
            findings.write(&mut found, room / 4 * 3);
            room = room.saturating_sub(found.len());
        }
        changes(&mut text, (blocks, self.steps.len()), room);
        text + &warnings + &affected + &notes + &found
    }

    /// The summary of the plan, with the number of its risks and of the errors, which are listed after the changes.
    fn headline(&self, errors: usize) -> String {
        let is_removed = |notice: &Notice| {
            matches!(
                notice,
                Notice::LeftManifest { .. } | Notice::NotInEnvironment { .. } | Notice::SurplusRights { .. }
            )
        };
        let only_removes = self.is_empty() && !self.is_incomplete() && self.notices.iter().any(is_removed);
        let mut headline = self.remark().filter(|_| only_removes).unwrap_or_else(|| self.summary(Paint::new(false)));
        let risky = self.steps.iter().filter(|step| !step.risks.is_empty()).count();
        if risky > 0 {
            headline += &format!(" {} risks.", super::counted(risky, "step has", "steps have"));
        }
        if errors > 0 {
            headline += &format!(" The findings have {}.", super::counted(errors, "error", "errors"));
        }
        headline
    }

    fn header(&self, Review { manifest, cost, .. }: Review<'_>, errors: usize) -> String {
        let environment = self.target.as_ref().and_then(|target| target.environment.as_deref()).unwrap_or_default();
        let mut text = title(manifest, environment);
        line(&mut text, 0, format!("**{}**", escape(&self.headline(errors))));
        let target = self.target.as_ref().map(|target| format!("Target: {}", target.describe(&self.cluster_id)));
        for paragraph in target.as_deref().into_iter().chain(cost) {
            line(&mut text, 0, format!("\n{}", escape(paragraph.trim())));
        }
        text
    }
}

/// The marker and the heading. Both arguments are validated names, which cannot end the HTML comment.
fn title(manifest: &str, environment: &str) -> String {
    format!("<!-- topology-plan: {manifest} {environment} -->\n### Plan of `{manifest}` for `{environment}`\n\n")
}

/// Each risk once, with the steps that have it.
fn risks(steps: &[Step]) -> Vec<String> {
    let mut risks: IndexMap<String, Vec<String>> = IndexMap::new();
    for step in steps {
        for risk in step.risks.iter().cloned().chain(steps::irreversibility(step)) {
            risks.entry(risk).or_default().push(format!("`{}`", step.id));
        }
    }
    risks.iter().map(|(risk, ids)| format!("{}: {}", escape(&in_line(ids)), escape(risk))).collect()
}

fn problem(problem: &Problem) -> String {
    let mut text = format!("**{}**. {}", escape(&problem.what), escape(&problem.why));
    if !problem.details.is_empty() {
        text += "\n  - ";
        text += &escape(&problem.details.join("; "));
    }
    text + "\n  - Help: " + &escape(&problem.help)
}

fn list(text: &mut String, title: &str, items: Vec<String>, room: usize) {
    if items.is_empty() {
        return;
    }
    let count = items.len();
    let (shown, omitted) = fitting(items.into_iter().map(|item| format!("- {item}\n")), room);
    line(text, 0, format!("\n#### {title} ({count})\n\n{}", shown.trim_end()));
    count_omitted(text, omitted);
}

fn changes(text: &mut String, (blocks, steps): (Vec<String>, usize), room: usize) {
    if steps == 0 {
        return;
    }
    // Only three backticks in a row could close the fence.
    let blocks = blocks.into_iter().map(|block| block.replace("``", "` ` "));
    let (shown, omitted) = fitting(blocks, room);
    line(text, 0, format!("\n#### Changes ({steps})\n\n```diff\n{shown}```"));
    count_omitted(text, omitted);
}

/// The items that fit into `room` bytes, and the number of the others.
fn fitting(items: impl Iterator<Item = String>, room: usize) -> (String, usize) {
    let (mut shown, mut omitted) = (String::new(), 0);
    for item in items {
        if shown.len() + item.len() <= room {
            shown += &item;
        } else {
            omitted += 1;
        }
    }
    (shown, omitted)
}

fn count_omitted(text: &mut String, omitted: usize) {
    if omitted > 0 {
        line(text, 0, format!("\n{omitted} more are not shown. Run `topology plan` to see all."));
    }
}

/// Escapes a message for Markdown and puts it on one line. Only pairs of backticks keep their meaning.
fn escape(message: &str) -> String {
    let mut flat = message.split_whitespace().collect::<Vec<_>>().join(" ");
    if let Some((end, _)) = flat.char_indices().nth(MESSAGE_CHARACTERS) {
        flat.replace_range(end.., "…");
    }
    let has_spans = flat.matches('`').count().is_multiple_of(2) && !flat.contains("``");
    let (mut escaped, mut is_code) = (String::new(), false);
    for character in flat.chars() {
        match character {
            '`' if has_spans => is_code = !is_code,
            _ if is_code => {}
            '\\' | '`' | '*' | '_' | '[' | ']' | '<' | '>' | '&' | '#' | '|' | '~' | '$' => escaped.push('\\'),
            _ => {}
        }
        escaped.push(character);
        if character == '@' && !is_code {
            // A zero-width space prevents a mention.
            escaped.push_str("&#8203;");
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::escape;

    #[test]
    fn messages_cannot_add_markup_or_mentions() {
        assert_eq!(escape("`a_b` <b>\n# [x](y) @ana"), r"`a_b` \<b\> \# \[x\](y) @&#8203;ana");
        assert_eq!(escape("odd ` <i>"), r"odd \` \<i\>");
    }
}
