//! Formats plans, drift and reports for a terminal, in the style of Terraform.
//!
//! Each kind of resource formats its own changes, and `!` marks a problem or a risk. Programs should use
//! [`Plan::to_json`] instead.

mod runs;
mod steps;
pub(crate) mod markdown;
#[cfg(test)]
mod tests;

use super::drift::accept::Acceptance;
use super::drift::baselines::ACL;
use super::drift::unreadable::Unreadable;
use super::drift::{Drift, Drifted};
use super::plan::Plan;
use super::runs::revisions::revision_risk;
use crate::model::config::override_text;
use crate::model::drift::Fate;
use crate::model::problem::Problem;
use crate::model::run::Outcome;
use crate::resource::Claimed;
use crate::resource::connector::active_topics::ACTIVE_TOPICS;
use crate::resource::journal::Report;
use crate::resource::notice::Notice;
use crate::text::{Paint, attributes, in_line, line};

const ACCEPT_HELP: &str = "`apply` leaves other ACLs, versions and unmanaged subject settings as they are. Revert them where they \
                           were made, or keep them with `topology drift --accept [NAME]`.";

const ACTIVE_TOPICS_HELP: &str = "Add the active topics of a connector to its `writes` or `reads`. If it no longer uses them, \
                                  reset their list with `topology drift --accept CONNECTOR`.";

/// The counts of unchanged resources that follow those of topics and subjects in the summary of an empty plan.
fn describe_unchanged(acls: usize, clients: usize) -> String {
    let (of_acls, of_clients) = (counted(acls, "ACL", "ACLs"), counted(clients, "user or quota", "users and quotas"));
    match (acls, clients) {
        (0, 0) => String::new(),
        (_, 0) => format!(", and {of_acls}"),
        (0, _) => format!(", and {of_clients}"),
        _ => format!(", {of_acls}, and {of_clients}"),
    }
}

fn counted(count: usize, one: &str, many: &str) -> String {
    format!("{count} {}", if count == 1 { one } else { many })
}

/// Like [`Plan::to_text`], but similar steps are not merged.
pub fn plan_in_full(plan: &Plan, color: bool) -> String {
    let paint = Paint::new(color);
    plan.with_findings(plan.steps.iter().map(|step| steps::block(step, paint)).collect(), paint)
}

impl Plan {
    /// The plan for a terminal; `color` adds ANSI colours and changes nothing else.
    pub fn to_text(&self, color: bool) -> String {
        let paint = Paint::new(color);
        self.with_findings(steps::blocks(&self.steps, paint).concat(), paint)
    }

    /// Appends the problems, the notices and the summary to the text of the steps.
    fn with_findings(&self, mut text: String, paint: Paint) -> String {
        for problem in &self.problems {
            write_problem(&mut text, problem, paint);
        }
        for notice in &self.notices {
            line(&mut text, 0, notice);
        }
        for change in self.external_use_changes() {
            line(&mut text, 0, change);
        }
        if let Some(risk) = revision_risk(self) {
            line(&mut text, 0, format!("{} {risk}", paint.change("! risk:")));
        }
        if !text.is_empty() {
            text.push('\n');
        }
        if let Some(target) = &self.target {
            line(&mut text, 0, format!("Target: {}", target.describe(&self.cluster_id)));
        }
        line(&mut text, 0, self.summary(paint));
        text
    }

    /// A line for the records of external topics that are written, and one for those that are deleted.
    fn external_use_changes(&self) -> impl Iterator<Item = String> {
        let uses = [("now", &self.external_uses.added), ("no longer", &self.external_uses.removed)];
        uses.into_iter().filter_map(|(when, uses)| {
            let uses: Vec<_> = uses.iter().filter(|used| !used.unowned).collect();
            let topics: Vec<String> = uses.iter().map(|used| used.topic.clone()).collect();
            let manifest = &uses.first()?.manifest;
            Some(format!("To record on the cluster: manifest {manifest} {when} depends on {}", in_line(&topics)))
        })
    }

    fn summary(&self, paint: Paint) -> String {
        let remark = self.remark().map_or_default(|remark| format!(" {}", paint.change(remark)));
        self.totals(paint) + &remark + if self.is_partial() { " The plan is partial." } else { "" }
    }

    /// What stays in effect although it is not declared. It has no step, but a reviewer must not miss it.
    fn remark(&self) -> Option<String> {
        let removed = self.notices.iter().map(|notice| match notice {
            Notice::LeftManifest { things }
            | Notice::NotInEnvironment { things, .. }
            | Notice::SurplusRights { rights: things } => things.len(),
            _ => 0,
        });
        let is_kept = |notice: &Notice| {
            matches!(notice, Notice::AclsNotOwned { .. } | Notice::OwnAclsKept { .. } | Notice::AclsOfOther { .. })
        };
        match removed.sum::<usize>() {
            0 => self
                .notices
                .iter()
                .any(is_kept)
                .then(|| "Some principals keep ACLs that this manifest does not declare.".to_owned()),
            1 => Some("1 resource is no longer declared, and stays in effect until `apply --delete`.".to_owned()),
            count => {
                Some(format!("{count} resources are no longer declared, and stay in effect until `apply --delete`."))
            }
        }
    }

