//! A record's `new`, which takes the fields that have no default and are not nullable. A record without such fields
//! also implements `Default`.
//!
//! Schemas evolve by adding fields with defaults, so calls of `new` still compile after most changes. Up to seven
//! fields are positional parameters; more would be unreadable without names, and are passed as a struct.

use std::collections::{BTreeMap, BTreeSet};

use proc_macro2::{Ident, TokenStream};
use quote::quote;
use schema::avro::{Field, NamedKind, Schemas, TypeId};
use topology::internal::rust::{RustField, RustType, RustTypes, TypePath};

use super::companions::Companions;
use super::source::{Scope, Source, ident};
use super::{default, doc};

/// The maximum number of positional parameters of `new`.
pub(crate) const MAX_PARAMETERS: usize = 7;

const DOC: &str = " Creates a record from the required fields. Other fields get their schema default, or `None`.";

/// Whether the fields are passed as a struct.
pub(super) fn has_struct(fields: &[Field]) -> bool {
    fields.iter().filter(|field| default::is_required(field)).count() > MAX_PARAMETERS
}

/// What generated services need to know to call `new`.
pub(crate) struct Signature<'a> {
    /// The indexes of the fields that `new` takes.
    pub(crate) field_indexes: Vec<usize>,
    /// The argument struct, if there are many fields.
    pub(crate) parameters: Option<&'a TypePath>,
}

pub(crate) fn signature<'a>(
    avro: &Schemas,
    types: &RustTypes,
    companions: &'a Companions,
    record: TypeId,
) -> Signature<'a> {
    let (roots, contracts, others) = (BTreeSet::new(), BTreeMap::new(), TokenStream::new());
    let source = Source { name: "", avro, types, companions, roots: &roots, contracts: &contracts, others: &others };
    let scope = Scope { source, modules: &[] };
    let NamedKind::Record(fields) = &avro.get(record).kind else {
        return Signature { field_indexes: Vec::new(), parameters: None };
    };
    let pairs = fields.iter().zip(types.fields(record)).enumerate();
    let taken =
        pairs.filter(|(_, (field, rust_field))| default::of_field(&scope, field, &rust_field.rust_type).is_none());
    Signature { field_indexes: taken.map(|(index, _)| index).collect(), parameters: companions.required(record) }
}

/// A field of the record.
struct Initializer<'a> {
    field: &'a Field,
    name: Ident,
    rust_type: &'a RustType,
    /// The value of the field if `new` does not take it.
    default: Option<TokenStream>,
}

/// Generates `new`, and its argument struct if there are many fields.
pub(super) fn definition(scope: &Scope<'_>, id: TypeId, fields: &[Field]) -> TokenStream {
    let record = ident(&scope.types().path(id).ident);
    let pairs = fields.iter().zip(scope.types().fields(id));
    let initializers: Vec<Initializer<'_>> =
        pairs.map(|(field, rust_field)| Initializer::new(scope, field, rust_field)).collect();
    match scope.source.companions.required(id) {
        Some(path) => with_struct(scope, &record, &ident(&path.ident), &initializers),
        None => with_parameters(scope, &record, &initializers),
    }
}

impl<'a> Initializer<'a> {
    fn new(scope: &Scope<'_>, field: &'a Field, rust_field: &'a RustField) -> Self {
        let rust_type = &rust_field.rust_type;
        let default = default::of_field(scope, field, rust_type);
        Self { field, name: ident(&rust_field.ident), rust_type, default }
    }
}

fn with_parameters(scope: &Scope<'_>, record: &Ident, initializers: &[Initializer<'_>]) -> TokenStream {
    let parameters = initializers.iter().filter(|initializer| initializer.default.is_none()).map(
        |Initializer { name, rust_type, .. }| {
            let owned = scope.rust_type(rust_type);
            if **rust_type == RustType::String {
                quote!(#name: impl ::std::convert::Into<#owned>)
            } else {
                quote!(#name: #owned)
            }
        },
    );
    let members = initializers.iter().map(|Initializer { name, rust_type, default, .. }| match default {
        Some(value) => quote!(#name: #value),
        None if **rust_type == RustType::String => quote!(#name: ::std::convert::Into::into(#name)),
        None => quote!(#name),
    });
    let default = initializers.iter().all(|initializer| initializer.default.is_some()).then(|| {
        quote! {
            impl ::std::default::Default for #record {
                #[doc = " Sets every field to its schema default, or to `None`."]
                fn default() -> Self {
                    Self::new()
                }
            }
        }
    });
    quote! {
        impl #record {
            #[doc = #DOC]
            pub fn new(#(#parameters),*) -> Self {
                Self { #(#members),* }
            }
        }

        #default
    }
}

fn with_struct(scope: &Scope<'_>, record: &Ident, required: &Ident, initializers: &[Initializer<'_>]) -> TokenStream {
    let doc = format!(" The required fields of [`{record}`], for [`{record}::new`].");
    let fields = initializers.iter().filter(|initializer| initializer.default.is_none()).map(
        |Initializer { field, name, rust_type, .. }| {
            let doc = doc::written(field.doc.as_deref());
            let rust_type = scope.rust_type(rust_type);
            quote!(#doc pub #name: #rust_type)
        },
    );
    let members = initializers.iter().map(|Initializer { name, default, .. }| {
        let given = || quote!(required.#name);
        let value = default.clone().unwrap_or_else(given);
        quote!(#name: #value)
    });
    quote! {
        #[doc = #doc]
        #[derive(Clone, Debug)]
        pub struct #required {
            #(#fields,)*
        }

        impl #record {
            #[doc = #DOC]
            pub fn new(required: #required) -> Self {
                Self { #(#members),* }
            }
        }
    }
}
