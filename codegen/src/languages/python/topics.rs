//! Generates the module `topics`, and the private module `_schemas` with the schemas that its bindings use.

use std::collections::BTreeMap;

use schema::Format;
use schema::internal::LogicalType;
use topology::internal::ir::Partitioner;

use super::annotation::union;
use super::names::Names;
use super::source::{self, documented, list, long_string, string};
use crate::internal::languages::description::{Binding, Codec, Contract, DefinitionId, Kind, Root, Schema, Type};

pub(super) fn module(names: &Names<'_>) -> String {
    let mut body = String::new();
    for index in 0..names.description.topics.len() {
        let (topic, name) = names.topic(index);
        let mut arguments = vec![
            string(topic.name),
            format!("key={}", format(names, &topic.key)),
            format!("value={}", format(names, &topic.value)),
        ];
        arguments.extend(topic.null_keys.then(|| "null_keys=True".to_owned()));
        arguments.extend(topic.tombstones.then(|| "tombstones=True".to_owned()));
        arguments.extend(topic.max_message_bytes.map(|bytes| format!("max_message_bytes={bytes}")));
        arguments.extend(topic.key_version.map(|version| format!("key_version={version}")));
        arguments.extend((topic.partitioner == Partitioner::Crc32).then(|| "partitioner=\"crc32\"".to_owned()));
        arguments.extend(topic.compression.map(|codec| format!("compression={}", string(codec.as_str()))));
        let headers = topic.headers.iter().map(|headers| {
            let entries: Vec<String> =
                headers.iter().map(|(name, text)| format!("{}: {}", string(name), string(text))).collect();
            list("{", &entries, "}", 2)
        });
        let headers: Vec<String> = headers.collect();
        arguments.extend((!headers.is_empty()).then(|| list("headers=[", &headers, "]", 1)));
        arguments.extend(topic.type_header.map(|name| format!("type_header={}", string(name))));
        let (key, value) = types(names, topic);
        let open = format!("{}: _runtime.Topic[{key}, {value}] = _runtime.Topic(", name.to_uppercase());
        body += &documented(&list(&open, &arguments, ")", 0), topic.doc);
        body.push('\n');
    }
    let imports = [("_schemas", "from . import _schemas, events"), ("_runtime", "from . import runtime as _runtime")];
    let doc = format!("The topics of `{}`. `bind` makes one usable with any Kafka client.", names.description.name);
    source::module(&doc, &[&imports], &body)
}

pub(super) fn has_schema(topic: &Binding<'_>) -> bool {
    [&topic.key, &topic.value]
        .into_iter()
        .any(|codec| matches!(codec, Codec::Unframed { .. } | Codec::Registered { .. }))
}

/// The Python types of the keys and the values of a topic, for a module that imports `events`.
pub(super) fn types(names: &Names<'_>, topic: &Binding<'_>) -> (String, String) {
    let alternatives = |codec: &Codec| match codec {
        Codec::Nothing => vec!["None".to_owned()],
        Codec::Bytes => vec!["bytes".to_owned()],
        Codec::String => vec!["str".to_owned()],
        Codec::Int | Codec::Long => vec!["int".to_owned()],
        Codec::Double => vec!["float".to_owned()],
        Codec::Unframed { schema } => vec![value_type(names, &names.description.schemas[*schema])],
        Codec::Registered { alternatives, .. } => {
            alternatives.iter().map(|it| value_type(names, &names.description.schemas[it.schema])).collect()
        }
    };
    let (mut keys, mut values) = (alternatives(&topic.key), alternatives(&topic.value));
    keys.extend(topic.null_keys.then(|| "None".to_owned()));
    values.extend(topic.tombstones.then(|| "None".to_owned()));
    (union(keys), union(values))
}

fn value_type(names: &Names<'_>, schema: &Schema<'_>) -> String {
    names.application.get(schema.name).map_or_else(|| root_type(names, schema), |(alias, _)| format!("events.{alias}"))
}

fn root_type(names: &Names<'_>, schema: &Schema<'_>) -> String {
    match schema.root {
        Root::Definition(id) => format!("events.{}", names.definitions[id]),
        Root::Message { file, full_name } => {
            let name = names.description.proto_files[file].message_name(full_name, schema.contract.indexes);
            format!("events.{}", names.protobuf[&name])
        }
    }
}

