//! Finds every declaration of a name and every reference to it, by reading the syntax trees with the grammar.
//!
//! Unlike the resolved topology, the index also has the names in declarations that have errors.

use std::ops::Range;

use schema::Span;
use syn::ext::IdentExt as _;
use syn::spanned::Spanned as _;
use syn::{Expr, Lit, Stmt};

use super::Project;
use crate::expression::Expression;
use crate::findings::Findings;
use crate::grammar::access::{ACL, GRANT};
use crate::grammar::stage::STAGE;
use crate::grammar::{MANIFEST, MapKey, Shape, Symbol, Type};
use crate::source::{FileId, Location};
use crate::syntax::{self, Kind, Tree, Value};

#[derive(Default)]
pub(crate) struct Index<'t> {
    /// A name in an anchored YAML node occurs once for each use of the node, always with the same location.
    pub(crate) occurrences: Vec<Occurrence<'t>>,
    /// The topic prefixes of grants and ACLs.
    pub(super) prefixes: Vec<(&'t str, Location)>,
    /// The topics of sinks whose `choose` expression computes the topic name, each with the location of the expression.
    pub(super) computed: Vec<(&'t str, Location)>,
    /// The processor that is being read.
    processor: &'t str,
}

/// A declared name.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Name<'t> {
    pub(crate) symbol: Symbol,
    pub(crate) text: &'t str,
    /// The processor of a stage; empty for other names.
    pub(super) scope: &'t str,
}

#[derive(Clone, Copy)]
pub(crate) struct Occurrence<'t> {
    pub(crate) name: Name<'t>,
    /// The location of the name, without quotes.
    pub(super) location: Location,
    /// The YAML scalar that contains the name.
    pub(super) scalar: Location,
    pub(crate) role: Role<'t>,
}

#[derive(Clone, Copy)]
pub(crate) enum Role<'t> {
    /// The key of a declaration, with its value.
    Declaration(Value<'t>),
    Reference,
    /// A stage in an expression, where `-` is written as `_`.
    Identifier,
}

impl Project {
    /// The syntax tree of each manifest file, and whether it has no YAML error.
    pub(crate) fn trees(&self) -> Vec<(Tree<'_>, bool)> {
        let parse = |file| {
            let mut findings = Findings::new();
            (syntax::parse(file, self.text(file), &mut findings), findings.is_empty())
        };
        self.manifests().map(parse).collect()
    }
}

