//! Reads types in Rust syntax: in casts, in the `type` of a field, and in the signatures of `functions`.

use std::collections::{BTreeMap, BTreeSet};

use schema::avro::Logical;
use syn::visit::{self, Visit};
use syn::{GenericArgument, Item, PathArguments, PathSegment, ReturnType, UseTree};

use super::catalog::{Defined, Types};
use super::model::{Named, Type};
use crate::internal::ir::{Functions, Payload, SchemaKind};

/// The modules through which the generated types and those of the codec can be named.
const OWN_MODULES: [&str; 4] = ["crate", "events", "topology_runtime", "codec"];

/// The types of a user-defined function, as far as they are known.
#[derive(Debug)]
pub(crate) struct Signature {
    pub(crate) parameters: Vec<Parameter>,
    pub(crate) returned: Type,
}

#[derive(Debug)]
pub(crate) struct Parameter {
    pub(crate) value: Type,
    /// Whether it is a reference, or an `Option` of one.
    pub(crate) is_borrowed: bool,
    /// Whether it has no other reference than that shared one.
    pub(crate) is_plain: bool,
}

impl Types<'_> {
    /// The type that a syntax tree names. `shadowed` are names that mean something else where it is written.
    pub(crate) fn written(&self, syntax: &syn::Type, shadowed: &BTreeSet<String>) -> Type {
        match syntax {
            syn::Type::Reference(reference) => self.written(&reference.elem, shadowed),
            syn::Type::Paren(inner) => self.written(&inner.elem, shadowed),
            syn::Type::Slice(slice) => list_of(self.written(&slice.elem, shadowed)),
            syn::Type::Path(path) if path.qself.is_none() => {
                self.named(&path.path.segments.iter().collect::<Vec<_>>(), shadowed)
            }
            _ => Type::Unknown,
        }
    }

    /// The type with this path.
    pub(super) fn named(&self, path: &[&PathSegment], shadowed: &BTreeSet<String>) -> Type {
        if path.first().is_none_or(|first| shadowed.contains(&first.ident.to_string())) {
            return Type::Unknown;
        }
        let own = path.iter().take_while(|segment| OWN_MODULES.iter().any(|module| segment.ident == module)).count();
        let is_of_codec = path[..own].iter().any(|segment| segment.ident == "codec");
        match self.find(path[own..].iter().copied()).filter(|_| !is_of_codec) {
            Some(Defined::Record(id)) if self.topology.avro.wrapped(id).is_some() => return Type::Unknown,
            Some(Defined::Record(id) | Defined::Enum(id) | Defined::Fixed(id)) => return Type::Named(Named::Avro(id)),
            Some(Defined::Union) => return Type::Unknown,
            None => {}
        }
        match &path[own..] {
            [only] => self.built_in(only, shadowed).unwrap_or_else(|| self.of_other_format(only)),
            [first, .., last] if first.ident == "json" || first.ident == "protobuf" => self.of_other_format(last),
            _ => Type::Unknown,
        }
    }

    fn built_in(&self, segment: &PathSegment, shadowed: &BTreeSet<String>) -> Option<Type> {
        let arguments = match &segment.arguments {
            PathArguments::AngleBracketed(arguments) => arguments.args.iter().collect(),
            _ => Vec::new(),
        };
        let argument = |position: usize| match arguments.get(position) {
            Some(GenericArgument::Type(inner)) => self.written(inner, shadowed),
            _ => Type::Unknown,
        };
        let logical = match segment.ident.to_string().as_str() {
            "Date" => Logical::Date,
            "TimeMillis" => Logical::TimeMillis,
            "TimeMicros" => Logical::TimeMicros,
            "TimestampMillis" => Logical::TimestampMillis,
            "TimestampMicros" => Logical::TimestampMicros,
            "TimestampNanos" => Logical::TimestampNanos,
            "LocalTimestampMillis" => Logical::LocalTimestampMillis,
            "LocalTimestampMicros" => Logical::LocalTimestampMicros,
            "LocalTimestampNanos" => Logical::LocalTimestampNanos,
            "Uuid" => Logical::Uuid,
            "Decimal" => {
                let Some(GenericArgument::Const(scale)) = arguments.first() else { return Some(Type::Unknown) };
                return Some(super::infer::literal_scale(scale).map_or(Type::Unknown, Type::decimal));
            }
            "AnyDecimal" => return Some(Type::AnyDecimal(None)),
            "String" | "str" => return Some(Type::String),
            "Option" => return Some(argument(0).optional()),
            "Vec" => return Some(list_of(argument(0))),
            "Result" => return Some(Type::Result(Box::new(argument(0)))),
            "BTreeMap" if argument(0) == Type::String => return Some(Type::Map(Box::new(argument(1)))),
            name => return primitive(name),
        };
        Some(Type::Logical(logical))
    }

    /// The JSON type, or the message of a Protobuf schema, that alone has this name.
    fn of_other_format(&self, segment: &PathSegment) -> Type {
        let schemas = self.topology.schemas().filter(|(_, schema)| matches!(schema.kind, SchemaKind::Protobuf { .. }));
        let messages = schemas.map(|(id, _)| self.payload(Payload::Schema(id)));
        let definitions = (0..self.json().definitions().len()).map(|id| self.json_type(id));
        let mut found = messages.chain(definitions).filter(|candidate| segment.ident == self.display(candidate));
        found.next().filter(|_| found.next().is_none()).unwrap_or(Type::Unknown)
    }

    /// The signatures of the functions that a `functions` file defines.
    pub(super) fn signatures(&self, functions: &Functions) -> BTreeMap<String, Signature> {
        let text = functions.files.first().map_or("", |(_, text)| text.as_str());
        let Some(file) = crate::expression::parse_items(text) else { return BTreeMap::new() };
        let mut shadowed = BTreeSet::new();
        for item in &file {
            match item {
                Item::Struct(syn::ItemStruct { ident, .. })
                | Item::Enum(syn::ItemEnum { ident, .. })
                | Item::Type(syn::ItemType { ident, .. }) => shadowed.extend([ident.to_string()]),
                Item::Use(import) => foreign_names(&import.tree, false, &mut shadowed),
                _ => {}
            }
        }
        // The `Result` of a crate, or an alias, still has the value as its first argument.
        shadowed.remove("Result");
        let signatures = file.iter().filter_map(|item| {
            let Item::Fn(function) = item else { return None };
            let signature = &function.sig;
            let ReturnType::Type(_, returned) = &signature.output else { return None };
            let is_plain = signature.asyncness.is_none() && signature.generics.type_params().next().is_none();
            let parameters = signature.inputs.iter().filter_map(|input| match input {
                syn::FnArg::Typed(typed) => Some(self.parameter(&typed.ty, &shadowed)),
                syn::FnArg::Receiver(_) => None,
            });
            let returned = self.returned(returned, &shadowed);
            is_plain.then(|| (signature.ident.to_string(), Signature { parameters: parameters.collect(), returned }))
        });
        schema::internal::CollectMap::collect_map(signatures)
    }

    fn parameter(&self, syntax: &syn::Type, shadowed: &BTreeSet<String>) -> Parameter {
        let (value, mut references) = (self.written(syntax, shadowed), References::default());
        references.visit_type(syntax);
        let inside = match syntax {
            syn::Type::Path(path) if value.is_nullable() => match path.path.segments.last().map(|it| &it.arguments) {
                Some(PathArguments::AngleBracketed(arguments)) => arguments.args.first(),
                _ => None,
            },
            _ => None,
        };
        let outermost = if let Some(GenericArgument::Type(inner)) = inside { inner } else { syntax };
        let is_borrowed = matches!(outermost, syn::Type::Reference(it) if it.mutability.is_none());
        // Only `&str` stands for a borrowed string, and an `Option` of a slice is not one of a `Vec`.
        let borrows_string = is_borrowed && *value.not_null() == Type::String && references.names_string;
        let is_odd =
            borrows_string || (is_borrowed && value.is_nullable() && (inside.is_none() || references.has_slice));
        Parameter { is_plain: references.count == usize::from(is_borrowed) && !is_odd, is_borrowed, value }
    }

    /// As [`written`](Self::written), and also reads a `Result` with any path, such as `anyhow::Result<i64>`.
    fn returned(&self, syntax: &syn::Type, shadowed: &BTreeSet<String>) -> Type {
        match syntax {
            syn::Type::Path(path) if let Some(last) = path.path.segments.last().filter(|it| it.ident == "Result") => {
                self.named(&[last], shadowed)
            }
            _ => self.written(syntax, shadowed),
        }
    }
}

