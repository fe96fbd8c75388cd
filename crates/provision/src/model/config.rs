//! Compares and formats the values of configs.
//!
//! Kafka normalizes values: it returns `TRUE` as `true`, and `compact, delete` as `compact,delete`. A plan that
//! compared strings would never become empty, and would report false risks.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;
use serde::{Deserialize, Serialize};

use crate::text::arrow;

/// The overrides that are left alone although the manifest does not declare them: the throttles that a partition
/// reassignment sets while it runs.
pub const KEPT_CONFIG: [&str; 2] = ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];

/// The number of replicas that must have a record before a write with `acks=all` is acknowledged.
pub(crate) const MIN_ISR: &str = "min.insync.replicas";

/// The configs whose value is an unordered list.
const SETS: [&str; 3] =
    ["cleanup.policy", "leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];

/// The configs for which a negative value means unlimited.
const UNLIMITED_BELOW_ZERO: [&str; 2] = ["retention.ms", "retention.bytes"];

/// A value of an override before and after; absent means that the broker's default applies.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Override {
    /// The current value.
    pub before: Option<String>,
    /// The new value.
    pub after: Option<String>,
    /// The default that applies where `before` or `after` is absent, if known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub default: Option<String>,
}

/// The limit that a config sets. Unlimited is greater than any number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Limit {
    /// At most this many milliseconds, bytes or replicas.
    Of(i64),
    /// Unlimited.
    None,
}

/// Parses the value of a config as a limit; `None` if it is not an integer.
pub fn limit(key: &str, value: &str) -> Option<Limit> {
    let number = value.trim().parse::<i64>().ok()?;
    let is_unlimited = number == i64::MAX || (number < 0 && UNLIMITED_BELOW_ZERO.contains(&key));
    Some(if is_unlimited { Limit::None } else { Limit::Of(number) })
}

/// The items of a list value such as `compact,delete`.
pub fn words(value: &str) -> BTreeSet<&str> {
    value.split(',').map(str::trim).filter(|word| !word.is_empty()).collect()
}

/// Whether Kafka reads both strings as the same value of this config.
pub fn same_value(key: &str, one: &str, other: &str) -> bool {
    let (one, other) = (one.trim(), other.trim());
    (SETS.contains(&key) && words(one) == words(other))
        || one == other
        || limit(key, one).is_some_and(|limit_of_one| limit(key, other) == Some(limit_of_one))
        || same_fraction(one, other)
        || same_boolean(one, other)
}

/// Whether two sets of overrides are the same.
pub fn same_config(one: &BTreeMap<String, String>, other: &BTreeMap<String, String>) -> bool {
    let same = |(key, value): (&String, &String)| other.get(key).is_some_and(|other| same_value(key, value, other));
    one.len() == other.len() && one.iter().all(same)
}

/// Whether both are the same number, such as `.5` and `0.5` for `min.cleanable.dirty.ratio`.
fn same_fraction(one: &str, other: &str) -> bool {
    let is_whole = |text: &str| text.parse::<i64>().is_ok();
    !(is_whole(one) && is_whole(other))
        && matches!((one.parse::<f64>(), other.parse::<f64>()), (Ok(one), Ok(other)) if one.total_cmp(&other).is_eq())
}

fn same_boolean(one: &str, other: &str) -> bool {
    one.eq_ignore_ascii_case(other) && matches!(one.to_ascii_lowercase().as_str(), "true" | "false")
}

/// Whether Kafka before 3.6 lacks a config, and behaves as if it had this value. The internal topics of processors set
/// such a config.
pub(crate) fn is_implied_before_3_6(key: &str, value: &str) -> bool {
    key == "message.timestamp.after.max.ms" && value.trim().parse() == Ok(i64::MAX)
}

pub(crate) fn swapped(config: &BTreeMap<String, Override>) -> BTreeMap<String, Override> {
    let swap = |value: &Override| {
        let Override { before, after, default } = value.clone();
        Override { before: after, after: before, default }
    };
    config.iter().map(|(key, value)| (key.clone(), swap(value))).collect_map()
}

/// Formats the old and new value of an override, with the default where there is none.
pub(crate) fn override_text(value: &Override) -> String {
    let default =
        value.default.as_ref().map_or_else(|| "(default)".to_owned(), |default| format!("{default} (default)"));
    let shown = |side: &Option<String>| side.clone().unwrap_or_else(|| default.clone());
    arrow(&shown(&value.before), &shown(&value.after))
}
