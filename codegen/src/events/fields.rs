//! Decodes a record's fields in order, into the struct or its view.
//!
//! Consecutive strings are decoded in one call, which halves the time. They and all preceding fields need local
//! variables; the remaining fields are decoded in the struct literal.

use std::collections::BTreeSet;

use proc_macro2::{Ident, Literal, TokenStream};
use quote::quote;
use schema::avro::{Field, TypeId};
use topology::internal::rust::ident::allocate;
use topology::internal::rust::{RustField, RustType};

use super::source::{Scope, ident};

/// The maximum number of strings decoded in one call.
const MAX_BATCHED_STRINGS: usize = 8;

/// The type to decode into.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Target {
    /// The record.
    Owned,
    /// Its view.
    View,
}

/// The body of a function that decodes `Self` from `cursor`.
pub(super) fn decode_body(scope: &Scope<'_>, id: TypeId, fields: &[Field], target: Target) -> TokenStream {
    let rust_fields = scope.types().fields(id);
    let end_of_runs = rust_fields.windows(2).rposition(|pair| pair.iter().all(is_string)).map_or(0, |at| at + 2);
    let variables = variables(rust_fields);
    let mut body = DecodeBody { target, statements: Vec::new(), members: Vec::new() };
    let mut at = 0;
    for run in runs(rust_fields) {
        if run.len() > 1 {
            body.strings(run, &variables[at..at + run.len()]);
        } else {
            let place = format!("{}.{}", scope.named(id).name, fields[at].name);
            let value = match target {
                Target::Owned => scope.read(&run[0].rust_type, &place),
                Target::View => scope.view_read(&run[0].rust_type, &place),
            };
            body.value(&run[0], &value, (at < end_of_runs).then_some(&variables[at]));
        }
        at += run.len();
    }
    let DecodeBody { statements, members, .. } = body;
    let body = quote!(#(#statements)* Ok(Self { #(#members),* }));
    let is_body_of_closure = scope.types().traits().is_recursive(id);
    if is_body_of_closure && !statements.is_empty() { quote!({ #body }) } else { body }
}

/// The method that decodes into an existing record, if that has strings or bytes whose memory it can reuse.
pub(super) fn decode_into(scope: &Scope<'_>, id: TypeId, fields: &[Field]) -> Option<TokenStream> {
    let rust_fields = scope.types().fields(id);
    let is_reusable = |field: &RustField| is_string(field) || field.rust_type == RustType::Bytes;
    if !rust_fields.iter().any(is_reusable) || scope.types().traits().is_recursive(id) {
        return None;
    }
    let mut at = 0;
    let statements = runs(rust_fields).map(|run| {
        let (field, position) = (&fields[at], Literal::usize_unsuffixed(at));
        at += run.len();
        let names: Vec<Ident> = run.iter().map(|field| ident(&field.ident)).collect();
        let name = &names[0];
        match &run[0].rust_type {
            RustType::Unit => TokenStream::new(),
            RustType::String => quote!(cursor.strs_into(#position, [#(&mut self.#names),*])?;),
            RustType::Bytes => quote!(cursor.byte_slice()?.clone_into(&mut self.#name);),
            rust_type => {
                let value = scope.read(rust_type, &format!("{}.{}", scope.named(id).name, field.name));
                quote!(self.#name = #value;)
            }
        }
    });
    let statements: Vec<TokenStream> = statements.collect();
    Some(quote! {
        fn decode_into(
            &mut self,
            cursor: &mut ::topology_codec::Cursor<'_>,
        ) -> ::std::result::Result<(), ::topology_codec::DecodeError> {
            #(#statements)*
            Ok(())
        }
    })
}

/// The fields that are decoded in one call: consecutive strings, or else a single field.
fn runs(fields: &[RustField]) -> impl Iterator<Item = &[RustField]> {
    fields.chunk_by(|a, b| is_string(a) && is_string(b)).flat_map(|run| run.chunks(MAX_BATCHED_STRINGS))
}

/// Inlines the functions of a small record into loops over lists, where a call would cost as much as the body. A small
/// record has few fields, all of them strings or `Copy`.
pub(super) fn inline(scope: &Scope<'_>, id: TypeId) -> Option<TokenStream> {
    let fields = scope.types().fields(id);
    let is_simple = |field: &RustField| is_string(field) || scope.types().is_copy(&field.rust_type);
    (fields.len() <= 8 && fields.iter().all(is_simple)).then(|| quote!(#[inline(always)]))
}

/// A decode function under construction.
struct DecodeBody {
    target: Target,
    statements: Vec<TokenStream>,
    members: Vec<TokenStream>,
}

impl DecodeBody {
    fn strings(&mut self, fields: &[RustField], variables: &[Ident]) {
        self.statements.push(quote!(let [#(#variables),*] = cursor.strs()?;));
        for (field, variable) in fields.iter().zip(variables) {
            self.members.push(match self.target {
                Target::Owned => member(field, &quote!(#variable.to_owned())),
                Target::View => member(field, &quote!(#variable)),
            });
        }
    }

    fn value(&mut self, field: &RustField, value: &TokenStream, variable: Option<&Ident>) {
        match variable.filter(|_| field.rust_type != RustType::Unit) {
            Some(variable) => {
                self.statements.push(quote!(let #variable = #value;));
                self.members.push(member(field, &quote!(#variable)));
            }
            None => self.members.push(member(field, value)),
        }
    }
}

fn member(field: &RustField, value: &TokenStream) -> TokenStream {
    let name = ident(&field.ident);
    if name == value.to_string() { quote!(#name) } else { quote!(#name: #value) }
}

fn is_string(field: &RustField) -> bool {
    field.rust_type == RustType::String
}

/// A variable named after each field, renamed if it collides with `cursor`.
fn variables(fields: &[RustField]) -> Vec<Ident> {
    let names: Vec<&str> = fields.iter().map(|field| field.ident.as_str()).collect();
    let idents = allocate(&names, str::to_owned, &BTreeSet::from(["cursor".to_owned()]));
    idents.iter().map(|name| ident(name)).collect()
}
