//! Compares the schema of a subject, and checks whether a changed schema can be registered.

use schema::Format;
use schema::compatibility::{self, Direction, Failure, Level, Report};
use topology::internal::ir::Mode;

use super::earlier;
use crate::model::problem::Problem;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::state::Desired;
use crate::resource::step::{Findings, Step};
use crate::resource::subject::contracts;
use crate::resource::subject::differences::{self, Difference};
use crate::resource::subject::model::{
    Contract, DesiredReference, DesiredSubject, Earlier, ObservedRegistry, ObservedSubject, PlannedReference,
    RegisterSchema, Registered, Subject,
};

/// Compares the schema of a declared subject with its newest version.
pub(crate) fn compare(name: &Subject, desired: &Desired, registry: &ObservedRegistry, findings: &mut Findings) {
    let wanted = &desired.subjects[name];
    let seen = registry.subjects.get(name);
    let latest = seen.and_then(|seen| seen.latest.as_ref());
    let declared = seen.and_then(|seen| seen.declared_version);
    let other = seen.and_then(|seen| seen.other_format.as_deref());
    let is_checked = wanted.compatibility.unwrap_or(registry.compatibility) != Level::None;
    if let Some(other) = other.filter(|_| is_checked && declared.is_none()) {
        findings.problems.push(other_format(name, other, wanted));
        return;
    }
    let planned = earlier::compare(name, desired, registry, findings);
    match (declared, latest) {
        (Some(declared), Some(latest)) if declared < latest.version => {
            findings.notices.push(Notice::NewerVersion { subject: name.clone(), declared, latest: latest.version });
        }
        (Some(declared), Some(latest)) if declared == latest.version => {
            findings.notices.extend(dropped_by_registry(name, wanted, latest));
        }
        (Some(_), _) => {}
        (None, latest) => {
            let differences = differences(wanted, desired, registry, seen);
            let stored = as_stored_for_other_keys(name, desired, registry);
            let step =
                register(name, stored.as_ref().unwrap_or(wanted), planned.as_ref().or(latest), (desired, registry));
            findings.steps.push(Step { differences, ..step });
            findings.problems.extend(forbidden_by_mode(name, wanted, seen));
        }
    }
}

/// A Protobuf key schema in the notation that another key subject already has. Another notation would get another id,
/// and equal keys of the two topics would be in different partitions.
fn as_stored_for_other_keys(name: &Subject, desired: &Desired, registry: &ObservedRegistry) -> Option<DesiredSubject> {
    let is_key = |name: &Subject| name.as_str().ends_with("-key");
    let wanted = desired.subjects.get(name).filter(|wanted| wanted.format == Format::Protobuf && is_key(name))?;
    let mut others = desired.subjects.iter().filter(|(other, it)| is_key(other) && it.schema == wanted.schema);
    let stored = others.find_map(|(other, _)| {
        let seen = registry.subjects.get(other)?;
        seen.latest.as_ref().filter(|latest| seen.declared_version == Some(latest.version))
    })?;
    Some(DesiredSubject { schema: stored.schema.clone(), ..wanted.clone() })
}

/// The changes to the schema and to the versions that it references.
fn differences(
    wanted: &DesiredSubject,
    desired: &Desired,
    registry: &ObservedRegistry,
    seen: Option<&ObservedSubject>,
) -> Vec<Difference> {
    let Some(latest) = seen.and_then(|seen| seen.earlier.last()) else { return Vec::new() };
    let references = wanted.references.iter().filter_map(|to| reference(to, latest, desired, registry));
    let texts = match (contracts::registered(latest), contracts::declared(desired, wanted)) {
        (Ok(old), Some(new)) => differences::between(&old, &new),
        _ => vec![Difference::Changed("the schema text".to_owned())],
    };
    texts.into_iter().chain(references).collect()
}

