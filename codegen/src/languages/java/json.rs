//! The calls of `JsonReader` and `JsonWriter` that read and write a shape.

use schema::internal::LogicalType;
use schema::json::{Json, JsonKind};

use super::avro::variable;
use super::defaults;
use super::model::{Model, Record, Shape, Union};
use super::records::RecordCodec;
use super::syntax::{lines, list, literal, long_literal};
use crate::internal::languages::description::Type;

/// No class and no field can have the name of this constant.
const DECLARED: &str = "private static final Set<String> DECLARED_NAMES = Set.of({{names}});";
const READ_OPEN: &str = "
    in.expectObject(node, null);
    return {{created}};";
const READ_CLOSED: &str = "
    in.expectObject(node, DECLARED_NAMES);
    return {{created}};";
const WRITE: &str = "
    out.beginObject();
    {{writes}}
    out.endObject();";

/// `values` are the expressions for the components of the record that is written.
pub(super) fn record(model: &Model<'_>, record: &Record<'_>, values: &[String]) -> RecordCodec {
    let mut reads = Vec::new();
    let mut writes = Vec::new();
    for (((field, shape), json), value) in record.fields.iter().zip(&record.defaults).zip(values) {
        let (reader, writer) = match (field.is_required, model.is_nullable(shape)) {
            (true, false) => ("required", "property"),
            (true, true) => ("requiredNullable", "property"),
            (false, false) => ("optional", "optional"),
            (false, true) if matches!(shape, Shape::Nullable(..)) => ("optionalNullable", "optionalNullable"),
            (false, true) => ("optionalNullable", "optionalNull"),
        };
        let name = literal(&field.name);
        let decoder = decoder(model, shape, 0);
        reads.push(match json {
            Some(json) => format!("in.orDefault(node, {name}, {decoder}, () -> {})", default(model, shape, json)),
            None => format!("in.{reader}(node, {name}, {decoder})"),
        });
        writes.push(format!("out.{writer}({name}, {value}, {});", encoder(model, shape, 0)));
    }
    if let Some((rest, value)) = record.rest.as_ref().zip(values.last()) {
        reads.push(format!("in.readRest(node, DECLARED_NAMES, {})", decoder(model, rest, 0)));
        writes.push(format!("out.writeRest({value}, DECLARED_NAMES, {});", encoder(model, rest, 0)));
    }
    let names = list(record.fields.iter().map(|(field, _)| literal(&field.name)));
    RecordCodec {
        constants: if record.is_closed || record.rest.is_some() { code!(DECLARED, names) } else { String::new() },
        values: reads,
        read: if record.is_closed { READ_CLOSED } else { READ_OPEN },
        write: code!(WRITE, writes = lines(writes)),
    }
}

/// An expression for the default of a property. One that is not simple is decoded from its JSON text.
pub(super) fn default(model: &Model<'_>, shape: &Shape, json: &Json) -> String {
    let has_literal = json.kind != JsonKind::Null || model.is_nullable(shape);
    defaults::literal(model, shape, json).filter(|_| has_literal).unwrap_or_else(|| {
        let arguments = list([long_literal(&json.to_string()), decoder(model, shape, 0)]);
        code!("JsonReader.decodeDefault({{arguments}})", arguments)
    })
}

pub(super) fn read_union(model: &Model<'_>, name: &str, union: &Union) -> String {
    let branches = union.branches.iter().filter_map(|branch| {
        Some(format!("(in1, node1) -> new {}({})", branch.name, read(model, &branch.encoding.as_ref()?.1, 1)))
    });
    if let Some(tag) = &union.tag {
        let branches: Vec<String> = branches.collect();
        return code!(
            "return in.<{{name}}>readTagged(node, {{tag}}, List.of({{texts}}), List.of({{branches}}));",
            name,
            tag = literal(&tag.property),
            texts = list(tag.values.iter().map(|(text, _)| literal(text))),
            branches = list(tag.values.iter().map(|(_, index)| branches[*index].clone())),
        );
    }
    code!("return in.readUnion(node, {{name}}.class, List.of({{branches}}));", name, branches = list(branches))
}

/// An expression that converts the variable `node`.
pub(super) fn read(model: &Model<'_>, shape: &Shape, depth: usize) -> String {
    let input = variable("in", depth);
    let node = variable("node", depth);
    match shape {
        Shape::List(items) => format!("{input}.readList({node}, {})", decoder(model, items, depth)),
        Shape::Map(values) => format!("{input}.readMap({node}, {})", decoder(model, values, depth)),
        Shape::Nullable(_, inner) => format!("{node}.isNull() ? null : {}", read(model, inner, depth)),
        Shape::Class(id) => format!("{}.read({input}, {node})", model.classes[*id].reference()),
        Shape::Json(_, declared) => format!("{}.read({input}, {node})", notation(*declared)),
        _ => format!("{input}.read{}({node})", method(shape)),
    }
}

/// An expression that writes a value.
pub(super) fn write(model: &Model<'_>, shape: &Shape, value: &str, depth: usize) -> String {
    let out = variable("out", depth);
    match shape {
        Shape::List(items) => format!("{out}.writeList({value}, {})", encoder(model, items, depth)),
        Shape::Map(values) => format!("{out}.writeMap({value}, {})", encoder(model, values, depth)),
        Shape::Nullable(_, inner) => format!("{out}.writeNullable({value}, {})", encoder(model, inner, depth)),
        Shape::Class(id) => format!("{}.write({out}, {value})", model.classes[*id].reference()),
        Shape::Json(_, declared) => format!("{}.write({out}, {value})", notation(*declared)),
        _ => format!("{out}.write{}({value})", method(shape)),
    }
}

fn decoder(model: &Model<'_>, shape: &Shape, depth: usize) -> String {
    match shape {
        Shape::Scalar(_) => code!("JsonReader::read{{method}}", method = method(shape)),
        Shape::Class(id) => format!("{}::read", model.classes[*id].reference()),
        _ => format!("(in{0}, node{0}) -> {1}", depth + 1, read(model, shape, depth + 1)),
    }
}

fn encoder(model: &Model<'_>, shape: &Shape, depth: usize) -> String {
    let item = variable("item", depth + 1);
    match shape {
        Shape::Scalar(_) => code!("JsonWriter::write{{method}}", method = method(shape)),
        Shape::Class(id) => format!("{}::write", model.classes[*id].reference()),
        _ => format!("(out{}, {item}) -> {}", depth + 1, write(model, shape, &item, depth + 1)),
    }
}

/// An expression for the `JsonLogical` of a type.
fn notation(declared: LogicalType) -> String {
    let suffix = if declared.is_integer { "_INTEGER" } else { "_STRING" };
    let member = match declared.scale() {
        Some(scale) => format!("decimal({scale})"),
        None => declared.name.to_uppercase().replace('-', "_") + suffix,
    };
    code!("JsonLogical.{{member}}", member)
}

/// The end of the method's name for a shape without parts.
fn method(shape: &Shape) -> &'static str {
    match shape {
        Shape::Scalar(Type::Null) => "Null",
        Shape::Scalar(Type::Boolean) => "Boolean",
        Shape::Scalar(Type::Long) => "Long",
        Shape::Scalar(Type::UnsignedLong) => "Unsigned",
        Shape::Scalar(Type::Double) => "Double",
        Shape::Scalar(Type::String) => "String",
        _ => "Any",
    }
}
