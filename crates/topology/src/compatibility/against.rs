//! Compares a topology with an earlier revision: the schema of every subject, and the order in which services must be
//! deployed.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use schema::Document;
use schema::compatibility::{Difference, Direction, Effect, Level, Older, Policy, check, differences};

use super::committed_offsets::left_behind;
use super::declared::{Compared, Declared};
use super::environments::{Evidence, pairs};
use super::identity::topic_names;
use super::{Audience, CODES, FIELD_RENAMED, Texts, audiences, findings};
use crate::allowance;
use crate::diagnostic::Diagnostic;
use crate::internal::ir::{Schema, Subject, Topology};
use crate::levels::with_levels;
use crate::source::FileId;

/// The code for a required deployment order.
pub const ROLL_OUT: &str = "schema::roll-out";

/// The code for an earlier version that cannot be compared.
pub const NOT_COMPARED: &str = "schema::not-compared";

/// The code for a subject that is no longer declared.
pub const SUBJECT_REMOVED: &str = "schema::subject-removed";

/// Overrides for the compatibility settings of the manifest.
#[derive(Clone, Copy, Debug, Default)]
pub struct Promise {
    /// The compatibility level. Default: the level of each schema.
    pub level: Option<Level>,
    /// The policy. Default: the policy of each schema.
    pub policy: Option<Policy>,
}

/// The result of comparing a topology with an earlier revision.
#[derive(Debug, Default)]
pub struct Comparison {
    /// The findings that no `allow` entry suppresses, at the levels that the manifest sets.
    pub findings: Vec<Diagnostic>,
    /// The suppressed findings, as advice with the reason of their `allow` entry, so that a reviewer still sees these
    /// changes.
    pub allowed: Vec<Diagnostic>,
}

/// Compares every subject, topic and consuming service with the earlier revision. If `new` has errors, the findings
/// that depend on the broken declarations are withheld.
///
/// `old_file` adds a source file of `old` to the sources of `new` and returns its new id, so that findings can show the
/// file. It is called only for files that findings point into.
///
/// A transitive compatibility level is checked only against the version in `old`, because only the registry has the
/// earlier versions.
pub fn against(
    new: &Topology,
    old: &Topology,
    promise: Promise,
    old_file: &mut dyn FnMut(FileId) -> FileId,
) -> Vec<Diagnostic> {
    compare(new, old, promise, old_file).findings
}

/// Like [`against()`], and also returns the findings that the manifest allows.
pub fn compare(
    new: &Topology,
    old: &Topology,
    promise: Promise,
    old_file: &mut dyn FnMut(FileId) -> FileId,
) -> Comparison {
    let (new, old) = (&*new.with_environment(None), &*old.with_environment(None));
    let mut files = BTreeMap::new();
    let mut old_file = |file: FileId| *files.entry(file).or_insert_with(|| old_file(file));
    let mut found = with_registry_settings(new, old, |new, old| schema_changes(new, old, promise, &mut old_file));
    let intact = |findings: Vec<Diagnostic>| findings.into_iter().filter(|finding| !new.damage.affects(finding));
    found.extend(intact(removed(new, &Declared::of(new), &Declared::of(old))));
    found.extend(super::formats::changes(new, old));
    found.extend(intact(super::branch_names::changes(new, old)));
    found.extend(super::topics::changes(new, old));
    found.extend(intact(left_behind(new, old)));
    found.extend(intact(state_changes(new, old)));
    found.extend(intact(super::abandoned::topics(new, old)));
    found.extend(intact(with_registry_settings(new, old, super::partitioning::changes)));
    let hidden = super::inherited::hidden_errors(new, old, &found);
    let allowed = allowance::suppressed(new, &found);
    // A new entry for `STATE_CHANGED` may be meant for an edit that only `plan` can see.
    let is_visible = |code: &str| code != crate::rule::STATE_CHANGED || super::inherited::has_entry(new, old);
    // An entry for `ENCODING_CHANGED` also applies to `plan`, until records have the new encoding.
    let is_visible = |code: &str| is_visible(code) && code != super::ENCODING_CHANGED;
    let was_checked = |code: &str| new.damage.is_empty() && CODES.contains(&code) && is_visible(code);
    let reported = allowance::remove_allowed(new, found, was_checked);
    Comparison { findings: with_levels(new, [reported, hidden].concat()), allowed }
}

