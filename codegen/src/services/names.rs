//! The Rust identifiers of topics and stages.
//!
//! Their names can contain dots, dashes and capitals, start with a digit, or be keywords. Each becomes the closest
//! valid identifier, and a number resolves collisions ([`rust_ident::allocate`]). Topic names are assigned once for the
//! whole topology, so that a topic has the same identifier in all services.
//!
//! Every identifier that derives from a stage starts with [`PREFIX`], and no other generated name does. A stage
//! therefore cannot collide with a current or future variable or function of generated code.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::slice;

use codec::flow_record::FlowRecord;
use proc_macro2::Ident;
use topology::internal::ir::{FlowRole, Payload, Processor, TopicId, Topology};
use topology::internal::rust::{RustTypes, ident as rust_ident};
use topology::name::ServiceName;

use crate::internal::events::catalog::Catalog;
use crate::internal::events::companions::Companions;
pub(crate) use crate::internal::events::source::ident;

/// The Rust identifiers of a topology.
pub(crate) struct Names<'a> {
    pub(crate) topology: &'a Topology,
    /// The names of the Avro types.
    pub(crate) types: RustTypes,
    /// The paths of the types of all schemas.
    pub(crate) catalog: Catalog,
    /// The views and constructor structs of the Avro types.
    pub(super) companions: Companions,
    topics: Vec<String>,
    flow_records: OnceCell<BTreeMap<ServiceName, FlowRecord>>,
}

impl<'a> Names<'a> {
    pub(crate) fn new(topology: &'a Topology) -> Self {
        let names: Vec<&str> = topology.topics.iter().map(|topic| topic.name.as_str()).collect();
        let topics = rust_ident::allocate(&names, rust_ident::snake_case, &BTreeSet::new());
        let (types, catalog) = crate::internal::events::root::names(topology);
        let companions = Companions::new(&topology.avro, &types, &catalog.names_at_root());
        Self { topology, types, catalog, companions, topics, flow_records: OnceCell::new() }
    }

    /// The flow record of a processor. All are derived at once, because each depends on the whole manifest.
    pub(super) fn flow_record(&self, service: &ServiceName) -> Option<&FlowRecord> {
        self.flow_records.get_or_init(|| self.topology.flow_records()).get(service)
    }

    /// The names that a glob import of the events crate brings into scope.
    pub(crate) fn events_at_root(&self) -> BTreeSet<String> {
        let avro = self.topology.avro.iter().map(|(id, _)| self.types.path(id));
        let paths = avro.chain(self.types.unions().map(|(_, union)| &union.path));
        let mut names: BTreeSet<String> = paths.filter(|path| path.at_root).map(|path| path.ident.clone()).collect();
        names.extend(self.catalog.names_at_root());
        names
    }

    /// Whether keys or values of a topic have a type of the events crate.
    pub(crate) fn has_records(&self, topic: TopicId) -> bool {
        let topic = &self.topology[topic];
        let is_record = |payload| matches!(payload, Payload::Schema(_) | Payload::OneOf(_));
        is_record(topic.key.value) || is_record(topic.value.value)
    }

    /// The handler of a topic: `order_events`.
    pub(crate) fn handler(&self, topic: TopicId) -> Ident {
        ident(&self.topics[topic.index()])
    }

    /// The constant of a topic: `ORDER_EVENTS`.
    pub(crate) fn constant(&self, topic: TopicId) -> Ident {
        ident(&unraw(&self.topics[topic.index()]).to_uppercase())
    }

    /// A method for a topic: `send_order_events`.
    pub(crate) fn method(&self, verb: &str, topic: TopicId) -> Ident {
        ident(&format!("{verb}_{}", unraw(&self.topics[topic.index()]).trim_start_matches('_')))
    }
}

