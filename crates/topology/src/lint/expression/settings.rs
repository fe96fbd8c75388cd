//! Checks the fields of the variable `settings`.

use schema::suggest::nearest;
use syn::{Expr, ExprField, Member};

use super::rules::UNKNOWN_FIELD;
use crate::diagnostic::Diagnostic;
use crate::expression::Expression;
use crate::internal::ir::Setting;
use crate::internal::typing::{Named, Type, Typed};

/// Reports `settings.name` if the service has no such setting.
pub(super) fn check(access: &ExprField, expression: &Expression, typed: &Typed) -> Option<Diagnostic> {
    let (Expr::Path(base), Member::Named(ident)) = (&*access.base, &access.member) else { return None };
    // A record field or a local variable may shadow `settings`.
    let Type::Named(Named::Record(settings)) = typed.of(&access.base) else { return None };
    let fields: Vec<&str> = settings.members.iter().map(|member| member.ident.as_str()).collect();
    let name = ident.to_string();
    if !base.path.is_ident(Setting::VARIABLE) || fields.contains(&name.as_str()) {
        return None;
    }
    let at = expression.locate(ident.span().byte_range());
    let finding = UNKNOWN_FIELD
        .finding(format!("the processor has no setting `{name}`"))
        .label(at, "not declared under `settings`");
    Some(match nearest(&name, fields.iter().copied()) {
        Some(near) => finding.help(format!("did you mean `{near}`?")).fix(at, near),
        None => finding.help(format!("declare it, or use one of `{}`", fields.join("`, `"))),
    })
}
