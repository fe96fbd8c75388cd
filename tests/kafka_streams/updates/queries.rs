//! Flows over updates, each with the batch computation that it must equal.

use super::{Input, KEYS, Rows, START};

/// A flow, and the last value that each key must have in its output.
pub(super) struct Query {
    /// The last stage is the result.
    pub(super) stages: &'static [&'static str],
    pub(super) batch: fn(&Input) -> Expected,
}

/// `None` for a key that must be absent or deleted.
pub(super) type Expected = Rows<Option<i64>>;

impl Query {
    pub(super) fn result(&self) -> &'static str {
        self.stages.last().and_then(|stage| stage.split(':').next()).expect("a query has stages")
    }
}

/// The stages that several queries read.
pub(super) const SHARED: &[&str] = &[
    "sales: { source: sales }",
    "stock: { table: stock }",
    "prices: { table: prices }",
    "bosses: { table: bosses }",
    "counts: { from: sales, aggregate: count(), into: long }",
    "sums: { from: sales, aggregate: sum(event), into: long }",
    "many: { from: stock, filter: event > 9 }",
    "few: { from: stock, filter: event <= 9 }",
    "minutes: { from: sales, window: { tumbling: 1m, grace: 10s }, into: win, aggregate: { start: window.start, n: sum(event) } }",
    "visits: { from: sales, window: { session: 10s, grace: 10s }, into: win, aggregate: { start: window.start, n: count() } }",
];

