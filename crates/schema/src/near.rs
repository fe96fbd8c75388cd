//! The name that somebody may have meant: one measure for everything that is mistyped, from keys to files.
//!
//! A candidate is near if no more than a third of its letters differ, whatever their case. Parts that both names share
//! (`com.example.`, `google/protobuf/`, `topic::`) say nothing about the rest and are not counted as letters.
//! The first of the candidates that are equally near wins, so give them in an order that does not change.

use rapidfuzz::distance::osa;

/// Longer names are compared with none: the time grows with the product of the lengths.
const LONGEST: usize = 256;
/// How many candidates one search looks at, so that ten thousand wrong names among ten thousand do not take minutes.
const COMPARISONS: usize = 200_000;

/// The candidate that `word` most likely means, if one is near. A candidate that equals the word is none.
///
/// For the names of one text, which may all be wrong, use one [`Search`].
///
/// ```
/// let topics = ["orders", "payments"];
/// assert_eq!(topology_schema::near::nearest("ordres", topics), Some("orders"));
/// assert_eq!(topology_schema::near::nearest("refunds", topics), None);
/// ```
pub fn nearest<C: AsRef<str>>(word: &str, candidates: impl IntoIterator<Item = C>) -> Option<C> {
    Search::default().nearest(word, candidates)
}

/// Look-ups that share one bound on their cost: when it is reached, nothing is near any more.
#[derive(Clone, Debug)]
pub struct Search {
    comparisons_left: usize,
}

impl Default for Search {
    fn default() -> Self {
        Self { comparisons_left: COMPARISONS }
    }
}

impl Search {
    /// The candidate that `word` most likely means, as [`nearest`] finds it.
    pub fn nearest<C: AsRef<str>>(&mut self, word: &str, candidates: impl IntoIterator<Item = C>) -> Option<C> {
        if word.len() > LONGEST {
            return None;
        }
        let word_letters = letters(word);
        let mut best = None;
        for candidate in candidates.into_iter().take(self.comparisons_left) {
            self.comparisons_left -= 1;
            let name = candidate.as_ref();
            if name == word || name.len() > LONGEST {
                continue;
            }
            let edits = edits(&word_letters, &letters(name));
            if let Some(edits) = edits.filter(|edits| best.as_ref().is_none_or(|(least, _)| edits < least)) {
                best = Some((edits, candidate));
            }
        }
        best.map(|(_, candidate)| candidate)
    }
}

fn letters(name: &str) -> Vec<char> {
    name.chars().map(|letter| letter.to_ascii_lowercase()).collect()
}

/// How many letters one name is away from the other, if they are near.
fn edits(word: &[char], name: &[char]) -> Option<usize> {
    let longest = word.len().max(name.len());
    let own = longest - shared(word, name);
    // One slip is forgiven in short names too, but `id` is no slip for `is`, and `a.json` none for `b.json`.
    let limit = if longest < 3 { 0 } else { (own / 3).max(1).min(own.saturating_sub(1)) };
    let limit = osa::Args::default().score_cutoff(limit);
    osa::distance_with_args(word.iter().copied(), name.iter().copied(), &limit)
}

/// How many letters at both ends belong to parts that the names share.
fn shared(word: &[char], name: &[char]) -> usize {
    let is_separator = |letter: &char| matches!(letter, '.' | '/' | ':' | '#');
    let same = word.iter().zip(name).take_while(|(one, other)| one == other).count();
    let start = word[..same].iter().rposition(is_separator).map_or(0, |separator| separator + 1);
    let (word, name) = (&word[start..], &name[start..]);
    let same = word.iter().rev().zip(name.iter().rev()).take_while(|(one, other)| one == other).count();
    let end = &word[word.len() - same..];
    start + end.iter().position(is_separator).map_or(0, |separator| end.len() - separator)
}

/// How many bytes are added, removed, replaced or swapped with their neighbour between two words, if that are no more
/// than the limit (optimal string alignment distance).
pub(crate) fn distance(left: &[u8], right: &[u8], limit: usize) -> Option<usize> {
    let limit = osa::Args::default().score_cutoff(limit);
    osa::distance_with_args(left.iter().copied(), right.iter().copied(), &limit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slip_leads_to_the_name() {
        for (word, meant) in [
            ("ordres", "orders"),
            ("ORDERS", "orders"),
            ("createdAt", "created_at"),
            ("log.retention.ms", "retention.ms"),
            ("google/protobuf/timestmap.proto", "google/protobuf/timestamp.proto"),
            ("orders-v2", "orders-v1"),
            ("grösse", "größe"),
        ] {
            assert_eq!(nearest(word, ["payments", meant, "x"]), Some(meant), "{word}");
        }
    }

    #[test]
    fn a_name_that_shares_only_its_surroundings_is_not_meant() {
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
    fn the_nearest_wins_and_the_first_among_equals() {
        assert_eq!(nearest("order", ["orders-", "orders", "ordera"]), Some("orders"));
    }

    #[test]
    fn searches_of_one_run_share_their_bound() {
        let mut search = Search { comparisons_left: 3 };
        assert_eq!(search.nearest("ordres", ["a", "b", "orders", "payments"]), Some("orders"));
        assert_eq!(search.nearest("ordres", ["orders"]), None);
        assert_eq!(nearest(&"x".repeat(1 << 20), ["x"]), None);
    }
}
