//! The type of a value in an expression, and the rules by which types match and convert.
//!
//! References and boxes are not tracked, and `&str` is a string. Each rule answers whether something *may* compile, so
//! only `false` is certain.

use std::sync::Arc;

use schema::Format;
use schema::avro::{Logical, TypeId};
use schema::protobuf::MessageDescriptor;

use super::catalog::Member;
use crate::internal::rust::json::DefinitionId;
use crate::internal::rust::{RustType, UnionId};

/// The most digits that a computed decimal can have.
const MAX_PRECISION: u32 = 38;

/// The type of a value.
#[derive(Clone, Debug, PartialEq)]
pub enum Type {
    /// Only the compiler knows it.
    Unknown,
    /// `()`.
    Unit,
    /// `bool`.
    Bool,
    /// `i32`.
    I32,
    /// `i64`.
    I64,
    /// An unsigned integer type, by its name.
    Unsigned(&'static str),
    /// `f32`.
    F32,
    /// `f64`.
    F64,
    /// An integer literal without a suffix.
    Integer,
    /// A floating-point literal without a suffix.
    Float,
    /// `Vec<u8>`.
    Bytes,
    /// `String`.
    String,
    /// The codec's type for a logical type.
    Logical(Logical),
    /// `AnyDecimal`, with its scale if that is known.
    AnyDecimal(Option<u32>),
    /// The result of dividing decimals, before it is rounded.
    Quotient,
    /// `Option`.
    Option(Box<Type>),
    /// `Vec`.
    Vec(Box<Type>),
    /// A map with string keys.
    Map(Box<Type>),
    /// An iterator over this type.
    Iterator(Box<Type>),
    /// A `Result` with any error.
    Result(Box<Type>),
    /// A tuple.
    Tuple(Vec<Type>),
    /// A generated struct or enum.
    Named(Named),
}

/// A generated struct or enum.
#[derive(Clone, Debug, PartialEq)]
pub enum Named {
    /// An Avro record, enum or fixed.
    Avro(TypeId),
    /// An Avro union. It may be in an `Option`.
    Union(UnionId),
    /// A Protobuf message.
    Message(MessageDescriptor),
    /// A type of a JSON Schema.
    Json(DefinitionId),
    /// A record that has no schema yet, or a variable such as `window`.
    Record(Arc<Record>),
}

/// A record without a schema.
#[derive(Debug, PartialEq)]
pub struct Record {
    pub(crate) name: String,
    /// The name of the Avro record that it will become, if any.
    pub(crate) full_name: Option<String>,
    pub(crate) members: Vec<Member>,
}

impl Type {
    /// A decimal with this scale and the largest precision.
    pub(crate) fn decimal(scale: u32) -> Self {
        Self::Logical(Logical::Decimal { precision: MAX_PRECISION.max(scale), scale })
    }

    pub(crate) fn optional(self) -> Self {
        Self::Option(Box::new(self))
    }

    pub(crate) fn list(self) -> Self {
        Self::Vec(Box::new(self))
    }

    pub(crate) fn is_nullable(&self) -> bool {
        matches!(self, Self::Option(_))
    }

    /// The type without its `Option`, if it has one.
    pub fn not_null(&self) -> &Self {
        if let Self::Option(inner) = self { inner } else { self }
    }

    /// The type of the values over which it iterates.
    pub(crate) fn item(self) -> Self {
        match self {
            Self::Vec(item) | Self::Option(item) | Self::Iterator(item) | Self::Result(item) => *item,
            _ => Self::Unknown,
        }
    }

    pub(crate) fn is_integer(&self) -> bool {
        matches!(self, Self::I32 | Self::I64 | Self::Unsigned(_) | Self::Integer)
    }

    pub(crate) fn is_float(&self) -> bool {
        matches!(self, Self::F32 | Self::F64 | Self::Float)
    }

    pub(crate) fn is_decimal(&self) -> bool {
        matches!(self, Self::Logical(Logical::Decimal { .. }) | Self::AnyDecimal(_))
    }

    /// The number of decimal places of an exact number, if it is known.
    pub(crate) fn scale(&self) -> Option<u32> {
        match self {
            Self::Logical(Logical::Decimal { scale, .. }) => Some(*scale),
            Self::AnyDecimal(scale) => *scale,
            _ => self.is_integer().then_some(0),
        }
    }

