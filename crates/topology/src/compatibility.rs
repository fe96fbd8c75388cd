//! Converts a schema compatibility report to findings in the compared files.
//!
//! The `schema` crate reports on reader and writer schemas, while users think of old and new schemas and of the
//! services that would fail. This module translates between the two views, and reports a difference once even if it
//! affects several versions. `against` compares whole topologies.

mod abandoned;
mod against;
mod audience;
mod backfill;
mod branch_names;
mod conflicts;
mod declared;
mod derivable;
mod encoding;
mod environments;
mod flow_record;
mod formats;
mod identity;
mod inherited;
mod namespace;
mod package;
mod partitioning;
mod paths;
mod pending;
mod reprocessing;
mod committed_offsets;
mod state;
mod store_change;
mod stored;
mod topics;
mod upgrade;

use std::collections::BTreeMap;

use schema::Place;
use schema::compatibility::{Difference, Direction, Failure, Report};

use crate::diagnostic::{Diagnostic, Severity};
use crate::source::{FileId, Location};

pub use crate::internal::ir::rebuild::source_warnings;
pub use crate::rule::{FEWER_PARTITIONS, PRIMITIVE_CHANGED, STARTS_OVER, STATE_CHANGED};
pub use abandoned::TOPIC_ABANDONED;
pub use against::{Comparison, NOT_COMPARED, Promise, ROLL_OUT, SUBJECT_REMOVED, against, compare, deployment_order};
pub use audience::{Audience, audiences};
pub use backfill::BackfillScope;
pub(crate) use branch_names::RULES as BRANCH_RULES;
pub use declared::{Compared, Declared};
pub use derivable::{DerivableBranch, derivable_branches};
pub use encoding::{ENCODING_CHANGED, allows_encoding_change, encodes_like};
pub use identity::StateIdentities;
pub(crate) use namespace::RULES as NAMESPACE_RULES;
pub use namespace::{NO_LONGER_DEPLOYED, PREFIX_CHANGED};
pub(crate) use package::RULES as PACKAGE_RULES;
pub use package::{PackageChanges, version_findings};
pub use partitioning::KEYS_MOVE;
pub use paths::{OldInput, PathChange, PathEdit, PathStart, path_refusal};
pub use reprocessing::{TableLookup, sinks_from, stores_downstream, table_lookups};
pub use state::{AGGREGATES_MOVED, STATE_LEFT_BEHIND, allows_state_change, allows_stranded_results};
pub use store_change::StoreChange;
pub use stored::{RowSchemas, Unreadable};
pub(crate) use topics::RULES as TOPIC_RULES;
pub use topics::{RENAMED_WITHOUT_WAS, SHORTER_RETENTION};
pub use upgrade::edits_with_upgrade;

/// The codes that only a comparison with an earlier revision reports, and that a manifest can allow.
pub(crate) const CODES: [&str; 16] = [
    branch_names::NAME_REASSIGNED,
    ENCODING_CHANGED,
    PRIMITIVE_CHANGED,
    ROLL_OUT,
    SUBJECT_REMOVED,
    STARTS_OVER,
    STATE_CHANGED,
    STATE_LEFT_BEHIND,
    AGGREGATES_MOVED,
    TOPIC_ABANDONED,
    KEYS_MOVE,
    FEWER_PARTITIONS,
    SHORTER_RETENTION,
    RENAMED_WITHOUT_WAS,
    PREFIX_CHANGED,
    NO_LONGER_DEPLOYED,
];

/// The code for two schemas with different formats.
pub const FORMAT_CHANGED: &str = "schema::format-changed";

/// The name of the compatibility rule for a renamed Avro field, whose value the reader schema does not find.
const FIELD_RENAMED: &str = "FIELD_RENAMED";

/// The source files of a comparison. In each list, file 0 is the schema and the others are its references.
#[derive(Clone, Copy, Debug)]
pub struct Texts<'a> {
    /// The new schema.
    pub new: &'a [FileId],
    /// Every earlier version with its files. A version without files is named but not shown.
    pub old: &'a [(u32, Vec<FileId>)],
}

