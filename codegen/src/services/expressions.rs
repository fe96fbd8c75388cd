//! Generates one function for each expression of the manifest.
//!
//! The functions have their own module, which glob-imports every event type. A record called `Output` or `Message` is
//! therefore available to expressions, and does not collide with the names in the flow's module. Each function binds
//! the fields that its expression uses and ends with the expression's unchanged tokens, which lets
//! [`locate`](crate::internal::locate) map compiler errors back to the manifest.
//!
//! * `site`: the expressions with their parameters and return types.
//! * `operators`: `?`, and operators between decimals of different types.
//! * `conversion`: the conversion of a result to its field.

mod conversion;
mod operators;
mod site;

use proc_macro2::TokenStream;
use quote::{ToTokens as _, quote};
use syn::visit::{self, Visit};
use syn::{Expr, ItemFn, Lifetime, Stmt, TypeReference, parse_quote};
use topology::expression::{Expression, Used};
use topology::internal::ir::{Payload, Processor, Service, Setting, Topology};
use topology::internal::typing::{ProcessorScope, Typed, Types};

use super::fields::{Bound, Field};
use super::flow::mentions;
use super::names::{Names, StageNames, ident};
use super::syntax::{self, bare_name, is_field_path, qualify_calls};
use super::{context, settings};
use site::ReturnKind;
pub(super) use site::may_be_null;
pub(crate) use site::{Site, sites};

/// The path of the module in the service's crate.
pub(crate) const PATH: &str = "src/expressions.rs";

/// The name of the runtime's function that reads a record header.
const HEADER: &str = "header";

/// Generates `expressions.rs`; `None` for a flow without expressions.
pub(crate) fn module(
    (names, types): (&Names<'_>, &Types<'_>),
    service: &Service,
    processor: &Processor,
    stages: &StageNames,
) -> Option<syn::File> {
    let sites = sites(names, processor, stages);
    if sites.is_empty() {
        return None;
    }
    let title = format!(" The expressions of `{}`, copied from the manifest.", service.name);
    let mut file: syn::File = parse_quote! {
        #![doc = #title]
        #![allow(
            dead_code, deprecated, unused_braces, unused_imports, unused_parens, unused_variables, clippy::all,
            reason = "the expressions come from the manifest, where their errors are reported"
        )]

        use crate::events::*;
    };
    if processor.functions.is_some() {
        file.items.push(parse_quote!(
            use crate::functions::*;
        ));
    }
    let hidden = hidden(processor, &sites);
    let scope = ProcessorScope::new(types, service, processor);
    let functions = sites.iter().map(|site| function((names, &scope), service, (site, processor), &hidden));
    let functions: Vec<ItemFn> = functions.collect();
    if functions.iter().any(|function| mentions(&function.block.to_token_stream(), "into_field")) {
        file.items.push(parse_quote!(
            use ::topology_runtime::expression::{Convert as _, IntoSome as _};
        ));
    }
    if uses_sql(processor) {
        file.items.push(parse_quote!(
            use ::topology_runtime::codec::sql;
        ));
    }
    file.items.extend(functions.into_iter().map(syn::Item::Fn));
    Some(file)
}

/// Whether expressions call the functions of SQL, as those of a query do, or stages that were copied from one.
pub(super) fn uses_sql(processor: &Processor) -> bool {
    let is_own = processor.functions.as_ref().is_some_and(|functions| functions.names.contains("sql"))
        || processor.dependencies.crates().iter().any(|dependency| dependency.name == "sql");
    let calls = |text: &str| {
        text.match_indices("sql::")
            .any(|(at, _)| !text[..at].ends_with(|it: char| it.is_alphanumeric() || "_:".contains(it)))
    };
    let mut expressions = processor.flow.iter().flat_map(|stage| stage.expressions());
    (!is_own || !processor.queries.is_empty()) && expressions.any(|(expression, _)| calls(&expression.text))
}

