//! Checks declared schemas for compatibility with the registered versions.
//!
//! The built-in check runs on the versions that `observe` has read; the registry's own verdict is stored separately.
//! [`check`] serves `plan`, and [`diagnostics`] reports the same results with spans in the user's files. This module
//! sends no requests.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::repeat;

use schema::compatibility::{self, Failure, Level, Older, Policy, Report};
use schema::internal::CollectMap as _;
use schema::{Document, Referenced, Source, Strictness};
use topology::Diagnostic;
use topology::internal::compatibility::{Declared, Texts, audiences, deployment_order, findings, version_not_compared};
use topology::internal::ir::Topology;
use topology::internal::{as_configured, denies_any, is_denied, with_levels};
use topology::source::{FileId, Sources};

use super::model::{DesiredSubject, Earlier, ObservedRegistry, ObservedSubject, Subject};
use crate::model::problem::Problem;
use crate::resource::state::{Desired, Observed};

/// Checks the compatibility of each changed schema, by subject. Subjects whose schemas cannot be parsed here are
/// omitted and left to the registry.
pub fn check(desired: &Desired, observed: &Observed) -> BTreeMap<Subject, Report> {
    let Some(registry) = &observed.registry else { return BTreeMap::new() };
    let changed = changed(desired, registry);
    let reports = changed.filter_map(|(subject, wanted, seen)| {
        let new = declared(desired, wanted)?;
        let older = readable(older(wanted, seen, registry));
        let report = compare(&new, &older, wanted, registry);
        Some((subject.clone(), report))
    });
    reports.collect_map()
}

/// Like [`check`], but returns diagnostics for the user's files, at the levels that the manifest sets. The registered
/// versions are added to the sources.
pub fn diagnostics(
    topology: &Topology,
    sources: &mut Sources,
    desired: &Desired,
    registry: &ObservedRegistry,
) -> Vec<Diagnostic> {
    let found = differences(topology, Some(sources), desired, registry);
    as_configured(topology, found.into_iter().map(|(_, finding)| finding).collect())
}

/// The order in which services must be deployed for each compatible change, compared with the latest registered version.
pub fn deployment_orders(topology: &Topology, desired: &Desired, registry: &ObservedRegistry) -> Vec<Diagnostic> {
    with_levels(topology, orders(topology, desired, registry).into_iter().map(|(_, finding)| finding).collect())
}

/// A problem for each subject whose change the registry would accept, but has a finding that the manifest denies.
pub fn denied_schema_changes(topology: &Topology, desired: &Desired, observed: &Observed) -> Vec<Problem> {
    let Some(registry) = observed.registry.as_ref().filter(|_| denies_any(topology)) else { return Vec::new() };
    let mut denied: BTreeMap<&Subject, Vec<Diagnostic>> = BTreeMap::new();
    let found = differences(topology, None, desired, registry).into_iter().chain(orders(topology, desired, registry));
    for (subject, finding) in found.filter(|(_, finding)| is_denied(topology, finding)) {
        denied.entry(subject).or_default().push(finding);
    }
    let problems = denied.into_iter().filter_map(|(subject, findings)| {
        let findings = as_configured(topology, findings);
        let code = findings.first()?.code;
        Some(Problem {
            about: format!("subject/{subject}"),
            what: format!("the schema of subject `{subject}` has a change that the manifest denies"),
            why: "The registry would accept it, but its lint level is `deny`.".into(),
            help: format!("correct the schema, or add `allow: {{ {code}: REASON }}` to its entry under `schemas`"),
            details: findings.iter().map(|finding| format!("{}: {}", finding.code, finding.message)).collect(),
        })
    });
    problems.collect()
}

