//! Adapts `?` and decimals of different types, where the function of an expression differs from plain Rust.

use proc_macro2::TokenStream;
use quote::{ToTokens as _, quote};
use syn::visit_mut::{self, VisitMut};
use syn::{Expr, parse_quote};
use topology::internal::ir::Processor;
use topology::internal::typing::{Type, Typed, macro_arguments};

use super::site::ReturnKind;
use crate::internal::services::flow::mentions;
use crate::internal::services::names::{Names, ident};

struct Rewriter<'r> {
    typed: &'r Typed,
    /// Whether the function returns a `Result`, so that `?` needs no change.
    returns_result: bool,
    /// The number of enclosing closures and `async` blocks, in which `?` is their own.
    depth: usize,
    has_attempts: bool,
}

/// Rewrites an expression whose parts have the types of `typed`. Returns whether it has a `?`.
pub(super) fn rewrite(expression: &mut Expr, typed: &Typed, kind: &ReturnKind) -> bool {
    let returns_result = matches!(kind, ReturnKind::Process { .. });
    let mut rewriter = Rewriter { typed, returns_result, depth: 0, has_attempts: false };
    rewriter.visit_expr_mut(expression);
    rewriter.has_attempts
}

impl VisitMut for Rewriter<'_> {
    fn visit_expr_mut(&mut self, expression: &mut Expr) {
        // The types are looked up by position, so this precedes any change of the operands.
        let needs_any_decimal = matches!(expression, Expr::Binary(binary) if self.typed.needs_any_decimal(binary));
        let is_any = matches!(self.typed.of(expression), Type::AnyDecimal(_));
        let is_mixed = |part: &&mut Expr| self.typed.of(part).not_null().is_exact();
        let mixed: Vec<bool> =
            if is_any { alternatives(expression).iter().map(is_mixed).collect() } else { Vec::new() };
        let is_boundary = usize::from(matches!(expression, Expr::Closure(_) | Expr::Async(_)));
        self.depth += is_boundary;
        visit_mut::visit_expr_mut(self, expression);
        self.depth -= is_boundary;
        let is_optional = matches!(expression, Expr::MethodCall(call) if call.method == "unwrap_or");
        for (position, (part, _)) in alternatives(expression).into_iter().zip(mixed).enumerate().filter(|(_, it)| it.1)
        {
            *part = if is_optional && position == 0 {
                parse_quote!(#part.map(::topology_runtime::codec::AnyDecimal::from))
            } else {
                parse_quote!(::topology_runtime::codec::AnyDecimal::from(#part))
            };
        }
        match expression {
            Expr::Binary(syn::ExprBinary { left, .. }) if needs_any_decimal => {
                **left = parse_quote!(::topology_runtime::codec::AnyDecimal::from(#left));
            }
            Expr::Try(syn::ExprTry { expr: operand, .. }) if self.depth == 0 => {
                self.has_attempts = true;
                if !self.returns_result {
                    *expression = parse_quote!(::topology_runtime::attempt!(#operand));
                }
            }
            _ => {}
        }
    }

    fn visit_macro_mut(&mut self, called: &mut syn::Macro) {
        let Some(written) = macro_arguments(called) else { return };
        let mut arguments = written.clone();
        arguments.iter_mut().for_each(|argument| self.visit_expr_mut(argument));
        if arguments != written {
            called.tokens = arguments.into_token_stream();
        }
    }

    fn visit_item_mut(&mut self, _: &mut syn::Item) {}
}

/// The parts of which one becomes the value of an expression, and for which Rust requires a common type.
fn alternatives(expression: &mut Expr) -> Vec<&mut Expr> {
    fn tail(block: &mut syn::Block) -> Option<&mut Expr> {
        if let syn::Stmt::Expr(tail, None) = block.stmts.last_mut()? { Some(tail) } else { None }
    }
    match expression {
        Expr::If(branch) => {
            let others = branch.else_branch.iter_mut().flat_map(|(_, other)| match &mut **other {
                Expr::Block(other) => Vec::from_iter(tail(&mut other.block)),
                chained => alternatives(chained),
            });
            tail(&mut branch.then_branch).into_iter().chain(others).collect()
        }
        Expr::Match(choice) => choice.arms.iter_mut().map(|arm| &mut *arm.body).collect(),
        Expr::MethodCall(call) => {
            let arguments = call.args.iter_mut().map(|part| match part {
                Expr::Closure(closure) => &mut *closure.body,
                value => value,
            });
            match call.method.to_string().as_str() {
                "unwrap_or" | "min" | "max" | "clamp" => [&mut *call.receiver].into_iter().chain(arguments).collect(),
                "map_or" => arguments.collect(),
                _ => Vec::new(),
            }
        }
        _ => Vec::new(),
    }
}

/// Imports the codec's items for decimals that an expression names, unless a schema or `functions` has such a name.
pub(super) fn decimal_imports(names: &Names<'_>, processor: &Processor, expression: &Expr) -> Option<TokenStream> {
    let tokens = expression.to_token_stream();
    let is_defined = |name: &str| {
        let mut files = processor.functions.iter().flat_map(|functions| &functions.files);
        let definitions = ["struct", "enum", "type", "fn", "as"].map(|keyword| format!("{keyword} {name}"));
        let defines = |text: &str, head: &String| {
            text.split(head.as_str())
                .skip(1)
                .any(|rest| !rest.starts_with(|it: char| it.is_alphanumeric() || it == '_'))
        };
        files.any(|(_, text)| definitions.iter().any(|head| defines(text, head)))
            || names.topology.avro.iter().any(|(id, _)| names.types.path(id).ident == name)
            || names.catalog.names_at_root().contains(name)
    };
    let used =
        ["AnyDecimal", "Rounding", "dec"].into_iter().filter(|name| mentions(&tokens, name) && !is_defined(name));
    let used: Vec<_> = used.map(ident).collect();
    (!used.is_empty()).then(|| quote!(use ::topology_runtime::codec::{#(#used),*};))
}
