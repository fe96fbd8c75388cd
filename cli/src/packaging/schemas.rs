//! Bundles the schema files with the names and the wire settings of the topics, for languages without generated code.

use schema::Format;
use serde_json::{Map, Value, json};
use topology::internal::ir::{Compression, Payload, SchemaId, Side, Topic, Topology};

use super::{Bundle, FileTree, OutputDirectory, Package, Role, archive};
use crate::args::PackageLanguage;
use crate::failure::Failure;
use crate::shell::quoted;

const INDEX: &str = "topics.json";
const PUBLISH: &str = "curl --fail --netrc-optional --upload-file";

pub(super) fn bundle(topology: &Topology, output: &OutputDirectory) -> Result<Bundle, Failure> {
    let name = format!("{}-schemas", topology.name.value);
    let version = topology.package().version().map_or_default(ToString::to_string);
    let topics: Map<String, Value> =
        topology.topics.iter().map(|it| (it.name.to_string(), topic(topology, it))).collect();
    let index = json!({ "format_version": 1, "topology": topology.name.value, "version": version, "topics": topics });
    let mut files = schema_files(topology);
    if files.insert(INDEX.to_owned(), format!("{index:#}\n").into_bytes()).is_some() {
        return Err(Failure::findings(format!(
            "the schema file `{INDEX}` has the name of the bundle's list of topics"
        ))
        .help("rename the file, or move it into a directory"));
    }
    let file = format!("{name}-{version}.zip");
    let paths = [&*file, INDEX].map(|entry| output.shown(PackageLanguage::Schemas, entry));
    let publish = format!("{PUBLISH} {} \"${{SCHEMAS_UPLOAD_URL:?}}/\"", quoted(&paths[0]));
    files.insert(file, archive(&files)?);
    let package = Package { name, version, role: Role::Generated, paths: paths.into(), publish };
    Ok(Bundle { language: PackageLanguage::Schemas, packages: vec![package], files })
}

/// Protobuf and JSON Schema files keep their paths, because their imports are paths. Most Avro tools read neither IDL nor
/// the types of other files, so each Avro schema is one file with all its types.
fn schema_files(topology: &Topology) -> FileTree {
    let copies = topology.files.values().filter(|file| file.format != Format::Avro && !file.path.starts_with('/'));
    let mut files: FileTree = copies.map(|file| (file.path.clone(), file.text.as_bytes().to_vec())).collect();
    for (id, schema) in topology.schemas() {
        if let Some(root) = schema.avro_root().filter(|_| !schema.is_built_in()) {
            files.insert(
                path(topology, id),
                topology.avro.self_contained(&schema::avro::Type::Named(root)).into_bytes(),
            );
        }
    }
    files
}

fn path(topology: &Topology, id: SchemaId) -> String {
    let schema = &topology[id];
    if schema.format() == Format::Avro { format!("avro/{}.avsc", schema.name) } else { schema.file.value.clone() }
}

fn topic(topology: &Topology, topic: &Topic) -> Value {
    json!({
        "doc": topic.doc,
        "partitioner": topic.partitioner().as_str(),
        "compression": topic.compression.unwrap_or(Compression::None).as_str(),
        "null_keys": topic.has_null_keys(),
        "null_values": topic.tombstones,
        "key_version": topic.key_version(),
        "type_header": topology.type_header(topic),
        "keys": types(topology, topic, Side::Key),
        "values": types(topology, topic, Side::Value),
    })
}

/// The types that the keys or the values of a topic can have.
fn types(topology: &Topology, topic: &Topic, side: Side) -> Vec<Value> {
    let with_headers = |mut described: Value, schema: Option<SchemaId>| {
        if side == Side::Value {
            described["headers"] = topology.constant_headers(topic, schema).into_iter().collect();
        }
        described
    };
    let of_schema = |id: SchemaId| {
        let is_framed = !topic.is_unframed(side);
        let described = json!({
            "format": topology[id].format().as_str().to_lowercase(),
            "file": path(topology, id),
            "type": topology.record_name(id),
            "framing": if is_framed { "confluent" } else { "none" },
            "subject": topology.subject_name(topic, side, id).filter(|_| is_framed),
        });
        with_headers(described, Some(id))
    };
    let format = match topic.payload(side).value {
        Payload::Nothing => "none",
        Payload::Bytes => "bytes",
        Payload::String => "string",
        Payload::Int => "int",
        Payload::Long => "long",
        Payload::Schema(_) if side == Side::Value && topic.has_double_values => "double",
        typed => return topology.schemas_of(typed).into_iter().map(of_schema).collect(),
    };
    vec![with_headers(json!({ "format": format }), None)]
}
