//! Checks whether a reader's Protobuf file can read data written with a writer's file.
//!
//! * `rules`: the rules, each with its explanation and fix.
//! * `comparison`: the state of a comparison.
//! * `messages`, `fields`, `oneofs` and `enums`: Confluent's rules, and additional hazards.
//! * `numbers`: names that have another number.
//! * `history`: hazards for later versions, such as numbers and names that can be reused.
//! * `services`: hazards for RPC clients.

mod rules;
mod comparison;
mod messages;
mod fields;
mod oneofs;
mod enums;
mod numbers;
mod history;
mod services;

pub use rules::RULES;
pub(crate) use rules::is_history;

use super::Document;
use crate::compatibility::{Difference, Direction};

/// Every difference between the reader's and the writer's schema, including the hazards for later versions.
pub(crate) fn compare(reader: &Document, writer: &Document, direction: Direction) -> Vec<Difference> {
    comparison::Comparison::new(reader, writer, direction).run()
}

#[cfg(test)]
mod tests;
