//! Whether a text says which log lines are wanted.
//!
//! The library behind it takes any word that is not a level for the name of a crate. A misspelt level then turns every
//! line off, errors too, so words are looked at here before.

use tracing_subscriber::EnvFilter;

use super::near;

const LEVELS: [&str; 6] = ["off", "error", "warn", "info", "debug", "trace"];
const EXPECTED: &str = "expected off, error, warn, info, debug or trace, or such a level for single parts, as in \
                        `info,kafka=debug`";

/// What is wrong with the text, if anything is.
pub(super) fn fault(text: &str) -> Option<String> {
    let is_lone = |word: &&str| !word.is_empty() && (!word.contains(['=', '[']) || word.ends_with('='));
    let words = || text.split(',').filter(is_lone);
    let has_level = words().any(is_level);
    // A crate alone means all of its lines, which is worth something only beside a level for the rest.
    let is_understood = |word: &str| is_level(word) || (has_level && is_crate(word) && !is_nearly_a_level(word));
    if let Some(word) = words().find(|word| !is_understood(word)) {
        return Some(format!("{EXPECTED}; found `{word}`"));
    }
    EnvFilter::try_new(text).err().map(|error| format!("{EXPECTED}: {error}"))
}

fn is_level(word: &str) -> bool {
    LEVELS.iter().any(|level| level.eq_ignore_ascii_case(word)) || matches!(word, "0" | "1" | "2" | "3" | "4" | "5")
}

fn is_crate(word: &str) -> bool {
    let is_letter = |character: char| character.is_alphanumeric() || character == '_';
    word.split("::").all(|part| !part.is_empty() && part.chars().all(is_letter))
}

fn is_nearly_a_level(word: &str) -> bool {
    let word = word.to_ascii_lowercase();
    LEVELS.iter().any(|level| near::distance(&word, level) <= 2 || level.starts_with(&word) || word == "warning")
}
