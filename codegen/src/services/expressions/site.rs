//! Lists the expressions of a flow, each with the parameters and the return type of its function.

use proc_macro2::{Ident, TokenStream};
use quote::quote;
use topology::expression::Expression;
use topology::internal::ir::{
    Aggregate, ExpressionRole, JoinKind, Operation, Outcome, Payload, Processor, RecordContext, Stage,
};
use topology::internal::rust::RustType;
use topology::internal::typing::{ProcessorScope, Scope};

use super::parsed;
use crate::internal::services::aggregate::{AggregateResult, Target};
use crate::internal::services::context;
use crate::internal::services::fields::{self, Field};
use crate::internal::services::names::{Names, StageNames};
use crate::internal::services::syntax::{ends_in_call, is_inferred};

/// An expression of a flow, with its generated function, inputs and result.
pub(crate) struct Site<'a> {
    pub(crate) function: Ident,
    pub(crate) expression: &'a Expression,
    pub(super) key: Payload,
    /// The value type; `Payload::Nothing` if the expression applies to a group of records.
    pub(crate) event: Payload,
    /// Parameters that replace the value.
    pub(super) replacing_parameters: Option<TokenStream>,
    /// The parameters that follow the value.
    pub(super) context: RecordContext,
    /// Whether the value may be absent.
    pub(super) is_optional: bool,
    /// The value type of a join's other side, and whether it is optional.
    pub(super) other: Option<(Payload, bool)>,
    /// The type of a fold's previous result, if that is in scope.
    pub(super) before: Option<TokenStream>,
    /// The type that an aggregate function accumulates, if the expression computes a value of it.
    pub(super) accumulated: Option<RustType>,
    pub(super) kind: ReturnKind,
    /// A description for messages, such as "the field `amount` of stage `payment`".
    pub(crate) title: String,
}

impl Site<'_> {
    /// The field that it computes; `None` for a filter and for a whole record.
    pub(crate) fn field(&self) -> Option<&Field> {
        match &self.kind {
            ReturnKind::Field(field) => Some(field),
            _ => None,
        }
    }

    /// The fields that are in scope as variables.
    pub(crate) fn in_scope(&self, names: &Names<'_>) -> Vec<Field> {
        if self.is_optional { Vec::new() } else { fields::in_scope(names, self.event) }
    }

    /// The types of its variables.
    pub(super) fn scope<'s>(&self, processor: &'s ProcessorScope<'s>) -> Scope<'s> {
        let scope = processor.over(self.key, self.event);
        let scope = if self.is_optional { scope.with_optional_event() } else { scope };
        match self.other {
            Some((other, true)) => scope.joined(processor.seen(other), JoinKind::Left),
            Some((other, false)) => scope.joined(processor.seen(other), JoinKind::Inner),
            None => scope,
        }
    }

    /// Whether its function may have a parameter or a field binding of this name.
    pub(super) fn has_variable(&self, names: &Names<'_>, name: &str) -> bool {
        ["key", "event", "other", "before", "window", "kept", "stage"].contains(&name)
            || self.in_scope(names).iter().any(|field| field.ident == name)
    }
}

/// The result type of an expression.
pub(super) enum ReturnKind {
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
    Process {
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
    let modes = processor.changelog_modes();
    for (index, stage) in processor.flow.iter().enumerate() {
        // An expression receives the input of its stage: an upstream stage, or a topic.
        let from = processor.inputs(stage).next().unwrap_or(stage);
        let site = |function, expression: &'a Expression, kind, title| Site {
            function,
            expression,
            key: from.key,
            event: from.value,
            replacing_parameters: None,
            context: contexts[index],
            is_optional: false,
            other: None,
            before: None,
            accumulated: None,
            kind,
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
            let of_stage = |kind, what: &str| {
                site(stages.stage(index), expression, kind, format!("the {what} of stage `{}`", stage.name))
            };
            let of_field = |position, kind, what: String| Site {
                function: stages.field(index, position),
                ..of_stage(kind, &what)
            };
            Some(match role {
                ExpressionRole::Time => of_stage(ReturnKind::Time, "time"),
                ExpressionRole::Header { position, name } => {
                    of_field(position, ReturnKind::Header, format!("header `{}`", name.value))
                }
                ExpressionRole::Topic => of_stage(ReturnKind::Name, "topic"),
                ExpressionRole::Partition => {
                    Site { function: stages.partition(index), ..of_stage(ReturnKind::Number, "partition") }
                }
                ExpressionRole::Filter => of_stage(ReturnKind::Condition, "filter"),
                ExpressionRole::Peek => of_stage(ReturnKind::Effect, "peek"),
                ExpressionRole::FlatMap { into } => of_stage(ReturnKind::Values(into.value), "flat map"),
                ExpressionRole::Key { into } => {
                    let kind =
                        if may_be_null(names, expression, into.value) { ReturnKind::Key } else { ReturnKind::Value };
                    of_stage(kind(into.value), "key")
                }
                ExpressionRole::ForeignKey => {
                    Site { function: stages.on(index), ..of_stage(ReturnKind::Key(second?.key), "join key") }
                }
                ExpressionRole::Value { into } => mapped(of_stage(ReturnKind::Value(into.value), "map")),
                ExpressionRole::Field { position, name, into } => {
                    let kind = ReturnKind::Field(target(names, into.value, &name.value)?);
                    mapped(of_field(position, kind, format!("field `{}`", name.value)))
                }
                ExpressionRole::Process { state, into } => {
                    let kind = ReturnKind::Process { state: state.value, into: into.value };
                    Site { is_optional: true, ..of_stage(kind, "process") }
                }
                // These depend on the accumulator type of their result, and are added below.
                ExpressionRole::Aggregate => return None,
            })
        }));
        if let Operation::Aggregate(aggregate) = &stage.operation {
            let results = AggregateResult::all((names, stages), (processor, &modes), aggregate, index).into_iter();
            sites.extend(results.flat_map(|result| of_result(processor, (stage, aggregate), result, site)));
        }
    }
    sites
}

