//! Collects the findings of loading and linting a project, and applies the manifest's `allow` entries and lint levels.

mod quiet;
mod suggested;

use crate::allowance;
use crate::case::snake_case;
use crate::diagnostic::Diagnostic;
use crate::internal::compatibility;
use crate::internal::ir::{Date, Operation, Topology};
use crate::internal::load::Loaded;
use crate::levels::with_levels;
use crate::lint::{depends_on_grants, lint_on};
use crate::rule::schema_codes;
use crate::source::Sources;

/// Returns all findings about a manifest, in source order. The expiry dates of policy exemptions are ignored.
pub fn check(loaded: &Loaded) -> Vec<Diagnostic> {
    check_on(loaded, None)
}

/// Like [`check`], but treats a policy exemption whose last day is before `today` as expired.
pub fn check_on(loaded: &Loaded, today: Option<Date>) -> Vec<Diagnostic> {
    let findings = check_without_levels(loaded, today);
    match &loaded.topology {
        Some(topology) => with_levels(topology, findings),
        None => findings,
    }
}

/// Like [`check_on`], but each finding has the severity of its rule. Only these errors keep a topology from running.
pub fn check_without_levels(loaded: &Loaded, today: Option<Date>) -> Vec<Diagnostic> {
    let mut findings = loaded.diagnostics.clone();
    let Some(topology) = &loaded.topology else { return findings };
    let is_whole = loaded.is_whole();
    findings.extend(lint_on(topology, today).into_iter().filter(|found| !topology.damage.withholds(found)));
    // An `allow` entry that matches no finding is not reported as unused if:
    // * part of the manifest is unreadable, and may have the finding;
    // * only a comparison of revisions reports its code; or
    // * a grant may have removed the finding. Grants did not always count as readers and writers of a topic, so older
    //   manifests have both the grant and the entry.
    let is_granted = |code: &str| depends_on_grants(code) && topology.grants().next().is_some();
    let needs_revision = |code: &str| {
        compatibility::CODES.contains(&code)
            || compatibility::PACKAGE_RULES.iter().any(|rule| rule.code == code)
            || schema_codes().any(|(known, _)| known == code)
    };
    let was_checked = |code: &str| is_whole && !needs_revision(code) && !is_granted(code);
    findings = allowance::remove_allowed(topology, findings, was_checked);
    quiet::remove(topology, &loaded.sources, &mut findings);
    topology.damage.blame_untyped_tables(&mut findings);
    topology.damage.blame_expressions(&mut findings);
    name_functions(topology, &loaded.sources, &mut findings);
    for finding in findings.iter_mut().filter(|finding| finding.fix.is_none()) {
        finding.fix = suggested::fix(finding, &loaded.sources);
    }
    findings.sort_by_key(|finding| finding.labels.first().map(|label| label.location));
    findings
}

/// Replaces the derived names of aggregate functions inside an expression with their text in the manifest.
fn name_functions(topology: &Topology, sources: &Sources, findings: &mut [Diagnostic]) {
    let stages = topology.processors().flat_map(|(_, processor)| &processor.flow);
    let fields = stages.filter_map(|stage| match &stage.operation {
        Operation::Aggregate(aggregate) => Some(aggregate.results.iter().filter_map(|(field, _)| field)),
        _ => None,
    });
    let fields = fields.flatten().filter(|field| !topology.is_in_query(field.location));
    for field in fields.filter(|field| !sources.slice(field.location).contains(&field.value)) {
        let (name, text) = (snake_case(&field.value), sources.slice(field.location));
        for finding in findings.iter_mut() {
            finding.fix.take_if(|fix| fix.replacement.contains(&name));
            for prose in
                [Some(&mut finding.message), finding.help.as_mut(), finding.note.as_mut()].into_iter().flatten()
            {
                *prose = prose.replace(&name, text);
            }
        }
    }
}
