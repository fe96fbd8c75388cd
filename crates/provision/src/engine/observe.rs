//! Reads the current state of the cluster and the registry in bulk.
//!
//! One response holds all topics, and configs are requested for hundreds of topics at a time. The registry lists the
//! latest versions in pages if it can, and its other requests run concurrently. This module makes no decisions; see
//! `plan`.

pub(crate) mod run;

use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;

use schema::internal::CollectMap as _;
use topology::internal::ir::NewerVersions;
use topology::name::TopicName;

use super::order;
use crate::client::cluster::Cluster;
use crate::client::cluster::shared::SharedCluster;
use crate::client::connection::Connection;
use crate::client::registry::Client;
use crate::model::error::{Error, Reason};
use crate::resource::Claimed;
use crate::resource::acl::model::{ObservedAccess, ObservedAuthorizer};
use crate::resource::connector::catalog::ObservedCatalogs;
use crate::resource::ownership::{Claim, Claims};
use crate::resource::replica::model::PlacedPartition;
use crate::resource::state::{Desired, DesiredAccess, Observed, Recorded};
use crate::resource::subject::model::ObservedRegistry;
use crate::resource::subject::observe::observe_subjects;
use crate::resource::topic::model::DEFAULT_REPLICAS;

/// Reads the current state of the declared resources, and the names of all other topics.
pub async fn observe(connection: &Connection, desired: &Desired) -> Result<Observed, Error> {
    observe_with_claims(connection, desired).await.map(|(observed, _)| observed)
}

/// Like [`observe`], and also reads the ownership records if `desired` has a claimant.
pub async fn observe_with_claims(connection: &Connection, desired: &Desired) -> Result<(Observed, Claims), Error> {
    observation(connection, desired).await
}

/// Reads only the ownership records of a cluster.
///
/// # Errors
///
/// If the cluster cannot be reached, or the records cannot be read.
pub async fn ownership_records(connection: &Connection) -> Result<Claims, Error> {
    let claims = Cluster::connect(connection).await?.claims("").await?;
    if let Some(why) = claims.log.why_unknown() {
        return Err(Error::ClaimsNotKnown { why: why.to_owned() });
    }
    Ok(claims)
}

/// A copy of a connection whose users share the brokers' connections, their metadata and the catalogs of databases. It does
/// not see later changes, so it is only for computing one plan.
pub fn for_one_plan(connection: &Connection) -> Connection {
    connection.clone().with_extension(SharedCluster::new()).with_extension(ObservedCatalogs::default())
}

type Observation<'a> = Pin<Box<dyn Future<Output = Result<(Observed, Claims), Error>> + Send + 'a>>;

/// Boxes the future, so that it is compiled once, at this crate's optimisation level, not in each crate that polls it.
#[inline(never)]
fn observation<'a>(connection: &'a Connection, desired: &'a Desired) -> Observation<'a> {
    Box::pin(async move {
        let (cluster, registry) =
            tokio::join!(Box::pin(observe_cluster(connection, desired)), observe_registry(connection, desired));
        let (mut observed, mut claims) = cluster?;
        observed.registry = registry?;
        if let Some(endpoint) = connection.registry.as_ref().filter(|_| !observed.renames.is_empty()) {
            Client::of(endpoint, connection)?.inherit_versions(desired, &mut observed).await?;
        }
        observe_removed_subjects(connection, desired, &mut observed, &mut claims).await?;
        let deletes_newer = desired.defaults.newer_versions == NewerVersions::Delete && observed.registry.is_some();
        if let Some(endpoint) = connection.registry.as_ref().filter(|_| deletes_newer) {
            Client::of(endpoint, connection)?.add_newer_versions(desired, &mut observed).await?;
        }
        order::observe_servers(connection, desired, (&mut observed, &mut claims)).await?;
        Ok((observed, claims))
    })
}

/// Reads every topic with its configs, and every other resource of the cluster, whether declared or not.
pub async fn everything(connection: &Connection) -> Result<Observed, Error> {
    let cluster = Cluster::connect(connection).await?;
    let mut observed = cluster.overview();
    let names: Vec<String> = observed.topics.keys().cloned().collect();
    let mut topics = std::mem::take(&mut observed.topics);
    let (described, access, others) = tokio::join!(
        cluster.describe(&names, &mut topics),
        cluster.access(),
        order::observe_all(&cluster, &mut observed)
    );
    described?;
    let access = Some(access?);
    others.map(|()| Observed { topics, access, ..observed })
}

async fn observe_cluster(connection: &Connection, desired: &Desired) -> Result<(Observed, Claims), Error> {
    observe_connected(&Cluster::connect(connection).await?, desired).await
}

