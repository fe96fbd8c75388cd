//! Lists the events of one aggregate, each with the state after it.
//!
//! An aggregate can have millions of events, of which usually only the last few are requested. Events and states are
//! therefore buffered as bytes, and only those that remain at the end are converted to JSON.

use std::collections::VecDeque;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::{Value, json};
use topology_codec::TimestampMillis;

use super::{History, print};
use crate::engine::RawRecord;
use crate::librdkafka::partitions::partition_of;
use crate::record::headers::{COMMAND, VERSION};
use crate::service::{Service, ServiceError};
use crate::streams::state::changelog::MemoryChangelogs;

/// Selects the events to list.
pub(super) struct TimelineRequest {
    key: Vec<u8>,
    /// The last version and the latest timestamp to include.
    version: Option<u64>,
    time: Option<i64>,
    /// The maximum number of events.
    limit: usize,
}

impl TimelineRequest {
    /// Parses a request. Returns `None` unless it is for a single aggregate.
    pub(super) fn of(question: &Value) -> Option<Self> {
        let limit = question["limit"].as_u64().and_then(|limit| usize::try_from(limit).ok());
        Some(Self {
            key: BASE64.decode(question["key"].as_str()?).ok()?,
            version: question["version"].as_u64(),
            time: question["time"].as_i64(),
            limit: limit.unwrap_or(usize::MAX),
        })
    }

    fn has(&self, raw: &RawRecord<'_>) -> bool {
        let is_before = |version: u64| self.version.is_none_or(|last| version <= last);
        let is_earlier = |time: i64| self.time.is_none_or(|last| time <= last);
        version_of(raw).is_none_or(is_before) && raw.timestamp.is_none_or(is_earlier)
    }
}

/// An event, and the aggregate's changelog value after it.
struct TimelineEntry {
    partition: i32,
    offset: i64,
    time: Option<i64>,
    version: Option<u64>,
    command: Option<String>,
    event: Vec<u8>,
    state: Vec<u8>,
}

impl History {
    /// Prints a line for each event with the state after it, then a line with the number of earlier events that were
    /// omitted. If an event cannot be replayed, the events before it are still printed.
    pub(super) async fn tell(&self, wish: &TimelineRequest, service: &Service) -> Result<(), ServiceError> {
        let (mut replay, mut last, mut hidden) = (self.past.begin(), VecDeque::new(), 0_u64);
        let (own, mut key, mut is_over) = (wish.key.clone(), Vec::new(), false);
        let of_key = move |partitions: i32| vec![partition_of(&own, partitions)];
        let happened = self.events(service, of_key, |raw| {
            if raw.key != Some(&wish.key) {
                return Ok(());
            }
            // Events carry the timestamps of their commands, which may be out of order. Stop at the first one past the
            // limit.
            is_over |= !wish.has(raw);
            if is_over {
                return Ok(());
            }
            replay.happen(raw)?;
            let mut state = Vec::new();
            replay.each(&mut |_, own, value, _| (key, state) = (own.to_vec(), value.to_vec()));
            last.push_back(TimelineEntry::of(raw, state));
            if last.len() > wish.limit {
                last.pop_front();
                hidden += 1;
            }
            Ok(())
        });
        let happened = happened.await;
        last.iter().try_for_each(|happened| print(&self.line(&key, happened)?))?;
        print(&json!({ "hidden": hidden }).to_string())?;
        happened
    }

    fn line(&self, key: &[u8], happened: &TimelineEntry) -> Result<String, ServiceError> {
        let (event, name) = self.past.event(&happened.event).map_err(ServiceError::client)?;
        let rest = json!({
            "version": happened.version,
            "time": happened.time.map(|time| TimestampMillis(time).to_string()),
            "partition": happened.partition,
            "offset": happened.offset,
            "command": happened.command,
            "name": name,
        });
        let (rest, state) = (rest.to_string(), self.shown(key, Some(&happened.state)));
        Ok(format!("{},\"event\":{event},\"state\":{state}}}", rest.trim_end_matches('}')))
    }

    /// Renders an aggregate's changelog value as JSON.
    pub(super) fn shown(&self, key: &[u8], kept: Option<&[u8]>) -> String {
        let (memory, mut replay) = (MemoryChangelogs::default(), self.past.begin());
        if let Some(kept) = kept {
            memory.put(self.changelog, 0, key.to_vec(), (Some(kept.to_vec()), 0));
            replay.resume(&memory, 0);
        }
        replay.shown(key)
    }
}

impl TimelineEntry {
    fn of(raw: &RawRecord<'_>, state: Vec<u8>) -> Self {
        Self {
            partition: raw.partition,
            offset: raw.offset,
            time: raw.timestamp,
            version: version_of(raw),
            command: header(raw, COMMAND),
            event: raw.value.unwrap_or_default().to_vec(),
            state,
        }
    }
}

fn version_of(raw: &RawRecord<'_>) -> Option<u64> {
    header(raw, VERSION)?.parse().ok()
}

fn header(raw: &RawRecord<'_>, name: &str) -> Option<String> {
    let headers = raw.headers();
    let (_, value) = headers.iter().rev().find(|(known, _)| *known == name.as_bytes())?;
    Some(String::from_utf8_lossy((*value)?).into_owned())
}
