//! A time-series chart with event markers.
//!
//! The server sends the points in an attribute of `<time-chart>`, which `assets/chart.js` draws. The legend has the
//! latest and the highest value of each series, so the chart can be read without JavaScript and by a screen reader.

use maud::{Html as Markup, html};
use serde_json::{Value, json};

use super::{View, card, units};
use crate::clock::now;
use crate::events::{Event, EventKind};
use crate::poller::PolledState;
use crate::series::{self, Key, Metric, Point};
use crate::throughput::Rate;

/// The number of line colours in the style sheet. Further series are omitted.
pub(crate) const MAX_SERIES: usize = 6;

/// The maximum number of event markers in a chart.
const MAX_MARKERS: usize = 60;
const MAX_LISTED: usize = 10;

/// Each kind of marker, with its class in the style sheet, its symbol and its entry in the legend.
const MARKERS: [(EventKind, &str, &str, &str); 5] = [
    (EventKind::BrokerDown, "marker-broker-down", "▼", "Broker failed"),
    (EventKind::BrokerUp, "marker-broker-up", "▲", "Broker returned"),
    (EventKind::Restart, "marker-restart", "■", "Restart"),
    (EventKind::Rebalance, "marker-rebalance", "○", "Rebalance"),
    (EventKind::Apply, "marker-apply", "◆", "Apply"),
];

/// The unit in which a chart's values are formatted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unit {
    Count,
    PerSecond,
    BytesPerSecond,
    Seconds,
}

impl Unit {
    fn name(self) -> &'static str {
        match self {
            Self::Count => "count",
            Self::PerSecond => "rate",
            Self::BytesPerSecond => "bytes",
            Self::Seconds => "seconds",
        }
    }

    fn format(self, value: f64) -> String {
        match self {
            Self::Count => units::number(value),
            Self::PerSecond => units::rate(value),
            Self::BytesPerSecond => units::approximate_bytes(value) + "/s",
            Self::Seconds => units::seconds(value),
        }
    }
}

/// A builder for a chart.
#[derive(Debug)]
pub(crate) struct Chart<'a> {
    title: String,
    unit: Unit,
    series: Vec<(String, Key)>,
    subjects: Option<&'a [&'a str]>,
    empty: &'a str,
}

impl<'a> Chart<'a> {
    pub(crate) fn new(title: impl Into<String>, unit: Unit) -> Self {
        Self { title: title.into(), unit, series: Vec::new(), subjects: None, empty: "No samples in this time range." }
    }

    /// Adds a line.
    pub(crate) fn series(mut self, label: impl Into<String>, key: Key) -> Self {
        self.series.push((label.into(), key));
        self
    }

