//! Formats plans and reports for a terminal, in the style of Terraform.
//!
//! `+` marks an addition, `~` a change, `-` a deletion, and `!` a problem or a risk. The output is readable without
//! colour, and its only structure is indentation. Programs should use [`Plan::to_json`](crate::Plan::to_json) instead.

use std::fmt::{Display, Write as _};

use crate::apply::Report;
use crate::drift::{Drift, Drifted, Fate, Unreadable};
use crate::observed::Registered;
use crate::plan::{
    AddPartitions, AlterConfig, Change, ConfigureSubject, Contract, CopyRecords, CreateTopic, DeleteSubject,
    DeleteTopic, DeleteVersion, Difference, EXTERNAL, HandOver, Notice, Override, Plan, Problem, ProtectTopic,
    RegisterSchema, SetCompatibility, SetMode, Step, title,
};
use crate::runs::{Invocation, Outcome, RunId};

mod clients;
mod markdown;
mod paint;
mod runs;
mod replicas;

#[cfg(test)]
mod tests;

pub use markdown::{Findings, Review};
use paint::Paint;
pub use replicas::{ids, size};

/// The number of names that a list shows. The rest is only counted.
const NAMES_SHOWN: usize = 10;

/// The number of schema differences that are shown. The rest is only counted.
const DIFFERENCES_SHOWN: usize = 40;

