//! Generates the conversions of a struct that stands for a root without a name, so that it can be used like its value.

use proc_macro2::{Ident, TokenStream};
use quote::quote;
use schema::avro::TypeId;
use topology::internal::rust::RustType;

use super::source::{Scope, ident};

/// A struct with one field.
pub(super) struct Wrapper {
    pub(super) name: Ident,
    /// The name of the field; `None` for a tuple struct.
    pub(super) field: Option<Ident>,
    /// The type of the field.
    pub(super) inner: TokenStream,
}

/// The implementations for an Avro type; `None` if it is not a wrapper.
pub(super) fn of_avro(scope: &Scope<'_>, id: TypeId) -> Option<TokenStream> {
    use RustType as R;
    scope.source.avro.wrapped(id)?;
    let field = scope.types().fields(id).first()?;
    let wrapper = Wrapper {
        name: ident(&scope.types().path(id).ident),
        field: Some(ident(&field.ident)),
        inner: scope.rust_type(&field.rust_type),
    };
    let branch = |rust_type: &RustType, variant: &dyn Fn(TokenStream) -> TokenStream| {
        let owned = wrapper.conversion(&scope.rust_type(rust_type), &variant(quote!(inner)));
        let text = (*rust_type == R::String).then(|| wrapper.borrowed_strings());
        quote!(#owned #text)
    };
    let specific = match &field.rust_type {
        R::String => wrapper.string(),
        R::Bool | R::I32 | R::I64 | R::F32 | R::F64 | R::Logical(_) => wrapper.display(),
        R::Bytes => wrapper.conversion(&quote!(&[u8]), &quote!(inner.to_vec())),
        R::Option(inner, _) => branch(inner, &|value| quote!(Some(#value))),
        R::Union(union) => {
            let union = scope.types().union(*union);
            let path = scope.path(&union.path);
            let present = |value: TokenStream| if union.null.is_some() { quote!(Some(#value)) } else { value };
            let variants = union.variants.iter().map(|variant| {
                let name = ident(&variant.ident);
                branch(&variant.rust_type, &|value| present(quote!(#path::#name(#value))))
            });
            variants.chain(union.null.map(|_| wrapper.conversion(&path, &quote!(Some(inner))))).collect()
        }
        R::Unit | R::Vec(_) | R::Map(_) | R::Boxed(_) | R::Named(_) => TokenStream::new(),
    };
    let general = wrapper.general();
    Some(quote!(#general #specific))
}

impl Wrapper {
    /// `Deref`, and `From` in both directions.
    pub(super) fn general(&self) -> TokenStream {
        let Self { name, inner, .. } = self;
        let member = self.member();
        let wrap = self.conversion(inner, &quote!(inner));
        quote! {
            #wrap

            impl ::std::convert::From<#name> for #inner {
                fn from(wrapper: #name) -> Self {
                    wrapper.#member
                }
            }

            impl ::std::ops::Deref for #name {
                type Target = #inner;

                fn deref(&self) -> &Self::Target {
                    &self.#member
                }
            }
        }
    }

    pub(super) fn display(&self) -> TokenStream {
        let name = &self.name;
        let member = self.member();
        quote! {
            impl ::std::fmt::Display for #name {
                fn fmt(&self, f: &mut ::std::fmt::Formatter<'_>) -> ::std::fmt::Result {
                    ::std::fmt::Display::fmt(&self.#member, f)
                }
            }
        }
    }

    /// The implementations that only the wrapper of a string has.
    fn string(&self) -> TokenStream {
        let name = &self.name;
        let member = self.member();
        let display = self.display();
        let borrowed = self.borrowed_strings();
        quote! {
            #display #borrowed

            impl ::std::cmp::PartialEq<::std::primitive::str> for #name {
                fn eq(&self, other: &::std::primitive::str) -> bool {
                    self.#member == other
                }
            }
        }
    }

    /// The conversions from references, which use the conversion from `String`.
    pub(super) fn borrowed_strings(&self) -> TokenStream {
        let name = &self.name;
        let types = [quote!(::std::primitive::str), quote!(::std::string::String)];
        quote! {#(
            impl ::std::convert::From<&#types> for #name {
                fn from(text: &#types) -> Self {
                    Self::from(text.to_owned())
                }
            }
        )*}
    }

    /// `From<source>`. `value` computes the field from the variable `inner`.
    fn conversion(&self, source: &TokenStream, value: &TokenStream) -> TokenStream {
        let name = &self.name;
        let body = self.field.as_ref().map_or_else(|| quote!(Self(#value)), |field| quote!(Self { #field: #value }));
        quote! {
            impl ::std::convert::From<#source> for #name {
                fn from(inner: #source) -> Self {
                    #body
                }
            }
        }
    }

    fn member(&self) -> TokenStream {
        self.field.as_ref().map_or_else(|| quote!(0), |field| quote!(#field))
    }
}
