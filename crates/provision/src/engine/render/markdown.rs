//! Formats a plan as a comment on a pull request.
//!
//! Risks and problems come first. Each section has a size limit, so that a long section cannot displace another and the
//! whole comment stays below GitHub's limit of 65,536 characters. Names and messages are escaped, because other people
//! choose them.

pub(crate) mod findings;

use self::findings::Findings;
use super::write_step;
use crate::engine::plan::Plan;
use crate::engine::runs::revisions::revision_risk;
use crate::model::problem::Problem;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::notice::encodings::ChangedEncoding;
use crate::resource::step::Step;
use crate::text::{Paint, line};

/// The maximum size of a comment, less a reserve for the headings and counts of the last section.
const COMMENT_BYTES: usize = 64_000;

/// The maximum size of the risks section, and of the problems section.
const WARNING_BYTES: usize = 16_000;

/// The maximum size of each list of affected parties, and of the notices.
const CONTEXT_BYTES: usize = 5_000;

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
        let mut text = self.header(review);
        let encodings = self.notices.iter().filter_map(|notice| match notice {
            Notice::EncodingChanges(ChangedEncoding { risk, .. }) => Some(escape(risk)),
            _ => None,
        });
        let all_risks =
            revision_risk(self).map(escape).into_iter().chain(self.steps.iter().flat_map(risks).chain(encodings));
        list(&mut text, "Risks and irreversible steps", all_risks.collect(), WARNING_BYTES);
        list(&mut text, "Problems", self.problems.iter().map(problem).collect(), WARNING_BYTES);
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
        list(&mut notes, "Notices", notices.map(|it| escape(&it)).collect(), CONTEXT_BYTES);
        let room = |text: &str| COMMENT_BYTES.saturating_sub(text.len() + affected.len() + notes.len());
        if let Some(findings) = findings {
            let room = room(&text) / 4 * 3;
            findings.write(&mut text, room);
        }
        let room = room(&text);
        text += &affected;
        changes(&mut text, &self.steps, room);
        text + &notes
    }

    /// The summary of the plan. A removed declaration has no step without `--delete`, but a reviewer must not miss it.
    fn headline(&self) -> String {
        let removed = self.notices.iter().map(|notice| match notice {
            Notice::LeftManifest { things }
            | Notice::NotInEnvironment { things, .. }
            | Notice::SurplusRights { rights: things } => things.len(),
            _ => 0,
        });
        let remark = match removed.sum::<usize>() {
            0 if self.notices.iter().any(|notice| matches!(notice, Notice::AclsNotOwned { .. })) => {
                "Principals of this manifest keep ACLs that it neither declares nor owns.".to_owned()
            }
            0 => return self.summary(Paint::new(false)),
            1 => "1 resource is no longer declared, and stays in effect until `apply --delete`.".to_owned(),
            count => format!("{count} resources are no longer declared, and stay in effect until `apply --delete`."),
        };
        if self.is_empty() && !self.is_incomplete() {
            remark
        } else {
            format!("{} {remark}", self.summary(Paint::new(false)))
        }
    }

    fn header(&self, Review { manifest, cost, .. }: Review<'_>) -> String {
        let environment = self.target.as_ref().and_then(|target| target.environment.as_deref()).unwrap_or_default();
        let mut text = title(manifest, environment);
        line(&mut text, 0, format!("**{}**", escape(&self.headline())));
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

fn risks(step: &Step) -> Vec<String> {
    let lost = step.change.reversal(None).lost.filter(|_| !matches!(step.change, Change::Replicas(_)));
    let lost = lost.map(|lost| format!("This cannot be undone. {lost}"));
    step.risks.iter().chain(&lost).map(|risk| escape(&format!("`{}`: {risk}", step.id))).collect()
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

fn changes(text: &mut String, steps: &[Step], room: usize) {
    if steps.is_empty() {
        return;
    }
    let block = |step: &Step| {
        let mut block = String::new();
        write_step(&mut block, step, Paint::new(false));
        // Only three backticks in a row could close the fence.
        block.replace("``", "` ` ")
    };
    let (shown, omitted) = fitting(steps.iter().map(block), room);
    line(text, 0, format!("\n#### Changes ({})\n\n```diff\n{shown}```", steps.len()));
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
