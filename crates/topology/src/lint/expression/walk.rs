//! Checks the names and operand types of every subexpression.

use std::collections::BTreeSet;

use schema::suggest::nearest;
use syn::visit::{self, Visit};
use syn::{Expr, Member, Pat};

use super::operands::Operands;
use super::rules::{ASSIGNMENT, MISSING_FIELD, UNKNOWN_FIELD, UNKNOWN_NAME, UNKNOWN_VARIANT};
use super::settings;
use crate::alias;
use crate::diagnostic::Diagnostic;
use crate::expression::Expression;
use crate::internal::ir::{RecordContext, Setting};
use crate::internal::rust::RustField;
use crate::internal::typing::{Defined, Named, Scope, Type, Typed};
use crate::source::Location;
use crate::verbatim::Verbatim;

/// Checks an expression, whose types are those of `typed`.
pub(super) fn check(
    syntax: &Expr,
    (expression, typed): (&Expression, &Typed),
    scope: &Scope<'_>,
    findings: &mut Vec<Diagnostic>,
) {
    let mut locals = Locals::default();
    locals.visit_expr(syntax);
    // The generator decides the Rust names of Protobuf fields, so only the compiler knows all names of such a record.
    let is_open = |value: &Type| matches!(value.not_null(), Type::Unknown | Type::Named(Named::Message(_)));
    let has_open_names = locals.has_items || scope.event.as_ref().is_some_and(is_open);
    let operands = Operands { expression, typed, types: scope.processor.types };
    let first = findings.len();
    let mut walk = Walk { scope, operands, locals: locals.names, has_open_names, findings };
    walk.visit_expr(syntax);
    if let (Expr::Path(path), true) = (syntax, scope.event.is_none())
        && let Some(ident) = path.path.get_ident()
    {
        walk.function_as_value(ident);
    }
    if !expression.verbatim.as_ref().is_some_and(Verbatim::is_unbroken) {
        // The expression differs from its YAML source through folding or escapes. A fix would have to reproduce those,
        // so none is offered.
        findings[first..].iter_mut().for_each(|finding| finding.fix = None);
    }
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
    scope: &'w Scope<'w>,
    operands: Operands<'w>,
    /// The names that the expression itself binds. They shadow the names of the scope.
    locals: BTreeSet<String>,
    /// Whether any name may be in scope, as if the expression declares functions or constants.
    has_open_names: bool,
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
        if let (Member::Named(name), &Type::Named(Named::Avro(id))) =
            (&field.member, self.operands.typed.of(&field.base))
        {
            let types = self.operands.types;
            let fields = types.rust.fields(id);
            if !fields.is_empty() {
                self.member(name, fields, &types.rust.path(id).ident);
            }
        }
        self.findings.extend(settings::check(field, self.operands.expression, self.operands.typed));
        visit::visit_expr_field(self, field);
    }

    fn visit_expr_struct(&mut self, inferred: &'ast syn::ExprStruct) {
        if let Some(Defined::Record(id)) = self.operands.types.find(inferred.path.segments.iter()) {
            let types = self.operands.types;
            self.literal(inferred, types.rust.fields(id), &types.rust.path(id).ident);
        }
        visit::visit_expr_struct(self, inferred);
    }

    fn visit_expr_assign(&mut self, assign: &'ast syn::ExprAssign) {
        let is_local = match &*assign.left {
            Expr::Path(path) => path.path.get_ident().is_some_and(|name| self.locals.contains(&name.to_string())),
            _ => self.has_open_names || !self.locals.is_empty(),
        };
        if is_local || self.scope.extra_names.contains(&"stage") {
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

    fn visit_expr_method_call(&mut self, call: &'ast syn::ExprMethodCall) {
        self.findings.extend(self.operands.method(call));
        visit::visit_expr_method_call(self, call);
    }

    fn visit_expr_binary(&mut self, binary: &'ast syn::ExprBinary) {
        self.findings.extend(self.operands.binary(binary));
        visit::visit_expr_binary(self, binary);
    }
}

impl Walk<'_> {
    fn at(&self, node: &impl syn::spanned::Spanned) -> Location {
        self.operands.expression.locate(node.span().byte_range())
    }

    /// Checks an identifier that is used as a value.
    fn name(&mut self, ident: &syn::Ident) {
        let name = ident.to_string();
        let scope = self.scope;
        let is_known = self.has_open_names || self.locals.contains(&name) || scope.has(&name);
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
        if let Some([label, note, help]) = unavailable(&name).filter(|_| name == "header" || scope.event.is_some()) {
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
        if scope.event.is_none() {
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
        let fields = &scope.fields;
        let functions = scope.processor.functions.into_iter().flatten().map(String::as_str);
        let candidates = fields.iter().map(|field| field.ident.as_str()).chain(["event", "key"]);
        let candidates = candidates.chain(scope.extra_names.iter().copied()).chain(functions);
        self.findings.push(match nearest(&name, candidates) {
            Some(near) => finding.help(format!("did you mean `{near}`?")).fix(self.at(ident), near),
            None if scope.event.as_ref().is_some_and(Type::is_nullable) => {
                finding.help("use `event` for the value, which is an `Option` here, and `key` for the key")
            }
            None if fields.is_empty() => finding.help("use `event` for the value and `key` for the key"),
            None => finding.help(format!(
                "the fields of the value are {}",
                listed(fields.iter().map(|field| field.ident.as_str()))
            )),
        });
    }

    /// Reports a call of a variable, unless a function has the same name.
    fn called(&mut self, ident: &syn::Ident) {
        let (name, scope) = (ident.to_string(), self.scope);
        let is_function = scope.processor.is_function(&name) || (scope.has_headers && name == "header");
        if !is_function && !self.has_open_names && !self.locals.contains(&name) && scope.variable(&name).is_some() {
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
        let (name, scope) = (ident.to_string(), self.scope);
        let is_variable = name == "key" || scope.extra_names.contains(&name.as_str());
        if !is_variable && scope.processor.is_function(&name) {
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
        let types = self.operands.types;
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
        let types = self.operands.types;
        let enclosing = path.segments.iter().take(path.segments.len().saturating_sub(1));
        let (Some(Defined::Enum(id)), Some(last)) = (types.find(enclosing), path.segments.last()) else { return };
        let name = last.ident.to_string();
        let symbols = types.rust.symbols(id);
        let is_associated = name == "ALL" || name.starts_with(|c: char| c.is_ascii_lowercase());
        if symbols.contains(&name) || is_associated {
            return;
        }
        let finding = UNKNOWN_VARIANT
            .finding(format!("enum `{}` has no variant `{name}`", types.rust.path(id).ident))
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
            None => finding.help(format!("its fields are {}", listed(fields.iter().map(|field| field.ident.as_str())))),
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

fn listed<'n>(fields: impl ExactSizeIterator<Item = &'n str>) -> String {
    const SHOWN: usize = 8;
    let more = if fields.len() > SHOWN { ", ..." } else { "" };
    fields.take(SHOWN).map(|field| format!("`{field}`")).collect::<Vec<_>>().join(", ") + more
}
