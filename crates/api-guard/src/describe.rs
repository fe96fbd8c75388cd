//! Lists the properties of every item that another crate can use.
//!
//! Hidden items count, because aliases and what generated code calls are hidden. The exceptions are the modules
//! `internal`, and the hidden items of sealed traits.

use std::collections::BTreeSet;

use rustdoc_types::{Attribute, GenericBound, Id, Impl, ItemEnum, StructKind, Trait, VariantKind};

use crate::api::{ALIAS, Api, DEPRECATED, EXHAUSTIVE, REQUIRES, SEALED};
use crate::exports::Exports;
use crate::libraries::{ItemId, Libraries, is_hidden, is_public};
use crate::notation::{Notation, enclose, join};

/// The traits that the compiler implements by itself, but that are unstable or only advisory.
const IGNORED_TRAITS: [&str; 6] =
    ["Freeze", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin", "panic::RefUnwindSafe", "panic::UnwindSafe"];

pub(crate) fn api(libraries: &Libraries, exports: &Exports<'_>) -> Api {
    let mut description = Description { libraries, exports, api: Api::default(), pending: Vec::new() };
    description.paths();
    let mut reachable = BTreeSet::new();
    while let Some(id) = description.pending.pop() {
        if !exports.is_internal(id) && reachable.insert(id) {
            description.item(&exports.name(id), id, "");
        }
    }
    for (id, item) in libraries.items() {
        if let ItemEnum::Impl(block) = &item.inner {
            description.trait_impl(id, block, &reachable);
        }
    }
    description.api
}

struct Description<'a> {
    libraries: &'a Libraries,
    exports: &'a Exports<'a>,
    api: Api,
    /// The items that a path or a signature has led to.
    pending: Vec<ItemId>,
}

