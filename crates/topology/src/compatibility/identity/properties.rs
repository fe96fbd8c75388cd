//! Lists the schema details that a store or an expression relies on, and that schema resolution does not check.
//!
//! Changelogs record each detail under its description, so neither the descriptions nor the values may ever change.

use std::collections::BTreeSet;
use std::time::Duration;

use codec::internal::description::{self, StoreKind, WindowKind, Windows};
use codec::state_identity::{
    DependencyKind, EMPTY_GROUPS, Properties, Reachable, digest, is_settings, references, tokens,
};
use heck::ToUpperCamelCase as _;
use schema::Document;
use schema::avro::{Field, NamedKind, NamedType, Symbol, Type};
use schema::protobuf::Kind;

use super::super::state::{described_key, key_properties, stored_values};
use super::{Analysis, identifier};
use crate::expression::Expression;
use crate::internal::ir::{
    Emit, Join, Operation, Payload, Processor, Results, SchemaKind, Stage, StageId, Topology, WindowShape,
};
use crate::internal::rust::json::logical::logical_types;
use crate::internal::rust::record;

/// The properties that describe how the store of a stage encodes its keys and values.
pub(super) fn of_store(topology: &Topology, processor: &Processor, id: StageId) -> Properties {
    let (stage, mut values) = (processor.stage(id), stored_values(processor, processor.stage(id)));
    let kind = match &stage.operation {
        Operation::Table { history: Some(_), .. } => StoreKind::VersionedTable,
        Operation::Table { .. } => StoreKind::Table,
        Operation::Suppress { .. } if processor.windows_before(stage).is_some() => StoreKind::WindowedSuppress,
        Operation::Dedupe { .. } => StoreKind::Dedupe,
        operation if operation.refers() => StoreKind::ForeignKeyJoin,
        operation => StoreKind::Other(operation.word()),
    };
    let types: Vec<&str> = values.iter().map(|value| value.primitive_name().unwrap_or("schema")).collect();
    let mut properties = description::of_store(kind, &types, described_key(topology, stage.key));
    if let Operation::Aggregate(aggregate) = &stage.operation {
        let millis = |length: Duration| i64::try_from(length.as_millis()).unwrap_or(i64::MAX);
        let windows = aggregate.window.as_ref().map(|window| {
            let kind = match window.shape {
                WindowShape::Regular { size, every } => {
                    WindowKind::Regular { size: millis(size), every: millis(every) }
                }
                WindowShape::Sliding(size) => WindowKind::Sliding(millis(size)),
                WindowShape::Session(gap) => WindowKind::Session(millis(gap)),
            };
            let zone = window.time_zone.as_ref().map_or("", |zone| zone.name());
            (Windows { kind, offset: millis(window.offset), zone }, window.emit == Emit::Final)
        });
        properties.extend(description::of_aggregation(windows));
        // If groups can become empty, the encoded accumulator can end with a row count.
        let can_become_empty = processor.groups_can_become_empty(id, &processor.changelog_modes());
        properties.insert(EMPTY_GROUPS.to_owned(), can_become_empty.to_string());
        values.extend(matches!(aggregate.results, Results::Value(_)).then_some(stage.value));
    }
    if let Operation::Join(Join { within: Some(_), .. }) = &stage.operation {
        add_sides(topology, processor, stage, &mut properties);
    }
    // The encoding of a JSON key depends on the order of its properties, so the order of each pair is recorded.
    let paths = key_properties(topology, stage.key);
    for (position, first) in paths.iter().enumerate() {
        for second in &paths[position + 1..] {
            let what = format!("the order of `{}` and `{}` in its key", first.min(second), first.max(second));
            properties.insert(what, (first < second).to_string());
        }
    }
    for value in values {
        add_wire_formats(topology, value, &mut properties);
        let logical = topology.schemas_of(value).into_iter().flat_map(|id| logical_types(&topology[id]));
        properties.extend(logical.map(|(name, part)| (format!("the logical type of `{name}`"), part.to_string())));
    }
    properties
}

