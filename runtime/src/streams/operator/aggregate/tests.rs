//! Tests of the aggregate functions.

use topology_codec::Decimal;

use super::*;
use crate::record::nullable::Nullable;

fn bytes(value: &impl Encode) -> Vec<u8> {
    let mut bytes = Vec::new();
    value.encode(&mut bytes);
    bytes
}

fn restored<T: Encode + Decode>(value: &T) -> T {
    let bytes = bytes(value);
    let mut cursor = Cursor::new(&bytes);
    let value = T::decode(&mut cursor).unwrap();
    cursor.finish().unwrap();
    value
}

#[track_caller]
fn leaves_its_range_and_returns<T: Number + Encode + Decode + PartialEq + std::fmt::Debug>(large: T) {
    let mut sum = Sum::<T>::default();
    (0..3).for_each(|_| sum.add(large));
    sum.merge(sum.clone());
    for _ in 0..5 {
        assert!(sum.check("it").is_err(), "{sum:?}");
        sum = restored(&sum);
        sum.remove(large);
    }
    assert_eq!((sum.check("it"), sum.value()), (Ok(()), large));
    assert_eq!(bytes(&sum), bytes(&large));
}

#[test]
fn a_sum_is_exact_after_it_was_out_of_range() {
    [i32::MAX, i32::MIN, 2_000_000_000].into_iter().for_each(leaves_its_range_and_returns);
    [i64::MAX, i64::MIN].into_iter().for_each(leaves_its_range_and_returns);
    [f32::MAX, f32::MIN].into_iter().for_each(leaves_its_range_and_returns);
    leaves_its_range_and_returns(Decimal::<2>::from_unscaled(i128::MIN));
}

#[test]
fn a_result_that_is_out_of_range_is_never_clamped() {
    let mut sum = Sum::<i32>::default();
    [i32::MAX, 1].into_iter().for_each(|value| sum.add(value));
    assert!(std::panic::catch_unwind(|| sum.value()).is_err());
    assert!(i32::decode(&mut Cursor::new(&bytes(&sum))).is_err(), "an earlier release refuses the state");
    let count = Count(i64::from(i32::MAX) + 1);
    assert!(count.check::<i32>("it").is_err() && count.check::<i64>("it").is_ok());
    assert!(std::panic::catch_unwind(|| count.value::<i32>()).is_err());
}

#[test]
fn sums_of_earlier_releases_are_restored() {
    fn sum<T: Number + Decode>(bytes: &[u8]) -> T {
        Sum::<T>::decode(&mut Cursor::new(bytes)).unwrap().value()
    }
    assert_eq!(sum::<i32>(b"\xfe\xff\xff\xff\x0f"), i32::MAX);
    assert_eq!(sum::<i64>(b"\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01\x01"), i64::MIN);
    assert_eq!(sum::<Decimal<2>>(b"\x04\x04\xd2"), Decimal::from_unscaled(1234));
    assert_eq!(sum::<f64>(&1.5_f64.to_le_bytes()).to_bits(), 1.5_f64.to_bits());
}

#[test]
fn a_sum_of_only_nulls_is_null() {
    let (mut partial, mut sum) = (Sum::<i64>::default(), Sum::<i64>::default());
    partial.add_nullable(Nullable::Optional(None::<i32>));
    sum.merge(restored(&partial));
    assert!(sum.is_empty());
    sum.add_nullable(Nullable::Optional(Some(0)));
    assert!(!restored(&sum).is_empty());
    sum.remove_nullable(Nullable::Optional(Some(0)));
    assert!(sum.is_empty());
}

#[test]
fn a_sum_survives_its_argument_becoming_nullable() {
    let mut sum = Sum::<i64>::default();
    sum.add_nullable(Nullable::Required(5));
    sum.add_nullable(Nullable::Optional(None::<i64>));
    assert_eq!((sum.is_empty(), sum.value()), (false, 5));
}

#[test]
fn distinct_values_of_earlier_releases_are_recognized_and_their_null_is_dropped() {
    let mut distinct = CountDistinct::default();
    [Some("a"), None].into_iter().for_each(|value| distinct.add(value));
    [Some("a"), None, Some("b")].into_iter().for_each(|value| distinct.add_nullable(Nullable::Optional(value)));
    assert_eq!(distinct.value::<i32>(), 2);
}

#[test]
fn added_values_can_be_retracted() {
    let (mut count, mut sum, mut average) = (Count::default(), Sum::<i64>::default(), Average::default());
    let mut all = Collect::<i64>::default();
    for value in [4, 9, 5] {
        count.add();
        sum.add(value);
        average.add(value);
        all.add(value);
    }
    count.remove();
    sum.remove(9);
    average.remove(9_i64);
    all.remove(9);
    assert_eq!((count.value::<i64>(), sum.value(), all.value()), (2, 9, vec![4, 5]));
    assert!((average.value() - 4.5).abs() < f64::EPSILON);
}

