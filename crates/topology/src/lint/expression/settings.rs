//! Checks the fields of the variable `settings`, and infers their types.

use schema::suggest::nearest;
use syn::{Expr, ExprField, Ident, Member};

use super::infer::{Infer, Inferred};
use super::rules::UNKNOWN_FIELD;
use crate::diagnostic::Diagnostic;
use crate::expression::Expression;
use crate::internal::ir::{Setting, SettingKind};
use crate::internal::rust::RustType;

impl Infer<'_> {
    /// The type of `settings.name`; `None` for a duration or a secret, which `RustType` cannot represent.
    pub(super) fn setting(&self, access: &ExprField) -> Option<Inferred> {
        let name = self.setting_name(access)?;
        Some(Inferred::Rust(match self.scope.settings.iter().find(|setting| *name == setting.field())?.kind {
            SettingKind::String => RustType::String,
            SettingKind::Int => RustType::I64,
            SettingKind::Float => RustType::F64,
            SettingKind::Bool => RustType::Bool,
            SettingKind::Duration | SettingKind::Secret => return None,
        }))
    }

    /// Reports `settings.name` if the service has no such setting.
    pub(super) fn unknown_setting(&self, access: &ExprField, expression: &Expression) -> Option<Diagnostic> {
        let ident = self.setting_name(access)?;
        let fields: Vec<String> = self.scope.settings.iter().map(Setting::field).collect();
        let name = Some(ident.to_string()).filter(|name| !fields.contains(name))?;
        let at = expression.locate(ident.span().byte_range());
        let finding = UNKNOWN_FIELD
            .finding(format!("the processor has no setting `{name}`"))
            .label(at, "not declared under `settings`");
        Some(match nearest(&name, fields.iter().map(String::as_str)) {
            Some(near) => finding.help(format!("did you mean `{near}`?")).fix(at, near),
            None => finding.help(format!("declare it, or use one of `{}`", fields.join("`, `"))),
        })
    }

    /// The `name` in `settings.name`, unless a record field or a local variable shadows `settings`.
    fn setting_name<'e>(&self, access: &'e ExprField) -> Option<&'e Ident> {
        let (Expr::Path(base), Member::Named(name)) = (&*access.base, &access.member) else { return None };
        let is_settings = base.path.is_ident(Setting::VARIABLE)
            && !self.scope.settings.is_empty()
            && !self.locals.contains(Setting::VARIABLE)
            && self.scope.field(Setting::VARIABLE).is_none();
        is_settings.then_some(name)
    }
}
