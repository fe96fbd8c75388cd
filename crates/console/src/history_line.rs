//! One line of the saved history, from which a restarted console restores its charts.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::events::Event;
use crate::offset_history::Point;
use crate::series::Metric;

const VERSION: u32 = 1;

/// The offsets of every group at one time, with the samples and events since the previous line.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct HistoryLine<'a> {
    version: u32,
    /// In milliseconds since 1970.
    pub(crate) at: u64,
    /// The committed and the end offsets of each group, summed over its partitions.
    #[serde(borrow)]
    pub(crate) groups: BTreeMap<Cow<'a, str>, (i64, i64)>,
    /// The lag of each group for which it differs from the difference between those offsets.
    #[serde(borrow, default, skip_serializing_if = "BTreeMap::is_empty")]
    lags: BTreeMap<Cow<'a, str>, u64>,
    /// The mean or the maximum of each time series since the previous line, by metric and subject.
    #[serde(borrow, default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) series: BTreeMap<Metric, BTreeMap<Cow<'a, str>, f32>>,
    /// The events since the previous line.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) events: Vec<Event>,
    /// Holds the failures and returns of brokers in the text. Earlier releases skip a line that has them in `events`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    broker_events: Vec<Event>,
}

impl<'a> HistoryLine<'a> {
    pub(crate) fn new(at: u64, points: impl Iterator<Item = (&'a str, Point)>) -> Self {
        let (mut groups, mut lags) = (BTreeMap::new(), BTreeMap::new());
        for (name, Point { committed, end, lag, .. }) in points {
            groups.insert(name.into(), (committed, end));
            lags.extend((lag != offset_lag(committed, end)).then(|| (name.into(), lag)));
        }
        Self {
            version: VERSION,
            at,
            groups,
            lags,
            series: BTreeMap::new(),
            events: Vec::new(),
            broker_events: Vec::new(),
        }
    }

    /// The point of each group.
    pub(crate) fn points(&self) -> impl Iterator<Item = (&str, Point)> {
        self.groups.iter().map(|(name, &(committed, end))| {
            let lag = self.lags.get(name).copied().unwrap_or_else(|| offset_lag(committed, end));
            (&**name, Point { at: self.at, committed, end, lag })
        })
    }

    /// Parses a line. Returns `None` if it is truncated or has another format version.
    pub(crate) fn read(text: &'a str) -> Option<Self> {
        let mut line = serde_json::from_str(text).ok().filter(|line: &Self| line.version == VERSION)?;
        line.events.append(&mut line.broker_events);
        Some(line)
    }

    pub(crate) fn text(mut self) -> String {
        self.broker_events = self.events.extract_if(.., |event| event.kind.is_of_broker()).collect();
        serde_json::to_string(&self).expect("strings and numbers serialize to JSON")
    }
}

fn offset_lag(committed: i64, end: i64) -> u64 {
    u64::try_from(end.saturating_sub(committed)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::EventKind;

    #[test]
    fn a_line_without_a_lag_has_the_difference_of_its_offsets() {
        let point = |lag| Point { at: 9, committed: 1, end: 5, lag };
        let text = HistoryLine::new(9, [("a", point(4)), ("b", point(2))].into_iter()).text();
        assert_eq!(text, r#"{"version":1,"at":9,"groups":{"a":[1,5],"b":[1,5]},"lags":{"b":2}}"#);
        assert!(HistoryLine::read(&text).unwrap().points().eq([("a", point(4)), ("b", point(2))]));
    }

    #[test]
    fn broker_events_are_added_to_a_released_line_without_changing_its_fields() {
        let released = r#"{"version":1,"at":9,"groups":{"a":[1,2]},"events":[{"at_ms":5,"kind":"restart","subject":"","text":"b"}]}"#;
        let mut line = HistoryLine::read(released).unwrap();
        let (subject, text) = (String::new(), "broker 2 failed".to_owned());
        line.events.push(Event { at_ms: 7, kind: EventKind::BrokerDown, subject, text });
        let (events, text) = (line.events.clone(), line.text());
        assert!(text.starts_with(&format!("{},\"broker_events\":", released.strip_suffix('}').unwrap())), "{text}");
        assert_eq!(HistoryLine::read(&text).unwrap().events, events);
    }
}
