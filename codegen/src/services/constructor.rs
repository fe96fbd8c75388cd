//! Constructs records from a subset of their fields; the others get their schema defaults.
//!
//! Avro records use `new`, which takes the fields without a default; the types of other formats use `Default`.

use proc_macro2::{Ident, TokenStream};
use quote::quote;
use schema::avro::TypeId;
use topology::internal::ir::SchemaId;

use super::fields::{self, Field};
use super::names::{Names, ident};
use super::types::path;
use crate::internal::events::constructor::{self, Signature};

/// A value for a field.
pub(crate) struct Value<'a> {
    pub(crate) field: &'a Field,
    /// The expression that computes the value.
    pub(crate) code: TokenStream,
    /// Whether the value is converted with `into`.
    pub(crate) is_converted: bool,
}

impl Value<'_> {
    fn converted(&self) -> TokenStream {
        let code = &self.code;
        if self.is_converted { quote!(#code.into()) } else { code.clone() }
    }

    fn initializer(&self) -> TokenStream {
        self.field.initializer(&self.converted())
    }
}

impl Names<'_> {
    /// An expression that constructs a record from these values.
    pub(crate) fn construct(&self, schema: SchemaId, values: &[Value<'_>]) -> TokenStream {
        let record = self.schema(schema);
        let all = fields::all(self, schema);
        let value_of = |field: &Field| values.iter().find(|value| value.field.ident == field.ident);
        let is_whole = !self.catalog.has_rest(schema) && all.iter().all(|field| value_of(field).is_some());
        let initializers = values.iter().map(Value::initializer);
        if is_whole {
            return quote!(#record { #(#initializers),* });
        }
        let Some(root) = self.topology[schema].avro_root() else {
            return quote!(#record { #(#initializers,)* ..::core::default::Default::default() });
        };
        let signature = self.signature(root);
        let arguments = signature.field_indexes.iter().map(|index| match value_of(&all[*index]) {
            // A string parameter accepts any `Into<String>`; a struct field does not.
            Some(value) if signature.parameters.is_none() => value.code.clone(),
            Some(value) => value.converted(),
            None => {
                let reason = format!(
                    "the default of `{}` cannot be expressed in Rust; set the field explicitly",
                    all[*index].name
                );
                quote!(::core::compile_error!(#reason))
            }
        });
        let new = self.new_record(root, &signature, &arguments.collect::<Vec<_>>());
        let is_taken =
            |value: &Value<'_>| signature.field_indexes.iter().any(|index| all[*index].ident == value.field.ident);
        let others: Vec<TokenStream> = values.iter().filter(|value| !is_taken(value)).map(Value::initializer).collect();
        if others.is_empty() { new } else { quote!(#record { #(#others,)* ..#new }) }
    }

    pub(crate) fn signature(&self, record: TypeId) -> Signature<'_> {
        constructor::signature(&self.topology.avro, &self.types, &self.companions, record)
    }

    /// A call of `new` with these arguments.
    pub(crate) fn new_record(&self, id: TypeId, signature: &Signature<'_>, arguments: &[TokenStream]) -> TokenStream {
        let record = self.record(id);
        let Some(parameters) = signature.parameters else { return quote!(#record::new(#(#arguments),*)) };
        let parameters = path(parameters);
        let fields = self.types.fields(id);
        let names = signature.field_indexes.iter().map(|index| -> Ident { ident(&fields[*index].ident) });
        quote!(#record::new(#parameters { #(#names: #arguments),* }))
    }
}
