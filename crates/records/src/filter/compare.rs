//! Applies the operators of a filter to two values. A result of `None` means that their types do not fit.

use std::borrow::Cow;
use std::cmp::Ordering;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;

use super::Operator;
use super::moment::{Moment, Zone};
use super::number::{Number, is_number};
use crate::datum::{Container, Datum};

/// The depth down to which two lists or objects are compared.
const MAX_DEPTH: usize = 128;

impl Operator {
    /// Applies the operator. For `!=`, this tests equality: the caller negates the result of all values of a header.
    pub(super) fn apply(self, left: &Datum<'_>, right: &Datum<'_>, zone: Zone<'_>) -> Option<bool> {
        let accepts = match self {
            Self::Equal | Self::NotEqual => return equal(left, right, zone, 0),
            Self::Contains | Self::StartsWith => return self.find(left, right, zone),
            Self::Less => Ordering::is_lt,
            Self::LessOrEqual => Ordering::is_le,
            Self::Greater => Ordering::is_gt,
            Self::GreaterOrEqual => Ordering::is_ge,
        };
        match (left, right) {
            (Datum::Null, _) | (_, Datum::Null) => Some(false),
            (Datum::Text(left), Datum::Text(right)) => text_order(left, right, zone).map(accepts),
            _ => Some(match order(left, right, zone) {
                Order::Known(order) => accepts(order),
                Order::Unordered => false,
                Order::Mismatch => return None,
            }),
        }
    }

    pub(super) fn is_ordering(self) -> bool {
        matches!(self, Self::Less | Self::LessOrEqual | Self::Greater | Self::GreaterOrEqual)
    }

    /// The operation, as a phrase between "cannot" and the right operand.
    pub(super) fn phrase(self) -> &'static str {
        match self {
            Self::Contains => "contain",
            Self::StartsWith => "start with",
            _ => "be compared with",
        }
    }

    fn find(self, left: &Datum<'_>, right: &Datum<'_>, zone: Zone<'_>) -> Option<bool> {
        let is_prefix = self == Self::StartsWith;
        let in_text = |text: &str, part: &str| if is_prefix { text.starts_with(part) } else { text.contains(part) };
        let in_bytes = |bytes: &[u8], part| if is_prefix { bytes.starts_with(part) } else { has_bytes(bytes, part) };
        Some(match (left, right) {
            (Datum::List(items), _) if !is_prefix => return has_item(*items, right, zone),
            (Datum::Null, _) | (_, Datum::Null) => false,
            (Datum::Text(text), Datum::Text(part)) => in_text(text, part),
            (Datum::Decimal(text), Datum::Text(part)) => in_text(text, part),
            (Datum::Time(time, units), Datum::Text(part)) => in_text(&time.format(*units), &part.replacen(' ', "T", 1)),
            (Datum::Text(text), Datum::Bytes(part)) => in_bytes(text.as_bytes(), part),
            (Datum::Bytes(bytes), Datum::Bytes(part)) => in_bytes(bytes, part),
            (Datum::Bytes(bytes), Datum::Text(part)) => {
                in_bytes(bytes, part.as_bytes()) || in_text(&BASE64.encode(bytes), part)
            }
            (Datum::Object(_), _) if !is_prefix => return has_text(left, right),
            _ => return None,
        })
    }
}

enum Order {
    Known(Ordering),
    /// One of two numbers is `NaN`.
    Unordered,
    Mismatch,
}

pub(super) fn has_bytes(bytes: &[u8], part: &[u8]) -> bool {
    part.is_empty() || bytes.windows(part.len()).any(|window| window[0] == part[0] && window == part)
}

/// Whether a string or a number occurs anywhere in a list or an object.
pub(super) fn has_text(container: &Datum<'_>, part: &Datum<'_>) -> Option<bool> {
    let part: Cow<'_, str> = match part {
        Datum::Text(text) | Datum::Number(text) => Cow::Borrowed(text),
        Datum::Integer(number) => number.to_string().into(),
        _ => return None,
    };
    let mut text = String::with_capacity(512);
    container.write_text(has_digit(&part), &mut text);
    Some(text.contains(&*part))
}

pub(super) fn has_digit(text: &str) -> bool {
    text.bytes().any(|byte| byte.is_ascii_digit())
}

