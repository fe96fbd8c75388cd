//! The paths of every schema's types in the events crate, for all formats.
//!
//! Protobuf and JSON Schema types have their own modules, so they never collide with Avro namespaces. The crate root
//! re-exports key and value types whose names are free.

use std::collections::{BTreeMap, BTreeSet};

use proc_macro2::TokenStream;
use quote::quote;
use schema::Format;
use schema::internal::CollectMap as _;
use topology::internal::ir::{ChoiceId, Payload, SchemaId, SchemaKind, Side, Topology};
use topology::internal::rust::ident::{allocate, upper_camel_case};
use topology::internal::rust::json::Kind;
use topology::internal::rust::{RustTypes, TypePath, is_in_prelude};

use super::json::{CallerPaths, Json, ObjectMember};
use super::protobuf::{MessageField, Protobuf};
use super::source::{LOGICAL_TYPES, ident};
use super::{application, contract, one_of};
use crate::package::Dependency;
use crate::render;

/// Prelude names that a glob import of the crate root must not shadow.
const PRELUDE: [&str; 18] = [
    "Box", "Clone", "Copy", "Debug", "Default", "Drop", "Eq", "Fn", "From", "Future", "Hash", "Into", "Option", "Ord",
    "Result", "String", "ToString", "Vec",
];

/// The types of the events crate other than its Avro types.
#[derive(Debug)]
pub(crate) struct Catalog {
    protobuf: Protobuf,
    json: Json,
    /// Module names: Protobuf, JSON Schema, multi-schema enums, three internal modules for registry contracts, JSON
    /// deserialization and the JSON mapping of well-known Protobuf types, and the application's types.
    modules: [String; 7],
    /// The aliases of the application's types.
    application: BTreeMap<SchemaId, TypePath>,
    schemas: BTreeMap<SchemaId, TypePath>,
    choices: BTreeMap<ChoiceId, TypePath>,
    /// The view types of the multi-schema enums.
    choice_views: BTreeMap<ChoiceId, TypePath>,
}

impl Catalog {
    /// Assigns a path to every type.
    pub(crate) fn new(topology: &Topology, types: &RustTypes) -> Self {
        let avro: Vec<&TypePath> = topology
            .avro
            .iter()
            .map(|(id, _)| types.path(id))
            .chain(types.unions().flat_map(|(_, union)| union.paths()))
            .collect();
        let roots: BTreeSet<String> = avro.iter().filter_map(|path| path.modules.first().cloned()).collect();
        let names = ["protobuf", "json", "one_of", "contracts", "reading", "well_known", "application"];
        let modules: [String; 7] =
            allocate(&names, str::to_owned, &roots).try_into().unwrap_or(names.map(str::to_owned));
        let mut catalog = Self {
            protobuf: Protobuf::new(topology, &modules[5]),
            json: Json::new(topology, &modules[4]),
            application: application::aliases(topology, &modules[6]),
            modules,
            schemas: BTreeMap::new(),
            choices: BTreeMap::new(),
            choice_views: BTreeMap::new(),
        };
        for (id, schema) in topology.schemas() {
            let path = match &schema.kind {
                SchemaKind::Avro { root } => Some(types.path(*root).clone()),
                SchemaKind::Protobuf { .. } => {
                    catalog.protobuf.message(id).map(|(modules, name)| below(&catalog.modules[0], modules, name))
                }
                SchemaKind::Json { .. } => {
                    catalog.json.root(id).map(|(module, name)| below(&catalog.modules[1], &[module], &name))
                }
            };
            catalog.schemas.extend(path.map(|path| (id, path)));
        }
        catalog.name_choices(topology);
        catalog.export(&avro);
        catalog
    }

    fn name_choices(&mut self, topology: &Topology) {
        let mut choices: Vec<(ChoiceId, String)> = Vec::new();
        for topic in &topology.topics {
            for side in [Side::Key, Side::Value] {
                let Payload::OneOf(choice) = topic.payload(side).value else { continue };
                if choices.iter().all(|(known, _)| *known != choice) {
                    let key = if side == Side::Key { "-key" } else { "" };
                    choices.push((choice, format!("{}{key}", topic.name)));
                }
            }
        }
        let of_stages = topology.multi_type_stages();
        choices.extend(of_stages.map(|(service, stage, choice)| (choice, format!("{}-{}", service.name, stage.name))));
        let names: Vec<&str> = choices.iter().map(|(_, name)| name.as_str()).collect();
        let names = allocate(&names, upper_camel_case, &BTreeSet::new());
        let idents: Vec<&str> = names.iter().map(String::as_str).collect();
        let views = allocate(&idents, |name| format!("{name}View"), &names.iter().cloned().collect());
        let place = |names: &[String]| {
            let paths = names.iter().map(|name| below(&self.modules[2], &[], name));
            choices.iter().map(|(choice, _)| *choice).zip(paths).collect_map()
        };
        (self.choices, self.choice_views) = (place(&names), place(&views));
    }

