//! Generates Rust types from Protobuf files with `prost`.
//!
//! All schemas and their imports are generated in one pass, each file once: messages refer to each other by paths
//! between their package modules, and recursive types are boxed. Everything is under one module of the crate, so that a
//! package may have the name of an Avro namespace.
//!
//! * `case`: `prost`'s case conversion.
//! * `names`: renames declarations that would collide.
//! * `restore`: restores schema names in generated string literals.
//! * `traits`: the traits that every type implements, whatever its fields.
//! * `json_mapping`: Serde support.
//! * `well_known`: the JSON mapping of `prost-types`.
//! * `fields`: message fields, as flow expressions set them.

mod case;
mod fields;
mod names;
mod restore;
mod traits;
mod json_mapping;
mod well_known;

use std::collections::{BTreeMap, BTreeSet};

use prost_build::{Config, Module};
use prost_types::FileDescriptorProto;
use quote::quote;
use schema::internal::CollectMap as _;
use syn::{Item, ItemMod, parse_quote};
use topology::internal::ir::{Schema, SchemaId, SchemaKind, Topology};

use names::{NamedField, Names, Origin};

use super::source::ident;
use crate::proto_set::{Placement, ProtoSet};
use crate::render;

pub(crate) use fields::{Accepts, MessageField};

/// The generated modules.
#[derive(Debug, Default)]
pub(crate) struct Protobuf {
    /// The items of each package, by its path under the Protobuf root module.
    packages: BTreeMap<Vec<String>, Vec<Item>>,
    /// The module path (under the Protobuf root module) and type of each message, by its full name.
    messages: BTreeMap<String, (Vec<String>, String)>,
    /// The fields of each message, by its full name.
    fields: BTreeMap<String, Vec<NamedField>>,
    /// The generated full name of each schema's message. Such names are the keys of `messages` and `fields`.
    roots: BTreeMap<SchemaId, String>,
    /// Whether well-known types are used.
    pub(crate) uses_known_types: bool,
    /// The `prost-types` messages that are used as field types.
    known_messages: BTreeSet<String>,
    /// The name of the top-level module with their JSON mapping.
    well_known: String,
}

impl Protobuf {
    /// Generates all types of the topology's Protobuf schemas; `well_known` names the module for the JSON mapping of
    /// well-known types.
    pub(crate) fn new(topology: &Topology, well_known: &str) -> Self {
        let set = ProtoSet::new(topology);
        let by_path: BTreeMap<&str, usize> = set.files.iter().map(|file| file.path.as_str()).zip(0..).collect_map();
        let files: Vec<_> = by_path.into_values().map(|file| set.descriptor(file, Placement::Declared)).collect();
        let roots = set.roots.iter().filter_map(|(id, file)| {
            Some((*id, set.generated_name(*file, &topology.record_name(*id)?, Placement::Declared)))
        });
        let versions = Names::of_messages(set.declared_names());
        let is_known_record = |schema: &Schema| match &schema.kind {
            SchemaKind::Protobuf { message, .. } => names::is_well_known(message),
            _ => false,
        };
        let has_known_records = topology.schemas.iter().any(is_known_record);
        // Keys and values must be local types. Those of `prost-types` are foreign, and some are not structs.
        let known =
            files.iter().filter(|file| has_known_records && names::is_well_known(file.package())).cloned().collect();
        let mut protobuf = Self { roots: roots.collect_map(), well_known: well_known.to_owned(), ..Self::default() };
        protobuf.add(files, Origin::Linked, &versions);
        protobuf.add(known, Origin::Generated, &versions);
        protobuf
    }

    /// `versions` has the declared names of the messages that [`ProtoSet`] has renamed.
    fn add(&mut self, mut files: Vec<FileDescriptorProto>, known: Origin, versions: &Names) {
        let names = names::rename(&mut files, known);
        let requests = files.into_iter();
        let requests = requests.map(|file| (Module::from_protobuf_package_name(file.package()), file)).collect();
        let mut config = Config::new();
        config.enable_type_names();
        config.btree_map(["."]);
        if known == Origin::Generated {
            config.compile_well_known_types();
        }
        let generated = config.generate(requests).expect("the paths of well-known types are valid");
        // Types from `prost-types` generate no code, but `prost` still needs their descriptors.
        for (module, text) in generated.into_iter().filter(|(_, text)| !text.trim().is_empty()) {
            let modules: Vec<String> = module.parts().map(str::to_owned).collect();
            self.uses_known_types |= text.contains("::prost_types::");
            let mut items = syn::parse_file(&text).expect("prost writes Rust").items;
            names.restore(&mut items, &modules);
            document(&mut items, versions);
            traits::complete(&mut items);
            let serde = json_mapping::SerdeSupport { fields: &names.fields, well_known: &self.well_known };
            serde.append_impls(&mut items, &mut self.known_messages);
            find_messages(&items, &modules, &mut self.messages);
            versions.restore(&mut items, &modules);
            self.packages.insert(modules, items);
        }
        self.fields.extend(names.fields);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.packages.is_empty()
    }

