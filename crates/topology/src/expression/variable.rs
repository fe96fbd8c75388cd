//! Determines the name of the state variable in a `process` expression.
//!
//! The variable is `state`, and was `kept` in 0.1. An expression written for 0.1 may use `state` as the name of a local
//! variable or a function, so generated code cannot bind both names. It binds the name that the expression uses.

use std::collections::BTreeSet;

use syn::visit::{self, Visit};
use syn::{Arm, Block, Expr, ExprCall, ExprClosure, ExprForLoop, ExprIf, ExprLet, ExprPath, ExprWhile};
use syn::{Item, Local, PatIdent};

use super::Used;
use crate::alias;

const STATE: &str = "state";

/// The name of the state variable in `syntax`. `functions` are the names of the processor's own functions.
pub(crate) fn state_variable(syntax: &Expr, functions: Option<&BTreeSet<String>>) -> &'static str {
    let mut free = FreeNames::default();
    free.visit_expr(syntax);
    let is_function = free.called.contains(STATE) || functions.is_some_and(|names| names.contains(STATE));
    // Macro arguments are only tokens, so they are considered only if the rest of the expression uses neither name.
    let uses_alias = free.values.contains(alias::STATE_VARIABLE)
        || (!free.values.contains(STATE) && Used::of(syntax).contains(alias::STATE_VARIABLE));
    if is_function || uses_alias { alias::STATE_VARIABLE } else { STATE }
}

/// The names that an expression uses outside macros and does not bind itself.
#[derive(Default)]
struct FreeNames {
    values: BTreeSet<String>,
    called: BTreeSet<String>,
    /// The local variables in scope.
    bound: Vec<String>,
}

impl FreeNames {
    fn scoped(&mut self, visit: impl FnOnce(&mut Self)) {
        let outer = self.bound.len();
        visit(self);
        self.bound.truncate(outer);
    }

    fn free(&self, path: &ExprPath) -> Option<String> {
        path.path.get_ident().map(ToString::to_string).filter(|name| !self.bound.contains(name))
    }
}

impl<'ast> Visit<'ast> for FreeNames {
    fn visit_expr_path(&mut self, path: &'ast ExprPath) {
        self.values.extend(self.free(path));
    }

    fn visit_expr_call(&mut self, call: &'ast ExprCall) {
        match &*call.func {
            Expr::Path(path) => self.called.extend(self.free(path)),
            function => self.visit_expr(function),
        }
        for argument in &call.args {
            self.visit_expr(argument);
        }
    }

    fn visit_pat_ident(&mut self, pattern: &'ast PatIdent) {
        self.bound.push(pattern.ident.to_string());
        visit::visit_pat_ident(self, pattern);
    }

    fn visit_local(&mut self, local: &'ast Local) {
        if let Some(init) = &local.init {
            self.visit_local_init(init);
        }
        self.visit_pat(&local.pat);
    }

    fn visit_expr_let(&mut self, binding: &'ast ExprLet) {
        self.visit_expr(&binding.expr);
        self.visit_pat(&binding.pat);
    }

    fn visit_expr_if(&mut self, branch: &'ast ExprIf) {
        self.scoped(|this| {
            this.visit_expr(&branch.cond);
            this.visit_block(&branch.then_branch);
        });
        if let Some((_, otherwise)) = &branch.else_branch {
            self.visit_expr(otherwise);
        }
    }

    fn visit_expr_for_loop(&mut self, repeat: &'ast ExprForLoop) {
        self.visit_expr(&repeat.expr);
        self.scoped(|this| {
            this.visit_pat(&repeat.pat);
            this.visit_block(&repeat.body);
        });
    }

    fn visit_expr_while(&mut self, repeat: &'ast ExprWhile) {
        self.scoped(|this| visit::visit_expr_while(this, repeat));
    }

    fn visit_expr_closure(&mut self, closure: &'ast ExprClosure) {
        self.scoped(|this| visit::visit_expr_closure(this, closure));
    }

    fn visit_arm(&mut self, arm: &'ast Arm) {
        self.scoped(|this| visit::visit_arm(this, arm));
    }

    fn visit_block(&mut self, block: &'ast Block) {
        self.scoped(|this| visit::visit_block(this, block));
    }

    // A nested item, such as a `fn`, cannot capture the enclosing variables, so skip it.
    fn visit_item(&mut self, _: &'ast Item) {}
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::state_variable;

    fn variable(expression: &str) -> &'static str {
        state_variable(&syn::parse_str(expression).unwrap(), None)
    }

    #[test]
    fn an_expression_of_the_earlier_release_keeps_its_own_state() {
        for expression in [
            "step(event, kept, stage)",
            "{ let state = kept.get_or_insert(0); *state += 1 }",
            "{ let kept = kept.take(); if let Some(state) = kept { stage.send(state) } }",
            "{ if let Some(kept) = event { f(kept) } else { *kept = None } }",
            "{ let state = 1; info!(\"{kept:?} {state}\") }",
            "state(event, stage)",
        ] {
            assert_eq!(variable(expression), "kept", "{expression}");
        }
        let functions = BTreeSet::from(["state".to_owned()]);
        assert_eq!(state_variable(&syn::parse_str("event.map(state)").unwrap(), Some(&functions)), "kept");
    }

    #[test]
    fn any_other_expression_sees_state() {
        for expression in [
            "step(event, state, stage)",
            "{ let kept = state.take(); stage.send(kept) }",
            "match state { Some(kept) => f(kept), None => () }",
            "kept(event, state, stage)",
            "info!(\"{state:?}\")",
            "stage.send(key)",
        ] {
            assert_eq!(variable(expression), "state", "{expression}");
        }
    }
}
