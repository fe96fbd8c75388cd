//! Infers the type of every subexpression, in one pass from the leaves to the root.

use std::collections::{BTreeMap, BTreeSet};

use schema::avro::Logical;
use syn::punctuated::Punctuated;
use syn::spanned::Spanned as _;
use syn::visit::{self, Visit};
use syn::{BinOp, Block, Expr, ExprBinary, Lit, Pat, Stmt, Token, UnOp};

use super::catalog::Types;
use super::model::{Named, Type};
use super::scope::Scope;
use super::written::{list_of, primitive};
use crate::internal::rust::json::Kind;

/// The macros whose arguments are expressions.
const MACROS: [&str; 2] = ["format", "vec"];

/// The types of an expression and its parts.
#[derive(Debug)]
pub struct Typed {
    /// The types by the byte ranges of their expressions.
    parts: BTreeMap<(usize, usize), Type>,
    whole: Type,
    has_open_fold: bool,
}

pub(super) struct Infer<'i> {
    scope: &'i Scope<'i>,
    /// The variables that the expression has bound, with the innermost last.
    locals: Vec<(String, Type)>,
    /// The names of the functions, constants and types that the expression declares or imports.
    shadowed: BTreeSet<String>,
    /// The number of enclosing closures.
    closures: usize,
    /// Whether a `?` can end the expression with `None`.
    may_exit: bool,
    /// Whether a `fold` has an initial value such as `0` or `None`, whose type follows from the expected one.
    pub(super) has_open_fold: bool,
    parts: BTreeMap<(usize, usize), Type>,
}

impl Typed {
    /// Infers the types of an expression that was parsed from its text.
    pub fn new(syntax: &Expr, scope: &Scope<'_>) -> Self {
        let (locals, shadowed, parts) = (Vec::new(), BTreeSet::new(), BTreeMap::new());
        let mut infer = Infer { scope, locals, shadowed, closures: 0, may_exit: false, has_open_fold: false, parts };
        let whole = infer.expression(syntax);
        let whole = if infer.may_exit && !whole.is_nullable() { whole.optional() } else { whole };
        Self { parts: infer.parts, whole, has_open_fold: infer.has_open_fold }
    }

    /// The type of the expression's result.
    pub(crate) fn whole(&self) -> &Type {
        &self.whole
    }

    /// The type of a subexpression.
    pub fn of(&self, part: &Expr) -> &Type {
        let range = part.span().byte_range();
        self.parts.get(&(range.start, range.end)).unwrap_or(&Type::Unknown)
    }

    /// Whether the expression `syntax` needs no conversion to this type: because it certainly has the type and is not
    /// borrowed, or because the compiler can infer its type only from that of the field.
    pub fn is_exactly(&self, field: &Type, syntax: &Expr, is_path: bool) -> bool {
        let is_scalar = field.is_integer() || field.is_float() || matches!(field, Type::Bool | Type::Logical(_));
        let is_owned = is_path || (is_scalar && matches!(syntax, Expr::Lit(_) | Expr::Binary(_) | Expr::Cast(_)));
        self.whole.may_be(field) && (self.has_open_fold || (is_owned && *self.whole.not_null() != Type::Unknown))
    }

    /// Whether the result is a decimal with at most this many digits.
    pub fn has_at_most(&self, digits: u32) -> bool {
        matches!(self.whole.not_null(), Type::Logical(Logical::Decimal { precision, .. }) if *precision <= digits)
    }

    /// Whether the argument of an aggregate function converts to its result as to a field, and not with `Into`.
    pub fn fills(&self, result: &Type, is_path: bool) -> bool {
        match self.whole.not_null() {
            Type::Unknown => result.is_decimal() && !is_path,
            value => !value.may_convert(result) && value.may_fill(result),
        }
    }

    /// Whether the left operand must become an `AnyDecimal`, because `Decimal` has this operator only for its own scale,
    /// or because the type of an integer would be ambiguous.
    pub fn needs_any_decimal(&self, binary: &ExprBinary) -> bool {
        needs_any_decimal(&binary.op, self.of(&binary.left), self.of(&binary.right))
    }
}