    /// Marks types with unique names for re-export from the crate root.
    fn export(&mut self, avro: &[&TypePath]) {
        let mut taken: BTreeMap<String, usize> = BTreeMap::new();
        let fixed = LOGICAL_TYPES.iter().chain(&PRELUDE).map(ToString::to_string);
        for name in fixed.chain(avro.iter().filter(|path| path.at_root).map(|path| path.ident.clone())) {
            taken.insert(name, 2);
        }
        let own = |path: &&mut TypePath| path.modules.first().is_some_and(|module| self.modules.contains(module));
        let mut paths: Vec<&mut TypePath> =
            self.schemas.values_mut().chain(self.choices.values_mut()).filter(own).collect();
        let distinct: BTreeSet<TypePath> = paths.iter().map(|path| (**path).clone()).collect();
        for path in distinct {
            *taken.entry(path.ident).or_default() += 1;
        }
        for path in &mut paths {
            path.at_root = taken.get(&path.ident) == Some(&1);
        }
        for (choice, view) in &mut self.choice_views {
            view.at_root = self.choices[choice].at_root && !taken.contains_key(&view.ident);
        }
    }

    /// The path of a schema's type; `None` if it could not be generated.
    pub(crate) fn schema(&self, id: SchemaId) -> Option<&TypePath> {
        self.schemas.get(&id)
    }

    /// The alias of the application's type for a schema, if the manifest names one.
    pub(crate) fn application_type(&self, id: SchemaId) -> Option<&TypePath> {
        self.application.get(&id)
    }

