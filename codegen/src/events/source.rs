//! Generates `lib.rs` and one file per namespace.

use std::collections::{BTreeMap, BTreeSet};

use proc_macro2::{Ident, Span, TokenStream};
use quote::quote;
use schema::avro::{NamedKind, NamedType, Schemas, TypeId};
use topology::internal::rust::{RustType, RustTypes, TypePath, UnionId};

use super::companions::Companions;
use super::{doc, fixed, record, symbols, union, view};
use crate::render;

/// The inputs for generating the events crate.
#[derive(Clone, Copy, Debug)]
pub struct Source<'a> {
    /// The name of the topology, for the crate's documentation.
    pub name: &'a str,
    /// The types.
    pub avro: &'a Schemas,
    /// Their names and shapes in Rust.
    pub types: &'a RustTypes,
    /// The names of their companion types.
    pub companions: &'a Companions,
    /// The records that are schemas of the manifest. They implement `Record`, with their schema text and fingerprint.
    pub roots: &'a BTreeSet<TypeId>,
    /// The registry contracts of the records that have schema references.
    pub contracts: &'a BTreeMap<TypeId, TokenStream>,
    /// Other items of the crate root: the modules of other formats, and re-exports.
    pub others: &'a TokenStream,
}

/// The codec types that the crate root re-exports, unless a schema type has the same name.
pub(super) const LOGICAL_TYPES: [&str; 12] = [
    "Date",
    "Decimal",
    "Duration",
    "LocalTimestampMicros",
    "LocalTimestampMillis",
    "LocalTimestampNanos",
    "TimeMicros",
    "TimeMillis",
    "TimestampMicros",
    "TimestampMillis",
    "TimestampNanos",
    "Uuid",
];

/// The child modules and the types of a module.
#[derive(Default)]
struct Module {
    children: BTreeSet<String>,
    types: BTreeMap<String, Item>,
}

#[derive(Clone, Copy)]
enum Item {
    Named(TypeId),
    Union(UnionId),
}

/// The context for generating a definition.
pub(super) struct Scope<'a> {
    pub(super) source: Source<'a>,
    /// The module that the definition is in.
    pub(super) modules: &'a [String],
}

