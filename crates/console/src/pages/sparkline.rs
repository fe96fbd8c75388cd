//! The recent lag of a group as a small line, for a table cell.

use maud::{Html as Markup, html};
use provision::lag::Accuracy;

use crate::history::{History, WINDOW_MS};
use crate::offset_history::{OffsetHistory, Point};
use crate::units::duration;

const WIDTH: u64 = 160;
const HEIGHT: u64 = 28;

/// Draws a group's lag over the last ten minutes.
pub(super) fn recent(history: &History, accuracy: Accuracy) -> Markup {
    lag(history.recent(), accuracy, WINDOW_MS)
}

/// A line from the oldest point to the newest, scaled to the highest lag. Points more than `gap_ms` apart are not joined.
fn lag(offsets: &OffsetHistory, accuracy: Accuracy, gap_ms: u64) -> Markup {
    let Some((first, last)) = offsets.first().zip(offsets.last()) else { return html! {} };
    let most = offsets.points().map(|point| point.lag).max().unwrap_or_default();
    let height = most.max(1);
    let time = (last.at - first.at).max(1);
    let place = |point: &Point| ((point.at - first.at) * WIDTH / time, HEIGHT - point.lag * (HEIGHT - 2) / height - 1);
    let points: Vec<Point> = offsets.points().collect();
    let label =
        format!("lag {}{}, maximum {most} in the last {}", accuracy.prefix(), last.lag, duration(last.at - first.at));
    html! {
        svg .sparkline role="img" aria-label=(label) width=(WIDTH) height=(HEIGHT) viewBox={ "0 0 " (WIDTH) " " (HEIGHT) } {
            title { (label) }
            @for known in points.chunk_by(|one, next| next.at <= one.at + gap_ms) {
                polyline points=(line(known.iter().map(place))) {}
            }
        }
    }
}

/// The `points` attribute of a polyline; a single point is a dot.
fn line(places: impl Iterator<Item = (u64, u64)>) -> String {
    let mut line: Vec<(u64, u64)> = Vec::new();
    for (x, y) in places {
        match &mut line[..] {
            // Of the points in one pixel column, the highest lag is drawn.
            [.., last] if last.0 == x => last.1 = last.1.min(y),
            // A horizontal line needs only its two end points.
            [.., before, last] if before.1 == y && last.1 == y => last.0 = x,
            _ => line.push((x, y)),
        }
    }
    if let [dot] = line[..] {
        line.push(dot);
    }
    line.into_iter().map(|(x, y)| format!("{x},{y}")).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_without_samples_is_a_gap() {
        let mut offsets = OffsetHistory::default();
        for at in [0, 10, 150, 160] {
            offsets.add(Point { at, committed: 0, end: 0, lag: 0 });
        }
        let chart = lag(&offsets, Accuracy::Exact, 20).into_string();
        assert!(chart.contains(r#""0,27 10,27""#) && chart.contains(r#""150,27 160,27""#), "{chart}");
    }
}
