//! Help texts for compiler errors.
//!
//! rustc sees only generated code, so some of its suggestions concern code that the user did not write, and it cannot
//! suggest fields that the expression does not use.

use std::ops::Range;

use super::Function;
use super::rustc::{Message, RustcSpan};
use crate::internal::crates::{events_package, rust_name};
use crate::internal::services::names::Names;

/// The maximum length of an expression that a help text quotes.
const MAX_QUOTED_LENGTH: usize = 100;

/// Strips the paths of generated crates from compiler messages.
pub(super) struct PathStripper {
    events: String,
}

impl PathStripper {
    pub(super) fn new(names: &Names<'_>) -> Self {
        Self { events: format!("{}::", rust_name(&events_package(names.topology))) }
    }

    /// Removes the path of the events crate. Also shortens `std::string::String`, which rustc prints in full if any
    /// dependency has another item of that name.
    pub(super) fn strip(&self, text: &str) -> String {
        text.replace(&self.events, "").replace("std::string::String", "String")
    }

    /// Strips the paths, capitalizes the text, and ends it with a period.
    pub(super) fn sentence(&self, text: &str) -> String {
        let text = self.strip(text);
        let mut letters = text.chars();
        let first = letters.next().map_or_default(|first| first.to_uppercase().to_string());
        let stop = if text.ends_with(['.', '?', '!']) { "" } else { "." };
        format!("{first}{}{stop}", letters.as_str())
    }
}

/// The help for a message: our own for the errors that we can explain better, and otherwise rustc's.
pub(super) fn help(
    names: &Names<'_>,
    function: &Function<'_>,
    primary: &RustcSpan,
    message: &Message,
) -> Option<String> {
    let code = message.code.as_ref().map_or("", |code| code.code.as_str());
    let own = match code {
        "E0425" => unknown_name(names, function, primary),
        "E0432" | "E0433" if message.text.contains("unlinked crate") => {
            Some("to use a crate, declare it under `dependencies` of the processor".to_owned())
        }
        "E0308" if primary_label(message).contains("expected `Decimal<") => Some(
            "to combine a decimal with another type, convert the left operand with `AnyDecimal::from(...)`".to_owned(),
        ),
        "E0599" => unknown_symbol(names, function, primary, message),
        "E0277" => not_a_string(function, &PathStripper::new(names).strip(&message.text)),
        _ => None,
    };
    own.or_else(|| {
        let stripper = PathStripper::new(names);
        let helps = message.children.iter().filter(|child| child.level == "help");
        let helps: Vec<String> = helps.filter_map(|help| rustc_help(&stripper, function, help)).collect();
        (!helps.is_empty()).then(|| helps.join("\n"))
    })
}

fn primary_label(message: &Message) -> &str {
    message.spans.iter().find(|span| span.is_primary).and_then(|span| span.label.as_deref()).unwrap_or_default()
}

/// Suggestions for an unknown name. rustc does not know the fields that the expression does not use.
fn unknown_name(names: &Names<'_>, function: &Function<'_>, primary: &RustcSpan) -> Option<String> {
    let fields = function.site.in_scope(names);
    let fields: Vec<&str> = fields.iter().map(|field| field.ident.as_str()).collect();
    let unknown = function.text.get(primary.range())?;
    did_you_mean(unknown, &fields).or_else(|| {
        let known = (!fields.is_empty()).then(|| format!("the event has the fields `{}`", fields.join("`, `")));
        Some(known.unwrap_or_else(|| "the variables `event` and `key` are in scope".to_owned()))
    })
}

fn unknown_symbol(
    names: &Names<'_>,
    function: &Function<'_>,
    primary: &RustcSpan,
    message: &Message,
) -> Option<String> {
    let owner = message.text.strip_prefix("no variant")?.split("for enum `").nth(1)?.split('`').next()?;
    let owner = owner.rsplit("::").next()?;
    let (id, _) = names.topology.avro.iter().find(|(id, _)| names.types.path(*id).ident == owner)?;
    let symbols: Vec<&str> = names.types.symbols(id).iter().map(String::as_str).collect();
    let unknown = function.text.get(primary.range())?;
    did_you_mean(unknown, &symbols)
        .or_else(|| (!symbols.is_empty()).then(|| format!("`{owner}` has the symbols `{}`", symbols.join("`, `"))))
}

/// A `String` field accepts any `Into<String>`, which rustc explains with a list of types.
fn not_a_string(function: &Function<'_>, message: &str) -> Option<String> {
    let is_string = function.site.field()?.is_text() && message.starts_with("the trait bound `String: From<");
    is_string
        .then(|| "convert the value to a `String` or `&str`, for example with `.to_string()` or `format!`".to_owned())
}

fn did_you_mean(unknown: &str, known: &[&str]) -> Option<String> {
    schema::suggest::nearest(unknown, known).map(|near| format!("did you mean `{near}`?"))
}

/// One help of rustc, with its suggestion applied to the expression.
fn rustc_help(stripper: &PathStripper, function: &Function<'_>, help: &Message) -> Option<String> {
    // These list types that are unrelated to the expression, or name the traits of generated code.
    let is_internal = ["IntoField", "Exit<", "`Attempt`"].iter().any(|name| help.text.contains(name));
    // With this advice, a comparison would order nulls.
    let admits_nulls = help.text.starts_with("try wrapping the expression in `Some`")
        && ["<", ">"].iter().any(|sign| function.site.expression.text.contains(sign));
    if admits_nulls {
        return Some("say what a null means, as in `age.is_some_and(|age| age < 18)`".to_owned());
    }
    let lists_implementations =
        help.text.starts_with("the following other types implement") || help.text.contains("` implements trait `");
    if is_internal || lists_implementations {
        return None;
    }
    let replacements = help.replacements();
    if replacements.is_empty() {
        return Some(stripper.strip(&help.text));
    }
    let suggested = apply(function, &replacements)?;
    Some(format!("{}: `{suggested}`", stripper.strip(&help.text)))
}

/// Applies rustc's replacements to the expression; `None` if one lies outside it, or if the result is too long.
fn apply(function: &Function<'_>, replacements: &[(Range<usize>, &str)]) -> Option<String> {
    let mut suggested = function.text.get(function.body.clone())?.to_owned();
    let mut replacements = replacements.to_vec();
    replacements.sort_by_key(|(range, _)| std::cmp::Reverse(range.start));
    for (range, text) in replacements {
        let start = range.start.checked_sub(function.body.start)?;
        let end = range.end.checked_sub(function.body.start)?;
        suggested.get(start..end)?;
        suggested.replace_range(start..end, text);
    }
    let line = suggested.split_whitespace().collect::<Vec<_>>().join(" ");
    (line.chars().count() <= MAX_QUOTED_LENGTH).then_some(line)
}
