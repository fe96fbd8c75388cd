//! Schema defaults as Rust expressions.
//!
//! A default is JSON that was validated against its type. Some cannot be expressed in Rust (see
//! [`topology::internal::rust::default`]); the record then has no `Default`.

use std::collections::BTreeMap;

use proc_macro2::{Literal, TokenStream};
use quote::quote;
use schema::avro::{Field, FixedLogical, Logical, NamedKind, Type, TypeId};
use schema::json::{Json, JsonKind, Member};
use topology::internal::rust::{RustType, UnionId, default};

use super::source::{Scope, ident};

/// Whether the field has no default and is not nullable.
pub(super) fn is_required(field: &Field) -> bool {
    let has_null = match &field.schema {
        Type::Null => true,
        Type::Union(branches) => branches.len() > 1 && branches.contains(&Type::Null),
        _ => false,
    };
    field.default.is_none() && !has_null
}

/// The value of an omitted field: the schema default, or null if it is nullable.
pub(super) fn of_field(scope: &Scope<'_>, field: &Field, rust_type: &RustType) -> Option<TokenStream> {
    match &field.default {
        Some(json) => Defaults::new(scope).value(rust_type, json),
        None if is_required(field) => None,
        None if *rust_type == RustType::Unit => Some(quote!(())),
        None => Some(quote!(None)),
    }
}

/// Builds the default expression of one field.
struct Defaults<'a> {
    scope: &'a Scope<'a>,
    /// Memoized results by JSON value and named type, so that union branches are not tried repeatedly. An entry in
    /// progress is `None`, which terminates a recursive default.
    known: BTreeMap<(*const Json, TypeId), Option<TokenStream>>,
}

impl<'a> Defaults<'a> {
    fn new(scope: &'a Scope<'a>) -> Self {
        Self { scope, known: BTreeMap::new() }
    }