pub(super) const QUERIES: &[Query] = &[
    // Aggregates of aggregates.
    Query {
        stages: &[
            "shops: { from: counts, key_by: \"&key[..1]\" }",
            "shop-counts: { from: shops, aggregate: sum(event), into: long }",
        ],
        batch: |input| groups(input.sales.iter().map(|(key, ..)| (key[..1].to_owned(), 1))),
    },
    Query {
        stages: &[
            "by-count: { from: counts, key_by: event }",
            "histogram: { from: by-count, aggregate: count(), into: long }",
        ],
        batch: |input| groups(counts(input).into_values().map(|count| (count.to_string(), 1))),
    },
    // Both aggregations may defer their updates, because nothing else reads them.
    Query {
        stages: &[
            "tallies: { from: sales, aggregate: count(), into: long }",
            "by-tally: { from: tallies, key_by: event % 3 }",
            "remainders: { from: by-tally, aggregate: count(), into: long }",
        ],
        batch: |input| groups(counts(input).into_values().map(|count| ((count % 3).to_string(), 1))),
    },
    Query {
        stages: &[
            "totals: { from: sums, into: total, map: { n: event } }",
            "gains: { from: totals, filter: n > 0 }",
            "all-gains: { from: gains, key_by: '\"all\"' }",
            "gain: { from: all-gains, aggregate: sum(n), into: long }",
        ],
        batch: |input| groups(sums(input).into_values().filter(|sum| *sum > 0).map(|sum| ("all".to_owned(), sum))),
    },
    Query {
        stages: &[
            "units: { from: counts, flat_map: 0..event, into: long }",
            "by-unit: { from: units, key_by: event }",
            "reached: { from: by-unit, aggregate: count(), into: long }",
        ],
        batch: |input| groups(counts(input).into_values().flat_map(|count| 0..count).map(|unit| (unit.to_string(), 1))),
    },
    // Filters downstream of a sum.
    Query {
        stages: &["losses: { from: sums, filter: event < 0 }"],
        batch: |input| select(&sums(input), |sum| sum < 0),
    },
    Query { stages: &["no-losses: { else: losses }"], batch: |input| select(&sums(input), |sum| sum >= 0) },
    Query {
        stages: &["calm-sums: { from: sums, suppress: 20s }", "calm-losses: { from: calm-sums, filter: event < 0 }"],
        batch: |input| select(&sums(input), |sum| sum < 0),
    },
    Query {
        stages: &["upper: { from: losses, key_by: key.to_uppercase() }"],
        batch: |input| {
            select(&sums(input), |sum| sum < 0).into_iter().map(|(key, row)| (key.to_uppercase(), row)).collect()
        },
    },
    Query {
        stages: &[
            "calm-stock: { from: stock, suppress: 20s }",
            "stock-shops: { from: calm-stock, key_by: \"&key[..1]\" }",
            "shop-stock: { from: stock-shops, aggregate: sum(event), into: long }",
        ],
        batch: |input| groups(input.stock.iter().map(|(key, row)| (key[..1].to_owned(), *row))),
    },
    // Windows.
    Query {
        stages: &["hours: { from: minutes, window: { tumbling: 1h }, aggregate: sum(n), into: long }"],
        batch: |input| select(&sums(input), |_| true),
    },
    Query {
        stages: &[
            "quarters: { from: minutes, window: { tumbling: 15m, emit: final }, aggregate: count(), into: long }",
        ],
        batch: |input| groups(minutes(input).into_keys().map(|window| (window[..2].to_owned(), 1))),
    },
    Query {
        stages: &[
            "good-minutes: { from: minutes, filter: n > 0 }",
            "calm-minutes: { from: good-minutes, suppress: 20s }",
            "minute-keys: { from: calm-minutes, key_by: 'format!(\"{key}@{}\", start.0)' }",
            "by-minute: { from: minute-keys, map: n, into: long }",
        ],
        batch: |input| minutes(input).into_iter().map(|(window, sum)| (window, (sum > 0).then_some(sum))).collect(),
    },
    Query {
        stages: &[
            "visit-keys: { from: visits, key_by: 'format!(\"{key}@{}\", start.0)' }",
            "by-visit: { from: visit-keys, map: n, into: long }",
        ],
        batch: sessions,
    },
    Query {
        stages: &[
            "calm-visits: { from: visits, suppress: 15s }",
            "calm-keys: { from: calm-visits, key_by: 'format!(\"{key}@{}\", start.0)' }",
            "by-calm-visit: { from: calm-keys, map: n, into: long }",
        ],
        batch: sessions,
    },
    Query {
        stages: &["visit-count: { from: visits, aggregate: count(), into: long }"],
        batch: |input| {
            groups(sessions(input).into_iter().filter_map(|(window, n)| n.map(|_| (window[..2].to_owned(), 1))))
        },
    },
    Query {
        stages: &[
            "slides: { from: sales, window: { sliding: 30s, grace: 10s }, aggregate: count(), into: long }",
            "slide-sum: { from: slides, aggregate: sum(event), into: long }",
        ],
        batch: |input| {
            groups(KEYS.iter().flat_map(|key| {
                let times: Vec<i64> = times(input, key).into_iter().map(|time| time * 1000).collect();
                // One window ends with each record, and one starts right after it.
                let starts: std::collections::BTreeSet<i64> =
                    times.iter().flat_map(|time| [time - 30_000, time + 1]).collect();
                let count = move |start: i64| {
                    times.iter().filter(|time| (start..=start + 30_000).contains(time)).map(|_| 1).sum()
                };
                starts.into_iter().map(move |start| ((*key).to_owned(), count(start)))
            }))
        },
    },
    Query {
        stages: &[
            "shifted: { from: sales, window: { tumbling: 30s, offset: 7s, grace: 10s }, aggregate: sum(event), into: long }",
            "outer: { from: shifted, window: { tumbling: 1m, offset: -23s, grace: 10s }, into: win, aggregate: { start: window.start, n: sum(event) } }",
            "outer-keys: { from: outer, key_by: 'format!(\"{key}@{}\", start.0)' }",
            "by-outer: { from: outer-keys, map: n, into: long }",
        ],
        batch: |input| {
            groups(input.sales.iter().map(|(key, time, value)| (window_key(key, (time + 23) / 60 * 60 - 23), *value)))
        },
    },
    // Filters, ranks and extremes. `digits` packs several results into one number.
    Query {
        stages: &[
            "chosen: { from: sales, into: ranks, aggregate: { low: 'sum(event, filter = event < -6)', high: 'min(event, filter = event > 5)', n: count(filter = event % 2 == 0) } }",
            "chosen-digits: { from: chosen, into: long, map: (low.unwrap_or(1) * 100 + high.unwrap_or(1)) * 100 + n }",
        ],
        batch: |input| {
            each(|key| {
                let values = || input.sales.iter().filter(|sale| sale.0 == key).map(|sale| sale.2);
                let low = values().filter(|value| *value < -6).reduce(|sum, value| sum + value).unwrap_or(1);
                let high = values().filter(|value| *value > 5).min().unwrap_or(1);
                values().next().map(|_| digits([low, high, values().map(|value| i64::from(value % 2 == 0)).sum()]))
            })
        },
    },
    Query {
        stages: &[
            "nearest: { from: sales, into: long, aggregate: 'min_by(event, (event.abs(), std::cmp::Reverse(event)))' }",
        ],
        batch: |input| {
            each(|key| {
                input
                    .sales
                    .iter()
                    .filter(|sale| sale.0 == key)
                    .map(|sale| sale.2)
                    .min_by_key(|value| (value.abs(), -value))
            })
        },
    },
    Query {
        stages: &[
            "best-sales: { from: sales, window: { session: 10s, grace: 10s, emit: final }, into: ranks, aggregate: { top: 'max_by(event, event, limit = 2)' } }",
            "best-sum: { from: best-sales, into: long, aggregate: sum(top.iter().sum::<i64>()) }",
        ],
        batch: |input| {
            let mut sales = input.sales.clone();
            sales.sort();
            let sessions = sales.chunk_by(|one, next| one.0 == next.0 && next.1 - one.1 <= 10);
            groups(
                sessions
                    .map(|session| (session[0].0.clone(), largest(session.iter().map(|sale| sale.2), 2).iter().sum())),
            )
        },
    },
    Query {
        stages: &[
            "all-sums: { from: sums, key_by: '\"all\"' }",
            "leaders: { from: all-sums, into: ranks, aggregate: { top: 'max_by(event, event, limit = 3, filter = event != 0)' } }",
            "leader-digits: { from: leaders, into: long, map: 'top.iter().fold(0, |all, one| all * 100 + one)' }",
        ],
        batch: |input| {
            let top = largest(sums(input).into_values().filter(|sum| *sum != 0), 3);
            input.sales.iter().take(1).map(|_| ("all".to_owned(), Some(digits(top.clone())))).collect()
        },
    },
    Query {
        stages: &[
            "all-stock: { from: stock, key_by: '\"all\"' }",
            "spread: { from: all-stock, into: ranks, aggregate: { low: min(event), high: max(event), n: count_distinct(event / 5) } }",
            "spread-digits: { from: spread, into: long, map: (low.unwrap_or(0) * 100 + high.unwrap_or(0)) * 100 + n }",
        ],
        batch: |input| {
            let rows = || input.stock.values().copied();
            let distinct = sum_by_key(rows().map(|row| ((row / 5).to_string(), 0))).values().map(|_| 1).sum();
            rows()
                .min()
                .zip(rows().max())
                .map(|(low, high)| ("all".to_owned(), Some(digits([low, high, distinct]))))
                .into_iter()
                .collect()
        },
    },
    // Merges.
    Query { stages: &["both: { merge: [many, few] }"], batch: |input| select(&input.stock, |_| true) },
    Query {
        stages: &[
            "odd: { from: stock, filter: event % 2 == 1 }",
            "inner: { merge: [few, odd] }",
            "overlap: { merge: [inner, many] }",
            "overlap-sum: { from: overlap, aggregate: sum(event), into: long }",
        ],
        batch: |input| groups(input.stock.iter().map(|(key, row)| (key.clone(), row * (1 + row % 2)))),
    },
    Query {
        stages: &["odd-or-many: { merge: [odd, many] }"],
        batch: |input| select(&input.stock, |row| row % 2 == 1 || row > 9),
    },
    Query {
        stages: &[
            "many-table: { to_table: many }",
            "few-table: { to_table: few }",
            "stored: { merge: [many-table, few-table] }",
        ],
        batch: |input| select(&input.stock, |_| true),
    },
    Query {
        stages: &[
            "calm-gains: { from: calm-sums, filter: event >= 0 }",
            "calm-all: { merge: [calm-gains, calm-losses] }",
        ],
        batch: |input| select(&sums(input), |_| true),
    },
    // Joins.
    Query {
        stages: &["worth: { from: sums, join: prices, map: event * other, into: long }"],
        batch: |input| each(|key| Some(sums(input).get(key)? * input.prices.get(key)?)),
    },
    Query {
        stages: &["mean: { from: sums, join: counts, map: event * 100 / other, into: long }"],
        batch: |input| each(|key| Some(sums(input).get(key)? * 100 / counts(input).get(key)?)),
    },
    Query {
        stages: &["squares: { from: stock, join: stock, map: event * other, into: long }"],
        batch: |input| each(|key| input.stock.get(key).map(|row| row * row)),
    },
    Query {
        stages: &[
            "doubles: { from: stock, join: many, map: event + other, into: long }",
            "all-doubles: { from: doubles, key_by: '\"all\"' }",
            "double-sum: { from: all-doubles, aggregate: sum(event), into: long }",
        ],
        batch: |input| groups(input.stock.values().filter(|row| **row > 9).map(|row| ("all".to_owned(), 2 * row))),
    },
    Query {
        stages: &[
            "sides: { from: many, join: few, kind: outer, map: event.unwrap_or(0) - other.unwrap_or(0), into: long }",
        ],
        batch: |input| each(|key| input.stock.get(key).map(|row| if *row > 9 { *row } else { -row })),
    },
    Query {
        stages: &[
            "priced: { from: stock, join: prices, map: event * other, into: long }",
            "nested: { from: priced, join: squares, map: event + other, into: long }",
            "nested-sum: { from: nested, aggregate: sum(event), into: long }",
        ],
        batch: |input| {
            groups(
                input.stock.iter().filter_map(|(key, row)| Some((key.clone(), row * (input.prices.get(key)? + row)))),
            )
        },
    },
    Query {
        stages: &[
            "copied: { from: many-table, join: stock, map: event + other, into: long }",
            "copied-sum: { from: copied, aggregate: sum(event), into: long }",
        ],
        batch: |input| groups(input.stock.iter().filter(|(_, row)| **row > 9).map(|(key, row)| (key.clone(), 2 * row))),
    },
    Query {
        stages: &[
            "grand: { from: bosses, join: bosses, on: event, map: other, into: string }",
            "above: { from: bosses, join: grand, map: i64::from(event == other), into: long }",
        ],
        batch: |input| {
            each(|key| input.bosses.get(key).and_then(|boss| Some(i64::from(boss == input.bosses.get(boss)?))))
        },
    },
    Query {
        stages: &[
            "by-grand: { from: grand, key_by: event }",
            "reports: { from: by-grand, aggregate: count(), into: long }",
        ],
        batch: |input| groups(input.bosses.values().filter_map(|boss| Some((input.bosses.get(boss)?.clone(), 1)))),
    },
    Query {
        stages: &["boss-sales: { from: bosses, join: sums, on: event, map: other, into: long }"],
        batch: |input| each(|key| sums(input).get(input.bosses.get(key)?).copied()),
    },
    // A record updates a table before the same record looks that table up.
    Query {
        stages: &["ordinal: { from: sales, join: counts, kind: left, map: other.unwrap_or(0), into: long }"],
        batch: |input| select(&counts(input), |_| true),
    },
    Query {
        stages: &[
            "deliveries: { source: stock }",
            "echo: { from: deliveries, join: many-table, kind: left, map: other.unwrap_or(0), into: long }",
        ],
        batch: |input| {
            input.stock.iter().map(|(key, row)| (key.clone(), Some(if *row > 9 { *row } else { 0 }))).collect()
        },
    },
];

