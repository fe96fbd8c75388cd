//! Generates the Python package, and the stubs of its services.
//!
//! In reading order:
//! * `source`: literals, docstrings, and modules with their imports.
//! * `names`: the identifiers of the package and of everything in it.
//! * `annotation`, `default`: the Python type and the default of a field.
//! * `events`: the classes of Avro and JSON Schema.
//! * `protobuf`: the descriptors of Protobuf, and the stubs of the classes that its library creates from them.
//! * `topics`: the registered schemas, and the binding of each topic.
//! * `service`, `settings`, `stub`: the module of a service, and its scaffold.
//!
//! The package includes `languages/python` of this repository as its subpackage `runtime`.

mod source;
mod names;
mod annotation;
mod default;
mod events;
mod protobuf;
mod topics;
mod service;
mod settings;
mod stub;

use super::description::Description;
use super::layout::{PYTHON_MAIN, PYTHON_REQUIREMENTS, PYTHON_SOURCES};
use crate::file::File;
use crate::render::HEADER;
use names::Names;

const KAFKA_DEPENDENCY: &str = "confluent-kafka==2.16.2";
const PROTOBUF_DEPENDENCY: &str = "protobuf==7.36.2";

const RUNTIME: [(&str, &str); 39] = runtime_sources!(
    "python/src/topology_runtime",
    [
        "__init__.py",
        "avro/__init__.py",
        "avro/binary.py",
        "avro/classes.py",
        "avro/logical.py",
        "avro/model.py",
        "avro/read.py",
        "avro/write.py",
        "cluster.py",
        "config.py",
        "consumer.py",
        "errors.py",
        "failure.py",
        "group.py",
        "http.py",
        "id_header.py",
        "json_schema.py",
        "key_version.py",
        "logs.py",
        "message.py",
        "metrics.py",
        "offsets.py",
        "output.py",
        "partition.py",
        "process.py",
        "processor.py",
        "producer.py",
        "progress.py",
        "registry.py",
        "schema.py",
        "sender.py",
        "service.py",
        "status.py",
        "testing.py",
        "tokens.py",
        "topic.py",
        "values.py",
        "variables.py",
        "workers.py",
    ]
);
const PROTOBUF_RUNTIME: [(&str, &str); 1] = runtime_sources!("python/src/topology_runtime", ["protobuf.py"]);

/// The files of `generated/python`, and the scaffolds in `services/`.
pub(super) fn files(description: &Description<'_>, type_names: &[&str], key_versions: &[Option<u32>]) -> Vec<File> {
    let names = &Names::new(description, type_names);
    let has_protobuf = !description.proto_files.is_empty();
    let doc = format!("The types, topics and services of `{}`.", description.name);
    let mut modules = vec![
        ("__init__.py".to_owned(), source::module(&doc, &[], "")),
        ("py.typed".to_owned(), format!("# {HEADER}\n")),
        ("events.py".to_owned(), events::module(names)),
        ("_schemas.py".to_owned(), topics::schemas(names)),
        ("topics.py".to_owned(), topics::module(names, key_versions)),
        ("services/__init__.py".to_owned(), source::module("One module for each service in Python.", &[], "")),
    ];
    if has_protobuf {
        modules.push(("_protobuf.py".to_owned(), protobuf::module(names)));
        modules.push(("_protobuf.pyi".to_owned(), protobuf::stubs(names)));
    }
    let runtime = RUNTIME.iter().chain(PROTOBUF_RUNTIME.iter().filter(|_| has_protobuf));
    modules.extend(runtime.map(|(path, text)| (format!("runtime/{path}"), format!("# {HEADER}\n{text}"))));
    let mut files = project(names, &doc);
    for (service, module) in description.services.iter().zip(&names.services) {
        modules.push((format!("services/{module}.py"), service::module(names, service)));
        files.push(File::scaffold(format!("{}/{PYTHON_MAIN}", service.folder), stub::main(names, service, module)));
    }
    let package = format!("{PYTHON_SOURCES}/{}", names.package);
    files.extend(modules.into_iter().map(|(path, text)| File::generated(format!("{package}/{path}"), text)));
    files
}

fn project(names: &Names<'_>, doc: &str) -> Vec<File> {
    let protobuf = (!names.description.proto_files.is_empty()).then_some(PROTOBUF_DEPENDENCY);
    let dependencies: Vec<&str> = [KAFKA_DEPENDENCY].into_iter().chain(protobuf).collect();
    let pyproject = include_str!("python/pyproject.toml")
        .replace("PACKAGE", &names.package)
        .replace("DEPENDENCIES", &dependencies.join("\", \""))
        .replace("DESCRIPTION", doc);
    vec![
        File::generated("generated/python/pyproject.toml", format!("# {HEADER}\n\n{pyproject}")),
        File::generated(PYTHON_REQUIREMENTS, format!("# {HEADER}\n{}\n", dependencies.join("\n"))),
        File::generated("generated/python/.gitignore", format!("# {HEADER}\n__pycache__/\n")),
    ]
}
