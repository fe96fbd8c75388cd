//! The released API, which takes the released types of the crates `topology` and `provision`, and converts them.
//!
//! `ClusterContext` is shared, because most operations take it. Its field has a `SharedTopology`.

pub mod aggregates;
pub mod plan;
pub mod processor;
pub mod program;
pub mod rebuild;
pub mod testing;

/// Connects to a cluster, and combines the cluster's metadata with what the manifest declares.
pub mod context {
    use topology::Topology;
    use topology::internal::bridge::model;
    use topology::ir::Topic;

    use crate::failure::Failure;
    use crate::operations::context;
    pub use crate::operations::context::{
        ClusterContext, Decoded, Encoders, Group, Owner, RegistrySchemas, VALUE_TYPE, cluster, properties,
    };

    impl ClusterContext {
        /// Borrows the manifest, if there is one.
        pub fn topology(&self) -> Option<&Topology> {
            self.topology.as_deref()
        }

        /// The declaration of a topic in the manifest.
        pub fn declared(&self, topic: &str) -> Option<&Topic> {
            self.topology()?.topics.iter().find(|declared| declared.name.as_str() == topic)
        }
    }

    /// Fails if the manifest declares a service of this name, but not in the selected environment.
    pub fn require_in_environment(topology: &Topology, name: &str) -> Result<(), Failure> {
        context::require_in_environment(&model(topology), name)
    }
}

/// Reads and controls the processes of `topology up`.
pub mod local {
    use std::collections::BTreeMap;

    use topology::Topology;
    use topology::internal::bridge::{View as _, model};
    use topology::ir::{Environment, Service};

    use crate::operations::processes;
    pub use crate::operations::processes::{addresses, control, failed, last_state, number_of, state};

    /// The variables of a service's settings whose values are known in an environment.
    pub fn known_settings<'e>(
        environment: &'e Environment,
        service: &'e Service,
    ) -> impl Iterator<Item = (String, String)> + 'e {
        let (environment, service) = (environment.to_model(None), service.to_model(None));
        processes::known_settings(&environment, &service).collect::<Vec<_>>().into_iter()
    }

    /// The variables from which a service derives its names on the cluster.
    pub fn prefix_variables(topology: &Topology) -> BTreeMap<String, String> {
        processes::prefix_variables(&model(topology))
    }
}

/// Checks that the settings of services have values.
pub mod settings {
    use topology::internal::bridge::View as _;
    use topology::ir::{Environment, Service};

    use crate::failure::Failure;
    use crate::operations::settings;

    /// Fails if a setting of these services has no value. `inherited` returns the variables of this process.
    pub fn require_values<'t>(
        services: impl IntoIterator<Item = &'t Service>,
        environment: &Environment,
        inherited: &dyn Fn(&str) -> Option<String>,
    ) -> Result<(), Failure> {
        let services: Vec<_> = services.into_iter().map(|service| service.to_model(None)).collect();
        settings::require_values(&services, &environment.to_model(None), inherited)
    }

    /// Fails if a setting that the flow of a processor reads has no value.
    pub fn require_flow_settings(service: &Service, environment: &Environment) -> Result<(), Failure> {
        settings::require_flow_settings(&service.to_model(None), &environment.to_model(None))
    }
}

/// Inspects and changes the connectors of a Kafka Connect cluster.
pub mod connectors {
    use provision::Connection;
    use provision::connect::ConnectClient;
    use topology::Topology;
    use topology::internal::bridge::model;

    use crate::failure::Failure;
    use crate::operations::connectors;
    pub use crate::operations::connectors::{
        ConnectorChange, ConnectorChangeReport, ConnectorHealth, ConnectorListing, ConnectorOffset, ConnectorOffsets,
        ConnectorOperation, ConnectorState, ConnectorSummary, OperationVariant, client, list, offsets,
    };

    /// The status of every declared connector.
    pub fn summaries(client: &ConnectClient, topology: &Topology) -> Result<Vec<ConnectorSummary>, Failure> {
        connectors::summaries(client, &model(topology))
    }

    /// Adds the progress of each source to its summary.
    pub fn add_progress(
        connection: &Connection,
        topology: &Topology,
        summaries: &mut [ConnectorSummary],
    ) -> Result<(), Failure> {
        connectors::add_progress(connection, &model(topology), summaries)
    }
}

/// Elects leaders and reassigns partitions.
pub mod replicas {
    use std::collections::BTreeSet;

    use provision::{Connection, Plan};
    use topology::Topology;
    use topology::internal::bridge::model;

    use crate::failure::Failure;
    use crate::operations::replicas::plan_for;
    pub use crate::operations::replicas::{Reassignment, ReassignmentListing, ReplicaOperation, apply, reassignments};

    impl ReplicaOperation {
        /// Like [`ReplicaOperation::plan`], but skips the manifest's external topics unless `topics` names them.
        pub fn plan_for(
            &self,
            topology: Option<&Topology>,
            connection: &Connection,
            topics: &BTreeSet<String>,
        ) -> Result<Plan, Failure> {
            plan_for(self, topology.map(model).as_deref(), connection, topics)
        }
    }
}

/// Reads what the console shows about a running system.
pub mod monitor {
    use launch::state::State;
    use monitoring::{InstanceScrape, Sample, StateRequest};
    use provision::ClusterPoller;
    use serde_json::Value;
    use topology::Topology;
    use topology::internal::bridge::model;

    use crate::operations::monitor;
    pub use crate::operations::monitor::{
        Isolation, LagHistory, Omission, OmissionReason, ServiceAddress, dead_letters, dead_letters_by_error,
        entity_history, preview_record, process_details, process_log, produce_record, sample_record, scan,
        schema_fields, search, search_topics, subject_names, subjects, tail, tail_topic, unreadable_dead_letters,
        versions,
    };

    /// Reads the lag of all consumer groups.
    pub async fn observe_lag(poller: &ClusterPoller, topology: Option<&Topology>) -> Sample {
        Box::pin(monitor::observe_lag(poller, topology.map(model).as_deref())).await
    }

    /// Finds the instances of services.
    #[derive(Clone, Copy, Debug)]
    pub struct Directory<'a> {
        /// The manifest.
        pub topology: &'a Topology,
        /// The state of `topology up`, if it runs the environment.
        pub state: Option<&'a State>,
        /// The configured addresses. For the services that they name, the processes of `topology up` are ignored.
        pub addresses: &'a [ServiceAddress],
    }

    impl Directory<'_> {
        /// Reads the metrics of every instance.
        pub fn scrape(&self) -> Vec<InstanceScrape> {
            self.with_model(|directory| directory.scrape())
        }

        /// Runs an interactive query on a processor.
        pub fn query(&self, service: &str, request: &StateRequest) -> Result<Value, String> {
            self.with_model(|directory| directory.query(service, request))
        }

        fn with_model<T>(&self, read: impl FnOnce(monitor::Directory<'_>) -> T) -> T {
            read(monitor::Directory { topology: &model(self.topology), state: self.state, addresses: self.addresses })
        }
    }
}