    /// The fields of a message, with type paths for service crates.
    pub(crate) fn message_fields(&self, schema: SchemaId) -> Vec<MessageField> {
        let root = ident(&self.modules[0]);
        self.protobuf.fields(schema, &quote!(crate::events::#root))
    }

    /// The properties of a JSON Schema object, with type paths for service crates.
    pub(crate) fn object_members(&self, schema: SchemaId) -> Vec<ObjectMember> {
        let root = ident(&self.modules[1]);
        let paths = CallerPaths { modules: quote!(crate::events::#root), codec: quote!(::topology_runtime::codec) };
        self.json.members(schema, &paths)
    }

    /// Whether a schema's struct retains additional properties.
    pub(crate) fn has_rest(&self, schema: SchemaId) -> bool {
        self.json.types.root(schema).is_some_and(|root| matches!(root.kind, Kind::Struct { rest: Some(_), .. }))
    }

    pub(crate) fn choice(&self, id: ChoiceId) -> Option<&TypePath> {
        self.choices.get(&id)
    }

    pub(super) fn choice_view(&self, id: ChoiceId) -> &TypePath {
        &self.choice_views[&id]
    }

    pub(super) fn paths_mut(&mut self) -> impl Iterator<Item = &mut TypePath> {
        self.schemas.values_mut().chain(self.choices.values_mut()).chain(self.choice_views.values_mut())
    }

    pub(super) fn paths(&self) -> impl Iterator<Item = &TypePath> {
        self.schemas.values().chain(self.choices.values()).chain(self.choice_views.values())
    }

    /// The names at the crate root, apart from those of Avro types.
    pub(crate) fn names_at_root(&self) -> BTreeSet<String> {
        self.paths()
            .filter(|path| path.at_root)
            .map(|path| path.ident.clone())
            .chain(LOGICAL_TYPES.map(str::to_owned))
            .collect()
    }

    /// The module declarations and re-exports of the crate root.
    pub(super) fn root(&self, topology: &Topology) -> TokenStream {
        let [protobuf, json, one_of, contracts, reading, well_known, _] =
            self.modules.each_ref().map(|name| ident(name));
        let application = application::module(topology, &self.application);
        let protobuf = (!self.protobuf.is_empty()).then(|| {
            quote! {
                /// Protobuf messages, generated by `prost`.
                #[allow(
                    deprecated, missing_docs, nonstandard_style, clippy::all, clippy::pedantic, rustdoc::all,
                    reason = "generated by prost"
                )]
                pub mod #protobuf;
            }
        });
        let well_known = self.protobuf.has_well_known().then(|| {
            quote! {
                #[cfg(feature = "serde")]
                mod #well_known;
            }
        });
        let json = (!self.json.is_empty()).then(|| {
            quote! {
                /// Types generated from JSON Schemas.
                pub mod #json;
                #[allow(dead_code, reason = "the schemas may not use every helper")]
                mod #reading;
            }
        });
        let one_of = (!self.choices.is_empty()).then(|| {
            quote! {
                /// Enums for topics that have several schemas.
                pub mod #one_of;
            }
        });
        let has_contracts = topology.schemas().any(|(_, schema)| schema.format() != Format::Avro && schema.has_root());
        let contracts = has_contracts.then(|| {
            quote!(
                mod #contracts;
            )
        });
        let own: BTreeSet<&TypePath> = self.paths().collect();
        let exports = own
            .into_iter()
            .filter(|path| path.at_root && path.modules.first().is_some_and(|module| self.modules.contains(module)));
        let exports = exports.map(|path| {
            let path = full(path);
            quote!(pub use #path;)
        });
        quote!(#protobuf #json #one_of #contracts #well_known #application #(#exports)*)
    }

    /// The files of the crate besides those of the Avro types.
    pub(super) fn files(&self, topology: &Topology) -> Vec<(String, String)> {
        let [protobuf, json, one_of, module, ..] = &self.modules;
        let mut files = if self.protobuf.is_empty() { Vec::new() } else { self.protobuf.files(protobuf) };
        files.extend(self.json.files(json));
        if !self.choices.is_empty() {
            files.push((format!("src/{one_of}.rs"), render::generated(one_of::module(topology, self))));
        }
        if let Some(contracts) = self.contracts(topology) {
            files.push((format!("src/{module}.rs"), render::generated(contracts)));
        }
        files
    }

    /// The trait implementations that make non-Avro types usable as keys and values.
    fn contracts(&self, topology: &Topology) -> Option<syn::File> {
        let mut done = BTreeSet::new();
        let mut implementations = Vec::new();
        let reading = ident(&self.modules[4]);
        for (id, schema) in topology.schemas() {
            let Some(path) = self.schema(id).filter(|_| schema.format() != Format::Avro) else { continue };
            if !done.insert(path) || self.json.is_alias(id) {
                continue;
            }
            let (path, contract) = (full(path), contract::of(topology, id));
            if topology.is_plain_key(Payload::Schema(id)) {
                let root = ident(&self.modules[1]);
                implementations.extend(self.json.key_conversion(id, &path, &quote!(crate::#root)));
            }
            let (write, read) = match schema.format() {
                Format::Protobuf => (
                    quote!(::prost::Message::encode(self, out).expect("a vector takes everything");),
                    quote!(::prost::Message::decode(bytes).map_err(::topology_codec::ReadError::protobuf)),
                ),
                _ => (
                    quote!(::serde_json::to_writer(out, self).expect("the schema's types are JSON");),
                    quote!(crate::#reading::read(bytes).map_err(::topology_codec::ReadError::json)),
                ),
            };
            implementations.push(quote! {
                impl ::topology_codec::Event for #path {
                    const CONTRACTS: &'static [::topology_codec::Contract] = &[#contract];

                    fn write(&self, out: &mut ::std::vec::Vec<u8>) {
                        #write
                    }

                    fn read(_: usize, bytes: &[u8]) -> ::std::result::Result<Self, ::topology_codec::ReadError> {
                        #read
                    }
                }

                impl ::topology_codec::Viewable for #path {
                    type View<'a> = Self;

                    fn view(
                        contract: usize,
                        bytes: &[u8],
                    ) -> ::std::result::Result<Self, ::topology_codec::ReadError> {
                        ::topology_codec::Event::read(contract, bytes)
                    }
                }
            });
        }
        let tokens = quote! {
            #![doc = " Registry schemas and serialization of the Protobuf and JSON Schema types."]

            #(#implementations)*
        };
        (!implementations.is_empty()).then(|| syn::parse2(tokens).expect("the generated code is valid Rust"))
    }

    /// The dependencies that these formats need.
    pub(super) fn dependencies(&self, topology: &Topology) -> Vec<Dependency> {
        let mut dependencies = Vec::new();
        if !self.protobuf.is_empty() {
            dependencies.push(Dependency::version("prost", "0.14", &[]));
        }
        if self.protobuf.uses_known_types {
            dependencies.push(Dependency::version("prost-types", "0.14", &[]));
        }
        if !self.json.is_empty() {
            dependencies.push(Dependency::version("serde", "1", &["derive"]));
            // `Value` is `Hash` since 1.0.118. Without `float_roundtrip`, about 10 % of doubles do not round-trip.
            dependencies.push(Dependency::version("serde_json", "1.0.118", &["float_roundtrip"]));
        }
        dependencies.extend(topology.rust_dependencies().iter().map(Dependency::declared));
        let features = Vec::from_iter(self.json.has_logical_types().then_some("serde"));
        dependencies.push(Dependency { features, ..Dependency::runtime(topology, "codec") });
        dependencies
    }
}

/// Whether a type of this name at the crate root could shadow another item.
pub(super) fn is_reserved(name: &str) -> bool {
    LOGICAL_TYPES.contains(&name) || PRELUDE.contains(&name) || is_in_prelude(name) || name.starts_with('_')
}

/// The `crate::` path of a type.
pub(super) fn full(path: &TypePath) -> TokenStream {
    let segments = path.modules.iter().chain([&path.ident]).map(|segment| ident(segment));
    quote!(crate::#(#segments)::*)
}

pub(super) fn below(root: &str, modules: &[String], name: &str) -> TypePath {
    let modules = [root.to_owned()].into_iter().chain(modules.iter().cloned()).collect();
    TypePath { modules, ident: name.to_owned(), at_root: false }
}