fn needs_any_decimal(operator: &BinOp, left: &Type, right: &Type) -> bool {
    if !left.is_mixed_with(right) || matches!(left, Type::AnyDecimal(_)) {
        return false;
    }
    match operator {
        BinOp::Add(_) | BinOp::Sub(_) if left.is_decimal() => matches!(right, Type::Logical(_)),
        BinOp::Add(_) | BinOp::Sub(_) | BinOp::Mul(_) => matches!(left, Type::Integer | Type::Unsigned(_)),
        BinOp::Div(_) => left.is_integer(),
        _ => is_comparison(operator),
    }
}

/// The arguments of a macro, if they are known to be expressions.
pub fn macro_arguments(called: &syn::Macro) -> Option<Punctuated<Expr, Token![,]>> {
    MACROS.iter().any(|name| called.path.is_ident(name)).then_some(())?;
    called.parse_body_with(Punctuated::parse_terminated).ok()
}

impl<'i> Infer<'i> {
    pub(super) fn types(&self) -> &'i Types<'i> {
        self.scope.processor.types
    }

    pub(super) fn written(&self, syntax: &syn::Type) -> Type {
        self.types().written(syntax, &self.shadowed)
    }

    pub(super) fn expression(&mut self, syntax: &Expr) -> Type {
        let found = self.infer(syntax);
        if found != Type::Unknown {
            let range = syntax.span().byte_range();
            self.parts.insert((range.start, range.end), found.clone());
        }
        found
    }

    fn infer(&mut self, syntax: &Expr) -> Type {
        match syntax {
            Expr::Paren(inner) => self.expression(&inner.expr),
            Expr::Reference(inner) => self.expression(&inner.expr),
            Expr::Lit(literal) => literal_type(&literal.lit),
            Expr::Path(path) if path.qself.is_none() => self.path(&path.path),
            Expr::Unary(unary) => self.unary(unary),
            Expr::Binary(binary) => self.binary(binary),
            Expr::Field(field) => self.field(field),
            Expr::MethodCall(call) => self.method(call),
            Expr::Call(call) => self.call(call),
            Expr::Macro(called) => self.macro_call(&called.mac),
            Expr::Block(block) if block.label.is_none() => self.block(&block.block),
            Expr::Closure(_) => {
                self.closure(syntax, &Type::Unknown);
                Type::Unknown
            }
            Expr::Tuple(tuple) if tuple.elems.is_empty() => Type::Unit,
            Expr::Tuple(tuple) => Type::Tuple(tuple.elems.iter().map(|part| self.expression(part)).collect()),
            Expr::Cast(cast) => {
                self.expression(&cast.expr);
                self.written(&cast.ty)
            }
            Expr::Index(index) => match (self.expression(&index.expr), self.expression(&index.index)) {
                (Type::Vec(item), position) if position.is_integer() => *item,
                (Type::Map(value), _) => *value,
                (Type::String, _) => Type::String,
                _ => Type::Unknown,
            },
            Expr::Try(attempt) => match self.expression(&attempt.expr) {
                Type::Result(value) => *value,
                Type::Option(value) => {
                    self.may_exit |= self.closures == 0;
                    *value
                }
                _ => Type::Unknown,
            },
            Expr::Let(binding) => {
                let value = self.expression(&binding.expr);
                self.bind(&binding.pat, &value);
                Type::Bool
            }
            Expr::If(branch) => {
                let then = self.scoped(|this| {
                    this.expression(&branch.cond);
                    this.block(&branch.then_branch)
                });
                branch.else_branch.as_ref().map_or(Type::Unknown, |(_, other)| then.unify(self.expression(other)))
            }
            Expr::Match(choice) => {
                let value = self.expression(&choice.expr);
                let arms = choice.arms.iter().map(|arm| {
                    self.scoped(|this| {
                        this.bind(&arm.pat, &value);
                        this.expression(&arm.body)
                    })
                });
                arms.reduce(Type::unify).unwrap_or(Type::Unknown)
            }
            _ => {
                self.scoped(|this| visit::visit_expr(this, syntax));
                let Expr::Struct(literal) = syntax else { return Type::Unknown };
                self.named(literal.path.segments.iter())
            }
        }
    }

