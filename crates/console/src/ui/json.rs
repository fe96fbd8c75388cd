//! A JSON value as a highlighted tree whose objects and arrays fold. The size of the output is bounded.

use maud::{Markup, html};
use serde_json::Value;

use super::units;

/// The maximum number of characters shown of a string.
const MAX_CHARACTERS: usize = 4_000;

/// The approximate number of bytes of markup after which further members are omitted.
const BUDGET: usize = 40_000;

/// The estimated size of the markup around one member, in bytes.
const MEMBER_COST: usize = 80;

/// The number of levels that are initially expanded.
const OPEN_LEVELS: usize = 3;

pub(crate) fn tree(value: &Value) -> Markup {
    let mut budget = BUDGET;
    html! { div .json { (node(None, value, 0, &mut budget)) } }
}

/// A string as it is, and anything else as compact JSON.
pub(crate) fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// The start of a long string, followed by how much is omitted.
pub(crate) fn clipped(text: &str) -> String {
    match text.char_indices().nth(MAX_CHARACTERS) {
        None => text.to_owned(),
        Some((end, _)) => format!("{} … and {} more bytes", &text[..end], text.len() - end),
    }
}

fn node(key: Option<&str>, value: &Value, level: usize, budget: &mut usize) -> Markup {
    let label = html! { @if let Some(key) = key { span .key { (clipped(key)) } ": " } };
    *budget = budget.saturating_sub(MEMBER_COST + label.0.len());
    let (brackets, length, members): (&str, usize, Box<dyn Iterator<Item = (String, &Value)>>) = match value {
        Value::Object(object) if !object.is_empty() => {
            ("{…}", object.len(), Box::new(object.iter().map(|(key, member)| (key.clone(), member))))
        }
        Value::Array(array) if !array.is_empty() => {
            ("[…]", array.len(), Box::new(array.iter().enumerate().map(|(index, item)| (index.to_string(), item))))
        }
        _ => {
            let scalar = scalar(value);
            *budget = budget.saturating_sub(scalar.0.len());
            return html! { div { (label) (scalar) } };
        }
    };
    let shown: Vec<Markup> =
        members.map_while(|(key, member)| (*budget > 0).then(|| node(Some(&key), member, level + 1, budget))).collect();
    let body = html! {
        @for member in &shown { (member) }
        @if shown.len() < length { div .muted { "… and " (units::count(length - shown.len())) " more" } }
    };
    if level == 0 {
        return body;
    }
    html! {
        details open[level < OPEN_LEVELS] {
            summary { (label) span .muted { (brackets) " " (length) } }
            div .members { (body) }
        }
    }
}

fn scalar(value: &Value) -> Markup {
    match value {
        Value::String(text) => html! { span .string { "\"" (clipped(text)) "\"" } },
        Value::Number(number) => html! { span .numeric { (number) } },
        other => html! { span .literal { (other) } },
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_large_value_gives_a_small_tree_that_says_what_is_omitted() {
        let markup = tree(&json!({ "<b>": vec!["<i>"; 100_000] })).into_string();
        assert!(markup.len() < 2 * BUDGET && markup.contains(" more</div>"), "{}", markup.len());
        assert!(!markup.contains("<b>") && !markup.contains("<i>"));
    }
}
