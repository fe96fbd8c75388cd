//! Writes types, bounds and signatures much as Rust does, without the names of arguments.

use std::cell::RefCell;
use std::collections::BTreeSet;

use rustdoc_types::{
    AssocItemConstraint, AssocItemConstraintKind, FunctionHeader, FunctionSignature, GenericArg, GenericArgs,
    GenericBound, GenericParamDefKind, Generics, Path, PreciseCapturingArg, Term, TraitBoundModifier, Type,
    WherePredicate,
};

use crate::exports::Exports;
use crate::libraries::{ItemId, Libraries};

/// The modules of the standard library whose items need no module in front of their name.
const FAMILIAR: [&str; 12] = [
    "boxed",
    "clone",
    "cmp",
    "collections",
    "convert",
    "default",
    "marker",
    "ops",
    "option",
    "result",
    "string",
    "vec",
];

/// Writes the parts of one item.
pub(crate) struct Notation<'a> {
    libraries: &'a Libraries,
    exports: &'a Exports<'a>,
    item: ItemId,
    mentioned: RefCell<Vec<ItemId>>,
}

impl<'a> Notation<'a> {
    pub(crate) fn new(libraries: &'a Libraries, exports: &'a Exports<'a>, item: ItemId) -> Self {
        Self { libraries, exports, item, mentioned: RefCell::default() }
    }

    /// The items of our libraries that have been written since the last call, in order.
    pub(crate) fn take_mentioned(&self) -> Vec<ItemId> {
        self.mentioned.take()
    }

    pub(crate) fn of_type(&self, written: &Type) -> String {
        match written {
            Type::ResolvedPath(path) => self.path(path),
            Type::Generic(name) | Type::Primitive(name) => name.clone(),
            Type::Tuple(types) => format!("({})", self.types(types)),
            Type::Slice(element) => format!("[{}]", self.of_type(element)),
            Type::Array { type_, len } => format!("[{}; {len}]", self.of_type(type_)),
            Type::Pat { type_, .. } => self.of_type(type_),
            Type::Infer => "_".to_owned(),
            Type::ImplTrait(bounds) => format!("impl {}", self.bounds(bounds)),
            Type::DynTrait(object) => {
                let traits = object.traits.iter().map(|bound| self.path(&bound.trait_));
                format!("dyn {}", join(traits.chain(object.lifetime.clone()), " + "))
            }
            Type::FunctionPointer(pointer) => self.function(&pointer.header, "", &pointer.sig),
            Type::RawPointer { is_mutable, type_ } => {
                format!("*{} {}", if *is_mutable { "mut" } else { "const" }, self.of_type(type_))
            }
            Type::BorrowedRef { lifetime, is_mutable, type_ } => {
                let lifetime = enclose("", lifetime.as_deref().unwrap_or_default(), " ");
                format!("&{lifetime}{}{}", if *is_mutable { "mut " } else { "" }, self.of_type(type_))
            }
            Type::QualifiedPath { name, args, self_type, .. } => {
                format!("{}::{name}{}", self.of_type(self_type), self.arguments(args.as_deref()))
            }
        }
    }

    pub(crate) fn function(&self, header: &FunctionHeader, generics: &str, signature: &FunctionSignature) -> String {
        let inputs = signature.inputs.iter().map(|(name, input)| match name.as_str() {
            "self" => self.of_type(input).replace("Self", "self"),
            _ => self.of_type(input),
        });
        let asynchrony = if header.is_async { "async " } else { "" };
        let safety = if header.is_unsafe { "unsafe " } else { "" };
        let inputs = join(inputs, ", ");
        format!("{asynchrony}{safety}fn{generics}({inputs}){}", self.output(signature.output.as_ref()))
    }

    /// The parameters followed by their sorted bounds, wherever those are written: `<K, V; K: Ord>`.
    pub(crate) fn generics(&self, generics: &Generics) -> String {
        let mut parameters = Vec::new();
        let mut conditions = BTreeSet::new();
        for parameter in &generics.params {
            let name = &parameter.name;
            match &parameter.kind {
                GenericParamDefKind::Type { is_synthetic: true, .. } => {}
                GenericParamDefKind::Type { bounds, default, .. } => {
                    let default = default.as_ref().map_or_default(|default| self.of_type(default));
                    parameters.push(format!("{name}{}", enclose(" = ", &default, "")));
                    conditions.extend(bounds.iter().map(|bound| format!("{name}: {}", self.bound(bound))));
                }
                GenericParamDefKind::Lifetime { outlives } => {
                    parameters.push(name.clone());
                    conditions.extend(outlives.iter().map(|other| format!("{name}: {other}")));
                }
                GenericParamDefKind::Const { type_, default } => {
                    let default = enclose(" = ", default.as_deref().unwrap_or_default(), "");
                    parameters.push(format!("const {name}: {}{default}", self.of_type(type_)));
                }
            }
        }
        conditions.extend(generics.where_predicates.iter().flat_map(|predicate| self.conditions(predicate)));
        enclose("<", &(parameters.join(", ") + &enclose("; ", &join(conditions, ", "), "")), ">")
    }

