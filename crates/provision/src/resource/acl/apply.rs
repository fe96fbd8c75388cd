//! Reassesses the risks of ACL changes, applies them, and waits until every broker has them.

use std::collections::BTreeSet;
use std::time::Duration;

use krafka::__private::protocol::ApiKey;
use krafka::error::{ErrorCode, KrafkaError};
use topology::internal::access::{Acl, Resource};

use super::model::ObservedAccess;
use super::observe::send_request;
use super::risk::AclTransition;
use super::wire::{self, DecodeResults};
use crate::client::cluster::Cluster;
use crate::client::cluster::batch::batches;
use crate::client::cluster::errors::ItemResponse;
use crate::client::poll::Polling;
use crate::model::error::Error;
use crate::model::run::Outcome;
use crate::resource::journal::Journal;
use crate::resource::step::Step;

const WOULD_WIDEN: &str = "it could widen access, because an earlier step failed";
const NEEDED_TO_RETRY: &str = "an earlier step failed, and this principal may need the ACL to retry it";

/// How long to wait until every broker has an ACL change.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Creates ACLs. DENY ACLs are created before the ALLOW ACLs that they restrict, so no client ever has more access than
/// before or after the plan.
pub(crate) async fn create<'a>(cluster: &Cluster, steps: AclSteps<'a>, journal: &mut Journal<'a>) {
    let (own, others) = reassessed(cluster, AclAction::Create, steps, journal).await;
    // The first ACL on the cluster resource may deny all other principals, and this connection must stay authorized for
    // later requests.
    let (administration, own): (Vec<_>, Vec<_>) =
        own.into_iter().partition(|(_, acl)| acl.right.resource == Resource::Cluster);
    let (denials, others): (Vec<_>, Vec<_>) = others.into_iter().partition(|(_, acl)| acl.is_denial);
    let (first, rest) = ([administration, denials].concat(), [own, others].concat());
    if send(cluster, AclAction::Create, first, journal).await {
        send(cluster, AclAction::Create, rest, journal).await;
    } else {
        journal.skip(rest.iter().map(|(step, _)| *step), WOULD_WIDEN);
    }
}

/// Deletes ACLs, except two sets that it returns for [`delete_postponed`]: the ACLs of this connection, which later
/// steps may need, and DENY ACLs.
pub(crate) async fn delete<'a>(cluster: &Cluster, steps: AclSteps<'a>, journal: &mut Journal<'a>) -> [AclSteps<'a>; 2] {
    let (own, others) = reassessed(cluster, AclAction::Delete, steps, journal).await;
    let (denials, others) = others.into_iter().partition(|(_, acl)| acl.is_denial);
    send(cluster, AclAction::Delete, others, journal).await;
    [own, denials]
}

/// Deletes the ACLs that [`delete`] has postponed, unless a step has failed.
pub(crate) async fn delete_postponed<'a>(cluster: &Cluster, postponed: [AclSteps<'a>; 2], journal: &mut Journal<'a>) {
    for (steps, why) in postponed.into_iter().zip([NEEDED_TO_RETRY, WOULD_WIDEN]) {
        if journal.all_succeeded() {
            send(cluster, AclAction::Delete, steps, journal).await;
        } else {
            journal.skip(steps.iter().map(|(step, _)| *step), why);
        }
    }
}

/// Steps with the ACL that each creates or deletes.
pub(super) type AclSteps<'a> = Vec<(&'a Step, &'a Acl)>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum AclAction {
    Create,
    Delete,
}

/// Splits the steps into those for this connection's ACLs and the others. Fails all if any has an unreviewed risk.
async fn reassessed<'a>(
    cluster: &Cluster,
    action: AclAction,
    steps: AclSteps<'a>,
    journal: &mut Journal<'a>,
) -> (AclSteps<'a>, AclSteps<'a>) {
    if steps.is_empty() {
        return Default::default();
    }
    let (why, help) = match reassess(cluster, action, &steps, journal.steps).await {
        Ok(Assessment::AsReviewed { own }) => return steps.into_iter().partition(|(_, acl)| own.contains(acl)),
        Ok(Assessment::Exceeded { risk }) => (
            format!(
                "the cluster's ACLs have changed since the plan, and the risk is greater than the reviewed plan \
                 showed. {risk}"
            ),
            "plan again and review the risks".to_owned(),
        ),
        Err(error) => (error.to_string(), error.help()),
    };
    for (step, _) in steps {
        journal.finish(step, Outcome::Failed { why: why.clone(), help: help.clone() });
    }
    Default::default()
}

enum Assessment<'a> {
    AsReviewed { own: BTreeSet<&'a Acl> },
    Exceeded { risk: String },
}