impl Plan {
    /// The plan for a terminal; `color` adds ANSI colours and changes nothing else.
    pub fn to_text(&self, color: bool) -> String {
        let paint = Paint::new(color);
        let mut text = String::new();
        for step in &self.steps {
            write_step(&mut text, step, paint);
        }
        for problem in &self.problems {
            write_problem(&mut text, problem, paint);
        }
        for notice in &self.notices {
            line(&mut text, 0, notice);
        }
        for change in self.external_use_changes() {
            line(&mut text, 0, change);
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
        if self.is_blocked() {
            let count = self.problems.len();
            let problems = if count == 1 { "1 problem".into() } else { format!("{count} problems") };
            return paint.remove(format!("Plan: {problems} to solve first; nothing can be applied."));
        }
        let counts = self.counts();
        if self.steps.is_empty() && self.is_incomplete() {
            return paint.change("Incomplete: no steps were found, but what is listed above could not be read.");
        }
        if let Some(run) = self.undoes.as_ref().filter(|_| self.steps.is_empty()) {
            return format!("Nothing to undo: no remaining change of run {run} can be reverted.");
        }
        if self.steps.is_empty() && self.destroys {
            return "Nothing to destroy: this manifest owns no existing resources.".into();
        }
        if self.steps.is_empty() {
            let others = match (self.unchanged_rights, self.unchanged_clients) {
                (0, 0) => String::new(),
                (rights, 0) => format!(", and {rights} ACLs"),
                (0, clients) => format!(", and {clients} users and quotas"),
                (rights, clients) => format!(", {rights} ACLs, and {clients} users and quotas"),
            };
            return format!("No changes: {} topics and subjects{others} are as declared.", self.unchanged);
        }
        format!("Plan: {} to add, {} to change, {} to destroy.", counts.add, counts.change, counts.destroy)
    }
}

impl Drift {
    /// Formats the drift for a terminal, followed by a line with the counts.
    pub fn to_text(&self, color: bool) -> String {
        let paint = Paint::new(color);
        let mut text = String::new();
        for Drifted { claimed, fate } in &self.changes {
            match fate {
                Fate::Gone => line(&mut text, 0, format!("{} {claimed}", paint.remove("-"))),
                Fate::MadeAnew => {
                    line(&mut text, 0, format!("{} {claimed}", paint.change("~")));
                    line(&mut text, 4, "deleted and recreated outside this manifest");
                }
                Fate::Changed { settings } => {
                    line(&mut text, 0, format!("{} {claimed}", paint.change("~")));
                    attributes(&mut text, settings.iter().map(|(key, value)| (key.as_str(), override_text(value))));
                }
            }
        }
        for Unreadable { claimed, why } in &self.unreadable {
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
                     restores those that are still declared."
                ),
            },
        );
        text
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

fn line(text: &mut String, indent: usize, content: impl Display) {
    writeln!(text, "{:indent$}{content}", "").expect("writing to a string does not fail");
}

fn write_step(text: &mut String, step: &Step, paint: Paint) {
    match &step.change {
        Change::CreateTopic(CreateTopic { topic, partitions, replication_factor, config }) => {
            line(text, 0, format!("{} topic {topic}", paint.add("+")));
            let numbers =
                [("partitions", partitions.to_string()), ("replication_factor", replication_factor.to_string())];
            let config = config.iter().map(|(key, value)| (key.as_str(), value.clone()));
            attributes(text, numbers.into_iter().chain(config));
        }
        Change::AddPartitions(AddPartitions { topic, before, after }) => {
            line(text, 0, format!("{} topic {topic}", paint.change("~")));
            attributes(text, [("partitions", arrow(before, after))]);
        }
        Change::Replicas(change) => replicas::write(text, change, paint),
        Change::AlterConfig(AlterConfig { topic, config }) => {
            line(text, 0, format!("{} topic {topic}", paint.change("~")));
            attributes(text, config.iter().map(|(key, value)| (key.as_str(), override_text(value))));
        }
        Change::CopyRecords(change) => write_copy(text, change, paint),
        Change::SetCompatibility(SetCompatibility { subject, before, after, .. }) => {
            line(text, 0, format!("{} subject {subject}", paint.change("~")));
            let shown = |level: Option<_>| {
                level.map_or_else(|| "(default)".into(), |level: crate::desired::Level| level.to_string())
            };
            attributes(text, [("compatibility", arrow(&shown(*before), &shown(*after)))]);
        }
        Change::ConfigureSubject(ConfigureSubject { subject, config }) => {
            line(text, 0, format!("{} subject {subject}", paint.change("~")));
            attributes(text, config.iter().map(|(key, value)| (key.as_str(), override_text(value))));
        }
        Change::SetMode(SetMode { subject, before, after }) => {
            line(text, 0, format!("{} subject {subject}", paint.change("~")));
            let before = before.as_deref().unwrap_or("(default)");
            attributes(text, [("mode", arrow(&before, &after.as_str()))]);
        }
        Change::RegisterSchema(RegisterSchema { subject, before: None, schema, contract, .. }) => {
            line(text, 0, format!("{} subject {subject}", paint.add("+")));
            line(text, 4, format!("schema {}", title(schema, contract.format)));
            write_contract(text, None, contract, paint);
        }
        Change::RegisterSchema(RegisterSchema { subject, before: Some(before), schema, contract, .. }) => {
            line(text, 0, format!("{} subject {subject}", paint.change("~")));
            let title = title(schema, contract.format);
            line(text, 4, format!("schema {title}, after version {} (id {})", before.version, before.id));
            write_differences(text, &step.differences, paint);
            write_contract(text, Some(before), contract, paint);
        }
        Change::GrantRight(right) => {
            line(text, 0, format!("{} {right}", paint.add("+")));
            line(text, 4, &step.reason);
        }
        Change::RevokeRight(right) => {
            line(text, 0, format!("{} {right}", paint.remove("-")));
            line(text, 4, &step.reason);
        }
        Change::SetUser(change) => clients::user(text, step, change, paint),
        Change::SetQuota(change) => clients::quota(text, step, change, paint),
        Change::ProtectTopic(ProtectTopic { topic, protected }) => {
            line(text, 0, format!("{} topic {topic}", paint.change("~")));
            attributes(text, [("protected", arrow(&!protected, protected))]);
        }
        Change::HandOver(HandOver { claimed, before, after }) => {
            line(text, 0, format!("{} {claimed}", paint.change("~")));
            let shown = |manifest: &Option<String>| manifest.clone().unwrap_or_else(|| "(none)".into());
            attributes(text, [("manifest", arrow(&shown(before), &shown(after)))]);
            if before.is_some() && (after.is_some() || step.reason == EXTERNAL) {
                line(text, 4, &step.reason);
            }
        }
        Change::DeleteTopic(DeleteTopic { topic, .. }) => {
            line(text, 0, format!("{} topic {topic}", paint.remove("-")));
            line(text, 4, &step.reason);
        }
        Change::DeleteSubject(DeleteSubject { subject }) => {
            line(text, 0, format!("{} subject {subject}", paint.remove("-")));
            line(text, 4, &step.reason);
        }
        Change::DeleteVersion(DeleteVersion { subject, version }) => {
            line(text, 0, format!("{} version {version} of subject {subject}", paint.remove("-")));
            line(text, 4, &step.reason);
        }
    }
    write_remarks(text, step, paint);
}

fn write_copy(text: &mut String, CopyRecords { topic, from, records, groups, .. }: &CopyRecords, paint: Paint) {
    line(text, 0, format!("{} topic {topic}", paint.change("~")));
    let groups = (!groups.is_empty()).then(|| ("offsets", format!("of {}", in_line(groups))));
    attributes(text, [("records", format!("about {records}, copied from topic {from}"))].into_iter().chain(groups));
}

fn write_differences(text: &mut String, differences: &[Difference], paint: Paint) {
    for difference in differences.iter().take(DIFFERENCES_SHOWN) {
        let (sign, what) = match difference {
            Difference::Added(what) => (paint.add("+"), what),
            Difference::Removed(what) => (paint.remove("-"), what),
            Difference::Changed(what) => (paint.change("~"), what),
        };
        line(text, 6, format!("{sign} {what}"));
    }
    let more = differences.len().saturating_sub(DIFFERENCES_SHOWN);
    if more > 0 {
        line(text, 6, format!("and {more} more"));
    }
}

/// Writes the references, metadata and rules that are registered with a schema.
fn write_contract(text: &mut String, before: Option<&Registered>, contract: &Contract, paint: Paint) {
    // The references of a changed schema are shown among its differences.
    for to in contract.references.iter().filter(|_| before.is_none()) {
        let version = to.version.map_or_else(|| "of this plan".to_owned(), |version| format!("version {version}"));
        line(text, 6, format!("refers to {} ({}, {version})", to.name, to.subject));
    }
    let changed = |is_declared: bool, is_same: bool| is_declared && !is_same;
    let old_metadata = before.and_then(|before| before.metadata.as_ref());
    if changed(contract.metadata.is_some(), contract.metadata.as_ref() == old_metadata) {
        for (name, value) in contract.metadata.iter().flat_map(|metadata| &metadata.properties) {
            if old_metadata.and_then(|old| old.properties.get(name)) != Some(value) {
                line(text, 6, format!("{} property {name} = {value}", paint.add("+")));
            }
        }
        line(text, 6, format!("{} metadata", paint.change("~")));
    }
    if changed(contract.rules.is_some(), contract.rules.as_ref() == before.and_then(|before| before.rules.as_ref())) {
        let names =
            contract.rules.iter().flat_map(topology::ir::RuleSet::rules).filter_map(|rule| rule.name.as_deref());
        line(text, 6, format!("{} rules {}", paint.change("~"), names.collect::<Vec<_>>().join(", ")));
    }
}

fn write_remarks(text: &mut String, step: &Step, paint: Paint) {
    for risk in &step.risks {
        line(text, 4, format!("{} {risk}", paint.change("! risk:")));
    }
    if let Some(lost) = step.change.reversal(None).lost.filter(|_| !matches!(step.change, Change::Replicas(_))) {
        line(text, 4, format!("{} This cannot be undone. {lost}", paint.change("!")));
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

impl Display for Notice {
    #[expect(clippy::too_many_lines, reason = "it is a table with the text of each notice")]
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&match self {
        Notice::TopicsNotInManifest { topics } => {
            let noun = if topics.len() == 1 { "topic" } else { "topics" };
            format!("Ignored: {} {noun} of the cluster that this manifest does not declare (see `--format json`)", topics.len())
        }
        Notice::AclsOfStrimzi => "Strimzi's User Operator deletes ACLs that no KafkaUser declares. Deploy them with `topology export \
            kubernetes`, or list their users in the operator's STRIMZI_IGNORED_USERS_PATTERN"
            .to_owned(),
        Notice::SettingsNotCompared { topics } => format!(
            "Settings not compared, because this principal needs DescribeConfigs on these topics: {}",
            in_line(topics)
        ),
        Notice::TopicsNotVisible { topics } => format!(
            "Not compared, because this principal needs Describe on these topics to see whether they exist: {}",
            in_line(topics)
        ),
        Notice::RecordsNotChecked { topics } => format!(
            "Not checked for incompatible state or partitioning, which needs Read on these topics: {}",
            in_line(topics)
        ),
        Notice::NotValidated { topics, why } => {
            format!("Not validated by the brokers ({why}): {}", in_line(topics))
        }
        Notice::AclsNotOwned { acls } => {
            format!("Not declared and not known to be created by this manifest, so `--delete` keeps these ACLs:\n    {}", listed(acls))
        }
        Notice::OwnAclsKept { principal, acls } => format!(
            "Not deleted, because {principal} runs this command and would lock itself out; run it as another principal to delete:\n    {}",
            listed(acls)
        ),
        Notice::SubjectsNotCompared { subjects, why } => format!(
            "Subjects not compared, because this principal needs read access to them and their settings (the \
             registry returned: {why}): {}",
            in_line(subjects)
        ),
        Notice::ReadersNotKnown { topics, groups } => format!(
            "Not deleted: {}. To check for consumers, this principal needs Describe on these groups: {}",
            in_line(topics),
            in_line(groups)
        ),
        Notice::Copied { from, topic } => {
            format!("Topic {topic} has all records of {from}, from which it was renamed")
        }
        Notice::CopiesDeleted { from, topic, why } => {
            format!("Topic {topic} may lack records that {from} still has: {why}")
        }
        Notice::ForeignThrottles { topics } => format!(
            "Replication throttles that were set elsewhere are not removed (`kafka-reassign-partitions --verify` removes them): {}",
            in_line(topics)
        ),
        Notice::NameShared { manifest, things } => format!(
            "Another manifest appears to be named {manifest} too. Rename this manifest; it does not own: {}",
            in_line(things)
        ),
        Notice::NotCopied { from, topic } => format!(
            "Nothing is copied from {from}: topic {topic} already has records, and the cluster has no record of an \
             earlier copy"
        ),
        Notice::NotMadeHere { topics } => format!(
            "Changed by this plan, but not owned by this manifest (`topology adopt` takes ownership): {}",
            in_line(topics)
        ),
        Notice::ClaimsDamaged { things } => format!(
            "Damaged ownership records (run `topology adopt` with the owning manifest to rewrite them): {}",
            in_line(things)
        ),
        Notice::NewerVersion { subject, declared, latest } => format!(
            "Subject {subject}: the declared schema is version {declared}; the newer version {latest} stays registered"
        ),
        Notice::RegistryDisagrees { subject } => {
            format!("Subject {subject}: the registry would accept this schema, but consumers would still fail")
        }
        Notice::Alias { subject, target } => {
            format!("Subject {subject} is an alias of {target} in the registry, so its schema is registered there")
        }
        Notice::ProgressLeftBehind { service, group, left, topic } => format!(
            "Service {service} starts reading {topic} without committed offsets, and those of group {left} are \
             abandoned: set `group: {left}` to resume from them, or `group: {group}` to confirm the new group"
        ),
        Notice::AccessNotCompared { why } => format!("ACLs are not compared: {why}"),
        Notice::UsersNotCompared { why } => format!("Users are not compared: {why}"),
        Notice::PasswordsNotCompared { why } => {
            format!("Passwords of existing users are not changed, because their revisions are unknown: {why}")
        }
        Notice::QuotasNotCompared { why } => format!("Quotas are not compared: {why}"),
        Notice::SurplusRights { rights } => {
            format!("ACLs that the manifest does not need; `--delete` deletes them:\n    {}", listed(rights))
        }
        Notice::LeftManifest { things } => {
            format!("Removed from the manifest, and would be deleted with `--delete`:\n    {}", listed(things))
        }
        Notice::NotInEnvironment { environment, things } => format!(
            "Not declared for environment {environment}, and would be deleted with `--delete`:\n    {}",
            listed(things)
        ),
        Notice::MadeByOther { manifest, things } => {
            format!("Owned by manifest {manifest}, and declared here without changes: {}", in_line(things))
        }
        Notice::ClaimsNotKnown { why } => {
            format!("The ownership records cannot be read, so resources that were removed from the manifest are not \
                 deleted: {why}")
        }
        Notice::RunInterrupted { run, errand, done, steps } => interrupted(run, errand, *done, *steps),
        Notice::NotUndone { things } => format!("Not reverted:\n    {}", things.join("\n    ")),
        Notice::RunUnderWay { run, errand } => format!("Run {run}, {errand}, is changing this cluster now"),
        Notice::LeadersLacking { partitions } => {
            format!("Leaders unchanged, because the preferred leader is not in sync: {}", in_line(partitions))
        }
        Notice::RightDenied { right, reason } => {
            format!("A DENY ACL overrides this required ACL: {right}\n    {reason}")
        }
        Notice::StateOutdated { aggregate } => format!(
            "Aggregate {aggregate} will not start: its stored state has a different schema than its declared \
             `state`. Its events are intact: run `topology aggregates rebuild {aggregate}` to rebuild the state from \
             them (add `--restart` under `topology up`)"
        ),
        Notice::StageOutdated { processor, stage } => format!(
            "Processor {processor} will not start: the state of stage {stage} was built with a different schema, \
             function or window. Run `topology replay {processor}` to rebuild the state (add `--restart` under \
             `topology up`)"
        ),
        Notice::RebuildRequired { processor, stage, reason } => format!(
            "Processor {processor} will not start, because stage `{stage}` has to be rebuilt: {reason}. Run `topology replay {processor}` \
             when you deploy this change (add `--restart` under `topology up`)"
        ),
        Notice::ResultsStranded { processor, reason, remedy } => {
            format!("Processor {processor} will not start, because {reason}. Revert the edit, or {remedy}")
        }
        Notice::StateIdentityNotChecked { processor } => format!(
            "Not checked whether processor {processor} can continue with its state: no identity was found, as in state from an earlier \
             release. The first start adopts it. If the flow, its functions or its settings were edited too, deploy the upgrade without \
             that edit first, or run `topology replay {processor}`. `topology lint --against REV` finds such edits"
        ),
        Notice::EmptyGroupsRemain { processor, stage } => format!(
            "Processor {processor} may not delete the existing groups of stage {stage} when they are empty, because an earlier release \
             has not counted their rows. Run `topology replay {processor}` after the upgrade (add `--restart` under `topology up`)"
        ),
        Notice::StateSchemaChanged { service, stage, incompatibility } => {
            state_schema_changed(service, stage.as_deref(), incompatibility.as_deref())
        }
        Notice::StateSchemaNotChecked { topic } => format!(
            "Not checked whether the new schemas can read the state in {topic}, because reading it failed or took too long. Run \
             `topology lint --against REV` with each revision that has written state"
        ),
        Notice::StateMustMove { processor, before, after } => format!(
            "Processor {processor} goes from {before} to {after} partitions, and does not process the added ones until they have their \
             state. After this plan, run `topology processors repartition {processor}` (add `--restart` under `topology up`)"
        ),
        Notice::RetractionsMissing { processor, stage } => format!(
            "Processor {processor} needs a replay: stage {stage} now retracts the previous value of each updated row, but its state \
             includes every intermediate value. Stop all instances before the first new one starts, and run `topology replay {processor}` \
             to correct the state (add `--restart` under `topology up`). To keep counting each update, put a `to_stream` upstream of the stage"
        ),
        Notice::KeysElsewhere { processor, topic } => format!(
            "Processor {processor} will miss matches for records of topic {topic}: its latest records are not in the \
             partitions of their keys. Either their producer does not use the Java client's partitioner (in \
             librdkafka: `partitioner=murmur2_random`), or partitions were added later. Add a `key_by: key` stage \
             downstream of the topic to repartition them"
        ),
        Notice::KeysMove { service, topic, is_aggregate: true } => format!(
            "Aggregate {service} will restart from empty state for most keys: the key schema of topic {topic} gets a new id, and producers \
             hash the id with the key. Revert the change of the key schema"
        ),
        Notice::KeysMove { service, topic, is_aggregate: false } => format!(
            "Processor {service} will not find its state for most keys: the key schema of topic {topic} gets a new id, and producers hash \
             the id with the key. Revert the change of the key schema, or read the topic with `source` and `key_by: key` (then `to_table` \
             for a table) and run `topology replay {service}` (add `--restart` under `topology up`)"
        ),
        Notice::AbandonedTopicInUse { processor, topic, help } => format!(
            "Running instances of processor {processor} use topic {topic}, which the new flow does not read. Records that are unread there \
             when they stop are lost: {help}"
        ),
        Notice::AbandonedTopicNotChecked { processor, topic, why, help } => format!(
            "Processor {processor} no longer reads topic {topic}, which could not be checked for unread records ({why}). To lose none, {help}"
        ),
        Notice::ExternalNotVerified { things, why } => format!("External, and not verified ({why}): {}", in_line(things)),
        Notice::ExternalNotCompacted { topic } => format!(
            "External topic {topic} is declared as compacted, but is not: retention can delete the latest record of a key"
        ),
        Notice::ExternalVersionsUnreadable { subject, versions } => format!(
            "External subject {subject}: the declared schema cannot read older versions ({}). Consumers fail on any \
             record of them that the topic still has",
            in_line(&versions.iter().map(ToString::to_string).collect::<Vec<_>>())
        ),
        Notice::DeclaredByOther { manifest, topics } => {
            format!("Changed by this plan, and also declared by manifest {manifest}: {}", in_line(topics))
        }
        Notice::NotKept { subject, what } => {
            format!("Subject {subject}: the registry has the schema without its {what}, which this registry does not \
                 store")
        }
        })
    }
}

fn interrupted(run: &RunId, errand: &Invocation, done: usize, steps: usize) -> String {
    let again = errand.again();
    format!(
        "Run {run}, {errand}, was interrupted: {done} of {steps} steps are known to be done. `topology {again}` \
         finishes it, and `topology undo {run}` reverts its changes"
    )
}

/// Joins the first names with commas, and counts the rest.
fn in_line(names: &[String]) -> String {
    first(names, ", ", " ")
}

/// Like [`in_line`], with one name per line.
fn listed(names: &[String]) -> String {
    first(names, "\n    ", "\n    ")
}

fn first(names: &[String], between: &str, before_count: &str) -> String {
    let shown = names[..names.len().min(NAMES_SHOWN)].join(between);
    match names.len().saturating_sub(NAMES_SHOWN) {
        0 => shown,
        more => format!("{shown}{before_count}and {more} more"),
    }
}

/// Formats the old and new value of an override, with the default where there is none.
fn override_text(value: &Override) -> String {
    let default =
        value.default.as_ref().map_or_else(|| "(default)".to_owned(), |default| format!("{default} (default)"));
    let shown = |side: &Option<String>| side.clone().unwrap_or_else(|| default.clone());
    arrow(&shown(&value.before), &shown(&value.after))
}

fn arrow(before: &impl Display, after: &impl Display) -> String {
    format!("{before} -> {after}")
}

/// Writes names and values in two aligned columns.
fn attributes<'a>(text: &mut String, entries: impl IntoIterator<Item = (&'a str, String)>) {
    let entries: Vec<(&str, String)> = entries.into_iter().collect();
    let width = entries.iter().map(|(name, _)| name.len()).max().unwrap_or_default();
    for (name, value) in entries {
        line(text, 4, format!("{name:width$}  {value}"));
    }
}

fn state_schema_changed(service: &str, stage: Option<&str>, incompatibility: Option<&str>) -> String {
    let (kind, state, command, source) = match stage {
        Some(stage) => ("Processor", format!("the state of stage {stage}"), "replay", "source topics"),
        None => ("Aggregate", "its state".to_owned(), "aggregates rebuild", "events"),
    };
    match incompatibility {
        Some(reason) => format!(
            "{kind} {service} cannot read {state}: {reason}. Do not deploy it until `topology {command} {service}` has rebuilt \
             the state (add `--restart` under `topology up`)"
        ),
        None => format!(
            "{kind} {service} will convert {state} to the new schema. New fields have their defaults in existing values, unless \
             `topology {command} {service}` computes them from the {source}"
        ),
    }
}
