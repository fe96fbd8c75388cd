//! Finds the `string` fields of a source that no stage uses, so that they are only validated, and not copied.
//!
//! A value that is stored or forwarded keeps all its fields. Otherwise a field counts as used if its name is a word in
//! any expression that sees the value, and all fields do if such an expression uses `event` as a whole.

use proc_macro2::{Literal, TokenStream};
use quote::quote;
use topology::internal::ir::{Gives, Operation, Payload, SchemaKind, TopicId};

use super::Flow;
use crate::internal::services::fields::{self, Field};

/// The runtime has a bit for each of this many leading fields.
const MAX_FIELDS: usize = 64;

/// What the stages do with the values of a source.
#[derive(Default)]
struct Uses<'a> {
    expressions: Vec<&'a str>,
    /// Whether a stage writes partial aggregates. It forwards the value if it cannot.
    may_forward: bool,
}

impl<'a> Flow<'a> {
    /// The calls that let the runtime skip the unused strings of a topic, if it has any.
    pub(super) fn without_unused_strings(&self, topic: TopicId) -> Option<TokenStream> {
        let (mut uses, mut value) = (Uses::default(), None);
        for (index, stage) in self.processor.flow.iter().enumerate() {
            match &stage.operation {
                Operation::Source { topic: read } if read.value == topic => {
                    self.collect_uses(index, &mut uses)?;
                    value = Some(stage.value);
                }
                Operation::Table { topic: Some(read), .. } | Operation::Global { topic: read }
                    if read.value == topic =>
                {
                    return None;
                }
                _ => {}
            }
        }
        let Payload::Schema(schema) = value? else { return None };
        matches!(self.names.topology[schema].kind, SchemaKind::Avro { .. }).then_some(())?;
        let fields = fields::all(self.names, schema);
        let is_unused =
            |field: &Field| field.is_text() && !uses.expressions.iter().any(|it| uses_field(it, field, &fields));
        let unused = fields.iter().enumerate().take(MAX_FIELDS).filter(|(_, field)| is_unused(field));
        let positions: Vec<Literal> = unused.map(|(position, _)| Literal::usize_unsuffixed(position)).collect();
        let original = uses.may_forward.then(|| quote!(.with_original_values()));
        (!positions.is_empty()).then(|| quote!(.without_strings(&[#(#positions),*]) #original))
    }

    /// Adds the uses by a stage that passes the value on, and by its readers. `None` if one needs the whole value.
    fn collect_uses(&self, index: usize, uses: &mut Uses<'a>) -> Option<()> {
        let expressions = |stage: usize| self.processor.flow[stage].expressions().into_iter().map(|(it, _)| &*it.text);
        let properties = &self.properties[index];
        let is_repartitioned = !properties.repartitioned.is_empty();
        if self.gives[index] != Gives::Records || (is_repartitioned && !self.writes_partial_aggregates(index)) {
            return None;
        }
        uses.may_forward |= is_repartitioned;
        uses.expressions.extend(expressions(index));
        let called = properties.readers.iter().chain(&properties.repartitioned).chain(&properties.side_outputs);
        for reader in called.map(|reader| reader.stage) {
            match &self.processor.flow[reader].operation {
                Operation::Filter { .. } | Operation::Else | Operation::Peek { .. } | Operation::KeyBy { .. } => {
                    self.collect_uses(reader, uses)?;
                }
                Operation::Aggregate(aggregate) if self.needs_late_records(reader, aggregate) => return None,
                Operation::Map { .. } | Operation::FlatMap { .. } | Operation::Aggregate(_) => {
                    uses.expressions.extend(expressions(reader));
                }
                _ => return None,
            }
        }
        Some(())
    }
}

/// Whether an expression may read a field. It searches the source code, so that it also finds the names in format strings.
fn uses_field(expression: &str, field: &Field, all: &[Field]) -> bool {
    let is_named = |field: &Field, word: &str| word == field.name || word == field.ident.trim_start_matches("r#");
    words(expression).any(|(word, rest)| {
        let is_path_to_field = || {
            let (name, rest) = words(rest.strip_prefix('.')?).next()?;
            (!rest.trim_start().starts_with(['(', ':'])).then(|| all.iter().any(|other| is_named(other, name)))
        };
        is_named(field, word) || (word == "event" && is_path_to_field() != Some(true))
    })
}

/// Each identifier in a string, with the rest of that string.
fn words(mut text: &str) -> impl Iterator<Item = (&str, &str)> {
    let is_in_word = |letter: char| letter.is_alphanumeric() || letter == '_';
    std::iter::from_fn(move || {
        let start = text.trim_start_matches(|letter| !is_in_word(letter));
        let word;
        (word, text) = start.split_at(start.find(|letter| !is_in_word(letter)).unwrap_or(start.len()));
        (!word.is_empty()).then_some((word, text))
    })
}
