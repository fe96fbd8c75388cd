//! Suggests the intended name for a misspelled one, with the same measure for everything from keys to file names.
//!
//! A candidate is similar if at most a third of its characters differ, ignoring case. Leading and trailing segments
//! that both names share (`com.example.`, `google/protobuf/`, `topic::`) do not count towards the length. Ties go to
//! the first candidate, so pass the candidates in a stable order.

use rapidfuzz::distance::osa;

/// Longer names get no suggestion, because the cost of a comparison is the product of the lengths.
const MAX_NAME_LENGTH: usize = 256;
/// The comparison budget of a [`Search`], so that 10,000 unknown names among 10,000 candidates do not take minutes.
const MAX_COMPARISONS: usize = 200_000;

/// The candidate that is most similar to `word`, if any is similar enough. A candidate that equals `word` is skipped.
///
/// To look up many names of one file, all of which may be wrong, share one [`Search`].
///
/// ```
/// let topics = ["orders", "payments"];
/// assert_eq!(topology_schema::suggest::nearest("ordres", topics), Some("orders"));
/// assert_eq!(topology_schema::suggest::nearest("refunds", topics), None);
/// ```
pub fn nearest<C: AsRef<str>>(word: &str, candidates: impl IntoIterator<Item = C>) -> Option<C> {
    Search::default().nearest(word, candidates)
}

/// A series of lookups with a shared comparison budget. Once the budget is spent, lookups find nothing.
#[derive(Clone, Debug)]
pub struct Search {
    comparisons_left: usize,
}

impl Default for Search {
    fn default() -> Self {
        Self { comparisons_left: MAX_COMPARISONS }
    }
}

impl Search {
    /// Like [`nearest`], but charges the comparisons to this search's budget.
    pub fn nearest<C: AsRef<str>>(&mut self, word: &str, candidates: impl IntoIterator<Item = C>) -> Option<C> {
        if word.len() > MAX_NAME_LENGTH {
            return None;
        }
        let word_characters = characters(word);
        let mut best = None;
        for candidate in candidates.into_iter().take(self.comparisons_left) {
            self.comparisons_left -= 1;
            let name = candidate.as_ref();
            if name == word || name.len() > MAX_NAME_LENGTH {
                continue;
            }
            let edits = edits(&word_characters, &characters(name));
            if let Some(edits) = edits.filter(|edits| best.as_ref().is_none_or(|(least, _)| edits < least)) {
                best = Some((edits, candidate));
            }
        }
        best.map(|(_, candidate)| candidate)
    }
}

fn characters(name: &str) -> Vec<char> {
    name.chars().map(|character| character.to_ascii_lowercase()).collect()
}

/// The edit distance between two names, if they are similar.
fn edits(word: &[char], name: &[char]) -> Option<usize> {
    let longest = word.len().max(name.len());
    let own = longest - shared(word, name);
    // Short names may still have one typo, but `id` must not suggest `is`, nor `a.json` suggest `b.json`.
    let limit = if longest < 3 { 0 } else { (own / 3).max(1).min(own.saturating_sub(1)) };
    let limit = osa::Args::default().score_cutoff(limit);
    osa::distance_with_args(word.iter().copied(), name.iter().copied(), &limit)
}

/// The total length of the leading and trailing segments that the names share.
fn shared(word: &[char], name: &[char]) -> usize {
    let is_separator = |character: &char| matches!(character, '.' | '/' | ':' | '#');
    let same = word.iter().zip(name).take_while(|(one, other)| one == other).count();
    let start = word[..same].iter().rposition(is_separator).map_or(0, |separator| separator + 1);
    let (word, name) = (&word[start..], &name[start..]);
    let same = word.iter().rev().zip(name.iter().rev()).take_while(|(one, other)| one == other).count();
    let end = &word[word.len() - same..];
    start + end.iter().position(is_separator).map_or(0, |separator| end.len() - separator)
}

/// The optimal string alignment distance (insertions, deletions, substitutions and adjacent swaps), if within `limit`.
pub(crate) fn distance(left: &[u8], right: &[u8], limit: usize) -> Option<usize> {
    let limit = osa::Args::default().score_cutoff(limit);
    osa::distance_with_args(left.iter().copied(), right.iter().copied(), &limit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typo_suggests_the_intended_name() {
        for (word, intended) in [
            ("ordres", "orders"),
            ("ORDERS", "orders"),
            ("createdAt", "created_at"),
            ("log.retention.ms", "retention.ms"),
            ("google/protobuf/timestmap.proto", "google/protobuf/timestamp.proto"),
            ("orders-v2", "orders-v1"),
            ("grösse", "größe"),
        ] {
            assert_eq!(nearest(word, ["payments", intended, "x"]), Some(intended), "{word}");
        }
    }

    #[test]
    fn dissimilar_and_identical_names_are_not_suggested() {
        for (word, other) in [
            ("com.example.shop.Order", "com.example.shop.Item"),
            ("https://example.com/order.json", "https://example.com/customer.json"),
            ("a.json", "b.json"),
            ("id", "is"),
            ("Point", "int"),
            ("same", "same"),
            ("", "a"),
        ] {
            assert_eq!(nearest(word, [other]), None, "{word}");
        }
    }

    #[test]
    fn the_closest_candidate_wins_and_ties_go_to_the_first() {
        assert_eq!(nearest("order", ["orders-", "orders", "ordera"]), Some("orders"));
    }

    #[test]
    fn lookups_of_one_search_share_a_budget() {
        let mut search = Search { comparisons_left: 3 };
        assert_eq!(search.nearest("ordres", ["a", "b", "orders", "payments"]), Some("orders"));
        assert_eq!(search.nearest("ordres", ["orders"]), None);
        assert_eq!(nearest(&"x".repeat(1 << 20), ["x"]), None);
    }
}
