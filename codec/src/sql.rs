//! The operators, casts and functions of SQL, which behave as in PostgreSQL.
//!
//! The stages of a query call them, and `lint` checks literals with them. A function that fails, as on a division by zero,
//! fails the current record. Nulls never arrive here, except in the functions of this file and where a signature has an
//! `Option`.
//!
//! Stored state depends on these results, because a stage computes a row again in order to retract it. So a function must
//! keep its name and its results.
//!
//! * `number`: arithmetic, rounding and the order of floating-point numbers.
//! * `time`: timestamps, intervals and calendars.
//! * `cast`: conversions between types, and to and from the types of fields.
//! * `text`: strings, and JSON in strings; `pattern`: `LIKE` and regular expressions.

mod number;
mod time;
mod cast;
mod text;
mod pattern;

pub use cast::*;
pub use number::*;
pub use pattern::*;
pub use text::*;
pub use time::*;

use crate::internal::failure::fail;
pub use crate::{
    AnyDecimal, Date, LocalTimestampMicros, LocalTimestampMillis, LocalTimestampNanos, TimeMicros, TimeMillis,
    TimestampMicros, TimestampMillis, TimestampNanos, Uuid, dec,
};

/// The value of an expression that the query has shown not to be null.
#[inline]
pub fn required<T>(value: Option<T>) -> T {
    value.unwrap_or_else(|| fail("a value is null, but its field is not nullable"))
}

/// `AND`, which evaluates no operand after a false one.
#[inline]
pub fn and(operands: &[&dyn Fn() -> Option<bool>]) -> Option<bool> {
    any(operands.iter().map(|operand| operand().map(|is_true| !is_true))).map(|has_false| !has_false)
}

/// `OR`, which evaluates no operand after a true one.
#[inline]
pub fn or(operands: &[&dyn Fn() -> Option<bool>]) -> Option<bool> {
    any(operands.iter().map(|operand| operand()))
}

/// True if an operand is true, and otherwise null if one is null.
#[inline]
pub fn any(operands: impl Iterator<Item = Option<bool>>) -> Option<bool> {
    let mut result = Some(false);
    for operand in operands {
        match operand {
            Some(true) => return operand,
            Some(false) => {}
            None => result = None,
        }
    }
    result
}

/// The largest operand that is not null. NaN is larger than any other number.
pub fn greatest<T: PartialOrd, const N: usize>(operands: [Option<T>; N]) -> Option<T> {
    operands.into_iter().flatten().reduce(|best, next| if precedes(&best, &next) { next } else { best })
}

/// The smallest operand that is not null.
pub fn least<T: PartialOrd, const N: usize>(operands: [Option<T>; N]) -> Option<T> {
    operands.into_iter().flatten().reduce(|best, next| if precedes(&next, &best) { next } else { best })
}

fn precedes<T: PartialOrd>(one: &T, other: &T) -> bool {
    one < other || other.partial_cmp(other).is_none()
}

/// A rank in which null is larger than any value.
#[inline]
pub fn nulls_last<T: Default>(value: Option<T>) -> (bool, T) {
    (value.is_none(), value.unwrap_or_default())
}

/// A rank in which null is smaller than any value.
#[inline]
pub fn nulls_first<T: Default>(value: Option<T>) -> (bool, T) {
    (value.is_some(), value.unwrap_or_default())
}

/// The index of an array subscript, which counts from 1. No array has an item at the index of a lower one.
#[inline]
pub fn index(subscript: i64) -> usize {
    subscript.checked_sub(1).and_then(|index| index.try_into().ok()).unwrap_or(usize::MAX)
}

/// One copy of a row for each item of its list. `parts` borrows the list, and the field for the position of the item.
pub fn unnest<R: Clone, T>(row: &R, parts: impl Fn(&mut R) -> (&mut Vec<T>, &mut i64)) -> Vec<R> {
    let mut empty = row.clone();
    let items = std::mem::take(parts(&mut empty).0);
    let with_item = |(item, position)| {
        let mut row = empty.clone();
        let (list, ordinality) = parts(&mut row);
        (*list, *ordinality) = (vec![item], position);
        row
    };
    items.into_iter().zip(1..).map(with_item).collect()
}

/// As [`unnest`], but keeps a row whose list is empty.
pub fn left_unnest<R: Clone, T>(row: &R, parts: impl Fn(&mut R) -> (&mut Vec<T>, &mut i64)) -> Vec<R> {
    let rows = unnest(row, parts);
    if rows.is_empty() { vec![row.clone()] } else { rows }
}

/// The value of a user-defined function that returns a `Result`.
#[inline]
pub fn or_fail<T, E: std::fmt::Display>(result: Result<T, E>) -> T {
    result.unwrap_or_else(|error| fail(error))
}