/// A test that checks every output record: one change at the top of a diamond gives one change at its bottom.
pub(super) const SEQUENCES: &str = "      a diamond emits no intermediate result:
        given:
          - { in: stock, key: a1, value: 1 }
          - { in: stock, key: a1, value: 10 }
          - { in: stock, key: a1, value: null }
        expect:
          NAME-both: [{ key: a1, value: 1 }, { key: a1, value: 10 }, { key: a1, value: null }]
          NAME-sides: [{ key: a1, value: -1 }, { key: a1, value: 10 }, { key: a1, value: null }]
";

/// `SELECT key, SUM(value) GROUP BY key`. Keys without rows are not compared.
pub(super) fn groups(rows: impl Iterator<Item = (String, i64)>) -> Expected {
    sum_by_key(rows).into_iter().map(|(key, sum)| (key, Some(sum))).collect()
}

fn digits(values: impl IntoIterator<Item = i64>) -> i64 {
    values.into_iter().fold(0, |all, one| all * 100 + one)
}

/// `ORDER BY value DESC LIMIT limit`.
fn largest(values: impl Iterator<Item = i64>, limit: usize) -> Vec<i64> {
    let mut values: Vec<i64> = values.collect();
    values.sort_unstable_by(|one, other| other.cmp(one));
    values.truncate(limit);
    values
}