    fn scoped<T>(&mut self, infer: impl FnOnce(&mut Self) -> T) -> T {
        let outer = self.locals.len();
        let found = infer(self);
        self.locals.truncate(outer);
        found
    }

    fn named<'p>(&self, path: impl Iterator<Item = &'p syn::PathSegment>) -> Type {
        self.types().named(&path.collect::<Vec<_>>(), &self.shadowed)
    }

    fn block(&mut self, block: &Block) -> Type {
        for statement in &block.stmts {
            if let Stmt::Item(item) = statement {
                crate::expression::words(item, &mut self.shadowed);
            }
        }
        self.scoped(|this| block.stmts.iter().fold(Type::Unknown, |_, statement| this.statement(statement)))
    }

    fn statement(&mut self, statement: &Stmt) -> Type {
        match statement {
            Stmt::Expr(tail, None) => return self.expression(tail),
            Stmt::Expr(effect, Some(_)) => drop(self.expression(effect)),
            Stmt::Local(local) => {
                let value = local.init.as_ref().map_or(Type::Unknown, |init| self.expression(&init.expr));
                // A variable may be assigned a decimal of another scale.
                let is_mutable = matches!(&local.pat, Pat::Ident(name) if name.mutability.is_some());
                self.bind(&local.pat, &if is_mutable { value.unify(Type::Unknown) } else { value });
            }
            Stmt::Item(_) | Stmt::Macro(_) => {}
        }
        Type::Unknown
    }

    /// The result of an argument that is a closure with one parameter.
    pub(super) fn closure(&mut self, argument: &Expr, parameter: &Type) -> Type {
        let Expr::Closure(closure) = argument else {
            self.expression(argument);
            return if let Expr::Path(function) = argument { self.returned(&function.path) } else { Type::Unknown };
        };
        self.closures += 1;
        let result = self.scoped(|this| {
            for input in &closure.inputs {
                this.bind(input, if closure.inputs.len() == 1 { parameter } else { &Type::Unknown });
            }
            this.expression(&closure.body)
        });
        self.closures -= 1;
        result
    }

    fn bind(&mut self, pattern: &Pat, value: &Type) {
        match (pattern, value) {
            (Pat::Ident(name), _) if name.subpat.is_none() && name.ident != "None" => {
                self.locals.push((name.ident.to_string(), value.clone()));
            }
            (Pat::Reference(inner), _) => self.bind(&inner.pat, value),
            (Pat::Type(typed), _) => self.bind(&typed.pat, &self.written(&typed.ty)),
            (Pat::Guard(guarded), _) => {
                self.bind(&guarded.pat, value);
                self.expression(&guarded.guard);
            }
            (Pat::TupleStruct(some), Type::Option(inner)) if some.path.is_ident("Some") => {
                some.elems.iter().for_each(|pattern| self.bind(pattern, inner));
            }
            (Pat::Tuple(tuple), Type::Tuple(parts)) if tuple.elems.len() == parts.len() => {
                tuple.elems.iter().zip(parts).for_each(|(pattern, part)| self.bind(pattern, part));
            }
            _ => self.visit_pat(pattern),
        }
    }

    /// The type of a name that the expression itself declares.
    fn local(&self, name: &str) -> Option<Type> {
        let local = self.locals.iter().rfind(|(local, _)| local == name).map(|(_, value)| value.clone());
        local.or_else(|| self.shadowed.contains(name).then_some(Type::Unknown))
    }

    fn path(&self, path: &syn::Path) -> Type {
        if let Some(name) = path.get_ident().map(ToString::to_string) {
            let outer = || if name == "None" { Type::Unknown.optional() } else { self.scope.name(&name) };
            return self.local(&name).unwrap_or_else(outer);
        }
        let variant = path.segments.last().map_or_default(|last| last.ident.to_string());
        let owner = self.named(path.segments.iter().take(path.segments.len() - 1));
        let is_variant = match &owner {
            Type::Named(Named::Avro(id)) => self.types().rust.symbols(*id).contains(&variant),
            Type::Named(Named::Json(id)) => {
                matches!(self.types().json().definitions()[*id].kind, Kind::Enum(_))
                    && variant.starts_with(char::is_uppercase)
                    && variant != "ALL"
            }
            number => (number.is_integer() || number.is_float()) && ["MIN", "MAX"].contains(&variant.as_str()),
        };
        if is_variant { owner } else { Type::Unknown }
    }

    fn unary(&mut self, unary: &syn::ExprUnary) -> Type {
        let operand = self.expression(&unary.expr);
        let keeps_the_type = match unary.op {
            UnOp::Not(_) => operand == Type::Bool,
            UnOp::Neg(_) => operand.is_integer() || operand.is_float() || operand.is_decimal(),
            _ => true,
        };
        if keeps_the_type { operand } else { Type::Unknown }
    }

    fn binary(&mut self, binary: &ExprBinary) -> Type {
        let (left, right) = (self.expression(&binary.left), self.expression(&binary.right));
        let is_plain = |operand: &Type| operand.is_integer() || operand.is_float();
        match binary.op {
            _ if is_comparison(&binary.op) || is_logical(&binary.op) => Type::Bool,
            _ if !is_arithmetic(&binary.op) => Type::Unknown,
            _ if left.is_decimal() || right.is_decimal() => decimal_result(&binary.op, &left, &right),
            _ if is_plain(&left) && is_plain(&right) && left.may_be(&right) => left.unify(right),
            BinOp::Add(_) if left == Type::String => left,
            _ => Type::Unknown,
        }
    }

    fn field(&mut self, access: &syn::ExprField) -> Type {
        let base = self.expression(&access.base);
        match (&access.member, base) {
            (syn::Member::Named(name), record) => {
                let member = self.types().members(&record).into_iter().find(|member| *name == member.ident);
                member.map_or(Type::Unknown, |member| member.value)
            }
            (syn::Member::Unnamed(at), Type::Tuple(parts)) => {
                parts.into_iter().nth(at.index as usize).unwrap_or(Type::Unknown)
            }
            (_, Type::Logical(Logical::Date | Logical::TimeMillis)) => Type::I32,
            (_, Type::Logical(logical)) if !matches!(logical, Logical::Uuid | Logical::Decimal { .. }) => Type::I64,
            _ => Type::Unknown,
        }
    }

    fn call(&mut self, call: &syn::ExprCall) -> Type {
        let arguments: Vec<Type> = call.args.iter().map(|argument| self.expression(argument)).collect();
        let Expr::Path(function) = &*call.func else {
            self.expression(&call.func);
            return Type::Unknown;
        };
        match (&arguments[..], self.returned(&function.path)) {
            ([inner], _) if function.path.is_ident("Some") => inner.clone().optional(),
            // A query repeats a row for each item of an array.
            ([row, _], _) if is_unnest(&function.path) => row.clone().list(),
            ([inner], Type::AnyDecimal(_)) if function.path.segments.len() > 1 => Type::AnyDecimal(inner.scale()),
            (_, returned) => returned,
        }
    }

    /// The return type of a function or a constructor.
    fn returned(&self, function: &syn::Path) -> Type {
        let processor = self.scope.processor;
        let Some(name) = function.segments.last().map(|last| last.ident.to_string()) else { return Type::Unknown };
        let owner = || self.named(function.segments.iter().take(function.segments.len() - 1));
        match name.as_str() {
            "from" | "from_unscaled" | "default" if function.segments.len() > 1 => owner(),
            "new" if owner() == Type::String => Type::String,
            "try_from" if function.segments.len() > 1 => Type::Result(Box::new(owner())),
            _ if function.segments.len() > 1 || self.local(&name).is_some() => Type::Unknown,
            _ if processor.is_function(&name) => {
                processor.signatures.get(&name).map_or(Type::Unknown, |it| it.returned.clone())
            }
            "header" => Type::String.optional(),
            _ if name.starts_with(char::is_lowercase) => Type::Unknown,
            _ => Some(self.named(function.segments.iter()))
                .filter(|it| matches!(it, Type::Logical(_)))
                .unwrap_or(Type::Unknown),
        }
    }

    fn macro_call(&mut self, called: &syn::Macro) -> Type {
        let arguments = macro_arguments(called).unwrap_or_default();
        let item = arguments.iter().map(|argument| self.expression(argument)).reduce(Type::unify);
        match called.path.get_ident().map(ToString::to_string).as_deref() {
            Some("matches") => Type::Bool,
            Some("format") => Type::String,
            Some("vec") => list_of(item.unwrap_or(Type::Unknown)),
            Some("dec") => {
                let literal = called.tokens.to_string();
                let fraction = literal.split_once('.').map_or("", |(_, fraction)| fraction);
                Type::AnyDecimal(fraction.bytes().filter(u8::is_ascii_digit).count().try_into().ok())
            }
            _ => Type::Unknown,
        }
    }
}

