//! Executes the steps of a plan by kind, in dependency order.

use super::claims::ClaimWriter;
use super::journal::Journal;
use super::lease::LeaseGuard;
use super::recheck::admit;
use super::recorder::Recorder;
use super::removal::SubjectDeletion;
use super::subjects::SubjectChange;
use super::throttle::Throttler;
use super::topics::Controller;
use super::{
    Event, Parallelism, Report, access, configs, partitions, queue, quotas, removal, renames, replicas, subjects, users,
};
use crate::cluster::Cluster;
use crate::connection::Connection;
use crate::error::{Error, Reason};
use crate::observed::ObservedRight;
use crate::passwords::Passwords;
use crate::plan::{
    AddPartitions, AlterConfig, Change, CopyRecords, CreateTopic, DeleteTopic, Plan, ReplicaChange, SetQuota, SetUser,
    Step,
};
use crate::registry::Client;
use crate::runs::Invocation;

const NO_REGISTRY: &str = "the environment has no schema registry";
const STILL_NEEDED: &str = "an earlier step failed, and it may have been meant to replace this resource";

/// How a plan is executed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Options<'a> {
    pub(super) parallelism: Parallelism,
    /// The manifest, user and purpose of the run, if the run is to be recorded.
    pub(super) invocation: Option<&'a Invocation>,
}