#[test]
fn merged_partial_aggregates_equal_the_whole() {
    let (mut one, mut other) = (Max::<i64>::default(), Max::<i64>::default());
    one.merge(other.clone());
    other.add(3);
    one.merge(other);
    let (mut first, mut later) = (First::<i64>::default(), First::<i64>::default());
    first.add(7, 1);
    later.add(5, 2);
    first.merge(later);
    assert_eq!((one.value(), first.value()), (3, 2));
}

#[test]
fn first_and_last_order_by_event_time() {
    let (mut first, mut last) = (First::<String>::default(), Last::<String>::default());
    for (time, value) in [(5, "b"), (3, "a"), (5, "c"), (3, "x")] {
        first.add(time, value);
        last.add(time, value);
    }
    assert_eq!((first.value(), last.value()), ("a".to_owned(), "c".to_owned()));
}

#[test]
fn nan_is_neither_minimum_nor_maximum() {
    let (mut least, mut most) = (Min::<f64>::default(), Max::<f64>::default());
    for value in [2.0, f64::NAN, 1.0, 3.0] {
        least.add(value);
        most.add(value);
    }
    assert_eq!([least.value(), most.value()], [1.0, 3.0]);
}

#[test]
fn different_values_are_counted_once() {
    let mut distinct = CountDistinct::default();
    ["a", "b", "a"].into_iter().for_each(|value| distinct.add(value));
    assert_eq!(distinct.value::<i32>(), 2);
    let mut bytes = Vec::new();
    distinct.encode(&mut bytes);
    assert_eq!(CountDistinct::decode(&mut Cursor::new(&bytes)), Ok(distinct));
}

#[test]
fn a_fold_continues_from_its_previous_result() {
    let mut fold = Fold::<i64>::default();
    for value in [5, 3, 8] {
        fold.add(|before| before.unwrap_or(100) - value);
    }
    assert_eq!(fold.value(), 84);
}

#[test]
fn a_fold_retracts_and_merges_with_its_expressions() {
    let mut fold = Fold::<String>::default();
    // Retracting a value that was never added has no effect.
    fold.remove(|before| before + "x");
    assert!(fold.is_empty());
    let of = |letter: &str| {
        let mut fold = Fold::<String>::default();
        fold.add(|before| before.unwrap_or_default() + letter);
        fold
    };
    fold.merge(of("a"), |before, other| before + &other);
    fold.merge(of("b"), |before, other| before + &other);
    fold.merge(Fold::default(), |before, other| before + &other);
    fold.add(|before| before.unwrap_or_default() + "c");
    assert_eq!(fold.value(), "abc");
    fold.remove(|before| before.replace('b', ""));
    assert_eq!(fold.value(), "ac");
}

fn retractable<T: Number>() -> Sum<T> {
    let mut sum = Sum::default();
    sum.make_retractable();
    sum
}

#[test]
fn a_retracted_floating_point_value_leaves_no_trace() {
    for outlier in [1e20, -1e300, f64::MAX, f64::MIN_POSITIVE / 8.0, f64::NAN, f64::INFINITY, f64::NEG_INFINITY] {
        let (mut sum, mut average) = (retractable::<f64>(), Average::default());
        average.make_retractable();
        for value in [0.5, outlier, outlier, 1.75] {
            sum.add(value);
            average.add(value);
        }
        assert_eq!(sum.check("it").is_err(), outlier.to_bits() == f64::MAX.to_bits());
        let mut sum = Sum::<f64>::decode(&mut Cursor::new(&bytes(&sum))).expect("it was encoded");
        for value in [outlier, outlier] {
            sum.remove(value);
            average.remove(value);
        }
        assert_eq!([sum.value(), average.value()], [2.25, 1.125], "{outlier}");
    }
}

#[test]
#[expect(clippy::cast_precision_loss, reason = "the reference rounds once")]
fn a_retractable_sum_is_the_exact_sum_rounded_once() {
    let mut rng = fastrand::Rng::with_seed(1);
    for unit in [2_f64.powi(-1020), 2_f64.powi(-37), 1.0, 2_f64.powi(890)] {
        let (mut sum, mut units) = (retractable::<f64>(), 0_i128);
        for _ in 0..2000 {
            let value = i128::from(rng.i64(..) >> 11) << rng.u32(..64);
            units += value;
            let mut one = Sum::<f64>::default();
            one.add(value as f64 * unit);
            sum.merge(one);
            assert_eq!(sum.value().to_bits(), (units as f64 * unit).to_bits());
        }
    }
}

#[test]
fn a_sum_of_an_earlier_release_becomes_retractable() {
    let mut sum = Sum::<f32>::decode(&mut Cursor::new(&bytes(&1.5_f32))).expect("a plain number can be decoded");
    sum.make_retractable();
    sum.add(1e30_f32);
    sum.remove(1e30_f32);
    assert_eq!(sum.value().to_bits(), 1.5_f32.to_bits());
}
