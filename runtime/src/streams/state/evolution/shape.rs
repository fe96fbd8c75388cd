//! Finds the end of a function's accumulator from its recorded description, because a build has no Rust type for the
//! functions that it has dropped. This mirrors the encodings of the functions that retract nothing.

use serde_json::Value;
use topology_codec::state_schema::{Function, RowType};
use topology_codec::{Cursor, Decimal};

use super::function::{Measure, measure};
use crate::schema::resolution::{Plan, UnknownSymbols};
use crate::streams::operator::aggregate::{
    Average, Count, CountDistinct, PartialAverage, PartialDistinct, Sum, spilled_list_length,
};

/// The structure of an encoded value.
#[derive(Debug)]
pub(super) enum Shape {
    Measured(Measure),
    Avro(Plan),
    Optional(Box<Self>),
    Array(Box<Self>),
    Prefixed(Measure, Box<Self>),
}

impl Shape {
    /// The shape of an accumulator; `None` if its function or its type is unknown.
    pub(super) fn of(function: &Function, values: &RowType) -> Option<Self> {
        let value = || match values.schemas.first() {
            Some(schema) => Self::of_avro(&serde_json::from_str(&schema.text).ok()?),
            None => Self::of_field(function),
        };
        Some(match function.name.as_str() {
            "count" => Self::Measured(measure::<Count>),
            "avg" => Self::Measured(measure::<Average>),
            "count_distinct" => Self::Measured(measure::<CountDistinct>),
            "sum" => value()?.after(measure::<Sum<()>>),
            "min" | "max" | "fold" => value()?.optional(),
            "first" | "last" => value()?.after(measure::<i64>).optional(),
            "collect" => value()?.array().after(spilled_list_length),
            "collect_set" => value()?.after(measure::<i64>).array(),
            "min_by" | "max_by" => value()?.after(measure::<Vec<u8>>).array(),
            _ => return None,
        })
    }

    /// The shape of an accumulator in a partial aggregate.
    pub(super) fn of_partial(function: &Function, values: &RowType) -> Option<Self> {
        match function.name.as_str() {
            "avg" => Some(Self::Measured(measure::<PartialAverage>)),
            "count_distinct" => Some(Self::Measured(measure::<PartialDistinct>)),
            _ => Self::of(function, values),
        }
    }

    /// Removes one value from the start of `rest`, and returns it.
    pub(super) fn take<'v>(&self, rest: &mut &'v [u8]) -> Option<&'v [u8]> {
        let start = *rest;
        match self {
            Self::Measured(length) => *rest = start.get(length(start)?..)?,
            Self::Avro(plan) => *rest = start.get(plan.transcode_first(start).ok()?.1..)?,
            Self::Optional(value) => {
                if take_number(rest)? != 0 {
                    value.take(rest)?;
                }
            }
            Self::Array(item) => {
                while let count @ 1.. = take_number(rest)? {
                    (0..count).try_for_each(|_| item.take(rest).map(drop))?;
                }
            }
            Self::Prefixed(length, value) => {
                *rest = start.get(length(start)?..)?;
                value.take(rest)?;
            }
        }
        Some(&start[..start.len() - rest.len()])
    }

    /// Outside a named type, bytes are stored as an array, and null is always the first branch.
    fn of_avro(schema: &Value) -> Option<Self> {
        if let Some(branches) = schema.as_array().filter(|branches| branches.iter().any(|one| one == "null")) {
            let [first, second] = &branches[..] else { return None };
            return Some(Self::of_avro(if first == "null" { second } else { first })?.optional());
        }
        Some(match schema["type"].as_str() {
            Some("array") => Self::of_avro(&schema["items"])?.array(),
            Some("map") => Self::of_avro(&schema["values"])?.after(measure::<String>).array(),
            _ if schema == "bytes" => Self::Measured(measure::<Vec<u8>>),
            _ => {
                let text = schema.to_string();
                Self::Avro(Plan::between(&text, &text, UnknownSymbols::Default).ok()?)
            }
        })
    }

    /// The values of a Protobuf or JSON field, which is recorded with a type such as `Option(Vec(I64), First)`.
    fn of_field(function: &Function) -> Option<Self> {
        let mut names = function.fixed_type.as_deref()?.split(['(', ',', ')']).peekable();
        names.next_if_eq(&"Option");
        if matches!(function.name.as_str(), "collect" | "collect_set" | "min_by" | "max_by") {
            names.next_if_eq(&"Vec");
        }
        Self::of_rust(&mut names)
    }

    fn of_rust(names: &mut dyn Iterator<Item = &str>) -> Option<Self> {
        Some(match names.next()? {
            "Option" => Self::of_rust(names)?.optional(),
            "Vec" => Self::of_rust(names)?.array(),
            "Bool" => Self::Measured(measure::<bool>),
            "I32" | "I64" => Self::Measured(measure::<i64>),
            "F32" => Self::Measured(measure::<f32>),
            "F64" => Self::Measured(measure::<f64>),
            "String" => Self::Measured(measure::<String>),
            "Logical" => match names.next()?.split(' ').next()? {
                "Decimal" => Self::Measured(measure::<Decimal<0>>),
                "Uuid" => Self::Measured(measure::<String>),
                _ => Self::Measured(measure::<i64>),
            },
            "Bytes" => Self::Measured(measure::<Vec<u8>>),
            _ => return None,
        })
    }

    fn optional(self) -> Self {
        Self::Optional(Box::new(self))
    }

    fn array(self) -> Self {
        Self::Array(Box::new(self))
    }

    fn after(self, prefix: Measure) -> Self {
        Self::Prefixed(prefix, Box::new(self))
    }
}

fn take_number(rest: &mut &[u8]) -> Option<i64> {
    let mut cursor = Cursor::new(rest);
    let number = cursor.long().ok()?;
    *rest = cursor.rest();
    Some(number)
}
