//! Generates one function for each expression of the manifest.
//!
//! The functions have their own module, which glob-imports every event type. A record called `Output` or `Message` is
//! therefore available to expressions, and does not collide with the names in the flow's module. Each function binds
//! the fields that its expression uses and ends with the expression's unchanged tokens, which lets
//! [`locate`](crate::locate) map compiler errors back to the manifest.
//!
//! The module `site` lists the expressions with their parameters and return types.

use proc_macro2::{Ident, TokenStream};
use quote::quote;
use syn::visit::{self, Visit};
use syn::{Expr, ItemFn, Lifetime, Stmt, TypeReference, parse_quote};
use topology::Topology;
use topology::expression::{Expression, Used};
use topology::ir::{
    Aggregate, ExpressionRole, JoinKind, Operation, Outcome, Payload, Processor, RecordContext, Service, Setting, Stage,
};

use super::aggregate::{Result, Target};
use super::fields::{self, Bound, Field};
use super::flow::mentions;
use super::names::{Names, StageNames, ident};
use super::syntax::{self, bare_name, is_field_path, is_inferred, qualify_calls};
use super::{context, settings};

/// The path of the module in the service's crate.
pub(crate) const PATH: &str = "src/expressions.rs";

/// The name of the runtime's function that reads a record header.
const HEADER: &str = "header";

/// An expression of a flow, with its generated function, inputs and result.
pub(crate) struct Site<'a> {
    pub(crate) function: Ident,
    pub(crate) expression: &'a Expression,
    /// The key type.
    key: Payload,
    /// The value type; `Payload::Nothing` if the expression applies to a group of records.
    pub(crate) event: Payload,
    /// Parameters that replace the value.
    instead: Option<TokenStream>,
    /// The parameters that follow the value.
    context: RecordContext,
    /// Whether the value may be absent.
    is_optional: bool,
    /// The value type of a join's other side, and whether it is optional.
    other: Option<(Payload, bool)>,
    /// The type of a fold's previous result, if that is in scope.
    before: Option<TokenStream>,
    makes: Makes,
    /// A description for messages, such as "the field `amount` of stage `payment`".
    pub(crate) title: String,
}

impl Site<'_> {
    /// The field that it computes; `None` for a filter and for a whole record.
    pub(crate) fn field(&self) -> Option<&Field> {
        match &self.makes {
            Makes::Field(field) => Some(field),
            _ => None,
        }
    }

    /// The fields that are in scope as variables.
    pub(crate) fn seen(&self, names: &Names<'_>) -> Vec<Field> {
        if self.is_optional { Vec::new() } else { fields::seen(names, self.event) }
    }

    /// Whether its function may have a parameter or a field binding of this name.
    fn has_variable(&self, names: &Names<'_>, name: &str) -> bool {
        ["key", "event", "other", "before", "window", "kept", "stage"].contains(&name)
            || self.seen(names).iter().any(|field| field.ident == name)
    }
}

/// The result type of an expression.
enum Makes {
    Condition,
    Value(Payload),
    Field(Field),
    /// Any number of values.
    Values(Payload),
    /// A key, or null.
    Key(Payload),
    /// Any type that implements `Display`.
    Header,
    /// The per-record argument of an aggregate function, of this type.
    Argument(TokenStream),
    /// The nullable argument of an aggregate function, of this type.
    NullableArgument(TokenStream),
    /// No value: a `process` expression updates the state and emits records.
    Calls {
        state: Payload,
        into: Payload,
    },
    /// The name of a topic.
    Name,
    /// An integer of any type.
    Number,
    /// The event time of a record.
    Time,
    /// Side effects only; the value is discarded.
    Effect,
}

