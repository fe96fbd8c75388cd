//! Splits a text into records: one per line, JSON values over several lines, or the elements of a JSON array.

use std::borrow::Cow;

use records::validation::ValidationError;
use serde::de::IgnoredAny;
use serde_json::Deserializer;

use super::TopicProducer;

/// The content of each record in the input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InputKind {
    /// Only the value.
    Values,
    /// An object with its key, value, headers and timestamp.
    Records,
}

/// The text of one record.
#[derive(Debug)]
pub struct Input<'t> {
    /// The line on which the record or its array begins, starting at 1.
    pub line: usize,
    /// The position of the record in that array, starting at 1.
    pub element: Option<usize>,
    /// The text, with every number as it was written.
    pub text: Cow<'t, str>,
}

impl TopicProducer<'_> {
    /// Splits the content of a file into records.
    ///
    /// # Errors
    ///
    /// If a record is not valid JSON, returns its line and the reason.
    pub fn split<'t>(&self, text: &'t str, kind: InputKind) -> Result<Vec<Input<'t>>, (usize, ValidationError)> {
        if kind == InputKind::Values && self.values.is_verbatim() {
            return Ok(plain_texts(text));
        }
        let mut inputs = Vec::new();
        for (line, value) in json_values(text)? {
            inputs.extend(self.split_array(value, kind).into_iter().map(|input| Input { line, ..input }));
        }
        Ok(inputs)
    }

    /// Splits a JSON array into its elements. Other text, or an array that is itself a valid value, stays one record.
    pub fn split_array<'t>(&self, text: &'t str, kind: InputKind) -> Vec<Input<'t>> {
        let is_value = || self.values.parse(text).and_then(|value| self.values.write(&value)).is_ok();
        let is_one = || kind == InputKind::Values && (self.values.is_verbatim() || is_value());
        match elements(text).filter(|_| !is_one()) {
            Some(elements) => numbered(elements.into_iter().map(Cow::from)),
            None => vec![Input { line: 1, element: None, text: text.into() }],
        }
    }
}

/// Splits input for a topic without a schema into lines. Only a JSON array on several lines is split into elements.
fn plain_texts(text: &str) -> Vec<Input<'_>> {
    if let Some(elements) = elements(text).filter(|_| text.trim().contains('\n')) {
        let unquoted = |element| serde_json::from_str::<String>(element).map_or(Cow::from(element), Cow::from);
        return numbered(elements.into_iter().map(unquoted));
    }
    let lines = (1..).zip(text.lines()).filter(|(_, text)| !text.trim().is_empty());
    lines.map(|(line, text)| Input { line, element: None, text: text.into() }).collect()
}

fn numbered<'t>(texts: impl Iterator<Item = Cow<'t, str>>) -> Vec<Input<'t>> {
    (1..).zip(texts).map(|(element, text)| Input { line: 1, element: Some(element), text }).collect()
}

/// The JSON values of a text, each with its first line number. Nothing may follow a value on its last line, so that
/// `1 000` is not two records.
fn json_values(text: &str) -> Result<Vec<(usize, &str)>, (usize, ValidationError)> {
    let mut stream = Deserializer::from_str(text).into_iter::<IgnoredAny>();
    let (mut values, mut line, mut counted) = (Vec::new(), 1, 0);
    loop {
        let start = text.len() - text[stream.byte_offset()..].trim_start_matches([' ', '\t', '\r', '\n']).len();
        line += text[counted..start].matches('\n').count();
        counted = start;
        let not_json = |why: &dyn std::fmt::Display| (line, ValidationError::new(format!("not valid JSON: {why}")));
        let Some(parsed) = stream.next() else { return Ok(values) };
        parsed.map_err(|error| not_json(&error))?;
        let (value, rest) = text[start..].split_at(stream.byte_offset() - start);
        if rest.lines().next().is_some_and(|rest| !rest.trim().is_empty()) {
            return Err(not_json(&"there is more after the value; write one value per line, or an array"));
        }
        values.push((line, value));
    }
}

/// The texts of the elements, if the text is a JSON array.
fn elements(text: &str) -> Option<Vec<&str>> {
    let mut rest = text.trim().strip_prefix('[')?.trim_start();
    serde_json::from_str::<IgnoredAny>(text).ok()?;
    let mut elements = Vec::new();
    while rest != "]" {
        let mut stream = Deserializer::from_str(rest).into_iter::<IgnoredAny>();
        stream.next()?.ok()?;
        let (element, after) = rest.split_at(stream.byte_offset());
        elements.push(element);
        rest = after.trim_start().trim_start_matches(',').trim_start();
    }
    Some(elements)
}