impl<'a> Description<'a> {
    fn notation(&self, id: ItemId) -> Notation<'a> {
        Notation::new(self.libraries, self.exports, id)
    }

    fn paths(&mut self) {
        for (root, features) in self.libraries.roots() {
            self.api.add(self.libraries.name(root), features.iter().map(|name| format!("feature {name}")));
        }
        for (path, id) in &self.exports.third_party {
            self.api.add(path, [format!("{ALIAS}{}", self.notation(*id).name(*id).unwrap_or_default())]);
        }
        for (id, paths) in &self.exports.paths {
            // A module has no identity: only the paths through it matter.
            if matches!(self.libraries.item(*id).inner, ItemEnum::Module(_)) {
                for path in paths {
                    self.api.add(path, ["mod".to_owned()]);
                }
                continue;
            }
            let name = self.exports.name(*id);
            for alias in paths.iter().filter(|path| **path != name) {
                self.api.add(alias, [format!("{ALIAS}{name}")]);
            }
            self.pending.push(*id);
        }
    }

    /// Describes an item and its members. `context` names the `impl` block of a member, if that has parameters.
    fn item(&mut self, path: &str, id: ItemId, context: &str) {
        let item = self.libraries.item(id);
        let notation = self.notation(id);
        let declaration = declaration(&notation, &item.inner);
        self.api.add(path, [declaration + context]);
        self.api.add(path, item.deprecation.as_ref().map(|_| DEPRECATED.to_owned()));
        self.pending.extend(notation.take_mentioned());
        let positions = |fields: &[Option<Id>]| fields.iter().flatten().copied().collect::<Vec<_>>();
        match &item.inner {
            ItemEnum::Struct(structure) => {
                match &structure.kind {
                    StructKind::Unit => self.members(path, id, &[], ["", ""]),
                    StructKind::Tuple(fields) => self.members(path, id, &positions(fields), [" (", ")"]),
                    StructKind::Plain { fields, .. } => self.members(path, id, fields, [" {", "}"]),
                }
                self.methods(path, id, &structure.impls);
            }
            ItemEnum::Enum(enumeration) => {
                self.members(path, id, &enumeration.variants, [" {", "}"]);
                self.methods(path, id, &enumeration.impls);
            }
            ItemEnum::Variant(variant) => match &variant.kind {
                VariantKind::Plain => self.members(path, id, &[], ["", ""]),
                VariantKind::Tuple(fields) => self.members(path, id, &positions(fields), [" (", ")"]),
                VariantKind::Struct { fields, .. } => self.members(path, id, fields, [" {", "}"]),
            },
            ItemEnum::Trait(definition) => self.trait_items(path, id, definition),
            ItemEnum::Function(function) => self.api.add(path, function.header.is_const.then(|| "const".to_owned())),
            _ => {}
        }
    }

    /// Describes fields or variants, and lists them if a literal or a `match` can name them all.
    fn members(&mut self, path: &str, owner: ItemId, members: &[Id], [open, close]: [&str; 2]) {
        let libraries = self.libraries;
        let item = libraries.item(owner);
        let mut names = Vec::new();
        for member in members.iter().map(|id| owner.with(*id)).filter(|id| is_public(libraries.item(*id))) {
            self.item(&format!("{path}::{}", libraries.name(member)), member, "");
            names.push(libraries.name(member).to_owned());
        }
        // The order of variants matters to casts and to a derived `Ord`.
        if !matches!(item.inner, ItemEnum::Enum(_)) {
            names.sort();
        }
        if names.len() == members.len() && !item.attrs.contains(&Attribute::NonExhaustive) {
            self.api.add(path, [format!("{EXHAUSTIVE}{open}{}{close}", names.join(", "))]);
        }
    }

    fn methods(&mut self, path: &str, owner: ItemId, blocks: &[Id]) {
        let libraries = self.libraries;
        for block in blocks.iter().map(|id| &libraries.item(owner.with(*id)).inner) {
            let ItemEnum::Impl(block @ Impl { trait_: None, .. }) = block else { continue };
            let notation = self.notation(owner);
            let header = format!("{} {}", notation.generics(&block.generics), notation.of_type(&block.for_));
            let context =
                if header.trim() == path { String::new() } else { format!(" in impl{}", header.replace(path, "Self")) };
            for method in block.items.iter().map(|id| owner.with(*id)).filter(|id| is_public(libraries.item(*id))) {
                self.item(&format!("{path}::{}", libraries.name(method)), method, &context);
            }
        }
    }

    fn trait_items(&mut self, path: &str, id: ItemId, definition: &Trait) {
        let is_sealed = self.is_sealed(id);
        self.api.add(path, is_sealed.then(|| SEALED.to_owned()));
        self.api.add(path, definition.is_dyn_compatible.then(|| "dyn compatible".to_owned()));
        for member in definition.items.iter().map(|member| id.with(*member)) {
            let item = self.libraries.item(member);
            let name = self.libraries.name(member);
            let is_required = match &item.inner {
                ItemEnum::Function(function) => !function.has_body,
                ItemEnum::AssocConst { value, .. } => value.is_none(),
                _ => true,
            };
            self.api.add(path, (is_required && !is_sealed).then(|| format!("{REQUIRES}{name}")));
            if !is_sealed || !is_hidden(item) {
                self.item(&format!("{path}::{name}"), member, "");
            }
        }
    }

    /// Whether other crates cannot implement a trait, because they cannot name it or one of its supertraits.
    fn is_sealed(&self, id: ItemId) -> bool {
        let ItemEnum::Trait(definition) = &self.libraries.item(id).inner else { return false };
        let mut supertraits = definition.bounds.iter().filter_map(|bound| match bound {
            GenericBound::TraitBound { trait_, .. } => self.libraries.resolve(id.with(trait_.id)),
            _ => None,
        });
        !self.exports.paths.contains_key(&id) || supertraits.any(|supertrait| self.is_sealed(supertrait))
    }

    /// Adds the implementation of a trait to the first of our items that it mentions.
    fn trait_impl(&mut self, id: ItemId, block: &Impl, reachable: &BTreeSet<ItemId>) {
        let Impl { trait_: Some(implemented), blanket_impl: None, is_negative: false, .. } = block else { return };
        let notation = self.notation(id);
        let target = notation.of_type(&block.for_);
        let implemented = notation.path(implemented);
        let mentioned = notation.take_mentioned();
        let Some(owner) = mentioned.first().map(|id| self.exports.name(*id)) else { return };
        if IGNORED_TRAITS.contains(&implemented.as_str()) || !mentioned.iter().all(|id| reachable.contains(id)) {
            return;
        }
        let types = block.items.iter().map(|member| id.with(*member)).filter_map(|member| {
            let ItemEnum::AssocType { type_: Some(value), .. } = &self.libraries.item(member).inner else {
                return None;
            };
            Some(format!("{} = {}", self.libraries.name(member), notation.of_type(value)))
        });
        let types = enclose(" {", &join(types.collect::<BTreeSet<_>>(), ", "), "}");
        let target = if target == owner { String::new() } else { format!(" for {}", target.replace(&owner, "Self")) };
        self.api.add(&owner, [format!("impl{} {implemented}{target}{types}", notation.generics(&block.generics))]);
    }
}

/// The declaration of an item, without its name and its members.
fn declaration(notation: &Notation<'_>, item: &ItemEnum) -> String {
    let bounds = |bounds| enclose(": ", &notation.bounds(bounds), "");
    match item {
        ItemEnum::Struct(structure) => format!("struct{}", notation.generics(&structure.generics)),
        ItemEnum::Enum(enumeration) => format!("enum{}", notation.generics(&enumeration.generics)),
        ItemEnum::Variant(variant) => {
            format!("variant{}", enclose(" = ", variant.discriminant.as_ref().map_or("", |it| &it.value), ""))
        }
        ItemEnum::StructField(field) => format!("field {}", notation.of_type(field)),
        ItemEnum::Function(function) => {
            notation.function(&function.header, &notation.generics(&function.generics), &function.sig)
        }
        ItemEnum::Trait(definition) => {
            format!("trait{}{}", notation.generics(&definition.generics), bounds(&definition.bounds))
        }
        ItemEnum::TypeAlias(alias) => {
            format!("type{} = {}", notation.generics(&alias.generics), notation.of_type(&alias.type_))
        }
        ItemEnum::AssocType { generics, bounds: own, .. } => {
            format!("type{}{}", notation.generics(generics), bounds(own))
        }
        ItemEnum::Constant { type_, .. } | ItemEnum::AssocConst { type_, .. } => {
            format!("const {}", notation.of_type(type_))
        }
        ItemEnum::Static(value) => format!("static {}", notation.of_type(&value.type_)),
        other => format!("{:?}", other.item_kind()).to_lowercase(),
    }
}