/// The expressions of a processor, in the order of its flow.
pub(crate) fn sites<'a>(names: &Names<'_>, processor: &'a Processor, stages: &StageNames) -> Vec<Site<'a>> {
    let (mut sites, contexts) = (Vec::new(), context::used(names, processor));
    for (index, stage) in processor.flow.iter().enumerate() {
        // An expression receives the input of its stage: an upstream stage, or a topic.
        let from = processor.inputs(stage).next().unwrap_or(stage);
        let site = |function, expression: &'a Expression, makes, title| Site {
            function,
            expression,
            key: from.key,
            event: from.value,
            instead: None,
            context: contexts[index],
            is_optional: false,
            other: None,
            before: None,
            makes,
            title,
        };
        let second = processor.inputs(stage).nth(1);
        // The mapping of a join also sees the second input.
        let mapped = |site| match (&stage.operation, second) {
            (Operation::Join(join), Some(other)) => Site {
                is_optional: join.kind.value == JoinKind::Outer,
                other: Some((other.value, join.kind.value != JoinKind::Inner)),
                ..site
            },
            _ => site,
        };
        sites.extend(stage.expressions().into_iter().filter_map(|(expression, role)| {
            let of_stage = |makes, what: &str| {
                site(stages.stage(index), expression, makes, format!("the {what} of stage `{}`", stage.name))
            };
            let of_field = |position, makes, what: String| Site {
                function: stages.field(index, position),
                ..of_stage(makes, &what)
            };
            Some(match role {
                ExpressionRole::Time => of_stage(Makes::Time, "time"),
                ExpressionRole::Header { position, name } => {
                    of_field(position, Makes::Header, format!("header `{}`", name.value))
                }
                ExpressionRole::Topic => of_stage(Makes::Name, "topic"),
                ExpressionRole::Partition => {
                    Site { function: stages.partition(index), ..of_stage(Makes::Number, "partition") }
                }
                ExpressionRole::Filter => of_stage(Makes::Condition, "filter"),
                ExpressionRole::Peek => of_stage(Makes::Effect, "peek"),
                ExpressionRole::FlatMap { into } => of_stage(Makes::Values(into.value), "flat map"),
                ExpressionRole::Key { into } => {
                    let makes = if may_be_null(expression, into.value) { Makes::Key } else { Makes::Value };
                    of_stage(makes(into.value), "key")
                }
                ExpressionRole::ForeignKey => {
                    Site { function: stages.on(index), ..of_stage(Makes::Key(second?.key), "join key") }
                }
                ExpressionRole::Value { into } => mapped(of_stage(Makes::Value(into.value), "map")),
                ExpressionRole::Field { position, name, into } => {
                    let makes = Makes::Field(target(names, into.value, &name.value)?);
                    mapped(of_field(position, makes, format!("field `{}`", name.value)))
                }
                ExpressionRole::Process { state, into } => {
                    let makes = Makes::Calls { state: state.value, into: into.value };
                    Site { is_optional: true, ..of_stage(makes, "process") }
                }
                // These depend on the accumulator type of their result, and are added below.
                ExpressionRole::Aggregate => return None,
            })
        }));
        if let Operation::Aggregate(aggregate) = &stage.operation {
            let results = Result::all((names, stages), processor, aggregate, index).into_iter();
            sites.extend(results.flat_map(|result| of_result(processor, (stage, aggregate), result, site)));
        }
    }
    sites
}

/// Whether the function of a `key_by` expression returns a `Nullable` instead of the key record itself.
pub(super) fn may_be_null(key: &Expression, into: Payload) -> bool {
    !matches!(into, Payload::Schema(_)) || !is_inferred(&parsed(key))
}

/// The expressions of one output value of an aggregation.
fn of_result<'a>(
    processor: &Processor,
    (stage, aggregate): (&Stage, &Aggregate),
    result: Result<'a>,
    site: impl Fn(Ident, &'a Expression, Makes, String) -> Site<'a>,
) -> Vec<Site<'a>> {
    let title = match &result.target {
        Target::Field(field) => format!("the field `{}` of stage `{}`", field.name, stage.name),
        Target::Whole(_) => format!("the aggregate of stage `{}`", stage.name),
    };
    match result.outcome {
        Outcome::Function { input, .. } => {
            let event = processor.stage(stage.inputs[*input].value).value;
            of_function(&result, &title, |name, expression, makes, title| Site {
                event,
                ..site(name, expression, makes, title)
            })
        }
        Outcome::Shared(expression) => {
            let makes = match result.target {
                Target::Field(field) => Makes::Field(field),
                Target::Whole(payload) => Makes::Value(payload),
            };
            let instead = aggregate.window.as_ref().map(|_| quote!(window: ::topology_runtime::stream::Window));
            let context = RecordContext::default();
            vec![Site {
                event: Payload::Nothing,
                instead,
                context,
                ..site(result.functions.own, expression, makes, title)
            }]
        }
    }
}

