//! Writes a number with its noun in the singular or the plural.

use std::fmt::Display;

/// `1 record`, `2 records`. The noun's plural must end in a plain `s`.
pub(crate) fn counted(count: impl Display, noun: &str) -> String {
    let count = count.to_string();
    format!("{count} {noun}{}", if count == "1" { "" } else { "s" })
}
