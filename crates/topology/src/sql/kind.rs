//! The types of SQL, and the types of the fields that hold their values.

use std::fmt;
use std::rc::Rc;

use schema::avro::Logical;
use schema::protobuf::Kind as FieldKind;

use crate::internal::typing::{Named, Type, Types};

/// The type of a value that is not null.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Kind {
    /// The literal `NULL`, before its context has given it a type.
    Null,
    Boolean,
    Integer,
    BigInt,
    /// A `numeric` that holds a `bigint`, such as a sum of those. Its division is not truncated.
    Whole,
    /// A decimal with this scale.
    Numeric(u32),
    Real,
    Double,
    Text,
    Bytes,
    Date,
    Time,
    /// A timestamp, with the type that stores it.
    Timestamp(Logical),
    Interval,
    /// A record, an array, a map, or any other value that has only a Rust type.
    Composite(Type),
    /// A key with fields.
    Row,
}

/// The type of a field, a key or a value.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Storage {
    pub(super) value: Type,
    pub(super) encoding: Encoding,
}

/// What a Rust type stands for.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Encoding {
    Plain,
    /// An enum of Avro or JSON Schema.
    Symbols(Rc<[String]>),
    /// An enum of Protobuf.
    Numbered(Rc<[(i32, String)]>),
    /// A `google.protobuf.Timestamp`.
    ProtobufTime,
}

/// A field of a record.
#[derive(Clone, Debug)]
pub(super) struct Field {
    pub(super) name: String,
    /// Its name in Rust.
    pub(super) ident: String,
    pub(super) storage: Storage,
}

impl Kind {
    pub(super) const INSTANT: Self = Self::Timestamp(Logical::TimestampMicros);
    pub(super) const LOCAL: Self = Self::Timestamp(Logical::LocalTimestampMicros);
    pub(super) const EVENT_TIME: Self = Self::Timestamp(Logical::TimestampMillis);

    pub(super) fn is_integer(&self) -> bool {
        matches!(self, Self::Integer | Self::BigInt | Self::Whole)
    }

    pub(super) fn is_float(&self) -> bool {
        matches!(self, Self::Real | Self::Double)
    }

    /// The scale of an exact number.
    pub(super) fn scale(&self) -> Option<u32> {
        if let Self::Numeric(scale) = self { Some(*scale) } else { self.is_integer().then_some(0) }
    }

    pub(super) fn is_number(&self) -> bool {
        self.is_float() || self.scale().is_some()
    }

    /// Whether it is a date or a timestamp.
    pub(super) fn is_point_in_time(&self) -> bool {
        matches!(self, Self::Date | Self::Timestamp(_))
    }

    /// Whether it is a timestamp with a time zone.
    pub(super) fn is_instant(&self) -> bool {
        matches!(self, Self::Timestamp(Logical::TimestampMillis | Logical::TimestampMicros | Logical::TimestampNanos))
    }

    /// The timestamp that holds a time computed from this one.
    pub(super) fn in_micros(&self) -> Self {
        if self.is_instant() { Self::INSTANT } else { Self::LOCAL }
    }

    /// Whether its values can be compared.
    pub(super) fn is_scalar(&self) -> bool {
        !matches!(self, Self::Composite(_) | Self::Row)
    }

    /// The type of the items, if it is an array.
    pub(super) fn item(&self) -> Option<&Type> {
        if let Self::Composite(Type::Vec(item)) = self { Some(item) } else { None }
    }

    /// The type to which both convert without a cast.
    pub(super) fn common(&self, other: &Self) -> Option<Self> {
        let either = |kind: &Self| self == kind || other == kind;
        Some(match (self, other) {
            (Self::Null, kind) | (kind, Self::Null) => kind.clone(),
            _ if self == other => self.clone(),
            _ if self.is_integer() && other.is_integer() => {
                if either(&Self::Whole) {
                    Self::Whole
                } else {
                    Self::BigInt
                }
            }
            _ if self.is_number() && other.is_number() => {
                self.scale().zip(other.scale()).map_or(Self::Double, |(one, other)| Self::Numeric(one.max(other)))
            }
            (Self::Date, time @ Self::Timestamp(_)) | (time @ Self::Timestamp(_), Self::Date) => time.clone(),
            (Self::Timestamp(_), Self::Timestamp(_)) => {
                if self.is_instant() {
                    Self::INSTANT
                } else {
                    other.in_micros()
                }
            }
            _ => return None,
        })
    }

    /// The type of a field that holds such values; `None` if no schema has one.
    pub(super) fn stored(&self) -> Option<Type> {
        Some(match self {
            Self::Boolean => Type::Bool,
            Self::Integer => Type::I32,
            Self::BigInt | Self::Whole => Type::I64,
            Self::Numeric(scale) => Type::decimal(*scale),
            Self::Real => Type::F32,
            Self::Double => Type::F64,
            Self::Null | Self::Text => Type::String,
            Self::Bytes => Type::Bytes,
            Self::Date => Type::Logical(Logical::Date),
            Self::Time => Type::Logical(Logical::TimeMicros),
            Self::Timestamp(logical) => Type::Logical(*logical),
            Self::Composite(value) => value.stored()?,
            Self::Interval | Self::Row => return None,
        })
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Null => "unknown",
            Self::Boolean => "boolean",
            Self::Integer => "integer",
            Self::BigInt => "bigint",
            Self::Whole | Self::Numeric(_) => "numeric",
            Self::Real => "real",
            Self::Double => "double precision",
            Self::Text => "text",
            Self::Bytes => "bytea",
            Self::Date => "date",
            Self::Time => "time",
            Self::Timestamp(_) if self.is_instant() => "timestamptz",
            Self::Timestamp(_) => "timestamp",
            Self::Interval => "interval",
            Self::Composite(Type::Vec(_)) => "array",
            Self::Composite(Type::Map(_)) => "map",
            Self::Composite(Type::Named(Named::Union(_)) | Type::Unknown) => "union",
            Self::Composite(_) | Self::Row => "record",
        })
    }
}

