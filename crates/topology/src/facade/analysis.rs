//! The released methods that take a topology, of types that are shared with the IR.

use super::environment::Environment;
use super::topology::Topology;
use super::view::Node as _;
use crate::cost::Load;
use crate::effective::{self, Effective, Resolved};
use crate::internal::compatibility::RowSchemas;
use crate::internal::graph;
use crate::internal::ir::{StoredRows, TopicId};
use crate::internal::rust::json::JsonTypes;
use crate::source::Sources;

impl Load {
    /// The load of a system.
    pub fn of(topology: &Topology) -> Self {
        topology.model().cost_load()
    }
}

impl Effective {
    /// The effective values of an environment.
    pub fn of(topology: &Topology, environment: &Environment, sources: &Sources) -> Self {
        let model = topology.model();
        Self::new(&model, &environment.within(&model), sources)
    }
}

impl Resolved {
    /// The effective values of an environment.
    pub fn of(topology: &Topology, environment: &Environment, sources: &Sources) -> Self {
        let model = topology.model();
        model.resolved(&environment.within(&model), sources)
    }
}

impl effective::Entry {
    /// The effective values of one topic in an environment.
    pub fn of_topic(topology: &Topology, id: TopicId, environment: &Environment, sources: &Sources) -> Self {
        let model = topology.model();
        Self::for_topic(&model, id, &environment.within(&model), sources)
    }
}

impl graph::Entry {
    /// All topics, schemas and services.
    pub fn all(topology: &Topology) -> impl Iterator<Item = Self> {
        graph::entries(topology.lasting_model())
    }

    /// Its name, which is unique only within its kind.
    pub fn name(self, topology: &Topology) -> &str {
        match self {
            Self::Topic(id) => topology[id].name.as_str(),
            Self::Schema(id) => topology[id].name.as_str(),
            Self::Service(id) => topology[id].name.as_str(),
        }
    }
}

impl RowSchemas {
    /// The schemas that the manifest declares for a stage.
    pub fn declared(topology: &Topology, stored: &StoredRows) -> Self {
        topology.model().row_schemas(stored)
    }
}

impl JsonTypes {
    /// Reads every schema.
    pub fn new(topology: &Topology) -> Self {
        topology.model().json_types()
    }
}
