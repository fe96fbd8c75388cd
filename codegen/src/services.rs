//! Generates one library crate for each service: typed producers, the trait of its handlers, its flow, and `run`.
//!
//! The crates are thin. They only express the topology as types, and `topology-runtime` implements the behaviour.
//!
//! In reading order:
//! * `names`: Rust identifiers.
//! * `types`: the Rust types of payloads and fields.
//! * `fields`: the fields of records of every format.
//! * `constructor`: record construction from a subset of fields.
//! * `preamble`: the code that all libraries share.
//! * `topics`: the module of topic constants that every service has.
//! * `settings`: settings from environment variables.
//! * `parameter`: keys and values as parameters.
//! * `example`: the example on the front page of a crate.
//! * `producer`, `consumer` with its `routes`, `processor`: one kind of service each.
//! * `decider`: the trait that the user implements for an event-sourced aggregate.
//! * `outbox`: a producer that inserts into a database.
//! * `flow`: a processor's stage functions and state stores.
//! * `aggregate`: the accumulators and results of aggregations.
//! * `expressions`: the expressions of the manifest as functions.
//! * `context`: the event time and the window as arguments of expressions.
//! * `syntax`: how an expression is adapted to its function.

pub(crate) mod names;
pub(crate) mod types;
pub(crate) mod fields;
pub(crate) mod constructor;
pub(crate) mod preamble;
mod topics;
pub(crate) mod settings;
mod parameter;
mod example;
mod producer;
mod outbox;
mod consumer;
mod context;
mod routes;
mod processor;
mod decider;
pub(crate) mod flow;
pub(crate) mod aggregate;
pub(crate) mod expressions;
mod syntax;

use codec::state_schema::{RETRACTING, are_equivalent};
use quote::ToTokens as _;
use topology::internal::ir::{
    Cluster, Compression, Environment, FlowRole, Registry, Security, SecurityProtocol, Service, ServiceKind, Stage,
    StoredRows, Topology,
};
use topology::internal::typing::Types;
use topology::name::TopicName;

use crate::file::File;
use crate::internal::crates::{ServiceCrates, library_crates, rust_name};
use crate::package::{Dependency, Package};
use crate::render;

use names::{Names, StageNames, ident};

/// The features of every library. Each enables the runtime's feature of the same name.
const FEATURES: [(&str, &str); 3] = [
    ("opentelemetry", "topology-runtime/opentelemetry"),
    ("tls", "topology-runtime/tls"),
    ("zstd", "topology-runtime/zstd"),
];

/// The crates with whose types the logical types convert, behind the events crate's feature of the same name.
const CONVERSIONS: [&str; 3] = ["chrono", "rust_decimal", "uuid"];

/// A module of a service: its path in the crate, and its content.
type Module = (&'static str, syn::File);

/// The files of every service, under `generated/`.
pub fn files(topology: &Topology) -> Vec<File> {
    let names = Names::new(topology);
    let (crates, types) = (library_crates(topology), Types::of(topology, &names.types));
    let libraries = topology.rust_libraries().zip(&crates);
    libraries.flat_map(|(service, crates)| library((&names, &types), service, crates)).collect()
}

fn library((names, types): (&Names<'_>, &Types<'_>), service: &Service, crates: &ServiceCrates) -> Vec<File> {
    let example = example::of(names, service, &ident(&rust_name(&crates.library)));
    let mut modules = match &service.kind {
        ServiceKind::Producer(producer) => producer::modules(names, service, producer, &example),
        ServiceKind::Processor(processor) => processor::modules((names, types), service, processor, &example),
        ServiceKind::Consumer(consumer) => consumer::modules(names, service, consumer, &example),
    };
    let declared = service.processor().map_or(&[][..], |processor| processor.dependencies.crates());
    let features = CONVERSIONS.into_iter().filter(|name| declared.iter().any(|it| it.package() == *name)).collect();
    let mut dependencies = vec![Dependency { features, ..Dependency::events(names.topology) }, runtime(names, service)];
    dependencies.extend(logs(service, &modules).then(|| Dependency::version("tracing", "0.1", &[])));
    dependencies.extend(declared.iter().map(Dependency::declared));
    modules.push(("src/topics.rs", topics::module(names, service)));
    let folder = &crates.library_folder;
    let sources = modules.into_iter().map(|(path, file)| {
        let text = render::generated(file);
        File::generated(format!("{folder}/{path}"), text)
    });
    let package = Package {
        name: crates.library.clone(),
        description: service.doc.as_deref().unwrap_or("A service of the topology."),
        dependencies,
    };
    let manifest = package.generated(names.topology, &FEATURES);
    sources.chain([File::generated(format!("{folder}/Cargo.toml"), manifest)]).collect()
}

/// Whether a processor's user functions or expressions log.
fn logs(service: &Service, modules: &[Module]) -> bool {
    let functions = service.processor().and_then(|processor| processor.functions.as_ref());
    let mut expressions = modules.iter().filter(|(path, _)| *path == expressions::PATH);
    functions.is_some_and(|functions| functions.logs)
        || expressions.any(|(_, file)| flow::mentions(&file.to_token_stream(), "tracing"))
}

/// The features of the runtime that the libraries enable.
pub(crate) fn runtime_features(topology: &Topology) -> Vec<&'static str> {
    let names = Names::new(topology);
    topology.rust_libraries().flat_map(|service| runtime(&names, service).features).collect()
}

