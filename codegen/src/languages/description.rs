//! Describes the types, topics and services of a topology in terms that no language owns.
//!
//! Names are those of the schemas and the manifest. They may be keywords, and may repeat, so a language derives its
//! identifiers with [`topology::internal::rust::ident::allocate`]. Topic and group names have no environment prefix.
//!
//! * `types`: the types of Avro and JSON Schema.
//! * `protobuf`: the Protobuf files, whose types the language's Protobuf library defines.
//! * `contract`: a schema in the form in which it is registered.
//! * `topics`: the bindings of topics.
//! * `plain_json`: the types of topics with `framing: none`.
//! * `services`: producers and consumers.

mod types;
mod protobuf;
mod contract;
mod topics;
pub(crate) mod plain_json;
mod services;

use std::collections::BTreeMap;

use schema::json::Json;
use topology::internal::ir::{Language, Topology};
use topology::internal::rust::Tag;

pub use contract::{Contract, Reference};
pub use protobuf::ProtoFile;
pub use services::{Consuming, Service};
pub use topics::{Alternative, Binding, Codec, Root, Schema};
pub use types::{Definition, DefinitionId, Field, Kind, Type};
pub(crate) use types::{JsonNotations, json_notations};

/// The input of a language's generator.
#[derive(Debug)]
pub struct Description<'t> {
    /// The name of the topology.
    pub name: &'t str,
    /// The named types of all Avro schemas, and then those of all JSON Schemas.
    pub definitions: Vec<Definition<'t>>,
    /// All Protobuf files, each once, and after the files that it imports.
    pub proto_files: Vec<ProtoFile>,
    /// The schemas of the manifest, in its order.
    pub schemas: Vec<Schema<'t>>,
    /// All topics of the manifest, in its order.
    pub topics: Vec<Binding<'t>>,
    /// The services in this language, including those without a stub.
    pub services: Vec<Service<'t>>,
    /// The defaults of JSON properties, by their definition and index.
    json_defaults: BTreeMap<(DefinitionId, usize), Json>,
    /// The tags of JSON unions.
    pub(crate) tags: BTreeMap<DefinitionId, Tag>,
}

impl<'t> Description<'t> {
    /// Describes a topology that has no environment selected.
    pub fn new(topology: &'t Topology, language: Language) -> Self {
        let types = types::Types::new(topology);
        let protobuf = protobuf::Files::new(topology);
        let schemas = topics::schemas(topology, &types, &protobuf);
        Self {
            name: topology.name.value.as_str(),
            definitions: types.definitions,
            json_defaults: types.json_defaults,
            tags: types.tags,
            proto_files: protobuf.all,
            topics: topology.topics.iter().map(|topic| Binding::new(topology, topic, &schemas)).collect(),
            schemas,
            services: topology.package_services(language).map(|service| Service::new(topology, service)).collect(),
        }
    }

    /// The default of a record's field in either format.
    pub(crate) fn default(&self, id: DefinitionId, index: usize) -> Option<&Json> {
        let Kind::Record { fields, .. } = &self.definitions[id].kind else { return None };
        fields[index].default.or_else(|| self.json_defaults.get(&(id, index)))
    }

    /// The services that get a stub: those without `command` and `external`.
    pub(crate) fn stubs(&self, topology: &Topology) -> Vec<&Service<'t>> {
        let has_stub = |name: &str| topology.services.iter().any(|it| it.is_generated() && it.name.as_str() == name);
        self.services.iter().filter(|service| has_stub(service.name)).collect()
    }

    /// The name from which a language derives the identifier of each definition. That of a pinned type has its version.
    pub(super) fn type_names<'a>(&'a self, topology: &'a Topology) -> Vec<&'a str> {
        let mut names: Vec<&str> = topology.avro.iter().map(|(id, _)| topology.avro.generated_name(id)).collect();
        let others = &self.definitions[names.len()..];
        names.extend(others.iter().map(|definition| definition.name.as_str()));
        names
    }
}

/// The path in the project of each [`ProtoFile`], by its name.
pub(super) fn proto_paths(topology: &Topology) -> BTreeMap<String, String> {
    protobuf::Files::new(topology).paths
}
