//! Validates the log filter in `TOPOLOGY_LOG`.
//!
//! `EnvFilter` treats any word that is not a level as a crate name. A misspelt level would then disable all logging,
//! including errors, so bare words are checked first.

use tracing_subscriber::EnvFilter;

use super::suggest;

const LEVELS: [&str; 6] = ["off", "error", "warn", "info", "debug", "trace"];
const EXPECTED: &str = "expected off, error, warn, info, debug or trace, optionally with levels per target, as in \
                        `info,kafka=debug`";

/// The problem with the filter, if any.
pub(super) fn fault(text: &str) -> Option<String> {
    let is_lone = |word: &&str| !word.is_empty() && (!word.contains(['=', '[']) || word.ends_with('='));
    let words = || text.split(',').filter(is_lone);
    let has_level = words().any(is_level);
    // A bare crate name enables all of its logs. It is accepted only together with a default level.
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
    LEVELS.iter().any(|level| suggest::distance(&word, level) <= 2 || level.starts_with(&word) || word == "warning")
}
