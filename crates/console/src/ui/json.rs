//! JSON as a highlighted tree whose objects and arrays fold. The size and the depth of the output are bounded.
//!
//! The tree is rendered from text, so that it keeps repeated fields and the spelling of numbers.

use maud::{Html as Markup, html};
use monitoring::content::{quoted, spelled, visible};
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

/// The most bytes of omitted members that are read to count them, because a live page is rendered every second.
const MAX_COUNTED_BYTES: usize = 1_000_000;

/// The number of levels that are shown.
const MAX_LEVELS: usize = 32;

pub(crate) fn tree(value: &Value) -> Markup {
    tree_of_text(&value.to_string())
}

/// The tree of valid JSON text.
pub(crate) fn tree_of_text(text: &str) -> Markup {
    let mut renderer = Renderer { rest: text, budget: BUDGET, uncounted: 0 };
    let root = renderer.token().map(|token| renderer.node(&html! {}, token, 0));
    html! {
        div .json {
            @if let Some(root) = root { (root) }
            @if renderer.uncounted > 0 { div .muted { "… and " (renderer.uncounted) " more bytes" } }
        }
    }
}

/// A string in quotes, with its invisible characters escaped.
pub(crate) fn string(text: &str) -> Markup {
    let (start, omitted) = clip(text);
    html! { span .string { (quoted(start)) } @if let Some(omitted) = omitted { span .muted { (omitted) } } }
}

/// A string as it is, and anything else as compact JSON.
pub(crate) fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// The start of a long string, followed by how much is omitted.
pub(crate) fn clipped(text: &str) -> String {
    let (start, omitted) = clip(text);
    format!("{start}{}", omitted.unwrap_or_default())
}

fn clip(text: &str) -> (&str, Option<String>) {
    match text.char_indices().nth(MAX_CHARACTERS) {
        None => (text, None),
        Some((end, _)) => (&text[..end], Some(format!(" … and {} more bytes", text.len() - end))),
    }
}

struct Renderer<'a> {
    rest: &'a str,
    budget: usize,
    /// The number of bytes at the end that were neither shown nor counted.
    uncounted: usize,
}

impl<'a> Renderer<'a> {
    /// The next bracket, string, number or keyword.
    fn token(&mut self) -> Option<&'a str> {
        let rest = self.rest.trim_start_matches([' ', '\t', '\r', '\n', ',', ':']);
        let length = match rest.as_bytes().first()? {
            b'{' | b'}' | b'[' | b']' => 1,
            b'"' => {
                let is_escaped = |end: usize| (end - rest[..end].trim_end_matches('\\').len()) % 2 == 1;
                rest.match_indices('"').skip(1).find(|(end, _)| !is_escaped(*end))?.0 + 1
            }
            _ => rest.find([' ', '\t', '\r', '\n', ',', '}', ']']).unwrap_or(rest.len()),
        };
        let token;
        (token, self.rest) = rest.split_at(length);
        Some(token)
    }

    /// Renders the value that starts with `token`.
    fn node(&mut self, label: &Markup, token: &str, level: usize) -> Markup {
        self.budget = self.budget.saturating_sub(MEMBER_COST + label.clone().into_string().len());
        let (empty, brackets) = match token {
            "{" => ("{}", "{…}"),
            "[" => ("[]", "[…]"),
            _ => {
                let scalar = scalar(token);
                self.budget = self.budget.saturating_sub(scalar.clone().into_string().len());
                return html! { div { (label) (scalar) } };
            }
        };
        let limit = if level < MAX_LEVELS { usize::MAX } else { 0 };
        let mut shown = Vec::new();
        while self.budget > 0 && shown.len() < limit && !self.rest.trim_ascii_start().starts_with(['}', ']']) {
            let name = if token == "{" { self.token().map(field_name) } else { Some(shown.len().to_string()) };
            let Some((name, first)) = name.zip(self.token()) else { break };
            shown.push(self.node(&html! { span .key { (name) } ": " }, first, level + 1));
        }
        if self.budget == 0 && self.rest.len() > MAX_COUNTED_BYTES {
            self.uncounted = std::mem::take(&mut self.rest).len();
        }
        let omitted = self.skip_members() / if token == "{" { 2 } else { 1 };
        let body = html! {
            @for member in &shown { (member) }
            @if omitted > 0 { div .muted { "… and " (units::count(omitted)) " more" } }
        };
        match shown.len() + omitted {
            0 if self.uncounted == 0 => html! { div { (label) span .literal { (empty) } } },
            _ if level == 0 => body,
            length => html! {
                details open[level < OPEN_LEVELS] {
                    summary { (label) span .muted { (brackets) " " (length) @if self.uncounted > 0 { " or more" } } }
                    div .members { (body) }
                }
            },
        }
    }

    /// Skips to the end of the current object or array, and counts the names and values on its own level.
    fn skip_members(&mut self) -> usize {
        let (mut depth, mut count) = (0_usize, 0);
        while let Some(token) = self.token() {
            match token {
                "}" | "]" if depth == 0 => break,
                "}" | "]" => depth -= 1,
                _ => {
                    count += usize::from(depth == 0);
                    depth += usize::from(matches!(token, "{" | "["));
                }
            }
        }
        count
    }
}

fn field_name(token: &str) -> String {
    clipped(&serde_json::from_str::<String>(token).map_or_else(|_| visible(token), |name| spelled(&name)))
}

fn scalar(token: &str) -> Markup {
    match token.as_bytes().first() {
        // A string with a lone surrogate cannot be parsed.
        Some(b'"') => serde_json::from_str::<String>(token)
            .map_or_else(|_| html! { span .string { (visible(&clipped(token))) } }, |text| string(&text)),
        Some(b't' | b'f' | b'n') => html! { span .literal { (token) } },
        _ => html! { span .numeric { (clipped(token)) } },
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
        assert!(tree(&json!([vec![0; 600_000]])).into_string().ends_with(" more bytes</div></div>"));
    }
}