/// The findings about each changed subject. They point into its registered versions only if there are `sources` for them.
fn differences<'d>(
    topology: &Topology,
    mut sources: Option<&mut Sources>,
    desired: &'d Desired,
    registry: &'d ObservedRegistry,
) -> Vec<(&'d Subject, Diagnostic)> {
    if with_other_format(desired, registry).next().is_none() && changed(desired, registry).next().is_none() {
        return Vec::new();
    }
    let declared = Declared::of(topology);
    let audiences = audiences(topology);
    let mut found = Vec::new();
    let mut add = |name: &'d Subject, findings: Vec<Diagnostic>| found.extend(repeat(name).zip(findings));
    for (name, report) in with_other_format(desired, registry) {
        let Some(schema) = declared.get(name.as_str()).and_then(|subject| declared.compared(subject)) else { continue };
        let audience = audiences.get(name.as_str()).cloned().unwrap_or_default();
        add(name, findings(&report, Texts { new: &schema.files, old: &[] }, &audience));
    }
    for (name, wanted, seen) in changed(desired, registry) {
        let Some(schema) = declared.get(name.as_str()).and_then(|subject| declared.compared(subject)) else { continue };
        let older = older(wanted, seen, registry);
        let unreadable = older.iter().filter_map(|(version, read)| Some((*version, read.as_ref().err()?)));
        let not_compared =
            |(version, why): (u32, &String)| version_not_compared(name.as_str(), version, why, &schema.files);
        add(name, unreadable.map(not_compared).collect());
        let older = readable(older);
        let report = compare(&schema.document, &older, wanted, registry);
        if report.failures.is_empty() && report.warnings.is_empty() {
            continue;
        }
        let old: Vec<(u32, Vec<FileId>)> = sources.as_deref_mut().map_or_else(Vec::new, |sources| {
            seen.earlier.iter().map(|earlier| (earlier.version, add_sources(sources, name, earlier))).collect()
        });
        let audience = audiences.get(name.as_str()).cloned().unwrap_or_default();
        add(name, findings(&report, Texts { new: &schema.files, old: &old }, &audience));
    }
    found
}

fn orders<'d>(
    topology: &Topology,
    desired: &'d Desired,
    registry: &'d ObservedRegistry,
) -> Vec<(&'d Subject, Diagnostic)> {
    if changed(desired, registry).next().is_none() {
        return Vec::new();
    }
    let (declared, audiences) = (Declared::of(topology), audiences(topology));
    let orders = changed(desired, registry).filter_map(|(name, wanted, seen)| {
        let new = declared.compared(declared.get(name.as_str())?)?;
        let latest = registered(same_group(wanted, seen).last()?).ok()?;
        let report = compare(&new.document, &readable(older(wanted, seen, registry)), wanted, registry);
        let audience = audiences.get(name.as_str()).filter(|_| report.is_compatible())?;
        Some((name, deployment_order(topology, (&new, &latest), wanted.policy.unwrap_or(registry.policy), audience)?))
    });
    orders.collect()
}

fn add_sources(sources: &mut Sources, subject: &Subject, earlier: &Earlier) -> Vec<FileId> {
    let own = sources.add(format!("{subject} version {}", earlier.version), earlier.schema.as_str());
    let referenced = earlier
        .references
        .iter()
        .map(|text| sources.add(format!("{} version {}", text.subject, text.version), text.schema.as_str()));
    let referenced: Vec<_> = referenced.collect();
    std::iter::once(own).chain(referenced).collect()
}

/// The subjects whose latest version has another format, which every compatibility level except NONE forbids.
fn with_other_format<'a>(
    desired: &'a Desired,
    registry: &'a ObservedRegistry,
) -> impl Iterator<Item = (&'a Subject, Report)> {
    desired.subjects.iter().filter_map(|(name, wanted)| {
        let seen = registry.subjects.get(name).filter(|seen| seen.other_format.is_some())?;
        let level = Some(level(wanted, registry)).filter(|level| *level != Level::None)?;
        let failure = Failure {
            version: seen.latest.as_ref()?.version,
            direction: *level.directions().first()?,
            differences: Vec::new(),
        };
        Some((name, Report { level, failures: vec![failure], warnings: Vec::new() }))
    })
}

fn changed<'a>(
    desired: &'a Desired,
    registry: &'a ObservedRegistry,
) -> impl Iterator<Item = (&'a Subject, &'a DesiredSubject, &'a ObservedSubject)> {
    let pairs = desired.subjects.iter().filter_map(|(name, wanted)| Some((name, wanted, registry.subjects.get(name)?)));
    let pairs = pairs.filter(|(name, _, seen)| !desired.keeps_versions(name) || seen.latest.is_none());
    pairs.filter(|(_, _, seen)| seen.declared_version.is_none() && !seen.earlier.is_empty())
}

