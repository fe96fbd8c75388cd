//! Resolves `aggregate` and its `window`.

use std::time::Duration;

use syn::ext::IdentExt as _;
use syn::punctuated::Punctuated;
use syn::{Expr, Ident, Token};

use super::super::contract::Contracts;
use super::super::fields::{Field, Fields, either};
use super::super::time::{self, duration};
use super::super::unit;
use super::output::Output;
use super::{arguments, mapping, results};
use crate::diagnostic::Diagnostic;
use crate::expression::Expression;
use crate::findings::Findings;
use crate::grammar::stage::WINDOW;
use crate::internal::ir::{
    Aggregate, Emit, Function, Lateness, Outcome, Payload, Results, TimeZone, Window, WindowShape,
};
use crate::internal::rust::record;
use crate::source::Spanned;
use crate::syntax::Kind;

const SHAPES: [&str; 4] = ["tumbling", "hopping", "sliding", "session"];
/// The variables that are the same for all records of an aggregate.
const SHARED: [&str; 2] = ["key", "window"];

/// A call of an aggregate function.
struct Call<'e> {
    /// In a cogroup, the input stage: `orders` in `orders.sum(amount)`.
    stage: Option<&'e Ident>,
    name: &'e Ident,
    arguments: &'e Punctuated<Expr, Token![,]>,
}

/// Reads `aggregate`, `into` and `window` of a stage. `members` are the stages of its `cogroup`, if it has one.
pub(super) fn resolve<'t>(
    fields: &Fields<'t>,
    (operation, members): (&Field<'t>, &[Field<'t>]),
    output: &Output<'_, 't>,
    findings: &mut Findings,
) -> Option<Aggregate> {
    const EXPECTED: &str = "a function such as `count()`, or a mapping of fields to functions";
    let window = fields.get("window");
    // The other keys are checked even if the window is broken.
    let window = window.map(|field| self::window(&field, findings));
    let members: Vec<String> = members.iter().map(|member| member.value.text().replace('-', "_")).collect();
    let (results, into) = if results::are_computed(operation, output, &members) {
        results::resolve(fields, (operation, &members), output, findings)?
    } else {
        let into = output.payload(fields, findings);
        let outcome = |field: &Field<'t>, findings: &mut Findings| {
            outcome(mapping::expression(field, findings)?, &members, findings)
        };
        let wrapped = into.as_ref().and_then(|into| output.wrapped_field(into.value, operation.location()));
        let results = match (operation.value.kind(), wrapped) {
            (Kind::Scalar(_), Some(field)) => Results::Fields(vec![(field, outcome(operation, findings)?)]),
            (Kind::Scalar(_), None) => Results::Value(outcome(operation, findings)?),
            (Kind::Mapping(_), _) => {
                Results::Fields(mapping::by_field(operation, (into.as_ref()?, &[]), output, findings, outcome)?)
            }
            _ => return operation.mismatch(EXPECTED, findings),
        };
        (results, into?)
    };
    let window = match window {
        None => None,
        Some(window) => Some(window?),
    };
    Some(Aggregate { window, results, nullable_fields: nullable_fields(into.value, output.scope.contracts), into })
}

fn nullable_fields(into: Payload, contracts: &Contracts<'_>) -> Box<[String]> {
    let Payload::Schema(schema) = into else { return Box::default() };
    let fields = record::fields(&contracts.schemas[schema.index()], &contracts.avro).into_iter().flatten();
    fields.filter(|field| field.is_nullable).map(|field| field.name).collect()
}