/// Visits the parts of the expressions that have no rule of their own.
impl<'ast> Visit<'ast> for Infer<'_> {
    fn visit_expr(&mut self, syntax: &'ast Expr) {
        self.expression(syntax);
    }

    fn visit_block(&mut self, block: &'ast Block) {
        self.block(block);
    }

    fn visit_pat_ident(&mut self, pattern: &'ast syn::PatIdent) {
        self.locals.extend((pattern.ident != "None").then(|| (pattern.ident.to_string(), Type::Unknown)));
        visit::visit_pat_ident(self, pattern);
    }
}

fn is_unnest(function: &syn::Path) -> bool {
    let path: Vec<String> = function.segments.iter().map(|segment| segment.ident.to_string()).collect();
    path == ["sql", "unnest"] || path == ["sql", "left_unnest"]
}

/// The type of an arithmetic operation of which one operand is a decimal.
fn decimal_result(operator: &BinOp, left: &Type, right: &Type) -> Type {
    let scales = left.scale().zip(right.scale());
    let scale = match operator {
        _ if !left.is_exact() || !right.is_exact() => return Type::Unknown,
        BinOp::Div(_) => return Type::Quotient,
        BinOp::Add(_) | BinOp::Sub(_) => scales.map(|(left, right)| left.max(right)),
        BinOp::Mul(_) => scales.map(|(left, right)| left.saturating_add(right)),
        _ => return Type::Unknown,
    };
    let is_any = [left, right].iter().any(|operand| matches!(operand, Type::AnyDecimal(_)))
        || (matches!(operator, BinOp::Mul(_)) && left.is_decimal() && right.is_decimal())
        || needs_any_decimal(operator, left, right);
    scale.filter(|_| !is_any).map_or(Type::AnyDecimal(scale), Type::decimal)
}