/// The difference if a reference resolves to another version or subject than in the latest schema.
fn reference(
    to: &DesiredReference,
    latest: &Earlier,
    desired: &Desired,
    registry: &ObservedRegistry,
) -> Option<Difference> {
    let registered = registry.subjects.get(&to.subject).and_then(|seen| seen.declared_version);
    let version = registered.unwrap_or_else(|| earlier::planned_version(&to.subject, desired, registry));
    let Some(old) = latest.references.iter().find(|old| old.name == to.name) else {
        return Some(Difference::Added(format!("refers to version {version} of {}", to.name)));
    };
    if old.subject != to.subject.as_str() {
        let (before, after) = (&old.subject, &to.subject);
        return Some(Difference::Changed(format!("refers to {after} for {} instead of {before}", to.name)));
    }
    let text = || format!("refers to version {version} of {} instead of {}", to.name, old.version);
    (old.version != version).then(|| Difference::Changed(text()))
}

/// The problem to report if the mode of a subject will forbid registering its schema.
fn forbidden_by_mode(name: &Subject, desired: &DesiredSubject, seen: Option<&ObservedSubject>) -> Option<Problem> {
    let mode = match desired.mode {
        Some(mode @ (Mode::ReadWrite | Mode::Import)) => mode.as_str(),
        // A declared READONLY mode is set after the schema is registered, so the current mode applies.
        Some(Mode::ReadOnly) | None => seen.and_then(|seen| seen.effective_mode.as_deref().or(seen.mode.as_deref()))?,
    };
    let (what, why) = match mode {
        "IMPORT" => ("in mode IMPORT", "In this mode a registry accepts only schemas with an explicit id."),
        "READONLY" | "READONLY_OVERRIDE" => ("read-only", "A registry refuses new versions of a read-only subject."),
        _ => return None,
    };
    let (state, help) = if seen.is_some_and(|seen| seen.latest.is_some()) {
        ("its schema has changed", "declare `mode: readwrite` for the schema, or revert the change")
    } else {
        ("it has no schema yet", "declare `mode: readwrite` for the schema")
    };
    Some(Problem {
        about: format!("subject/{name}"),
        what: format!("subject `{name}` is {what} and {state}"),
        why: why.into(),
        help: help.into(),
        details: Vec::new(),
    })
}

/// The notices for declared metadata or rules that the registered version lacks.
fn dropped_by_registry(name: &Subject, desired: &DesiredSubject, latest: &Registered) -> Vec<Notice> {
    let lacks = [
        ("metadata", desired.metadata.as_ref().is_some_and(|wanted| !wanted.is_empty()) && latest.metadata.is_none()),
        ("rules", desired.rules.as_ref().is_some_and(|wanted| !wanted.is_empty()) && latest.rules.is_none()),
    ];
    let lacks = lacks.into_iter().filter(|(_, lacks)| *lacks);
    lacks.map(|(what, _)| Notice::NotKept { subject: name.clone(), what: what.to_owned() }).collect()
}

fn other_format(name: &Subject, format: &str, desired: &DesiredSubject) -> Problem {
    Problem {
        about: format!("subject/{name}"),
        what: format!("subject `{name}` has format {format}, but its declared schema has format {}", desired.format),
        why: "Consumers of one format cannot read the other, so a registry rejects the change unless compatibility is \
             NONE."
            .into(),
        help: "declare another topic, or delete the subject if nothing uses it".into(),
        details: Vec::new(),
    }
}