/// The functions of a processor's stages.
#[derive(Debug)]
pub(crate) struct StageNames {
    stages: Vec<String>,
    /// The name of each stage without the prefix.
    methods: Vec<String>,
    /// The derived names of each stage, by suffix in [`DERIVED`].
    derived: BTreeMap<&'static str, Vec<String>>,
    /// For each stage, the functions of its fields.
    fields: Vec<Vec<String>>,
    /// For each `cogroup` stage, the functions that receive the records of each input.
    members: Vec<Vec<String>>,
    /// The functions for named arguments: by suffix in [`ARGUMENT_SUFFIXES`], then by stage, then by output value.
    argument_functions: BTreeMap<&'static str, Vec<Vec<String>>>,
}

/// The prefix of every function, state store and constant that is named after a stage.
const PREFIX: &str = "stage";

/// The stage names whose `enrich` method gets a numeric suffix. The methods are public, so this list must never change.
const NUMBERED_METHODS: [&str; 20] = [
    "answer",
    "change",
    "closed",
    "due",
    "event",
    "group",
    "kept",
    "key",
    "message",
    "other",
    "output",
    "pair",
    "passes",
    "question",
    "questions",
    "row",
    "state",
    "time",
    "window",
    "windows",
];

/// The suffixes of names derived from a stage's name.
const DERIVED: [&str; 13] = [
    "again",
    "other",
    "pair",
    "row",
    "on",
    "questions",
    "answers",
    "references",
    "call",
    "made",
    "subtotal",
    "tick",
    "partition",
];

/// The suffixes of the functions for the additional arguments of an aggregate function.
const ARGUMENT_SUFFIXES: [&str; 4] = ["merge", "remove", "filter", "rank"];