/// Converts a report to findings: breaking changes as errors, then hazards as warnings.
pub fn findings(report: &Report, texts: Texts<'_>, audience: &Audience) -> Vec<Diagnostic> {
    let mut findings = Vec::new();
    for (failures, severity) in [(&report.failures, Severity::Error), (&report.warnings, Severity::Warning)] {
        for group in grouped(failures) {
            let mut finding = group.finding(severity, report, texts, audience);
            if let Some(help) = finding.help.as_mut().filter(|_| severity == Severity::Error && audience.is_one_flow())
            {
                help.push_str(
                    ". For an inferred type, write `was` if its stage was renamed; otherwise rename the stage that \
                     writes this repartition topic, and deploy with `topology migrate`",
                );
            }
            findings.push(finding);
        }
    }
    findings
}

/// One difference, with the versions that have it.
struct Group<'a> {
    /// The direction of the check in the newest version that has the difference.
    direction: Direction,
    /// `None` if the formats differ.
    difference: Option<&'a Difference>,
    /// The versions that have the difference, newest first, for each direction.
    versions: BTreeMap<Direction, Vec<u32>>,
}

/// Groups the failures by difference, so that a difference in several versions or in both directions is reported once.
fn grouped(failures: &[Failure]) -> Vec<Group<'_>> {
    let mut groups: Vec<Group<'_>> = Vec::new();
    let mut known = BTreeMap::new();
    for failure in failures {
        let (direction, version) = (failure.direction, failure.version);
        let foreign = failure.differences.is_empty().then_some(None);
        for difference in failure.differences.iter().map(Some).chain(foreign) {
            let key = difference.map(|mismatch| {
                // A path refers to the reader schema, so a field that was renamed and moved has a different path in
                // each direction. A renamed field is therefore identified by its position in the new schema.
                let new = if direction == Direction::Backward { mismatch.reader } else { mismatch.writer };
                let place = if mismatch.rule.name == FIELD_RENAMED { ("", new) } else { (&*mismatch.path, None) };
                (mismatch.rule.name, place, &*mismatch.what, mismatch.suggestion(direction))
            });
            let position = *known.entry(key).or_insert_with(|| {
                groups.push(Group { direction, difference, versions: BTreeMap::new() });
                groups.len() - 1
            });
            groups[position].versions.entry(direction).or_default().push(version);
        }
    }
    groups
}