/// Compares the schema of each subject with its earlier version.
fn schema_changes(
    new: &Topology,
    old: &Topology,
    promise: Promise,
    old_file: &mut dyn FnMut(FileId) -> FileId,
) -> Vec<Diagnostic> {
    let (now, before) = (Declared::of(new), Declared::with_external(old));
    let (audiences, predecessors) = (audiences(new), now.predecessors(&before));
    let mut found = Vec::new();
    for subject in now.iter() {
        let is_broken = now.schema(subject).is_some_and(|schema| new.damage.covers(schema.declared));
        let then = before.get(&subject.name).or_else(|| before.get(predecessors.get(&subject.name)?));
        let Some(then) = then.filter(|_| !is_broken) else { continue };
        if now.is_same(subject, &before, then) || are_in_different_groups(now.schema(subject), before.schema(then)) {
            continue;
        }
        let (Some(later), Some(earlier)) = (now.compared(subject), before.compared(then)) else { continue };
        let effective_settings = effective_settings(new, now.schema(subject), promise);
        let audience = audiences.get(&subject.name).cloned().unwrap_or_default();
        let changes = changed(&later, &earlier, effective_settings, &audience, old_file);
        let needs_order = !only_adds_columns(new, &later, &earlier.document, effective_settings.1);
        found.extend(changes.into_iter().filter(|finding| needs_order || finding.code != ROLL_OUT));
    }
    found
}

/// Runs a comparison that reads registry settings: once, or for each environment if they differ.
fn with_registry_settings(
    new: &Topology,
    old: &Topology,
    mut changes: impl FnMut(&Topology, &Topology) -> Vec<Diagnostic>,
) -> Vec<Diagnostic> {
    if new.has_schema_overrides() || old.has_schema_overrides() {
        in_each_environment(new, old, changes)
    } else {
        changes(new, old)
    }
}

