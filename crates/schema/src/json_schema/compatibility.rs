//! Checks whether a reader's JSON Schema accepts every instance that a writer's schema accepts.
//!
//! * `rule`: the rules, each with its explanation and fix.
//! * `model`: Confluent's view of a schema, in which each schema has exactly one kind.
//! * `finding` collects differences, and `message` formats them for the registry's API.
//! * `comparison`: compares each pair of subschemas once, even if the schemas are recursive.
//! * `diff`: the comparison of each kind of schema.
//! * `identity` detects equal schemas, and `overlap` detects disjoint ones.
//! * `value` and `pattern`: JSON values and regular expressions.
//!
//! The verdict matches Confluent's. A change that Confluent does not check, or accepts although it can break readers,
//! is reported as [`Risky`](crate::compatibility::Effect::Risky). If there is no risky or breaking difference, the
//! reader's schema accepts every instance that the writer's accepts. The exception is `$dynamicRef`, which is treated
//! as a `$ref`.

mod rule;
mod model;
mod finding;
mod message;
mod comparison;
mod diff;
mod identity;
mod overlap;
mod value;
mod pattern;
#[cfg(test)]
mod tests;

use super::Document;
use crate::compatibility::{Difference, Direction, Policy};

use comparison::Comparison;
use finding::Wanted;
pub use rule::RULES;
#[cfg(test)]
pub(crate) use tests::{rows::ROWS, table::BOUNDS};

/// Every difference between the reader's and the writer's schema.
pub(crate) fn compare(reader: &Document, writer: &Document, policy: Policy, direction: Direction) -> Vec<Difference> {
    differences([reader, writer], Comparison::new(policy, Wanted::All), direction)
}

/// Like [`compare`], but omits safe differences. This is much faster for schemas that differ only in annotations.
pub(crate) fn hazards(reader: &Document, writer: &Document, policy: Policy, direction: Direction) -> Vec<Difference> {
    differences([reader, writer], Comparison::new(policy, Wanted::Hazards), direction)
}

/// Implements [`Difference::changes_unit`].
pub(crate) fn changes_unit(difference: &Difference) -> bool {
    difference.rule.format == crate::Format::Json && difference.rule.name == rule::extra::LOGICAL_TYPE_CHANGED.name
}

fn differences<'a>(
    [reader, writer]: [&'a Document; 2],
    comparison: Comparison<'a>,
    direction: Direction,
) -> Vec<Difference> {
    if identity::is_same_text(writer, reader) {
        return Vec::new();
    }
    let found = comparison.run(writer.root(), reader.root());
    found.into_iter().map(|found| found.into_difference(direction)).collect()
}
