//! Infers the type of an expression in simple cases.
//!
//! The inference only has to decide whether two types certainly differ, so it treats `&T` like `T`, and `&str` like
//! `String`. Anything unknown is left to the compiler.

use std::collections::BTreeSet;

use schema::avro::Logical;
use syn::{BinOp, Expr, ExprMethodCall, Lit, UnOp};

use super::scope::{Defined, Scope, Types};
use crate::internal::rust::RustType;

/// The inferred type of an expression.
#[derive(Clone, Debug)]
pub(super) enum Inferred {
    /// An integer literal without a suffix.
    Integer,
    /// A floating-point literal without a suffix.
    Float,
    /// `usize`, from `len()` and `count()`.
    Size,
    /// `None`.
    Nothing,
    /// `Some(..)`, with the type of its content if that is known.
    Something(Option<Box<Inferred>>),
    /// A type that fields can have.
    Rust(RustType),
}

/// Whether an inferred type matches the expected type; `None` if that cannot be decided.
pub(super) fn fits(inferred: &Inferred, expected: &RustType) -> Option<bool> {
    if matches!(expected, RustType::Union(_)) && matches!(inferred, Inferred::Nothing | Inferred::Something(_)) {
        return None;
    }
    let option = match expected {
        RustType::Option(inner, _) => Some(&**inner),
        _ => None,
    };
    match inferred {
        Inferred::Integer => Some(matches!(expected, RustType::I32 | RustType::I64)),
        Inferred::Float => Some(matches!(expected, RustType::F32 | RustType::F64)),
        Inferred::Size => Some(false),
        Inferred::Nothing => Some(option.is_some()),
        Inferred::Something(inner) => match (option, inner) {
            (None, _) => Some(false),
            // `Some(&str)` and `Some(String)` are inferred as the same type, so a match with `Option<String>` cannot be
            // decided.
            (Some(RustType::String), _) | (_, None) => None,
            (Some(expected), Some(inner)) => fits(inner, expected),
        },
        Inferred::Rust(inferred) => same(inferred, expected),
    }
}

/// Whether `Into` converts an inferred type to the expected type; `None` if that cannot be decided.
pub(super) fn converts(inferred: &Inferred, expected: &RustType) -> Option<bool> {
    use RustType as R;
    let inside = |logical: &Logical| match logical {
        Logical::Date | Logical::TimeMillis => Some(R::I32),
        Logical::Uuid | Logical::Decimal { .. } => None,
        _ => Some(R::I64),
    };
    match (inferred, expected) {
        (Inferred::Integer | Inferred::Rust(R::I32), R::I64 | R::F64)
        | (Inferred::Rust(R::F32), R::F64)
        | (Inferred::Rust(R::Bool), R::I32 | R::I64 | R::F32 | R::F64)
        | (Inferred::Rust(R::String), R::Bytes) => Some(true),
        (Inferred::Rust(R::Logical(logical)), number) | (Inferred::Rust(number), R::Logical(logical))
            if inside(logical).as_ref() == Some(number) =>
        {
            Some(true)
        }
        (Inferred::Integer, R::Logical(logical)) => Some(inside(logical).is_some()),
        // Each branch of a union converts to the union.
        (Inferred::Rust(R::Union(_) | R::Option(..)), R::Union(_)) => fits(inferred, expected),
        (_, R::Union(_)) => None,
        (Inferred::Rust(inferred), R::Option(inner, _)) if !matches!(inferred, R::Option(..)) => same(inferred, inner),
        (Inferred::Integer | Inferred::Float, R::Option(inner, _)) => fits(inferred, inner),
        _ => fits(inferred, expected),
    }
}

/// Whether the expected type is a wrapper, and a value of the inferred type may convert to it.
pub(super) fn may_wrap(inferred: &Inferred, expected: &RustType, types: &Types<'_>) -> bool {
    types.wrapped(expected).is_some_and(|root| converts(inferred, root) != Some(false))
}