fn format(names: &Names<'_>, codec: &Codec) -> String {
    match codec {
        Codec::Nothing => string("nothing"),
        Codec::Bytes => string("bytes"),
        Codec::String => string("string"),
        Codec::Int => string("int"),
        Codec::Long => string("long"),
        Codec::Double => string("double"),
        Codec::Unframed { schema } => format!("_schemas.{}", names.schemas[*schema]),
        Codec::Registered { alternatives, .. } => {
            let pairs = alternatives
                .iter()
                .map(|it| format!("({}, _schemas.{})", string(&it.subject), names.schemas[it.schema]));
            list("[", &pairs.collect::<Vec<_>>(), "]", 1)
        }
    }
}

pub(super) fn schemas(names: &Names<'_>) -> String {
    let mut body = shapes(names);
    for (schema, constant) in names.description.schemas.iter().zip(&names.schemas) {
        let mut arguments = vec![contract(&schema.contract)];
        let class = match schema.root {
            Root::Message { .. } => {
                arguments.push(root_type(names, schema));
                arguments.push(format!("indexes={:?}", schema.contract.indexes));
                "_protobuf.ProtobufSchema"
            }
            Root::Definition(id) if schema.contract.format == Format::Json => {
                arguments.push(format!("_SHAPES[{}]", string(&names.definitions[id])));
                let is_class =
                    matches!(names.description.definitions[id].kind, Kind::Record { .. } | Kind::Enum { .. });
                arguments.extend(is_class.then(|| root_type(names, schema)));
                "_json.JsonSchema"
            }
            Root::Definition(id) => {
                let mut classes = BTreeMap::new();
                reachable(names, &Type::Named(id), &mut classes);
                let entry =
                    |(name, id): (&String, &usize)| format!("{}: events.{}", string(name), names.definitions[*id]);
                arguments.push(list("{", &classes.iter().map(entry).collect::<Vec<_>>(), "}", 1));
                arguments.push(string(&schema.contract.definition));
                "_avro.AvroSchema"
            }
        };
        let statement = if let Some((_, model)) = names.application.get(schema.name) {
            let arguments = [list(&format!("{class}("), &arguments, ")", 1), string(model)];
            list(&format!("{constant} = _model.ModelSchema("), &arguments, ")", 0)
        } else {
            list(&format!("{constant} = {class}("), &arguments, ")", 0)
        };
        body += &format!("{statement}\n\n");
    }
    let imports = [
        ("events", "from . import events"),
        ("_avro", "from .runtime import avro as _avro"),
        ("_logical", "from .runtime import json_logical as _logical"),
        ("_json", "from .runtime import json_schema as _json"),
        ("_model", "from .runtime import model_schema as _model"),
        ("_protobuf", "from .runtime import protobuf as _protobuf"),
        ("_schema", "from .runtime import schema as _schema"),
    ];
    source::module("The schemas as they are registered, with their encodings.", &[&imports], &body)
}

fn contract(contract: &Contract<'_>) -> String {
    let refers_to = |names: &[&str]| {
        let names: Vec<String> = names.iter().map(|name| string(name)).collect();
        (!names.is_empty()).then(|| format!("refers_to=[{}]", names.join(", ")))
    };
    let mut arguments = vec![format!("name={}", string(&contract.name))];
    arguments.push(format!("text={}", long_string(&contract.text)));
    arguments.extend(refers_to(&contract.refers_to));
    let references = contract.references.iter().map(|reference| {
        let mut arguments = vec![format!("name={}", string(reference.name))];
        arguments.push(format!("text={}", long_string(&reference.text)));
        arguments.extend(refers_to(&reference.refers_to));
        list("_schema.Reference(", &arguments, ")", 3)
    });
    let references: Vec<String> = references.collect();
    arguments.extend((!references.is_empty()).then(|| list("references=[", &references, "]", 2)));
    list("_schema.Contract(", &arguments, ")", 1)
}