/// The number of decimal places that a literal gives.
pub(super) fn literal_scale(syntax: &Expr) -> Option<u32> {
    let Expr::Lit(syn::ExprLit { lit: Lit::Int(number), .. }) = syntax else { return None };
    number.base10_parse().ok()
}

fn literal_type(literal: &Lit) -> Type {
    match literal {
        Lit::Bool(_) => Some(Type::Bool),
        Lit::Str(_) => Some(Type::String),
        Lit::Int(number) if number.suffix().is_empty() => Some(Type::Integer),
        Lit::Float(number) if number.suffix().is_empty() => Some(Type::Float),
        Lit::Int(number) => primitive(number.suffix()),
        Lit::Float(number) => primitive(number.suffix()),
        _ => None,
    }
    .unwrap_or(Type::Unknown)
}

pub(crate) fn is_comparison(op: &BinOp) -> bool {
    matches!(op, BinOp::Eq(_) | BinOp::Ne(_) | BinOp::Lt(_) | BinOp::Le(_) | BinOp::Gt(_) | BinOp::Ge(_))
}

/// `&&` and `||`.
pub(crate) fn is_logical(op: &BinOp) -> bool {
    matches!(op, BinOp::And(_) | BinOp::Or(_))
}

/// `+`, `-`, `*`, `/` and `%`.
pub(crate) fn is_arithmetic(op: &BinOp) -> bool {
    matches!(op, BinOp::Add(_) | BinOp::Sub(_) | BinOp::Mul(_) | BinOp::Div(_) | BinOp::Rem(_))
}