/// A version number with its parsed schema or the parse error.
type ParsedVersion = (u32, Result<Document, String>);

/// The versions in the compatibility group of the declared schema, oldest first.
fn same_group<'s>(wanted: &DesiredSubject, seen: &'s ObservedSubject) -> Vec<&'s Earlier> {
    let group_of =
        |properties: &BTreeMap<String, String>| wanted.group.as_ref().map(|group| properties.get(group).cloned());
    let own = match &wanted.metadata {
        Some(metadata) => group_of(&metadata.properties),
        // Metadata that the manifest does not declare is that of the latest version.
        None => seen.earlier.last().and_then(|latest| group_of(&latest.properties)),
    };
    seen.earlier.iter().filter(|earlier| group_of(&earlier.properties) == own).collect()
}

/// The versions that a new schema is checked against: all or only the latest, within its compatibility group.
fn older(wanted: &DesiredSubject, seen: &ObservedSubject, registry: &ObservedRegistry) -> Vec<ParsedVersion> {
    let mut checked = same_group(wanted, seen);
    let level = level(wanted, registry);
    if level == Level::None {
        return Vec::new();
    }
    if !level.is_transitive() {
        // If the latest version cannot be parsed, the version before it must not be used instead.
        checked.drain(..checked.len().saturating_sub(1));
    }
    checked.into_iter().map(|earlier| (earlier.version, registered(earlier))).collect()
}

fn readable(older: Vec<ParsedVersion>) -> Vec<(u32, Document)> {
    older.into_iter().filter_map(|(version, read)| Some((version, read.ok()?))).collect()
}

fn level(wanted: &DesiredSubject, registry: &ObservedRegistry) -> Level {
    wanted.compatibility.unwrap_or(registry.compatibility)
}

fn compare(new: &Document, older: &[(u32, Document)], wanted: &DesiredSubject, registry: &ObservedRegistry) -> Report {
    let older: Vec<_> = older.iter().map(|(version, document)| Older { version: *version, document }).collect();
    let policy: Policy = wanted.policy.unwrap_or(registry.policy);
    compatibility::check(new, &older, level(wanted, registry), policy)
}

/// Parses a registered version with its references. The error is the reason why it cannot be parsed.
pub(super) fn registered(earlier: &Earlier) -> Result<Document, String> {
    let references = earlier.references.iter().map(|text| Referenced {
        name: text.name.as_str().into(),
        subject: text.subject.as_str().into(),
        version: text.version,
        text: text.schema.as_str().into(),
    });
    let source =
        Source { format: earlier.format, text: earlier.schema.as_str().into(), references: references.collect() };
    Document::parse(&source, Strictness::Lenient).or_reason()
}

/// Parses a declared schema with its references; `None` if it cannot be parsed.
pub(crate) fn declared(desired: &Desired, wanted: &DesiredSubject) -> Option<Document> {
    Document::parse(&source(desired, wanted)?, Strictness::Lenient).document
}

/// The text of a declared schema and of its references.
pub(super) fn source(desired: &Desired, wanted: &DesiredSubject) -> Option<Source> {
    let mut references = Vec::new();
    let mut seen: BTreeSet<&Subject> = BTreeSet::new();
    let mut work: Vec<(&str, &Subject, bool)> =
        wanted.references.iter().rev().map(|to| (to.name.as_str(), &to.subject, false)).collect();
    while let Some((name, subject, is_expanded)) = work.pop() {
        let target = desired.schema(subject)?;
        if is_expanded {
            references.push(Referenced {
                name: name.into(),
                subject: subject.as_str().into(),
                version: 0,
                text: target.schema.as_str().into(),
            });
        } else if seen.insert(subject) {
            work.push((name, subject, true));
            work.extend(target.references.iter().rev().map(|to| (to.name.as_str(), &to.subject, false)));
        }
    }
    Some(Source { format: wanted.format, text: wanted.schema.as_str().into(), references })
}
