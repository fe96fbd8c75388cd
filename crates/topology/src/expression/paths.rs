//! Finds the variables and fields that an expression reads, as paths such as `event.customer.id`, and how the type of
//! each path affects the type of the result.

use syn::visit::{self, Visit};
use syn::{BinOp, Expr, Member};

/// The methods that return their receiver, or the value inside it, unchanged.
const TRANSPARENT: [&str; 11] = [
    "as_deref",
    "as_ref",
    "as_slice",
    "clone",
    "cloned",
    "copied",
    "to_owned",
    "to_vec",
    "unwrap",
    "unwrap_or",
    "unwrap_or_default",
];

/// A variable, followed by field names.
#[derive(Debug, PartialEq)]
pub(crate) struct Path {
    pub(crate) segments: Vec<String>,
    pub(crate) role: Role,
}

/// How an expression uses a path. The variants are ordered from the most to the least influence on the result type.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Role {
    /// The result contains the path's value.
    #[default]
    Value,
    /// The value is an operand, or is used in a method call. A numeric result usually has the value's type.
    Operand,
    /// The value is passed to a function, which declares its own return type.
    Argument,
    /// The value is cast. For an enum, the cast yields the index of the symbol.
    Cast,
    /// The value is compared or formatted.
    Converted,
}

#[derive(Default)]
struct Finder {
    paths: Vec<Path>,
    role: Role,
}

/// The paths in an expression, without their prefixes: `a.b` does not also yield `a`. Macro arguments are not parsed.
pub(crate) fn paths(expression: &Expr) -> Vec<Path> {
    let mut finder = Finder::default();
    finder.visit_expr(expression);
    finder.paths
}

fn segments(expression: &Expr) -> Option<Vec<String>> {
    match expression {
        Expr::Path(path) => Some(vec![path.path.get_ident()?.to_string()]),
        Expr::Field(syn::ExprField { base, member: Member::Named(name), .. }) => {
            Some([segments(base)?, vec![name.to_string()]].concat())
        }
        _ => None,
    }
}

/// The role that an expression gives to its subexpressions.
fn role_within(expression: &Expr) -> Role {
    use BinOp::{Eq, Ge, Gt, Le, Lt, Ne};
    match expression {
        Expr::Cast(_) => Role::Cast,
        Expr::Binary(syn::ExprBinary { op: Eq(_) | Ne(_) | Lt(_) | Le(_) | Gt(_) | Ge(_), .. }) => Role::Converted,
        Expr::MethodCall(call) if call.method == "to_string" => Role::Converted,
        Expr::MethodCall(call) if TRANSPARENT.iter().any(|name| call.method == name) => Role::Value,
        // A constructor, such as `Some(x)` or `Reverse(x)`, wraps its argument.
        Expr::Call(call) if is_constructor(&call.func) => Role::Value,
        Expr::Call(_) => Role::Argument,
        Expr::Paren(_) | Expr::Reference(_) | Expr::Tuple(_) | Expr::Array(_) | Expr::Unary(_) => Role::Value,
        _ => Role::Operand,
    }
}

fn is_constructor(callee: &Expr) -> bool {
    let name = if let Expr::Path(callee) = callee { callee.path.segments.last() } else { None };
    name.is_some_and(|name| name.ident.to_string().starts_with(char::is_uppercase))
}

impl<'ast> Visit<'ast> for Finder {
    fn visit_expr(&mut self, expression: &'ast Expr) {
        let outer = self.role;
        if let Some(segments) = segments(expression) {
            return self.paths.push(Path { segments, role: outer });
        }
        self.role = outer.max(role_within(expression));
        visit::visit_expr(self, expression);
        self.role = outer;
    }
}
