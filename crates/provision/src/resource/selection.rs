//! Limits a plan to some resources and their dependencies.
//!
//! The whole manifest is still compared, and the findings about other resources are dropped. A smaller desired state
//! would not do: everything that it omits would appear to be removed from the manifest.

pub(crate) mod selector;
mod dependencies;

use std::collections::BTreeSet;

use topology::internal::ir::Topology;

use self::dependencies::Dependencies;
use self::selector::Selector;
use super::notice::Notice;
use super::ownership::Claims;
use super::state::{Desired, DesiredAccess, Observed};
use super::step::Findings;
use super::{Claimed, about};
use crate::model::problem::Problem;

/// The resources that a plan may change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Selection {
    resources: BTreeSet<Claimed>,
    /// The same resources, as problems name them.
    paths: BTreeSet<String>,
    unmatched: Vec<Selector>,
}

impl Selection {
    /// Selects among the resources that the manifest declares, and those that the cluster has recorded for it.
    pub fn new(selectors: &[Selector], topology: &Topology, desired: &Desired, state: (&Observed, &Claims)) -> Self {
        let (observed, claims) = state;
        let candidates = candidates(desired, claims, &topology.prefixed_name());
        let mut matched = Vec::new();
        let mut unmatched = Vec::new();
        for selector in selectors {
            let before = matched.len();
            matched.extend(candidates.iter().filter(|it| selector.matches(it, topology.prefix())).cloned());
            unmatched.extend((matched.len() == before).then(|| selector.clone()));
        }
        let resources = Dependencies::of(topology, desired, observed, &candidates).closure(matched);
        Self { paths: resources.iter().map(about).collect(), resources, unmatched }
    }

    /// The selectors that match no resource.
    pub fn unmatched(&self) -> &[Selector] {
        &self.unmatched
    }

    /// The selected resources, with their dependencies.
    pub fn resources(&self) -> &BTreeSet<Claimed> {
        &self.resources
    }

    /// Limits the plans for `desired` to this selection.
    pub fn limit(&self, desired: &mut Desired) {
        desired.selection = Some(self.clone());
    }

    /// Whether a problem blocks the selected resources. One that names no resource blocks all.
    pub fn is_blocked_by(&self, problem: &Problem) -> bool {
        match problem.about.split_once('/') {
            Some(("topic", path)) => self.has_topic(path.split_once('/').map_or(path, |(name, _)| name)),
            Some(("subject" | "user" | "quota" | "connector", _)) => self.paths.contains(&problem.about),
            None if problem.about == "registry" => self.has_any("subject/"),
            _ => true,
        }
    }

    /// Whether a topic is selected.
    pub fn has_topic(&self, name: &str) -> bool {
        self.resources.contains(&Claimed::Topic(name.to_owned()))
    }

    fn has_any(&self, kind: &str) -> bool {
        self.paths.iter().any(|path| path.starts_with(kind))
    }

    /// Narrows a notice that would make the plan incomplete, and returns whether anything of it remains.
    fn narrow(&self, notice: &mut Notice) -> bool {
        match notice {
            Notice::TopicsNotVisible { topics } | Notice::SettingsNotCompared { topics } => {
                topics.retain(|name| self.has_topic(name));
                !topics.is_empty()
            }
            Notice::SubjectsNotCompared { subjects, .. } => {
                subjects.retain(|name| self.resources.contains(&Claimed::Subject(name.clone())));
                !subjects.is_empty()
            }
            Notice::AccessNotCompared { .. } => self.has_any("access/"),
            Notice::UsersNotCompared { .. } | Notice::PasswordsNotCompared { .. } => self.has_any("user/"),
            Notice::QuotasNotCompared { .. } => self.has_any("quota/"),
            Notice::NotCompared { resources, .. } if resources.eq_ignore_ascii_case("connectors") => {
                self.has_any("connector/")
            }
            _ => true,
        }
    }
}

impl Desired {
    /// Whether the plan may change a resource or its records.
    pub(crate) fn selects(&self, claimed: &Claimed) -> bool {
        self.selection.as_ref().is_none_or(|selection| selection.resources.contains(claimed))
    }
}

impl Findings {
    /// Drops the findings about resources that are not selected.
    pub(crate) fn retain_selected(&mut self, desired: &Desired) {
        let Some(selection) = &desired.selection else { return };
        self.steps.retain(|step| desired.selects(&step.change.resource()));
        self.problems.retain(|problem| selection.is_blocked_by(problem));
        self.notices.retain_mut(|notice| selection.narrow(notice));
        self.repairs.retain(|repair| desired.selects(&repair.claimed));
        self.external_uses.added.retain(|used| selection.has_topic(&used.topic));
        self.external_uses.removed.retain(|used| selection.has_topic(&used.topic));
    }
}

/// The resources that a problem is about; `None` if it names none.
pub(crate) fn problem_resource(
    problem: &Problem,
    desired: &Desired,
    changed: &BTreeSet<Claimed>,
) -> Option<Vec<Claimed>> {
    Some(match problem.about.split_once('/') {
        Some(("topic", path)) => vec![Claimed::Topic(path.split_once('/').map_or(path, |(name, _)| name).to_owned())],
        Some(("subject", name)) => vec![Claimed::Subject(name.to_owned())],
        Some(("user", name)) => vec![Claimed::User(name.to_owned())],
        Some(("connector", name)) => vec![Claimed::Connector(name.to_owned())],
        Some(("quota", _)) => changed.iter().filter(|it| about(it) == problem.about).cloned().collect(),
        None if problem.about == "registry" => {
            desired.subjects.keys().map(|name| Claimed::Subject(name.to_string())).collect()
        }
        _ => return None,
    })
}

/// The resources that have a problem, and those that depend on them.
pub(crate) fn blocked_resources(
    mut problems: Vec<Claimed>,
    changed: &BTreeSet<Claimed>,
    (topology, desired, observed): (&Topology, &Desired, &Observed),
) -> BTreeSet<Claimed> {
    let mut all = candidates(desired, &Claims::default(), "");
    all.extend(changed.iter().cloned());
    let dependencies = Dependencies::of(topology, desired, observed, &all);
    // A problem can be caused by a change of what its resource needs, such as the new schema of a topic.
    let causes = dependencies.clone().closure(problems.clone());
    problems.extend(causes.into_iter().filter(|resource| changed.contains(resource)));
    dependencies.reversed().closure(problems)
}

fn candidates(desired: &Desired, claims: &Claims, manifest: &str) -> BTreeSet<Claimed> {
    let mut all: BTreeSet<Claimed> = Claimed::with_applied_state(desired).collect();
    let topics = desired.topics.keys().chain(desired.external.topics.keys());
    all.extend(topics.map(|name| Claimed::Topic(name.to_string())));
    let subjects = desired.subjects.keys().chain(desired.external.subjects.keys());
    all.extend(subjects.map(|name| Claimed::Subject(name.to_string())));
    all.extend(desired.access.iter().flat_map(DesiredAccess::all).map(|(acl, _)| Claimed::Right(acl)));
    all.extend(desired.purge.iter().flatten().cloned().map(Claimed::Subject));
    let records = claims.log.available().into_iter().flatten();
    let own = records.filter(|(_, claim)| claim.manifest == manifest || claim.needed_by.contains(manifest));
    all.extend(own.map(|(claimed, _)| claimed.clone()));
    let uses = claims.external.iter().filter(|used| used.manifest == manifest);
    all.extend(uses.map(|used| Claimed::Topic(used.topic.clone())));
    all
}
