//! Fills in the overlay of each edge with its rate over the last minute and its lag.
//!
//! The functions return the `amount` of the edge for `/api/graph`, whose numbers are not abbreviated and have no separators.

use provision::lag::Accuracy;
use topology::internal::graph::EdgeOverlay;

use super::health;
use crate::clock::now;
use crate::poller::PolledState;
use crate::throughput::Rate;
use crate::units;

/// Fills in an edge into a topic. Kafka has no rates per producer, so each edge shows the topic's total rate.
pub(super) fn produced(entry: &mut EdgeOverlay, polled: &PolledState, topic: &str, producers: usize) -> String {
    let Some(rate) = polled.throughput.rate(topic, now()) else { return String::new() };
    entry.amount = readable_rate(rate);
    if producers == 1 {
        return plain_rate(rate);
    }
    "in total".clone_into(&mut entry.footnote);
    format!("{} total", plain_rate(rate))
}

/// Fills in an edge from a topic to a consumer group.
pub(super) fn consumed(entry: &mut EdgeOverlay, polled: &PolledState, topic: &str, group: &str) -> String {
    let rate = polled.status(group).and_then(|_| polled.history(group).consume_rate(topic, now()));
    let lag = polled.lag_on(group, topic).filter(|lag| lag.value > 0);
    entry.amount = rate.map_or_default(readable_rate);
    if let Some(lag) = lag {
        entry.footnote = format!("lag {}{}", symbol(lag.accuracy), abbreviated(lag.value));
        entry.health = health::of_verdict(polled.verdict(group));
    }
    [rate.map(plain_rate), lag.map(|lag| format!("lag {lag}"))].into_iter().flatten().collect::<Vec<_>>().join(", ")
}

/// A rate as a whole number per second or, if it is below 1, per minute.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a rate is not negative, and is rounded")]
fn rounded(rate: Rate) -> (u64, &'static str) {
    let (factor, unit) = if rate.per_second < 1.0 { (60.0, "min") } else { (1.0, "s") };
    ((rate.per_second * factor).round() as u64, unit)
}

fn plain_rate(rate: Rate) -> String {
    let (count, unit) = rounded(rate);
    format!("{}{count}/{unit}", rate.accuracy.prefix())
}

/// A rate that fits on an edge: `41k/s`.
fn readable_rate(rate: Rate) -> String {
    let (count, unit) = rounded(rate);
    format!("{}{}/{}", symbol(rate.accuracy), abbreviated(count), if count == 0 { "s" } else { unit })
}

fn symbol(accuracy: Accuracy) -> &'static str {
    match accuracy {
        Accuracy::Exact => "",
        Accuracy::AtMost => "≤",
        Accuracy::AtLeast => "≥",
        Accuracy::Estimate => "≈",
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
        let rates = [0.0, 0.05, 9999.0, 41_260.0, 999_500.0, 1_234_567.0];
        let rates = rates.map(|per_second| Rate { per_second, accuracy: Accuracy::Exact });
        assert_eq!(rates.map(readable_rate), ["0/s", "3/min", "9,999/s", "41k/s", "1M/s", "1.2M/s"]);
    }
}