impl Source<'_> {
    /// The generated files, with paths relative to the crate's directory.
    pub fn files(&self) -> Vec<(String, String)> {
        let modules = self.modules();
        modules.iter().map(|(path, module)| (file_path(path), render::generated(self.file(path, module)))).collect()
    }

    fn modules(&self) -> BTreeMap<Vec<String>, Module> {
        let mut modules: BTreeMap<Vec<String>, Module> = BTreeMap::from([(Vec::new(), Module::default())]);
        for (path, item) in self.items() {
            for end in 0..path.modules.len() {
                let parent = modules.entry(path.modules[..end].to_vec()).or_default();
                parent.children.insert(path.modules[end].clone());
            }
            let module = modules.entry(path.modules.clone()).or_default();
            module.types.insert(path.ident.clone(), item);
        }
        modules
    }

    fn items(&self) -> impl Iterator<Item = (&TypePath, Item)> {
        let named = self.avro.iter().map(|(id, _)| (self.types.path(id), Item::Named(id)));
        named.chain(self.types.unions().map(|(id, union)| (&union.path, Item::Union(id))))
    }

    fn file(&self, path: &[String], module: &Module) -> syn::File {
        let scope = Scope { source: *self, modules: path };
        let head = if path.is_empty() { self.root_head() } else { TokenStream::new() };
        let children = module.children.iter().map(|child| {
            let namespace: Vec<&str> = path.iter().chain([child]).map(String::as_str).collect();
            let doc = doc::lines(&format!("The types of the namespace `{}`.", namespace.join(".").replace("r#", "")));
            let child = ident(child);
            quote!(#doc pub mod #child;)
        });
        let exports = if path.is_empty() { self.exports() } else { TokenStream::new() };
        let types = module.types.values().map(|item| scope.item(*item));
        let others = if path.is_empty() { self.others } else { &TokenStream::new() };
        let tokens = quote!(#head #(#children)* #exports #others #(#types)*);
        syn::parse2(tokens).expect("the generated code is valid Rust")
    }

    fn root_head(&self) -> TokenStream {
        let title = format!(" The event types of `{}` and their codecs.", self.name);
        quote! {
            #![doc = #title]
            #![doc = ""]
            #![doc = " Every type is generated from a schema of the topology. Fields and enum symbols are in schema order,"]
            #![doc = " which is also the encoding order."]
            #![forbid(unsafe_code)]
            #![allow(
                missing_docs, clippy::approx_constant, clippy::derivable_impls, clippy::doc_lazy_continuation,
                clippy::doc_overindented_list_items, clippy::enum_variant_names, clippy::excessive_precision,
                clippy::large_enum_variant, clippy::module_inception, clippy::too_many_arguments, clippy::type_complexity, rustdoc::bare_urls,
                reason = "names, structure and documentation come from the schemas"
            )]
        }
    }

    /// The re-exports of the crate root: the codec, and every type whose name is unique.
    fn exports(&self) -> TokenStream {
        let mut exports: BTreeMap<&[String], Vec<Ident>> = BTreeMap::new();
        let mut taken = BTreeSet::new();
        let formers = self.types.unions().filter_map(|(_, union)| union.former.as_ref());
        let all = self.items().map(|(path, _)| path).chain(formers).chain(self.companions.paths());
        for path in all.filter(|path| path.at_root) {
            taken.insert(path.ident.as_str());
            if !path.modules.is_empty() {
                exports.entry(&path.modules).or_default().push(ident(&path.ident));
            }
        }
        let exports = exports.into_iter().map(|(modules, mut idents)| {
            idents.sort();
            let modules = modules.iter().map(|module| ident(module));
            quote!(pub use crate::#(#modules::)*{#(#idents),*};)
        });
        let logical = LOGICAL_TYPES.iter().filter(|name| !taken.contains(**name)).map(|name| ident(name));
        quote!(#(#exports)* pub use ::topology_codec::{#(#logical),*};)
    }
}

impl<'a> Scope<'a> {
    fn item(&self, item: Item) -> TokenStream {
        match item {
            Item::Union(id) => {
                let (union, view) = (union::definition(self, id), view::union(self, id));
                quote!(#union #view)
            }
            Item::Named(id) => {
                let definition = match &self.named(id).kind {
                    NamedKind::Record(fields) => return record::definition(self, id, fields),
                    NamedKind::Enum { symbols, .. } => symbols::definition(self, id, symbols),
                    NamedKind::Fixed { size, logical } => fixed::definition(self, id, *size, *logical),
                };
                let root = record::of_root(self, id, &[]);
                quote!(#definition #root)
            }
        }
    }

    pub(super) fn named(&self, id: TypeId) -> &'a NamedType {
        self.source.avro.get(id)
    }

    pub(super) fn types(&self) -> &'a RustTypes {
        self.source.types
    }

    /// The path of a type, as seen from the current module.
    pub(super) fn path(&self, path: &TypePath) -> TokenStream {
        let name = ident(&path.ident);
        if path.modules == self.modules {
            return quote!(#name);
        }
        let modules = path.modules.iter().map(|module| ident(module));
        quote!(crate::#(#modules::)*#name)
    }

    /// The `derive` attribute of a type, including equality unless that is implemented explicitly.
    pub(super) fn derives(&self, rust_type: &RustType, equality: Option<&TokenStream>) -> TokenStream {
        let copy = self.types().is_copy(rust_type).then(|| quote!(Copy,));
        let equality = equality.is_none().then(|| quote!(PartialEq, Eq, Hash));
        quote!(#[derive(Clone, #copy Debug, #equality)])
    }
}

fn file_path(modules: &[String]) -> String {
    if modules.is_empty() { "src/lib.rs".to_owned() } else { format!("src/{}.rs", modules.join("/").replace("r#", "")) }
}

/// Creates an identifier from a name, which may have the prefix `r#`.
pub(crate) fn ident(name: &str) -> Ident {
    match name.strip_prefix("r#") {
        Some(raw) => Ident::new_raw(raw, Span::call_site()),
        None => Ident::new(name, Span::call_site()),
    }
}
