//! Checks the names and operand types of every subexpression.

use std::collections::BTreeSet;

use schema::suggest::nearest;
use syn::spanned::Spanned as _;
use syn::visit::{self, Visit};
use syn::{Expr, Member, Pat};

use super::infer::{Infer, Inferred, agree, fits, is_arithmetic, is_comparison, is_logical};
use super::rules::{ASSIGNMENT, MISSING_FIELD, OPERAND_TYPE, UNKNOWN_FIELD, UNKNOWN_NAME, UNKNOWN_VARIANT};
use super::scope::{Defined, Scope};
use crate::alias;
use crate::diagnostic::Diagnostic;
use crate::expression::Expression;
use crate::internal::ir::{RecordContext, Setting};
use crate::internal::rust::{RustField, RustType};
use crate::source::Location;
use crate::verbatim::Verbatim;

/// Checks an expression. Returns its type, if that can be inferred.
pub(super) fn check(
    syntax: &Expr,
    expression: &Expression,
    scope: &Scope<'_>,
    findings: &mut Vec<Diagnostic>,
) -> Option<Inferred> {
    let mut locals = Locals::default();
    locals.visit_expr(syntax);
    let infer = Infer { scope, locals: locals.names };
    let first = findings.len();
    let mut walk = Walk { infer, expression, has_items: locals.has_items, findings };
    walk.visit_expr(syntax);
    if let (Expr::Path(path), true) = (syntax, scope.covers_all_records)
        && let Some(ident) = path.path.get_ident()
    {
        walk.function_as_value(ident);
    }
    let inferred = walk.infer.inferred(syntax);
    if !expression.verbatim.as_ref().is_some_and(Verbatim::is_unbroken) {
        // The expression differs from its YAML source through folding or escapes. A fix would have to reproduce those,
        // so none is offered.
        findings[first..].iter_mut().for_each(|finding| finding.fix = None);
    }
    inferred
}

/// The names that an expression itself binds.
pub(super) fn locals(syntax: &Expr) -> BTreeSet<String> {
    let mut locals = Locals::default();
    locals.visit_expr(syntax);
    locals.names
}

/// Collects the names and items that an expression itself declares.
#[derive(Default)]
struct Locals {
    names: BTreeSet<String>,
    has_items: bool,
}

impl<'ast> Visit<'ast> for Locals {
    fn visit_pat_ident(&mut self, pattern: &'ast syn::PatIdent) {
        self.names.insert(pattern.ident.to_string());
        visit::visit_pat_ident(self, pattern);
    }

    fn visit_item(&mut self, _: &'ast syn::Item) {
        self.has_items = true;
    }
}

struct Walk<'w> {
    infer: Infer<'w>,
    expression: &'w Expression,
    /// Whether the expression declares functions or constants, which can have any name.
    has_items: bool,
    findings: &'w mut Vec<Diagnostic>,
}

impl<'ast> Visit<'ast> for Walk<'_> {
    fn visit_expr_path(&mut self, path: &'ast syn::ExprPath) {
        match path.path.get_ident() {
            Some(ident) => self.name(ident),
            None => self.variant(&path.path),
        }
    }

    fn visit_expr_call(&mut self, call: &'ast syn::ExprCall) {
        if let Expr::Path(path) = &*call.func
            && let Some(ident) = path.path.get_ident()
        {
            self.called(ident);
        }
        visit::visit_expr_call(self, call);
    }

    fn visit_pat(&mut self, pattern: &'ast Pat) {
        if let Pat::Path(path) = pattern {
            self.variant(&path.path);
            return;
        }
        visit::visit_pat(self, pattern);
    }

    fn visit_expr_field(&mut self, field: &'ast syn::ExprField) {
        if let (Member::Named(name), Some(Inferred::Rust(RustType::Named(id)))) =
            (&field.member, self.infer.inferred(&field.base))
        {
            let types = self.infer.scope.types;
            let fields = types.rust.fields(id);
            if !fields.is_empty() {
                self.member(name, fields, &types.name(id));
            }
        }
        self.findings.extend(self.infer.unknown_setting(field, self.expression));
        visit::visit_expr_field(self, field);
    }

    fn visit_expr_struct(&mut self, inferred: &'ast syn::ExprStruct) {
        if let Some(Defined::Record(id)) = self.infer.scope.types.find(inferred.path.segments.iter()) {
            let types = self.infer.scope.types;
            self.literal(inferred, types.rust.fields(id), &types.name(id));
        }
        visit::visit_expr_struct(self, inferred);
    }

    fn visit_expr_assign(&mut self, assign: &'ast syn::ExprAssign) {
        let is_local = match &*assign.left {
            Expr::Path(path) => path.path.get_ident().is_some_and(|name| self.infer.locals.contains(&name.to_string())),
            _ => self.has_items || !self.infer.locals.is_empty(),
        };
        if is_local || self.infer.scope.may_assign {
            return visit::visit_expr_assign(self, assign);
        }
        let at = self.at(&assign.eq_token);
        let finding = ASSIGNMENT
            .finding("expression uses an assignment instead of a comparison")
            .label(at, "`=` assigns")
            .note("An expression cannot modify the record.")
            .help("write `==`")
            .fix(at, "==");
        self.findings.push(finding);
    }

    fn visit_expr_binary(&mut self, binary: &'ast syn::ExprBinary) {
        if is_logical(&binary.op) {
            self.condition(&binary.left);
            self.condition(&binary.right);
        } else if is_comparison(&binary.op) || is_arithmetic(&binary.op) {
            self.operands(binary);
        }
        visit::visit_expr_binary(self, binary);
    }
}