    pub(crate) fn bounds(&self, bounds: &[GenericBound]) -> String {
        join(bounds.iter().map(|bound| self.bound(bound)).collect::<BTreeSet<_>>(), " + ")
    }

    pub(crate) fn path(&self, path: &Path) -> String {
        let name = self.name(self.item.with(path.id)).unwrap_or_else(|| path.path.clone());
        name + &self.arguments(path.args.as_deref())
    }

    /// The name of an item. That of a third party omits its inner modules, which can change with any update.
    pub(crate) fn name(&self, id: ItemId) -> Option<String> {
        if let Some(own) = self.libraries.resolve(id) {
            self.mentioned.borrow_mut().push(own);
            return Some(self.exports.name(own));
        }
        let segments: Vec<&str> = self.libraries.summary(id)?.path.iter().map(String::as_str).collect();
        Some(match segments[..] {
            ["std" | "core" | "alloc", module, .., name] if FAMILIAR.contains(&module) => name.to_owned(),
            ["std" | "core" | "alloc", parent, .., name] | [parent, .., name] => format!("{parent}::{name}"),
            _ => segments.concat(),
        })
    }

    fn conditions(&self, predicate: &WherePredicate) -> Vec<String> {
        match predicate {
            WherePredicate::BoundPredicate { type_, bounds, .. } => {
                bounds.iter().map(|bound| format!("{}: {}", self.of_type(type_), self.bound(bound))).collect()
            }
            WherePredicate::LifetimePredicate { lifetime, outlives } => {
                outlives.iter().map(|other| format!("{lifetime}: {other}")).collect()
            }
            WherePredicate::EqPredicate { lhs, rhs } => vec![format!("{} = {}", self.of_type(lhs), self.term(rhs))],
        }
    }

    fn bound(&self, bound: &GenericBound) -> String {
        match bound {
            GenericBound::TraitBound { trait_, modifier: TraitBoundModifier::Maybe, .. } => {
                format!("?{}", self.path(trait_))
            }
            GenericBound::TraitBound { trait_, .. } => self.path(trait_),
            GenericBound::Outlives(lifetime) => lifetime.clone(),
            GenericBound::Use(captures) => {
                let names = captures
                    .iter()
                    .map(|(PreciseCapturingArg::Lifetime(name) | PreciseCapturingArg::Param(name))| name);
                format!("use<{}>", join(names.cloned(), ", "))
            }
        }
    }

    fn arguments(&self, arguments: Option<&GenericArgs>) -> String {
        match arguments {
            None => String::new(),
            Some(GenericArgs::ReturnTypeNotation) => "(..)".to_owned(),
            Some(GenericArgs::Parenthesized { inputs, output }) => {
                format!("({}){}", self.types(inputs), self.output(output.as_ref()))
            }
            Some(GenericArgs::AngleBracketed { args, constraints }) => {
                let arguments = args.iter().map(|argument| match argument {
                    GenericArg::Lifetime(lifetime) => lifetime.clone(),
                    GenericArg::Type(argument) => self.of_type(argument),
                    GenericArg::Const(constant) => constant.expr.clone(),
                    GenericArg::Infer => "_".to_owned(),
                });
                let constraints = constraints.iter().map(|AssocItemConstraint { name, binding, .. }| match binding {
                    AssocItemConstraintKind::Equality(term) => format!("{name} = {}", self.term(term)),
                    AssocItemConstraintKind::Constraint(bounds) => format!("{name}: {}", self.bounds(bounds)),
                });
                enclose("<", &join(arguments.chain(constraints), ", "), ">")
            }
        }
    }

    fn term(&self, term: &Term) -> String {
        match term {
            Term::Type(written) => self.of_type(written),
            Term::Constant(constant) => constant.expr.clone(),
        }
    }

    fn types(&self, types: &[Type]) -> String {
        join(types.iter().map(|written| self.of_type(written)), ", ")
    }

    fn output(&self, output: Option<&Type>) -> String {
        output.map_or_default(|output| format!(" -> {}", self.of_type(output)))
    }
}

pub(crate) fn join(parts: impl IntoIterator<Item = String>, separator: &str) -> String {
    Vec::from_iter(parts).join(separator)
}

/// Puts a text between two others, unless it is empty.
pub(crate) fn enclose(before: &str, text: &str, after: &str) -> String {
    if text.is_empty() { String::new() } else { format!("{before}{text}{after}") }
}