impl StageNames {
    pub(crate) fn new(processor: &Processor) -> Self {
        let names: Vec<&str> = processor.flow.iter().map(|stage| stage.name.as_str()).collect();
        let methods = rust_ident::allocate(&names, rust_ident::snake_case, &NUMBERED_METHODS.map(str::to_owned).into());
        let prefixed = |name: &str| rust_ident::snake_case(&format!("{PREFIX}_{name}"));
        let stages = rust_ident::allocate(&names, prefixed, &BTreeSet::new());
        let mut taken: BTreeSet<String> = stages.iter().cloned().collect();
        let mut allocate = |what: &'static str| {
            let wanted = |name: &str| format!("{}_{what}", prefixed(name));
            let allocated = rust_ident::allocate(&names, wanted, &taken);
            taken.extend(allocated.iter().cloned());
            (what, allocated)
        };
        let derived = DERIVED.map(&mut allocate).into();
        let mut fields = Vec::new();
        for (stage, name) in processor.flow.iter().zip(&stages) {
            let headers = || stage.headers.iter().map(|header| header.field.value.as_str()).collect();
            let computed = stage.operation.fields().map_or_else(headers, |(fields, _)| fields);
            let wanted: Vec<String> = computed.iter().map(|field| format!("{name}_{field}")).collect();
            fields.push(claim(&wanted, &mut taken));
        }
        let argument_functions = ARGUMENT_SUFFIXES.map(|what| {
            let names = stages.iter().zip(&fields).map(|(stage, fields)| {
                let functions = if fields.is_empty() { slice::from_ref(stage) } else { fields };
                let wanted: Vec<String> = functions.iter().map(|name| format!("{name}_{what}")).collect();
                claim(&wanted, &mut taken)
            });
            (what, names.collect())
        });
        let members = processor.flow.iter().zip(&stages).map(|(stage, name)| {
            let members = processor.inputs(stage).filter(|_| stage.is_cogroup());
            let wanted: Vec<String> = members.map(|member| format!("{name}_of_{}", member.name)).collect();
            claim(&wanted, &mut taken)
        });
        let members = members.collect();
        Self { stages, methods, derived, fields, members, argument_functions: argument_functions.into() }
    }

    /// The function of a stage, and of its expression.
    pub(crate) fn stage(&self, stage: usize) -> Ident {
        ident(&self.stages[stage])
    }

    /// The trait method of an `enrich` stage.
    pub(crate) fn method(&self, stage: usize) -> Ident {
        ident(&self.methods[stage])
    }

    /// The function that receives the input at `position`. A join and a cogroup have one function for each input.
    pub(crate) fn input(&self, stage: usize, position: usize) -> Ident {
        match self.members[stage].get(position) {
            Some(member) => ident(member),
            None if position == 0 => self.stage(stage),
            None => self.other(stage),
        }
    }

    /// The function for the right side of a join.
    pub(crate) fn other(&self, stage: usize) -> Ident {
        ident(&self.derived["other"][stage])
    }

    /// The function that selects the partition of a sink's record.
    pub(crate) fn partition(&self, stage: usize) -> Ident {
        ident(&self.derived["partition"][stage])
    }

    /// The value joiner of a join.
    pub(crate) fn pair(&self, stage: usize) -> Ident {
        ident(&self.derived["pair"][stage])
    }

    /// The function that reads a stage's records back from a topic.
    pub(crate) fn read_back(&self, stage: usize) -> Ident {
        ident(&self.derived["again"][stage])
    }

    /// The function that looks up a row.
    pub(crate) fn row(&self, stage: usize) -> Ident {
        ident(&self.derived["row"][stage])
    }

    /// The function that calls user code.
    pub(crate) fn call(&self, stage: usize) -> Ident {
        ident(&self.derived["call"][stage])
    }

    /// The function that runs when a stage's watermark advances.
    pub(crate) fn tick(&self, stage: usize) -> Ident {
        ident(&self.derived["tick"][stage])
    }

    /// The function that converts an accumulator to the output value.
    pub(crate) fn result(&self, stage: usize) -> Ident {
        ident(&self.derived["made"][stage])
    }

    /// The function that writes a stage's records as partial aggregates. A cogroup has one for each input.
    pub(crate) fn partial_aggregate(&self, stage: usize) -> Ident {
        ident(&self.derived["subtotal"][stage])
    }

    /// The foreign-key extractor.
    pub(crate) fn on(&self, stage: usize) -> Ident {
        ident(&self.derived["on"][stage])
    }

    /// The subscription store of a foreign-key join.
    pub(crate) fn references(&self, stage: usize) -> Ident {
        ident(&self.derived["references"][stage])
    }

    /// The function that consumes an internal topic.
    pub(crate) fn reader(&self, role: FlowRole) -> Ident {
        let names = match role {
            FlowRole::Questions(_) => &self.derived["questions"],
            FlowRole::Answers(_) => &self.derived["answers"],
            _ => &self.derived["again"],
        };
        ident(&names[role.stage().0])
    }

    /// The constant of an internal topic.
    pub(crate) fn constant(&self, role: FlowRole) -> Ident {
        let names = match role {
            FlowRole::Questions(_) => &self.derived["questions"],
            FlowRole::Answers(_) => &self.derived["answers"],
            _ => &self.stages,
        };
        ident(&names[role.stage().0].to_uppercase())
    }

    /// The function of a field of a map or an aggregate, or of a header of a sink.
    pub(crate) fn field(&self, stage: usize, field: usize) -> Ident {
        ident(&self.fields[stage][field])
    }

    /// The function for an additional argument, such as `merge`, of the aggregate function at position `field`.
    pub(crate) fn argument_function(&self, what: &str, stage: usize, field: usize) -> Ident {
        ident(&self.argument_functions[what][stage][field])
    }

    /// A type name for each stage: its name plus the suffix `what`, numbered if it is in `taken`.
    pub(crate) fn types(&self, what: &str, taken: &BTreeSet<String>) -> Vec<Ident> {
        let wanted = |name: &str| format!("{}{what}", rust_ident::upper_camel_case(name));
        let names: Vec<&str> = self.methods.iter().map(|name| unraw(name)).collect();
        rust_ident::allocate(&names, wanted, taken).iter().map(|name| ident(name)).collect()
    }
}

/// Allocates the `wanted` function names, numbering those that are taken.
fn claim(wanted: &[String], taken: &mut BTreeSet<String>) -> Vec<String> {
    let wanted: Vec<&str> = wanted.iter().map(String::as_str).collect();
    let allocated = rust_ident::allocate(&wanted, rust_ident::snake_case, taken);
    taken.extend(allocated.iter().cloned());
    allocated
}

fn unraw(name: &str) -> &str {
    name.strip_prefix("r#").unwrap_or(name)
}