pub(crate) async fn observe_connected(cluster: &Cluster, desired: &Desired) -> Result<(Observed, Claims), Error> {
    let mut observed = cluster.overview();
    let declared = desired.topics.keys().chain(desired.external.topics.keys()).map(TopicName::to_string);
    let present: Vec<String> = declared.filter(|name| observed.topics.contains_key(name)).collect();
    let names = present.iter().map(String::as_str).collect();
    let mut stored = Recorded::default();
    let claims = async {
        let claims = match &desired.claimant {
            Some(claimant) => cluster.claims_and_records(&claimant.manifest, &mut stored).await?,
            None => Claims::default(),
        };
        let access = Box::pin(observe_access(cluster, desired, &claims)).await?;
        Ok::<_, Error>((claims, access))
    };
    let wanted: BTreeMap<&str, u32> =
        desired.topics.iter().map(|(name, topic)| (name.as_str(), topic.replication_factor)).collect_map();
    let placement = cluster.placement(|name, partition| {
        wanted
            .get(name)
            .filter(|wanted| **wanted != DEFAULT_REPLICAS)
            .is_some_and(|wanted| partition.is_reassigning() || partition.replicas.len() != *wanted as usize)
    });
    let mut topics = std::mem::take(&mut observed.topics);
    let (described, groups, others, claims, placement) = tokio::join!(
        cluster.describe(&present, &mut topics),
        cluster.groups_of(&desired.readers, &names),
        order::observe_declared(cluster, desired, &mut observed),
        claims,
        placement
    );
    described?;
    observed.topics = topics;
    observed.groups = groups;
    observed.placement = placement;
    observed.placement.throttled = cluster.throttled_topics(&observed).await;
    others?;
    for (new, old) in &desired.renamed {
        if observed.topics.contains_key(old.as_str()) {
            observed.renames.insert(new.to_string(), cluster.rename(old.as_str(), new.as_str()).await?);
        }
    }
    let (mut claims, access) = claims?;
    if let Some((access, authorizer)) = access {
        observed.access = Some(access);
        observed.authorizer = authorizer;
    }
    observed.recorded = stored;
    observe_hidden_topics(cluster, desired, &mut observed, &claims).await?;
    observe_removed(cluster, desired, &mut observed, &mut claims).await?;
    Ok((observed, claims))
}

/// Reads the topics with partitions that are being reassigned or are not led by their preferred leader.
///
/// # Errors
///
/// If the cluster cannot be reached.
pub async fn replicas(connection: &Connection) -> Result<Observed, Error> {
    let cluster = Cluster::connect(connection).await?;
    let is_led_by_other = |partition: &PlacedPartition| partition.leader != partition.replicas.first().copied();
    let placement = cluster.placement(|_, partition| partition.is_reassigning() || is_led_by_other(partition)).await;
    Ok(Observed { placement, ..cluster.overview() })
}

/// Reads the replica assignment of these topics, or of all topics if `topics` is empty.
///
/// # Errors
///
/// If the cluster cannot be reached.
pub async fn placement(connection: &Connection, topics: &BTreeSet<String>) -> Result<Observed, Error> {
    let cluster = Cluster::connect(connection).await?;
    let placement = cluster.placement(|name, _| topics.is_empty() || topics.contains(name)).await;
    Ok(Observed { placement, ..cluster.overview() })
}

/// Reads the ACLs if the manifest declares or owns any.
async fn observe_access(
    cluster: &Cluster,
    desired: &Desired,
    claims: &Claims,
) -> Result<Option<(ObservedAccess, ObservedAuthorizer)>, Error> {
    let declared = desired.access.iter().flat_map(DesiredAccess::all);
    let mut principals: BTreeSet<String> = declared.map(|(acl, _)| acl.principal).collect();
    for (claimed, _) in claims.log.removed(desired) {
        if let Claimed::Right(acl) = claimed {
            principals.insert(acl.principal.clone());
        }
    }
    if desired.access.is_none() && principals.is_empty() {
        return Ok(None);
    }
    let access = cluster.access_naming(|principal| principals.contains(principal)).await?;
    let authorizer = cluster.authorizer(Some(&access)).await;
    Ok(Some((access, authorizer)))
}

