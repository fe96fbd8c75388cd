//! The released methods of shared types that take a released topology or state.

use std::collections::BTreeMap;
use std::path::Path;

use topology::Topology;
use topology::internal::bridge::{Node as _, model};
use topology::ir::Environment;

use super::state::{Desired, Observed};
use crate::client::connection::Connection;
use crate::client::registry::Client;
use crate::client::registry::wire::{Refusal, SchemaVersion};
use crate::model::error::Error;
use crate::monitor::lag::subscription::{Subscription, subscriptions};
use crate::monitor::poller::{ClusterPoller, poll_cluster};
use crate::resource::connector::client::ConnectClient;
use crate::resource::connector::observe::connector_statuses;
use crate::resource::connector::settings::with_connect;
use crate::resource::connector::status::ConnectorStatus;
use crate::resource::ownership::origin::{DesiredEnvironment, Origin, desired_environment, destroying};
use crate::resource::subject::model::ObservedRegistry;
use crate::resource::subject::observe::declared::declared_version;
use crate::resource::subject::observe::observe_subjects;

impl Connection {
    /// Adds the Connect cluster of an environment. `lookup` returns the values of environment variables.
    #[must_use]
    pub fn with_connect(
        self,
        (topology, environment): (&Topology, &Environment),
        (root, local_url): (&Path, Option<&str>),
        lookup: impl Fn(&str) -> Option<String> + Send + Sync + 'static,
    ) -> Self {
        let topology = model(topology);
        with_connect(self, (&topology, &environment.within(&topology)), (root, local_url), lookup)
    }
}

impl Client {
    /// Reads the declared subjects of the registry.
    pub async fn observe_declared(&self, desired: &Desired) -> Result<ObservedRegistry, Error> {
        Box::pin(observe_subjects(self, &desired.to_model())).await
    }

    /// The registered version of a subject that has the declared schema, if there is one.
    pub fn declared_in(&self, desired: &Desired, subject: &str) -> Result<Option<SchemaVersion>, Refusal> {
        declared_version(self, &desired.to_model(), subject)
    }
}

impl ConnectClient {
    /// The status of each declared connector; `None` for one that is not deployed.
    pub fn statuses_for(&self, topology: &Topology) -> Result<BTreeMap<String, Option<ConnectorStatus>>, Error> {
        connector_statuses(self, &model(topology))
    }
}

impl ClusterPoller {
    /// Observes the cluster. An error of the registry is returned beside the rest.
    pub async fn observe(&self, desired: &Desired) -> Result<(Observed, Option<Error>), Error> {
        let (observed, error) = Box::pin(poll_cluster(self, &desired.to_model())).await?;
        Ok((Observed::of_model(observed), error))
    }
}

impl Origin {
    /// Adds the declarations of the manifest, for a plan whose desired state omits them: `destroy` and `undo`.
    #[must_use]
    pub fn destroying(self, declared: Desired) -> Self {
        destroying(self, declared.into_model())
    }
}

impl DesiredEnvironment {
    /// Describes one of the environments of a topology.
    pub fn of(topology: &Topology, environment: &Environment) -> Self {
        let topology = model(topology);
        desired_environment(&topology, &environment.within(&topology))
    }
}

impl Subscription {
    /// The subscriptions of all consumer groups of a topology.
    pub fn all(topology: &Topology) -> Vec<Self> {
        subscriptions(&model(topology))
    }
}