/// The finding that gives the order in which to deploy services for a compatible change from `old` to `new`; `None` if
/// any order works, or if the manifest allows the finding.
pub fn deployment_order(
    topology: &Topology,
    (new, old): (&Compared<'_>, &Document),
    policy: Policy,
    audience: &Audience,
) -> Option<Diagnostic> {
    if only_adds_columns(topology, new, old, policy) {
        return None;
    }
    allowance::remove_allowed(topology, vec![located_order(new, old, policy, audience)?], |_| false).pop()
}

/// Whether two schemas of a captured table read each other's rows, apart from unknown properties, which readers ignore.
fn only_adds_columns(topology: &Topology, new: &Compared<'_>, old: &Document, policy: Policy) -> bool {
    let is_harmless =
        |it: &Difference| it.effect != Effect::Breaking || it.rule.name == "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL";
    let reads =
        |direction| differences(&new.document, old, direction, policy).is_some_and(|it| it.iter().all(is_harmless));
    let schema = topology.schemas.iter().find(|schema| new.files.first() == Some(&schema.source));
    schema.is_some_and(|schema| topology.captured_tables().any(|table| table.value_file == schema.file.value))
        && reads(Direction::Backward)
        && reads(Direction::Forward)
}

/// Reports the changes that invalidate state. Partition counts can differ between environments, so each environment is
/// compared separately.
fn state_changes(new: &Topology, old: &Topology) -> Vec<Diagnostic> {
    let has_overrides = |topology: &Topology| topology.environments.iter().any(|known| !known.overrides.is_empty());
    if !has_overrides(new) && !has_overrides(old) {
        return super::state::changes(new, old);
    }
    in_each_environment(new, old, super::state::changes)
}

fn in_each_environment(
    new: &Topology,
    old: &Topology,
    mut changes: impl FnMut(&Topology, &Topology) -> Vec<Diagnostic>,
) -> Vec<Diagnostic> {
    let mut found = Vec::new();
    // A new environment has no state yet, unless it is an earlier environment that was renamed. Any removed environment
    // is therefore treated as a possible predecessor.
    for (environment, earlier) in pairs(new, old, Evidence::Nothing) {
        let now = new.with_environment(Some(environment.name.as_str()));
        let before = old.with_environment(Some(earlier.name.as_str()));
        found.push((environment, changes(&now.without_prefix(), &before.without_prefix())));
    }
    crate::lint::merged(new, found.into_iter().map(|(environment, found)| (vec![&environment.name], found)))
}

/// Whether two versions belong to different compatibility groups. Such versions are never compared.
fn are_in_different_groups(now: Option<&Schema>, then: Option<&Schema>) -> bool {
    let (Some(now), Some(then)) = (now, then) else { return false };
    let Some(group) = &now.settings.compatibility_group else { return false };
    let property = |schema: &Schema| {
        let metadata = schema.settings.metadata.as_ref()?;
        metadata.value.properties.get(&group.value).cloned()
    };
    // A version that declares no metadata inherits the metadata of the previous version.
    now.settings.metadata.is_some() && property(now) != property(then)
}

fn effective_settings(topology: &Topology, schema: Option<&Schema>, promise: Promise) -> (Level, Policy) {
    let settings = schema.map(|schema| &schema.settings);
    let level = settings.and_then(|settings| settings.compatibility.as_ref()).map(|level| level.value);
    let policy = settings.and_then(|settings| settings.policy.as_ref()).map(|policy| policy.value);
    (
        promise.level.or(level).or(topology.global_compatibility).unwrap_or(Level::Backward),
        promise.policy.or(policy).unwrap_or_default(),
    )
}

fn changed(
    new: &Compared<'_>,
    old: &Compared<'_>,
    (level, policy): (Level, Policy),
    audience: &Audience,
    old_file: &mut dyn FnMut(FileId) -> FileId,
) -> Vec<Diagnostic> {
    let report = check(&new.document, &[Older { version: 0, document: &old.document }], level, policy);
    let mut found = Vec::new();
    if !report.failures.is_empty() || !report.warnings.is_empty() {
        let files = old.files.iter().map(|file| old_file(*file)).collect();
        let texts = Texts { new: &new.files, old: &[(0, files)] };
        found.extend(findings(&report, texts, audience));
    }
    if report.is_compatible() {
        found.extend(located_order(new, &old.document, policy, audience));
    }
    found
}

fn located_order(new: &Compared<'_>, old: &Document, policy: Policy, audience: &Audience) -> Option<Diagnostic> {
    let labels = super::start(&new.files).into_iter().collect();
    order(&new.document, old, policy, audience).map(|finding| Diagnostic { labels, ..finding })
}

/// The finding that gives the deployment order for a compatible change; `None` if any order works.
fn order(new: &Document, old: &Document, policy: Policy, audience: &Audience) -> Option<Diagnostic> {
    let [backward, forward] = [Direction::Backward, Direction::Forward].map(|it| differences(new, old, it, policy));
    let reads = |found: &Option<Vec<Difference>>| {
        found.as_ref().is_some_and(|found| found.iter().all(|difference| difference.effect != Effect::Breaking))
    };
    let renames =
        |found: &Option<Vec<Difference>>| found.iter().flatten().filter(|it| it.rule.name == FIELD_RENAMED).count();
    // A rename that only the forward check reports has an alias in the new schema, so deploying the readers first
    // helps. Without an alias both checks report the rename, which is then only a guess, and no deployment order helps.
    let misses_renamed = renames(&forward) > renames(&backward);
    let mut unreadable = forward.iter().flatten().filter(|it| it.effect == Effect::Breaking);
    let only_adds_messages = forward.is_some() && unreadable.all(|it| it.rule.name == "MESSAGE_REMOVED");
    let (readers, writers) = (Side::readers(audience), Side::writers(audience));
    let subject = &audience.subject;
    let (first, last, why) = match (reads(&backward), reads(&forward)) {
        (true, true) if misses_renamed => (
            readers,
            writers,
            "The new schema reads a renamed field by its alias, but the old schema silently reads the default in its place.",
        ),
        (true, true) => return None,
        (true, false) if only_adds_messages => {
            (readers, writers, "This matters only if one of the new messages becomes the type of a whole key or value.")
        }
        (true, false) => {
            (readers, writers, "The new schema can read old data, but the old schema cannot read new data.")
        }
        (false, true) if !misses_renamed => {
            (writers, readers, "The old schema can read new data, but the new schema cannot read old data.")
        }
        (false, can_read) => {
            let why = if can_read {
                "The new schema cannot read old data, and the old schema silently reads the default in place of a renamed field."
            } else {
                "Neither schema can read the other's data, which compatibility level NONE permits."
            };
            let message = format!("no deployment order keeps every consumer of {subject} working");
            let finding = Diagnostic::warning(ROLL_OUT, message).note(why).help(
                "write the new schema to a separate topic, and migrate the consumers before you remove the old \
                     topic",
            );
            return Some(finding);
        }
    };
    let both: Vec<&str> = first.names.iter().copied().filter(|name| last.names.contains(name)).collect();
    if both.is_empty() {
        let message = format!("the change to {subject} must be deployed to {first} before {last}");
        let help = format!("deploy the new schema to every instance of {first}, then to {last}");
        return Some(Diagnostic::advice(ROLL_OUT, message).note(why).help(help));
    }
    let both = both.join(", ");
    let message = format!("{both} reads and writes {subject}, so a rolling upgrade is not safe");
    let help = match last.without(&first) {
        Some(last) => {
            format!(
                "stop all instances of {both} before you start any with the new schema; deploy {first}, then {last}"
            )
        }
        None => format!("stop all instances of {both} before you start any with the new schema"),
    };
    Some(Diagnostic::warning(ROLL_OUT, message).note(why).help(help))
}

/// The readers or the writers of a subject.
struct Side<'a> {
    names: Vec<&'a str>,
    verb: &'static str,
}