/// Determines which missing topics are only hidden.
async fn observe_hidden_topics(
    cluster: &Cluster,
    desired: &Desired,
    observed: &mut Observed,
    claims: &Claims,
) -> Result<(), Error> {
    let mut topics: BTreeSet<&str> =
        desired.topics.keys().chain(desired.renamed.values()).map(TopicName::as_str).collect();
    for (claimed, _) in claims.log.removed(desired) {
        if let Claimed::Topic(name) = claimed {
            topics.insert(name);
        }
    }
    let missing: Vec<&str> = topics.into_iter().filter(|name| !observed.topics.contains_key(*name)).collect();
    observed.hidden_topics = cluster.hidden_topics(&missing).await?;
    let external = desired.external.topics.keys().map(TopicName::as_str);
    let missing: Vec<&str> = external.filter(|name| !observed.topics.contains_key(*name)).collect();
    observed.hidden_external_topics = cluster.hidden_topics(&missing).await?;
    Ok(())
}

/// Reads the state of owned resources that were removed from the manifest. Sends no request if there are none.
async fn observe_removed(
    cluster: &Cluster,
    desired: &Desired,
    observed: &mut Observed,
    claims: &mut Claims,
) -> Result<(), Error> {
    let resources: Vec<&Claimed> = claims.log.removed(desired).map(|(claimed, _)| claimed).collect();
    if resources.is_empty() {
        return Ok(());
    }
    order::observe_kinds_of(cluster, &resources, observed).await?;
    let lacks_id = |(claimed, claim): (&Claimed, &Claim)| match claimed {
        Claimed::Topic(name) if claim.topic_id.is_none() && observed.topics.contains_key(name) => Some(name.clone()),
        _ => None,
    };
    // Without a recorded topic id, only the configs show whether these are still the owned topics.
    let without_id: Vec<String> = claims.log.removed(desired).filter_map(lacks_id).collect();
    if !without_id.is_empty() {
        cluster.describe(&without_id, &mut observed.topics).await?;
    }
    let deletes = desired.claimant.as_ref().is_some_and(|claimant| claimant.deletion.is_some());
    let removed = claims.removed_topics(desired, observed).map(|(name, _, topic)| (name.to_owned(), topic.partitions));
    let removed: BTreeMap<String, u32> = removed.collect_map();
    if deletes && !removed.is_empty() {
        claims.uses = cluster.topic_usage(&removed).await?;
    }
    Ok(())
}

async fn observe_removed_subjects(
    connection: &Connection,
    desired: &Desired,
    observed: &mut Observed,
    claims: &mut Claims,
) -> Result<(), Error> {
    let subject =
        |(claimed, _): (&Claimed, _)| if let Claimed::Subject(name) = claimed { Some(name.clone()) } else { None };
    let removed: Vec<String> = claims.log.removed(desired).filter_map(subject).collect();
    let purges = desired.purge.is_some();
    let Some(endpoint) = connection.registry.as_ref().filter(|_| purges || !removed.is_empty()) else {
        return Ok(());
    };
    let client = Client::of(endpoint, connection)?;
    match client.existing(removed.clone()).await {
        Ok(subjects) => (claims.subjects, claims.registry) = (subjects, Some(client.url().to_owned())),
        Err(Error::Registry { reason: Reason::Authorization(why), .. }) => claims.subjects_withheld = Some(why),
        Err(error) => return Err(error),
    }
    if claims.registry.is_some() && desired.claimant.as_ref().is_some_and(|claimant| claimant.deletion.is_some()) {
        let mut deletable = client.deletable(removed).await?;
        if purges {
            client.add_soft_deleted(&claims.subjects, &mut deletable).await?;
        }
        observed.deletable = deletable;
    }
    Ok(())
}

pub(crate) async fn observe_registry(
    connection: &Connection,
    desired: &Desired,
) -> Result<Option<ObservedRegistry>, Error> {
    let Some(endpoint) = &connection.registry else {
        return Ok(None);
    };
    // Without subjects of its own, a manifest needs the registry only to verify those of its external topics.
    let mut verified = desired.external.subjects.keys().chain(desired.external.primitive_subjects());
    let verifies = verified.next().is_some() && !desired.destroys();
    if desired.subjects.is_empty() && !verifies {
        return Ok(None);
    }
    let client = Client::of(endpoint, connection)?;
    let mut registry = observe_subjects(&client, desired).await?;
    // A pin matters only when the id that it pins is about to change.
    let gets_new_id = |subject| registry.subjects.get(subject).is_some_and(|seen| seen.outgoing().is_some());
    let pins = desired.partitioning.pins.iter().filter(|(_, subjects)| subjects.iter().any(gets_new_id));
    let pins: BTreeSet<_> = pins.map(|(pin, _)| pin.clone()).collect();
    if !pins.is_empty() {
        registry.subjects.extend(client.present(pins).await?.subjects);
    }
    Ok(Some(registry))
}
