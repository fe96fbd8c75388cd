//! Lists the kinds of resource, and the order in which they are read, compared and changed.
//!
//! `observe` reads topics, replicas, subjects and ACLs itself, because those reads depend on each other. The
//! `observe_*` functions here read all other kinds.

use std::collections::BTreeSet;
use std::pin::Pin;

use topology::internal::access::Acl;

use super::apply::baselines::BaselineWriter;
use super::apply::ownership::ClaimWriter;
use super::apply::recheck::admit;
use super::plan::Plan;
use crate::client::cluster::Cluster;
use crate::client::cluster::batch::batches;
use crate::client::connection::{Connection, Passwords};
use crate::client::registry::Client;
use crate::model::error::Error;
use crate::model::problem::Problem;
use crate::model::reply::Reply;
use crate::resource::acl::model::ObservedAccess;
use crate::resource::change::Change;
use crate::resource::connector::model::SetConnector;
use crate::resource::journal::Journal;
use crate::resource::ownership::Claims;
use crate::resource::quota::model::SetQuota;
use crate::resource::replica::model::ReplicaChange;
use crate::resource::replica::throttle::Throttler;
use crate::resource::run::Run;
use crate::resource::state::{Desired, Observed, ObservedClients};
use crate::resource::step::{Findings, Step};
use crate::resource::subject::apply::{Parallelism, SubjectChange, SubjectDeletion};
use crate::resource::topic::apply::Controller;
use crate::resource::topic::model::{AddPartitions, AlterConfig, CreateTopic, DeleteTopic};
use crate::resource::topic::rename::CopyRecords;
use crate::resource::user::model::SetUser;
use crate::resource::{Claimed, acl, connector, quota, replica, subject, topic, user};

const NO_REGISTRY: &str = "the environment has no schema registry";
const STILL_NEEDED: &str = "an earlier step failed, and it may have been meant to replace this resource";

/// Reads each kind of resource that occurs in the manifest.
pub(super) async fn observe_declared(
    cluster: &Cluster,
    desired: &Desired,
    observed: &mut Observed,
) -> Result<(), Error> {
    let Some(access) = &desired.access else { return Ok(()) };
    if !access.users.is_empty() {
        observed.clients.users = cluster.users().await?;
    }
    if !access.quotas.is_empty() {
        observed.clients.quotas = cluster.quotas().await?;
    }
    Ok(())
}

/// Reads each kind of resource that occurs in `resources`, whether or not the manifest declares it.
pub(super) async fn observe_kinds_of(
    cluster: &Cluster,
    resources: &[&Claimed],
    observed: &mut Observed,
) -> Result<(), Error> {
    if resources.iter().any(|claimed| matches!(claimed, Claimed::User(_) | Claimed::Quota(_))) {
        observe_clients(cluster, observed).await?;
    }
    Ok(())
}

/// Reads every kind, whether declared or not.
pub(super) async fn observe_all(cluster: &Cluster, observed: &mut Observed) -> Result<(), Error> {
    observe_clients(cluster, observed).await
}

/// Reads the kinds of resource that are needed to assess the risks of these steps.
pub(super) async fn observe_before(cluster: &Cluster, steps: &[&Step], observed: &mut Observed) -> Result<(), Error> {
    if steps.iter().any(|step| matches!(step.change, Change::SetUser(_))) {
        observed.clients.users = cluster.users().await?;
    }
    Ok(())
}

/// Reads the kinds that live on other servers. Their ownership records say what to read, so this comes last.
pub(super) async fn observe_servers(
    connection: &Connection,
    desired: &Desired,
    state: (&mut Observed, &mut Claims),
) -> Result<(), Error> {
    connector::observe::declared(connection, desired, state).await
}

/// Like [`observe_servers`], for the resources that a run has changed.
pub(super) async fn observe_servers_of_run(
    connection: &Connection,
    run: &Run,
    state: (&mut Observed, &mut Claims),
) -> Result<(), Error> {
    connector::observe::of_run(connection, run, state).await
}