    /// The module path and the type name of a schema's message.
    pub(crate) fn message(&self, schema: SchemaId) -> Option<&(Vec<String>, String)> {
        self.messages.get(self.roots.get(&schema)?)
    }

    /// Whether the crate needs the JSON mapping of well-known types.
    pub(crate) fn has_well_known(&self) -> bool {
        !self.known_messages.is_empty()
    }

    /// The generated files, under the module `root` of the crate.
    pub(crate) fn files(&self, root: &str) -> Vec<(String, String)> {
        let mut packages = self.packages.clone();
        let below: Vec<Vec<String>> = packages.keys().cloned().collect();
        for package in below {
            for end in 0..package.len() {
                packages.entry(package[..end].to_vec()).or_default();
            }
        }
        let paths: Vec<Vec<String>> = packages.keys().cloned().collect();
        for path in paths.into_iter().rev() {
            let Some((child, parent)) = path.split_last() else { continue };
            let items = packages.get(&path).cloned().unwrap_or_default();
            let siblings = packages.get_mut(parent).expect("every parent package was inserted above");
            // If a package is named like the module of a message's nested declarations, the two are merged.
            let nested = siblings.iter_mut().find_map(|item| module_of(item, child));
            if let Some((_, nested)) = nested.and_then(|module| module.content.as_mut()) {
                nested.extend(items);
                packages.remove(&path);
                continue;
            }
            let name = ident(child);
            let doc = format!(" The package `{}`.", path.join(".").replace("r#", ""));
            siblings.insert(0, parse_quote!(#[doc = #doc] pub mod #name;));
        }
        if self.uses_known_types {
            let known = parse_quote!(
                #[doc(no_inline)]
                pub use ::prost_types;
            );
            packages.entry(Vec::new()).or_default().insert(0, known);
        }
        let file = |(modules, items): (Vec<String>, Vec<Item>)| {
            let path = std::iter::once(root).chain(modules.iter().map(String::as_str)).collect::<Vec<_>>().join("/");
            let file = syn::File { shebang: None, attrs: Vec::new(), items, frontmatter: None };
            (format!("src/{}.rs", path.replace("r#", "")), render::generated(file))
        };
        let well_known = self.has_well_known().then(|| {
            (format!("src/{}.rs", self.well_known), render::generated(well_known::module(&self.known_messages)))
        });
        packages.into_iter().map(file).chain(well_known).collect()
    }
}

fn module_of<'a>(item: &'a mut Item, name: &str) -> Option<&'a mut ItemMod> {
    match item {
        Item::Mod(module) if module.ident == name => Some(module),
        _ => None,
    }
}

/// Documents each message with its full name; the source comments are no longer available.
fn document(items: &mut [Item], versions: &Names) {
    let names = full_names(items);
    for item in items {
        match item {
            Item::Struct(message) => {
                let name = message.ident.to_string();
                let name = names.get(&name).unwrap_or(&name);
                let doc = format!(" The message `{}`.", versions.messages.get(name).unwrap_or(name));
                message.attrs.insert(0, parse_quote!(#[doc = #doc]));
            }
            Item::Mod(ItemMod { content: Some((_, items)), .. }) => document(items, versions),
            _ => {}
        }
    }
}

fn find_messages(items: &[Item], modules: &[String], messages: &mut BTreeMap<String, (Vec<String>, String)>) {
    for (rust_name, full_name) in full_names(items) {
        messages.insert(full_name, (modules.to_vec(), rust_name));
    }
    for item in items {
        if let Item::Mod(ItemMod { ident, content: Some((_, items)), .. }) = item {
            let inner = modules.iter().cloned().chain([ident.to_string()]).collect::<Vec<_>>();
            find_messages(items, &inner, messages);
        }
    }
}

/// The full names of a module's messages, by Rust type, taken from each `impl Name`.
fn full_names(items: &[Item]) -> BTreeMap<String, String> {
    let mut names = BTreeMap::new();
    for item in items {
        let Item::Impl(implementation) = item else { continue };
        let syn::Type::Path(rust_type) = &*implementation.self_ty else { continue };
        let Some(rust_name) = rust_type.path.get_ident() else { continue };
        names.extend(full_name(implementation).map(|full_name| (rust_name.to_string(), full_name)));
    }
    names
}

/// The full name of a message; `None` unless `implementation` is an `impl Name`.
fn full_name(implementation: &syn::ItemImpl) -> Option<String> {
    let block = implementation.items.iter().find_map(|item| match item {
        syn::ImplItem::Fn(function) if function.sig.ident == "full_name" => Some(&function.block),
        _ => None,
    })?;
    let mut text = None;
    first_literal(quote!(#block), &mut text);
    text
}

fn first_literal(tokens: proc_macro2::TokenStream, found: &mut Option<String>) {
    for token in tokens {
        match token {
            proc_macro2::TokenTree::Group(group) => first_literal(group.stream(), found),
            proc_macro2::TokenTree::Literal(literal) if found.is_none() => {
                *found = Some(literal.to_string().trim_matches('"').to_owned());
            }
            _ => {}
        }
    }
}
