//! Suppresses the findings that the manifest allows.
//!
//! An `allow` entry covers its declaration: the nested declarations, the files that the declaration names or includes,
//! and its overrides in environments. An entry that matches no finding gets a warning, because the finding was fixed or
//! has moved.
//!
//! A file can suppress only its own findings and those of the files that it controls, which are the files below it in
//! the tree of includes. Only the root manifest can allow `include::boundary`.

use std::collections::BTreeMap;
use std::iter::successors;

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Allowance, Overrides, Topology};
use crate::lint::BOUNDARY;
use crate::rule::Rule;
use crate::source::{FileId, Location};

const UNUSED: Rule = Rule {
    code: "allow::unused",
    severity: Severity::Warning,
    summary: "An `allow` entry that matches no finding.",
    why: "A stale entry would hide a future finding with this code before you can review it.",
    example: "\
topics: { clicks: { value: string, allow: { topic::no-consumer: \"read by the data warehouse\" } } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
    fix: "\
topics: { clicks: { value: string, allow: { topic::no-consumer: \"read by the data warehouse\" } } }
producers: { web: { topics: [clicks] } }
",
};

pub(crate) const RULES: &[Rule] = &[UNUSED];

/// Removes the allowed findings, and adds a warning for each unused `allow` entry. An entry counts as unused only if
/// `was_checked` confirms that all checks for its code have run.
pub(crate) fn remove_allowed(
    topology: &Topology,
    findings: Vec<Diagnostic>,
    was_checked: impl Fn(&str) -> bool,
) -> Vec<Diagnostic> {
    if topology.allowances.is_empty() {
        return findings;
    }
    let scopes = Scopes::of(topology);
    let mut is_used = vec![false; topology.allowances.len()];
    let mut remaining: Vec<Diagnostic> = Vec::with_capacity(findings.len());
    for finding in findings {
        let covering = scopes.covering(&finding);
        for allowance in &covering {
            is_used[*allowance] = true;
        }
        if covering.is_empty() || !scopes.all_files_agree(&finding, &covering) {
            remaining.push(finding);
        }
    }
    let unused = topology.allowances.iter().zip(is_used).filter(|(_, is_used)| !is_used);
    let unused = unused.filter(|(allowance, _)| was_checked(&allowance.code.value));
    let unused: Vec<_> = unused.map(|(allowance, _)| unused_entry(topology, allowance, &remaining)).collect();
    remaining.extend(unused);
    remaining
}

/// The findings that [`remove_allowed`] removes, as advice with the reason of the `allow` entry.
pub(crate) fn suppressed(topology: &Topology, findings: &[Diagnostic]) -> Vec<Diagnostic> {
    let scopes = Scopes::of(topology);
    let mut found = Vec::new();
    for finding in findings {
        let covering = scopes.covering(finding);
        let Some(position) = covering.first().filter(|_| scopes.all_files_agree(finding, &covering)) else { continue };
        let message = format!("{}; allowed: {}", finding.message, topology.allowances[*position].reason);
        found.push(Diagnostic { severity: Severity::Advice, message, help: None, ..finding.clone() });
    }
    found
}

/// An index of the `allow` entries by code, so that thousands of findings are matched quickly.
struct Scopes<'t> {
    topology: &'t Topology,
    by_code: BTreeMap<&'t str, Vec<(usize, &'t Allowance)>>,
    /// Each schema file, with the locations of the entries that name it, or else of those that import it.
    schemas: BTreeMap<FileId, Vec<Location>>,
    /// Maps each override in an environment to the declaration that it overrides.
    overrides: BTreeMap<Location, Location>,
}