fn same(inferred: &RustType, expected: &RustType) -> Option<bool> {
    use RustType as R;
    match (inferred, expected) {
        (R::Option(inferred, _), R::Option(expected, _))
        | (R::Vec(inferred), R::Vec(expected))
        | (R::Boxed(inferred), R::Boxed(expected))
        | (R::Map(inferred), R::Map(expected)) => same(inferred, expected),
        // Inference does not track boxes, so a box and its content type may or may not match. Only a mismatch is
        // certain.
        (R::Boxed(boxed), other) | (other, R::Boxed(boxed)) => same(boxed, other).filter(|is_same| !is_same),
        // The precision is no part of the Rust type.
        (R::Logical(Logical::Decimal { scale, .. }), R::Logical(Logical::Decimal { scale: other, .. })) => {
            Some(scale == other)
        }
        _ => Some(inferred == expected),
    }
}

/// Whether two operands have compatible types for comparison and arithmetic; `None` if that cannot be decided.
pub(super) fn agree(left: &Inferred, right: &Inferred) -> Option<bool> {
    match (left, right) {
        (Inferred::Integer | Inferred::Size, Inferred::Integer | Inferred::Size)
        | (Inferred::Float, Inferred::Float) => Some(true),
        (Inferred::Float, Inferred::Integer | Inferred::Size)
        | (Inferred::Integer | Inferred::Size, Inferred::Float) => Some(false),
        (Inferred::Nothing | Inferred::Something(_), _) | (_, Inferred::Nothing | Inferred::Something(_)) => None,
        (Inferred::Rust(rust), _) | (_, Inferred::Rust(rust)) if is_open(rust) => None,
        (Inferred::Rust(rust), other) | (other, Inferred::Rust(rust)) => fits(other, rust),
    }
}

/// Whether a type comes from the `codec` crate, and may therefore implement comparisons with other types.
fn is_open(rust: &RustType) -> bool {
    matches!(rust, RustType::Logical(_) | RustType::Bytes | RustType::Unit)
}

impl Inferred {
    pub(super) fn is_nullable(&self) -> bool {
        matches!(self, Self::Nothing | Self::Something(_) | Self::Rust(RustType::Option(..)))
    }

    /// The type without its `Option`, if it has one; `None` if the inner type is unknown.
    pub(super) fn not_null(&self) -> Option<Self> {
        match self {
            Self::Nothing => None,
            Self::Something(inner) => inner.as_deref().cloned(),
            Self::Rust(RustType::Option(inner, _)) => Some(Self::Rust((**inner).clone())),
            _ => Some(self.clone()),
        }
    }

    pub(super) fn describe(&self, types: &Types<'_>) -> String {
        match self {
            Self::Integer => "an integer".to_owned(),
            Self::Float => "a floating-point number".to_owned(),
            Self::Size => "`usize`".to_owned(),
            Self::Nothing => "`None`".to_owned(),
            Self::Something(_) => "an `Option`".to_owned(),
            Self::Rust(RustType::String) => "a string".to_owned(),
            Self::Rust(rust) => format!("`{}`", types.rust.display(rust)),
        }
    }

    /// The help text for converting the expression `text` from this type to `expected`, whose Rust name is `name`.
    pub(super) fn conversion(&self, text: &str, expected: &RustType, name: &str) -> Option<String> {
        let is_literal = text.bytes().all(|byte| byte.is_ascii_digit());
        Some(match (self, expected) {
            (Self::Integer, RustType::F32 | RustType::F64) if is_literal => format!("write `{text}.0`"),
            (Self::Rust(RustType::I32), RustType::I64 | RustType::F64) | (Self::Rust(RustType::F32), RustType::F64) => {
                format!("write `{name}::from(...)`")
            }
            (Self::Integer | Self::Float | Self::Size, _) if is_number(expected) => format!("write `(...) as {name}`"),
            (Self::Rust(inferred), _) if is_number(inferred) && is_number(expected) => {
                format!("write `(...) as {name}`")
            }
            (Self::Rust(RustType::Option(_, _)), _) => {
                "provide a value for `None`, for example with `unwrap_or_default()`".to_owned()
            }
            (_, RustType::Option(_, _)) => "write `Some(...)`".to_owned(),
            (_, RustType::String) => "write `(...).to_string()`".to_owned(),
            _ => return None,
        })
    }
}

pub(super) struct Infer<'s> {
    pub(super) scope: &'s Scope<'s>,
    /// The names that the expression itself binds. They shadow the names of the scope.
    pub(super) locals: BTreeSet<String>,
}

