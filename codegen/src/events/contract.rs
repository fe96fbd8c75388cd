//! Schemas as constants, which services use in Schema Registry requests.

use std::collections::BTreeSet;

use proc_macro2::{Literal, TokenStream};
use quote::quote;
use schema::Format;
use topology::Topology;
use topology::ir::{SchemaFile, SchemaId, SchemaKind};
use topology::source::FileId;

use super::record::text_literal;

pub(super) fn of(topology: &Topology, id: SchemaId) -> TokenStream {
    let schema = &topology[id];
    let (format, indexes) = match &schema.kind {
        SchemaKind::Avro { .. } => (quote!(Avro), &[][..]),
        SchemaKind::Protobuf { indexes, .. } => (quote!(Protobuf), indexes.as_slice()),
        SchemaKind::Json { .. } => (quote!(Json), &[][..]),
    };
    let name = topology.record_name(id).unwrap_or_default();
    let registered = topology.registered_text(id);
    let text = text_literal(&registered);
    let definition = schema.avro_root().map(|root| topology.avro.self_contained(&schema::avro::Type::Named(root)));
    let definition = text_literal(&definition.unwrap_or_default());
    let indexes = indexes.iter().map(|index| Literal::u32_unsuffixed(*index));
    let with_references = with_references(topology, schema.source);
    let refers_to = names(with_references.last().map(|(_, file)| *file));
    let references = with_references.iter().rev().skip(1).rev().map(|(name, file)| {
        let owner = topology.schemas().find(|(_, schema)| topology.files[&schema.source].path == file.path);
        let text = text_literal(&owner.map_or_else(|| file.text.clone(), |(id, _)| topology.registered_text(id)));
        let refers_to = names(Some(*file));
        quote!(::topology_codec::Reference { name: #name, text: #text, refers_to: &[#refers_to] })
    });
    quote! {
        ::topology_codec::Contract {
            format: ::topology_codec::SchemaFormat::#format,
            name: #name,
            text: #text,
            refers_to: &[#refers_to],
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

fn names(file: Option<&SchemaFile>) -> TokenStream {
    let names = file.into_iter().flat_map(|file| &file.references).map(|reference| &reference.name);
    quote!(#(#names),*)
}

/// A file and its transitive references in dependency order. The file itself is last, and unnamed.
fn with_references(topology: &Topology, root: FileId) -> Vec<(&str, &SchemaFile)> {
    let mut found = Vec::new();
    let mut seen = BTreeSet::new();
    let mut work = vec![("", root, false)];
    while let Some((name, id, is_expanded)) = work.pop() {
        let Some(file) = topology.files.get(&id) else { continue };
        if is_expanded {
            found.push((name, file));
        } else if seen.insert(name) {
            work.push((name, id, true));
            let inner = file.references.iter().rev();
            work.extend(inner.map(|reference| (reference.name.as_str(), reference.file, false)));
        }
    }
    found
}
