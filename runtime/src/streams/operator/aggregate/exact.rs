//! A sum of floating-point numbers without rounding errors, for aggregates that retract rows.
//!
//! Floating-point subtraction does not undo an addition: `1e20 + 1 - 1e20` is 0, and a NaN or an infinity would stay for ever.
//! This accumulator is a fixed-point number that is wide enough for every `f64`. It rounds only when it is read, so its value
//! depends on the rows that remain, and neither on their order nor on the rows that were retracted.

use topology_codec::{Cursor, Decode, DecodeError, Encode};

/// The number of bits in a digit.
const DIGIT: u32 = i32::BITS;
/// The number of bits in the fraction of an `f64`.
const FRACTION: u32 = f64::MANTISSA_DIGITS - 1;
/// The binary exponent of the smallest `f64`, which is the unit of the digit at position 0.
const UNIT: i32 = -1074;

/// The exact sum of the values that were added and not removed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ExactSum {
    /// The non-zero digits in base 2³², each with its position, in ascending order. Digits are signed.
    digits: Vec<(i32, i32)>,
    /// How many of the values are NaN.
    nans: i64,
    /// How many of the values are positive infinity.
    positive: i64,
    /// How many of the values are negative infinity.
    negative: i64,
}

impl ExactSum {
    /// Adds a value (`times` is 1) or removes it (-1).
    pub(super) fn add(&mut self, value: f64, times: i64) {
        match value {
            f64::INFINITY => self.positive += times,
            f64::NEG_INFINITY => self.negative += times,
            _ if value.is_nan() => self.nans += times,
            _ => {
                let bits = value.abs().to_bits();
                // Subnormal numbers have no implicit leading bit, and share the exponent of the smallest normal number.
                let shift = (bits >> FRACTION).saturating_sub(1);
                let mantissa = i128::from(bits - (shift << FRACTION)) << (shift % u64::from(DIGIT));
                let sign = if value < 0.0 { -times } else { times };
                let position = i32::try_from(shift / u64::from(DIGIT)).expect("an exponent has 11 bits");
                self.add_at(position, mantissa * i128::from(sign));
            }
        }
    }

    pub(super) fn merge(&mut self, other: &Self) {
        for (position, digit) in &other.digits {
            self.add_at(*position, (*digit).into());
        }
        self.nans += other.nans;
        self.positive += other.positive;
        self.negative += other.negative;
    }

    pub(super) fn has_only_finite_values(&self) -> bool {
        [self.nans, self.positive, self.negative].iter().all(|count| *count <= 0)
    }

    /// The nearest `f64`.
    pub(super) fn rounded(&self) -> f64 {
        match (self.nans > 0, self.positive > 0, self.negative > 0) {
            (false, false, false) => self.rounded_digits(),
            (false, true, false) => f64::INFINITY,
            (false, false, true) => f64::NEG_INFINITY,
            _ => f64::NAN,
        }
    }

    #[expect(clippy::cast_precision_loss, reason = "this is the one rounding")]
    fn rounded_digits(&self) -> f64 {
        let Some((highest, _)) = self.digits.last() else { return 0.0 };
        // The top three digits exceed the precision of an `f64`. The sign of the lower digits only breaks a tie.
        let lowest = highest - 2;
        let (below, top) = self.digits.split_at(self.digits.partition_point(|(position, _)| *position < lowest));
        let top: i128 =
            top.iter().map(|(position, digit)| i128::from(*digit) << (position.abs_diff(lowest) * DIGIT)).sum();
        let doubled = 2 * top + below.last().map_or(0, |(_, digit)| i128::from(digit.signum()));
        // Scale in two steps, because 2 to the full exponent can be out of range although the result is not.
        let exponent = lowest * DIGIT.cast_signed() + UNIT - 1;
        doubled as f64 * 2_f64.powi(exponent / 2) * 2_f64.powi(exponent - exponent / 2)
    }

    #[expect(clippy::cast_possible_truncation, reason = "the bits that a digit drops are carried")]
    fn add_at(&mut self, mut position: i32, mut carry: i128) {
        while carry != 0 {
            let index =
                self.digits.binary_search_by_key(&position, |(position, _)| *position).unwrap_or_else(|index| {
                    self.digits.insert(index, (position, 0));
                    index
                });
            let digit = &mut self.digits[index].1;
            let total = carry + i128::from(*digit);
            *digit = total as i32;
            carry = (total - i128::from(*digit)) >> DIGIT;
            position += 1;
        }
        self.digits.retain(|(_, digit)| *digit != 0);
    }
}

impl Encode for ExactSum {
    fn encode(&self, out: &mut Vec<u8>) {
        self.digits.encode(out);
        [self.nans, self.positive, self.negative].iter().for_each(|count| count.encode(out));
    }
}

impl Decode for ExactSum {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let (digits, nans) = Decode::decode(cursor)?;
        let (positive, negative) = Decode::decode(cursor)?;
        Ok(Self { digits, nans, positive, negative })
    }
}