impl Infer<'_> {
    pub(super) fn inferred(&self, expression: &Expr) -> Option<Inferred> {
        self.within(expression, 24)
    }

    fn within(&self, expression: &Expr, depth: usize) -> Option<Inferred> {
        let depth = depth.checked_sub(1)?;
        match expression {
            Expr::Paren(inner) => self.within(&inner.expr, depth),
            Expr::Reference(inner) => self.within(&inner.expr, depth),
            Expr::Lit(literal) => literal_type(&literal.lit),
            Expr::Path(path) => self.path(path),
            Expr::Unary(unary) => self.unary(unary, depth),
            Expr::Binary(binary) => self.binary(binary, depth),
            Expr::Field(field) => self.setting(field).or_else(|| self.field(field, depth)),
            Expr::MethodCall(call) => self.method(call, depth),
            Expr::Call(call) => self.call(call, depth),
            Expr::Cast(cast) => cast_type(&cast.ty),
            Expr::Struct(inferred) => match self.scope.types.find(inferred.path.segments.iter())? {
                Defined::Record(id) => Some(Inferred::Rust(RustType::Named(id))),
                _ => None,
            },
            Expr::Macro(called) => macro_type(&called.mac),
            _ => None,
        }
    }

    fn path(&self, path: &syn::ExprPath) -> Option<Inferred> {
        if let Some(ident) = path.path.get_ident() {
            let name = ident.to_string();
            return match name.as_str() {
                _ if self.locals.contains(&name) => None,
                "None" => Some(Inferred::Nothing),
                // A wrapper can often be used as its value, which only the compiler can decide.
                _ => self.scope.name(&name).filter(|it| self.scope.types.wrapped(it).is_none()).map(Inferred::Rust),
            };
        }
        let enclosing = path.path.segments.iter().take(path.path.segments.len() - 1);
        let last = path.path.segments.last()?.ident.to_string();
        match self.scope.types.find(enclosing)? {
            Defined::Enum(id) if self.scope.types.rust.symbols(id).contains(&last) => {
                Some(Inferred::Rust(RustType::Named(id)))
            }
            _ => None,
        }
    }

    fn unary(&self, unary: &syn::ExprUnary, depth: usize) -> Option<Inferred> {
        let inferred = self.within(&unary.expr, depth)?;
        let keeps_the_type = match (unary.op, &inferred) {
            (UnOp::Not(_), Inferred::Rust(rust)) => *rust == RustType::Bool,
            (UnOp::Neg(_), Inferred::Rust(rust)) => is_number(rust),
            (UnOp::Deref(_), _) | (UnOp::Neg(_), Inferred::Integer | Inferred::Float) => true,
            _ => false,
        };
        keeps_the_type.then_some(inferred)
    }

    fn binary(&self, binary: &syn::ExprBinary, depth: usize) -> Option<Inferred> {
        if is_comparison(&binary.op) || is_logical(&binary.op) {
            return Some(Inferred::Rust(RustType::Bool));
        }
        if !is_arithmetic(&binary.op) {
            return None;
        }
        let left = self.within(&binary.left, depth)?;
        let right = self.within(&binary.right, depth)?;
        match (left, right) {
            (Inferred::Integer, Inferred::Integer) => Some(Inferred::Integer),
            (Inferred::Float, Inferred::Float) => Some(Inferred::Float),
            (Inferred::Size, Inferred::Integer | Inferred::Size) | (Inferred::Integer, Inferred::Size) => {
                Some(Inferred::Size)
            }
            (Inferred::Rust(rust), other) | (other, Inferred::Rust(rust))
                if is_number(&rust) && fits(&other, &rust) == Some(true) =>
            {
                Some(Inferred::Rust(rust))
            }
            _ => None,
        }
    }

    fn field(&self, field: &syn::ExprField, depth: usize) -> Option<Inferred> {
        let syn::Member::Named(name) = &field.member else { return None };
        let Inferred::Rust(RustType::Named(id)) = self.within(&field.base, depth)? else { return None };
        let fields = self.scope.types.rust.fields(id);
        fields.iter().find(|field| name == &field.ident).map(|field| Inferred::Rust(field.rust_type.clone()))
    }

    /// Infers the result of standard-library methods whose name determines their return type for any receiver.
    fn method(&self, call: &ExprMethodCall, depth: usize) -> Option<Inferred> {
        let receiver = || self.within(&call.receiver, depth);
        match call.method.to_string().as_str() {
            "is_some"
            | "is_none"
            | "is_some_and"
            | "is_none_or"
            | "is_empty"
            | "contains"
            | "contains_key"
            | "starts_with"
            | "ends_with"
            | "is_nan"
            | "is_finite"
            | "any"
            | "all"
            | "eq"
            | "ne"
            | "eq_ignore_ascii_case" => Some(Inferred::Rust(RustType::Bool)),
            // No variable is an iterator, so this is not `Iterator::count`. It can be the getter of an optional
            // Protobuf field named `count`.
            "count" if matches!(*call.receiver, Expr::Path(_)) => None,
            "len" | "count" => Some(Inferred::Size),
            "to_string" | "to_uppercase" | "to_lowercase" => Some(Inferred::Rust(RustType::String)),
            "clone" | "to_owned" => receiver(),
            "trim" | "as_str" => receiver().filter(|inferred| matches!(inferred, Inferred::Rust(RustType::String))),
            "abs" | "round" | "floor" | "ceil" | "trunc" | "sqrt" | "max" | "min" => {
                receiver().filter(|inferred| matches!(inferred, Inferred::Rust(RustType::F32 | RustType::F64)))
            }
            "unwrap_or" | "unwrap_or_default" => match receiver()? {
                Inferred::Rust(RustType::Option(inner, _)) => Some(Inferred::Rust(*inner)),
                _ => None,
            },
            _ => None,
        }
    }

    fn call(&self, call: &syn::ExprCall, depth: usize) -> Option<Inferred> {
        let Expr::Path(function) = &*call.func else { return None };
        let is_some = function.path.is_ident("Some") && call.args.len() == 1;
        is_some
            .then(|| Inferred::Something(call.args.first().and_then(|inner| self.within(inner, depth)).map(Box::new)))
    }
}