/// Records which side of a stream-stream join each topic and input stage feeds, because the join stores each record as
/// a left or a right record. An input that feeds both sides is omitted.
fn add_sides(topology: &Topology, processor: &Processor, join: &Stage, properties: &mut Properties) {
    let inputs = |side: usize| -> BTreeSet<String> {
        let input = join.inputs[side].value;
        let topics = processor.leading_to(input).into_iter().filter_map(|id| processor.stage(id).operation.source());
        let topics = topics.map(|topic| format!("topic `{}`", topology[topic.value].name));
        topics.chain([format!("stage `{}`", processor.stage(input).origin())]).collect()
    };
    let (left, right) = (inputs(0), inputs(1));
    for input in left.symmetric_difference(&right) {
        properties.insert(format!("the side of {input}"), left.contains(input).to_string());
    }
}

/// Records the encoding of each Protobuf field. If a field gets another encoding with the same wire type, old values
/// are decoded without an error, but wrongly.
fn add_wire_formats(topology: &Topology, row: Payload, properties: &mut Properties) {
    let roots =
        topology.schemas_of(row).into_iter().filter_map(|id| match (&topology[id].kind, &*topology[id].document) {
            (SchemaKind::Protobuf { message, .. }, Document::Protobuf(document)) => {
                document.file().parent_pool().get_message_by_name(message)
            }
            _ => None,
        });
    let (mut unvisited, mut seen) = (roots.collect::<Vec<_>>(), BTreeSet::new());
    while let Some(message) = unvisited.pop() {
        for field in message.fields().filter(|_| !message.full_name().starts_with("google.protobuf.")) {
            let format = match field.kind() {
                Kind::Int32 | Kind::Int64 | Kind::Uint32 | Kind::Uint64 | Kind::Bool | Kind::Enum(_) => "varint",
                Kind::Sint32 | Kind::Sint64 => "zigzag",
                Kind::Fixed32 | Kind::Sfixed32 => "fixed32",
                Kind::Fixed64 | Kind::Sfixed64 => "fixed64",
                Kind::Float => "float",
                Kind::Double => "double",
                Kind::String | Kind::Bytes => "bytes",
                Kind::Message(nested) => {
                    unvisited.extend(seen.insert(nested.full_name().to_owned()).then_some(nested));
                    "bytes"
                }
            };
            properties.insert(format!("field {} of `{}`", field.number(), message.full_name()), format.to_owned());
        }
    }
}

/// Returns the names of the functions and settings that the expressions refer to (`None` if there are none), and the
/// schema details that the expressions rely on.
pub(super) fn of_expressions(
    analysis: &Analysis<'_>,
    expressions: &[(StageId, &Expression)],
    kind: DependencyKind,
) -> (Option<BTreeSet<String>>, Properties) {
    if expressions.is_empty() {
        return (None, Properties::new());
    }
    let Analysis { topology, service, processor, functions, .. } = analysis;
    let (mut words, mut names, mut rows, mut uses_row) = (BTreeSet::new(), BTreeSet::new(), Vec::new(), false);
    for (id, expression) in expressions {
        let inputs: Vec<Payload> = processor.inputs(processor.stage(*id)).map(|input| input.value).collect();
        let (tokens, fields) = (tokens(&expression.text), field_names(topology, inputs.first().copied()));
        // A field shadows a function of the same name, except in a call.
        for (name, is_called) in references(&tokens) {
            words.insert(name);
            let is_imported = functions.has_glob_imports() && (is_called || name.starts_with(char::is_uppercase));
            let is_defined = functions.defines(name) && (is_called || !fields.contains(name));
            names.extend((is_defined || is_imported).then(|| name.to_owned()));
        }
        uses_row |=
            (0..tokens.len()).any(|at| matches!(tokens[at], "event" | "other") && tokens.get(at + 1) != Some(&"."));
        words.extend(tokens);
        rows.extend(inputs);
    }
    let is_setting =
        |word: &str| is_settings(word) || service.settings.iter().any(|one| identifier(&one.field()) == word);
    let reachable = functions.reachable(names.iter().map(String::as_str));
    if !reachable.is_empty() || words.iter().any(|word| is_settings(word)) {
        names.extend(words.iter().filter(|word| is_setting(word)).map(ToString::to_string));
    }
    let usage = Usage { uses_row: uses_row && reachable.is_empty(), words, reachable: &reachable };
    let mut properties = Properties::new();
    let row_types = topology.avro_types(&rows);
    for (id, named) in topology.avro.iter() {
        usage.add(topology, (named, row_types.contains(&id)), kind, &mut properties);
    }
    ((!names.is_empty() || !reachable.is_empty()).then_some(names), properties)
}

