//! `min`, `max` and `count_distinct` over the results of another aggregation.

use std::collections::BTreeSet;

use super::Rows;
use super::queries::{Expected, Query, counts, each, groups, minutes, select, sums};

pub(super) const QUERIES: &[Query] = &[
    Query {
        stages: &[
            "shop-sums: { from: sums, key_by: \"&key[..1]\" }",
            "highest-sum: { from: shop-sums, aggregate: max(event), into: long }",
        ],
        batch: |input| by_prefix(&sums(input), 1, |values| values.iter().max().copied()),
    },
    Query {
        stages: &["fewest: { from: shops, aggregate: min(event), into: long }"],
        batch: |input| by_prefix(&counts(input), 1, |values| values.iter().min().copied()),
    },
    Query {
        stages: &["kinds: { from: shops, aggregate: count_distinct(event), into: long }"],
        batch: |input| by_prefix(&counts(input), 1, |values| BTreeSet::from_iter(values).len().try_into().ok()),
    },
    // A group without rows is deleted.
    Query {
        stages: &[
            "shop-losses: { from: losses, key_by: \"&key[..1]\" }",
            "least-loss: { from: shop-losses, aggregate: max(event), into: long }",
        ],
        batch: |input| least_losses(&sums(input)),
    },
    Query {
        stages: &["lone-loss: { from: losses, aggregate: max(event), into: long }"],
        batch: |input| select(&sums(input), |sum| sum < 0),
    },
    Query {
        stages: &[
            "all-losses: { from: least-loss, key_by: '\"all\"' }",
            "loss-sum: { from: all-losses, aggregate: sum(event), into: long }",
        ],
        batch: |input| groups(least_losses(&sums(input)).into_values().flatten().map(|loss| ("all".to_owned(), loss))),
    },
    Query {
        stages: &[
            "loss-ranks: { from: shop-losses, into: ranks, aggregate: { high: max(event), n: count_distinct(event) } }",
            "loss-rank: { from: loss-ranks, filter: high.is_some() }",
            "nullable-loss: { from: loss-rank, map: high.unwrap_or(1), into: long }",
        ],
        batch: |input| least_losses(&sums(input)),
    },
    Query {
        stages: &[
            "own-loss: { from: losses, aggregate: min(event), into: long }",
            "priced-loss: { from: prices, join: own-loss, map: event * other, into: long }",
        ],
        batch: |input| each(|key| Some(input.prices.get(key)? * sums(input).get(key).filter(|sum| **sum < 0)?)),
    },
    Query {
        stages: &["worst-minute: { from: minutes, window: { tumbling: 1h }, aggregate: min(n), into: long }"],
        batch: |input| by_prefix(&minutes(input), 2, |values| values.iter().min().copied()),
    },
    Query {
        stages: &["least-gain: { from: good-minutes, window: { tumbling: 1h }, aggregate: min(n), into: long }"],
        batch: |input| by_prefix(&minutes(input), 2, least_gain),
    },
    Query {
        stages: &[
            "final-gain: { from: good-minutes, window: { tumbling: 15m, emit: final }, aggregate: min(n), into: long }",
        ],
        batch: |input| by_prefix(&minutes(input), 2, least_gain),
    },
];

/// Groups rows by the first `length` characters of their keys.
pub(super) fn by_prefix(rows: &Rows, length: usize, result: fn(&[i64]) -> Option<i64>) -> Expected {
    let mut groups = Rows::<Vec<i64>>::new();
    for (key, value) in rows {
        groups.entry(key[..length].to_owned()).or_default().push(*value);
    }
    groups.into_iter().map(|(key, values)| (key, result(&values))).collect()
}

fn least_losses(sums: &Rows) -> Expected {
    by_prefix(sums, 1, |values| values.iter().copied().filter(|sum| *sum < 0).max())
}

fn least_gain(values: &[i64]) -> Option<i64> {
    values.iter().copied().filter(|sum| *sum > 0).min()
}
