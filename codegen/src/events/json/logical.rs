//! Generates the parts of a definition whose string or integer has a logical type.

use proc_macro2::{Literal, TokenStream};
use quote::quote;
use schema::internal::LogicalType;
use topology::internal::rust::json::{Definition, DefinitionId};
use topology::internal::rust::logical_type;

use super::Json;
use crate::internal::events::source::ident;
use crate::internal::events::value::codec_name;

/// The position of a shape: a property, the additional properties, a branch, or the content of a wrapper.
#[derive(Clone, Copy)]
pub(super) struct Slot {
    pub(super) owner: DefinitionId,
    pub(super) logical: Option<LogicalType>,
}

impl Json {
    /// The slot of the shape with the index `part` in a definition.
    pub(super) fn slot(&self, owner: DefinitionId, part: usize) -> Slot {
        Slot { owner, logical: logical_type(&self.types.definitions()[owner], part) }
    }

    pub(crate) fn has_logical_types(&self) -> bool {
        let has_any = |it: &Definition| (0..it.kind.shapes().count()).any(|part| logical_type(it, part).is_some());
        self.types.definitions().iter().any(has_any)
    }
}

/// `codec` is the path of that crate.
pub(super) fn rust_type(declared: LogicalType, codec: &TokenStream) -> TokenStream {
    let Some(logical) = declared.logical else { return quote!(::std::vec::Vec<u8>) };
    let name = ident(codec_name(logical));
    let scale = declared.scale().map(Literal::u32_unsuffixed).map(|scale| quote!(<#scale>));
    quote!(#codec::#name #scale)
}

/// The attribute that serializes a field, unless its own `Serialize` has the right notation.
pub(super) fn serializer(declared: LogicalType) -> Option<TokenStream> {
    let function = match declared.logical {
        None => "::topology_codec::text::serialize",
        Some(_) if declared.is_integer => "::topology_codec::text::json_schema::as_integers",
        Some(_) => return None,
    };
    Some(quote!(#[serde(serialize_with = #function)]))
}
