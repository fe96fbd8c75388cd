//! Fills in the overlay of each edge with its rate over the last minute and its lag.
//!
//! The functions return the `amount` of the edge for `/api/graph`, whose numbers are exact and have no separators.

use topology::graph::EdgeOverlay;

use super::health;
use crate::poller::PolledState;
use crate::ui::units;

/// Fills in an edge into a topic. Kafka has no rates per producer, so each edge shows the topic's total rate.
pub(super) fn produced(entry: &mut EdgeOverlay, polled: &PolledState, topic: &str, producers: usize) -> String {
    let mut groups = polled.sample.groups.iter().flatten();
    let rate = groups.find_map(|status| polled.history(&status.group).rates(topic)).map(|rates| rates.written);
    let Some(rate) = rate.or_else(|| polled.unread_rate(topic)) else { return String::new() };
    entry.amount = readable_rate(&rate);
    if producers == 1 {
        return rate;
    }
    "in total".clone_into(&mut entry.footnote);
    format!("{rate} total")
}

/// Fills in an edge from a topic to a consumer group.
pub(super) fn consumed(entry: &mut EdgeOverlay, polled: &PolledState, topic: &str, group: &str) -> String {
    let Some(status) = polled.status(group) else { return String::new() };
    let rate = polled.history(group).rates(topic).map(|rates| rates.handled);
    let partitions = status.partitions.iter().filter(|partition| partition.topic == topic);
    // A lag of 1 is ignored, because a transaction marker takes an offset that no group commits.
    let lag: u64 = partitions.filter_map(|partition| partition.lag).filter(|lag| *lag > 1).sum();
    entry.amount = rate.as_deref().map(readable_rate).unwrap_or_default();
    if lag > 0 {
        entry.footnote = format!("lag {}", abbreviated(lag));
        entry.health = health::of_verdict(polled.verdict(group));
    }
    [rate, (lag > 0).then(|| format!("lag {lag}"))].into_iter().flatten().collect::<Vec<_>>().join(", ")
}

/// Turns `41260/s` into `41k/s`.
fn readable_rate(rate: &str) -> String {
    match rate.split_once('/').and_then(|(count, unit)| Some((count.parse().ok()?, unit))) {
        Some((0, _)) => "0/s".to_owned(),
        Some((count, unit)) => format!("{}/{unit}", abbreviated(count)),
        None => rate.to_owned(),
    }
}

/// A count that fits on an edge: `9,999`, `41k`, `1.2M`.
fn abbreviated(count: u64) -> String {
    let (divisor, suffix) = match count {
        0..10_000 => return units::count(count),
        10_000..999_500 => (1e3, "k"),
        999_500..999_500_000 => (1e6, "M"),
        _ => (1e9, "G"),
    };
    format!("{}{suffix}", units::number(units::float(count) / divisor))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_rates_are_abbreviated() {
        let rates = ["0/min", "3/min", "9999/s", "41260/s", "999500/s", "1234567/s"];
        assert_eq!(rates.map(readable_rate), ["0/s", "3/min", "9,999/s", "41k/s", "1M/s", "1.2M/s"]);
    }
}
