//! Adds or removes the `was` key of a renamed declaration, in the style of its mapping.

use std::ops::Range;

use schema::Span;

use super::index::{Name, entry};
use crate::diagnostic::Fix;
use crate::source::Location;
use crate::syntax::Value;

/// Returns the edit to `was`, if any, and the value of `was` after the rename. Returns `None` if other declarations
/// share the mapping through an anchor or alias.
///
/// An existing `was` is kept, because it names the topic, group or state that exists in the cluster. It is removed only
/// if the rename restores that name.
pub(super) fn edit<'t>(
    text: &str,
    (key, mapping): (Location, Value<'t>),
    old: &'t str,
    new: &str,
) -> Option<(Option<Fix>, Option<&'t str>)> {
    let start = mapping.location().span.start as usize;
    let between = text.get(key.span.end as usize..start)?;
    let has_anchor = between.lines().any(|line| line.split('#').next().is_some_and(|code| code.contains('&')));
    let is_flow = text[start..].starts_with('{');
    let ((range, replacement), was) = match entry(mapping, "was") {
        Some((_, was)) if was.text() != new => return Some((None, Some(was.text()))),
        _ if has_anchor || mapping.alias().is_some() => return None,
        Some((_, was)) if was.alias().is_some() => return None,
        Some((name, was)) => ((removal(text, name.location().to(was.location()).span.range()), String::new()), None),
        None if is_flow && text[start + 1..].starts_with(char::is_whitespace) => {
            ((start + 1..start + 1, format!(" was: {old},")), Some(old))
        }
        None if is_flow => ((start + 1..start + 1, format!("was: {old}, ")), Some(old)),
        None => (new_line(text, key.span.end as usize, old)?, Some(old)),
    };
    Some((Some(Fix { location: Location { file: key.file, span: Span::from(range) }, replacement }), was))
}

/// The message for a declaration for which [`edit`] returns `None`.
pub(super) fn shared(name: Name<'_>) -> String {
    let (noun, name) = (name.symbol.noun(), name.text);
    format!("{noun} `{name}` is declared with an anchor or an alias, so `was` would be shared; rename it by hand")
}

/// Inserts `was` as the first line of the block mapping whose key ends at `key_end`.
fn new_line(text: &str, key_end: usize, old: &str) -> Option<(Range<usize>, String)> {
    let at = key_end + text[key_end..].find('\n')? + 1;
    let newline = if text[..at].ends_with("\r\n") { "\r\n" } else { "\n" };
    let first = text[at..].lines().find(|line| !line.trim().is_empty() && !line.trim().starts_with('#'))?;
    let indentation = &first[..first.len() - first.trim_start().len()];
    Some((at..at, format!("{indentation}was: {old}{newline}")))
}

/// The byte range that removes an entry, including its comma, and its whole line if the entry is alone on it.
fn removal(text: &str, Range { start, end }: Range<usize>) -> Range<usize> {
    let (before, after) = (text[..start].trim_end_matches(' '), text[end..].trim_start_matches(' '));
    let after = match (before.strip_suffix(','), after.strip_prefix(',')) {
        (_, Some(rest)) => rest.trim_start_matches(' '),
        (Some(rest), None) => return rest.len()..end,
        (None, None) => after,
    };
    match after.strip_prefix("\r\n").or_else(|| after.strip_prefix('\n')) {
        Some(rest) if before.ends_with('\n') => before.len()..text.len() - rest.len(),
        Some(_) => before.len()..text.len() - after.len(),
        None => start..text.len() - after.len(),
    }
}
