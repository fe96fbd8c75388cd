//! Compares array schemas.

use super::{additional, bound, items, object};
use crate::json::JsonKind;
use crate::json_schema::Node;
use crate::json_schema::compatibility::comparison::{Comparison, places_of};
use crate::json_schema::compatibility::finding::Findings;
use crate::json_schema::compatibility::model::{Array, Rest};
use crate::json_schema::compatibility::rule::{Bounds, array, extra};
use crate::json_schema::compatibility::value::Decimal;

pub(super) type Side<'s, 'a> = (Node<'a>, &'s Array<'a>);

pub(super) fn compare<'a>(
    context: &mut Comparison<'a>,
    out: &mut Findings,
    writer: Side<'_, 'a>,
    reader: Side<'_, 'a>,
) {
    let ((from, old), (to, new)) = (writer, reader);
    items::compare(context, out, writer, reader);
    additional::compare(context, out, &additional::ADDITIONAL_ITEMS, (from, old.additional), (to, new.additional));
    additional::compare(context, out, &additional::UNEVALUATED_ITEMS, (from, old.unevaluated), (to, new.unevaluated));
    bound::compare(out, from, to, Bounds::ARRAY);
    contains(context, out, writer, reader);
    unique(out, from, to);
    if !matches!(new.unevaluated, Rest::Allowed) {
        object::unevaluated(context, out, "unevaluatedItems", [from, to]);
    }
}

fn unique(out: &mut Findings, from: Node<'_>, to: Node<'_>) {
    const KEYWORD: &str = "uniqueItems";
    let is_unique = |node: Node<'_>| node.get(KEYWORD).is_some_and(|json| json.kind == JsonKind::Bool(true));
    let places = places_of(KEYWORD, from, to);
    match (is_unique(from), is_unique(to)) {
        (false, true) => {
            out.add(array::UNIQUE_ITEMS_ADDED, "/uniqueItems", places, "the reader rejects repeated items");
        }
        (true, false) => {
            out.add(array::UNIQUE_ITEMS_REMOVED, "/uniqueItems", places, "the reader accepts repeated items");
        }
        _ => {}
    }
}

/// Compares `contains`, `minContains` and `maxContains`. Confluent compares only the last two.
fn contains<'a>(context: &mut Comparison<'a>, out: &mut Findings, writer: Side<'_, 'a>, reader: Side<'_, 'a>) {
    let ((from, old), (to, new)) = (writer, reader);
    bound::compare(out, from, to, Bounds::CONTAINS);
    let Some(new) = new.contains else { return };
    let what = match old.contains {
        None => "the reader requires an item that matches `contains`, and the writer does not",
        Some(old) if !context.compare_inside(old, new).is_safe() => {
            "`contains` may match fewer items than the writer's"
        }
        Some(old) if to.get("maxContains").is_some() && !context.compare_inside(new, old).is_safe() => {
            "`contains` may match more items than the writer's, and `maxContains` bounds them"
        }
        Some(_) if has_zero_min_contains(from) && !has_zero_min_contains(to) => {
            "the reader requires an item that matches `contains`; the writer's `minContains` is 0"
        }
        Some(_) => return,
    };
    out.add(extra::CONTAINS_CHANGED, "/contains", places_of("contains", from, to), what);
}

/// Whether `minContains` is 0, so that `contains` requires no matching item.
fn has_zero_min_contains(node: Node<'_>) -> bool {
    let least = node.get("minContains").and_then(Decimal::of);
    least.is_some_and(|least| least.is_zero())
}
