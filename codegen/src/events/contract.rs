//! Schemas as constants, which services use in Schema Registry requests.

use proc_macro2::{Literal, TokenStream};
use quote::quote;
use schema::Format;
use topology::internal::ir::{SchemaId, Topology};

use super::record::text_literal;
use crate::internal::languages::description::{Contract, Reference};

pub(super) fn of(topology: &Topology, id: SchemaId) -> TokenStream {
    let Contract { format, name, text, refers_to, references, indexes, definition } = Contract::new(topology, id);
    let format = match format {
        Format::Avro => quote!(Avro),
        Format::Protobuf => quote!(Protobuf),
        Format::Json => quote!(Json),
    };
    let (text, definition) = (text_literal(&text), text_literal(&definition));
    let indexes = indexes.iter().map(|index| Literal::u32_unsuffixed(*index));
    let references = references.iter().map(|Reference { name, text, refers_to }| {
        let text = text_literal(text);
        quote!(::topology_codec::Reference { name: #name, text: #text, refers_to: &[#(#refers_to),*] })
    });
    quote! {
        ::topology_codec::Contract {
            format: ::topology_codec::SchemaFormat::#format,
            name: #name,
            text: #text,
            refers_to: &[#(#refers_to),*],
            references: &[#(#references),*],
            indexes: &[#(#indexes),*],
            definition: #definition,
        }
    }
}

/// Whether an Avro schema has schema references to other subjects.
pub(super) fn has_references(topology: &Topology, id: SchemaId) -> bool {
    let schema = &topology[id];
    schema.format() == Format::Avro
        && topology.files.get(&schema.source).is_some_and(|file| !file.references.is_empty())
}