/// The glob-imported user functions that a generated function of the same name shadows.
fn hidden<'p>(processor: &'p Processor, sites: &[Site<'_>]) -> Vec<&'p str> {
    let functions = processor.functions.iter().flat_map(|functions| &functions.names);
    functions.filter(|name| sites.iter().any(|site| site.function == name)).map(String::as_str).collect()
}

fn function(
    (names, scope): (&Names<'_>, &ProcessorScope<'_>),
    service: &Service,
    (site, processor): (&Site<'_>, &Processor),
    hidden: &[&str],
) -> ItemFn {
    let name = &site.function;
    let mut expression = parsed(site.expression);
    let (typed, is_path) = (Typed::new(&expression, &site.scope(scope)), syntax::is_path(&expression));
    let decimal_imports = operators::decimal_imports(names, processor, &expression);
    let has_attempts = operators::rewrite(&mut expression, &typed, &site.kind);
    let expression = with_qualified_calls(names, site, processor, expression);
    let used = Used::of(&expression);
    let returns = match site.kind {
        ReturnKind::Process { .. } if has_attempts => {
            Some(quote!(::core::result::Result<(), ::topology_runtime::HandlerError>))
        }
        _ => return_type(names, &site.kind),
    };
    let returns = returns.map(|return_type| quote!(-> #return_type));
    let lifetime = returns.as_ref().and_then(|returns| shared_lifetime(names, site, &used, returns));
    let passed = |payload| passed(names, payload, lifetime.as_ref());
    let (key, event, generics) = (passed(site.key), passed(site.event), lifetime.as_ref().map(|name| quote!(<#name>)));
    let value_parameter = match &site.replacing_parameters {
        Some(replacing_parameters) => replacing_parameters.clone(),
        None if site.is_optional => quote!(event: Option<#event>),
        None => quote!(event: #event),
    };
    let other = site.other.map(|(payload, is_optional)| {
        let other = passed(payload);
        if is_optional { quote!(, other: Option<#other>) } else { quote!(, other: #other) }
    });
    let context = context::parameters(site.context);
    let before = site.before.as_ref().map(|before| quote!(, before: #before));
    let process = match site.kind {
        ReturnKind::Process { state, into } => {
            let [state, into] = [state, into].map(|payload| named(names, payload));
            let variable = ident(processor.state_variable(site.expression));
            quote!(, #variable: &mut Option<#state>, stage: &mut ::topology_runtime::stream::ProcessContext<#into>)
        }
        _ => TokenStream::new(),
    };
    let doc = format!(" {}{}.", site.title[..1].to_uppercase(), &site.title[1..]);
    let imports = hidden.iter().filter(|name| used.contains(name)).map(|name| ident(name));
    let header = (uses_header(names, site, processor) && !site.has_variable(names, HEADER)).then(|| {
        quote!(
            use ::topology_runtime::header;
        )
    });
    let is_nullable = matches!(site.kind, ReturnKind::Key(_) | ReturnKind::NullableArgument(_));
    let not_null = is_nullable.then(|| {
        quote!(
            use ::topology_runtime::nullable::NotNull as _;
        )
    });
    // This statement precedes the bindings, so a record field named `settings` shadows it.
    let settings = (used.contains(Setting::VARIABLE) && !service.expression_settings().is_empty()).then(|| {
        let name = settings::type_name(service);
        quote!(let settings = crate::#name::current();)
    });
    let bindings = bindings(site.in_scope(names), &used);
    let unwrapped = conversion::unwrapped_variables(names, site, &used);
    let evaluating = (!is_path && !matches!(expression, Expr::Lit(_))).then(|| {
        let title = &site.title;
        quote!(let _evaluating = ::topology_runtime::expression::evaluating(#title);)
    });
    let mut function: ItemFn = parse_quote! {
        #[doc = #doc]
        pub(crate) fn #name #generics(key: #key, #value_parameter #context #other #before #process) #returns {
            #(use crate::functions::#imports;)*
            #header
            #not_null
            #decimal_imports
            #evaluating
            #settings
            #bindings
            #unwrapped
        }
    };
    // The expression is added as a syntax tree: as tokens, `match a { .. } == b` would parse differently at the end of
    // a block.
    function.block.stmts.push(match site.kind {
        ReturnKind::Effect => parse_quote!(let _ = #expression;),
        ReturnKind::Process { .. } if has_attempts => {
            Stmt::Expr(parse_quote!(::topology_runtime::stream::Ending::result(#expression)), None)
        }
        _ => {
            let value = owned(names, site, expression);
            let value = if is_nullable { syntax::nullable(&value) } else { wrapped(names, site, value) };
            Stmt::Expr(conversion::converted(names, site, (&typed, is_path), value), None)
        }
    });
    function
}

/// Qualifies each call of a function that a variable shadows: in `total(total)`, only the argument is the field.
fn with_qualified_calls(names: &Names<'_>, site: &Site<'_>, processor: &Processor, expression: Expr) -> Expr {
    let used = Used::of(&expression);
    let own = processor.functions.iter().flat_map(|functions| &functions.names);
    let functions =
        own.map(|name| (name.as_str(), quote!(crate::functions))).chain([(HEADER, quote!(::topology_runtime))]);
    let hidden =
        functions.filter(|(name, _)| used.contains(name) && !used.binds(name) && site.has_variable(names, name));
    hidden
        .fold(expression, |expression, (name, module)| qualify_calls(&expression, name, &module).unwrap_or(expression))
}

/// Whether an expression uses the runtime's `header`, rather than a field or a user function of that name.
pub(super) fn uses_header(names: &Names<'_>, site: &Site<'_>, processor: &Processor) -> bool {
    let is_function = processor.functions.as_ref().is_some_and(|functions| functions.names.contains(HEADER));
    if is_function || !site.expression.text.contains(HEADER) {
        return false;
    }
    let expression = parsed(site.expression);
    if site.has_variable(names, HEADER) {
        qualify_calls(&expression, HEADER, &quote!(::topology_runtime)).is_some()
    } else {
        Used::of(&expression).contains(HEADER)
    }
}

/// Extracts the manifest expression from a function that [`module`] generated.
pub(crate) fn body(function: &ItemFn) -> Option<&Expr> {
    match function.block.stmts.last()? {
        // An assignment is written with a semicolon.
        Stmt::Expr(body, _) => Some(syntax::without_wrappers(body)),
        Stmt::Local(effect) => effect.init.as_ref().map(|init| &*init.expr),
        _ => None,
    }
}

/// The return type of an expression's function, if it has one.
fn return_type(names: &Names<'_>, kind: &ReturnKind) -> Option<TokenStream> {
    let record = |payload| names.in_glob(payload).unwrap_or_default();
    let nullable = |value: &TokenStream| quote!(::topology_runtime::nullable::Nullable<#value>);
    Some(match kind {
        ReturnKind::Effect => return None,
        ReturnKind::Condition => quote!(bool),
        ReturnKind::Name => quote!(impl AsRef<str>),
        ReturnKind::Number => quote!(impl ::core::convert::TryInto<i128>),
        ReturnKind::Time => quote!(impl ::topology_runtime::Moment),
        ReturnKind::Process { .. } => quote!(impl ::topology_runtime::stream::Ending),
        ReturnKind::Field(field) => field.return_type.clone(),
        ReturnKind::Argument(return_type) => return_type.clone(),
        ReturnKind::Value(Payload::String) => quote!(impl Into<String>),
        ReturnKind::NullableArgument(return_type) => nullable(return_type),
        ReturnKind::Value(Payload::Bytes) => quote!(impl Into<Vec<u8>>),
        ReturnKind::Header => quote!(impl ::core::fmt::Display),
        ReturnKind::Key(Payload::String) => nullable(&quote!(impl ::core::fmt::Display)),
        ReturnKind::Key(payload) => {
            let key = named(names, *payload);
            nullable(&quote!(impl Into<#key>))
        }
        ReturnKind::Value(payload @ (Payload::Int | Payload::Long)) => names.owned(*payload),
        ReturnKind::Value(payload) => record(*payload),
        ReturnKind::Values(payload) => {
            let item = match payload {
                Payload::String => quote!(impl AsRef<str>),
                Payload::Bytes => quote!(impl AsRef<[u8]>),
                Payload::Int | Payload::Long => names.owned(*payload),
                _ => record(*payload),
            };
            quote!(impl IntoIterator<Item = #item>)
        }
    })
}

/// The type of a payload, in a module that glob-imports the events crate.
fn named(names: &Names<'_>, payload: Payload) -> TokenStream {
    names.in_glob(payload).unwrap_or_else(|| names.owned(payload))
}

/// The type of a parameter. A reference gets the given lifetime.
fn passed(names: &Names<'_>, payload: Payload, lifetime: Option<&Lifetime>) -> syn::Type {
    let passed = names.in_glob(payload).map_or_else(|| names.passed(payload), |record| quote!(&#record));
    match parse_quote!(#passed) {
        syn::Type::Reference(reference) => {
            syn::Type::Reference(TypeReference { lifetime: lifetime.cloned(), ..reference })
        }
        value => value,
    }
}

/// One lifetime for all parameters, if the result can borrow from either of two, as `other.unwrap_or(event)` does. An opaque type cannot
/// capture the intersection of their own lifetimes.
fn shared_lifetime(names: &Names<'_>, site: &Site<'_>, used: &Used, returns: &TokenStream) -> Option<Lifetime> {
    let uses_event = used.contains("event") || site.in_scope(names).iter().any(|field| used.contains(&field.ident));
    let parameters = [
        used.contains("key").then_some(site.key),
        (uses_event && site.replacing_parameters.is_none()).then_some(site.event),
        site.other.filter(|_| used.contains("other")).map(|(payload, _)| payload),
    ];
    let is_reference = |payload: &Payload| matches!(passed(names, *payload, None), syn::Type::Reference(_));
    let parameters = parameters.into_iter().flatten().filter(is_reference);
    (mentions(returns, "impl") && parameters.count() > 1).then(|| parse_quote!('record))
}

/// Parses an expression. Lint reports syntax errors; if code is generated anyway, it contains a `compile_error!`.
fn parsed(expression: &Expression) -> Expr {
    let parsed = expression.parse().ok().filter(|parsed| {
        let mut printable = Printable(true);
        printable.visit_expr(parsed);
        printable.0
    });
    parsed.unwrap_or_else(|| parse_quote!(::core::compile_error!("this is not a valid expression in stable Rust")))
}

/// The expression, with a bare borrowed variable or field converted to an owned value.
fn owned(names: &Names<'_>, site: &Site<'_>, expression: Expr) -> Expr {
    let takes_borrowed = match site.kind {
        ReturnKind::Condition
        | ReturnKind::Process { .. }
        | ReturnKind::Effect
        | ReturnKind::Number
        | ReturnKind::Time => return expression,
        ReturnKind::Name | ReturnKind::Header | ReturnKind::Values(Payload::String | Payload::Bytes) => true,
        _ => false,
    };
    if is_field_path(&expression) || syntax::is_field_of_attempt(&expression) {
        return parse_quote!(#expression.clone());
    }
    let copy = bare_name(&expression).filter(|_| !takes_borrowed).and_then(|name| copy(names, site, &name));
    match copy {
        Some(copy) => parse_quote!(#expression.#copy),
        None => expression,
    }
}

/// The expression, converted to the struct that stands for an Avro root without a name, if the function returns that.
fn wrapped(names: &Names<'_>, site: &Site<'_>, expression: Expr) -> Expr {
    let is_wrapper = |payload| names.topology.unnamed_root(payload).is_some();
    match site.kind {
        ReturnKind::Value(payload)
            if is_wrapper(payload) && !syntax::ends_in_call(&expression, &["into", "default"]) =>
        {
            parse_quote!((#expression).into())
        }
        ReturnKind::Values(payload) if is_wrapper(payload) => parse_quote!((#expression).into_iter().map(Into::into)),
        _ => expression,
    }
}

/// The method call that copies a variable; `None` if the function can return the variable itself.
fn copy(names: &Names<'_>, site: &Site<'_>, name: &str) -> Option<TokenStream> {
    if let Some(field) = site.in_scope(names).into_iter().find(|field| field.ident == name) {
        return (field.bound == Bound::Reference).then(|| quote!(clone()));
    }
    let (payload, is_optional) = match name {
        "key" => (site.key, false),
        "event" if site.replacing_parameters.is_none() => (site.event, site.is_optional),
        "other" => site.other?,
        _ => return None,
    };
    match (payload, is_optional) {
        _ if conversion::unwrapped(names, payload) == Some(Bound::Copy) => None,
        (Payload::Int | Payload::Long, _) | (Payload::String, false) => None,
        (Payload::Bytes, false) => site.field().map(|_| quote!(to_vec())),
        (Payload::String | Payload::Bytes, true) => Some(quote!(map(::std::borrow::ToOwned::to_owned))),
        (_, false) => Some(quote!(clone())),
        (_, true) => Some(quote!(cloned())),
    }
}

/// Binds a variable for each field that is used. A field called `event` comes last, because it shadows the event that
/// the other bindings read.
fn bindings(mut bound: Vec<Field>, used: &Used) -> TokenStream {
    bound.retain(|field| used.contains(&field.ident));
    bound.sort_by_key(|field| field.ident == "event");
    let bindings = bound.into_iter().map(|field| {
        let name = ident(&field.ident);
        match field.bound {
            Bound::Text => quote!(let #name = event.#name.as_str();),
            Bound::Copy => quote!(let #name = event.#name;),
            Bound::Reference => quote!(let #name = &event.#name;),
        }
    });
    quote!(#(#bindings)*)
}

/// Checks that `prettyplease` can print an expression. It cannot print unstable syntax, which `syn` does not parse into
/// a tree.
struct Printable(bool);

impl<'ast> Visit<'ast> for Printable {
    fn visit_expr(&mut self, node: &'ast Expr) {
        self.0 &= !matches!(node, Expr::Verbatim(_));
        visit::visit_expr(self, node);
    }

    fn visit_type(&mut self, node: &'ast syn::Type) {
        self.0 &= !matches!(node, syn::Type::Verbatim(_));
        visit::visit_type(self, node);
    }

    fn visit_pat(&mut self, node: &'ast syn::Pat) {
        self.0 &= !matches!(node, syn::Pat::Verbatim(_));
        visit::visit_pat(self, node);
    }

    fn visit_type_param_bound(&mut self, node: &'ast syn::TypeParamBound) {
        self.0 &= !matches!(node, syn::TypeParamBound::Verbatim(_));
        visit::visit_type_param_bound(self, node);
    }

    fn visit_item(&mut self, node: &'ast syn::Item) {
        use syn::Item;
        self.0 &= !matches!(node, Item::Verbatim(_) | Item::Impl(_) | Item::Trait(_) | Item::ForeignMod(_));
        visit::visit_item(self, node);
    }
}

/// The processor whose expressions module is at this generated path.
pub(crate) fn processor_at<'a>(topology: &'a Topology, path: &str) -> Option<&'a Processor> {
    let crates = crate::internal::crates::service_crates(topology);
    let folder = path.strip_suffix(PATH)?.strip_suffix('/')?;
    let owner = crates.iter().find(|crates| crates.library_folder == folder)?;
    topology.processors().find(|(service, _)| service.name == owner.service).map(|(_, processor)| processor)
}
