//! Executes exactly the steps of a plan.
//!
//! Steps of one kind are sent to Kafka in batches below the controller's limit. Registry requests run concurrently, up
//! to [`Parallelism`]. A failed step does not stop independent steps, but nothing is deleted after a failure. The
//! [`Report`] has the outcome of each step; planning and applying again completes the rest. This module makes no
//! decisions; see `plan`.

mod passwords;
mod lease;
pub(crate) mod queue;
mod recorder;
pub(super) mod recheck;
pub(super) mod ownership;
pub(super) mod baselines;
#[cfg(test)]
mod tests;

use self::lease::LeaseGuard;
use self::queue::Admission;
use self::recorder::Recorder;
use super::order;
use super::plan::Plan;
use super::runs::revisions;
use crate::client::cluster::Cluster;
use crate::client::connection::Connection;
use crate::client::registry::Client;
use crate::model::error::{Error, Reason};
use crate::model::run::Invocation;
use crate::resource::journal::{Event, Journal, Report};
use crate::resource::subject::apply::Parallelism;

const NO_REPLAN: Option<std::future::Pending<Result<Plan, Error>>> = None;

/// Executes the steps of a plan and reports their outcomes.
///
/// Returns once created topics are usable through every broker, so that a service that starts next finds them.
/// `progress` is called on the calling task and must not block.
///
/// # Errors
///
/// If the plan is blocked or was created for another cluster or registry, or if no broker responds. Nothing was changed
/// in these cases. Later failures are in the report.
pub async fn apply(
    connection: &Connection,
    plan: &Plan,
    parallelism: Parallelism,
    progress: impl Fn(Event<'_>) + Send + Sync,
) -> Result<Report, Error> {
    run(connection, plan, (Options { parallelism, invocation: None }, NO_REPLAN), &progress).await
}

/// Like [`apply`], but as a recorded run, which excludes concurrent runs and can be undone.
///
/// If the principal may not write the run record, the plan is still applied, and the report states this.
///
/// # Errors
///
/// As for [`apply`], and if another run is changing the cluster or has changed it since the plan was created.
pub async fn apply_as(
    invocation: &Invocation,
    connection: &Connection,
    plan: &Plan,
    parallelism: Parallelism,
    progress: impl Fn(Event<'_>) + Send + Sync,
) -> Result<Report, Error> {
    run(
        connection,
        plan,
        (Options { parallelism, invocation: Some((invocation, Admission::Exclusive)) }, NO_REPLAN),
        &progress,
    )
    .await
}

/// Like [`apply_as`], but runs of other manifests do not make it fail.
///
/// It queues behind them. `replan` must compute the plan in the same way as `plan` was computed; it is awaited under the
/// lease if the last run was another manifest's. The report omits steps that are no longer needed.
///
/// # Errors
///
/// As for [`apply`], if another run of this manifest is in progress or has run since the plan was created, and if the new
/// plan has a problem or a step that `plan` does not have.
pub async fn apply_in_turn(
    invocation: &Invocation,
    connection: &Connection,
    (plan, replan): (&Plan, impl Future<Output = Result<Plan, Error>>),
    parallelism: Parallelism,
    progress: impl Fn(Event<'_>) + Send + Sync,
) -> Result<Report, Error> {
    apply_admitted((invocation, Admission::Exclusive), connection, (plan, replan), parallelism, progress).await
}

/// Like [`apply_in_turn`], with a choice of the conditions under which the run starts.
pub async fn apply_admitted(
    invocation: (&Invocation, Admission),
    connection: &Connection,
    (plan, replan): (&Plan, impl Future<Output = Result<Plan, Error>>),
    parallelism: Parallelism,
    progress: impl Fn(Event<'_>) + Send + Sync,
) -> Result<Report, Error> {
    run(connection, plan, (Options { parallelism, invocation: Some(invocation) }, Some(replan)), &progress).await
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Options<'a> {
    pub(crate) parallelism: Parallelism,
    /// The manifest, user and purpose of the run, if the run is to be recorded.
    pub(super) invocation: Option<(&'a Invocation, Admission)>,
}

async fn run(
    connection: &Connection,
    plan: &Plan,
    (options, replan): (Options<'_>, Option<impl Future<Output = Result<Plan, Error>>>),
    progress: &(dyn Fn(Event<'_>) + Send + Sync),
) -> Result<Report, Error> {
    if plan.is_blocked() {
        return Err(Error::Blocked { count: plan.problems.len() });
    }
    connection.passwords.check(plan)?;
    let registry = registry(connection, plan)?;
    let cluster = Cluster::connect(connection).await?;
    if cluster.id() != plan.cluster_id {
        return Err(Error::OtherCluster { planned: plan.cluster_id.clone(), actual: cluster.id() });
    }
    cluster.connect_ahead();
    let (mut updated, mut recorder, mut not_recorded) = (None, None, None);
    if let Some((invocation, admission)) = options.invocation
        && (plan.has_work() || revisions::update(plan, &invocation.manifest).is_some())
    {
        match LeaseGuard::take(&cluster, invocation, admission, progress).await {
            Ok((mut lease, run_log)) => {
                updated = match queue::update((&mut lease, &run_log), plan, (invocation, admission), replan).await {
                    Ok(updated) => updated,
                    Err(error) => {
                        drop(lease.release(Vec::new()).await);
                        return Err(error);
                    }
                };
                let plan = updated.as_ref().unwrap_or(plan);
                if plan.has_work() {
                    cluster.prepare_append();
                    recorder = Some(Recorder::begin((lease, &run_log), plan, invocation).await?);
                } else {
                    lease.release(Vec::from_iter(revisions::update(plan, &invocation.manifest))).await?;
                }
            }
            Err(error) if admission == Admission::Strict => return Err(error),
            // The cluster already matches the manifest, and only the commit is lost.
            Err(error) if !plan.has_work() => not_recorded = Some(error.to_string()),
            // A principal that may not record the run still applies the plan.
            Err(error @ Error::Cluster { reason: Reason::Authorization(_), .. }) => {
                not_recorded = Some(error.to_string());
            }
            Err(error) => return Err(error),
        }
    }
    let plan = updated.as_ref().unwrap_or(plan);
    let mut journal = Journal::new(&plan.steps, progress);
    (journal.recorder, journal.not_recorded) = (recorder.as_ref().map(Recorder::sender), not_recorded);
    let servers = (&cluster, registry.as_ref());
    tokio::select! {
        () = order::apply(servers, plan, (options.parallelism, connection), &mut journal) => {}
        () = Recorder::lease_lost(recorder.as_ref()) => journal.abandon(),
    }
    if let Some(recorder) = recorder {
        recorder.end().await;
    }
    Ok(journal.report())
}

/// A client for the registry of the connection, which must be the registry of the plan.
fn registry(connection: &Connection, plan: &Plan) -> Result<Option<Client>, Error> {
    let Some(planned) = &plan.registry else {
        return Ok(None);
    };
    match &connection.registry {
        Some(endpoint) if endpoint.url == *planned => Client::of(endpoint, connection).map(Some),
        other => Err(Error::OtherRegistry {
            planned: planned.clone(),
            actual: other.as_ref().map_or("none", |endpoint| &endpoint.url).to_owned(),
        }),
    }
}