/// Reads an aggregate function, or an expression over `key` and `window`. `lint` checks its Rust syntax.
pub(super) fn outcome(expression: Expression, members: &[String], findings: &mut Findings) -> Option<Outcome> {
    let Ok(syntax) = expression.parse() else { return Some(Outcome::Shared(expression)) };
    let Some(call) = Call::of(&syntax, members) else { return Some(Outcome::Shared(expression)) };
    let name = call.name.to_string();
    let Some((_, function)) = Function::ALL.iter().find(|(known, _)| *known == name) else {
        let nearest = findings.nearest(&name, Function::ALL.iter().map(|(known, _)| *known));
        findings.push(unknown_function(&name, &expression, call.name.span().byte_range(), nearest));
        return None;
    };
    let input = match call.stage {
        None if members.is_empty() => Some(0),
        None => None,
        Some(stage) => members.iter().position(|member| stage.unraw() == member),
    };
    let Some(input) = input else {
        findings.push(no_member(&call, &expression, members));
        return None;
    };
    arguments::resolve((*function, input), call.arguments, &expression, findings)
}

impl<'e> Call<'e> {
    /// Recognizes `sum(amount)`, or in a cogroup `orders.sum(amount)`. Returns `None` for other expressions, such as
    /// `Some(key)` and `key.len()`.
    fn of(syntax: &'e Expr, members: &[String]) -> Option<Self> {
        let name = |path: &'e Expr| if let Expr::Path(path) = path { path.path.get_ident() } else { None };
        match syntax {
            Expr::Call(call) => {
                let name = name(&call.func).filter(|name| !name.to_string().starts_with(char::is_uppercase))?;
                Some(Self { stage: None, name, arguments: &call.args })
            }
            Expr::MethodCall(call) if !members.is_empty() => {
                let stage = name(&call.receiver).filter(|stage| !SHARED.iter().any(|shared| *stage == shared))?;
                Some(Self { stage: Some(stage), name: &call.method, arguments: &call.args })
            }
            _ => None,
        }
    }
}

fn no_member(call: &Call<'_>, expression: &Expression, members: &[String]) -> Diagnostic {
    let (name, place) = (call.name, expression.locate(call.stage.unwrap_or(call.name).span().byte_range()));
    let calls: Vec<String> = members.iter().map(|member| format!("{member}.{name}(..)")).collect();
    let calls: Vec<&str> = calls.iter().map(String::as_str).collect();
    Diagnostic::error("flow::function-without-stage", format!("`{name}` does not name an input of its `cogroup`"))
        .label(place, "the input stage is missing")
        .note("Each function of a cogroup aggregates the records of one input.")
        .help(format!("write {}", either(&calls)))
}

fn unknown_function(
    name: &str,
    expression: &Expression,
    at: std::ops::Range<usize>,
    nearest: Option<&'static str>,
) -> Diagnostic {
    let names: Vec<&str> = Function::ALL.iter().map(|(name, _)| *name).collect();
    let finding = Diagnostic::error("flow::unknown-function", format!("`{name}` is not an aggregate function"))
        .label(expression.locate(at.clone()), "no such function")
        .note(format!("Expected {}.", either(&names)));
    match nearest {
        Some(nearest) => finding.help(format!("did you mean `{nearest}`?")).fix(expression.locate(at), nearest),
        None => finding.help("use one of these functions, alone or in an expression"),
    }
}