impl Storage {
    /// A type that is no enum.
    pub(super) fn plain(value: Type) -> Self {
        Self { value, encoding: Encoding::Plain }
    }

    pub(super) fn of(types: &Types<'_>, value: Type) -> Self {
        let encoding = match (value.not_null(), types.symbols(value.not_null())) {
            (_, Some(symbols)) => Encoding::Symbols(symbols.into()),
            (Type::Named(Named::Message(message)), _) if message.full_name() == "google.protobuf.Timestamp" => {
                Encoding::ProtobufTime
            }
            _ => Encoding::Plain,
        };
        Self { value, encoding }
    }

    /// The storage for the values of a type; `None` if no schema has one.
    pub(super) fn for_kind(kind: &Kind, is_nullable: bool) -> Option<Self> {
        kind.stored().map(|value| Self::plain(if is_nullable { value.optional() } else { value }))
    }

    pub(super) fn is_nullable(&self) -> bool {
        self.value.is_nullable()
    }

    /// Whether the two have one Rust type and one meaning, apart from nulls.
    pub(super) fn is_like(&self, other: &Self) -> bool {
        fn is_known(value: &Type) -> bool {
            match value {
                Type::Option(inner) | Type::Vec(inner) | Type::Map(inner) => is_known(inner),
                _ => *value != Type::Unknown,
            }
        }
        let (own, theirs) = (self.value.not_null(), other.value.not_null());
        is_known(own) && is_known(theirs) && own.may_be(theirs) && self.encoding == other.encoding
    }

    /// The type that a query sees.
    pub(super) fn kind(&self) -> Kind {
        match (&self.encoding, self.value.not_null()) {
            (Encoding::ProtobufTime, _) => Kind::INSTANT,
            (Encoding::Symbols(_) | Encoding::Numbered(_), _) | (_, Type::String | Type::Logical(Logical::Uuid)) => {
                Kind::Text
            }
            (_, Type::Bool) => Kind::Boolean,
            (_, Type::I32) => Kind::Integer,
            (_, Type::I64 | Type::Unsigned(_)) => Kind::BigInt,
            (_, Type::F32) => Kind::Real,
            (_, Type::F64) => Kind::Double,
            (_, Type::Bytes) => Kind::Bytes,
            (_, Type::Logical(Logical::Decimal { scale, .. })) => Kind::Numeric(*scale),
            (_, Type::Logical(Logical::Date)) => Kind::Date,
            (_, Type::Logical(Logical::TimeMillis | Logical::TimeMicros)) => Kind::Time,
            (_, Type::Logical(logical)) => Kind::Timestamp(*logical),
            (_, other) => Kind::Composite(other.clone()),
        }
    }

    /// The names of the values, if it is an enum.
    pub(super) fn symbols(&self) -> Option<Vec<&str>> {
        match &self.encoding {
            Encoding::Symbols(symbols) => Some(symbols.iter().map(String::as_str).collect()),
            Encoding::Numbered(symbols) => Some(symbols.iter().map(|(_, name)| name.as_str()).collect()),
            Encoding::Plain | Encoding::ProtobufTime => None,
        }
    }
}

/// The fields of a record; none for any other type.
pub(super) fn fields(types: &Types<'_>, record: &Type) -> Vec<Field> {
    let numbered = |name: &str| {
        let Type::Named(Named::Message(message)) = record else { return None };
        let field = message.get_field_by_name(name).filter(|field| !field.is_list())?;
        let FieldKind::Enum(symbols) = field.kind() else { return None };
        Some(Encoding::Numbered(symbols.values().map(|value| (value.number(), value.name().to_owned())).collect()))
    };
    let fields = types.members(record).into_iter().map(|member| {
        let storage = Storage::of(types, member.value);
        let storage = Storage { encoding: numbered(&member.name).unwrap_or(storage.encoding), ..storage };
        Field { name: member.name, ident: member.ident, storage }
    });
    fields.collect()
}

/// The items that a name refers to: those that have it exactly, or else those that differ only in case, or else in `_`.
pub(super) fn named<'i, T>(items: impl Iterator<Item = &'i T>, name: &str, of: impl Fn(&T) -> &str) -> Vec<&'i T> {
    let letters = |name: &str| name.to_lowercase().replace('_', "");
    let tests: [&dyn Fn(&str) -> bool; 3] =
        [&|own| own == name, &|own| own.to_lowercase() == name.to_lowercase(), &|own| letters(own) == letters(name)];
    let items: Vec<&T> = items.collect();
    let mut found = tests.iter().map(|test| items.iter().copied().filter(|item| test(of(item))).collect::<Vec<_>>());
    found.find(|found| !found.is_empty()).unwrap_or_default()
}