/// Has the servers other than the brokers validate steps. They may remove a step that has a problem.
pub(super) async fn validate(connection: &Connection, plan: &mut Plan) -> Result<Vec<Problem>, Error> {
    connector::validate::validate(connection, &plan.cluster_id, &mut plan.steps, &mut plan.notices).await
}

async fn observe_clients(cluster: &Cluster, observed: &mut Observed) -> Result<(), Error> {
    observed.clients = ObservedClients { users: cluster.users().await?, quotas: cluster.quotas().await? };
    Ok(())
}

/// Compares every kind. Problems, notices and the steps of one phase appear in this order.
pub(crate) fn diff(desired: &Desired, observed: &Observed, claims: &Claims, findings: &mut Findings) {
    topic::diff::compare(desired, observed, findings);
    topic::rename::diff::compare(desired, observed, findings);
    subject::diff::compare(desired, observed, claims, findings);
    topic::external::compare(desired, observed, findings);
    subject::external::compare(desired, observed, claims, findings);
    subject::partitioning::compare(desired, observed, claims, findings);
    acl::diff::compare(desired, observed, &claims.log, findings);
    user::diff::compare(desired, observed, claims, findings);
    quota::diff::compare(desired, observed, findings);
    connector::diff::compare(desired, observed, claims, findings);
    topic::abandoned::compare(desired, observed, findings);
}

/// Executes the steps of a plan in dependency order. Nothing is deleted after a failure.
///
/// The future is boxed, so that it is compiled in this crate, and not in each crate that polls it.
#[inline(never)]
pub(super) fn apply<'a: 'b, 'b>(
    servers: (&'b Cluster, Option<&'b Client>),
    plan: &'a Plan,
    settings: (Parallelism, &'b Connection),
    journal: &'b mut Journal<'a>,
) -> Pin<Box<dyn Future<Output = ()> + Send + 'b>> {
    Box::pin(apply_phases(servers, plan, settings, journal))
}

async fn apply_phases<'a>(
    (cluster, registry): (&Cluster, Option<&Client>),
    plan: &'a Plan,
    (parallelism, connection): (Parallelism, &Connection),
    journal: &mut Journal<'a>,
) {
    let (work, passwords) = (Work::of(plan), &connection.passwords);
    let preexisting = Box::pin(preexisting((cluster, registry), connection, plan)).await;
    let baselines = Box::pin(BaselineWriter::begin(cluster, registry, plan, journal)).await;
    let mut claims = ClaimWriter::begin(cluster, plan, &preexisting).await;
    // Reassignments start first, because added partitions get as many replicas as partition 0 has at that time.
    let mut throttler = Throttler::new(cluster);
    let moves = admit(cluster, plan, work.replicas, journal).await;
    let reassigned = Box::pin(replica::apply::begin(cluster, &mut throttler, moves, journal)).await;
    let mut controller = Controller::new(cluster, journal);
    let created = controller.send(work.topics).await;
    let grown = controller.send(work.partitions).await;
    let configs = admit(cluster, plan, work.configs, journal).await;
    let altered = Controller::new(cluster, journal).send(configs).await;
    topic::apply::finish_configs(cluster, altered, journal).await;
    topic::apply::finish_partitions(cluster, created, grown, journal).await;
    acl::apply::create(cluster, work.acls, journal).await;
    quota::apply::apply(cluster, work.quotas, journal).await;
    let users = admit(cluster, plan, work.users, journal).await;
    user::apply::apply(cluster, passwords, users, journal).await;
    match registry {
        Some(registry) => subject::apply::apply(registry, parallelism, work.subjects, journal).await,
        None => journal.skip(work.subjects.iter().map(|(step, _)| *step), NO_REGISTRY),
    }
    for (step, change) in work.renames {
        if !journal.all_succeeded() {
            journal.skip([step], "an earlier step failed, and the new topic may not be ready");
        } else if !admit(cluster, plan, vec![(step, ())], journal).await.is_empty() {
            Box::pin(topic::rename::apply::apply(cluster, step, change, journal)).await;
        }
    }
    Box::pin(connector::apply::apply(cluster, (connection, &plan.cluster_id), work.connectors, journal)).await;
    if journal.all_succeeded() {
        Box::pin(delete((cluster, registry), (plan, passwords), work.deletions, journal)).await;
    } else {
        let deletions: Vec<&Step> =
            plan.steps.iter().filter(|step| step.change.destroys() && journal.is_open(step)).collect();
        journal.skip(deletions, STILL_NEEDED);
    }
    // External uses are written before the ownership records, because releasing a topic deletes its list of dependents,
    // and the external uses replace that list.
    let recorded =
        if plan.external_uses.is_empty() { Ok(()) } else { cluster.write_external_uses(&plan.external_uses).await };
    claims.settle(cluster, work.ownership, journal).await;
    Box::pin(baselines.end((cluster, registry), plan, journal)).await;
    Box::pin(replica::apply::finish(cluster, &mut throttler, reassigned, journal)).await;
    claims.settle(cluster, Vec::new(), journal).await;
    // A snapshot can take hours, so everything else is recorded before it.
    Box::pin(connector::snapshot::step::apply((cluster, connection), journal)).await;
    if let Err(error) = recorded {
        journal.not_claimed.get_or_insert_with(|| error.to_string());
    }
}

