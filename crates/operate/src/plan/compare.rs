//! Derives the desired state from a manifest, and compares it with a cluster.

use provision::claims::{Claimed, Deletion};
use provision::internal::{Desired, Observed, Selection, denied_schema_changes, for_one_plan, take_observed_catalogs};
use provision::plan::{Change, Notice};
use provision::{Connection, Plan};
use topology::Diagnostic;
use topology::internal::ir::{ApplyDefaults, Payload, Topology};
use topology::platform::Platform;
use topology::source::Sources;

use super::{
    PlanReport, PlanRequest, abandoned, derived_stores, encoding, growth, history, internal_partitions, key_versions,
    origin, partial, partitioning, paths, pipeline, state, truncated_sources, wire_format,
};
use crate::databases;
use crate::failure::Failure;

/// The resources that the manifest declares, including ACLs.
pub fn declared(request: &PlanRequest<'_>) -> Desired {
    Desired::for_environment(request.topology, request.environment).with_access(request.topology, request.sources)
}

/// The desired state after a plan, with the manifest as its owner.
pub fn goal(request: &PlanRequest<'_>) -> Desired {
    let PlanRequest { topology, environment, root, .. } = *request;
    let owned = || declared(request).claimed_by(topology);
    let origin = origin::of(root);
    let (goal, origin) = match request.deletion.clone() {
        None => (owned(), origin),
        Some(Deletion { accepted, everything: false }) => (owned().deleting(accepted), origin),
        Some(Deletion { accepted, everything: true }) => {
            (Desired::nothing_of(topology, accepted), provision::internal::destroying(origin, owned()))
        }
    };
    let goal = if let Some(subjects) = &request.purge { goal.purging(subjects.clone()) } else { goal };
    Desired {
        // The old instances of a migration still need their access and their schemas.
        defaults: if request.is_for_migration { ApplyDefaults::default() } else { goal.defaults },
        origin: Some(origin),
        environment: Some(provision::internal::desired_environment(topology, environment)),
        ..goal
    }
}

/// Like [`PlanRequest::plan`], for a desired state that the caller has derived.
pub async fn compare(
    request: &PlanRequest<'_>,
    desired: Desired,
    connection: &Connection,
) -> Result<PlanReport, Failure> {
    let (plan, mut observed, marks, selection) = observe_and_plan(request, &desired, connection).await?;
    forget_unselected(&mut observed, selection.as_ref());
    Ok(PlanReport { plan, desired, observed, marks, selection })
}

/// Observes the cluster, plans for `desired`, and runs every check.
pub(super) async fn observe_and_plan(
    request: &PlanRequest<'_>,
    desired: &Desired,
    connection: &Connection,
) -> Result<(Plan, Observed, state::RefusalMarks, Option<Selection>), provision::Error> {
    let PlanRequest { topology, environment, .. } = *request;
    let connection = &for_one_plan(&partial::connection(request, desired, connection));
    let destroys = desired
        .claimant
        .as_ref()
        .and_then(|claimant| claimant.deletion.as_ref())
        .is_some_and(|deletion| deletion.everything);
    // The records are fetched later, so that they do not use up the fetch quota that the ownership records need.
    let tails =
        async { Ok(if destroys { None } else { Some(Box::pin(encoding::locate(topology, connection)).await) }) };
    let ((observed, claims), tails) =
        tokio::try_join!(provision::internal::observe_with_claims(connection, desired), tails)?;
    let (mut aligned, mismatches) = internal_partitions::aligned(topology, desired, &observed);
    let selection = (!request.selectors.is_empty())
        .then(|| Selection::new(&request.selectors, topology, desired, (&observed, &claims)));
    if let Some(selection) = &selection {
        selection.limit(aligned.to_mut());
    }
    let mut plan = provision::internal::plan_with_claims(&aligned, &observed, &claims);
    drop(claims);
    Box::pin(provision::validate(connection, &mut plan)).await?;
    let denied = denied_schema_changes(topology, desired, &observed);
    // These problems are lint errors, which stop everything.
    let can_continue = request.can_continue && denied.is_empty();
    plan.problems.extend(denied);
    plan.notices.retain(|notice| !offers_declared_group(topology, notice));
    let mut marks = state::RefusalMarks::default();
    if let Some(tails) = tails {
        let notices;
        (notices, marks) = state::outdated(request, &observed, connection).await;
        plan.notices.extend(notices);
        Box::pin(paths::check(topology, &observed, connection, &mut plan)).await;
        truncated_sources::check(topology, &observed, connection, &mut plan);
        plan.problems.extend(mismatches);
        derived_stores::remove_risks(topology, &mut plan);
        Box::pin(super::source_reach::check(topology, &observed, connection, &mut plan)).await;
        plan.notices.extend(partitioning::misplaced(topology, &observed, connection).await);
        Box::pin(abandoned::check(request, (desired, &observed), connection, &mut plan)).await;
        Box::pin(growth::check(topology, &observed, connection, &mut plan)).await;
        plan.problems.extend(Box::pin(history::problems(topology, &observed, connection)).await);
        Box::pin(wire_format::check(topology, &observed, connection, &mut plan)).await;
        let pinned = key_versions::check(topology, &observed, connection, &mut plan)?;
        Box::pin(encoding::check(topology, (&observed, &pinned, tails), connection, &mut plan)).await;
        if !observed.connect.targets.is_empty() {
            Box::pin(databases::check_plan(topology, request.root, take_observed_catalogs(connection), &mut plan))
                .await;
        }
    }
    remove_risks_about_missing_keys(topology, &mut plan);
    let is_strimzi = environment.profile.as_ref().is_some_and(|profile| profile.value == Platform::Strimzi);
    if is_strimzi && plan.steps.iter().any(|step| matches!(step.change, Change::GrantRight(_))) {
        plan.notices.push(Notice::AclsOfStrimzi);
    }
    provision::measure(connection, &mut plan).await?;
    if let Some(selection) = &selection {
        partial::restrict(request, selection, &mut plan, &mut marks);
    }
    if can_continue && !plan.problems.is_empty() {
        let also_blocked = partial::of_blocked_processors(topology, &plan);
        provision::internal::leave_out_blocked(&mut plan, (topology, desired, &observed), also_blocked);
    }
    let mut target = provision::Target::new(None, connection);
    target.ancestry = pipeline::ancestry(request, &observed, &plan);
    plan.target = Some(target);
    Ok((plan, observed, marks, selection))
}

