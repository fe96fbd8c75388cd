//! Checks the operands of operators, and finds comparisons that order nulls.
//!
//! Rust orders `None` before every `Some`, so `age < Some(18)` is true for a null. Each fix here makes it false.

use schema::suggest::nearest;
use syn::{BinOp, Expr, ExprBinary, ExprMethodCall, Lit};

use super::rules::{NULL_ORDER, OPERAND_TYPE};
use crate::case::upper_camel_case;
use crate::diagnostic::Diagnostic;
use crate::expression::Expression;
use crate::internal::typing::{Named, Type, Typed, Types, is_arithmetic, is_comparison, is_logical};
use crate::source::Location;

const NULL_NOTE: &str = "Rust orders `None` before every value, so a null counts as the smallest value.";

/// An expression with the types of its parts.
#[derive(Clone, Copy)]
pub(super) struct Operands<'o> {
    pub(super) expression: &'o Expression,
    pub(super) typed: &'o Typed,
    pub(super) types: &'o Types<'o>,
}

impl Operands<'_> {
    fn at(&self, node: &impl syn::spanned::Spanned) -> Location {
        self.expression.locate(node.span().byte_range())
    }

    fn text(&self, node: &impl syn::spanned::Spanned) -> &str {
        self.expression.text.get(node.span().byte_range()).unwrap_or_default()
    }

    fn label(&self, finding: Diagnostic, operand: &Expr) -> Diagnostic {
        finding.label(self.at(operand), format!("this is {}", self.types.describe(self.typed.of(operand))))
    }

    pub(super) fn binary(&self, binary: &ExprBinary) -> Vec<Diagnostic> {
        if is_logical(&binary.op) {
            let wrong =
                [&*binary.left, &binary.right].into_iter().filter(|side| !self.typed.of(side).may_be(&Type::Bool));
            let finding = || OPERAND_TYPE.finding("`&&` and `||` need boolean operands").help("write a comparison");
            return wrong.map(|side| self.label(finding(), side)).collect();
        }
        let is_checked = is_comparison(&binary.op) || is_arithmetic(&binary.op);
        Vec::from_iter(is_checked.then(|| self.mismatch(binary).or_else(|| self.null_order(binary))).flatten())
    }

    /// Reports a method that orders its nullable receiver.
    pub(super) fn method(&self, call: &ExprMethodCall) -> Option<Diagnostic> {
        let orders = ["min", "max", "clamp", "cmp", "partial_cmp", "lt", "le", "gt", "ge"];
        (orders.iter().any(|name| call.method == name) && self.typed.of(&call.receiver).is_nullable()).then(|| {
            let finding = NULL_ORDER.finding(format!("`{}` orders a value that may be null", call.method));
            let help = "say what a null means first, with `unwrap_or(...)`, `map(...)` or `zip(...)`";
            self.label(finding, &call.receiver).note(NULL_NOTE).help(help)
        })
    }

    fn null_order(&self, binary: &ExprBinary) -> Option<Diagnostic> {
        let is_order = is_comparison(&binary.op) && !matches!(binary.op, BinOp::Eq(_) | BinOp::Ne(_));
        let is_nullable = |side: &&Expr| self.typed.of(side).is_nullable() && content(side).is_none();
        let nullable = [&*binary.left, &binary.right].into_iter().find(is_nullable).filter(|_| is_order)?;
        let finding = NULL_ORDER.finding(format!("`{}` orders a value that may be null", self.text(&binary.op)));
        Some(self.with_null_fix(self.label(finding, nullable).note(NULL_NOTE), binary))
    }

    fn mismatch(&self, binary: &ExprBinary) -> Option<Diagnostic> {
        let (left, right) = (self.typed.of(&binary.left), self.typed.of(&binary.right));
        if may_agree(&binary.op, left, right) {
            return None;
        }
        let (sign, [one, other]) = (self.text(&binary.op), [left, right].map(|side| self.types.describe(side)));
        let finding = OPERAND_TYPE.finding(format!("operator `{sign}` cannot be applied to {one} and {other}"));
        let finding = self.label(self.label(finding, &binary.left), &binary.right);
        if left.is_nullable() || right.is_nullable() {
            return Some(self.with_null_fix(finding, binary));
        }
        if [left, right].contains(&&Type::Quotient) {
            return Some(finding.help("round the quotient, as in `(total / count).round(2)`"));
        }
        let replace = |(literal, other): (&Expr, &Type)| Some((self.at(literal), self.replacement(literal, other)?));
        Some(match [(&*binary.right, left), (&binary.left, right)].into_iter().find_map(replace) {
            Some((place, (text, true))) => finding.help(format!("write `{text}`")).fix(place, text),
            Some((_, (text, false))) => finding.help(format!("write `{text}`")),
            None if left.is_decimal() || right.is_decimal() => {
                finding.help("use a decimal on both sides, or give up exactness with `.to_f64()`")
            }
            None => finding,
        })
    }

    /// A replacement for a literal beside an operand of another type, and whether it is certainly correct.
    fn replacement(&self, written: &Expr, other: &Type) -> Option<(String, bool)> {
        let Expr::Lit(syn::ExprLit { lit, .. }) = written else { return None };
        match (other, lit) {
            (Type::F32 | Type::F64, Lit::Int(number)) if number.suffix().is_empty() => {
                Some((format!("{}.0", number.base10_digits()), true))
            }
            (_, Lit::Float(number)) if other.is_decimal() && !number.base10_digits().contains(['e', 'E']) => {
                Some((format!("dec!({})", number.base10_digits()), true))
            }
            (Type::Named(Named::Avro(id)), Lit::Str(text)) => {
                let (camel, symbols) = (upper_camel_case(&text.value()), self.types.rust.symbols(*id));
                let variant = symbols.iter().find(|symbol| **symbol == camel).map(String::as_str);
                let variant = variant.or_else(|| nearest(&camel, symbols.iter().map(String::as_str)))?;
                Some((format!("{}::{variant}", self.types.display(other)), variant == camel))
            }
            _ => None,
        }
    }

    fn with_null_fix(&self, finding: Diagnostic, binary: &ExprBinary) -> Diagnostic {
        match self.without_nulls(binary) {
            Some(text) if is_comparison(&binary.op) => {
                finding.help(format!("write `{text}`, which is false for a null")).fix(self.at(binary), text)
            }
            Some(text) => finding.help(format!("write `{text}`, or give a default with `unwrap_or(...)`")),
            None => finding.help("say what a null means, with `is_some_and(|value| ...)` or `unwrap_or(...)`"),
        }
    }

    /// The operation on the values inside its nullable operands; `None` if that might not compile.
    fn without_nulls(&self, binary: &ExprBinary) -> Option<String> {
        let sides = [&*binary.left, &binary.right].map(|side| content(side).unwrap_or(side));
        let [left, right] = sides.map(|side| self.typed.of(side));
        let is_simple = |side: &&Expr| match self.typed.of(side) {
            // A field of a field is a `String`, which cannot be ordered with a `&str`.
            Type::String => matches!(side, Expr::Lit(_) | Expr::Path(_)),
            Type::Option(inner) if **inner == Type::String => true,
            found => self.types.is_copy(found.not_null()),
        };
        let is_fixable = sides.iter().all(is_simple) && !self.text(binary).contains('?');
        (is_fixable && may_agree(&binary.op, left.not_null(), right.not_null())).then_some(())?;
        let (mut receivers, mut names, mut operands) = (Vec::new(), Vec::new(), Vec::new());
        for (side, other) in [(sides[0], sides[1]), (sides[1], sides[0])] {
            let (text, Type::Option(inner)) = (self.text(side), self.typed.of(side)) else {
                let is_loose = matches!(side, Expr::Binary(_) | Expr::Cast(_));
                operands.push(if is_loose { format!("({})", self.text(side)) } else { self.text(side).to_owned() });
                continue;
            };
            let is_free = |name: &&str| !self.text(other).contains(*name) && !names.contains(name);
            let own = text.rsplit('.').next().filter(|name| syn::parse_str::<syn::Ident>(name).is_ok());
            // Without a verbatim text, the name may be the derived one of an aggregate function.
            let own = own.filter(|_| self.expression.verbatim.is_some());
            let name = own.into_iter().chain(["value", "left", "right"]).find(is_free)?;
            let is_postfix = matches!(side, Expr::Path(_) | Expr::Field(_) | Expr::MethodCall(_) | Expr::Call(_));
            let receiver = if is_postfix { text.to_owned() } else { format!("({text})") };
            receivers.push(if **inner == Type::String { receiver + ".as_deref()" } else { receiver });
            names.push(name);
            operands.push(name.to_owned());
        }
        let method = if is_comparison(&binary.op) { "is_some_and" } else { "map" };
        let body = operands.join(&format!(" {} ", self.text(&binary.op)));
        match (&receivers[..], &names[..]) {
            ([only], [name]) => Some(format!("{only}.{method}(|{name}| {body})")),
            ([one, other], _) => Some(format!("{one}.zip({other}).{method}(|({})| {body})", names.join(", "))),
            _ => None,
        }
    }
}

/// The `x` of `Some(x)`.
fn content(operand: &Expr) -> Option<&Expr> {
    let Expr::Call(call) = operand else { return None };
    call.args.first().filter(|_| matches!(&*call.func, Expr::Path(function) if function.path.is_ident("Some")))
}

/// Whether a comparison or an arithmetic operator may take these operands.
fn may_agree(operator: &BinOp, left: &Type, right: &Type) -> bool {
    let either = |is: fn(&Type) -> bool| is(left) || is(right);
    // These may implement operators for other types.
    let is_open = |operand: &Type| match operand {
        Type::Named(named) => !matches!(named, Named::Avro(_) | Named::Union(_)),
        _ => matches!(operand, Type::Logical(_) | Type::Bytes | Type::Unit | Type::Iterator(_)),
    };
    if either(|operand| *operand == Type::Unknown) {
        return true;
    }
    if either(|operand| *operand == Type::Quotient) {
        return false;
    }
    if either(Type::is_nullable) {
        return is_comparison(operator) && left.may_be(right);
    }
    if either(Type::is_decimal) {
        return !either(Type::is_float);
    }
    left.may_be(right) || either(is_open) || (is_arithmetic(operator) && either(|operand| *operand == Type::String))
}
