//! The calls of `AvroReader` and `AvroWriter` that read and write a shape.

use schema::avro::{FixedLogical, Logical};

use super::model::{Model, Record, Shape, Union};
use super::records::RecordCodec;
use super::syntax::{block, lines, list, literal};
use crate::internal::languages::description::Type;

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
        lines([format!("fieldName = {};", literal(&field.name)), write(model, shape, value, 0)])
    });
    let template = r#"
        String fieldName = "";
        try {
            {{writes}}
        } catch (EncodeException e) {
            throw e.in(fieldName);
        }"#;
    RecordCodec {
        constants: String::new(),
        values: shapes.map(|shape| read(model, shape, 0)).collect(),
        read: "
            in.enter();
            return in.leave({{created}});",
        write: code!(template, writes = lines(writes)),
    }
}

/// The two functions that read and write the root of a schema, as arguments.
pub(super) fn functions(model: &Model<'_>, root: &Shape) -> String {
    [reader(model, root, 0), writer(model, root, 0)].join(", ")
}

fn reader(model: &Model<'_>, shape: &Shape, depth: usize) -> String {
    match shape {
        Shape::Class(id) => format!("{}::read", model.classes[*id].reference()),
        _ => format!("{} -> {}", variable("in", depth), read(model, shape, depth)),
    }
}

fn writer(model: &Model<'_>, shape: &Shape, depth: usize) -> String {
    if let Shape::Class(id) = shape {
        return format!("{}::write", model.classes[*id].reference());
    }
    let item = variable("item", depth);
    let body = write(model, shape, &item, depth);
    let head = format!("({}) ->", list([variable("out", depth), item]));
    if body.contains('\n') { block(&head, &body) } else { format!("{head} {}", body.trim_end_matches(';')) }
}

pub(super) fn read_union(model: &Model<'_>, union: &Union) -> String {
    let cases = union.branches.iter().filter_map(|branch| {
        let (index, shape) = branch.encoding.as_ref()?;
        Some(format!("case {index} -> new {}({});", branch.name, read(model, shape, 0)))
    });
    let template = "
        return switch (in.readIndex({{count}})) {
            {{cases}}
            default -> null;
        };";
    code!(template, count = union.branches.len() + usize::from(union.null.is_some()), cases = lines(cases))
}

/// An expression that reads a value.
pub(super) fn read(model: &Model<'_>, shape: &Shape, depth: usize) -> String {
    let input = variable("in", depth);
    let lambda = |inner| reader(model, inner, depth + 1);
    match shape {
        Shape::List(items) => format!("{input}.readList({})", lambda(items)),
        Shape::Map(values) => format!("{input}.readMap({})", lambda(values)),
        Shape::Only(inner) => format!("{input}.readOnlyBranch({})", lambda(inner)),
        Shape::Nullable(null, inner) => {
            format!("{input}.readIndex(2) == {null} ? null : {}", read(model, inner, depth))
        }
        Shape::Class(id) => format!("{}.read({input})", model.classes[*id].reference()),
        Shape::Scalar(Type::Logical(Logical::Decimal { scale, .. })) => format!("{input}.readDecimal({scale})"),
        Shape::Fixed(size, FixedLogical::Decimal { scale, .. }) => format!("{input}.readFixedDecimal({size}, {scale})"),
        Shape::Scalar(_) | Shape::Json(..) | Shape::Fixed(..) => {
            let (method, unit) = method(shape);
            format!("{input}.read{method}({unit})")
        }
    }
}

/// The statements that write a value.
pub(super) fn write(model: &Model<'_>, shape: &Shape, value: &str, depth: usize) -> String {
    let out = variable("out", depth);
    let lambda = |inner| writer(model, inner, depth + 1);
    match shape {
        Shape::List(items) => format!("{out}.writeList({value}, {});", lambda(items)),
        Shape::Map(values) => format!("{out}.writeMap({value}, {});", lambda(values)),
        Shape::Only(inner) => lines([format!("{out}.writeLong(0);"), write(model, inner, value, depth)]),
        Shape::Nullable(null, inner) => {
            block(&format!("if ({out}.writePresence({value}, {null}))"), &write(model, inner, value, depth))
        }
        Shape::Class(id) => format!("{}.write({out}, {value});", model.classes[*id].reference()),
        Shape::Scalar(Type::Int) => format!("{out}.writeLong({value});"),
        Shape::Scalar(Type::Logical(Logical::Decimal { precision, scale })) => {
            format!("{out}.writeDecimal({value}, {precision}, {scale});")
        }
        Shape::Fixed(size, FixedLogical::Decimal { precision, scale }) => {
            format!("{out}.writeFixedDecimal({value}, {size}, {precision}, {scale});")
        }
        Shape::Scalar(_) | Shape::Json(..) | Shape::Fixed(..) => match method(shape) {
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