    /// The only schema format that can contain it, if there is one.
    pub(crate) fn format(&self) -> Option<Format> {
        match self {
            Self::Option(inner) | Self::Vec(inner) | Self::Map(inner) => inner.format(),
            Self::Named(Named::Avro(_) | Named::Union(_)) => Some(Format::Avro),
            Self::Named(Named::Message(_)) => Some(Format::Protobuf),
            Self::Named(Named::Json(_)) => Some(Format::Json),
            Self::Named(Named::Record(record)) => record.members.iter().find_map(|member| member.value.format()),
            _ => None,
        }
    }

    /// Whether it is or contains a record that has no schema file.
    pub(crate) fn has_inferred_record(&self) -> bool {
        match self {
            Self::Option(inner) | Self::Vec(inner) | Self::Map(inner) => inner.has_inferred_record(),
            _ => matches!(self, Self::Named(Named::Record(_))),
        }
    }

    /// The type of a field that holds such values; `None` if it is not known completely.
    pub(crate) fn stored(&self) -> Option<Self> {
        Some(match self {
            Self::Integer | Self::Unsigned(_) => Self::I64,
            Self::Float => Self::F64,
            Self::AnyDecimal(scale) => Self::decimal((*scale)?),
            Self::Option(inner) if !inner.is_nullable() => inner.stored()?.optional(),
            // The items of a collection are not converted.
            Self::Vec(item) | Self::Map(item) if item.stored()? == **item => self.clone(),
            Self::Vec(item) if matches!(**item, Self::Integer | Self::Float) => item.stored()?.list(),
            Self::Unknown | Self::Unit | Self::Quotient | Self::Iterator(_) | Self::Result(_) | Self::Tuple(_) => {
                return None;
            }
            Self::Option(_) | Self::Vec(_) | Self::Map(_) => return None,
            known => known.clone(),
        })
    }

    /// The type of a JSON property that holds such values.
    pub(crate) fn in_json(self) -> Self {
        match self {
            Self::I32 => Self::I64,
            Self::F32 => Self::F64,
            Self::Option(inner) => inner.in_json().optional(),
            other => other,
        }
    }

    /// The type of two values that Rust requires to have the same type, such as the branches of an `if`.
    pub(crate) fn unify(self, other: Self) -> Self {
        if self.is_mixed_with(&other) {
            return Self::AnyDecimal(self.scale().zip(other.scale()).map(|(one, other)| one.max(other)));
        }
        match (self, other) {
            (Self::AnyDecimal(scale), other) | (other, Self::AnyDecimal(scale)) => {
                Self::AnyDecimal(scale.zip(other.scale()).map(|(one, other)| one.max(other)))
            }
            (Self::Option(one), Self::Option(other)) => one.unify(*other).optional(),
            (Self::Vec(one), Self::Vec(other)) => one.unify(*other).list(),
            (one @ Self::Logical(Logical::Decimal { scale, .. }), other)
            | (other, one @ Self::Logical(Logical::Decimal { scale, .. }))
                if one != other =>
            {
                Self::decimal(scale)
            }
            (Self::Integer | Self::Float, known) if known != Self::Unknown => known,
            (Self::Unknown, known) | (known, _) => known,
        }
    }

    /// Whether these are exact numbers of different Rust types, of which one is a decimal.
    pub(super) fn is_mixed_with(&self, other: &Self) -> bool {
        self.is_exact() && other.is_exact() && (self.is_decimal() || other.is_decimal()) && !self.may_be(other)
    }

    /// Whether it is an integer or a decimal.
    pub fn is_exact(&self) -> bool {
        self.is_decimal() || self.is_integer()
    }

