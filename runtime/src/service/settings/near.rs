//! Which name was meant by one that nobody reads.
//!
//! The other crates share one search in `schema`. This crate goes into every project as source, without them, and names of
//! variables are compared by their words too.

/// How many letters may be wrong, missing, too many, or have changed places.
const TYPOS: usize = 2;

/// The known name that `name` is a misspelling of, or half of, or has more words than. `family` is what names with any
/// end begin with.
pub(super) fn meant<'a>(name: &str, known: &[&'a str], family: &'a str) -> Option<&'a str> {
    let upper = name.to_ascii_uppercase();
    if let Some((distance, nearest)) = known.iter().map(|known| (distance(&upper, known), *known)).min()
        && distance <= TYPOS
    {
        return Some(nearest);
    }
    if nth_word(&upper, 2).is_some_and(|end| distance(&upper[..end], family) <= TYPOS) {
        return Some(family);
    }
    let continues = |long: &str, short: &str| long.strip_prefix(short).is_some_and(|rest| rest.starts_with('_'));
    let is_half = |known: &str| upper.contains('_') && continues(known, &upper);
    let same_words = known.iter().filter(|known| continues(&upper, known) || is_half(known));
    same_words.max_by_key(|known| known.len().min(upper.len())).copied()
}

/// The known name that `name` is a misspelling of.
pub(crate) fn nearest<'a>(name: &str, known: &[&'a str]) -> Option<&'a str> {
    let near = known.iter().map(|known| (distance(name, known), *known)).min();
    near.filter(|(distance, _)| *distance <= TYPOS).map(|(_, known)| known)
}

/// Where the first `count` words of a name end, the underscore behind them included; none if nothing follows.
fn nth_word(name: &str, count: usize) -> Option<usize> {
    name.match_indices('_').nth(count - 1).map(|(place, _)| place + 1).filter(|end| *end < name.len())
}

/// How many letters have to be changed, added, left out or swapped with their neighbour to make `b` of `a`.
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
    fn counts_letters_that_are_wrong_missing_or_swapped() {
        let told = [("log", "log"), ("logs", "log"), ("lgo", "log"), ("env", "log"), ("", "log"), ("warm", "warn")];
        assert_eq!(told.map(|(a, b)| distance(a, b)), [0, 1, 1, 3, 3, 1]);
    }

    #[test]
    fn knows_what_was_meant_and_what_is_somebody_elses() {
        let known = ["TOPOLOGY_LOG", "TOPOLOGY_LOG_FORMAT", "TOPOLOGY_SCHEMA_REGISTRY_URL"];
        let meant = |name| meant(name, &known, "TOPOLOGY_KAFKA_");
        assert_eq!(meant("TOPOLOGY_LOGS"), Some("TOPOLOGY_LOG"));
        assert_eq!(meant("TOPOLGY_LOG"), Some("TOPOLOGY_LOG"));
        assert_eq!(meant("topology_log"), Some("TOPOLOGY_LOG"));
        assert_eq!(meant("TOPOLOGY_LOG_LEVEL"), Some("TOPOLOGY_LOG"));
        assert_eq!(meant("TOPOLOGY_SCHEMA_REGISTRY"), Some("TOPOLOGY_SCHEMA_REGISTRY_URL"));
        assert_eq!(meant("TOPOLOGY_KAFAK_LINGER_MS"), Some("TOPOLOGY_KAFKA_"));
        for others in ["TOPOLOGY_ENV", "TOPOLOGY_BIN", "TOPOLOGY_REGISTRY_AUTH", "TOPOLOGY", "PATH", "HOME_LOG"] {
            assert_eq!(meant(others), None, "{others}");
        }
    }
}