impl Walk<'_> {
    fn at(&self, node: &impl syn::spanned::Spanned) -> Location {
        self.expression.locate(node.span().byte_range())
    }

    /// Checks an identifier that is used as a value.
    fn name(&mut self, ident: &syn::Ident) {
        let name = ident.to_string();
        let scope = self.infer.scope;
        let is_known = self.has_items || self.infer.locals.contains(&name) || scope.has(&name);
        if is_known || ["drop", "self", "crate", "super", "_"].contains(&name.as_str()) {
            return;
        }
        if name.starts_with(|c: char| !c.is_lowercase() && c != '_' && c != 'r') {
            self.bare_variant(ident, &name);
            return;
        }
        let finding = UNKNOWN_NAME.finding(format!("`{name}` is not known in this expression"));
        if name == Setting::VARIABLE {
            let finding = finding.label(self.at(ident), "the processor declares no settings");
            self.findings.push(finding.help("declare them next to `flow`, such as `settings: { limit: 100 }`"));
            return;
        }
        if let Some([label, note, help]) = unavailable(&name).filter(|_| name == "header" || !scope.covers_all_records)
        {
            self.findings.push(finding.label(self.at(ident), label).note(note).help(help));
            return;
        }
        if name == "state" && scope.extra_names.contains(&alias::STATE_VARIABLE) {
            let old = alias::STATE_VARIABLE;
            self.findings.push(
                finding
                    .label(self.at(ident), format!("this expression also uses the old name `{old}`"))
                    .note("An expression must use one name for the state variable.")
                    .help(format!("replace `{old}` with `state`")),
            );
            return;
        }
        if scope.extra_names.contains(&"other") {
            self.findings.push(
                finding
                    .label(self.at(ident), "`merge` has no access to a record")
                    .note("`merge` combines two results: `before`, from the earlier records, and `other`.")
                    .help("write an expression over `before` and `other`, such as `before + other`"),
            );
            return;
        }
        if scope.covers_all_records {
            let seen = if scope.extra_names.is_empty() { "`key`" } else { "`key` and `window`" };
            self.findings.push(
                finding
                    .label(self.at(ident), "this can differ between the records of a key")
                    .note(format!("Outside an aggregate function, an expression can use only {seen}."))
                    .help(
                        "write a single function, such as `count()`, and compute from its result in a downstream `map`",
                    ),
            );
            return;
        }
        let finding = finding.label(self.at(ident), "no field has this name");
        let fields = scope.fields();
        let functions = scope.functions.into_iter().flatten().map(String::as_str);
        let candidates = fields.iter().map(|field| field.ident.as_str()).chain(["event", "key"]);
        let candidates = candidates.chain(scope.extra_names.iter().copied()).chain(functions);
        self.findings.push(match nearest(&name, candidates) {
            Some(near) => finding.help(format!("did you mean `{near}`?")).fix(self.at(ident), near),
            None if scope.is_optional => {
                finding.help("use `event` for the value, which is an `Option` here, and `key` for the key")
            }
            None if fields.is_empty() => finding.help("use `event` for the value and `key` for the key"),
            None => finding.help(format!("the fields of the value are {}", listed(fields))),
        });
    }

    /// Reports a call of a variable, unless a function has the same name.
    fn called(&mut self, ident: &syn::Ident) {
        let (name, scope) = (ident.to_string(), self.infer.scope);
        let is_function = scope.functions.is_some_and(|functions| functions.contains(&name))
            || (scope.has_headers && name == "header");
        if !is_function && !self.has_items && !self.infer.locals.contains(&name) && scope.name(&name).is_some() {
            let finding = UNKNOWN_NAME
                .finding(format!("`{name}` is not a function in this expression"))
                .label(self.at(ident), "this is a variable")
                .help("remove the arguments, or define the function in the file that `functions` names");
            self.findings.push(finding);
        }
    }

    /// Reports a function name that is used, without a call, as the whole result of an aggregate. The user may have
    /// meant a field of the same name.
    fn function_as_value(&mut self, ident: &syn::Ident) {
        let (name, scope) = (ident.to_string(), self.infer.scope);
        let is_variable = name == "key" || scope.extra_names.contains(&name.as_str());
        if !is_variable && scope.functions.is_some_and(|functions| functions.contains(&name)) {
            let finding = UNKNOWN_NAME
                .finding(format!("`{name}` is not a value in this expression"))
                .label(self.at(ident), "this is a function")
                .help(format!("if you mean a field, pass it to an aggregate function, such as `last({name})`"));
            self.findings.push(finding);
        }
    }

    /// Checks a capitalized identifier such as `Paid`. It may be a type or a constant, so it is reported only if an
    /// enum has such a variant.
    fn bare_variant(&mut self, ident: &syn::Ident, name: &str) {
        let types = self.infer.scope.types;
        let is_prelude = ["None", "Some", "Ok", "Err"].contains(&name);
        let Some(path) = types.enum_with(name).filter(|path| !is_prelude && *path != name) else { return };
        let finding = UNKNOWN_NAME
            .finding(format!("`{name}` is not known in this expression"))
            .label(self.at(ident), "this variant needs the name of its enum")
            .help(format!("write `{path}::{name}`"))
            .fix(self.at(ident), format!("{path}::{name}"));
        self.findings.push(finding);
    }

    /// Checks that the enum in a path such as `Status::Paid` has that variant.
    fn variant(&mut self, path: &syn::Path) {
        let types = self.infer.scope.types;
        let enclosing = path.segments.iter().take(path.segments.len().saturating_sub(1));
        let (Some(Defined::Enum(id)), Some(last)) = (types.find(enclosing), path.segments.last()) else { return };
        let name = last.ident.to_string();
        let symbols = types.rust.symbols(id);
        let is_associated = name == "ALL" || name.starts_with(|c: char| c.is_ascii_lowercase());
        if symbols.contains(&name) || is_associated {
            return;
        }
        let finding = UNKNOWN_VARIANT
            .finding(format!("enum `{}` has no variant `{name}`", types.name(id)))
            .label(self.at(&last.ident), "no such variant");
        let finding = if let Some(near) = nearest(&name, symbols.iter().map(String::as_str)) {
            finding.help(format!("did you mean `{near}`?")).fix(self.at(&last.ident), near)
        } else {
            let names: Vec<_> = symbols.iter().take(8).map(|symbol| format!("`{symbol}`")).collect();
            finding.help(format!("its variants are {}", names.join(", ")))
        };
        self.findings.push(finding);
    }

    fn member(&mut self, name: &syn::Ident, fields: &[RustField], record: &str) {
        if fields.iter().any(|field| name == &field.ident) {
            return;
        }
        let finding =
            UNKNOWN_FIELD.finding(format!("`{record}` has no field `{name}`")).label(self.at(name), "no such field");
        let near = nearest(&name.to_string(), fields.iter().map(|field| field.ident.as_str()));
        self.findings.push(match near {
            Some(near) => finding.help(format!("did you mean `{near}`?")).fix(self.at(name), near),
            None => finding.help(format!("its fields are {}", listed(fields))),
        });
    }

    fn literal(&mut self, inferred: &syn::ExprStruct, fields: &[RustField], record: &str) {
        let mut given = BTreeSet::new();
        for field in &inferred.fields {
            if let Member::Named(name) = &field.member {
                self.member(name, fields, record);
                given.insert(name.to_string());
            }
        }
        let missing: Vec<_> = fields.iter().filter(|field| !given.contains(&field.ident)).collect();
        if let (Some(first), None) = (missing.first(), &inferred.rest) {
            let others = missing.len() - 1;
            let more = if others == 0 { String::new() } else { format!(" and {others} more") };
            let finding = MISSING_FIELD
                .finding(format!("`{record} {{ ... }}` is missing the field `{}`{more}", first.ident))
                .label(self.at(&inferred.path), "this value")
                .note(
                    "Rust requires a value for every field. A default in the schema applies only when old records are \
                     read.",
                )
                .help(format!("add `{}: ...`", first.ident));
            self.findings.push(finding);
        }
    }

    fn condition(&mut self, side: &Expr) {
        let Some(inferred) = self.infer.inferred(side) else { return };
        if fits(&inferred, &RustType::Bool) == Some(false) {
            let finding = OPERAND_TYPE
                .finding("`&&` and `||` need boolean operands")
                .label(self.at(side), format!("this is {}", inferred.describe(self.infer.scope.types)))
                .help("write a comparison");
            self.findings.push(finding);
        }
    }

    fn operands(&mut self, binary: &syn::ExprBinary) {
        let (Some(left), Some(right)) = (self.infer.inferred(&binary.left), self.infer.inferred(&binary.right)) else {
            return;
        };
        let is_text = |inferred: &Inferred| matches!(inferred, Inferred::Rust(RustType::String));
        if agree(&left, &right) != Some(false) || (is_arithmetic(&binary.op) && (is_text(&left) || is_text(&right))) {
            return;
        }
        let types = self.infer.scope.types;
        let op = self.expression.text.get(binary.op.span().byte_range()).unwrap_or_default();
        let finding = OPERAND_TYPE
            .finding(format!(
                "operator `{op}` cannot be applied to {} and {}",
                left.describe(types),
                right.describe(types)
            ))
            .label(self.at(&binary.left), format!("this is {}", left.describe(types)))
            .label(self.at(&binary.right), format!("this is {}", right.describe(types)));
        let finding = match replacement_operand(&left, &right, &binary.right, types) {
            Some((replacement, is_certain)) => {
                let finding = finding.help(format!("write `{replacement}`"));
                if is_certain { finding.fix(self.at(&binary.right), replacement) } else { finding }
            }
            None => finding,
        };
        self.findings.push(finding);
    }
}