impl<'t> Scopes<'t> {
    fn of(topology: &'t Topology) -> Self {
        let topology = topology.as_declared();
        let mut by_code: BTreeMap<&str, Vec<(usize, &Allowance)>> = BTreeMap::new();
        for (position, allowance) in topology.allowances.iter().enumerate() {
            by_code.entry(&allowance.code.value).or_default().push((position, allowance));
        }
        let mut schemas: BTreeMap<FileId, Vec<Location>> = BTreeMap::new();
        for schema in &topology.schemas {
            schemas.entry(schema.source).or_default().push(schema.declared);
        }
        let mut importers: BTreeMap<FileId, Vec<Location>> = BTreeMap::new();
        for schema in &topology.schemas {
            for file in schema.document_files.iter().filter(|file| !schemas.contains_key(file)) {
                importers.entry(*file).or_default().push(schema.declared);
            }
        }
        schemas.append(&mut importers);
        let mut overrides = BTreeMap::new();
        for environment in &topology.environments {
            let Overrides { topics, services, connectors, .. } = &*environment.overrides;
            overrides.extend(topics.iter().map(|(id, entry)| (entry.location, topology[*id].declared)));
            overrides.extend(connectors.iter().map(|(id, entry)| (entry.location, topology[*id].declared)));
            let settings = environment.overrides.schemas.settings.iter();
            overrides.extend(settings.map(|(id, entry)| (entry.location, topology[*id].declared)));
            overrides.extend(services.iter().map(|(id, entry)| (entry.location, topology[*id].declared)));
        }
        Self { topology, by_code, schemas, overrides }
    }

    /// Whether every manifest file that names the finding's schema file allows the finding. A file does so if it has
    /// one of the `covering` entries, or is controlled by a file that has one. Always true for a finding outside a
    /// schema file.
    fn all_files_agree(&self, finding: &Diagnostic, covering: &[usize]) -> bool {
        let entries = finding.labels.first().and_then(|label| self.schemas.get(&label.location.file));
        let files = || covering.iter().map(|position| self.topology.allowances[*position].scope.file);
        entries.into_iter().flatten().all(|entry| files().any(|file| self.topology.controls(file, entry.file)))
    }

    /// The indexes of the `allow` entries whose scope contains the primary label of a finding.
    fn covering(&self, finding: &Diagnostic) -> Vec<usize> {
        let (Some(label), Some(allowances)) = (finding.labels.first(), self.by_code.get(finding.code)) else {
            return Vec::new();
        };
        if !crate::rule::can_be_allowed(finding.code, finding.severity) {
            return Vec::new();
        }
        let declared = self.schemas.get(&label.location.file).map_or(&[][..], Vec::as_slice);
        let entry = self.overrides.range(..=label.location).next_back();
        let overridden = entry.filter(|(entry, _)| entry.contains(label.location)).map(|(_, declared)| declared);
        let including =
            |place: &'_ Location| successors(Some(*place), |place| self.topology.includes.get(&place.file).copied());
        let places: Vec<Location> =
            declared.iter().chain([&label.location]).chain(overridden).flat_map(including).collect();
        let covers = |allowance: &Allowance| {
            !is_misplaced(self.topology, allowance) && places.iter().any(|place| allowance.scope.contains(*place))
        };
        allowances.iter().filter(|(_, allowance)| covers(allowance)).map(|(position, _)| *position).collect()
    }
}

/// Whether an entry allows `include::boundary` anywhere but at the top level of the root manifest.
fn is_misplaced(topology: &Topology, allowance: &Allowance) -> bool {
    allowance.code.value == BOUNDARY && !allowance.scope.contains(topology.name.location)
}

fn unused_entry(topology: &Topology, allowance: &Allowance, findings: &[Diagnostic]) -> Diagnostic {
    let code = &allowance.code;
    if is_misplaced(topology, allowance) {
        return UNUSED
            .finding(format!("`{code}` can be allowed only at the top level of the root manifest"))
            .label(code.location, "this has no effect")
            .note("A file cannot widen its own boundary.")
            .help("remove the `allow` entry, and ask for an entry in `delegations` of the root manifest");
    }
    let finding = UNUSED
        .finding(format!("`{code}` is allowed here, but no such finding is reported"))
        .label(code.location, "unused `allow` entry")
        .note("A stale entry would hide a future finding with this code.");
    let elsewhere = findings.iter().find(|finding| finding.code == code.value).and_then(|found| found.labels.first());
    match elsewhere {
        Some(label) => finding
            .label(label.location, "the finding is reported here")
            .help("move the `allow` entry to the declaration that has the finding"),
        None => finding.help("remove the `allow` entry"),
    }
}

#[cfg(test)]
mod tests;
