//! Checks the manifest's copies of other teams' schemas against the versions that their owners have registered.

use schema::compatibility::{self, Level, Older, Policy};

use super::contracts;
use super::model::{ObservedRegistry, ObservedSubject, Subject};
use super::sharing::is_left_to_others;
use crate::model::problem::Problem;
use crate::resource::external::ExternalSubject;
use crate::resource::notice::Notice;
use crate::resource::ownership::Claims;
use crate::resource::state::{Desired, Observed};
use crate::resource::step::Findings;

const PULL: &str = "fetch the owner's latest version with `topology schema pull`";

pub(crate) fn compare(desired: &Desired, observed: &Observed, claims: &Claims, findings: &mut Findings) {
    if !desired.destroys() {
        let (problems, notices) =
            check(desired, observed.registry.as_ref(), |name| is_left_to_others(name, desired, claims));
        findings.problems.extend(problems);
        findings.notices.extend(notices);
    }
}

type Found = (Vec<Problem>, Vec<Notice>);

/// Checks that services can read the registered versions of external subjects, that the schemas which they write are
/// registered, and that no primitive type is declared in place of a schema.
pub fn check_external_schemas(desired: &Desired, registry: Option<&ObservedRegistry>) -> (Vec<Problem>, Vec<Notice>) {
    // Without the ownership records, a type that external topics use too counts as another team's.
    check(desired, registry, |_| true)
}

/// `is_foreign` says whether a subject that is also among the managed ones counts as external.
fn check(desired: &Desired, registry: Option<&ObservedRegistry>, is_foreign: impl Fn(&Subject) -> bool) -> Found {
    let mut found = Found::default();
    let absent = ObservedSubject::default();
    let used = desired.external.subjects.iter().filter(|(_, subject)| subject.is_read || subject.needs_id.is_some());
    for (name, subject) in used {
        let is_shared = desired.subjects.contains_key(&name.unpinned());
        if is_shared && !is_foreign(&name.unpinned()) {
            continue;
        }
        let Some(registry) = registry else {
            let why = "Its records carry a schema id, which only a registry can resolve.";
            let help = "add a `registry` with a `url` to the environment";
            found.0.push(problem(name, "cannot be read without a schema registry", why, help));
            continue;
        };
        let seen = registry.subjects.get(name).unwrap_or(&absent);
        if let Some(why) = &seen.withheld {
            found.1.push(not_verified(format!("subject {name}"), format!("the registry returned: {why}")));
        } else if let Some(mut problem) = unusable((name, subject), desired, seen) {
            if is_shared {
                problem.help += "; if the type is yours, name its `subject` under `schemas`";
            }
            found.0.push(problem);
        } else if subject.is_read {
            check_versions((name, subject), desired, (seen, registry.policy), &mut found);
        }
    }
    found.0.extend(registry.into_iter().flat_map(|registry| undeclared_schemas(desired, registry)));
    found
}

fn undeclared_schemas<'a>(desired: &'a Desired, registry: &'a ObservedRegistry) -> impl Iterator<Item = Problem> {
    let topics = desired.external.topics.iter();
    let primitives = topics.flat_map(|(name, topic)| topic.primitives.iter().map(move |primitive| (name, primitive)));
    primitives.filter_map(|(topic, (subject, side))| {
        registry.subjects.get(subject)?.latest.as_ref()?;
        Some(Problem::undeclared_schema(topic.as_str(), side, &format!("subject `{subject}` has a registered schema")))
    })
}

impl Problem {
    /// An external topic whose `side`, `key` or `value`, is declared as a primitive type. `evidence` shows that it has a
    /// schema.
    pub fn undeclared_schema(topic: &str, side: &str, evidence: &str) -> Self {
        Self {
            about: format!("topic/{topic}/{side}"),
            what: format!("the {side} of external topic `{topic}` is declared without a schema, but {evidence}"),
            why:
                "Services would decode the schema id and the encoded record as a plain value, and would write records \
                  that its other consumers cannot read."
                    .into(),
            help: format!(
                "set `{side}` to a new schema name and run `topology schema pull`, or use `{side}: bytes` to handle the raw bytes"
            ),
            details: Vec::new(),
        }
    }
}

fn unusable(
    (name, subject): (&Subject, &ExternalSubject),
    desired: &Desired,
    seen: &ObservedSubject,
) -> Option<Problem> {
    if seen.latest.is_none() {
        let why = "It was deleted or never registered. Only the owner of an external subject registers it.";
        let help =
            "check `subject` or the subject name strategy, and the registry, or have the owner register the schema";
        let details = Vec::from_iter(subject.needs_id.clone());
        return Some(Problem { details, ..problem(name, "has no registered schema", why, help) });
    }
    if let Some(format) = &seen.other_format {
        let what = format!("has format {format}, but its declared schema has format {}", subject.schema.format);
        return Some(problem(name, &what, "Consumers of one format cannot read the other.", PULL));
    }
    let why = subject.needs_id.as_ref().filter(|_| seen.declared_version.is_none() && !desired.keeps_versions(name))?;
    let why = format!("{why} That needs the id of exactly this schema, which only the owner registers.");
    let help = "replace the file with `topology schema pull --force`, or have the owner register this one";
    let version = name.pin().map_or_default(|version| format!(" of version {version}"));
    Some(problem(name, &format!("does not have the declared schema{version}"), &why, help))
}

/// Checks that the declared schema can read each registered version. Failing on the latest version is a problem, and on
/// an older one only a notice, because its records may have expired.
fn check_versions(
    (name, subject): (&Subject, &ExternalSubject),
    desired: &Desired,
    (seen, policy): (&ObservedSubject, Policy),
    (problems, notices): &mut Found,
) {
    let Some(reader) = contracts::declared(desired, &subject.schema) else {
        notices.push(not_verified(format!("subject {name}"), "the declared schema cannot be parsed".into()));
        return;
    };
    let mut versions = Vec::new();
    for earlier in &seen.earlier {
        let version = earlier.version;
        let document = match contracts::registered(earlier) {
            Ok(document) => document,
            Err(why) => {
                notices.push(not_verified(format!("version {version} of subject {name}"), why));
                continue;
            }
        };
        let report = compatibility::check(&reader, &[Older { version, document: &document }], Level::Backward, policy);
        if report.is_compatible() {
            continue;
        }
        if seen.latest.as_ref().is_some_and(|latest| latest.version != version) {
            versions.push(version);
            continue;
        }
        let differences = report.failures.iter().flat_map(|failure| &failure.differences);
        let details = differences.map(|it| format!("{} ({} at {})", it.what, it.rule.name, it.path)).collect();
        let what = format!("has a latest version, {version}, that the declared schema cannot read");
        let why = "Consumers would fail to decode the records of the topic.";
        problems.push(Problem { details, ..problem(name, &what, why, PULL) });
    }
    if !versions.is_empty() {
        notices.push(Notice::ExternalVersionsUnreadable { subject: name.clone(), versions });
    }
}

fn not_verified(thing: String, why: String) -> Notice {
    Notice::ExternalNotVerified { things: vec![thing], why }
}

fn problem(name: &Subject, what: &str, why: &str, help: &str) -> Problem {
    let (about, what) = (format!("subject/{name}"), format!("external subject `{name}` {what}"));
    Problem { about, what, why: why.into(), help: help.into(), details: Vec::new() }
}