/// The expressions of an aggregate function: its positional and named arguments.
fn of_function<'a>(
    result: &Result<'a>,
    title: &str,
    site: impl Fn(Ident, &'a Expression, Makes, String) -> Site<'a>,
) -> Vec<Site<'a>> {
    let Outcome::Function { argument, function, merge, remove, filter, ranking, .. } = result.outcome else {
        return Vec::new();
    };
    let (functions, kept) = (&result.functions, &result.kept);
    let makes = if result.skips_nulls() { Makes::NullableArgument } else { Makes::Argument };
    let makes = || makes(result.argument(*function));
    let before = result.is_fold().then(|| quote!(Option<#kept>));
    let own = argument
        .as_ref()
        .map(|argument| Site { before, ..site(functions.own.clone(), argument, makes(), title.to_owned()) });
    let merge = merge.as_ref().map(|merge| Site {
        event: Payload::Nothing,
        instead: Some(quote!(before: #kept, other: #kept)),
        context: RecordContext::default(),
        ..site(functions.merge.clone(), merge, makes(), format!("the `merge` of {title}"))
    });
    let remove = remove.as_ref().map(|remove| Site {
        before: Some(kept.clone()),
        ..site(functions.remove.clone(), remove, makes(), format!("the `remove` of {title}"))
    });
    let filter = filter
        .as_ref()
        .map(|filter| site(functions.filter.clone(), filter, Makes::Condition, format!("the `filter` of {title}")));
    let rank = ranking.as_ref().map(|ranking| {
        let makes = if result.skips_null_ranks() { Makes::NullableArgument } else { Makes::Argument };
        let makes = makes(quote!(impl ::topology_runtime::stream::aggregate::Rank));
        site(functions.rank.clone(), &ranking.by, makes, format!("the order of {title}"))
    });
    [own, merge, remove, filter, rank].into_iter().flatten().collect()
}

/// A field of a stage's output record.
fn target(names: &Names<'_>, into: Payload, field: &str) -> Option<Field> {
    let Payload::Schema(schema) = into else { return None };
    fields::target(names, schema, field)
}

/// Generates `expressions.rs`; `None` for a flow without expressions.
pub(crate) fn module(
    names: &Names<'_>,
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
    file.items.extend(sites.iter().map(|site| syn::Item::Fn(function(names, service, (site, processor), &hidden))));
    Some(file)
}

/// The glob-imported user functions that a generated function of the same name shadows.
fn hidden<'p>(processor: &'p Processor, sites: &[Site<'_>]) -> Vec<&'p str> {
    let functions = processor.functions.iter().flat_map(|functions| &functions.names);
    functions.filter(|name| sites.iter().any(|site| site.function == name)).map(String::as_str).collect()
}

fn function(
    names: &Names<'_>,
    service: &Service,
    (site, processor): (&Site<'_>, &Processor),
    hidden: &[&str],
) -> ItemFn {
    let name = &site.function;
    let expression = with_qualified_calls(names, site, processor);
    let used = Used::of(&expression);
    let returns = returned(names, &site.makes).map(|returned| quote!(-> #returned));
    let lifetime = returns.as_ref().and_then(|returns| shared_lifetime(names, site, &used, returns));
    let passed = |payload| passed(names, payload, lifetime.as_ref());
    let (key, event, generics) = (passed(site.key), passed(site.event), lifetime.as_ref().map(|name| quote!(<#name>)));
    let seen = match &site.instead {
        Some(instead) => instead.clone(),
        None if site.is_optional => quote!(event: Option<#event>),
        None => quote!(event: #event),
    };
    let other = site.other.map(|(payload, is_optional)| {
        let other = passed(payload);
        if is_optional { quote!(, other: Option<#other>) } else { quote!(, other: #other) }
    });
    let context = context::parameters(site.context);
    let before = site.before.as_ref().map(|before| quote!(, before: #before));
    let process = match site.makes {
        Makes::Calls { state, into } => {
            let [state, into] = [state, into].map(|payload| named(names, payload));
            let variable = ident(processor.state_variable(site.expression));
            quote!(, #variable: &mut Option<#state>, stage: &mut ::topology_runtime::stream::ProcessContext<#into>)
        }
        _ => TokenStream::new(),
    };
    let doc = format!(" {}{}.", site.title[..1].to_uppercase(), &site.title[1..]);
    let imports = hidden.iter().filter(|name| used.contains(name)).map(|name| ident(name));
    let header = (asks_for_header(names, site, processor) && !site.has_variable(names, HEADER)).then(|| {
        quote!(
            use ::topology_runtime::header;
        )
    });
    let is_nullable = matches!(site.makes, Makes::Key(_) | Makes::NullableArgument(_));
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
    let bindings = bindings(site.seen(names), &used);
    let mut function: ItemFn = parse_quote! {
        #[doc = #doc]
        pub(crate) fn #name #generics(key: #key, #seen #context #other #before #process) #returns {
            #(use crate::functions::#imports;)*
            #header
            #not_null
            #settings
            #bindings
        }
    };
    // The expression is added as a syntax tree: as tokens, `match a { .. } == b` would parse differently at the end of
    // a block.
    function.block.stmts.push(match site.makes {
        Makes::Effect => parse_quote!(let _ = #expression;),
        _ if is_nullable => Stmt::Expr(syntax::nullable(&owned(names, site, expression)), None),
        _ => Stmt::Expr(owned(names, site, expression), None),
    });
    function
}

/// Qualifies each call of a function that a variable shadows: in `total(total)`, only the argument is the field.
fn with_qualified_calls(names: &Names<'_>, site: &Site<'_>, processor: &Processor) -> Expr {
    let expression = parsed(site.expression);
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
pub(super) fn asks_for_header(names: &Names<'_>, site: &Site<'_>, processor: &Processor) -> bool {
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
        Stmt::Expr(body, _) => Some(syntax::without_nullable(body)),
        Stmt::Local(effect) => effect.init.as_ref().map(|init| &*init.expr),
        _ => None,
    }
}

/// The return type of an expression's function, if it has one.
fn returned(names: &Names<'_>, makes: &Makes) -> Option<TokenStream> {
    let record = |payload| names.in_glob(payload).unwrap_or_default();
    let nullable = |value: &TokenStream| quote!(::topology_runtime::nullable::Nullable<#value>);
    Some(match makes {
        Makes::Effect => return None,
        Makes::Condition => quote!(bool),
        Makes::Name => quote!(impl AsRef<str>),
        Makes::Number => quote!(impl ::core::convert::TryInto<i128>),
        Makes::Time => quote!(impl ::topology_runtime::Moment),
        Makes::Calls { .. } => quote!(impl ::topology_runtime::stream::Ending),
        Makes::Field(field) => field.made.clone(),
        Makes::Argument(returned) => returned.clone(),
        Makes::Value(Payload::String) => quote!(impl Into<String>),
        Makes::NullableArgument(returned) => nullable(returned),
        Makes::Value(Payload::Bytes) => quote!(impl Into<Vec<u8>>),
        Makes::Header => quote!(impl ::core::fmt::Display),
        Makes::Key(Payload::String) => nullable(&quote!(impl ::core::fmt::Display)),
        Makes::Key(payload) => {
            let key = named(names, *payload);
            nullable(&quote!(impl Into<#key>))
        }
        Makes::Value(payload @ (Payload::Int | Payload::Long)) => names.owned(*payload),
        Makes::Value(payload) => record(*payload),
        Makes::Values(payload) => {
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
    let uses_event = used.contains("event") || site.seen(names).iter().any(|field| used.contains(&field.ident));
    let parameters = [
        used.contains("key").then_some(site.key),
        (uses_event && site.instead.is_none()).then_some(site.event),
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
    let takes_borrowed = match site.makes {
        Makes::Condition | Makes::Calls { .. } | Makes::Effect | Makes::Number | Makes::Time => return expression,
        Makes::Name | Makes::Header | Makes::Values(Payload::String | Payload::Bytes) => true,
        _ => false,
    };
    if is_field_path(&expression) {
        return parse_quote!(#expression.clone());
    }
    let copy = bare_name(&expression).filter(|_| !takes_borrowed).and_then(|name| copy(names, site, &name));
    match copy {
        Some(copy) => parse_quote!(#expression.#copy),
        None => expression,
    }
}

/// The method call that copies a variable; `None` if the function can return the variable itself.
fn copy(names: &Names<'_>, site: &Site<'_>, name: &str) -> Option<TokenStream> {
    if let Some(field) = site.seen(names).into_iter().find(|field| field.ident == name) {
        return (field.bound == Bound::Reference).then(|| quote!(clone()));
    }
    let (payload, is_optional) = match name {
        "key" => (site.key, false),
        "event" if site.instead.is_none() => (site.event, site.is_optional),
        "other" => site.other?,
        _ => return None,
    };
    match (payload, is_optional) {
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
    let crates = crate::crates::service_crates(topology);
    let folder = path.strip_suffix(PATH)?.strip_suffix('/')?;
    let owner = crates.iter().find(|crates| crates.library_folder == folder)?;
    topology.processors().find(|(service, _)| service.name == owner.service).map(|(_, processor)| processor)
}
