//! Resolves and validates names and namespaces (Avro 1.12 specification, "Names").

use super::model::FullName;

/// The primitive type names. A named type cannot use one, because references would resolve to the primitive.
pub(super) const PRIMITIVES: [&str; 8] = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"];

impl FullName {
    /// Resolves a simple name in `namespace`; a dotted name is already full. An empty namespace is the null namespace.
    pub fn resolve(written: &str, namespace: Option<&str>) -> Self {
        let (namespace, name) = match written.rsplit_once('.') {
            Some((namespace, name)) => (Some(namespace), name),
            None => (namespace, written),
        };
        Self { namespace: namespace.filter(|namespace| !namespace.is_empty()).map(Into::into), name: name.into() }
    }
}

/// The bytes that a simple name may contain after its first byte.
const IS_NAME_BYTE: [bool; 256] = {
    let mut table = [false; 256];
    let mut byte = 0;
    while byte < table.len() {
        #[expect(clippy::cast_possible_truncation, reason = "the index is below 256")]
        let is_in = (byte as u8).is_ascii_alphanumeric() || byte as u8 == b'_';
        table[byte] = is_in;
        byte += 1;
    }
    table
};

/// Validates a simple name against `[A-Za-z_][A-Za-z0-9_]*`. Returns the problem as a phrase that completes "it ...".
pub(super) fn simple_name_problem(name: &str) -> Option<String> {
    let [starts, ..] = name.as_bytes() else { return Some("is empty".to_owned()) };
    if !starts.is_ascii_digit() && name.bytes().all(|byte| IS_NAME_BYTE[usize::from(byte)]) {
        return None;
    }
    if let Some(first) = name.chars().next().filter(|first| !(first.is_ascii_alphabetic() || *first == '_')) {
        return Some(format!("starts with {first:?}; a name starts with a letter or `_`"));
    }
    let other = name.chars().find(|c| !(c.is_ascii_alphanumeric() || *c == '_'))?;
    Some(format!("has the character {other:?}; letters, digits and `_` are allowed"))
}

/// Validates a dotted name. Returns the problem as a phrase that completes "it ...".
pub(super) fn dotted_name_problem(name: &str) -> Option<String> {
    name.split('.').find_map(|part| match simple_name_problem(part) {
        Some(_) if part.is_empty() && !name.is_empty() => Some("has an empty part between its dots".to_owned()),
        problem => problem,
    })
}

/// A fast hash for names. Collisions are possible, so callers must compare names whose hashes are equal.
pub(super) fn hash(bytes: &[u8]) -> u64 {
    const FACTOR: u64 = 0x9e37_79b9_7f4a_7c15;
    let (words, rest) = bytes.as_chunks::<8>();
    let rest = rest.iter().fold(1, |word, byte| word << 8 | u64::from(*byte));
    let mix = |hash: u64, word: u64| (hash.rotate_left(23) ^ word).wrapping_mul(FACTOR);
    mix(words.iter().fold(0, |hash, word| mix(hash, u64::from_le_bytes(*word))), rest)
}
