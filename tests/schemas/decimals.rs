//! Compares the arithmetic of decimals with `bigdecimal`, which has no limit on digits.

use std::panic::{UnwindSafe, catch_unwind};

use bigdecimal::num_bigint::BigInt;
use bigdecimal::{BigDecimal, RoundingMode, Signed as _, Zero as _};
use codec::{AnyDecimal, Decimal, Rounding};
use proptest::prelude::*;

const MODES: [(Rounding, RoundingMode); 6] = [
    (Rounding::HalfUp, RoundingMode::HalfUp),
    (Rounding::HalfEven, RoundingMode::HalfEven),
    (Rounding::Up, RoundingMode::Up),
    (Rounding::Down, RoundingMode::Down),
    (Rounding::Ceiling, RoundingMode::Ceiling),
    (Rounding::Floor, RoundingMode::Floor),
];

/// Numbers of every length, with many halves, trailing zeros and extremes.
fn decimals() -> impl Strategy<Value = AnyDecimal> {
    let unscaled = prop_oneof![
        -60_i128..60,
        (any::<i128>(), 0_u32..127).prop_map(|(bits, shift)| bits >> shift),
        (-999_i128..999, 0_u32..35).prop_map(|(digits, zeros)| digits * 10_i128.pow(zeros)),
        Just(i128::MIN),
        Just(i128::MAX),
    ];
    (unscaled, prop_oneof![0_u32..4, 0_u32..45]).prop_map(|(unscaled, scale)| AnyDecimal::new(unscaled, scale))
}

fn big(number: AnyDecimal) -> BigDecimal {
    BigDecimal::new(number.unscaled().into(), number.scale().into())
}

/// Whether a number has at most 38 digits at this scale.
fn fits(number: &BigDecimal, scale: u32) -> bool {
    number.with_scale(scale.into()).digits() <= 38
}

/// Checks that a result is exact, and that it panics only if it `may_overflow`.
#[track_caller]
fn assert_exact(compute: impl FnOnce() -> AnyDecimal + UnwindSafe, expected: &BigDecimal, may_overflow: bool) {
    match catch_unwind(compute) {
        Ok(found) => assert_eq!(big(found), *expected),
        Err(_) => assert!(may_overflow, "{expected} fits"),
    }
}

/// The quotient with more digits than any test rounds to. A last digit of 1 stands for a remainder.
fn quotient(dividend: AnyDecimal, divisor: AnyDecimal) -> BigDecimal {
    let (above, below) = (BigInt::from(dividend.unscaled()) * BigInt::from(10).pow(100), divisor.unscaled());
    let sticky = (&above % below).signum() * below.signum();
    BigDecimal::new(above / below * 10 + sticky, 101 + i64::from(dividend.scale()) - i64::from(divisor.scale()))
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(3000))]

    #[test]
    fn operators_are_exact_or_panic(left in decimals(), right in decimals()) {
        std::panic::set_hook(Box::new(|_| {}));
        let (one, other, scale) = (big(left), big(right), left.scale().max(right.scale()));
        for (expected, is_sum) in [(&one + &other, true), (&one - &other, false)] {
            let may_overflow = [&one, &other, &expected].iter().any(|number| !fits(number, scale));
            assert_exact(|| if is_sum { left + right } else { left - right }, &expected, may_overflow);
        }
        let product = &one * &other;
        assert_exact(|| left * right, &product, !fits(&product, left.scale() + right.scale()));
        prop_assert_eq!(Some(left.to_f64().to_bits()), left.to_string().parse().ok().map(f64::to_bits));
        prop_assert_eq!(left.cmp(&right), one.cmp(&other));
        prop_assert_eq!(left.to_string().parse::<BigDecimal>().ok(), Some(one));
    }

    #[test]
    fn quotients_round_in_every_mode(left in decimals(), right in decimals(), scale in 0_u32..40, mode in 0_usize..6) {
        std::panic::set_hook(Box::new(|_| {}));
        let (ours, theirs) = MODES[mode];
        let rounded = big(left).with_scale_round(scale.into(), theirs);
        assert_exact(|| left.round_with(scale, ours), &rounded, !fits(&rounded, scale));
        if big(right).is_zero() {
            prop_assert!(catch_unwind(|| (left / right).round(scale)).is_err());
        } else {
            let expected = quotient(left, right).with_scale_round(scale.into(), theirs);
            assert_exact(|| (left / right).round_with(scale, ours), &expected, !fits(&expected, scale));
        }
    }

    #[test]
    fn a_conversion_to_a_scale_never_rounds(number in decimals()) {
        let is_exact = big(number).with_scale(2) == big(number);
        match Decimal::<2>::try_from(number) {
            Ok(converted) => prop_assert_eq!(big(converted.into()), big(number)),
            Err(_) => prop_assert!(!is_exact || !fits(&big(number), 2)),
        }
    }
}