impl<'t> Index<'t> {
    pub(crate) fn of(trees: &'t [(Tree<'t>, bool)]) -> Self {
        let mut index = Self::default();
        for root in trees.iter().filter_map(|(tree, _)| tree.root()) {
            index.read(root, Type::Mapping(&MANIFEST));
        }
        index
    }

    /// The name that contains an offset or ends at it.
    pub(super) fn at(&self, file: FileId, offset: usize) -> Option<Occurrence<'t>> {
        self.occurrences.iter().copied().find(|occurrence| touches(occurrence.location, file, offset))
    }

    pub(super) fn of_name(&self, name: Name<'t>) -> impl Iterator<Item = &Occurrence<'t>> {
        self.occurrences.iter().filter(move |occurrence| occurrence.name == name)
    }

    /// The first declaration of a name, with its value.
    pub(super) fn declaration(&self, name: Name<'t>) -> Option<(Occurrence<'t>, Value<'t>)> {
        self.of_name(name).find_map(|occurrence| match occurrence.role {
            Role::Declaration(value) => Some((*occurrence, value)),
            Role::Reference | Role::Identifier => None,
        })
    }

    fn read(&mut self, value: Value<'t>, of: Type) {
        match (of, value.kind()) {
            (Type::Either(types), _) => types.iter().for_each(|of| self.read(value, *of)),
            (Type::Reference(symbol), Kind::Scalar(_)) => self.add(symbol, value, Role::Reference),
            (Type::List(of), Kind::Sequence(items)) => items.iter().for_each(|item| self.read(item, *of)),
            (Type::Mapping(shape), Kind::Mapping(entries)) => {
                for (key, value) in entries.iter() {
                    if let Some(key) = shape.key(key.text()) {
                        self.read(value, key.value);
                    }
                }
                self.read_embedded_names(value, shape);
            }
            (Type::Map(keys, of), Kind::Mapping(entries)) => {
                for (key, value) in entries.iter() {
                    match keys {
                        MapKey::Declaration(symbol) => self.add(symbol, key, Role::Declaration(value)),
                        MapKey::Reference(symbol) => self.add(symbol, key, Role::Reference),
                        _ => {}
                    }
                    if keys == MapKey::Declaration(Symbol::Service) {
                        self.processor = key.text();
                    }
                    self.read(value, *of);
                }
            }
            _ => {}
        }
    }

    /// Indexes the names that the grammar does not mark as references, because they are inside strings or expressions.
    fn read_embedded_names(&mut self, mapping: Value<'t>, shape: &Shape) {
        let items = |key| items(mapping, key);
        if shape.noun == STAGE.noun {
            self.read_choice(mapping);
            self.read_cogroup(mapping);
        } else if shape.noun == GRANT.noun {
            let topics = items("read").into_iter().chain(items("write"));
            self.prefixes.extend(topics.filter_map(|topic| Some((topic.text().strip_suffix('*')?, topic.location()))));
        } else if shape.noun == ACL.noun {
            let is_prefixed = items("pattern").iter().any(|pattern| pattern.text() == "prefixed");
            for topic in items("topic") {
                match topic.text().strip_suffix('*').or(is_prefixed.then_some(topic.text())) {
                    Some(prefix) => self.prefixes.push((prefix, topic.location())),
                    None => self.add(Symbol::Topic, topic, Role::Reference),
                }
            }
        }
    }

    fn read_choice(&mut self, stage: Value<'t>) -> Option<()> {
        let (choice, syntax) = expression(entry(stage, "choose")?.1)?;
        let mut literals = Vec::new();
        let is_literal = results(&syntax, &mut literals);
        for topic in items(stage, "sink") {
            if !is_literal {
                self.computed.push((topic.text(), choice.location));
            }
            for (_, range) in literals.iter().filter(|(text, _)| text == topic.text()) {
                let (name, location) = (self.name(Symbol::Topic, topic), choice.locate(range.start + 1..range.end - 1));
                self.occurrences.push(Occurrence { name, location, scalar: choice.location, role: Role::Reference });
            }
        }
        Some(())
    }

    fn read_cogroup(&mut self, stage: Value<'t>) -> Option<()> {
        entry(stage, "cogroup")?;
        let (_, aggregate) = entry(stage, "aggregate")?;
        let results = match aggregate.kind() {
            Kind::Mapping(entries) => entries.iter().map(|(_, value)| value).collect(),
            _ => vec![aggregate],
        };
        let members = items(stage, "cogroup");
        for (result, syntax) in results.into_iter().filter_map(expression) {
            let Expr::MethodCall(call) = &syntax else { continue };
            let Expr::Path(path) = &*call.receiver else { continue };
            let Some(ident) = path.path.get_ident().filter(|ident| *ident != "key" && *ident != "window") else {
                continue;
            };
            if let Some(member) = members.iter().find(|member| ident.unraw() == member.text().replace('-', "_")) {
                let (name, location) = (self.name(Symbol::Stage, *member), result.locate(ident.span().byte_range()));
                self.occurrences.push(Occurrence { name, location, scalar: result.location, role: Role::Identifier });
            }
        }
        Some(())
    }

    fn add(&mut self, symbol: Symbol, value: Value<'t>, role: Role<'t>) {
        let scalar = value.location();
        let location = as_expression(value).map_or(scalar, |text| text.locate(0..text.text.len()));
        self.occurrences.push(Occurrence { name: self.name(symbol, value), location, scalar, role });
    }

    fn name(&self, symbol: Symbol, value: Value<'t>) -> Name<'t> {
        Name { symbol, text: value.text(), scope: if symbol == Symbol::Stage { self.processor } else { "" } }
    }
}

/// Whether an offset is in a location or at its end.
pub(super) fn touches(location: Location, file: FileId, offset: usize) -> bool {
    location.contains(Location { file, span: Span::from(offset..offset) })
}

pub(crate) fn entry<'t>(mapping: Value<'t>, key: &str) -> Option<(Value<'t>, Value<'t>)> {
    let Kind::Mapping(entries) = mapping.kind() else { return None };
    entries.iter().find(|(own, _)| own.text() == key)
}

/// The items of the list under a key, or its single value.
fn items<'t>(mapping: Value<'t>, key: &str) -> Vec<Value<'t>> {
    let Some((_, value)) = entry(mapping, key) else { return Vec::new() };
    match value.kind() {
        Kind::Sequence(items) => items.iter().collect(),
        _ => vec![value],
    }
}

fn as_expression(value: Value<'_>) -> Option<Expression> {
    let Kind::Scalar(scalar) = value.kind() else { return None };
    Some(Expression { text: scalar.text.to_string(), location: value.location(), verbatim: scalar.verbatim.clone() })
}

fn expression(value: Value<'_>) -> Option<(Expression, Expr)> {
    let expression = as_expression(value)?;
    let syntax = expression.parse().ok()?;
    Some((expression, syntax))
}

/// Collects the string literals that an expression can evaluate to. Returns `false` if it can also evaluate to another
/// value.
fn results(syntax: &Expr, literals: &mut Vec<(String, Range<usize>)>) -> bool {
    let of_block = |block: &syn::Block, literals: &mut _| match &block.stmts[..] {
        [Stmt::Expr(only, None)] => results(only, literals),
        _ => false,
    };
    match syntax {
        Expr::Lit(syn::ExprLit { lit: Lit::Str(text), .. }) => {
            literals.push((text.value(), syntax.span().byte_range()));
            true
        }
        Expr::If(branch) => {
            of_block(&branch.then_branch, literals)
                && branch.else_branch.as_ref().is_some_and(|(_, otherwise)| results(otherwise, literals))
        }
        Expr::Match(cases) => cases.arms.iter().all(|arm| results(&arm.body, literals)),
        Expr::Block(block) => of_block(&block.block, literals),
        Expr::Paren(inner) => results(&inner.expr, literals),
        Expr::MethodCall(call) if ["into", "to_owned", "to_string"].iter().any(|name| call.method == name) => {
            results(&call.receiver, literals)
        }
        _ => false,
    }
}