async fn delete<'a>(
    (cluster, registry): (&Cluster, Option<&Client>),
    (plan, passwords): (&Plan, &Passwords),
    deletions: Deletions<'a>,
    journal: &mut Journal<'a>,
) {
    user::apply::apply(cluster, passwords, deletions.users, journal).await;
    let postponed = acl::apply::delete(cluster, deletions.acls, journal).await;
    quota::apply::apply(cluster, deletions.quotas, journal).await;
    for mut batch in batches(deletions.topics, |_| 1) {
        // A topic can get records or consumers while it waits for the mutation quota, so it is checked again.
        while !batch.is_empty() {
            let admitted = admit(cluster, plan, batch, journal).await;
            batch = topic::apply::delete(cluster, admitted, journal).await;
        }
    }
    acl::apply::delete_postponed(cluster, postponed, journal).await;
    match registry {
        Some(registry) => subject::apply::delete(registry, deletions.subjects, journal).await,
        None => journal.skip(deletions.subjects.iter().map(|(step, _)| *step), NO_REGISTRY),
    }
}

/// Finds the resources that a plan creates and that another client has created since the plan was made.
///
/// Their steps succeed, because the cluster has what the manifest declares. But the manifest must not own them, or it
/// would delete them later. A resource that cannot be read counts as absent, and the step that creates it reports the
/// error. Users are checked in `recheck`.
async fn preexisting(
    (cluster, registry): (&Cluster, Option<&Client>),
    connection: &Connection,
    plan: &Plan,
) -> BTreeSet<Claimed> {
    let adding = plan.steps.iter().filter(|step| step.change.adds());
    let added: BTreeSet<Claimed> = adding.map(|step| step.change.resource()).collect();
    if added.is_empty() || plan.claims.is_empty() {
        return BTreeSet::new();
    }
    let mut existing: BTreeSet<Claimed> = cluster.overview().topics.into_keys().map(Claimed::Topic).collect();
    if added.iter().any(|claimed| matches!(claimed, Claimed::Right(_)))
        && let Ok(ObservedAccess::Told(acls)) = cluster.access().await
    {
        existing.extend(acls.into_iter().map(Claimed::Right));
    }
    if added.iter().any(|claimed| matches!(claimed, Claimed::Quota(_)))
        && let Ok(Reply::Told(quotas)) = cluster.quotas().await
    {
        existing.extend(quotas.into_iter().map(|quota| Claimed::Quota(quota.clients)));
    }
    let subject = |claimed: &Claimed| if let Claimed::Subject(name) = claimed { Some(name.clone()) } else { None };
    let subjects: Vec<String> = added.iter().filter_map(subject).collect();
    if let Some(registry) = registry.filter(|_| !subjects.is_empty()) {
        existing.extend(registry.existing(subjects).await.unwrap_or_default().into_iter().map(Claimed::Subject));
    }
    existing.extend(connector::observe::existing(connection, &added).await);
    &added & &existing
}

