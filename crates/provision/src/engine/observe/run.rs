//! Reads the current state of the resources that a run changed.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;

use crate::client::cluster::Cluster;
use crate::client::connection::Connection;
use crate::client::registry::Client;
use crate::engine::order;
use crate::model::error::Error;
use crate::resource::Claimed;
use crate::resource::change::Change;
use crate::resource::ownership::Claims;
use crate::resource::replica::model::ReplicaChange;
use crate::resource::run::Run;
use crate::resource::state::Observed;
use crate::resource::subject::model::Subject;

/// Reads the current state of the resources that a run changed, and the records and consumers of the topics that it
/// created.
///
/// # Errors
///
/// If the cluster or the registry cannot be reached, or the registry is not the one that the run changed.
pub async fn observe_run(connection: &Connection, run: &Run) -> Result<(Observed, Claims), Error> {
    let cluster = Cluster::connect(connection).await?;
    let mut observed = cluster.overview();
    let touched: BTreeSet<Claimed> = run.steps.iter().map(|step| step.change.resource()).collect();
    let topics = touched.iter().filter_map(|claimed| match claimed {
        Claimed::Topic(name) => Some(name.clone()),
        _ => None,
    });
    let (topics, missing): (Vec<String>, Vec<String>) = topics.partition(|name| observed.topics.contains_key(name));
    observed.hidden_topics = cluster.hidden_topics(&missing.iter().map(String::as_str).collect::<Vec<_>>()).await?;
    cluster.describe(&topics, &mut observed.topics).await?;
    let moved = run.steps.iter().filter_map(|step| match &step.change {
        Change::Replicas(ReplicaChange::Reassign(change)) => Some(change.topic.as_str()),
        _ => None,
    });
    let moved: BTreeSet<&str> = moved.collect();
    if !moved.is_empty() {
        observed.placement = cluster.placement(|name, _| moved.contains(name)).await;
    }
    if touched.iter().any(|claimed| matches!(claimed, Claimed::Right(_))) {
        let is_named = |principal: &str| {
            touched.iter().any(|claimed| matches!(claimed, Claimed::Right(acl) if acl.principal == principal))
        };
        observed.access = Some(cluster.access_naming(is_named).await?);
        let authorizer = cluster.authorizer(observed.access.as_ref()).await;
        observed.authorizer = authorizer;
    }
    order::observe_kinds_of(&cluster, &Vec::from_iter(&touched), &mut observed).await?;
    let mut claims = cluster.claims_and_records(&run.errand.manifest, &mut observed.recorded).await?;
    let created = run.steps.iter().filter_map(|step| match &step.change {
        Change::CreateTopic(change) => {
            let topic = observed.topics.get(change.topic.as_str())?;
            Some((change.topic.to_string(), topic.partitions))
        }
        _ => None,
    });
    let created: BTreeMap<String, u32> = created.collect_map();
    if !created.is_empty() {
        claims.uses = cluster.topic_usage(&created).await?;
    }
    let subjects = touched.into_iter().filter_map(|claimed| match claimed {
        Claimed::Subject(name) => Subject::try_from(name).ok(),
        _ => None,
    });
    let subjects: BTreeSet<Subject> = subjects.collect();
    if !subjects.is_empty() {
        let client = registry(connection, run)?;
        let names = subjects.iter().map(Subject::to_string).collect();
        let mut registry = client.present(subjects).await?;
        client.add_latest_references(&mut registry).await?;
        observed.registry = Some(registry);
        observed.deletable = client.deletable(names).await?;
    }
    order::observe_servers_of_run(connection, run, (&mut observed, &mut claims)).await?;
    Ok((observed, claims))
}

/// A client for the registry of the connection, which must be the registry of the run.
fn registry(connection: &Connection, run: &Run) -> Result<Client, Error> {
    match &connection.registry {
        Some(endpoint) if run.registry.as_ref().is_none_or(|url| *url == endpoint.url) => {
            Client::of(endpoint, connection)
        }
        other => Err(Error::OtherRegistry {
            planned: run.registry.clone().unwrap_or_default(),
            actual: other.as_ref().map_or("none", |endpoint| &endpoint.url).to_owned(),
        }),
    }
}