/// Compares the schemas with their registered versions, and adds those versions to `sources`. Returns diagnostics for
/// incompatibilities, hazards and required deployment orders.
pub fn schema_findings(
    topology: &Topology,
    desired: &Desired,
    observed: &Observed,
    sources: &mut Sources,
) -> Vec<Diagnostic> {
    let Some(registry) = &observed.registry else { return Vec::new() };
    let mut found = provision::internal::contracts::diagnostics(topology, sources, desired, registry);
    found.extend(provision::internal::contracts::deployment_orders(topology, desired, registry));
    found
}

/// Removes the subjects that are not selected from the observed state, so that they get no [`schema_findings`].
fn forget_unselected(observed: &mut Observed, selection: Option<&Selection>) {
    let Some((registry, selection)) = observed.registry.as_mut().zip(selection) else { return };
    registry.subjects.retain(|name, _| selection.resources().contains(&Claimed::Subject(name.to_string())));
}

/// Added partitions move keys, so they are no risk for a topic with `key: none`.
fn remove_risks_about_missing_keys(topology: &Topology, plan: &mut Plan) {
    for step in &mut plan.steps {
        let Change::AddPartitions(change) = &step.change else { continue };
        if topology.topics.iter().any(|topic| topic.name == change.topic && topic.key.value == Payload::Nothing) {
            step.risks.retain(|risk| !provision::internal::KEYS_MOVE.contains(&risk.as_str()));
        }
    }
}

/// The error for a plan that has problems.
pub fn blocked(plan: &Plan) -> Failure {
    let count = plan.problems.len();
    let problems = if count == 1 { "problem" } else { "problems" };
    let effect =
        if plan.is_blocked() { "nothing can be applied" } else { "only a part of the manifest can be applied" };
    Failure::findings(format!("{effect}, because the plan has {count} {problems}"))
        .help("resolve the problems that the plan lists, then plan again")
}

/// Whether a notice offers one service the offsets of another that is still declared. `provision` does not know the
/// services with an explicit `group`, so it takes that group, and their default group, for those of a renamed service.
fn offers_declared_group(topology: &Topology, notice: &Notice) -> bool {
    let Notice::ProgressLeftBehind { left, .. } = notice else { return false };
    topology.services.iter().any(|service| {
        let named = service.reading().filter(|reading| reading.group_named.is_some());
        named.is_some_and(|reading| {
            reading.group.as_str() == left || *left == format!("{}-{}", topology.prefixed_name(), service.name)
        })
    })
}
