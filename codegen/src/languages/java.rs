//! Generates the Java library, and the stubs of its services.
//!
//! Avro and JSON Schema types are records of our own, because Avro's compiler has no tagged unions and no immutable
//! types. Protobuf classes come from protoc, which Maven runs.
//!
//! In reading order:
//! * `names`: identifiers and packages.
//! * `source`: one source file, with its imports and indentation.
//! * `model`: the classes for the description's types.
//! * `classes`: their declarations; `avro`, `defaults` and `json` add their codecs.
//! * `protobuf`: the files for protoc.
//! * `topics`: the classes `Topics` and `Schemas`.
//! * `services`: the class and the stub of each service.
//! * `maven`: the POMs.
//! * `runtime`: the copy of the run-time library.

mod names;
mod source;
mod model;
mod classes;
mod avro;
mod defaults;
mod json;
mod protobuf;
mod topics;
mod services;
mod maven;
mod runtime;

use super::description::Description;
use crate::file::File;

/// The directory of the library's Java sources.
const SOURCES: &str = "generated/java/src/main/java";

/// The files of `generated/java`, and the scaffolds in `services/`.
pub(super) fn files(description: &Description<'_>, type_names: &[&str], key_versions: &[Option<u32>]) -> Vec<File> {
    let mut model = model::Model::new(description, type_names);
    let protobuf = protobuf::Protobuf::new(&description.proto_files, &mut model.packages);
    let topics = topics::Topics::new(description, key_versions, &mut model, &protobuf);
    let services = services::Services::new(description, &mut model.packages, &topics);
    let proto_files = protobuf.files();
    let mut files = maven::files(description, &model.packages, &proto_files);
    files.extend(runtime::files(description));
    files.extend(proto_files);
    files.extend(classes::files(&model));
    files.extend(topics.files(&model));
    files.extend(services.files(&model.packages));
    files.extend(model.packages.infos());
    files
}