async fn reassess<'a>(
    cluster: &Cluster,
    action: AclAction,
    steps: &AclSteps<'a>,
    all_steps: &[Step],
) -> Result<Assessment<'a>, Error> {
    let changed: Vec<&Acl> = steps.iter().map(|(_, acl)| *acl).collect();
    let access = cluster.access_naming(|principal| changed.iter().any(|acl| acl.principal == principal)).await?;
    // A principal that may not read ACLs may not change them either, and the brokers report that for each step.
    let ObservedAccess::Told(acls) = &access else { return Ok(Assessment::AsReviewed { own: BTreeSet::new() }) };
    let authorizer = cluster.authorizer(Some(&access)).await;
    let current = AclTransition::new(acls, &authorizer);
    let mut transition = match action {
        AclAction::Create => current.creating(changed.iter().copied()),
        AclAction::Delete => current.deleting(changed.iter().copied()),
    };
    let reviewed: BTreeSet<&String> = all_steps.iter().flat_map(|step| &step.risks).collect();
    let mut risks = changed.iter().flat_map(|acl| match action {
        AclAction::Create => transition.risks_of_creating(acl),
        AclAction::Delete => transition.risks_of_deleting(acl),
    });
    Ok(match risks.find(|risk| !reviewed.contains(risk)) {
        Some(risk) => Assessment::Exceeded { risk },
        None => Assessment::AsReviewed { own: changed.iter().copied().filter(|acl| transition.is_own(acl)).collect() },
    })
}

/// Returns whether every step succeeded. Creating an existing ACL or deleting a missing one counts as success.
async fn send<'a>(cluster: &Cluster, action: AclAction, steps: AclSteps<'a>, journal: &mut Journal<'a>) -> bool {
    let (count, mut done) = (steps.len(), Vec::new());
    for batch in batches(steps, |_| 1) {
        journal.start(batch.iter().map(|(step, _)| *step)).await;
        let acls: Vec<&Acl> = batch.iter().map(|(_, acl)| *acl).collect();
        let responses = match action {
            AclAction::Create => cluster.create_acls(&acls).await,
            AclAction::Delete => cluster.delete_acls(&acls).await,
        };
        for ((step, acl), response) in batch.into_iter().zip(responses) {
            match response {
                ItemResponse::Done | ItemResponse::AlreadyExists => done.push((step, acl)),
                failure => journal.respond(step, failure),
            }
        }
    }
    // Brokers apply metadata changes in order, so waiting for the last change is enough.
    if let Some((_, last)) = done.last() {
        cluster.wait_for_acl(last, action == AclAction::Create).await;
    }
    for (step, _) in &done {
        journal.finish(step, Outcome::Done { note: None });
    }
    done.len() == count
}

impl Cluster {
    /// Creates ACLs in one request, which the caller keeps below the controller's limit. Returns one result per ACL.
    async fn create_acls(&self, acls: &[&Acl]) -> Vec<ItemResponse> {
        self.change(ApiKey::CreateAcls, acls, wire::decode_created).await
    }

    /// Deletes exactly these ACLs. A missing ACL is not an error.
    async fn delete_acls(&self, acls: &[&Acl]) -> Vec<ItemResponse> {
        self.change(ApiKey::DeleteAcls, acls, wire::decode_deleted).await
    }

    async fn change(&self, api: ApiKey, acls: &[&Acl], read: DecodeResults) -> Vec<ItemResponse> {
        let outcomes = match wire::encode_acls(acls) {
            Ok(request) => self.send_to_any(api, &request).await.and_then(|mut response| read(&mut response)),
            Err(error) => Err(error),
        };
        match outcomes {
            Ok(outcomes) if outcomes.len() == acls.len() => outcomes.into_iter().map(response_of).collect(),
            Ok(_) => vec![response_of(Err(KrafkaError::timeout("a result for each ACL"))); acls.len()],
            Err(error) => vec![response_of(Err(error)); acls.len()],
        }
    }

    /// Waits until every live broker reports the ACL as present or as absent, according to `should_exist`.
    async fn wait_for_acl(&self, acl: &Acl, should_exist: bool) {
        let mut polling = Polling::every(POLL_INTERVAL).timeout(PROPAGATION_TIMEOUT);
        let Ok(request) = wire::describe_one(acl) else { return };
        while !self.is_acl_propagated(&request, should_exist).await && polling.wait().await {}
    }

    async fn is_acl_propagated(&self, request: &[u8], should_exist: bool) -> bool {
        let pool = krafka::__private::kafka_pool(&self.kafka);
        for broker in krafka::__private::kafka_metadata(&self.kafka).brokers() {
            let Ok(connection) = pool.get_connection(broker.address()).await else { continue };
            let reply = send_request(&connection, ApiKey::DescribeAcls, request).await;
            let response = reply.and_then(|mut reply| wire::decode_described(&mut reply));
            if response.is_ok_and(|acls| acls.is_empty() == should_exist) {
                return false;
            }
        }
        true
    }
}

fn response_of(outcome: Result<(), KrafkaError>) -> ItemResponse {
    match outcome {
        Err(KrafkaError::Broker { code: ErrorCode::ClusterAuthorizationFailed, .. }) => ItemResponse::Rejected {
            why: "this principal is not authorized to change ACLs".to_owned(),
            help: "grant this principal Alter on the cluster, or use another principal".to_owned(),
        },
        outcome => ItemResponse::of(outcome),
    }
}
