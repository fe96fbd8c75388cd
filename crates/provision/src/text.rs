//! Formats lines, lists and sizes for a terminal, with optional ANSI colours.
//!
//! `+` marks an addition, `~` a change and `-` a deletion. The output is readable without colour, and its only
//! structure is indentation.

use std::fmt::{Display, Write as _};

/// The number of names that a list shows. The rest is only counted.
pub(crate) const NAMES_SHOWN: usize = 10;

/// Adds ANSI colours to text, if colours are enabled.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Paint {
    color: bool,
}

impl Paint {
    pub(crate) fn new(color: bool) -> Self {
        Self { color }
    }

    /// Green.
    pub(crate) fn add(self, text: impl Display) -> String {
        self.with("32", text)
    }

    /// Yellow.
    pub(crate) fn change(self, text: impl Display) -> String {
        self.with("33", text)
    }

    /// Red.
    pub(crate) fn remove(self, text: impl Display) -> String {
        self.with("31", text)
    }

    fn with(self, code: &str, text: impl Display) -> String {
        if self.color { format!("\u{1b}[{code}m{text}\u{1b}[0m") } else { text.to_string() }
    }
}

pub(crate) fn sign(adds: bool, destroys: bool, paint: Paint) -> String {
    match (adds, destroys) {
        (true, _) => paint.add("+"),
        (_, true) => paint.remove("-"),
        _ => paint.change("~"),
    }
}

pub(crate) fn line(text: &mut String, indent: usize, content: impl Display) {
    writeln!(text, "{:indent$}{content}", "").expect("writing to a string does not fail");
}

/// Writes names and values in two aligned columns.
pub(crate) fn attributes<'a>(text: &mut String, entries: impl IntoIterator<Item = (&'a str, String)>) {
    let entries: Vec<(&str, String)> = entries.into_iter().collect();
    let width = entries.iter().map(|(name, _)| name.len()).max().unwrap_or_default();
    for (name, value) in entries {
        line(text, 4, format!("{name:width$}  {value}"));
    }
}

pub(crate) fn arrow(before: &impl Display, after: &impl Display) -> String {
    format!("{before} -> {after}")
}

/// Joins the first names with commas, and counts the rest.
pub(crate) fn in_line(names: &[String]) -> String {
    first(names, ", ", " ")
}

/// Like [`in_line`], with one name per line.
pub(crate) fn listed(names: &[String]) -> String {
    first(names, "\n    ", "\n    ")
}

fn first(names: &[String], between: &str, before_count: &str) -> String {
    let shown = names[..names.len().min(NAMES_SHOWN)].join(between);
    match names.len().saturating_sub(NAMES_SHOWN) {
        0 => shown,
        more => format!("{shown}{before_count}and {more} more"),
    }
}

/// Formats broker ids, such as `1, 2`.
pub fn ids(brokers: &[i32]) -> String {
    brokers.iter().map(i32::to_string).collect::<Vec<_>>().join(", ")
}

/// Formats a size in bytes, such as `1.2 GB`.
pub fn size(bytes: u64) -> String {
    let units = [(1_000_000_000_000, "TB"), (1_000_000_000, "GB"), (1_000_000, "MB"), (1_000, "kB")];
    match units.into_iter().find(|(unit, _)| bytes >= *unit) {
        Some((unit, name)) => format!("{}.{} {name}", bytes / unit, bytes % unit * 10 / unit),
        None => format!("{bytes} B"),
    }
}