fn window(field: &Field<'_>, findings: &mut Findings) -> Option<Window> {
    let fields = Fields::read(&WINDOW, field.subject.name, field.key, field.value, findings)?;
    let kinds: Vec<Field<'_>> = SHAPES.iter().filter_map(|key| fields.get(key)).collect();
    let kind = match kinds[..] {
        [kind] => kind,
        [first, second, ..] => {
            let (one, other) = (first.key_name(), second.key_name());
            let message = format!("{} is both `{one}` and `{other}`", fields.subject);
            let finding = second.point(Diagnostic::error("flow::two-windows", message), "a second window type");
            findings.push(finding.help("keep one of them"));
            return None;
        }
        [] => {
            fields.require("tumbling", "1m", findings);
            return None;
        }
    };
    let (name, length) = (kind.key_name(), duration(&kind, findings));
    let every = fields.get("every");
    if let Some(every) = every.filter(|_| name != "hopping") {
        let message = format!("`every` of {} cannot be used with `{name}`", fields.subject);
        let finding = every.point(Diagnostic::error("flow::misplaced-key", message), "this key");
        let finding = finding.note("`every` is the advance interval of a hopping window.");
        findings.push(finding.help("write `hopping`, or remove `every`"));
    }
    let shape = match name {
        "sliding" => length.map(WindowShape::Sliding),
        "session" => length.map(WindowShape::Session),
        "hopping" => {
            let every = fields.require("every", "10s", findings).and_then(|every| duration(&every, findings));
            length.zip(every).map(|(size, every)| WindowShape::Regular { size, every })
        }
        _ => length.map(|size| WindowShape::Regular { size, every: size }),
    };
    let offset = fields.get("offset").map_or(Some(Duration::ZERO), |field| offset(&field, (name, shape?), findings));
    let time_zone = fields.get("time_zone").map_or(Some(None), |field| time_zone(&field, shape?, findings).map(Some));
    let grace = fields.get("grace").map_or(Some(Duration::ZERO), |field| time::length(&field, findings));
    let emit = fields.get("emit").and_then(|field| field.word(findings));
    let emit = emit.map_or(Emit::Eager, |emit| emit.value);
    let declared = field.key.location();
    let late = fields.get("late").and_then(|field| field.word(findings));
    Some(Window {
        declared,
        shape: shape?,
        offset: offset?,
        time_zone: time_zone?,
        grace: grace?,
        emit,
        late: late.unwrap_or(Spanned::new(Lateness::Drop, declared)),
    })
}

/// Reads the `offset` of a window. `name` is the window type, for messages.
fn offset(field: &Field<'_>, (name, shape): (&str, WindowShape), findings: &mut Findings) -> Option<Duration> {
    let WindowShape::Regular { every, .. } = shape else {
        let message = format!("`offset` of {} cannot be used with `{name}`", field.subject);
        let finding = field.point(Diagnostic::error("flow::misplaced-key", message), "this key");
        findings.push(finding.note("Only tumbling and hopping windows start at fixed times.").help("remove `offset`"));
        return None;
    };
    let negative = field.value.text().strip_prefix('-').and_then(|text| unit::duration(text).ok());
    // The offset is reduced modulo the advance interval.
    let offset = match negative {
        Some(earlier) => every.as_millis() - earlier.as_millis().checked_rem(every.as_millis())?,
        None => time::length(field, findings)?.as_millis(),
    };
    let offset = offset.checked_rem(every.as_millis())?;
    u64::try_from(offset).ok().map(Duration::from_millis)
}

fn time_zone(field: &Field<'_>, shape: WindowShape, findings: &mut Findings) -> Option<TimeZone> {
    let is_in_hours = |length: Duration| length.as_millis().is_multiple_of(Duration::from_hours(1).as_millis());
    if !matches!(shape, WindowShape::Regular { size, every } if is_in_hours(size) && is_in_hours(every)) {
        let message = format!("`time_zone` of {} needs tumbling or hopping windows of whole hours", field.subject);
        let finding = field.point(Diagnostic::error("flow::misplaced-key", message), "this key");
        let finding = finding.note(
            "Sliding and session windows do not start at fixed times, and a repeated hour would fall into one short window.",
        );
        findings.push(finding.help("remove `time_zone`"));
        return None;
    }
    let name = field.text("the name of a time zone", findings)?.value;
    let zone = TimeZone::named(name);
    if zone.is_none() {
        let finding = Diagnostic::error("reference::unresolved", format!("time zone `{name}` does not exist"));
        let help = findings.nearest(name, TimeZone::names()).map_or_else(
            || {
                "write a name of the IANA database, such as `Europe/Berlin`, or use `offset` for a fixed offset"
                    .to_owned()
            },
            |nearest| format!("did you mean `{nearest}`?"),
        );
        findings.push(field.point(finding, "no such time zone").help(help));
    }
    zone
}
