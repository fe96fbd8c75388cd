//! The calls of `AvroReader` and `AvroWriter` that read and write a shape.

use schema::avro::{FixedLogical, Logical};

use super::classes::RecordCodec;
use super::model::{Model, Record, Shape, Union};
use super::source::literal;
use crate::languages::description::Type;

const MILLIS: &str = "1_000";
const MICROS: &str = "1_000_000";
const NANOS: &str = "1_000_000_000";

/// The name of a variable inside this many lambdas.
pub(super) fn variable(name: &str, depth: usize) -> String {
    if depth == 0 { name.to_owned() } else { format!("{name}{depth}") }
}

/// `values` are the expressions for the fields of the record that is written.
pub(super) fn record(model: &Model<'_>, record: &Record<'_>, values: &[String]) -> RecordCodec {
    let shapes = record.fields.iter().map(|(_, shape)| shape);
    let writes = record.fields.iter().zip(values).map(|((field, shape), value)| {
        format!("fieldName = {};\n{}\n", literal(&field.name), write(model, shape, value, 0))
    });
    let writes: String = writes.collect();
    RecordCodec {
        constants: String::new(),
        before: "in.enter();".to_owned(),
        values: shapes.map(|shape| read(model, shape, 0)).collect(),
        after: "in.leave",
        write: format!(
            "‹String› fieldName = \"\";\ntry {{\n{writes}}} catch (‹EncodeException› e) {{\nthrow e.in(fieldName);\n}}"
        ),
    }
}

/// The two functions that read and write the root of a schema, as arguments.
pub(super) fn functions(model: &Model<'_>, root: &Shape) -> String {
    match root {
        Shape::Class(id) => format!("{0}::read, {0}::write", model.classes[*id].marker()),
        _ => format!("in -> {}, (out, value) -> {{\n{}\n}}", read(model, root, 0), write(model, root, "value", 0)),
    }
}

pub(super) fn read_union(model: &Model<'_>, union: &Union) -> String {
    let cases = union.branches.iter().filter_map(|branch| {
        let (index, shape) = branch.encoding.as_ref()?;
        Some(format!("case {index} -> new {}({});\n", branch.name, read(model, shape, 0)))
    });
    let count = union.branches.len() + usize::from(union.null.is_some());
    format!("return switch (in.readIndex({count})) {{\n{}default -> null;\n}};", cases.collect::<String>())
}

/// An expression that reads a value.
pub(super) fn read(model: &Model<'_>, shape: &Shape, depth: usize) -> String {
    let input = variable("in", depth);
    let lambda = |inner| format!("{} -> {}", variable("in", depth + 1), read(model, inner, depth + 1));
    match shape {
        Shape::List(items) => format!("{input}.readList({})", lambda(items)),
        Shape::Map(values) => format!("{input}.readMap({})", lambda(values)),
        Shape::Only(inner) => format!("{input}.readOnlyBranch({})", lambda(inner)),
        Shape::Nullable(null, inner) => {
            format!("{input}.readIndex(2) == {null} ? null : {}", read(model, inner, depth))
        }
        Shape::Class(id) => format!("{}.read({input})", model.classes[*id].marker()),
        Shape::Scalar(Type::Logical(Logical::Decimal { scale, .. })) => format!("{input}.readDecimal({scale})"),
        Shape::Fixed(size, FixedLogical::Decimal { scale, .. }) => format!("{input}.readFixedDecimal({size}, {scale})"),
        Shape::Scalar(_) | Shape::Fixed(..) => {
            let (method, unit) = method(shape);
            format!("{input}.read{method}({unit})")
        }
    }
}

/// The statements that write a value.
pub(super) fn write(model: &Model<'_>, shape: &Shape, value: &str, depth: usize) -> String {
    let out = variable("out", depth);
    let lambda = |inner| {
        let item = variable("item", depth + 1);
        format!("({}, {item}) -> {{\n{}\n}}", variable("out", depth + 1), write(model, inner, &item, depth + 1))
    };
    match shape {
        Shape::List(items) => format!("{out}.writeList({value}, {});", lambda(items)),
        Shape::Map(values) => format!("{out}.writeMap({value}, {});", lambda(values)),
        Shape::Only(inner) => format!("{out}.writeLong(0);\n{}", write(model, inner, value, depth)),
        Shape::Nullable(null, inner) => {
            format!("if ({out}.writePresence({value}, {null})) {{\n{}\n}}", write(model, inner, value, depth))
        }
        Shape::Class(id) => format!("{}.write({out}, {value});", model.classes[*id].marker()),
        Shape::Scalar(Type::Int) => format!("{out}.writeLong({value});"),
        Shape::Scalar(Type::Logical(Logical::Decimal { precision, scale })) => {
            format!("{out}.writeDecimal({value}, {precision}, {scale});")
        }
        Shape::Fixed(size, FixedLogical::Decimal { precision, scale }) => {
            format!("{out}.writeFixedDecimal({value}, {size}, {precision}, {scale});")
        }
        Shape::Scalar(_) | Shape::Fixed(..) => match method(shape) {
            (method, "") => format!("{out}.write{method}({value});"),
            (method, unit) => format!("{out}.write{method}({value}, {unit});"),
        },
    }
}

/// The end of the method's name for a shape without parts, and the number of its units in a second if it is a time.
fn method(shape: &Shape) -> (&'static str, &'static str) {
    match shape {
        Shape::Scalar(Type::Boolean) => ("Boolean", ""),
        Shape::Scalar(Type::Int) => ("Int", ""),
        Shape::Scalar(Type::Long) => ("Long", ""),
        Shape::Scalar(Type::Float) => ("Float", ""),
        Shape::Scalar(Type::Double) => ("Double", ""),
        Shape::Scalar(Type::Bytes) => ("Bytes", ""),
        Shape::Scalar(Type::String) => ("String", ""),
        Shape::Scalar(Type::Logical(logical)) => match logical {
            Logical::Date => ("Date", ""),
            Logical::TimeMillis => ("Time", MILLIS),
            Logical::TimeMicros => ("Time", MICROS),
            Logical::TimestampMillis => ("Timestamp", MILLIS),
            Logical::TimestampMicros => ("Timestamp", MICROS),
            Logical::TimestampNanos => ("Timestamp", NANOS),
            Logical::LocalTimestampMillis => ("LocalTimestamp", MILLIS),
            Logical::LocalTimestampMicros => ("LocalTimestamp", MICROS),
            Logical::LocalTimestampNanos => ("LocalTimestamp", NANOS),
            Logical::Uuid => ("Uuid", ""),
            Logical::Decimal { .. } => ("Decimal", ""),
        },
        Shape::Fixed(_, FixedLogical::Uuid) => ("FixedUuid", ""),
        Shape::Fixed(_, FixedLogical::Duration) => ("Duration", ""),
        _ => ("Null", ""),
    }
}
