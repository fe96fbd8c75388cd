//! The released functions that reach a cluster.

use std::collections::BTreeSet;

use topology::name::TopicName;

use super::claims::Claims;
use super::state::{Desired, Observed};
use crate::client::connection::Connection;
use crate::engine::drift::Drift;
use crate::engine::drift::accept::Acceptance;
use crate::model::check::Check;
use crate::model::error::Error;
use crate::resource::run::Run;
use crate::{engine, monitor, resource};

/// Reads the current state of the declared resources, and the names of all other topics.
pub async fn observe(connection: &Connection, desired: &Desired) -> Result<Observed, Error> {
    Box::pin(engine::observe::observe(connection, &desired.to_model())).await.map(Observed::of_model)
}

/// Like `observe`, and also reads the ownership records if `desired` has a claimant.
pub async fn observe_with_claims(connection: &Connection, desired: &Desired) -> Result<(Observed, Claims), Error> {
    Box::pin(engine::observe::observe_with_claims(connection, &desired.to_model()))
        .await
        .map(|(observed, claims)| (Observed::of_model(observed), Claims::of_model(claims)))
}

/// Reads the current state of the resources that a run changed, and the records and consumers of the topics that it
/// created.
pub async fn observe_run(connection: &Connection, run: &Run) -> Result<(Observed, Claims), Error> {
    Box::pin(engine::observe::run::observe_run(connection, run))
        .await
        .map(|(observed, claims)| (Observed::of_model(observed), Claims::of_model(claims)))
}

/// Reads only the ownership records of a cluster.
pub async fn ownership_records(connection: &Connection) -> Result<Claims, Error> {
    Box::pin(engine::observe::ownership_records(connection)).await.map(Claims::of_model)
}

/// The manifest that owns a connector, according to the ownership records.
pub async fn owner(connection: &Connection, name: &str, claims: Claims) -> Result<Option<String>, Error> {
    Box::pin(resource::connector::observe::owner(connection, name, claims.to_model())).await
}

/// Reads every topic with its configs, and every other resource of the cluster, whether declared or not.
pub async fn everything(connection: &Connection) -> Result<Observed, Error> {
    Box::pin(engine::observe::everything(connection)).await.map(Observed::of_model)
}

/// Reads the topics with partitions that are being reassigned or are not led by their preferred leader.
pub async fn replicas(connection: &Connection) -> Result<Observed, Error> {
    Box::pin(engine::observe::replicas(connection)).await.map(Observed::of_model)
}

/// Reads the replica assignment of these topics, or of all topics if `topics` is empty.
pub async fn placement(connection: &Connection, topics: &BTreeSet<String>) -> Result<Observed, Error> {
    Box::pin(engine::observe::placement(connection, topics)).await.map(Observed::of_model)
}

/// Detects drift in the resources that the manifest of `desired` owns.
pub async fn drift(connection: &Connection, desired: &Desired) -> Result<Drift, Error> {
    Box::pin(engine::drift::drift(connection, &desired.to_model())).await
}

/// Accepts the current ACLs of the named topics, and the current versions and settings of the named subjects.
pub async fn accept(connection: &Connection, desired: &Desired, names: &BTreeSet<String>) -> Result<Acceptance, Error> {
    Box::pin(engine::drift::accept::accept(connection, &desired.to_model(), names)).await
}

/// Checks the credentials, the brokers, their version, the principal's ACLs, the registry and Kafka Connect.
pub async fn diagnose(connection: &Connection, desired: &Desired) -> Vec<Check> {
    Box::pin(monitor::doctor::diagnose(connection, &desired.to_model())).await
}

/// Deletes topics with all their records, and recreates them as `desired` declares.
pub async fn recreate_topics(connection: &Connection, desired: &Desired, topics: &[TopicName]) -> Result<(), Error> {
    Box::pin(resource::topic::recreate::recreate_topics(connection, &desired.to_model(), topics)).await
}
