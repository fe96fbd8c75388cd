//! The names that 0.1 used for manifest keys, an expression variable and lint codes.
//!
//! An old name is accepted wherever the current name is, without a warning. Messages, suggestions and lists show only
//! the current name. `docs/reference/aliases.md` lists the same names for users.

/// Renamed manifest keys: the kind of mapping that has the key, the old name and the current name.
const KEYS: [(&str, &str, &str); 2] = [("stage", "keeps", "state"), ("processor", "state", "store")];

/// The old name of the variable `state` in a `process` expression.
pub(crate) const STATE_VARIABLE: &str = "kept";

/// Lint codes: the old code and the current code.
pub const CODES: [(&str, &str); 5] = [
    ("aggregate::no-rules", "aggregate::no-decider"),
    ("flow::function-of-rows", "flow::not-retractable"),
    ("flow::late-without-letters", "flow::late-without-dlq"),
    ("flow::nothing-to-copy", "flow::standby-without-state"),
    ("flow::partitions-differ", "flow::not-co-partitioned"),
];

/// The current name of a key. `noun` is the kind of mapping that has the key, such as `stage`.
pub(crate) fn current_key<'k>(noun: &str, key: &'k str) -> &'k str {
    KEYS.iter().find(|(of, old, _)| (*of, *old) == (noun, key)).map_or(key, |(.., current)| current)
}

/// Whether `old` is an old name of `key` in any mapping.
pub(crate) fn is_old_key(old: &str, key: &str) -> bool {
    KEYS.iter().any(|(_, known, current)| (*known, *current) == (old, key))
}

/// The old key names of one kind of mapping, such as `stage`.
pub(crate) fn old_keys(noun: &str) -> impl Iterator<Item = &'static str> {
    KEYS.iter().filter(move |(of, ..)| *of == noun).map(|(_, old, _)| *old)
}

/// The current name of a lint code.
pub fn current_code(code: &str) -> &str {
    CODES.iter().find(|(old, _)| *old == code).map_or(code, |(_, current)| current)
}

/// The name under which a lint code was first released.
///
/// JSON and SARIF output identify a rule by this name, so that scripts and code-scanning alerts survive a rename.
pub fn stable_code(code: &str) -> &str {
    CODES.iter().find(|(_, current)| *current == code).map_or(code, |(old, _)| old)
}

#[cfg(test)]
mod tests;
