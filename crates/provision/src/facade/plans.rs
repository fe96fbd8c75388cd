//! The released functions that compare the desired and the observed state.

use std::collections::{BTreeMap, BTreeSet};

use schema::compatibility::Report;
use topology::internal::bridge::model;
use topology::source::Sources;
use topology::{Diagnostic, Topology};

use super::claims::Claims;
use super::state::{Desired, Observed};
use crate::engine::ownership::handover::Adoption;
use crate::engine::plan::Plan;
use crate::model::problem::Problem;
use crate::resource::notice::Notice;
use crate::resource::run::Run;
use crate::resource::subject::model::{ObservedRegistry, Subject};
use crate::{engine, resource};

/// Computes the steps from `observed` to `desired`, without ownership records.
pub fn plan(desired: &Desired, observed: &Observed) -> Plan {
    engine::plan::plan(&desired.to_model(), &observed.to_model())
}

/// Computes the steps from `observed` to `desired`, taking ownership into account.
pub fn plan_with_claims(desired: &Desired, observed: &Observed, claims: &Claims) -> Plan {
    engine::plan::plan_with_claims(&desired.to_model(), &observed.to_model(), &claims.to_model())
}

/// Plans the adoption of declared resources that already exist.
pub fn adopt(desired: &Desired, observed: &Observed, claims: &Claims, adoption: &Adoption) -> Plan {
    engine::ownership::handover::adopt(&desired.to_model(), &observed.to_model(), &claims.to_model(), adoption)
}

/// Plans the release of the named resources, or of all that this manifest owns if `names` is empty.
pub fn release(desired: &Desired, observed: &Observed, claims: &Claims, names: &BTreeSet<String>) -> Plan {
    engine::ownership::handover::release(&desired.to_model(), &observed.to_model(), &claims.to_model(), names)
}

/// Plans to delete the external-use records of `manifest` for the topics in `names`, or for all topics if `names` is
/// empty.
pub fn release_external(
    (desired, observed, claims): (&Desired, &Observed, &Claims),
    manifest: &str,
    names: &BTreeSet<String>,
) -> Plan {
    engine::ownership::handover::release_external(
        (&desired.to_model(), &observed.to_model(), &claims.to_model()),
        manifest,
        names,
    )
}

/// Plans the steps that revert a run.
pub fn undo(run: &Run, desired: &Desired, observed: &Observed, claims: &Claims) -> Plan {
    engine::undo::undo(run, &desired.to_model(), &observed.to_model(), &claims.to_model())
}

/// Plans an even distribution of the replicas of these topics, or of all topics if `topics` is empty.
pub fn reassign(observed: &Observed, topics: &BTreeSet<String>, brokers: &BTreeSet<i32>) -> Plan {
    engine::plan::replicas::reassign(&observed.to_model(), topics, brokers)
}

/// Plans the cancellation of the reassignments of these topics, or of all topics if `topics` is empty.
pub fn cancel(observed: &Observed, topics: &BTreeSet<String>) -> Plan {
    engine::plan::replicas::cancel(&observed.to_model(), topics)
}

/// Plans preferred leader elections for these topics, or for all topics if `topics` is empty.
pub fn elect(observed: &Observed, topics: &BTreeSet<String>) -> Plan {
    engine::plan::replicas::elect(&observed.to_model(), topics)
}

/// Checks the compatibility of each changed schema, by subject.
pub fn check(desired: &Desired, observed: &Observed) -> BTreeMap<Subject, Report> {
    resource::subject::contracts::check(&desired.to_model(), &observed.to_model())
}

/// Like `check`, but returns diagnostics for the user's files, at the levels that the manifest sets.
pub fn diagnostics(
    topology: &Topology,
    sources: &mut Sources,
    desired: &Desired,
    registry: &ObservedRegistry,
) -> Vec<Diagnostic> {
    resource::subject::contracts::diagnostics(&model(topology), sources, &desired.to_model(), registry)
}

/// The order in which services must be deployed for each compatible change, compared with the latest registered
/// version.
pub fn deployment_orders(topology: &Topology, desired: &Desired, registry: &ObservedRegistry) -> Vec<Diagnostic> {
    resource::subject::contracts::deployment_orders(&model(topology), &desired.to_model(), registry)
}

/// Checks that services can read the registered versions of external subjects, that the schemas which they write are
/// registered, and that no primitive type is declared in place of a schema.
pub fn check_external_schemas(desired: &Desired, registry: Option<&ObservedRegistry>) -> (Vec<Problem>, Vec<Notice>) {
    resource::subject::external::check_external_schemas(&desired.to_model(), registry)
}