/// The steps of a plan, grouped by the function that executes them.
///
/// A new kind of change does not compile until it has a field here, and a field that [`apply`] does not execute is
/// reported as never read.
#[derive(Default)]
struct Work<'a> {
    topics: Vec<(&'a Step, &'a CreateTopic)>,
    partitions: Vec<(&'a Step, &'a AddPartitions)>,
    replicas: Vec<(&'a Step, &'a ReplicaChange)>,
    configs: Vec<(&'a Step, &'a AlterConfig)>,
    renames: Vec<(&'a Step, &'a CopyRecords)>,
    subjects: Vec<(&'a Step, SubjectChange<'a>)>,
    acls: Vec<(&'a Step, &'a Acl)>,
    users: Vec<(&'a Step, &'a SetUser)>,
    quotas: Vec<(&'a Step, &'a SetQuota)>,
    connectors: Vec<(&'a Step, &'a SetConnector)>,
    deletions: Deletions<'a>,
    /// The steps that change only ownership records.
    ownership: Vec<&'a Step>,
}

/// The steps that delete a resource. They run only if all earlier steps have succeeded.
#[derive(Default)]
struct Deletions<'a> {
    users: Vec<(&'a Step, &'a SetUser)>,
    acls: Vec<(&'a Step, &'a Acl)>,
    quotas: Vec<(&'a Step, &'a SetQuota)>,
    topics: Vec<(&'a Step, &'a DeleteTopic)>,
    subjects: Vec<(&'a Step, SubjectDeletion<'a>)>,
}

impl<'a> Work<'a> {
    fn of(plan: &'a Plan) -> Self {
        let mut work = Self::default();
        for step in &plan.steps {
            match &step.change {
                Change::CreateTopic(change) => work.topics.push((step, change)),
                Change::AddPartitions(change) => work.partitions.push((step, change)),
                Change::Replicas(change) => work.replicas.push((step, change)),
                Change::AlterConfig(change) => work.configs.push((step, change)),
                Change::CopyRecords(change) => work.renames.push((step, change)),
                Change::SetCompatibility(change) => work.subjects.push((step, SubjectChange::Compatibility(change))),
                Change::ConfigureSubject(change) => work.subjects.push((step, SubjectChange::Config(change))),
                Change::SetMode(change) => work.subjects.push((step, SubjectChange::Mode(change))),
                Change::RegisterSchema(change) => work.subjects.push((step, SubjectChange::Schema(change))),
                Change::GrantRight(acl) => work.acls.push((step, acl)),
                Change::RevokeRight(acl) => work.deletions.acls.push((step, acl)),
                Change::SetUser(change) if change.destroys() => work.deletions.users.push((step, change)),
                Change::SetUser(change) => work.users.push((step, change)),
                Change::SetQuota(change) if change.destroys() => work.deletions.quotas.push((step, change)),
                Change::SetQuota(change) => work.quotas.push((step, change)),
                Change::SetConnector(change) => work.connectors.push((step, change)),
                // The steps of connectors depend on them too, so both find them in the journal.
                Change::SnapshotTables(_) => {}
                Change::DeleteTopic(change) => work.deletions.topics.push((step, change)),
                Change::DeleteSubject(change) if step.purges() => {
                    work.deletions.subjects.push((step, SubjectDeletion::Permanent(&change.subject)));
                }
                Change::DeleteSubject(change) => {
                    work.deletions.subjects.push((step, SubjectDeletion::Subject(&change.subject)));
                }
                Change::DeleteVersion(change) => {
                    work.deletions.subjects.push((step, SubjectDeletion::Version(&change.subject, change.version)));
                }
                Change::ProtectTopic(_) | Change::HandOver(_) => work.ownership.push(step),
            }
        }
        work
    }
}
