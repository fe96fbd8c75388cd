//! Zero-copy views of records and unions, whose strings, bytes and collections borrow from the input.
//!
//! A `Copy` type borrows nothing and is its own view. `record` and `union` each generate one kind of view; this module
//! has the types of their values, their decoding, and their conversion to owned values.

mod record;
mod union;

use proc_macro2::TokenStream;
use quote::quote;
use topology::internal::rust::RustType;

pub(super) use record::definition as record;
pub(super) use union::definition as union;

use super::source::Scope;
use super::value::{option, option_function};

impl Scope<'_> {
    fn view_type(&self, rust_type: &RustType) -> TokenStream {
        if self.types().is_copy(rust_type) {
            return self.rust_type(rust_type);
        }
        match rust_type {
            RustType::Bytes => quote!(&'a [u8]),
            RustType::String => quote!(&'a str),
            RustType::Option(inner, _) => option(&self.view_type(inner)),
            RustType::Vec(inner) => {
                let inner = self.view_type(inner);
                quote!(::topology_codec::view::List<'a, #inner>)
            }
            RustType::Map(inner) => {
                let inner = self.view_type(inner);
                quote!(::topology_codec::view::Entries<'a, #inner>)
            }
            RustType::Boxed(inner) => {
                let inner = self.view_type(inner);
                quote!(::topology_codec::view::Later<'a, #inner>)
            }
            RustType::Named(id) => {
                let path = self.path(self.source.companions.view(*id));
                quote!(#path<'a>)
            }
            RustType::Union(id) => {
                let path = self.path(self.source.companions.view_of_union(*id));
                let view = quote!(#path<'a>);
                if self.types().union(*id).null.is_some() { option(&view) } else { view }
            }
            _ => self.rust_type(rust_type),
        }
    }

    /// An expression that reads a value of a view from `cursor`. `place` names it in errors.
    pub(super) fn view_read(&self, rust_type: &RustType, place: &str) -> TokenStream {
        if self.types().is_copy(rust_type) {
            return self.read(rust_type, place);
        }
        let result = self.view_result(rust_type, place);
        quote!(#result?)
    }

    /// Like [`view_read`](Self::view_read), without the `?`.
    fn view_result(&self, rust_type: &RustType, place: &str) -> TokenStream {
        match rust_type {
            RustType::Bytes => quote!(cursor.byte_slice()),
            RustType::String => quote!(cursor.view_str()),
            RustType::Option(inner, null) => {
                let (read, function) = (self.view_reader(inner, place), option_function(*null));
                quote!(cursor.#function(#place, #read))
            }
            RustType::Vec(inner) => {
                let read = self.view_reader(inner, place);
                quote!(cursor.list(#read))
            }
            RustType::Map(inner) => {
                let read = self.view_reader(inner, place);
                quote!(cursor.entries(#read))
            }
            RustType::Boxed(inner) => {
                let read = self.view_reader(inner, place);
                quote!(cursor.later(#read))
            }
            _ => {
                let read = self.view_reader(rust_type, place);
                quote!(#read(cursor))
            }
        }
    }

    /// A function that reads a value of a view: `fn(&mut Cursor<'a>) -> Result<T, DecodeError>`.
    fn view_reader(&self, rust_type: &RustType, place: &str) -> TokenStream {
        if self.types().is_copy(rust_type) {
            return self.reader(rust_type, place);
        }
        match rust_type {
            RustType::Bytes => quote!(::topology_codec::Cursor::byte_slice),
            RustType::String => quote!(::topology_codec::Cursor::view_str),
            RustType::Named(id) => {
                let path = self.path(self.source.companions.view(*id));
                quote!(#path::decode)
            }
            RustType::Union(id) => {
                let path = self.path(self.source.companions.view_of_union(*id));
                if self.types().union(*id).null.is_some() {
                    quote!(#path::decode_option)
                } else {
                    quote!(#path::decode)
                }
            }
            _ => {
                let result = self.view_result(rust_type, place);
                quote!(|cursor| #result)
            }
        }
    }

    /// An expression that converts the borrowed value `view` to an owned value.
    fn owned(&self, rust_type: &RustType, view: &TokenStream, place: &str) -> TokenStream {
        if self.types().is_copy(rust_type) {
            return view.clone();
        }
        match rust_type {
            RustType::Option(inner, _) if self.types().is_copy(inner) => view.clone(),
            RustType::Option(inner, _) => {
                let own = self.to_owned_function(inner, place);
                quote!(#view.map(#own))
            }
            RustType::Vec(inner) | RustType::Map(inner) => {
                let read = self.reader(inner, place);
                quote!(#view.decode(#read))
            }
            RustType::Boxed(_) => quote!(#view.decode()),
            RustType::Union(id) if self.types().union(*id).null.is_some() => {
                quote!(#view.map(::std::convert::From::from))
            }
            _ => {
                let own = self.to_owned_function(rust_type, place);
                quote!(#own(#view))
            }
        }
    }

    /// A function that converts a borrowed value to an owned value.
    fn to_owned_function(&self, rust_type: &RustType, place: &str) -> TokenStream {
        match rust_type {
            RustType::String => quote!(::std::string::String::from),
            RustType::Bytes => quote!(::std::vec::Vec::from),
            RustType::Named(_) | RustType::Union(_) => quote!(::std::convert::From::from),
            _ => {
                let owned = self.owned(rust_type, &quote!(view), place);
                quote!(|view| #owned)
            }
        }
    }
}
