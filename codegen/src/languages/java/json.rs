//! The calls of `JsonReader` and `JsonWriter` that read and write a shape.

use super::avro::variable;
use super::classes::RecordCodec;
use super::model::{Model, Record, Shape, Union};
use super::source::{literal, parenthesized};
use crate::languages::description::Type;

/// The constant with the declared properties. No class and no field can have this name.
const DECLARED: &str = "DECLARED_NAMES";

/// `values` are the expressions for the components of the record that is written.
pub(super) fn record(model: &Model<'_>, record: &Record<'_>, values: &[String]) -> RecordCodec {
    let (mut reads, mut writes) = (Vec::new(), String::new());
    for ((field, shape), value) in record.fields.iter().zip(values) {
        let (reader, writer) = match (field.is_required, model.is_nullable(shape)) {
            (true, false) => ("required", "property"),
            (true, true) => ("requiredNullable", "property"),
            (false, false) => ("optional", "optional"),
            (false, true) if matches!(shape, Shape::Nullable(..)) => ("optionalNullable", "optionalNullable"),
            (false, true) => ("optionalNullable", "optionalNull"),
        };
        let name = literal(&field.name);
        reads.push(format!("in.{reader}(node, {name}, {})", decoder(model, shape, 0)));
        writes += &format!("out.{writer}({name}, {value}, {});\n", encoder(model, shape, 0));
    }
    if let Some((rest, value)) = record.rest.as_ref().zip(values.last()) {
        reads.push(format!("in.readRest(node, {DECLARED}, {})", decoder(model, rest, 0)));
        writes += &format!("out.writeRest({value}, {DECLARED}, {});\n", encoder(model, rest, 0));
    }
    let names = parenthesized(record.fields.iter().map(|(field, _)| literal(&field.name)));
    let constant = format!("private static final ‹Set›<‹String›> {DECLARED} = ‹Set›.of{names};");
    RecordCodec {
        constants: if record.is_closed || record.rest.is_some() { constant } else { String::new() },
        before: format!("in.expectObject(node, {});", if record.is_closed { DECLARED } else { "null" }),
        values: reads,
        after: "",
        write: format!("out.beginObject();\n{writes}out.endObject();"),
    }
}

pub(super) fn read_union(model: &Model<'_>, name: &str, union: &Union) -> String {
    let branches = union.branches.iter().filter_map(|branch| {
        Some(format!("(in1, node1) -> new {}({})", branch.name, read(model, &branch.encoding.as_ref()?.1, 1)))
    });
    format!("return in.readUnion(node, {name}.class, ‹List›.of{});", parenthesized(branches))
}

/// An expression that converts the variable `node`.
pub(super) fn read(model: &Model<'_>, shape: &Shape, depth: usize) -> String {
    let (input, node) = (variable("in", depth), variable("node", depth));
    match shape {
        Shape::List(items) => format!("{input}.readList({node}, {})", decoder(model, items, depth)),
        Shape::Map(values) => format!("{input}.readMap({node}, {})", decoder(model, values, depth)),
        Shape::Nullable(_, inner) => format!("{node}.isNull() ? null : {}", read(model, inner, depth)),
        Shape::Class(id) => format!("{}.read({input}, {node})", model.classes[*id].marker()),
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
        Shape::Class(id) => format!("{}.write({out}, {value})", model.classes[*id].marker()),
        _ => format!("{out}.write{}({value})", method(shape)),
    }
}

fn decoder(model: &Model<'_>, shape: &Shape, depth: usize) -> String {
    match shape {
        Shape::Scalar(_) => format!("‹JsonReader›::read{}", method(shape)),
        Shape::Class(id) => format!("{}::read", model.classes[*id].marker()),
        _ => format!("(in{0}, node{0}) -> {1}", depth + 1, read(model, shape, depth + 1)),
    }
}

fn encoder(model: &Model<'_>, shape: &Shape, depth: usize) -> String {
    let item = variable("item", depth + 1);
    match shape {
        Shape::Scalar(_) => format!("‹JsonWriter›::write{}", method(shape)),
        Shape::Class(id) => format!("{}::write", model.classes[*id].marker()),
        _ => format!("(out{}, {item}) -> {}", depth + 1, write(model, shape, &item, depth + 1)),
    }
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
