//! Applies the policies that have `boundaries: true` to the boundary crossings of included files.

use std::collections::BTreeMap;

use super::{POLICY_VIOLATION, Policies, Violation};
use crate::diagnostic::Diagnostic;
use crate::internal::ir::{Policy, Topology};
use crate::lint::boundary::{Crossing, TeamFiles, crossings};
use crate::source::Location;

impl Policies {
    /// Reports each boundary crossing once, with the highest severity that any policy gives it.
    pub(in crate::lint) fn check_boundaries(&mut self, topology: &Topology, findings: &mut Vec<Diagnostic>) {
        let crossings = crossings(topology);
        if crossings.is_empty() {
            return;
        }
        let teams = TeamFiles::of(topology);
        let rank = |finding: &Diagnostic| (finding.severity, finding.code == POLICY_VIOLATION);
        let mut worst: BTreeMap<Location, Diagnostic> = BTreeMap::new();
        for crossing in crossings {
            let (mut found, mut is_exempt) = (Vec::new(), false);
            for (index, policy) in topology.policies.iter().enumerate() {
                let Some(violation) = violation(policy, &crossing) else { continue };
                match self.unless_exempt((index, policy), violation) {
                    Some(finding) => found.push(finding),
                    // An exemption in a team's own policy does not suppress the warning: a team cannot exempt itself.
                    None => is_exempt |= !teams.contains(policy.name.location.file),
                }
            }
            for finding in found.into_iter().chain((!is_exempt).then_some(crossing.finding)) {
                if worst.get(&crossing.location).is_none_or(|known| rank(known) < rank(&finding)) {
                    worst.insert(crossing.location, finding);
                }
            }
        }
        findings.extend(worst.into_values());
    }
}

fn violation(policy: &Policy, crossing: &Crossing) -> Option<Violation> {
    let applies = policy.environments.as_ref().zip(crossing.environment).is_none_or(|(only, it)| only.contains(&it));
    let rule = policy.boundaries.filter(|_| applies)?;
    let finding = Diagnostic {
        code: POLICY_VIOLATION,
        severity: policy.severity,
        message: format!("{}; this violates policy `{}`", crossing.finding.message, policy.name),
        ..crossing.finding.clone().note(&*policy.reason)
    };
    Some(Violation { exempt_as: crossing.target.into_iter().collect(), rule, finding })
}
