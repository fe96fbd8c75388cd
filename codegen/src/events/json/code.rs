//! Generates Rust type definitions from JSON Schema shapes.

use std::collections::BTreeSet;

use proc_macro2::{Literal, TokenStream};
use quote::quote;
use syn::parse_quote;
use topology::internal::rust::ident::allocate;
use topology::internal::rust::json::{Definition, DefinitionId, Field, Kind, Shape, camel_case};

use super::logical::{self, Slot};
use super::{CallerPaths, Json};
use crate::internal::events::equality::{self, Contents};
use crate::internal::events::source::ident;
use crate::internal::events::wrapper::Wrapper;
use crate::internal::events::{doc, symbols};

impl Json {
    pub(super) fn module(&self, module: &str) -> syn::File {
        let inside = self.types.definitions().iter().enumerate().filter(|(_, definition)| definition.module == module);
        let types = inside.map(|(id, definition)| self.alias(id).unwrap_or_else(|| self.definition(id, definition)));
        let title = format!(" The types of `{}`.", module.replace("r#", ""));
        parse_quote! {
            #![doc = #title]

            #(#types)*
        }
    }

    fn definition(&self, id: DefinitionId, definition: &Definition) -> TokenStream {
        let declared = match &definition.kind {
            Kind::Struct { fields, rest, .. } => self.structure(id, fields, rest.as_ref()),
            Kind::Enum(values) => self.enumeration(definition, values),
            Kind::OneOf(branches) => self.one_of(id, branches),
            Kind::Wrapper(shape) => self.wrapper(id, shape),
        };
        let form = self.form(id);
        quote!(#declared #form)
    }

    fn structure(&self, id: DefinitionId, fields: &[Field], rest: Option<&(String, Shape)>) -> TokenStream {
        let definition = &self.types.definitions()[id];
        let (doc, name) = (documentation(definition.doc.as_deref(), &Shape::Null), ident(&definition.name));
        let read = self.read_object(id, fields, rest);
        let compared = fields.iter().map(|field| {
            let contents = if field.is_required { contents(&field.shape) } else { container_contents(&field.shape) };
            (ident(&field.ident), contents)
        });
        let compared: Vec<_> =
            compared.chain(rest.map(|(name, shape)| (ident(name), container_contents(shape)))).collect();
        let equality = equality::of_struct(&name, &compared);
        let default = self.default_impl(id, fields, rest);
        let rest = rest.map(|(name, shape)| {
            let name = ident(name);
            let slot = self.slot(id, fields.len());
            let values = self.rust_type(slot, shape, Storage::Indirect);
            let order = self.serializer(slot, shape);
            quote! {
                /// Additional properties that the schema does not declare.
                #[serde(flatten)]
                #order
                pub #name: ::std::collections::BTreeMap<::std::string::String, #values>,
            }
        });
        let members = fields.iter().enumerate().map(|(part, field)| self.member(self.slot(id, part), field));
        let derives = derives(default.as_ref(), equality.as_ref());
        quote! {
            #doc
            #derives
            pub struct #name {
                #(#members)*
                #rest
            }

            #default

            #equality

            #read
        }
    }

    /// Implements `Default` for a struct whose schema has defaults.
    fn default_impl(&self, id: DefinitionId, fields: &[Field], rest: Option<&(String, Shape)>) -> Option<TokenStream> {
        let defaults: Vec<_> = fields.iter().enumerate().map(|(part, field)| self.default(id, part, field)).collect();
        if defaults.iter().all(Option::is_none) {
            return None;
        }
        let name = ident(&self.types.definitions()[id].name);
        let names = fields.iter().map(|field| &field.ident).chain(rest.map(|(name, _)| name)).map(|name| ident(name));
        let values = defaults.into_iter().chain(rest.map(|_| None));
        let values = values.map(|value| value.unwrap_or_else(|| quote!(::std::default::Default::default())));
        Some(quote! {
            impl ::std::default::Default for #name {
                #[doc = " The defaults of the schema, and empty values for the other properties."]
                fn default() -> Self {
                    Self { #(#names: #values),* }
                }
            }
        })
    }