    /// Marks only the events of these services and groups, and those of the whole system. By default, all are marked.
    pub(crate) fn events_of(self, subjects: &'a [&'a str]) -> Self {
        Self { subjects: Some(subjects), ..self }
    }

    /// Sets the sentence that replaces a chart without samples.
    pub(crate) fn when_empty(self, empty: &'a str) -> Self {
        Self { empty, ..self }
    }

    /// The chart in a card.
    pub(crate) fn render(self, view: &View, polled: &PolledState) -> Markup {
        let (range, now_ms) = (view.range(), now());
        let (end, start) = (series::seconds(now_ms), series::seconds(now_ms).saturating_sub(range.seconds()));
        let lines = self.series.iter().map(|(label, key)| (label, key, polled.series.points(key, range, now_ms)));
        let mut lines: Vec<(&String, &Key, Vec<Point>)> = lines.filter(|(.., points)| !points.is_empty()).collect();
        if lines.is_empty() {
            return card(&self.title, html! { p .empty .chart-empty { (self.empty) } });
        }
        let omitted = lines.len().saturating_sub(MAX_SERIES);
        lines.truncate(MAX_SERIES);
        let mut marked: Vec<&Event> = events(view, polled, self.subjects).collect();
        // A broker failure causes many rebalances, which must not displace it.
        marked.sort_by_key(|event| !event.kind.is_of_broker());
        marked.truncate(MAX_MARKERS);
        let marker = |event: &&Event| json!([event.at_ms / 1000, event.kind, event.text, symbol(event.kind).1]);
        let markers: Vec<Value> = marked.iter().map(marker).collect();
        let series: Vec<Value> = lines.iter().map(|(label, _, points)| json!([label, encode(points, start)])).collect();
        let data =
            json!({ "start": start, "end": end, "unit": self.unit.name(), "series": series, "markers": markers });
        let body = html! {
            time-chart data-chart=(data) role="img" aria-label={ (self.title) " in the last " (range.name()) } {}
            ul .legend {
                @for (index, (label, key, points)) in lines.iter().enumerate() {
                    @let visible = points.iter().filter(|(at, _)| *at >= start);
                    @let peak = visible.map(|(_, value)| f64::from(*value)).fold(0.0, f64::max);
                    li class={ "series-" (index) } {
                        (label) " "
                        b { @match polled.series.latest(key, now_ms) { Some(value) => (self.unit.format(value)), None => (units::UNKNOWN) } }
                        span .muted { " max " (self.unit.format(peak)) }
                    }
                }
                @let is_estimate = |topic: &str| polled.throughput.rate(topic, now_ms).is_some_and(Rate::is_estimate);
                @if lines.iter().any(|(_, key, _)| key.metric == Metric::RecordsIn && is_estimate(&key.subject)) {
                    li .muted { "Topic rates are estimated from samples" }
                }
                @if omitted > 0 { li .muted { (omitted) " more not shown" } }
            }
            @if !marked.is_empty() {
                ul .legend .muted aria-label="Markers" {
                    @for (kind, _, _, label) in MARKERS {
                        @if marked.iter().any(|event| event.kind == kind) { li { (icon(kind)) (label) } }
                    }
                }
            }
        };
        card(&self.title, body)
    }
}

/// The class and the symbol of a kind of marker.
fn symbol(kind: EventKind) -> (&'static str, &'static str) {
    let (_, class, symbol, _) = MARKERS.into_iter().find(|(of, ..)| *of == kind).expect("every kind has a marker");
    (class, symbol)
}

fn icon(kind: EventKind) -> Markup {
    let (class, symbol) = symbol(kind);
    html! { span class={ "marker " (class) } aria-hidden="true" { (symbol) } }
}

/// Points as `seconds after start:value`, separated by spaces. A gap has no value.
fn encode(points: &[Point], start: u32) -> String {
    let point = |&(at, value): &Point| {
        let offset = i64::from(at) - i64::from(start);
        match value {
            value if value.is_nan() => format!("{offset}:"),
            value if value >= 100.0 || value == 0.0 => format!("{offset}:{value:.0}"),
            value => format!("{offset}:{value:.2e}"),
        }
    };
    points.iter().map(point).collect::<Vec<_>>().join(" ")
}

/// The events in the time range, newest first.
fn events<'a>(
    view: &View,
    polled: &'a PolledState,
    subjects: Option<&'a [&'a str]>,
) -> impl Iterator<Item = &'a Event> + use<'a> {
    let start = now().saturating_sub(u64::from(view.range().seconds()) * 1000);
    polled.events.since(start).rev().filter(move |event| {
        event.subject.is_empty() || subjects.is_none_or(|subjects| subjects.contains(&event.subject.as_str()))
    })
}

/// A card that lists the events that the charts mark; empty if there are none.
pub(crate) fn event_list(view: &View, polled: &PolledState, subjects: Option<&[&str]>) -> Markup {
    let events: Vec<&Event> = events(view, polled, subjects).collect();
    let list = html! {
        ul .events {
            @for event in events.iter().take(MAX_LISTED) {
                li { time .mono { (units::clock(event.at_ms)) } " " (icon(event.kind)) (event.text) }
            }
            @if events.len() > MAX_LISTED { li .muted { "and " (events.len() - MAX_LISTED) " earlier" } }
        }
    };
    html! { @if !events.is_empty() { (card("Events (UTC)", list)) } }
}