/// Whether the function of a `key_by` expression returns a `Nullable` instead of the key record itself.
pub(in crate::internal::services) fn may_be_null(names: &Names<'_>, key: &Expression, into: Payload) -> bool {
    if names.topology.is_plain_key(into) {
        // The value of a property converts to such a key, as in `customer_id.unwrap_or(0)`.
        return !ends_in_call(&parsed(key), &["into", "default"]);
    }
    !matches!(into, Payload::Schema(_)) || !is_inferred(&parsed(key))
}

/// The expressions of one output value of an aggregation.
fn of_result<'a>(
    processor: &Processor,
    (stage, aggregate): (&Stage, &Aggregate),
    result: AggregateResult<'a>,
    site: impl Fn(Ident, &'a Expression, ReturnKind, String) -> Site<'a>,
) -> Vec<Site<'a>> {
    let title = match &result.target {
        Target::Field(field) => format!("the field `{}` of stage `{}`", field.name, stage.name),
        Target::Whole(_) => format!("the aggregate of stage `{}`", stage.name),
    };
    match result.outcome {
        Outcome::Function { input, .. } => {
            let event = processor.stage(stage.inputs[*input].value).value;
            of_function(&result, &title, |name, expression, kind, title| Site {
                event,
                ..site(name, expression, kind, title)
            })
        }
        Outcome::Shared(expression) => {
            let kind = match result.target {
                Target::Field(field) => ReturnKind::Field(field),
                Target::Whole(payload) => ReturnKind::Value(payload),
            };
            let replacing_parameters =
                aggregate.window.as_ref().map(|_| quote!(window: ::topology_runtime::stream::Window));
            let context = RecordContext::default();
            vec![Site {
                event: Payload::Nothing,
                replacing_parameters,
                context,
                ..site(result.functions.own, expression, kind, title)
            }]
        }
    }
}

/// The expressions of an aggregate function: its positional and named arguments.
fn of_function<'a>(
    result: &AggregateResult<'a>,
    title: &str,
    site: impl Fn(Ident, &'a Expression, ReturnKind, String) -> Site<'a>,
) -> Vec<Site<'a>> {
    let Outcome::Function { argument, function, merge, remove, filter, ranking, .. } = result.outcome else {
        return Vec::new();
    };
    let (functions, accumulated) = (&result.functions, &result.accumulated);
    let kind = if result.skips_nulls() { ReturnKind::NullableArgument } else { ReturnKind::Argument };
    let kind = || kind(result.argument(*function));
    let before = result.is_fold().then(|| quote!(Option<#accumulated>));
    let own = argument
        .as_ref()
        .map(|argument| Site { before, ..site(functions.own.clone(), argument, kind(), title.to_owned()) });
    let merge = merge.as_ref().map(|merge| Site {
        event: Payload::Nothing,
        replacing_parameters: Some(quote!(before: #accumulated, other: #accumulated)),
        context: RecordContext::default(),
        ..site(functions.merge.clone(), merge, kind(), format!("the `merge` of {title}"))
    });
    let remove = remove.as_ref().map(|remove| Site {
        before: Some(accumulated.clone()),
        ..site(functions.remove.clone(), remove, kind(), format!("the `remove` of {title}"))
    });
    let filter = filter.as_ref().map(|filter| {
        site(functions.filter.clone(), filter, ReturnKind::Condition, format!("the `filter` of {title}"))
    });
    let rank = ranking.as_ref().map(|ranking| {
        let kind = if result.skips_null_ranks() { ReturnKind::NullableArgument } else { ReturnKind::Argument };
        let kind = kind(quote!(impl ::topology_runtime::stream::aggregate::Rank));
        site(functions.rank.clone(), &ranking.by, kind, format!("the order of {title}"))
    });
    let values =
        [own, merge, remove].into_iter().flatten().map(|site| Site { accumulated: result.value_type(), ..site });
    values.chain(filter).chain(rank).collect()
}

/// A field of a stage's output record.
fn target(names: &Names<'_>, into: Payload, field: &str) -> Option<Field> {
    let Payload::Schema(schema) = into else { return None };
    fields::target(names, schema, field)
}
