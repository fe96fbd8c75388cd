//! Generates realistic sample values. The same seed gives the same values.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use codec::Uuid;

#[doc(hidden)]
pub use crate::aliases::Dice;

/// The earliest sample timestamp, 2026-01-01T00:00:00Z, in epoch milliseconds.
const EPOCH: i64 = 1_767_225_600_000;

/// Sample strings for the fields whose names contain each key.
const WORDS: &[(&str, &[&str])] = &[
    ("email", &["ada@example.com", "grace@example.com", "linus@example.com", "barbara@example.com"]),
    ("currency", &["EUR", "USD", "GBP", "JPY"]),
    ("country", &["DE", "FR", "US", "JP", "BR"]),
    ("region", &["EU", "US", "APAC"]),
    ("city", &["Berlin", "Paris", "Lisbon", "Osaka"]),
    ("name", &["Ada", "Grace", "Linus", "Barbara", "Edsger"]),
    ("customer", &["ada", "grace", "linus", "barbara", "edsger"]),
    ("status", &["NEW", "OPEN", "DONE"]),
    ("url", &["https://example.com/a", "https://example.com/b"]),
];

const DEFAULT_WORDS: &[&str] = &["amber", "birch", "cedar", "delta", "ember", "fjord"];

/// A seeded pseudo-random number generator (`SplitMix64`).
#[derive(Clone, Debug)]
pub struct Rng {
    state: u64,
}

impl Rng {
    /// Creates a generator from a seed.
    pub fn new(seed: u64) -> Self {
        Self { state: seed }
    }

    fn next(&mut self) -> u64 {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.state ^ (self.state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// A number from 0 to `limit - 1`. `limit` must not be 0.
    fn below(&mut self, limit: u64) -> i64 {
        i64::try_from(self.next() % limit).unwrap_or_default()
    }

    pub(crate) fn flag(&mut self) -> bool {
        self.below(2) == 1
    }

    /// The length of a sample list: 1 to 3.
    pub(crate) fn count(&mut self) -> usize {
        usize::try_from(1 + self.below(3)).unwrap_or(1)
    }

    /// Picks one of `choices`, which must not be empty.
    pub fn one_of<'a, T>(&mut self, choices: &'a [T]) -> &'a T {
        let length = u64::try_from(choices.len()).unwrap_or(1).max(1);
        &choices[usize::try_from(self.below(length)).unwrap_or_default()]
    }

    /// Generates an integer that suits a field of this name.
    pub(crate) fn integer(&mut self, name: &str) -> i64 {
        let name = name.to_lowercase();
        if name.ends_with("_at") || name.contains("time") {
            self.timestamp()
        } else if name.ends_with("id") {
            1 + self.below(100_000)
        } else {
            1 + self.below(100)
        }
    }

    /// Generates a number with two decimal places.
    pub(crate) fn amount(&mut self) -> f64 {
        let cents = i32::try_from(self.below(50_000)).unwrap_or_default();
        f64::from(cents) / 100.0
    }

    /// Generates a string that suits a field of this name.
    pub(crate) fn text(&mut self, name: &str) -> String {
        let lower = name.to_lowercase();
        if lower == "id" || lower.ends_with("_id") || name.ends_with("Id") {
            let what = lower.trim_end_matches("id").trim_end_matches('_');
            let what = if what.is_empty() { "id" } else { what };
            return format!("{what}-{}", 1 + self.below(100_000));
        }
        let words = WORDS.iter().find(|(part, _)| lower.contains(part)).map_or(DEFAULT_WORDS, |(_, words)| words);
        (*self.one_of(words)).to_owned()
    }

    /// Generates random bytes, encoded in base64.
    pub(crate) fn bytes(&mut self, length: usize) -> String {
        let bytes: Vec<u8> = (0..length).map(|_| self.next().to_le_bytes()[0]).collect();
        BASE64.encode(bytes)
    }

    pub(crate) fn uuid(&mut self) -> String {
        let number = u128::from(self.next()) << 64 | u128::from(self.next());
        // Version 4 and the variant of RFC 9562.
        let number = number & !(0xf << 76) & !(0x3 << 62) | 0x4 << 76 | 0x2 << 62;
        Uuid::from_u128(number).to_string()
    }

    /// Generates a decimal that fits `precision` and `scale`.
    pub(crate) fn decimal(&mut self, precision: u32, scale: u32) -> String {
        let whole = self.below(10_u64.pow((precision - scale).min(4)));
        let fraction = self.below(10_u64.pow(scale.min(4)));
        if scale == 0 {
            whole.to_string()
        } else {
            format!("{whole}.{fraction:0width$}", width = scale.min(4) as usize)
        }
    }

    /// Generates a timestamp in the first half of 2026, in epoch milliseconds.
    pub(crate) fn timestamp(&mut self) -> i64 {
        EPOCH + self.below(180 * 86_400_000)
    }
}
