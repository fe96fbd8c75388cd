//! Suggests the known name for a misspelt one.
//!
//! The other crates use the suggestions of the crate `schema`, but the runtime is copied into projects without that
//! crate. This module also compares variable names word by word.

const MAX_EDIT_DISTANCE: usize = 2;

/// Finds the known name that `name` misspells, or shortens or extends by whole words. Suggests `family`, a prefix that
/// allows any suffix, if `name` starts with a misspelling of that prefix.
pub(super) fn suggest<'a>(name: &str, known: &[&'a str], family: &'a str) -> Option<&'a str> {
    let upper = name.to_ascii_uppercase();
    if let Some(nearest) = nearest(&upper, known) {
        return Some(nearest);
    }
    if nth_word(&upper, 2).is_some_and(|end| distance(&upper[..end], family) <= MAX_EDIT_DISTANCE) {
        return Some(family);
    }
    let continues = |long: &str, short: &str| long.strip_prefix(short).is_some_and(|rest| rest.starts_with('_'));
    let is_half = |known: &str| upper.contains('_') && continues(known, &upper);
    let same_words = known.iter().filter(|known| continues(&upper, known) || is_half(known));
    same_words.max_by_key(|known| known.len().min(upper.len())).copied()
}

/// The known name within `MAX_EDIT_DISTANCE` of `name` that is closest to it.
pub(crate) fn nearest<'a>(name: &str, known: &[&'a str]) -> Option<&'a str> {
    let similar = known.iter().filter(|known| known.len().abs_diff(name.len()) <= MAX_EDIT_DISTANCE);
    let near = similar.map(|known| (distance(name, known), *known)).min();
    near.filter(|(distance, _)| *distance <= MAX_EDIT_DISTANCE).map(|(_, known)| known)
}

/// The end of the first `count` words of a name, including the trailing underscore; `None` if nothing follows.
fn nth_word(name: &str, count: usize) -> Option<usize> {
    name.match_indices('_').nth(count - 1).map(|(index, _)| index + 1).filter(|end| *end < name.len())
}

/// The edit distance from `a` to `b`, counting substitutions, insertions, deletions and adjacent transpositions.
pub(super) fn distance(a: &str, b: &str) -> usize {
    let (a, b) = (a.as_bytes(), b.as_bytes());
    let mut rows: [Vec<usize>; 3] = [Vec::new(), (0..=b.len()).collect(), vec![0; b.len() + 1]];
    for (i, left) in a.iter().enumerate() {
        let [before, last, row] = &mut rows;
        row[0] = i + 1;
        for (j, right) in b.iter().enumerate() {
            let replaced = last[j] + usize::from(left != right);
            row[j + 1] = replaced.min(last[j + 1] + 1).min(row[j] + 1);
            if i > 0 && j > 0 && *left == b[j - 1] && a[i - 1] == *right {
                row[j + 1] = row[j + 1].min(before[j - 1] + 1);
            }
        }
        rows.rotate_left(1);
        rows[2] = vec![0; b.len() + 1];
    }
    rows[1][b.len()]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn edit_distance_counts_substitutions_deletions_and_transpositions() {
        let pairs = [("log", "log"), ("logs", "log"), ("lgo", "log"), ("env", "log"), ("", "log"), ("warm", "warn")];
        assert_eq!(pairs.map(|(a, b)| distance(a, b)), [0, 1, 1, 3, 3, 1]);
    }

    #[test]
    fn suggests_similar_names_and_ignores_unrelated_ones() {
        let known = ["TOPOLOGY_LOG", "TOPOLOGY_LOG_FORMAT", "TOPOLOGY_SCHEMA_REGISTRY_URL"];
        let suggest = |name| suggest(name, &known, "TOPOLOGY_KAFKA_");
        assert_eq!(suggest("TOPOLOGY_LOGS"), Some("TOPOLOGY_LOG"));
        assert_eq!(suggest("TOPOLGY_LOG"), Some("TOPOLOGY_LOG"));
        assert_eq!(suggest("topology_log"), Some("TOPOLOGY_LOG"));
        assert_eq!(suggest("TOPOLOGY_LOG_LEVEL"), Some("TOPOLOGY_LOG"));
        assert_eq!(suggest("TOPOLOGY_SCHEMA_REGISTRY"), Some("TOPOLOGY_SCHEMA_REGISTRY_URL"));
        assert_eq!(suggest("TOPOLOGY_KAFAK_LINGER_MS"), Some("TOPOLOGY_KAFKA_"));
        for others in ["TOPOLOGY_ENV", "TOPOLOGY_BIN", "TOPOLOGY_REGISTRY_AUTH", "TOPOLOGY", "PATH", "HOME_LOG"] {
            assert_eq!(suggest(others), None, "{others}");
        }
    }
}