    fn member(&self, slot: Slot, field: &Field) -> TokenStream {
        let name = &field.ident;
        let doc = documentation(field.doc.as_deref(), &field.shape);
        let rename = (name.trim_start_matches("r#") != field.key).then(|| {
            let key = &field.key;
            quote!(#[serde(rename = #key)])
        });
        let rust_type = self.rust_type(slot, &field.shape, Storage::Direct);
        let (name, order) = (ident(name), self.serializer(slot, &field.shape));
        if field.is_required {
            return quote!(#doc #rename #order pub #name: #rust_type,);
        }
        let is_nullable = matches!(field.shape, Shape::Option(_));
        let rust_type = if is_nullable { rust_type } else { quote!(::std::option::Option<#rust_type>) };
        quote! {
            #doc
            #rename
            #order
            #[serde(skip_serializing_if = "::std::option::Option::is_none")]
            pub #name: #rust_type,
        }
    }

    fn enumeration(&self, definition: &Definition, values: &[String]) -> TokenStream {
        let (doc, name) = (documentation(definition.doc.as_deref(), &Shape::Null), ident(&definition.name));
        let wanted: Vec<&str> = values.iter().map(String::as_str).collect();
        let pairs: Vec<_> = values.iter().cloned().zip(allocate(&wanted, camel_case, &BTreeSet::new())).collect();
        let variants = pairs.iter().enumerate().map(|(position, (value, variant))| {
            let default = (position == 0).then(|| quote!(#[default]));
            let rename = (variant != value).then(|| quote!(#[serde(rename = #value)]));
            let variant = ident(variant);
            quote!(#default #rename #variant,)
        });
        let read = self.read_text(&definition.name, &pairs);
        let idents: Vec<_> = pairs.iter().map(|(_, variant)| ident(variant)).collect();
        let texts = symbols::string_conversions(&name, &definition.name, &idents, &wanted);
        quote! {
            #doc
            #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, ::serde::Serialize)]
            pub enum #name {
                #(#variants)*
            }

            #texts

            #read
        }
    }

    fn one_of(&self, id: DefinitionId, branches: &[(String, Shape)]) -> TokenStream {
        let definition = &self.types.definitions()[id];
        let (doc, name) = (documentation(definition.doc.as_deref(), &Shape::Null), ident(&definition.name));
        let wanted: Vec<&str> = branches.iter().map(|(wanted, _)| wanted.as_str()).collect();
        let variants: Vec<_> = allocate(&wanted, camel_case, &BTreeSet::new()).iter().map(|name| ident(name)).collect();
        let docs = (1..=branches.len()).map(|number| format!(" Branch {number} of the schema."));
        let shapes: Vec<&Shape> = branches.iter().map(|(_, shape)| shape).collect();
        let types: Vec<_> = shapes
            .iter()
            .map(|shape| self.rust_type(Slot { owner: id, logical: None }, shape, Storage::Direct))
            .collect();
        let (first, orders) = (variants.first(), shapes.iter().map(|shape| self.order(shape)));
        let read = self.read_branch(id, &variants, &shapes);
        let compared: Vec<_> = variants.iter().cloned().zip(shapes.iter().map(|shape| contents(shape))).collect();
        let equality = equality::of_enum(&name, &compared);
        let traits = equality.is_none().then(|| quote!(PartialEq, Eq, Hash,));
        quote! {
            #doc
            #[derive(Clone, Debug, #traits ::serde::Serialize)]
            #[serde(untagged)]
            pub enum #name {
                #(#[doc = #docs] #variants(#orders #types),)*
            }

            #equality

            impl ::std::default::Default for #name {
                #[doc = " The first branch."]
                fn default() -> Self {
                    Self::#first(::std::default::Default::default())
                }
            }

            #read
        }
    }

    fn wrapper(&self, id: DefinitionId, shape: &Shape) -> TokenStream {
        let definition = &self.types.definitions()[id];
        let (doc, name) = (documentation(definition.doc.as_deref(), shape), ident(&definition.name));
        let slot = self.slot(id, 0);
        let rust_type = self.rust_type(slot, shape, Storage::Direct);
        let read = self.read_wrapper(&definition.name, shape, slot.logical);
        let order = self.serializer(slot, shape);
        let equality = equality::of_struct(&name, &[(Literal::usize_unsuffixed(0), contents(shape))]);
        let derives = derives(None, equality.as_ref());
        let wrapper = Wrapper { name: name.clone(), field: None, inner: rust_type.clone() };
        let conversions = match shape {
            Shape::Text if slot.logical.is_none() => {
                vec![wrapper.general(), wrapper.display(), wrapper.borrowed_strings()]
            }
            Shape::Text if !self.is_copy(slot, shape) => vec![wrapper.general()],
            Shape::Text | Shape::Bool | Shape::Signed | Shape::Unsigned | Shape::Number => {
                vec![wrapper.general(), wrapper.display()]
            }
            _ => Vec::new(),
        };
        quote! {
            #doc
            #derives
            #[serde(transparent)]
            pub struct #name(
                /// The value.
                #order
                pub #rust_type,
            );

            #equality #(#conversions)*

            #read
        }
    }

    fn serializer(&self, slot: Slot, shape: &Shape) -> Option<TokenStream> {
        slot.logical.map_or_else(|| self.order(shape), logical::serializer)
    }

    /// The attribute that sorts the untyped objects in a field of this shape, if it can have any.
    fn order(&self, shape: &Shape) -> Option<TokenStream> {
        match shape {
            Shape::Any(_) => {
                let function = format!("crate::{}::order::Untyped::sorted", ident(&self.reading));
                Some(quote!(#[serde(serialize_with = #function)]))
            }
            Shape::List(inner) | Shape::Map(inner) | Shape::Option(inner) => self.order(inner),
            _ => None,
        }
    }

    /// The Rust type of a shape, as its owner names it.
    fn rust_type(&self, slot: Slot, shape: &Shape, storage: Storage) -> TokenStream {
        self.type_from(slot, shape, storage, None)
    }

    /// The Rust type of a shape. Paths start at `root`, or else at the module of its owner.
    fn type_from(&self, slot: Slot, shape: &Shape, storage: Storage, root: Option<&CallerPaths>) -> TokenStream {
        if let (Shape::Text | Shape::Signed | Shape::Unsigned, Some(declared)) = (shape, slot.logical) {
            let codec = root.map_or_else(|| quote!(::topology_codec), |root| root.codec.clone());
            return logical::rust_type(declared, &codec);
        }
        let modules = root.map(|root| &root.modules);
        match shape {
            Shape::Any(_) => quote!(#modules::serde_json::Value),
            Shape::Null => quote!(()),
            Shape::Bool => quote!(bool),
            Shape::Signed => quote!(i64),
            Shape::Unsigned => quote!(u64),
            Shape::Number => quote!(f64),
            Shape::Text => quote!(::std::string::String),
            Shape::List(inner) => {
                let inner = self.type_from(slot, inner, Storage::Indirect, root);
                quote!(::std::vec::Vec<#inner>)
            }
            Shape::Map(inner) => {
                let inner = self.type_from(slot, inner, Storage::Indirect, root);
                quote!(::std::collections::BTreeMap<::std::string::String, #inner>)
            }
            Shape::Option(inner) => {
                let inner = self.type_from(slot, inner, storage, root);
                quote!(::std::option::Option<#inner>)
            }
            Shape::Named(id) => {
                let path = modules.map_or_else(|| self.path(slot.owner, *id), |root| self.path_below(root, *id));
                if storage == Storage::Direct && self.contains(*id, slot.owner) {
                    quote!(::std::boxed::Box<#path>)
                } else {
                    path
                }
            }
        }
    }

    /// The type of a field outside the JSON Schema modules.
    pub(super) fn external_type(&self, slot: Slot, shape: &Shape, root: &CallerPaths) -> TokenStream {
        self.type_from(slot, shape, Storage::Direct, Some(root))
    }

    pub(super) fn path(&self, owner: DefinitionId, id: DefinitionId) -> TokenStream {
        let (module, name) = (ident(&self.types.definitions()[id].module), ident(&self.types.definitions()[id].name));
        if self.types.definitions()[id].module == self.types.definitions()[owner].module {
            quote!(#name)
        } else {
            quote!(super::#module::#name)
        }
    }

    fn path_below(&self, root: &TokenStream, id: DefinitionId) -> TokenStream {
        let (module, name) = (ident(&self.types.definitions()[id].module), ident(&self.types.definitions()[id].name));
        quote!(#root::#module::#name)
    }

    /// Whether `outer` contains `inner` inline, without a `Vec` or a map between them.
    fn contains(&self, outer: DefinitionId, inner: DefinitionId) -> bool {
        let mut seen = BTreeSet::new();
        let mut work = vec![outer];
        while let Some(id) = work.pop() {
            if id == inner {
                return true;
            }
            if seen.insert(id) {
                let shapes: Vec<&Shape> = match &self.types.definitions()[id].kind {
                    Kind::Struct { fields, .. } => fields.iter().map(|field| &field.shape).collect(),
                    Kind::Enum(_) => Vec::new(),
                    Kind::OneOf(branches) => branches.iter().map(|(_, shape)| shape).collect(),
                    Kind::Wrapper(shape) => vec![shape],
                };
                work.extend(shapes.into_iter().filter_map(direct));
            }
        }
        false
    }
}

/// Whether a value is stored inline in its owner, or behind a pointer.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Storage {
    Direct,
    Indirect,
}

fn direct(shape: &Shape) -> Option<DefinitionId> {
    match shape {
        Shape::Named(id) => Some(*id),
        Shape::Option(inner) => direct(inner),
        _ => None,
    }
}

/// Derives the traits that have no implementation.
fn derives(default: Option<&TokenStream>, equality: Option<&TokenStream>) -> TokenStream {
    let default = default.is_none().then(|| quote!(Default,));
    let traits = equality.is_none().then(|| quote!(PartialEq, Eq, Hash,));
    quote!(#[derive(Clone, Debug, #default #traits ::serde::Serialize)])
}

fn contents(shape: &Shape) -> Contents {
    match shape {
        Shape::Null => Contents::Nothing,
        Shape::Number => Contents::Floats,
        Shape::List(inner) | Shape::Map(inner) | Shape::Option(inner) => container_contents(inner),
        _ => Contents::Exact,
    }
}

/// How a container of values of this shape is compared.
fn container_contents(shape: &Shape) -> Contents {
    if contents(shape) == Contents::Floats { Contents::Floats } else { Contents::Exact }
}

fn documentation(description: Option<&str>, shape: &Shape) -> TokenStream {
    let doc = doc::written(description);
    let reason = reason(shape);
    let gap = (!doc.is_empty() && reason.is_some()).then(|| quote!(#[doc = ""]));
    quote!(#doc #gap #reason)
}

/// Documents why a value is untyped JSON.
fn reason(shape: &Shape) -> Option<TokenStream> {
    let reason = match shape {
        Shape::Any(reason) => *reason,
        Shape::List(inner) | Shape::Map(inner) | Shape::Option(inner) => return self::reason(inner),
        _ => "",
    };
    let text = format!(" Any JSON: {reason}.");
    (!reason.is_empty()).then(|| quote!(#[doc = #text]))
}
