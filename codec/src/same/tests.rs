//! Checks that equality and hashing agree, as `HashMap` requires.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hasher};

use super::{Same, by_bytes, hash_bytes};

fn hash(value: &impl Same) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash_same(&mut hasher);
    hasher.finish()
}

#[test]
fn equal_values_have_equal_hashes() {
    let numbers = [0.0, -0.0, 1.5, -1.5, f64::NAN, -f64::NAN, f64::from_bits(0x7ff8_0000_0000_0001), f64::INFINITY];
    for (position, a) in numbers.iter().enumerate() {
        assert!(a.same(a));
        for b in &numbers {
            assert_eq!(a.same(b), a == b || a.is_nan() && b.is_nan());
            assert_eq!(a.same(b), hash(a) == hash(b), "{position}: {a} and {b}");
            assert_eq!(Some(vec![*a]).same(&Some(vec![*b])), a.same(b));
        }
    }
}

#[test]
fn collections_differ_by_length_key_and_value() {
    let map = |pairs: &[(&str, f32)]| -> BTreeMap<String, f32> {
        pairs.iter().map(|(key, value)| ((*key).to_owned(), *value)).collect()
    };
    let one = map(&[("a", 1.0)]);
    assert!(one.same(&one.clone()));
    for other in [map(&[]), map(&[("b", 1.0)]), map(&[("a", 2.0)]), map(&[("a", 1.0), ("b", 1.0)])] {
        assert!(!one.same(&other) && hash(&one) != hash(&other), "{other:?}");
    }
    assert!(!vec![1.0].same(&vec![1.0, 2.0]));
    assert!(!Some(1.0).same(&None));
}

#[test]
fn comparison_by_bytes_agrees_with_same() {
    let bytes = |number: &f64| number.to_le_bytes().to_vec();
    let hash = |values: &[f64]| {
        let mut hasher = DefaultHasher::new();
        hash_bytes(values, bytes, &mut hasher);
        hasher.finish()
    };
    let lists = [vec![], vec![0.0], vec![-0.0], vec![f64::NAN], vec![1.0], vec![1.0, f64::NAN]];
    for (a, b) in lists.iter().flat_map(|a| lists.iter().map(move |b| (a, b))) {
        assert_eq!(by_bytes(a, b, bytes), a.same(b), "{a:?} and {b:?}");
        assert_eq!(hash(a) == hash(b), a.same(b), "{a:?} and {b:?}");
    }
}