/// The references in a type.
#[derive(Default)]
struct References {
    count: usize,
    has_slice: bool,
    names_string: bool,
}

impl<'ast> Visit<'ast> for References {
    fn visit_type(&mut self, part: &'ast syn::Type) {
        self.count += usize::from(matches!(part, syn::Type::Reference(_)));
        self.has_slice |= matches!(part, syn::Type::Slice(_));
        self.names_string |= matches!(part, syn::Type::Path(name) if name.path.is_ident("String"));
        visit::visit_type(self, part);
    }
}

/// Adds the names that an import takes from other crates or modules, or gives to a renamed item.
fn foreign_names(tree: &UseTree, is_own: bool, names: &mut BTreeSet<String>) {
    match tree {
        UseTree::Path(path) => {
            let is_own = ["events", "codec", "collections"].iter().any(|module| path.ident == module);
            foreign_names(&path.tree, is_own, names);
        }
        UseTree::Group(group) => group.items.iter().for_each(|tree| foreign_names(tree, is_own, names)),
        UseTree::Name(name) if !is_own && name.ident != "events" => names.extend([name.ident.to_string()]),
        UseTree::Rename(renamed) => names.extend([renamed.rename.to_string()]),
        UseTree::Name(_) | UseTree::Glob(_) => {}
    }
}

pub(super) fn list_of(item: Type) -> Type {
    if item == Type::Unsigned("u8") { Type::Bytes } else { item.list() }
}

pub(super) fn primitive(name: &str) -> Option<Type> {
    Some(match name {
        "bool" => Type::Bool,
        "i32" => Type::I32,
        "i64" => Type::I64,
        "f32" => Type::F32,
        "f64" => Type::F64,
        _ => Type::Unsigned(["u8", "u16", "u32", "u64", "usize"].into_iter().find(|known| *known == name)?),
    })
}