fn sum_by_key(rows: impl Iterator<Item = (String, i64)>) -> Rows {
    let mut sums = Rows::new();
    rows.for_each(|(key, value)| *sums.entry(key).or_default() += value);
    sums
}

pub(super) fn each(row: impl Fn(&str) -> Option<i64>) -> Expected {
    KEYS.iter().map(|key| ((*key).to_owned(), row(key))).collect()
}

pub(super) fn select(rows: &Rows, condition: impl Fn(i64) -> bool) -> Expected {
    each(|key| rows.get(key).copied().filter(|row| condition(*row)))
}

pub(super) fn counts(input: &Input) -> Rows {
    sum_by_key(input.sales.iter().map(|(key, ..)| (key.clone(), 1)))
}

pub(super) fn sums(input: &Input) -> Rows {
    sum_by_key(input.sales.iter().map(|(key, _, value)| (key.clone(), *value)))
}

pub(super) fn window_key(key: &str, start: i64) -> String {
    format!("{key}@{}", START + start * 1000)
}

pub(super) fn minutes(input: &Input) -> Rows {
    sum_by_key(input.sales.iter().map(|(key, time, value)| (window_key(key, time / 60 * 60), *value)))
}

fn times(input: &Input, key: &str) -> Vec<i64> {
    let mut times: Vec<i64> = input.sales.iter().filter(|sale| sale.0 == key).map(|(_, time, _)| *time).collect();
    times.sort_unstable();
    times
}

/// The size of each session, by its start time. The time of any other record maps to `None`.
fn sessions(input: &Input) -> Expected {
    let mut expected: Expected = input.sales.iter().map(|(key, time, _)| (window_key(key, *time), None)).collect();
    for key in KEYS {
        for session in times(input, key).chunk_by(|earlier, later| later - earlier <= 10) {
            expected.insert(window_key(key, session[0]), i64::try_from(session.len()).ok());
        }
    }
    expected
}