impl Group<'_> {
    fn finding(&self, severity: Severity, report: &Report, texts: Texts<'_>, audience: &Audience) -> Diagnostic {
        let Some(difference) = self.difference else { return self.format_changed(report, texts, audience) };
        let consequence = self.consequence(severity, report, audience);
        let mut finding = Diagnostic {
            code: difference.rule.name,
            severity,
            message: difference.what.clone(),
            labels: Vec::new(),
            note: Some(format!("{consequence} {}", difference.rule.why)),
            help: Some(difference.suggestion(self.direction).to_owned()),
            fix: None,
        };
        let (new, old) = match self.direction {
            Direction::Backward => (difference.reader, difference.writer),
            Direction::Forward => (difference.writer, difference.reader),
        };
        let latest = self.all_versions().first().copied().unwrap_or_default();
        let old_texts = texts.old.iter().find(|(version, _)| *version == latest).map_or(&[][..], |(_, files)| files);
        if let Some(location) = new.and_then(|place| located(place, texts.new)) {
            finding = finding.label(location, "in the new schema");
        }
        if let Some(location) = old.and_then(|place| located(place, old_texts)) {
            finding = finding.label(location, format!("in {}", version_name(latest)));
        }
        if finding.labels.is_empty() {
            finding.labels.extend(start(texts.new));
        }
        finding
    }

    /// The versions of both directions, newest first.
    fn all_versions(&self) -> Vec<u32> {
        let mut versions: Vec<u32> = self.versions.values().flatten().copied().collect();
        versions.sort_unstable_by(|left, right| right.cmp(left));
        versions.dedup();
        versions
    }

    /// The direction in which the difference breaks readers. Except for an added enum symbol, this is the direction
    /// that was checked.
    fn affected_direction(&self, direction: Direction) -> Direction {
        match (direction, self.difference.map(|difference| difference.rule.name)) {
            // The backward check finds the new symbol, but the readers that fail on it have the old schema.
            (Direction::Backward, Some("ENUM_SYMBOL_WITHOUT_DEFAULT")) => Direction::Forward,
            (direction, _) => direction,
        }
    }

    /// Describes which services cannot read which data.
    fn consequence(&self, severity: Severity, report: &Report, audience: &Audience) -> String {
        let named = |services: &[String]| match services {
            [] => String::new(),
            some => format!(" ({})", some.join(", ")),
        };
        let cannot = if severity == Severity::Error { "cannot read" } else { "may misread or reject" };
        let (readers, writers) = (named(&audience.readers), named(&audience.writers));
        let sentence = |(direction, versions): (&Direction, &Vec<u32>)| {
            let versions = format!("{}{}", listed(versions), audience.of_subject());
            match self.affected_direction(*direction) {
                Direction::Backward => format!(
                    "Services that use the new schema{readers} {cannot} the data that was written with {versions}."
                ),
                Direction::Forward => format!(
                    "Services that still use {versions}{readers} {cannot} the data that the new schema{writers} \
                     writes."
                ),
            }
        };
        let mut sentences: Vec<String> = self.versions.iter().map(sentence).collect();
        if severity == Severity::Error {
            sentences.push(format!("Compatibility level {} forbids this change.", report.level));
        }
        sentences.join(" ")
    }

    fn format_changed(&self, report: &Report, texts: Texts<'_>, audience: &Audience) -> Diagnostic {
        let (of_subject, versions) = (audience.of_subject(), listed(&self.all_versions()));
        let message = format!("the new schema{of_subject} has a different format from {versions}");
        let mut finding = Diagnostic::error(FORMAT_CHANGED, message)
            .note(format!(
                "A reader of one format cannot read the other, so only compatibility level NONE allows the change; \
                 the level is {}.",
                report.level
            ))
            .help("use a separate topic or subject for the new format");
        finding.labels.extend(start(texts.new));
        finding
    }
}

/// The finding for a registered version that cannot be parsed, and is therefore not checked.
pub fn version_not_compared(subject: &str, version: u32, reason: &str, new: &[FileId]) -> Diagnostic {
    let message =
        format!("cannot parse version {version} of subject `{subject}`, so it is not checked for compatibility");
    let mut finding = Diagnostic::warning(NOT_COMPARED, message)
        .note(format!("Cause: {reason}. The new schema may be incompatible with this version."))
        .help("run the compatibility check in the registry, which may be able to parse this version");
    finding.labels.extend(start(new));
    finding
}

fn located(place: Place, files: &[FileId]) -> Option<Location> {
    files.get(place.file).map(|file| Location { file: *file, span: place.span })
}

/// A label at the start of the new schema, for findings without a more precise location.
fn start(files: &[FileId]) -> Option<crate::diagnostic::Label> {
    let location = located(Place { file: 0, span: schema::Span::default() }, files)?;
    Some(crate::diagnostic::Label { location, text: "in this schema".to_owned() })
}

fn version_name(version: u32) -> String {
    if version == 0 { "the old schema".to_owned() } else { format!("version {version}") }
}

/// Formats versions for a message: "version 3", "versions 1, 2 and 3", or "the old schema".
fn listed(versions: &[u32]) -> String {
    let mut sorted: Vec<String> = {
        let mut numbers = versions.to_vec();
        numbers.sort_unstable();
        numbers.iter().map(ToString::to_string).collect()
    };
    match (versions, sorted.pop()) {
        ([version], _) => version_name(*version),
        (_, Some(last)) => format!("versions {} and {last}", sorted.join(", ")),
        (_, None) => version_name(0),
    }
}
