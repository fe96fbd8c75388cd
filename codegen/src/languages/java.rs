//! Generates the Java library, and the stubs of its services.
//!
//! Avro and JSON Schema types are records of our own, because Avro's compiler has no tagged unions and no immutable
//! types. Protobuf classes come from protoc, which Maven runs.
//!
//! In reading order:
//! * `names`: identifiers.
//! * `packages`: the names of the classes in each package.
//! * `syntax`: lists, blocks, literals and Javadoc.
//! * `source`: one source file with its imports; `wrapping` breaks its long lines.
//! * `model`: the classes for the description's types.
//! * `classes`, `records`: their declarations; `avro`, `defaults` and `json` add their codecs.
//! * `protobuf`: the files for protoc.
//! * `schemas`, `topics`: the classes `Schemas` and `Topics`.
//! * `services`: the class and the stub of each service.
//! * `spring`: the optional integration with Spring Boot.
//! * `maven`: the POMs.
//! * `runtime`: the run-time library.

/// The content of a file in `languages/java/templates`.
macro_rules! template {
    ($name:literal) => {
        include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/../languages/java/templates/", $name))
    };
}

/// `fill!` for Java code. The library classes that the template mentions are imported.
macro_rules! code {
    ($template:expr $(, $($values:tt)*)?) => {
        $crate::internal::languages::template::fill!(
            &$crate::internal::languages::java::source::with_references($template) $(, $($values)*)?
        )
    };
}

mod names;
mod packages;
mod syntax;
mod source;
mod wrapping;
mod model;
mod classes;
mod records;
mod avro;
mod defaults;
mod json;
mod protobuf;
mod schemas;
mod topics;
mod services;
mod spring;
mod maven;
mod runtime;

use topology::internal::ir::Topology;
use topology::internal::rust::definition_keys;

pub(crate) use maven::service_pom;
pub(crate) use names::default_packages;
pub use runtime::project as runtime_project;

use super::description::{Description, json_notations, proto_paths};
use crate::file::File;
use packages::Packages;

/// The directory of the library's Java sources.
const SOURCES: &str = "generated/java/src/main/java";

/// The files of `generated/java`, and the scaffolds in `services/`.
pub(super) fn files(topology: &Topology, description: &Description<'_>, type_names: &[&str]) -> Vec<File> {
    let keys = definition_keys(topology);
    let paths = proto_paths(topology);
    let declare = |packages: Packages| {
        let mut model = model::Model::new(description, type_names, keys.clone(), packages);
        model.set_json_notations(&json_notations(topology));
        let protobuf = protobuf::Protobuf::new(&description.proto_files, &paths, &mut model.packages);
        let types = schemas::SchemaType::all(topology, description, &model, &protobuf);
        let topics = topics::Topics::new(description, &mut model, types);
        let services = services::Services::claim(description, &mut model.packages);
        (model, protobuf, topics, services)
    };
    let (draft, ..) = declare(Packages::new(topology));
    let (model, protobuf, topics, services) = declare(draft.packages.locked(topology));
    model.packages.record(topology);
    let spring = spring::is_enabled(topology).then(|| spring::files(description, &model.packages.root, &services));
    let services = services::Services::new(description, services, &topics);
    let proto_files = protobuf.files();
    let stubs = description.stubs(topology);
    let mut files = maven::files(topology, &stubs, &proto_files);
    if runtime::required_version(topology).is_none() {
        files.extend(runtime::files(description));
    }
    files.extend(proto_files);
    files.extend(classes::files(topology, &model));
    files.extend(topics.files(&model));
    files.extend(services.files(&model.packages, &stubs));
    files.extend(spring.unwrap_or_default());
    files.extend(model.packages.infos());
    files
}