/// Whether a list has an equal item, or a list or an object that contains the string.
fn has_item(items: Container<'_>, wanted: &Datum<'_>, zone: Zone<'_>) -> Option<bool> {
    let (mut is_empty, mut has_fitting_item) = (true, false);
    let is_found = items.any(&mut |_, item| {
        let result = equal(&item, wanted, zone, 0).or_else(|| match item {
            Datum::List(_) | Datum::Object(_) => has_text(&item, wanted),
            _ => None,
        });
        (is_empty, has_fitting_item) = (false, has_fitting_item || result.is_some());
        result == Some(true)
    });
    (is_empty || has_fitting_item).then_some(is_found)
}

fn equal(left: &Datum<'_>, right: &Datum<'_>, zone: Zone<'_>, depth: usize) -> Option<bool> {
    Some(match (left, right) {
        (Datum::Null, other) | (other, Datum::Null) => matches!(other, Datum::Null),
        (Datum::Boolean(left), Datum::Boolean(right)) => left == right,
        (Datum::Boolean(value), Datum::Text(text)) | (Datum::Text(text), Datum::Boolean(value)) => {
            text.parse::<bool>().ok()? == *value
        }
        (Datum::Text(left), Datum::Text(right)) => {
            // Only times of day have several spellings: `2026-03` is not `2026-03-01`, and `007` is not `7`.
            let moment = |text: &str| Moment::parse(text).filter(|_| text.contains(':'));
            left == right
                || moment(right).is_some_and(|right| moment(left).is_some_and(|left| left.order(right, zone).is_eq()))
        }
        (Datum::Bytes(bytes), Datum::Text(text)) | (Datum::Text(text), Datum::Bytes(bytes)) => {
            *bytes == text.as_bytes() || (text.len() == bytes.len().div_ceil(3) * 4 && BASE64.encode(bytes) == *text)
        }
        (Datum::List(left), Datum::List(right)) | (Datum::Object(left), Datum::Object(right)) if depth < MAX_DEPTH => {
            let (left, right) = (sorted_members(*left), sorted_members(*right));
            left.len() == right.len()
                && left.iter().zip(&right).all(|((left_name, left), (right_name, right))| {
                    left_name == right_name && equal(left, right, zone, depth + 1) == Some(true)
                })
        }
        _ => match order(left, right, zone) {
            Order::Known(order) => order.is_eq(),
            Order::Unordered => false,
            Order::Mismatch => return None,
        },
    })
}

fn sorted_members(container: Container<'_>) -> Vec<(String, Datum<'_>)> {
    let mut members = Vec::new();
    container.any(&mut |name, member| {
        members.push((name.to_owned(), member));
        false
    });
    members.sort_by(|(left, _), (right, _)| left.cmp(right));
    members
}

/// Compares two times or two numbers as such, and other strings lexicographically. A timestamp is comparable only with a time.
fn text_order(left: &str, right: &str, zone: Zone<'_>) -> Option<Ordering> {
    match (Moment::parse(left), Moment::parse(right)) {
        (Some(left), Some(right)) => Some(left.order(right, zone)),
        (Some(moment), None) if moment.has_offset && !is_year(right) => None,
        (None, Some(moment)) if moment.has_offset && !is_year(left) => None,
        _ if is_number(left) && is_number(right) => Number::Written(left).order(Number::Written(right)),
        _ => Some(left.cmp(right)),
    }
}

fn is_year(text: &str) -> bool {
    text.len() == 4 && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Compares times, bytes and numbers. A number also fits numeric text, and the underlying number of a time.
fn order(left: &Datum<'_>, right: &Datum<'_>, zone: Zone<'_>) -> Order {
    let known = |order: Option<Ordering>| order.map_or(Order::Mismatch, Order::Known);
    match (left, right) {
        (Datum::Time(time, units), Datum::Time(other, other_units)) => {
            Order::Known(Moment::of(*time, *units).order(Moment::of(*other, *other_units), zone))
        }
        (Datum::Time(time, units), Datum::Text(text)) => {
            known(Moment::parse_as(*time, text).map(|moment| Moment::of(*time, *units).order(moment, zone)))
        }
        (Datum::Time(_, units), Datum::Integer(number)) => Order::Known(units.cmp(number)),
        (_, Datum::Time(..)) => match order(right, left, zone) {
            Order::Known(order) => Order::Known(order.reverse()),
            other => other,
        },
        (Datum::Bytes(left), Datum::Bytes(right)) => Order::Known(left.cmp(right)),
        _ => match Number::of(left).zip(Number::of(right)) {
            Some((left, right)) => left.order(right).map_or(Order::Unordered, Order::Known),
            None => Order::Mismatch,
        },
    }
}