impl<'a> Side<'a> {
    fn readers(audience: &'a Audience) -> Self {
        Self { names: audience.readers.iter().map(String::as_str).collect(), verb: "read" }
    }

    fn writers(audience: &'a Audience) -> Self {
        Self { names: audience.writers.iter().map(String::as_str).collect(), verb: "write" }
    }

    /// The services that are not in `other`, if there are any.
    fn without(&self, other: &Self) -> Option<Self> {
        let names: Vec<&str> = self.names.iter().copied().filter(|name| !other.names.contains(name)).collect();
        (!names.is_empty()).then_some(Self { names, verb: self.verb })
    }
}

impl fmt::Display for Side<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.names.as_slice() {
            [] => write!(f, "the services that {} it", self.verb),
            names => f.write_str(&names.join(", ")),
        }
    }
}

/// Reports the subjects that are no longer declared although their topic is. Their versions stay in the registry.
fn removed(new: &Topology, now: &Declared<'_>, before: &Declared<'_>) -> Vec<Diagnostic> {
    let renamed: BTreeSet<String> = now.predecessors(before).into_values().collect();
    let is_gone = |subject: &&Subject| {
        subject.schema.is_some() && now.get(&subject.name).is_none() && !renamed.contains(&subject.name)
    };
    let gone: Vec<&Subject> = before.iter().filter(is_gone).collect();
    if gone.is_empty() {
        return Vec::new();
    }
    let topics = before.topics();
    let finding = |subject: &Subject| {
        let topic_name = topics.get(&subject.name)?;
        let mut managed = new.topics.iter().filter(|topic| topic.external.is_none());
        let topic = managed.find(|topic| topic_names(topic).any(|name| name == *topic_name))?;
        let message = format!("subject `{}` is no longer declared", subject.name);
        let finding = Diagnostic::warning(SUBJECT_REMOVED, message)
            .label(topic.declared, "the subject belonged to this topic")
            .note("The topic still has records written with this schema, and the registry still has its versions.")
            .help("keep the schema until the topic's retention has passed");
        Some(finding)
    };
    gone.into_iter().filter_map(finding).collect()
}