/// The runtime dependency, with only the features that the topology needs, because each adds build time.
fn runtime(names: &Names<'_>, service: &Service) -> Dependency {
    let topology = names.topology;
    let mut features = Vec::new();
    if matches!(&service.kind, ServiceKind::Processor(processor) if processor.has_state() || !processor.globals().is_empty())
    {
        features.push("streams");
    }
    if matches!(&service.kind, ServiceKind::Producer(producer) if !producer::command_topics(names, producer).is_empty())
    {
        features.push("streams");
    }
    if matches!(&service.kind, ServiceKind::Processor(processor) if flow::state::uses_protobuf(topology, processor)) {
        features.push("protobuf");
    }
    if service.processor().is_some_and(expressions::uses_sql) {
        features.push("sql");
    }
    if topology.environments.iter().any(needs_tls) {
        features.push("tls");
    }
    let is_external = topology.environments.iter().any(|node| matches!(node.cluster, Cluster::External(_)));
    // Other producers on an external cluster may use any compression codec.
    if is_external || uses_zstd(topology) {
        features.push("zstd");
    }
    if let ServiceKind::Producer(producer) = &service.kind {
        features.extend(producer.outbox.map(outbox::feature));
    }
    Dependency { features, ..Dependency::runtime(topology, "runtime") }
}

/// The state store of a processor stage.
#[derive(Clone, Debug)]
pub struct Store<'t> {
    /// The processor.
    pub service: &'t Service,
    /// The stage.
    pub stage: &'t Stage,
    /// The changelog topic that backs the store.
    pub changelog: TopicName,
    /// The fingerprint that prefixes each changelog value. A processor does not start with values that it [cannot
    /// read](Self::can_read).
    pub form: u32,
    /// The stored rows, if they depend on a schema, and the id under which the changelog records their schemas.
    pub rows: Option<(StoredRows, u64)>,
    /// Whether the stage is an aggregate that retracts the results of another stage.
    retracts_results: bool,
    /// The fingerprint in release 0.1.0, if it differs because it did not cover the schema of the values.
    unversioned: Option<u32>,
}

impl Store<'_> {
    /// Whether the stage can read a value of its changelog.
    pub fn can_read(&self, value: &[u8]) -> bool {
        value.first_chunk().is_some_and(|fingerprint| are_equivalent(u32::from_be_bytes(*fingerprint), self.form))
    }

    /// Whether values with this fingerprint are unversioned. They are read with the initial schemas of the changelog,
    /// or with the current schemas if it records none.
    pub fn is_unversioned(&self, fingerprint: u32) -> bool {
        self.unversioned.is_some_and(|unversioned| are_equivalent(fingerprint, unversioned))
    }

    /// Whether a value of its changelog was accumulated without the retractions that the stage applies now.
    pub fn lacks_retractions(&self, value: &[u8]) -> bool {
        let mut earlier = self.unversioned.into_iter().chain([self.form ^ RETRACTING]);
        self.retracts_results && earlier.any(|fingerprint| value.starts_with(&fingerprint.to_be_bytes()))
    }
}

/// The state stores of all processors.
pub fn stores(topology: &Topology) -> Vec<Store<'_>> {
    let stateful: Vec<_> = topology.processors().filter(|(_, processor)| processor.has_state()).collect();
    if stateful.is_empty() {
        return Vec::new();
    }
    // The fingerprints must be those of the generated code. Flows are the same in all environments.
    let topology = &*topology.with_environment(None);
    let names = Names::new(topology);
    let mut stores = Vec::new();
    for (service, processor) in stateful {
        let stages = StageNames::new(processor);
        let flow = flow::Flow::new(&names, service, processor, &stages);
        stores.extend(topology.flow_topics(service).into_iter().filter_map(|topic| {
            let FlowRole::Changelog(id) = topic.role else { return None };
            let (form, retracts_results) = (flow.fingerprint(id)?, flow.retracts_results(id));
            let rows = topology.stored_rows(processor, id).zip(flow.schema_id(id));
            let (stage, unversioned) = (processor.stage(id), flow.unversioned_fingerprint(id));
            Some(Store { service, stage, changelog: topic.name, form, rows, retracts_results, unversioned })
        }));
    }
    stores
}

/// Whether a topic is compressed with zstd in any environment.
fn uses_zstd(topology: &Topology) -> bool {
    let overrides = topology.environments.iter().flat_map(|environment| {
        let overrides = &environment.overrides;
        overrides.topics.values().map(|topic| &topic.value.config).chain([&overrides.defaults.config])
    });
    let mut configs = topology.topics.iter().map(|topic| &topic.config).chain(overrides);
    configs.any(|config| config.get("compression.type").is_some_and(|codec| codec.value == "zstd"))
        || topology.topics.iter().any(|topic| topology.compression(topic) == Compression::Zstd)
}

/// Whether services need the runtime's feature `tls`, and so OpenSSL, to run in an environment.
pub fn needs_tls(environment: &Environment) -> bool {
    let (cluster, registry) = (&environment.cluster, &environment.registry);
    // A URL that starts with a variable may turn out to be HTTPS.
    let may_be_https = matches!(registry, Registry::External { url, .. } if !url.value.starts_with("http:"));
    may_be_https
        || environment.authentication.registry.token.is_some()
        || matches!(cluster, Cluster::External(external) if is_encrypted(&external.security))
}

/// Whether librdkafka needs OpenSSL: for TLS, and also for SASL, which uses its SCRAM hashes.
fn is_encrypted(security: &Security) -> bool {
    match security.protocol {
        SecurityProtocol::Plaintext => false,
        SecurityProtocol::Ssl | SecurityProtocol::SaslPlaintext | SecurityProtocol::SaslSsl => true,
    }
}

#[cfg(test)]
mod tests;
