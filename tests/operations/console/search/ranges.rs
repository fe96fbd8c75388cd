//! Checks time ranges against a plain comparison of timestamps, and that displayed values can be pasted back.

use serde_json::Value;

use super::{Fixture, offsets, record, send, topic};

/// 2023-10-29 00:00 UTC. Berlin's clocks go back from 03:00 to 02:00 one hour later.
const START: i64 = 1_698_537_600_000;

/// The timestamp of an offset: every second of two hours at most once, out of order.
fn timestamp(offset: i64) -> i64 {
    START + offset * 1_373 % 7_200 * 1000
}

/// The sorted offsets on all pages of a search.
fn all_pages(fixture: &Fixture, query: &str) -> Vec<i64> {
    let (mut found, mut cursor) = (Vec::new(), String::new());
    loop {
        let page = fixture.search(&format!("/api/topics/orders/scan?{}&cursor={cursor}", query.replace(' ', "%20")));
        found.extend(offsets(&page));
        let Some(next) = page["topics"][0]["next"].as_str() else { break };
        next.clone_into(&mut cursor);
    }
    found.sort_unstable();
    found
}

#[test]
fn a_time_range_selects_exactly_its_records_even_if_timestamps_are_out_of_order() {
    let fixture = Fixture::start(&[topic("orders", 1)]);
    send(&fixture.producer, (0..1_500).map(|offset| record("orders", "k").timestamp(timestamp(offset))));
    let between = |from: i64, to: i64| -> Vec<i64> {
        (0..1_500)
            .filter(|offset| (START + from * 60_000..=START + to * 60_000).contains(&timestamp(*offset)))
            .collect()
    };
    for (query, expected) in [
        ("from=2023-10-29 00:10&to=2023-10-29 00:20:00.000", between(10, 20)),
        ("to=2023-10-29T00:05:00Z", between(0, 5)),
        ("from=1698544500000", between(115, 120)),
        ("from_time=2023-10-29T05:40&to_time=2023-10-29T05:45:00&from=10m&zone=Asia/Kolkata", between(10, 15)),
        ("from=2023-10-29 02:55 %2B02:00&to=2023-10-29 02:05:00 %2B01:00&zone=Europe/Berlin", between(55, 65)),
        ("from=1,490&to=0:1492", vec![1_490, 1_491, 1_492]),
        ("from=orders:0:1498", vec![1_498, 1_499]),
    ] {
        assert!(!expected.is_empty(), "{query}");
        assert_eq!(all_pages(&fixture, query), expected, "{query}");
    }

    // Offset 3 is in the hour that Berlin repeats.
    for zone in ["", "Europe/Berlin", "America/St_Johns"] {
        let page = fixture.page(&format!("/topics/orders?partition=0&offset=3&zone={zone}"));
        let time = page.split("<time datetime=").nth(1).and_then(|rest| rest.split(['>', '<']).nth(1));
        let time = time.expect("the page shows a time").replace('+', "%2B");
        assert_eq!(all_pages(&fixture, &format!("from={time}&to={time}&zone={zone}")), [3], "{time}");
    }

    for (query, message) in [
        ("from=2023-10-29T01:00&to=2023-10-29T00:59", "is before the start"),
        ("from=10&to=9", "is before the start"),
        ("from=2023-10-29T02:30&zone=Europe/Berlin", "occurs twice in Europe/Berlin"),
        ("to=2023-03-26T02:30&zone=Europe/Berlin", "does not exist in Europe/Berlin"),
        ("filter=timestamp%3E2023-10-29T02:30:00&zone=Europe/Berlin", "skips or repeats"),
        ("zone=Mars/Olympus", "is not a time zone"),
        ("from=09:30", "is not a valid start position"),
        ("from=payments:0:1", "is in topic `payments`"),
        ("isolation=none", "is not an isolation level"),
    ] {
        let error = fixture.search(&format!("/api/topics/orders/scan?{query}"));
        assert!(matches!(&error["error"], Value::String(why) if why.contains(message)), "{query}: {error}");
    }
    assert!(fixture.page("/topics/orders?from=1698537600").contains("That offset has not been written"));
}

#[test]
fn an_end_includes_its_whole_second_and_times_can_precede_1970() {
    let fixture = Fixture::start(&[topic("orders", 1)]);
    for time in [-5, 43_856, 44_000] {
        send(&fixture.producer, [record("orders", "k").timestamp(time)]);
    }
    assert_eq!(all_pages(&fixture, "from=1970-01-01&to=1970-01-01 00:00:43"), [1]);
    assert_eq!(all_pages(&fixture, "from=1969-12-31 23:59:59.995&to=1969-12-31 23:59:59.995"), [0]);
}