pub(super) fn register(
    name: &Subject,
    desired: &DesiredSubject,
    latest: Option<&Registered>,
    (all, registry): (&Desired, &ObservedRegistry),
) -> Step {
    let references = desired.references.iter().map(|to| PlannedReference {
        name: to.name.clone(),
        subject: to.subject.unpinned(),
        version: earlier::referenced_version(&to.subject, all, registry),
    });
    Step {
        irreversible: true,
        ..Step::new(
            format!("subject/{name}/schema"),
            match latest {
                None => "the subject has no schema".to_owned(),
                Some(latest) if latest.schema == desired.schema => {
                    format!("the declared references, metadata or rules differ from version {}", latest.version)
                }
                Some(latest) => format!("the declared schema differs from version {}", latest.version),
            },
            Change::RegisterSchema(RegisterSchema {
                subject: name.clone(),
                before: latest.cloned(),
                schema: desired.schema.clone(),
                contract: Contract {
                    format: desired.format,
                    references: references.collect(),
                    metadata: desired.metadata.clone(),
                    rules: desired.rules.clone(),
                    normalize: desired.normalize,
                },
                pinned_by: None,
            }),
        )
    }
}

/// Reports an incompatible schema as a problem, whether the built-in check or the registry rejects it.
pub(crate) fn contract(
    name: &Subject,
    report: Option<&Report>,
    seen: Option<&ObservedSubject>,
    findings: &mut Findings,
) {
    let verdict = seen.and_then(|seen| seen.verdict.as_ref());
    let refusal = verdict.filter(|verdict| !verdict.is_compatible);
    // Omits the messages that only repeat the old schema or the settings, which the plan already shows.
    let is_reason =
        |message: &&String| !["{oldSchema", "{validateFields"].iter().any(|start| message.starts_with(start));
    let messages = refusal.into_iter().flat_map(|verdict| &verdict.messages).filter(is_reason);
    let quoted = || messages.clone().map(|message| format!("the registry: {message}"));
    match (report.filter(|report| !report.is_compatible()), refusal) {
        (None, None) => {}
        (Some(report), _) => {
            let details = report.failures.iter().flat_map(failure);
            findings.problems.push(Problem {
                about: format!("subject/{name}"),
                what: format!("the schema of subject `{name}` is incompatible with {}", versions(report)),
                why: format!("The subject's compatibility level is {}: {}.", report.level, guarantee(report)),
                help: "change the schema so that it is compatible, or declare a looser `compatibility` for it".into(),
                details: details.chain(quoted()).collect(),
            });
            if verdict.is_some_and(|verdict| verdict.is_compatible) {
                findings.notices.push(Notice::RegistryDisagrees { subject: name.clone() });
            }
        }
        (None, Some(_)) => findings.problems.push(Problem {
            about: format!("subject/{name}"),
            what: format!("the registry refuses the schema of subject `{name}`"),
            why: "The schema passes topology's compatibility check, so the registry applies other rules. Its response \
                 follows."
                .into(),
            help: "change the schema so that the registry accepts it, or declare a looser `compatibility` for it"
                .into(),
            details: quoted().collect(),
        }),
    }
}

pub(super) fn failure(failure: &Failure) -> Vec<String> {
    let direction = match failure.direction {
        Direction::Backward => format!("new readers, data of version {}", failure.version),
        Direction::Forward => format!("readers of version {}, new data", failure.version),
    };
    if failure.differences.is_empty() {
        return vec![format!("{direction}: the formats differ")];
    }
    let line = |difference: &compatibility::Difference| {
        format!("{direction}: {} ({} at {})", difference.what, difference.rule.name, difference.path)
    };
    failure.differences.iter().map(line).collect()
}

fn versions(report: &Report) -> String {
    let mut numbers: Vec<u32> = report.failures.iter().map(|failure| failure.version).collect();
    numbers.sort_unstable();
    numbers.dedup();
    let texts: Vec<String> = numbers.iter().map(ToString::to_string).collect();
    if let [one] = texts.as_slice() { format!("version {one}") } else { format!("versions {}", texts.join(", ")) }
}

fn guarantee(report: &Report) -> &'static str {
    match report.level.directions() {
        [Direction::Backward] => "new readers must be able to read existing data",
        [Direction::Forward] => "existing readers must be able to read new data",
        _ => "new and old readers must be able to read new and old data",
    }
}