/// The label, the note and the help for a name that is in scope only in some stages: `header`, the event time or the
/// window.
fn unavailable(name: &str) -> Option<[&'static str; 3]> {
    Some(match name {
        "header" => [
            "these records have no headers",
            "State stores do not retain headers, so table rows, aggregation results and records buffered by a join or until a \
             later time have none.",
            "copy the header into the value with an upstream `map`",
        ],
        RecordContext::TIME => [
            "the event time is not available in this stage",
            "The retraction of an updated row does not have the time of that row. Sources, stream-stream joins, `process` and \
             the filters upstream of an `enrich` do not have the variable either.",
            "use it in an upstream or downstream stage with append-only input, such as one that reads a `to_stream`",
        ],
        RecordContext::WINDOW => [
            "no window is available in this stage",
            "An aggregation has its window only outside its functions. A stateless stage sees it if only filters and maps are between \
             them, and for sessions only with `emit: final`.",
            "copy the window into the value, with a field such as `start: window.start` in the aggregation",
        ],
        _ => return None,
    })
}

/// A replacement for the right operand, and whether it is certainly correct.
fn replacement_operand(
    left: &Inferred,
    right: &Inferred,
    written: &Expr,
    types: &super::Types<'_>,
) -> Option<(String, bool)> {
    let Expr::Lit(syn::ExprLit { lit, .. }) = written else { return None };
    match (left, right, lit) {
        (Inferred::Rust(RustType::F32 | RustType::F64), Inferred::Integer, syn::Lit::Int(number)) => {
            Some((format!("{}.0", number.base10_digits()), true))
        }
        (Inferred::Rust(RustType::Named(id)), Inferred::Rust(RustType::String), syn::Lit::Str(text)) => {
            let camel = crate::internal::rust::ident::upper_camel_case(&text.value());
            let symbols = types.rust.symbols(*id);
            let variant = symbols.iter().find(|symbol| **symbol == camel).map(String::as_str);
            let variant = variant.or_else(|| nearest(&camel, symbols.iter().map(String::as_str)))?;
            Some((format!("{}::{variant}", types.name(*id)), variant == camel))
        }
        (Inferred::Rust(RustType::Option(inner, _)), other, _)
            if fits(other, inner) == Some(true) && **inner != RustType::String =>
        {
            Some(("Some(...)".to_owned(), false))
        }
        _ => None,
    }
}

fn listed(fields: &[RustField]) -> String {
    const SHOWN: usize = 8;
    let names: Vec<_> = fields.iter().take(SHOWN).map(|field| format!("`{}`", field.ident)).collect();
    let more = if fields.len() > SHOWN { ", ..." } else { "" };
    names.join(", ") + more
}