/// The identifiers that occur in a set of expressions, and in the functions that they call.
struct Usage<'u> {
    words: BTreeSet<&'u str>,
    reachable: &'u Reachable<'u>,
    /// Whether an expression uses a whole row.
    uses_row: bool,
}

impl Usage<'_> {
    fn has(&self, word: &str) -> bool {
        self.words.contains(word) || self.reachable.words.contains(word)
    }

    /// Adds the details of an Avro type that the expressions rely on. `is_in_row` is whether the type occurs in the
    /// input rows of the expressions.
    fn add(
        &self,
        topology: &Topology,
        (named, is_in_row): (&NamedType, bool),
        kind: DependencyKind,
        properties: &mut Properties,
    ) {
        let (name, is_compared) = (&named.name, kind == DependencyKind::Comparisons);
        let is_returned = self.reachable.returned.contains(name.name.to_upper_camel_case().as_str());
        let is_opaque = is_in_row && self.reachable.returned.contains("impl");
        match &named.kind {
            // Casting or hashing an enum value uses the position of its symbol.
            NamedKind::Enum { symbols, .. }
                if (is_in_row && self.has("as")) || (is_compared && (is_returned || is_opaque)) =>
            {
                let position = |(position, symbol): (usize, &Symbol)| {
                    (format!("the position of `{}` in `{name}`", symbol.name), position.to_string())
                };
                properties.extend(symbols.iter().enumerate().map(position));
            }
            NamedKind::Record(fields) if is_compared => {
                let exact = |field: &Field| format!("{:x}", topology.avro.fingerprint(&field.schema));
                properties
                    .extend(is_returned.then(|| (format!("the record `{name}`"), digest(fields.iter().map(exact)))));
                let used = fields.iter().filter(|field| is_opaque && self.has(&identifier(&field.name)));
                properties.extend(used.map(|field| (format!("the type of `{name}.{}`", field.name), exact(field))));
            }
            NamedKind::Record(fields) if is_in_row => {
                for field in fields.iter().filter(|field| self.uses_row || self.has(&identifier(&field.name))) {
                    let path = format!("`{name}.{}`", field.name);
                    let default = field.default.as_ref().map(|default| digest([default.to_string()]));
                    properties.extend(default.map(|default| (format!("the default of {path}"), default)));
                    properties
                        .extend(number(&field.schema).map(|number| (format!("the type of {path}"), number.to_owned())));
                }
            }
            _ => {}
        }
    }
}

/// The numeric kind of a field: integer, float or double. A promotion to another kind can round a value, and changes
/// how the value is divided and formatted.
fn number(field: &Type) -> Option<&'static str> {
    match field {
        Type::Int | Type::Long => Some("integer"),
        Type::Float => Some("float"),
        Type::Double => Some("double"),
        Type::Array(item) | Type::Map(item) => number(item),
        Type::Union(branches) => branches.iter().find_map(number),
        _ => None,
    }
}

fn field_names(topology: &Topology, row: Option<Payload>) -> BTreeSet<String> {
    let Some(Payload::Schema(schema)) = row else { return BTreeSet::new() };
    record::fields(&topology[schema], &topology.avro)
        .into_iter()
        .flatten()
        .map(|field| identifier(&field.name))
        .collect()
}

/// The aliases of a field of an Avro record.
pub(super) fn aliases(topology: &Topology, record: Payload, field: &str) -> Vec<String> {
    let root = if let Payload::Schema(schema) = record { topology[schema].avro_root() } else { None };
    let Some(NamedKind::Record(fields)) = root.map(|root| &topology.avro.get(root).kind) else { return Vec::new() };
    fields.iter().filter(|own| *own.name == *field).flat_map(|own| &own.aliases).map(ToString::to_string).collect()
}
