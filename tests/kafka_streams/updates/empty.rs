//! A group whose last row is retracted is deleted, whatever its functions are.

use super::Input;
use super::extremes::by_prefix;
use super::queries::{Expected, Query, counts, each, minutes, select, sums};

pub(super) const QUERIES: &[Query] = &[
    // If an empty group were emitted, this flow would divide by zero.
    Query {
        stages: &[
            "by-rest: { from: stock, key_by: event % 4 }",
            "rest-parts: { from: by-rest, into: ranks, aggregate: { low: sum(event), n: count() } }",
            "rest-mean: { from: rest-parts, map: low.unwrap_or(0) / n, into: long }",
        ],
        batch: |input| by_remainder(input, |rows| rows.iter().sum::<i64>() / size(rows)),
    },
    // None of these functions reveals the number of rows, so a result of 0 does not mean that the group is empty.
    Query {
        stages: &["rest-zero: { from: by-rest, aggregate: sum(event * 0), into: long }"],
        batch: |input| by_remainder(input, |_| 0),
    },
    Query {
        stages: &["rest-many: { from: by-rest, aggregate: count(filter = event > 9), into: long }"],
        batch: |input| by_remainder(input, |rows| rows.iter().map(|row| i64::from(*row > 9)).sum()),
    },
    Query {
        stages: &["rest-kinds: { from: by-rest, aggregate: count_distinct(event * 0), into: long }"],
        batch: |input| by_remainder(input, |_| 1),
    },
    Query {
        stages: &[
            "all-rests: { from: rest-zero, key_by: '\"all\"' }",
            "rests: { from: all-rests, aggregate: count(), into: long }",
        ],
        batch: |input| {
            let remainders = by_remainder(input, |_| 1).into_values().flatten().reduce(|all, one| all + one);
            [("all".to_owned(), remainders)].into()
        },
    },
    Query {
        stages: &["own-losses: { from: losses, aggregate: sum(event), into: long }"],
        batch: |input| select(&sums(input), |sum| sum < 0),
    },
    Query {
        stages: &["counted-losses: { from: own-losses, join: counts, map: other, into: long }"],
        batch: |input| each(|key| counts(input).get(key).copied().filter(|_| sums(input)[key] < 0)),
    },
    // Windows.
    Query {
        stages: &["good-sum: { from: good-minutes, window: { tumbling: 1h }, aggregate: sum(n), into: long }"],
        batch: good_sums,
    },
    Query {
        stages: &[
            "final-sum: { from: good-minutes, window: { tumbling: 15m, emit: final }, aggregate: sum(n), into: long }",
        ],
        batch: good_sums,
    },
];

/// Groups the stock rows by their value modulo 4.
fn by_remainder(input: &Input, result: fn(&[i64]) -> i64) -> Expected {
    let group = |remainder: i64| {
        let rows: Vec<i64> = input.stock.values().copied().filter(|row| row % 4 == remainder).collect();
        (remainder.to_string(), (!rows.is_empty()).then(|| result(&rows)))
    };
    (0..4).map(group).collect()
}

fn size(rows: &[i64]) -> i64 {
    rows.iter().map(|_| 1).sum()
}

fn good_sums(input: &Input) -> Expected {
    by_prefix(&minutes(input), 2, |sums| sums.iter().copied().filter(|sum| *sum > 0).reduce(|all, one| all + one))
}
