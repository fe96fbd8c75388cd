//! Flows that use the event time and the window of a record, a time zone, or a grace period in a lookup.

use super::START;
use super::queries::{Query, groups, minutes, select, sums};

pub(super) const QUERIES: &[Query] = &[
    Query {
        stages: &[
            "recent: { from: sales, filter: event_time.0 % 2000 == 0 }",
            "recent-shops: { from: recent, key_by: \"&key[..1]\" }",
            "time-sum: { from: recent-shops, aggregate: sum(event_time.0), into: long }",
        ],
        batch: |input| {
            let even = input.sales.iter().filter(|(_, time, _)| time % 2 == 0);
            groups(even.map(|(key, time, _)| (key[..1].to_owned(), START + time * 1000)))
        },
    },
    Query {
        stages: &[
            "weighted: { from: minutes, map: n * (window.end.0 - window.start.0), into: long }",
            "by-start: { from: weighted, key_by: window.start.0 }",
            "start-sums: { from: by-start, aggregate: sum(event), into: long }",
        ],
        batch: |input| groups(minutes(input).into_iter().map(|(window, sum)| (window[3..].to_owned(), sum * 60_000))),
    },
    Query {
        stages: &[
            "local-days: { from: minutes, window: { tumbling: 1d, time_zone: Asia/Kolkata }, aggregate: sum(n), into: long }",
        ],
        batch: |input| select(&sums(input), |_| true),
    },
    // The rows of the table are out of order, so a delivery can precede the sale that it must find.
    Query {
        stages: &[
            "last-sale: { to_table: sales, history: 10s }",
            "sale-before: { from: deliveries, join: last-sale, grace: 10s, kind: left, map: other.unwrap_or(100), into: long }",
            "sales-before: { from: sale-before, aggregate: sum(event), into: long }",
        ],
        batch: |input| {
            groups(input.deliveries.iter().map(|(key, time)| {
                let earlier = input.sales.iter().filter(|sale| sale.0 == *key && sale.1 <= *time);
                (key.clone(), earlier.max_by_key(|sale| sale.1).map_or(100, |sale| sale.2))
            }))
        },
    },
];
