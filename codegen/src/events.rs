//! Generates the events crate: the event types and their codecs.
//!
//! An Avro record becomes a struct with public fields, an enum becomes an enum, and a fixed becomes a newtype. A union
//! other than an optional value becomes an enum that is named after its field. Each type has an `encode` and a `decode`
//! that process its fields in schema order, without an intermediate value tree or Serde. The crate does not depend on
//! Kafka.
//!
//! In reading order:
//! * [`source`]: renders `lib.rs` and one file for each namespace.
//! * `record`, `symbols`, `fixed`, `union`: one kind of type each.
//! * `wrapper`: the conversions of a struct that stands for a root such as `"string"`.
//! * [`companions`]: the names of views and other companion types.
//! * `constructor`: the `new` of a record.
//! * `equality`: `Eq` and `Hash` for types that contain floating-point numbers.
//! * `attributes`: Serde attributes.
//! * `fields`: the decoding of a record's fields.
//! * `value`: the Rust type, encoding and decoding of a value.
//! * `view`: the counterparts of records and unions that borrow from the input.
//! * `default`: schema defaults as expressions.
//! * `doc`: schema documentation as doc comments.
//! * `contract`: the registered schemas as constants.
//! * `protobuf`, `json`: the types of the other formats, which `prost` and `serde` encode.
//! * `one_of`: enums for topics that have several schemas.
//! * `application`: aliases for the application's own types.
//! * `catalog`: the paths of the types of all formats.
//! * `root`: which of them the crate root re-exports.
//! * `runtime_version`: the check of the runtime's version.
//!
//! [`topology::internal::rust`] has already chosen the Rust names and types for Avro.

pub mod source;
mod record;
mod symbols;
mod fixed;
mod union;
mod wrapper;
pub mod companions;
pub(crate) mod constructor;
mod equality;
mod attributes;
mod fields;
pub(crate) mod value;
mod view;
mod default;
pub(crate) mod doc;
mod contract;
pub(crate) mod protobuf;
pub(crate) mod json;
pub(crate) mod one_of;
mod application;
pub(crate) mod catalog;
pub(crate) mod root;
mod runtime_version;

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;
use topology::internal::ir::Topology;

use crate::file::File;
use crate::internal::crates::events_package;
use crate::package::{Package, is_vendored};

use companions::Companions;
use source::Source;

/// The features of the events crate. Each enables the codec's feature of the same name.
const FEATURES: [(&str, &str); 4] = [
    ("chrono", "topology-codec/chrono"),
    ("rust_decimal", "topology-codec/rust_decimal"),
    ("serde", "topology-codec/serde"),
    ("uuid", "topology-codec/uuid"),
];

/// The files of the events crate, under `generated/events/`.
pub fn files(topology: &Topology) -> Vec<File> {
    let (types, catalog) = root::names(topology);
    let dependencies = catalog.dependencies(topology);
    let package = Package {
        name: events_package(topology),
        description: &format!("The event types of `{}` and their codecs.", topology.name.value),
        dependencies,
    };
    let roots: BTreeSet<_> = topology.schemas.iter().filter_map(topology::internal::ir::Schema::avro_root).collect();
    let contracts = topology.schemas().filter(|(id, _)| contract::has_references(topology, *id));
    let contracts: BTreeMap<_, _> =
        contracts.filter_map(|(id, schema)| Some((schema.avro_root()?, contract::of(topology, id)))).collect_map();
    let mut others = catalog.root(topology);
    others.extend((!is_vendored(topology)).then(runtime_version::check));
    let source = Source {
        name: topology.name.value.as_str(),
        avro: &topology.avro,
        types: &types,
        companions: &Companions::new(&topology.avro, &types, &catalog.names_at_root()),
        roots: &roots,
        contracts: &contracts,
        others: &others,
    };
    let sources = source.files().into_iter().chain(catalog.files(topology));
    let sources = sources.map(|(path, text)| File::generated(format!("generated/events/{path}"), text));
    sources.chain([File::generated("generated/events/Cargo.toml", package.generated(topology, &FEATURES))]).collect()
}

#[cfg(test)]
mod tests;
