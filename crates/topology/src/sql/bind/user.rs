//! Binds the calls of a processor's `functions`, by their Rust signatures.

use super::Binder;
use crate::internal::typing::{Parameter, Type};
use crate::sql::cast::{owned, stored};
use crate::sql::error::Result;
use crate::sql::expr::{Expr, Op};
use crate::sql::kind::{Kind, Storage};
use crate::sql::operator::placeholders;

impl Binder<'_> {
    /// The result is null if the argument of a parameter is, unless that is an `Option`.
    pub(super) fn user_function(&self, name: &str, arguments: &[Expr]) -> Result<Expr> {
        let refused = || {
            self.at.mistyped(format!("a query cannot call `{name}`, because of its signature")).help(
                "take and return `bool`, `i32`, `i64`, `f64`, `&str`, `String`, `Decimal<SCALE>` or times, which may be in an `Option`",
            )
        };
        let signature = self.scope.signatures.get(name).ok_or_else(refused)?;
        let (value, unwrap) = match &signature.returned {
            Type::Result(value) => (&**value, "sql::or_fail"),
            value => (value, ""),
        };
        let storage = Storage::of(self.types(), value.clone());
        let is_known = |value: &Type| {
            value.stored().is_some_and(|it| it == *value || matches!(value.not_null(), Type::Unsigned(_)))
        };
        if !is_known(value) || !signature.parameters.iter().all(|it| is_known(&it.value) && it.is_plain) {
            return Err(refused());
        }
        if arguments.len() != signature.parameters.len() {
            return Err(self.no_signature(name, arguments));
        }
        let passed =
            arguments.iter().zip(&signature.parameters).map(|(argument, parameter)| self.passed(argument, parameter));
        let call = format!("{unwrap}({name}({}))", placeholders(arguments.len()));
        let owned = if storage.is_nullable() { ".map(|__value| __value.to_owned())" } else { ".to_owned()" };
        let raw = Kind::Composite(Type::Unknown);
        let result = Expr::call(format!("[{call}{owned}]"), passed.collect::<Result<Vec<_>>>()?, raw);
        // As the item of an array, the result is converted like any stored value.
        let (kind, is_nullable) = (storage.kind(), result.is_nullable || storage.is_nullable());
        Ok(Expr::new(Op::OnlyItem(storage), vec![result], kind, is_nullable))
    }

    fn passed(&self, argument: &Expr, parameter: &Parameter) -> Result<Expr> {
        let storage = Storage::of(self.types(), parameter.value.clone());
        let raw = || Kind::Composite(Type::Unknown);
        let is_text = *storage.value.not_null() == Type::String;
        let value = self.typed(stored(self.types(), argument, &storage))?;
        Ok(match (storage.is_nullable(), parameter.is_borrowed) {
            (true, true) if is_text => value.optional(),
            (true, true) => Expr::call("{}.as_ref()", [value.optional()], raw()),
            (true, false) => self.typed(owned(self.types(), argument, &storage))?,
            (false, true) if is_text => value,
            (false, true) => Expr::call("(&{})", [value], raw()),
            (false, false) if is_text => value.owned(raw()),
            (false, false) => value,
        })
    }
}
