//! Generates the Python package, and the stubs of its services.
//!
//! In reading order:
//! * `source`: literals, docstrings, and modules with their imports.
//! * `names`: the identifiers of the package and of everything in it.
//! * `annotation`, `default`: the Python type and the default of a field.
//! * `events`: the classes of Avro and JSON Schema.
//! * `protobuf`: the descriptors of Protobuf, and the stubs of the classes that its library creates from them.
//! * `namespaces`: a module for each namespace, with the names that depend on no other schema.
//! * `topics`: the registered schemas, and the binding of each topic.
//! * `service`, `settings`, `stub`: the module of a service, and its scaffold.
//! * `runtime`, `metadata`: the subpackage `runtime`, and the files for pip.
//! * `workspace`: the project's `pyproject.toml`, and the scripts of the build.

mod source;
mod names;
mod annotation;
mod default;
mod events;
mod protobuf;
mod namespaces;
mod topics;
mod service;
mod settings;
mod stub;
mod runtime;
mod metadata;
pub(crate) mod workspace;

use topology::internal::ir::Topology;

use super::description::Description;
use super::layout::PYTHON_SOURCES;
use crate::file::File;
use crate::render::HEADER;
use names::Names;

pub(super) use metadata::distribution;
pub(super) use names::package;
pub use runtime::project as runtime_project;

/// The files of `generated/python`, and the scaffolds in `services/`.
pub(super) fn files(topology: &Topology, description: &Description<'_>, type_names: &[&str]) -> Vec<File> {
    let types = namespaces::types(topology, description, type_names);
    let names = &Names::new(topology, description, &types);
    let has_protobuf = !description.proto_files.is_empty();
    let doc = format!("The types, topics and services of `{}`.", description.name);
    let mut modules = vec![
        ("__init__.py".to_owned(), source::module(&doc, &[], "")),
        ("py.typed".to_owned(), format!("# {HEADER}\n")),
        ("events/__init__.py".to_owned(), events::module(names)),
        ("_schemas.py".to_owned(), topics::schemas(names)),
        ("topics.py".to_owned(), topics::module(names)),
        ("services/__init__.py".to_owned(), source::module("One module for each service in Python.", &[], "")),
    ];
    if has_protobuf {
        modules.push(("_protobuf.py".to_owned(), protobuf::module(names)));
        modules.push(("_protobuf.pyi".to_owned(), protobuf::stubs(names)));
    }
    modules.extend(namespaces::modules(topology, names, &types));
    modules.extend(runtime::modules(topology, names));
    let mut files = metadata::files(topology, names, &doc);
    files.extend(workspace::files(topology));
    let stubs = description.stubs(topology);
    for (service, module) in description.services.iter().zip(&names.services) {
        modules.push((format!("services/{module}.py"), service::module(topology, names, service)));
        if stubs.iter().any(|stub| stub.name == service.name) {
            files.extend(stub::files(names, service, module));
        }
    }
    let package = format!("{PYTHON_SOURCES}/{}", names.package);
    files.extend(modules.into_iter().map(|(path, text)| File::generated(format!("{package}/{path}"), text)));
    files
}
