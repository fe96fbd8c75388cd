//! Lists the events of one aggregate, each with the state after it.
//!
//! An aggregate can have millions of events, of which usually only the last few are requested. Events and states are
//! therefore buffered as bytes, and only those that remain at the end are converted to JSON.

use std::collections::VecDeque;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use topology_codec::TimestampMillis;
use topology_codec::admin::{EventMetadata, HistoryOutput, TimelineRequest};

use super::{FailedEvent, History};
use crate::admin::driver::{Phase, ProcessError, error, send_line};
use crate::admin::terminal::{EventLine, note};
use crate::engine::RawRecord;
use crate::librdkafka::partitions::partition_of;
use crate::record::headers::{COMMAND, VERSION};
use crate::service::ServiceError;

/// An event, and the aggregate's changelog value after it.
struct TimelineEntry {
    offset: i64,
    time: Option<i64>,
    version: Option<u64>,
    command: Option<String>,
    event: Vec<u8>,
    state: Vec<u8>,
}

impl History {
    /// Sends each event with the state after it, then the number of earlier events that were omitted. If an event
    /// cannot be replayed, the events before it are still sent.
    pub(super) async fn timeline(&self, request: &TimelineRequest) -> Result<(), ServiceError> {
        let record_key = BASE64.decode(&request.key);
        let record_key = record_key.map_err(|cause| error(format!("cannot decode the key: {cause}"), "use base64"))?;
        let topic = self.event_log.schemas.topic;
        let partition = partition_of(&record_key, self.driver.partition_count(topic)?);
        let (mut replay, mut entries, mut hidden) = (self.event_log.begin(), VecDeque::new(), 0);
        let (mut store_key, mut is_complete) = (Vec::new(), false);
        let apply = |_, raw: &RawRecord<'_>| {
            if raw.key != Some(&record_key) {
                return Ok(());
            }
            // Events carry the timestamps of their commands, which may be out of order. Stop at the first event past
            // the requested version or time.
            is_complete |= !is_selected(request, raw);
            if is_complete {
                return Ok(());
            }
            let applied = replay.apply(raw);
            applied.map_err(|failure| ProcessError::of(failure, |it| FailedEvent::of(raw, it).to_error(topic)))?;
            let mut state = Vec::new();
            replay.each(&mut |_, key, value, _| (store_key, state) = (key.to_vec(), value.to_vec()));
            entries.push_back(TimelineEntry::of(raw, state));
            if request.limit.is_some_and(|limit| entries.len() > limit) {
                entries.pop_front();
                hidden += 1;
            }
            Ok(())
        };
        let outcome = self.driver.read(&mut self.open(&[(topic, partition)])?, Phase::Replaying, apply).await;
        if entries.is_empty() && outcome.is_ok() && self.driver.terminal.is_some() {
            note("no events were found");
        }
        for TimelineEntry { offset, time, version, command, event, state } in entries {
            let (event, name) = self.event_log.event(&event).map_err(ServiceError::client)?;
            let time = time.map(|time| TimestampMillis(time).to_string());
            let metadata = EventMetadata { command, name: name.to_owned(), offset, partition, time, version };
            let state = self.state_json(&store_key, Some(&state));
            let json = metadata.to_line(&event, &state);
            match &self.driver.terminal {
                Some(terminal) => {
                    terminal.print(&EventLine { metadata: &metadata, event: &event, state: &state }, json)?
                }
                None => send_line(json)?,
            }
        }
        self.driver.send(&HistoryOutput::Hidden { hidden })?;
        outcome
    }
}

impl TimelineEntry {
    fn of(raw: &RawRecord<'_>, state: Vec<u8>) -> Self {
        Self {
            offset: raw.offset,
            time: raw.timestamp,
            version: version_of(raw),
            command: header(raw, COMMAND),
            event: raw.value.unwrap_or_default().to_vec(),
            state,
        }
    }
}

/// Whether an event is within the requested version and time.
fn is_selected(request: &TimelineRequest, raw: &RawRecord<'_>) -> bool {
    version_of(raw).zip(request.version).is_none_or(|(version, last)| version <= last)
        && raw.timestamp.zip(request.time).is_none_or(|(time, last)| time <= last)
}

fn version_of(raw: &RawRecord<'_>) -> Option<u64> {
    header(raw, VERSION)?.parse().ok()
}

fn header(raw: &RawRecord<'_>, name: &str) -> Option<String> {
    let headers = raw.headers();
    let (_, value) = headers.iter().rev().find(|(known, _)| *known == name.as_bytes())?;
    Some(String::from_utf8_lossy((*value)?).into_owned())
}
