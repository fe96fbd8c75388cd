//! Record fields in every format, as inputs of expressions and outputs of maps.

use proc_macro2::TokenStream;
use quote::quote;
use schema::avro::NamedKind;
use topology::internal::ir::{Payload, SchemaId, SchemaKind};
use topology::internal::rust::json::Shape;
use topology::internal::rust::{RustField, RustType, record};

use super::names::{Names, ident};
use crate::internal::events::json::ObjectMember;
use crate::internal::events::protobuf::{Accepts, MessageField};

/// A field of a record.
#[derive(Clone, Debug)]
pub(crate) struct Field {
    pub(crate) name: String,
    pub(crate) ident: String,
    /// How it is bound in an expression.
    pub(crate) bound: Bound,
    pub(crate) rust_type: TokenStream,
    /// The same type, if Avro has an equivalent. For other formats, only [`target`] looks it up.
    pub(crate) value_type: Option<RustType>,
    /// The return type of an expression that computes it.
    pub(crate) return_type: TokenStream,
    /// Whether that value is converted with `into`.
    pub(crate) is_converted: bool,
    /// If it is in a `oneof`: its variant, and whether the value is boxed. Expressions see only the `oneof`.
    variant: Option<(TokenStream, bool)>,
    pub(crate) is_deprecated: bool,
}

/// How a field is bound in an expression.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bound {
    /// As a `&str`.
    Text,
    /// As a copy.
    Copy,
    /// As a reference.
    Reference,
}

/// The fields of a payload that expressions can name.
pub(crate) fn in_scope(names: &Names<'_>, payload: Payload) -> Vec<Field> {
    let Payload::Schema(schema) = payload else { return Vec::new() };
    let mut fields = all(names, schema);
    fields.retain(|field| field.variant.is_none());
    fields
}

/// The field of a record that has this name in the schema.
pub(crate) fn target(names: &Names<'_>, record: SchemaId, name: &str) -> Option<Field> {
    let mut field = all(names, record).into_iter().find(|field| field.name == name)?;
    if field.value_type.is_none() {
        field.value_type = record::aggregated_type(&names.topology[record], &names.topology.avro, name);
    }
    Some(field)
}

/// Every field of a record, including both a `oneof` and its members.
pub(super) fn all(names: &Names<'_>, schema: SchemaId) -> Vec<Field> {
    match &names.topology[schema].kind {
        SchemaKind::Avro { root } => {
            let NamedKind::Record(declared) = &names.topology.avro.get(*root).kind else { return Vec::new() };
            let fields = declared.iter().zip(names.types.fields(*root));
            fields.map(|(declared, field)| of_avro(names, &declared.name, field)).collect()
        }
        SchemaKind::Protobuf { .. } => names.catalog.message_fields(schema).into_iter().map(of_message).collect(),
        SchemaKind::Json { .. } => names.catalog.object_members(schema).into_iter().map(of_object).collect(),
    }
}

impl Field {
    fn new(name: &str, ident: &str, bound: Bound, rust_type: TokenStream) -> Self {
        Self {
            name: name.to_owned(),
            ident: ident.to_owned(),
            bound,
            return_type: rust_type.clone(),
            rust_type,
            value_type: None,
            is_converted: false,
            variant: None,
            is_deprecated: false,
        }
    }

    fn converted(self, return_type: TokenStream) -> Self {
        Self { return_type, is_converted: true, ..self }
    }

    /// Whether its expression may return any string type.
    pub(crate) fn is_text(&self) -> bool {
        self.bound == Bound::Text
    }

    /// The field initializer for `value` in a struct literal.
    pub(crate) fn initializer(&self, value: &TokenStream) -> TokenStream {
        let name = ident(&self.ident);
        match &self.variant {
            None => quote!(#name: #value),
            Some((path, false)) => quote!(#name: Some(#path(#value))),
            Some((path, true)) => quote!(#name: Some(#path(Box::new(#value)))),
        }
    }
}

fn of_avro(names: &Names<'_>, name: &str, field: &RustField) -> Field {
    let rust_type = names.rust_type(&field.rust_type);
    let bound = match &field.rust_type {
        RustType::String => Bound::Text,
        rust_type if names.types.is_copy(rust_type) => Bound::Copy,
        _ => Bound::Reference,
    };
    let base = Field { value_type: Some(field.rust_type.clone()), ..Field::new(name, &field.ident, bound, rust_type) };
    // The function returns any `Into<String>`, so that `&str` fields need no `.to_owned()`.
    if bound == Bound::Text { base.converted(quote!(impl Into<String>)) } else { base }
}

fn of_message(field: MessageField) -> Field {
    let bound = match field.accepts {
        Accepts::Text => Bound::Text,
        Accepts::Copy | Accepts::Enum => Bound::Copy,
        Accepts::Itself => Bound::Reference,
    };
    let base = Field::new(&field.name, &field.ident, bound, field.rust_type);
    let base = match field.accepts {
        Accepts::Text => base.converted(quote!(impl Into<String>)),
        Accepts::Enum => base.converted(quote!(impl Into<i32>)),
        Accepts::Copy | Accepts::Itself => base,
    };
    Field { variant: field.variant, is_deprecated: field.is_deprecated, ..base }
}

fn of_object(member: ObjectMember) -> Field {
    let bound = match &member.shape {
        Shape::Text if !member.is_logical => Bound::Text,
        _ if member.is_copy => Bound::Copy,
        _ => Bound::Reference,
    };
    let rust_type = member.rust_type;
    let base = Field::new(&member.key, &member.ident, bound, rust_type.clone());
    match &member.shape {
        Shape::Text if !member.is_logical => base.converted(quote!(impl Into<String>)),
        Shape::Any(_) => base.converted(quote!(impl Into<#rust_type>)),
        _ => base,
    }
}
