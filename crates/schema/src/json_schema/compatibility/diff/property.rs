//! Compares `properties`.
//!
//! If only one schema declares a property, the result depends on the other schema's content model: an open model
//! accepts undeclared properties, a closed one rejects them, and a partially open one validates them.

use super::object::Side;
use crate::compatibility::{Effect, Policy};
use crate::json_schema::compatibility::comparison::Comparison;
use crate::json_schema::compatibility::finding::{Findings, Outcome, Places};
use crate::json_schema::compatibility::model::Object;
use crate::json_schema::compatibility::model::{Declared, Kind, Part, Rest};
use crate::json_schema::compatibility::rule::{effect, extra, property};

pub(super) fn compare<'a>(
    context: &mut Comparison<'a>,
    out: &mut Findings,
    writer: Side<'_, 'a>,
    reader: Side<'_, 'a>,
) {
    let (olds, news) = (writer.1.properties, reader.1.properties);
    let mut matched = 0;
    for old in olds.members() {
        let name = &*old.key;
        // Successive versions usually keep their properties in the same order.
        let beside = news.members().get(matched).filter(|member| member.key == old.key);
        let Some(new) = beside.or_else(|| news.member(name)) else {
            removed(context, out, (name, olds.declared(old)), reader);
            continue;
        };
        matched += 1;
        if context.are_nested_copies((writer.0, &old.value), (reader.0, &new.value)) {
            continue;
        }
        let outcome = context.compare_inside(olds.declared(old).part, news.declared(new).part);
        out.merge(&format!("/properties/{name}"), &outcome);
    }
    if matched == news.members().len() {
        return;
    }
    for new in news.members().iter().filter(|new| !olds.contains(&new.key)) {
        add(context, out, (&new.key, news.declared(new)), writer, reader.1);
    }
}

type Named<'n, 'a> = (&'n str, Declared<'a>);

fn add<'a>(
    context: &mut Comparison<'a>,
    out: &mut Findings,
    (name, new): Named<'_, 'a>,
    (node, writer): Side<'_, 'a>,
    reader: &Object<'a>,
) {
    let places = Places::new(Object::rest_place(node), new.place);
    let path = format!("/properties/{name}");
    let added = AddedPropertyRules::of(context, new.part, reader.required.contains_key(name));
    if writer.is_open() {
        return added_to_open(out, (name, path), places, &added);
    }
    match undeclared_constraint(context, writer, name) {
        Rest::Checked(old) => {
            let outcome = context.compare_inside(old, new.part);
            let rules = [
                property::PROPERTY_ADDED_IS_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL,
                property::PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL,
            ];
            covered(
                out,
                &path,
                places,
                (
                    &outcome,
                    rules,
                    format!("the reader declares `{name}`, which the writer checks as an undeclared property"),
                ),
            );
        }
        Rest::Allowed if !added.accepts_everything => {
            let what = format!(
                "the reader declares `{name}`, for which the writer allows any value because none of its patterns matches"
            );
            out.add(extra::PROPERTY_ADDED_BESIDE_PATTERNS, path.clone(), places, what);
        }
        _ => {}
    }
    let (rule, word) = match (added.is_required, added.has_default) {
        (true, true) => (property::REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_UNOPEN_CONTENT_MODEL, "requires"),
        (true, false) => (property::REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL, "requires"),
        (false, _) => (property::OPTIONAL_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL, "declares"),
    };
    let what = format!("the reader {word} the property `{name}`, which the writer does not declare");
    if added.is_required {
        let help =
            format!("take `{name}` out of `required`, and let the application supply a value where it is absent");
        let forward = format!("keep the property `{name}`, and keep it in `required`");
        out.add_with_help(rule, path, places, [what, help, forward]);
    } else {
        out.add(rule, path, places, what);
    }
}

/// The facts about an added property that select its rule and its message.
struct AddedPropertyRules {
    is_required: bool,
    has_default: bool,
    accepts_everything: bool,
    description: String,
}

impl AddedPropertyRules {
    fn of<'a>(context: &mut Comparison<'a>, part: Part<'a>, is_required: bool) -> Self {
        let schema = context.load(part);
        Self {
            is_required,
            has_default: part.node.get("default").or(schema.node.get("default")).is_some(),
            accepts_everything: matches!(schema.kind, Kind::Empty),
            description: schema.describe(),
        }
    }
}