/// Collects the named Avro types in a type, by their full names.
fn reachable(names: &Names<'_>, value: &Type, found: &mut BTreeMap<String, DefinitionId>) {
    let mut work = vec![value];
    while let Some(value) = work.pop() {
        match value {
            Type::List(item) | Type::Map(item) => work.push(item),
            Type::Union(branches) => work.extend(branches),
            Type::Named(id) => {
                let definition = &names.description.definitions[*id];
                if let Kind::Alias(root) = &definition.kind {
                    work.push(root);
                } else if found.insert(definition.full_name(), *id).is_none()
                    && let Kind::Record { fields, .. } = &definition.kind
                {
                    work.extend(fields.iter().map(|field| &field.value));
                }
            }
            _ => {}
        }
    }
}

/// The description of each JSON Schema type, by which the run-time code reads and writes it.
fn shapes(names: &Names<'_>) -> String {
    let definitions = names.description.definitions.iter().enumerate();
    let lines = definitions.filter(|(_, definition)| definition.format == Format::Json).map(|(id, definition)| {
        let class = &names.definitions[id];
        let part = |index: usize, value: &Type| shape(names, value, names.json_notations.get(&(id, index)).copied());
        let target = format!("_SHAPES[{}] = ", string(class));
        match &definition.kind {
            Kind::Record { fields, rest, is_closed } => {
                let properties = fields
                    .iter()
                    .enumerate()
                    .map(|(index, it)| format!("{}: {}", string(&it.name), part(index, &it.value)));
                let mut arguments = vec![format!("events.{class}"), list("{", &properties.collect::<Vec<_>>(), "}", 1)];
                arguments.extend(rest.iter().map(|rest| part(fields.len(), rest)));
                arguments.extend(is_closed.then(|| "is_closed=True".to_owned()));
                let defaults = fields.iter().enumerate().filter(|(at, _)| names.description.default(id, *at).is_some());
                let defaults: Vec<String> = defaults.map(|(_, field)| string(&field.name)).collect();
                arguments.extend((!defaults.is_empty()).then(|| list("defaults=[", &defaults, "]", 1)));
                list(&format!("{target}_json.Object("), &arguments, ")", 0)
            }
            Kind::OneOf(branches) => {
                let branches: Vec<String> = branches.iter().map(|(_, branch)| shape(names, branch, None)).collect();
                let Some(tag) = names.description.tags.get(&id) else {
                    return list(&format!("{target}_json.OneOf("), &branches, ")", 0);
                };
                let entries = tag.values.iter().map(|(text, index)| format!("{}: {}", string(text), branches[*index]));
                let arguments = [string(&tag.property), list("{", &entries.collect::<Vec<_>>(), "}", 1)];
                list(&format!("{target}_json.Tagged("), &arguments, ")", 0)
            }
            Kind::Alias(inner) => target + &part(0, inner),
            Kind::Enum { .. } | Kind::Fixed { .. } => format!("{target}_json.enum_of(events.{class})"),
        }
    });
    let lines: Vec<String> = lines.collect();
    if lines.is_empty() {
        String::new()
    } else {
        format!("_SHAPES: dict[str, _json.Shape] = {{}}\n{}\n\n", lines.join("\n"))
    }
}

fn shape(names: &Names<'_>, value: &Type, logical: Option<LogicalType>) -> String {
    if let (Type::Bytes | Type::Logical(_), Some(declared)) = (value, logical) {
        let function = if declared.is_integer { "integer" } else { "string" };
        return match declared.scale() {
            Some(scale) => format!("_logical.decimal({scale})"),
            None => format!("_logical.{function}({})", string(declared.name)),
        };
    }
    let name = match value {
        Type::List(item) => format!("List({})", shape(names, item, logical)),
        Type::Map(item) => format!("Map({})", shape(names, item, logical)),
        Type::Union(_) => format!("Nullable({})", shape(names, value.optional().unwrap_or(&Type::Any), logical)),
        Type::Named(id) => format!("Named(_SHAPES, {})", string(&names.definitions[*id])),
        Type::Null => "NULL".to_owned(),
        Type::Boolean => "BOOLEAN".to_owned(),
        Type::Int | Type::Long => "SIGNED".to_owned(),
        Type::UnsignedLong => "UNSIGNED".to_owned(),
        Type::Float | Type::Double => "NUMBER".to_owned(),
        Type::String => "STRING".to_owned(),
        Type::Any | Type::Bytes | Type::Logical(_) => "ANY".to_owned(),
    };
    format!("_json.{name}")
}
