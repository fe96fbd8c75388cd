//! Two versions of a subject side by side, with the effect of each change on compatibility.

use maud::{Html as Markup, html};
use monitoring::SchemaFields;
use serde_json::Value;

use super::field_changes::field_changes;
use super::subject::{MAX_LINES, truncated};
use crate::pages::drift::with_code;
use crate::ui::{self, Tile, Tone, View, units};
use monitoring::Versions;

/// A line of a schema, with its number.
type Line<'a> = (usize, &'a str);

#[derive(Debug, PartialEq, Eq)]
enum Row<'a> {
    /// A number of unchanged lines that are not shown.
    Skipped(usize),
    Same(Line<'a>, Line<'a>),
    Changed(Option<Line<'a>>, Option<Line<'a>>),
}

/// `fields` are those of the old and of the new version.
pub(crate) fn diff(view: &View, versions: &Versions, fields: &Result<[SchemaFields; 2], String>) -> Markup {
    let Versions { old, new, differences, lines, problem, .. } = versions;
    let Some(old) = old else {
        return ui::empty(
            &format!("Version {} is the first version.", new.version),
            "There is no earlier one to compare it with.",
        );
    };
    let rows = rows(lines.as_deref().unwrap_or_default(), old.text.lines().count());
    let body = html! {
        @if rows.len() > MAX_LINES { (truncated(rows.len())) }
        @if lines.as_deref().is_none_or(str::is_empty) {
            (ui::empty("The two texts are identical.", "Versions can still differ in their references, metadata or rules."))
        } @else {
            div .scroll tabindex="0" role="region" aria-label="Both versions" {
                table .schema-diff {
                    colgroup { col .line-number; col; col .line-number; col; }
                    thead { tr { @for side in [old, new] { th scope="col" colspan="2" { "Version " (side.version) " · schema ID " (side.id) } } } }
                    tbody { @for row in rows.iter().take(MAX_LINES) { tr { (cells(row)) } } }
                }
            }
        }
    };
    html! {
        @if let Some(why) = problem { (ui::unavailable("Compatibility", why)) }
        @if let Some(differences) = differences { (levels(&differences["levels"])) }
        (ui::card("Changes", html! {
            @match fields {
                Ok([old, new]) => (field_changes(view, old, new)),
                Err(why) => (ui::unavailable("Fields", why)),
            }
            @if let Some(differences) = differences { h3 { "Effect on compatibility" } (effects(&differences["differences"])) }
        }))
        (ui::card("Side by side", body))
    }
}

fn levels(levels: &Value) -> Markup {
    let levels = [
        ("Backward", "BACKWARD", "New consumers read old records"),
        ("Forward", "FORWARD", "Old consumers read new records"),
        ("Full", "FULL", "Both directions"),
    ]
    .map(|(label, level, meaning)| (label, levels[level] == true, meaning));
    ui::tiles(levels.map(|(label, holds, meaning)| {
        let (value, tone) = if holds { ("Compatible", Tone::Good) } else { ("Incompatible", Tone::Bad) };
        Tile::new(format!("{label}: {}", meaning.to_lowercase()), value).tone(tone)
    }))
}

fn effects(differences: &Value) -> Markup {
    let differences = differences.as_array().map_or(&[][..], Vec::as_slice);
    let effect = |effect: &Value| match effect.as_str() {
        Some("breaks") => ui::badge(Tone::Bad, "Breaks"),
        Some("risky") => ui::badge(Tone::Warning, "Risky"),
        Some(_) => ui::badge(Tone::Good, "Safe"),
        None => ui::badge(Tone::Neutral, "No effect"),
    };
    html! {
        @if differences.is_empty() { p .muted { "No change affects compatibility." } } @else {
            div .scroll .schema-changes tabindex="0" role="region" aria-label="Effect on compatibility" {
                table {
                    thead { tr { @for title in ["Change", "Backward", "Forward", "Rule"] { th scope="col" { (title) } } } }
                    tbody {
                        @for difference in differences {
                            @let text = |member: &str| difference[member].as_str().unwrap_or_default();
                            tr {
                                td { (with_code(text("what"))) div .mono .muted { (text("path")) } }
                                td { (effect(&difference["backward"])) }
                                td { (effect(&difference["forward"])) }
                                td { code { (text("rule")) } }
                            }
                        }
                    }
                }
            }
            p .muted { code { "topology schema explain RULE" } " explains a rule and how to satisfy it." }
        }
    }
}