fn added_to_open(out: &mut Findings, (name, path): (&str, String), places: Places, added: &AddedPropertyRules) {
    let description = &added.description;
    if added.accepts_everything {
        let what = format!("the reader declares `{name}` and accepts any value for it, as the writer does");
        return out.add(property::PROPERTY_WITH_EMPTY_SCHEMA_ADDED_TO_OPEN_CONTENT_MODEL, path, places, what);
    }
    let (rule, word) = match (added.is_required, added.has_default) {
        (true, true) => (property::REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL, "required"),
        (true, false) => (property::REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL, "required"),
        (false, _) => (property::OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL, "optional"),
    };
    let what = format!(
        "the {word} property `{name}` must be {description}, but the writer's schema is open: its data may hold \
         `{name}` with a value of any type"
    );
    let required =
        if added.is_required { format!("take `{name}` out of `required`, and then ") } else { String::new() };
    let help = format!(
        "{required}close the content model in the next subject with `\"additionalProperties\": false`, which makes \
         optional properties safe to add; if no producer has ever sent an undeclared `{name}`, set the compatibility \
         policy of the subject to `lenient`; or declare `\"{name}\": true` and check the value in the application"
    );
    let required = if added.is_required { ", and keep it in `required`" } else { "" };
    let forward = format!(
        "keep `{name}` in `properties` as {description}{required}; if no producer will send a different value as an \
         undeclared `{name}`, set the compatibility policy of the subject to `lenient`"
    );
    out.add_with_help(rule, path, places, [what, help, forward]);
}

fn removed<'a>(
    context: &mut Comparison<'a>,
    out: &mut Findings,
    (name, old): Named<'_, 'a>,
    (node, reader): Side<'_, 'a>,
) {
    let places = Places::new(old.place, Object::rest_place(node));
    let path = format!("/properties/{name}");
    match undeclared_constraint(context, reader, name) {
        Rest::Allowed => {
            let what = format!("the reader does not declare `{name}` and accepts any value for it");
            out.add(property::PROPERTY_REMOVED_FROM_OPEN_CONTENT_MODEL, path, places, what);
        }
        Rest::Checked(new) => {
            let outcome = context.compare_inside(old.part, new);
            let rules = [
                property::PROPERTY_REMOVED_IS_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL,
                property::PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL,
            ];
            covered(
                out,
                &path,
                places,
                (
                    &outcome,
                    rules,
                    format!("the reader does not declare `{name}` and checks it as an undeclared property"),
                ),
            );
        }
        Rest::Forbidden if matches!(context.load(old.part).kind, Kind::False) => {
            let what = format!("`{name}` is forbidden on both sides");
            out.add(property::PROPERTY_WITH_FALSE_REMOVED_FROM_CLOSED_CONTENT_MODEL, path, places, what);
        }
        Rest::Forbidden => {
            let what = format!(
                "the reader rejects every object with `{name}`, because its closed content model does not declare that property"
            );
            let help = format!(
                "keep `{name}` in `properties` without requiring it, and say in its `description` that it is not used; \
                 or set the compatibility policy of the subject to `lenient` if no reader validates"
            );
            let forward = format!(
                "leave `{name}` out until every reader has the new schema, or set the compatibility policy of the \
                 subject to `lenient` if no reader validates"
            );
            out.add_with_help(
                property::PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL,
                path,
                places,
                [what, help, forward],
            );
        }
    }
}

type Covering<'o> = (&'o Outcome, [&'static crate::compatibility::Rule; 2], String);

/// Reports whether a partially open content model covers a property. If the policy allows an uncovered property, the
/// nested differences are allowed too.
fn covered(out: &mut Findings, path: &str, places: Places, (outcome, [yes, no], what): Covering<'_>) {
    if outcome.is_compatible() {
        out.merge(path, outcome);
        return out.add(yes, path, places, what);
    }
    let is_allowed_by_policy = out.policy() == Policy::Lenient && effect(no, out.policy()) == Effect::Safe;
    if is_allowed_by_policy {
        out.merge_as_safe(path, outcome);
    } else {
        out.merge(path, outcome);
    }
    let cause = outcome.cause().map_or(String::new(), |cause| format!(": {}", cause.what));
    out.add(no, path, places, format!("{what}{cause}"));
}

/// The constraint on an undeclared property. As in Confluent's registry, the first matching pattern wins.
fn undeclared_constraint<'a>(context: &mut Comparison<'a>, object: &Object<'a>, name: &str) -> Rest<'a> {
    let first = object.patterns.members().iter().find(|member| context.matches(&member.key, name) == Some(true));
    first.map_or(object.rest(), |member| Rest::Checked(object.patterns.declared(member).part))
}
