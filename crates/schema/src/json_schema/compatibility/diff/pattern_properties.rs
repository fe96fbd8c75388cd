//! Compares `patternProperties`, which Confluent uses only to decide whether a property is covered.
//!
//! A property must satisfy its entry in `properties` and every pattern that matches its name. Each of the reader's
//! patterns must therefore accept every value that the writer allows under a matching name.

use crate::json_schema::compatibility::comparison::Comparison;
use crate::json_schema::compatibility::finding::{Findings, Places};
use crate::json_schema::compatibility::model::{Kind, Object, Part, Rest};
use crate::json_schema::compatibility::rule::extra;

pub(super) fn compare<'a>(context: &mut Comparison<'a>, out: &mut Findings, writer: &Object<'a>, reader: &Object<'a>) {
    for (pattern, new) in reader.patterns.iter() {
        let old = writer.patterns.get(pattern);
        if matches!(context.load(new.part).kind, Kind::Empty)
            || accepts_writer_values(context, writer, reader, (pattern, new.part))
        {
            continue;
        }
        let (rule, what) = match old {
            Some(_) => (extra::PATTERN_PROPERTY_CHANGED, "does not accept every value that the writer accepts"),
            None => (extra::PATTERN_PROPERTY_ADDED, "is not in the writer's schema, and may reject its values"),
        };
        let places = Places::new(old.map(|declared| declared.place), new.place);
        out.add(rule, path(pattern), places, format!("the schema for names that match `{pattern}` {what}"));
    }
    removed(context, out, writer, reader);
}

/// Whether a pattern of the reader accepts every value that the writer allows under a matching name.
fn accepts_writer_values<'a>(
    context: &mut Comparison<'a>,
    writer: &Object<'a>,
    reader: &Object<'a>,
    (pattern, new): (&str, Part<'a>),
) -> bool {
    // If the writer has the same pattern, that pattern constrains every matching name, declared or not.
    let same = writer.patterns.get(pattern);
    if same.is_some_and(|old| context.compare_inside(old.part, new).is_safe()) {
        return true;
    }
    let added = reader.properties.members().iter().filter(|member| !writer.properties.contains(&member.key));
    let mut declared = writer.properties.members().iter().chain(added).map(|member| &*member.key);
    accepts_undeclared(context, writer, new)
        && declared
            .all(|name| context.matches(pattern, name) == Some(false) || accepts_declared(context, writer, name, new))
}

/// Whether `new` accepts the writer's values for one declared name. One matching schema of the writer is enough.
fn accepts_declared<'a>(context: &mut Comparison<'a>, writer: &Object<'a>, name: &str, new: Part<'a>) -> bool {
    let declared = writer.properties.get(name);
    if declared.is_some_and(|old| context.compare_inside(old.part, new).is_safe()) {
        return true;
    }
    let mut is_constrained = declared.is_some();
    for (pattern, old) in writer.patterns.iter() {
        if context.matches(pattern, name) == Some(true) {
            if context.compare_inside(old.part, new).is_safe() {
                return true;
            }
            is_constrained = true;
        }
    }
    !is_constrained && accepts_additional(context, writer.rest(), new)
}

/// Whether `new` accepts the writer's values for all undeclared names, regardless of which names the pattern matches.
fn accepts_undeclared<'a>(context: &mut Comparison<'a>, writer: &Object<'a>, new: Part<'a>) -> bool {
    accepts_additional(context, writer.rest(), new)
        && writer.patterns.iter().all(|(_, old)| context.compare_inside(old.part, new).is_safe())
}

fn accepts_additional<'a>(context: &mut Comparison<'a>, rest: Rest<'a>, new: Part<'a>) -> bool {
    match rest {
        Rest::Forbidden => true,
        Rest::Allowed => false,
        Rest::Checked(old) => context.compare_inside(old, new).is_safe(),
    }
}

/// Checks the patterns that the reader lacks. Their properties now fall under the reader's `additionalProperties`.
fn removed<'a>(context: &mut Comparison<'a>, out: &mut Findings, writer: &Object<'a>, reader: &Object<'a>) {
    for (pattern, old) in writer.patterns.iter() {
        if reader.patterns.contains(pattern) {
            continue;
        }
        let accepts_writer_values = match reader.rest() {
            Rest::Allowed => true,
            Rest::Forbidden => matches!(context.load(old.part).kind, Kind::False),
            Rest::Checked(new) => context.compare_inside(old.part, new).is_safe(),
        };
        if !accepts_writer_values {
            let what =
                format!("the reader does not declare names that match `{pattern}`, and does not accept all of them");
            out.add(extra::PATTERN_PROPERTY_REMOVED, path(pattern), Places::new(old.place, None), what);
        }
    }
}

fn path(pattern: &str) -> String {
    format!("/patternProperties/{pattern}")
}