fn literal_type(literal: &Lit) -> Option<Inferred> {
    match literal {
        Lit::Bool(_) => Some(Inferred::Rust(RustType::Bool)),
        Lit::Str(_) => Some(Inferred::Rust(RustType::String)),
        Lit::Int(number) if number.suffix().is_empty() => Some(Inferred::Integer),
        Lit::Float(number) if number.suffix().is_empty() => Some(Inferred::Float),
        Lit::Int(number) => primitive(number.suffix()),
        Lit::Float(number) => primitive(number.suffix()),
        _ => None,
    }
}

fn cast_type(expected: &syn::Type) -> Option<Inferred> {
    let syn::Type::Path(path) = expected else { return None };
    primitive(&path.path.get_ident()?.to_string())
}

fn primitive(name: &str) -> Option<Inferred> {
    Some(match name {
        "i32" => Inferred::Rust(RustType::I32),
        "i64" => Inferred::Rust(RustType::I64),
        "f32" => Inferred::Rust(RustType::F32),
        "f64" => Inferred::Rust(RustType::F64),
        "usize" => Inferred::Size,
        _ => return None,
    })
}

fn macro_type(called: &syn::Macro) -> Option<Inferred> {
    if called.path.is_ident("matches") {
        return Some(Inferred::Rust(RustType::Bool));
    }
    called.path.is_ident("format").then_some(Inferred::Rust(RustType::String))
}

fn is_number(rust: &RustType) -> bool {
    matches!(rust, RustType::I32 | RustType::I64 | RustType::F32 | RustType::F64)
}

pub(super) fn is_comparison(op: &BinOp) -> bool {
    matches!(op, BinOp::Eq(_) | BinOp::Ne(_) | BinOp::Lt(_) | BinOp::Le(_) | BinOp::Gt(_) | BinOp::Ge(_))
}

/// `&&` and `||`.
pub(super) fn is_logical(op: &BinOp) -> bool {
    matches!(op, BinOp::And(_) | BinOp::Or(_))
}

/// `+`, `-`, `*`, `/` and `%`.
pub(super) fn is_arithmetic(op: &BinOp) -> bool {
    matches!(op, BinOp::Add(_) | BinOp::Sub(_) | BinOp::Mul(_) | BinOp::Div(_) | BinOp::Rem(_))
}