    /// Whether the two may be the same Rust type.
    pub(crate) fn may_be(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Unknown, _)
            | (_, Self::Unknown)
            | (Self::AnyDecimal(_), Self::AnyDecimal(_))
            | (Self::Named(Named::Union(_)), Self::Option(_))
            | (Self::Option(_), Self::Named(Named::Union(_))) => true,
            (Self::Integer, number) | (number, Self::Integer) => number.is_integer(),
            (Self::Float, number) | (number, Self::Float) => number.is_float(),
            (Self::Option(one), Self::Option(other))
            | (Self::Vec(one), Self::Vec(other))
            | (Self::Map(one), Self::Map(other))
            | (Self::Result(one), Self::Result(other)) => one.may_be(other),
            (Self::Bytes, Self::Vec(item)) | (Self::Vec(item), Self::Bytes) => item.may_be(&Self::Unsigned("u8")),
            (Self::Tuple(one), Self::Tuple(other)) => one.iter().zip(other).all(|(one, other)| one.may_be(other)),
            // Each schema file has its own descriptors, also of the files that it imports.
            (Self::Named(Named::Message(one)), Self::Named(Named::Message(other))) => one.name() == other.name(),
            // The precision is no part of the Rust type.
            (Self::Logical(Logical::Decimal { .. }), Self::Logical(Logical::Decimal { .. })) => {
                self.scale() == other.scale()
            }
            _ => self == other,
        }
    }

    /// Whether the value may convert to a field of this type by itself, as the runtime's `IntoField` does.
    pub(crate) fn may_fill(&self, field: &Self) -> bool {
        let value = if field.is_nullable() { self.not_null() } else { self };
        self.may_be(field)
            || value.may_be(field.not_null())
            || match (value, field.not_null()) {
                (Self::I32 | Self::Unsigned(_), Self::I64)
                | (Self::Unsigned("u8" | "u16"), Self::I32)
                | (Self::Unsigned("u32"), Self::Unsigned("u64"))
                | (Self::F32 | Self::I32 | Self::Integer, Self::F64) => true,
                (Self::Unsigned(_), _) => false,
                (_, Self::Logical(Logical::Decimal { .. })) => value.is_decimal() || value.is_integer(),
                _ => false,
            }
    }

    /// Whether `Into` may convert the value to this type.
    pub(crate) fn may_convert(&self, target: &Self) -> bool {
        let inside = |logical: &Logical| match logical {
            Logical::Date | Logical::TimeMillis => Some(Self::I32),
            Logical::Uuid | Logical::Decimal { .. } => None,
            _ => Some(Self::I64),
        };
        self.may_be(target)
            || match (self, target) {
                (Self::Integer | Self::I32 | Self::Unsigned("u8" | "u16" | "u32"), Self::I64 | Self::F64)
                | (Self::Unsigned("u8" | "u16"), Self::I32 | Self::F32)
                | (Self::F32, Self::F64)
                | (Self::Bool, Self::I32 | Self::I64 | Self::F32 | Self::F64)
                | (Self::String, Self::Bytes) => true,
                (Self::Logical(logical), number) | (number, Self::Logical(logical)) => {
                    inside(logical).is_some_and(|inside| inside.may_be(number))
                        || matches!(target, Self::Option(inner) if self.may_be(inner))
                }
                // Each branch of a union converts to the union, and the property of a plain JSON key to that key.
                (_, Self::Named(Named::Union(_) | Named::Json(_) | Named::Message(_))) => {
                    !matches!(self, Self::Named(Named::Union(_)))
                }
                (_, Self::Option(inner)) => self.may_be(inner),
                _ => false,
            }
    }
}

impl From<&RustType> for Type {
    fn from(rust: &RustType) -> Self {
        match rust {
            RustType::Unit => Self::Unit,
            RustType::Bool => Self::Bool,
            RustType::I32 => Self::I32,
            RustType::I64 => Self::I64,
            RustType::F32 => Self::F32,
            RustType::F64 => Self::F64,
            RustType::Bytes => Self::Bytes,
            RustType::String => Self::String,
            RustType::Logical(logical) => Self::Logical(*logical),
            RustType::Option(inner, _) => Self::from(&**inner).optional(),
            RustType::Vec(item) => Self::from(&**item).list(),
            RustType::Map(value) => Self::Map(Box::new(Self::from(&**value))),
            RustType::Boxed(inner) => Self::from(&**inner),
            RustType::Named(id) => Self::Named(Named::Avro(*id)),
            RustType::Union(id) => Self::Named(Named::Union(*id)),
        }
    }
}