pub(super) async fn run(
    connection: &Connection,
    plan: &Plan,
    (manner, replan): (Options<'_>, Option<impl Future<Output = Result<Plan, Error>>>),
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
    let (mut updated, mut recorder, mut not_recorded) = (None, None, None);
    if let Some(invocation) = manner.invocation.filter(|_| plan.has_work()) {
        match LeaseGuard::take(&cluster, invocation, progress).await {
            Ok((mut lease, run_log)) => {
                updated = match queue::update((&mut lease, &run_log), plan, invocation, replan).await {
                    Ok(updated) => updated,
                    Err(error) => {
                        drop(lease.release(Vec::new()).await);
                        return Err(error);
                    }
                };
                recorder =
                    Some(Recorder::begin((lease, &run_log), updated.as_ref().unwrap_or(plan), invocation).await?);
            }
            // A principal that may not record the run still applies the plan.
            Err(error @ Error::Cluster { reason: Reason::Authorization(_), .. }) => {
                not_recorded = Some(error.to_string());
            }
            Err(error) => return Err(error),
        }
    }
    let mut journal = Journal::new(updated.as_ref().unwrap_or(plan), progress);
    (journal.recorder, journal.not_recorded) = (recorder, not_recorded);
    let lost = journal.lost();
    tokio::select! {
        () = carry_out((&cluster, registry.as_ref()), manner.parallelism, &connection.passwords, &mut journal) => {}
        () = lost => journal.abandon(),
    }
    Ok(journal.report().await)
}

async fn carry_out(
    (cluster, registry): (&Cluster, Option<&Client>),
    parallelism: Parallelism,
    passwords: &Passwords,
    journal: &mut Journal<'_>,
) {
    let plan = journal.plan;
    let work = Work::of(plan);
    let preexisting = Box::pin(super::preexisting::find(cluster, registry, plan)).await;
    let mut memory = ClaimWriter::begin(cluster, plan, &preexisting).await;
    // Partitions that are added get as many replicas as the first one has by then.
    let mut throttler = Throttler::new(cluster);
    let moves = admit(cluster, work.replicas, journal).await;
    let reassigned = Box::pin(replicas::begin(cluster, &mut throttler, moves, journal)).await;
    let mut controller = Controller::new(cluster, journal);
    let created = controller.send(work.topics).await;
    let grown = controller.send(work.partitions).await;
    let settings = admit(cluster, work.configs, journal).await;
    let altered = Controller::new(cluster, journal).send(settings).await;
    configs::finish(cluster, altered, journal).await;
    partitions::finish(cluster, created, grown, journal).await;
    access::grant(cluster, work.grants, journal).await;
    quotas::carry_out(cluster, work.quotas, journal).await;
    let logins = admit(cluster, work.users, journal).await;
    users::carry_out(cluster, passwords, logins, journal).await;
    match registry {
        Some(registry) => subjects::carry_out(registry, parallelism, work.subjects, journal).await,
        None => journal.skip(work.subjects.iter().map(|(step, _)| *step), NO_REGISTRY),
    }
    Box::pin(renames::carry_out(cluster, work.renames, journal)).await;
    if journal.all_succeeded() {
        Box::pin(remove((cluster, registry), passwords, work.left, journal)).await;
    } else {
        journal.skip(plan.steps.iter().filter(|step| step.change.destroys()), STILL_NEEDED);
    }
    // Written before the ownership records: releasing a topic deletes the list of dependents that these records
    // replace.
    let recorded =
        if plan.external_uses.is_empty() { Ok(()) } else { cluster.write_external_uses(&plan.external_uses).await };
    memory.settle(cluster, work.notes, journal).await;
    Box::pin(replicas::finish(cluster, &mut throttler, reassigned, journal)).await;
    memory.settle(cluster, Vec::new(), journal).await;
    if let Err(error) = recorded {
        journal.not_claimed.get_or_insert_with(|| error.to_string());
    }
}

async fn remove<'a>(
    (cluster, registry): (&Cluster, Option<&Client>),
    passwords: &Passwords,
    left: Left<'a>,
    journal: &mut Journal<'a>,
) {
    users::carry_out(cluster, passwords, left.users, journal).await;
    let postponed = access::revoke(cluster, left.rights, journal).await;
    quotas::carry_out(cluster, left.quotas, journal).await;
    removal::topics(cluster, left.topics, journal).await;
    access::revoke_last(cluster, postponed, journal).await;
    match registry {
        Some(registry) => removal::subjects(registry, left.subjects, journal).await,
        None => journal.skip(left.subjects.iter().map(|(step, _)| *step), NO_REGISTRY),
    }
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

/// The steps of a plan by what carries them out.
///
/// A new kind of change does not compile before it has a place here, and a place that [`run`] does not empty is a
/// field that is never read.
#[derive(Default)]
struct Work<'a> {
    topics: Vec<(&'a Step, &'a CreateTopic)>,
    partitions: Vec<(&'a Step, &'a AddPartitions)>,
    replicas: Vec<(&'a Step, &'a ReplicaChange)>,
    configs: Vec<(&'a Step, &'a AlterConfig)>,
    renames: Vec<(&'a Step, &'a CopyRecords)>,
    subjects: Vec<(&'a Step, SubjectChange<'a>)>,
    grants: Vec<(&'a Step, &'a ObservedRight)>,
    users: Vec<(&'a Step, &'a SetUser)>,
    quotas: Vec<(&'a Step, &'a SetQuota)>,
    left: Left<'a>,
    /// Steps that change nothing but what the cluster remembers.
    notes: Vec<&'a Step>,
}

/// The steps that take something away. They run only if all before them are done.
#[derive(Default)]
struct Left<'a> {
    users: Vec<(&'a Step, &'a SetUser)>,
    rights: Vec<(&'a Step, &'a ObservedRight)>,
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
                Change::GrantRight(right) => work.grants.push((step, right)),
                Change::RevokeRight(right) => work.left.rights.push((step, right)),
                Change::SetUser(change) if change.destroys() => work.left.users.push((step, change)),
                Change::SetUser(change) => work.users.push((step, change)),
                Change::SetQuota(change) if change.destroys() => work.left.quotas.push((step, change)),
                Change::SetQuota(change) => work.quotas.push((step, change)),
                Change::DeleteTopic(change) => work.left.topics.push((step, change)),
                Change::DeleteSubject(change) => {
                    work.left.subjects.push((step, SubjectDeletion::Subject(&change.subject)))
                }
                Change::DeleteVersion(change) => {
                    work.left.subjects.push((step, SubjectDeletion::Version(&change.subject, change.version)));
                }
                Change::ProtectTopic(_) | Change::HandOver(_) => work.notes.push(step),
            }
        }
        work
    }
}