/// Pairs the removed and the added lines of a unified diff. The old text has `old_lines` lines.
fn rows(unified: &str, old_lines: usize) -> Vec<Row<'_>> {
    let mut rows = Vec::new();
    let (mut old, mut new) = (1, 1);
    // The index of the first row in the current change that has no added line yet.
    let mut unpaired = 0;
    for line in unified.lines() {
        match line.split_at_checked(1) {
            Some(("@", header)) => {
                let start = header.split(['-', ',', ' ']).find_map(|number| number.parse::<usize>().ok());
                let skipped = start.unwrap_or(old).saturating_sub(old);
                rows.extend((skipped > 0).then_some(Row::Skipped(skipped)));
                (old, new, unpaired) = (old + skipped, new + skipped, rows.len());
            }
            Some((" ", text)) => {
                rows.push(Row::Same((old, text), (new, text)));
                (old, new, unpaired) = (old + 1, new + 1, rows.len());
            }
            Some(("-", text)) => {
                rows.push(Row::Changed(Some((old, text)), None));
                old += 1;
            }
            Some(("+", text)) => {
                match rows.get_mut(unpaired) {
                    Some(Row::Changed(_, added)) => *added = Some((new, text)),
                    _ => rows.push(Row::Changed(None, Some((new, text)))),
                }
                (new, unpaired) = (new + 1, unpaired + 1);
            }
            _ => {}
        }
    }
    rows.extend((old <= old_lines).then(|| Row::Skipped(old_lines + 1 - old)));
    rows
}

fn cells(row: &Row<'_>) -> Markup {
    html! {
        @match row {
            Row::Skipped(count) => { td .skipped colspan="4" { (units::plural(*count, "unchanged line")) } },
            Row::Same(old, new) => { @for (number, text) in [old, new] { td .line-number { (number) } td { (text) } } },
            Row::Changed(old, new) => {
                @for (class, line, other) in [("removed", old, new), ("added", new, old)] {
                    @if let Some((number, text)) = line {
                        @let [before, changed, after] = split(text, other.map_or(text, |(_, other)| other));
                        td class={ "line-number " (class) } { (number) }
                        td class=(class) {
                            span .visually-hidden { (class) ": " }
                            (before) @if !changed.is_empty() { mark { (changed) } } (after)
                        }
                    } @else {
                        td .absent colspan="2" {}
                    }
                }
            },
        }
    }
}

/// Splits a line into the prefix that it shares with `other`, the changed words, and the shared suffix.
fn split<'a>(line: &'a str, other: &str) -> [&'a str; 3] {
    let is_boundary = |character: char| !character.is_alphanumeric();
    let shared = |(one, other): (&str, &str)| (one == other).then_some(one.len());
    let start = line.split_inclusive(is_boundary).zip(other.split_inclusive(is_boundary)).map_while(shared).sum();
    let (before, rest) = line.split_at(start);
    let words = rest.split_inclusive(is_boundary).rev().zip(other[start..].split_inclusive(is_boundary).rev());
    let (changed, after) = rest.split_at(rest.len() - words.map_while(shared).sum::<usize>());
    [before, changed, after]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removed_and_added_lines_are_paired_and_numbered() {
        let expected = [
            Row::Skipped(4),
            Row::Changed(Some((5, "a")), Some((5, "b"))),
            Row::Changed(None, Some((6, "c"))),
            Row::Same((6, "d"), (7, "d")),
            Row::Skipped(3),
            Row::Changed(Some((10, "e")), None),
            Row::Skipped(2),
        ];
        assert_eq!(rows("@@ -5,2 +5,3 @@\n-a\n+b\n+c\n d\n@@ -10 +10,0 @@\n-e\n", 12), expected);
        assert_eq!(split("é: int, x", "é: long, x"), ["é: ", "int,", " x"]);
    }
}
