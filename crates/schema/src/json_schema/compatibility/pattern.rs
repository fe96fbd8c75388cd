//! Matches property names against the regular expressions of `patternProperties`.

use std::collections::BTreeMap;

use serde_json::json;

use super::comparison::Comparison;
use super::finding::Places;

/// The maximum number of regular expressions to compile in one comparison.
const MAX_COMPILED: usize = 1_000;

/// The maximum number of match attempts in one comparison.
const MAX_MATCHES: usize = 1_000_000;

/// The size limit, in bytes, of a compiled expression and of its DFA cache.
const MAX_SIZE: usize = 1 << 17;

/// A cache of compiled regular expressions.
#[derive(Debug, Default)]
pub(super) struct Patterns {
    compiled: BTreeMap<String, Option<jsonschema::Validator>>,
    matches: usize,
}

impl Comparison<'_> {
    /// Whether the pattern matches anywhere in the name. `None` if it does not compile, or a limit is exceeded.
    pub(super) fn matches(&mut self, pattern: &str, name: &str) -> Option<bool> {
        if self.is_exceeded() {
            return None;
        }
        self.patterns.matches += 1;
        if self.patterns.matches > MAX_MATCHES {
            self.exceed(Places::default(), || {
                format!("more than {MAX_MATCHES} names would be matched against regular expressions")
            });
            return None;
        }
        if self.patterns.compiled.len() == MAX_COMPILED && !self.patterns.compiled.contains_key(pattern) {
            self.exceed(Places::default(), || {
                format!("more than {MAX_COMPILED} regular expressions would be compiled")
            });
            return None;
        }
        self.patterns.matches(pattern, name)
    }
}

impl Patterns {
    /// Matches through the validator library, which translates the ECMA-262 dialect and bounds the matching time.
    fn matches(&mut self, pattern: &str, name: &str) -> Option<bool> {
        if !self.compiled.contains_key(pattern) {
            let schema = json!({ "type": "string", "pattern": pattern });
            let size = jsonschema::PatternOptions::fancy_regex().size_limit(MAX_SIZE).dfa_size_limit(MAX_SIZE);
            let options = jsonschema::options().with_draft(jsonschema::Draft::Draft7).with_pattern_options(size);
            self.compiled.insert(pattern.to_owned(), options.build(&schema).ok());
        }
        let validator = self.compiled.get(pattern)?.as_ref();
        validator.map(|validator| validator.is_valid(&json!(name)))
    }
}