    fn value(&mut self, rust_type: &RustType, json: &Json) -> Option<TokenStream> {
        match (rust_type, &json.kind) {
            (RustType::Unit, JsonKind::Null) => Some(quote!(())),
            (RustType::Bool, JsonKind::Bool(value)) => Some(quote!(#value)),
            (RustType::I32, JsonKind::Number(text)) => text.parse::<i32>().ok().map(|value| integer(value.into())),
            (RustType::I64, JsonKind::Number(text)) => text.parse::<i64>().ok().map(|value| integer(value.into())),
            (RustType::F32, JsonKind::Number(text)) => single(text.parse().ok()?),
            (RustType::F64, JsonKind::Number(text)) => double(text.parse().ok()?),
            (RustType::Bytes, JsonKind::String(text)) => {
                let items: Vec<TokenStream> = default::bytes(text)?.into_iter().map(byte).collect();
                Some(vec_of(&items))
            }
            (RustType::String, JsonKind::String(text)) => Some(string(text)),
            (RustType::Logical(logical), _) => logical_value(*logical, json),
            (RustType::Option(..), JsonKind::Null) => Some(quote!(None)),
            (RustType::Option(inner, _), _) => self.value(inner, json).map(|value| quote!(Some(#value))),
            (RustType::Vec(inner), JsonKind::Array(items)) => {
                let items: Option<Vec<TokenStream>> = items.iter().map(|item| self.value(inner, item)).collect();
                items.map(|items| vec_of(&items))
            }
            (RustType::Map(inner), JsonKind::Object(members)) => self.map(inner, members),
            (RustType::Boxed(inner), _) => self.value(inner, json).map(|value| quote!(::std::boxed::Box::new(#value))),
            (RustType::Named(id), _) => self.named(*id, json),
            (RustType::Union(id), _) => self.union(*id, json),
            _ => None,
        }
    }

    fn map(&mut self, inner: &RustType, members: &[Member]) -> Option<TokenStream> {
        if members.is_empty() {
            return Some(quote!(::std::collections::BTreeMap::new()));
        }
        let mut entries = Vec::with_capacity(members.len());
        for member in members {
            let (key, value) = (string(&member.key), self.value(inner, &member.value)?);
            entries.push(quote!((#key, #value)));
        }
        Some(quote!(::std::collections::BTreeMap::from([#(#entries),*])))
    }

    fn union(&mut self, id: UnionId, json: &Json) -> Option<TokenStream> {
        let union = self.scope.types().union(id);
        if union.null.is_some() && json.kind == JsonKind::Null {
            return Some(quote!(None));
        }
        let path = self.scope.path(&union.path);
        let value = union.variants.iter().find_map(|variant| {
            let (name, value) = (ident(&variant.ident), self.value(&variant.rust_type, json)?);
            Some(quote!(#path::#name(#value)))
        })?;
        Some(if union.null.is_some() { quote!(Some(#value)) } else { value })
    }

    fn named(&mut self, id: TypeId, json: &Json) -> Option<TokenStream> {
        let key = (std::ptr::from_ref(json), id);
        if let Some(known) = self.known.get(&key) {
            return known.clone();
        }
        self.known.insert(key, None);
        let value = self.definition(id, json);
        self.known.insert(key, value.clone());
        value
    }

    fn definition(&mut self, id: TypeId, json: &Json) -> Option<TokenStream> {
        let scope = self.scope;
        let path = scope.path(scope.types().path(id));
        match (&scope.named(id).kind, &json.kind) {
            (NamedKind::Record(fields), JsonKind::Object(_)) => {
                let mut members = Vec::with_capacity(fields.len());
                for (field, rust_field) in fields.iter().zip(scope.types().fields(id)) {
                    let member = json.get(&field.name).or(field.default.as_ref())?;
                    let (name, value) = (ident(&rust_field.ident), self.value(&rust_field.rust_type, member)?);
                    members.push(quote!(#name: #value));
                }
                Some(quote!(#path { #(#members),* }))
            }
            (NamedKind::Enum { symbols, .. }, JsonKind::String(text)) => {
                let position = symbols.iter().position(|symbol| *symbol.name == **text)?;
                let variant = ident(scope.types().symbols(id).get(position)?);
                Some(quote!(#path::#variant))
            }
            (NamedKind::Fixed { size, logical }, JsonKind::String(text)) => {
                let bytes = default::bytes(text).filter(|bytes| bytes.len() == *size as usize)?;
                fixed_value(*logical, &bytes).map(|value| quote!(#path(#value)))
            }
            _ => None,
        }
    }
}

fn logical_value(logical: Logical, json: &Json) -> Option<TokenStream> {
    let scalar = |name: &str| {
        let JsonKind::Number(text) = &json.kind else { return None };
        let (name, value) = (ident(name), integer(text.parse().ok()?));
        Some(quote!(::topology_codec::#name(#value)))
    };
    match logical {
        Logical::Date => scalar("Date"),
        Logical::TimeMillis => scalar("TimeMillis"),
        Logical::TimeMicros => scalar("TimeMicros"),
        Logical::TimestampMillis => scalar("TimestampMillis"),
        Logical::TimestampMicros => scalar("TimestampMicros"),
        Logical::TimestampNanos => scalar("TimestampNanos"),
        Logical::LocalTimestampMillis => scalar("LocalTimestampMillis"),
        Logical::LocalTimestampMicros => scalar("LocalTimestampMicros"),
        Logical::LocalTimestampNanos => scalar("LocalTimestampNanos"),
        Logical::Uuid => {
            let number: Literal = format!("0x{:032x}", default::uuid(json.as_str()?)?).parse().ok()?;
            Some(quote!(::topology_codec::Uuid::from_u128(#number)))
        }
        Logical::Decimal { .. } => {
            let number = integer(default::decimal(json.as_str()?)?);
            Some(quote!(::topology_codec::Decimal::from_unscaled(#number)))
        }
    }
}

/// The inner value of a fixed's newtype; `None` for a decimal, whose constructor is fallible.
fn fixed_value(logical: Option<FixedLogical>, bytes: &[u8]) -> Option<TokenStream> {
    let array = bytes.iter().map(|value| byte(*value));
    match logical {
        None => Some(quote!([#(#array),*])),
        Some(FixedLogical::Uuid) => Some(quote!(::topology_codec::Uuid::from_bytes([#(#array),*]))),
        Some(FixedLogical::Duration) => {
            let part = |at: usize| bytes.get(at..at + 4)?.try_into().ok().map(u32::from_le_bytes);
            let [months, days, millis] = [part(0)?, part(4)?, part(8)?].map(Literal::u32_unsuffixed);
            Some(quote!(::topology_codec::Duration { months: #months, days: #days, millis: #millis }))
        }
        Some(FixedLogical::Decimal { .. }) => None,
    }
}

fn byte(value: u8) -> TokenStream {
    let value = Literal::u8_unsuffixed(value);
    quote!(#value)
}

fn vec_of(items: &[TokenStream]) -> TokenStream {
    if items.is_empty() { quote!(::std::vec::Vec::new()) } else { quote!(::std::vec::Vec::from([#(#items),*])) }
}

fn string(text: &str) -> TokenStream {
    if text.is_empty() { quote!(::std::string::String::new()) } else { quote!(::std::string::String::from(#text)) }
}

fn integer(value: i128) -> TokenStream {
    let magnitude = Literal::u128_unsuffixed(value.unsigned_abs());
    if value < 0 { quote!(-#magnitude) } else { quote!(#magnitude) }
}

fn single(value: f32) -> Option<TokenStream> {
    // The shortest representation that round-trips as an `f32`.
    number(value.is_finite(), value.is_sign_negative(), &format!("{:?}", value.abs()))
}

fn double(value: f64) -> Option<TokenStream> {
    number(value.is_finite(), value.is_sign_negative(), &format!("{:?}", value.abs()))
}

fn number(is_finite: bool, is_negative: bool, magnitude: &str) -> Option<TokenStream> {
    let magnitude: Literal = if is_finite { magnitude.parse().ok()? } else { return None };
    Some(if is_negative { quote!(-#magnitude) } else { quote!(#magnitude) })
}