    fn totals(&self, paint: Paint) -> String {
        let problems = counted(self.problems.len(), "problem", "problems");
        if self.is_blocked() {
            return paint.remove(format!("Plan: {problems} to solve first; nothing can be applied."));
        }
        let counts = self.counts();
        if self.steps.is_empty() && self.is_incomplete() {
            return paint.change("Incomplete: no steps were found, but what is listed above could not be read.");
        }
        if let Some(run) = self.undoes.as_ref().filter(|_| self.steps.is_empty()) {
            return format!("Nothing to undo: no remaining change of run {run} can be reverted.");
        }
        if self.steps.is_empty() && self.is_partial() {
            return "No changes to the selected resources.".into();
        }
        if self.steps.is_empty() && self.destroys {
            return "Nothing to destroy: this manifest owns no existing resources.".into();
        }
        if self.steps.is_empty() {
            let others = describe_unchanged(self.unchanged_rights, self.unchanged_clients);
            let is_pending = |notice: &Notice| matches!(notice, Notice::StoreChanged { needs_savepoint: true, .. });
            let rest = if self.notices.iter().any(is_pending) { " A stage still needs the steps above." } else { "" };
            return format!("No changes: {} topics and subjects{others} are as declared.{rest}", self.unchanged);
        }
        let totals =
            format!("Plan: {} to add, {} to change, {} to destroy.", counts.add, counts.change, counts.destroy);
        if self.problems.is_empty() {
            totals
        } else {
            format!("{totals} {}", paint.remove(format!("{problems} to solve for the rest.")))
        }
    }
}

impl Drift {
    /// Formats the drift for a terminal, followed by a line with the counts.
    pub fn to_text(&self, color: bool) -> String {
        let paint = Paint::new(color);
        let mut text = String::new();
        write_drift(&mut text, &self.changes, paint);
        for Unreadable { claimed, why, .. } in &self.unreadable {
            line(&mut text, 0, format!("{} {claimed}", paint.change("?")));
            line(&mut text, 4, format!("not compared: {why}"));
        }
        let (count, unreadable, total) = (self.changes.len(), self.unreadable.len(), self.total());
        if unreadable > 0 {
            line(
                &mut text,
                0,
                format!("\nIncomplete: {unreadable} of {total} resources could not be read and may have drifted."),
            );
            if count == 0 {
                return text;
            }
        } else if count > 0 {
            text.push('\n');
        }
        line(
            &mut text,
            0,
            match (count, self.unchanged) {
                (0, 0) => "No drift: this manifest owns no resources on this cluster.".to_owned(),
                (0, unchanged) => format!("No drift: {unchanged} of {unchanged} resources are as last applied."),
                (count, _) => format!(
                    "Drift: {count} of {total} resources have changed since they were applied. `topology apply` \
                     restores those that are still declared, but cannot remove partitions."
                ),
            },
        );
        if self.changes.iter().any(can_be_accepted) {
            line(&mut text, 0, ACCEPT_HELP);
        }
        if self
            .changes
            .iter()
            .any(|it| matches!(&it.fate, Fate::Changed { settings } if settings.contains_key(ACTIVE_TOPICS)))
        {
            line(&mut text, 0, ACTIVE_TOPICS_HELP);
        }
        text
    }
}

impl Acceptance {
    /// Formats the accepted changes for a terminal, followed by their number.
    pub fn to_text(&self, color: bool) -> String {
        let mut text = String::new();
        write_drift(&mut text, &self.accepted, Paint::new(color));
        line(&mut text, 0, format!("Topics and subjects accepted as they are: {}", self.accepted.len()));
        text
    }
}

fn can_be_accepted(drifted: &Drifted) -> bool {
    let Fate::Changed { settings } = &drifted.fate else { return false };
    matches!(drifted.claimed, Claimed::Subject(_)) || settings.keys().any(|key| key.starts_with(ACL))
}

fn write_drift(text: &mut String, changes: &[Drifted], paint: Paint) {
    for Drifted { claimed, fate } in changes {
        match fate {
            Fate::Gone => line(text, 0, format!("{} {claimed}", paint.remove("-"))),
            Fate::MadeAnew => {
                line(text, 0, format!("{} {claimed}", paint.change("~")));
                line(text, 4, "deleted and recreated outside this manifest");
            }
            Fate::Changed { settings } => {
                line(text, 0, format!("{} {claimed}", paint.change("~")));
                attributes(text, settings.iter().map(|(key, value)| (key.as_str(), override_text(value))));
            }
        }
    }
}

impl Report {
    /// Formats the outcome of each step for a terminal, followed by a line with the counts.
    pub fn to_text(&self, color: bool) -> String {
        let paint = Paint::new(color);
        let mut text = String::new();
        let (mut failed, mut skipped) = (0, 0);
        for step in &self.steps {
            match &step.outcome {
                Outcome::Done { note: None } => {}
                Outcome::Done { note: Some(note) } => {
                    line(&mut text, 0, format!("{} {}: {note}", paint.add("done"), step.step));
                }
                Outcome::Failed { why, help } => {
                    failed += 1;
                    line(&mut text, 0, format!("{} {}: {why}", paint.remove("failed"), step.step));
                    line(&mut text, 2, format!("help: {help}"));
                }
                Outcome::NotAttempted { why } => {
                    skipped += 1;
                    line(&mut text, 0, format!("{} {}: {why}", paint.change("not attempted"), step.step));
                }
            }
        }
        let summary = format!("Applied: {} done, {failed} failed, {skipped} not attempted.", self.done());
        let again = if self.is_complete() { "" } else { " Apply again to finish: completed steps are not repeated." };
        line(&mut text, 0, summary + again);
        text
    }
}

fn write_problem(text: &mut String, problem: &Problem, paint: Paint) {
    line(text, 0, format!("{} {}", paint.remove("!"), problem.what));
    line(text, 4, &problem.why);
    for detail in &problem.details {
        line(text, 6, format!("- {detail}"));
    }
    line(text, 4, format!("help: {}", problem.help));
}
