//! Buffers the newest records of a live tail, for pages that are fetched every second.
//!
//! Pages with the same request share one consumer, which runs for as long as any of them is open. A page is rendered
//! from the buffer, so it works without JavaScript too.

use std::collections::VecDeque;
use std::ops::ControlFlow;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use monitoring::messages::{DETAILS, ScanRequest, is_key};
use monitoring::{RecordQuery, SearchResult, TailEvent};
use serde_json::Value;

use crate::poller::{Poller, lock, now};
use crate::ui::units;

/// The maximum size of a buffer. A single larger record is still kept.
const MAX_BYTES: usize = 16_000_000;

/// A tail stops if no page has polled it for this long.
const IDLE_TIMEOUT: Duration = Duration::from_secs(15);

/// The maximum number of concurrent tails.
const MAX_TAILS: usize = 16;

/// How long the first request waits for the records that already exist.
const STARTUP_TIMEOUT: Duration = Duration::from_millis(2_500);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The running tails.
#[derive(Debug, Default)]
pub(crate) struct Tails(Mutex<Vec<Arc<Mutex<Tail>>>>);

/// The newest records of a tail.
#[derive(Debug)]
pub(crate) struct TailSnapshot {
    pub(crate) result: SearchResult,
    /// When the tail's consumer started, in milliseconds since 1970. If this changes, a page may have missed records.
    pub(crate) started_at: u64,
}

/// The buffer of one tail.
#[derive(Debug)]
struct Tail {
    request: ScanRequest,
    /// The records with their sizes, newest first.
    records: VecDeque<(usize, Arc<Value>)>,
    count: u64,
    started_at: u64,
    /// Whether the records that existed at the start have arrived.
    is_started: bool,
    /// Whether the consumer has sent its first `TailEvent::Nothing`.
    has_ticked: bool,
    has_gaps: bool,
    /// The result of the consumer, once it has stopped.
    result: Option<Result<(), String>>,
    requested: Instant,
}

impl Tails {
    /// The newest records of the request's topic. The first call starts the tail.
    pub(crate) async fn records(&self, poller: &Arc<Poller>, request: ScanRequest) -> Result<TailSnapshot, String> {
        let tail = self.find_or_start(poller, request)?;
        let start = Instant::now();
        while !lock(&tail).is_started && start.elapsed() < STARTUP_TIMEOUT {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        let mut tail = lock(&tail);
        tail.requested = Instant::now();
        tail.snapshot()
    }

    fn find_or_start(&self, poller: &Arc<Poller>, request: ScanRequest) -> Result<Arc<Mutex<Tail>>, String> {
        let mut tails = lock(&self.0);
        tails.retain(|tail| !lock(tail).is_expired());
        if let Some(tail) = tails.iter().find(|tail| lock(tail).request == request) {
            return Ok(Arc::clone(tail));
        }
        if tails.len() >= MAX_TAILS {
            return Err(format!("{MAX_TAILS} other live tails are running; close one of those pages"));
        }
        let topic = request.topics.first().cloned().unwrap_or_default();
        let query = RecordQuery { from: request.from.clone(), filter: request.filter.clone() };
        let tail = Arc::new(Mutex::new(Tail::new(request)));
        tails.push(Arc::clone(&tail));
        let (poller, running) = (Arc::clone(poller), Arc::clone(&tail));
        thread::spawn(move || {
            let result = poller.system.follow(&topic, &query, &mut |event| lock(&running).handle(event));
            let mut tail = lock(&running);
            (tail.result, tail.is_started) = (Some(result), true);
        });
        Ok(tail)
    }
}

impl Tail {
    fn new(request: ScanRequest) -> Self {
        let (records, requested) = (VecDeque::new(), Instant::now());
        let (is_started, has_ticked, has_gaps) = (false, false, false);
        Self {
            request,
            records,
            count: 0,
            started_at: now(),
            is_started,
            has_ticked,
            has_gaps,
            result: None,
            requested,
        }
    }

    /// Whether no page is open, or the tail has ended and the next request should start a new one.
    fn is_expired(&self) -> bool {
        let idle = self.requested.elapsed();
        idle >= IDLE_TIMEOUT || (self.result.is_some() && idle >= POLL_INTERVAL)
    }

    fn handle(&mut self, event: TailEvent) -> ControlFlow<()> {
        match event {
            TailEvent::Record { record, bytes } if self.is_selected(&record) => self.insert(record, bytes),
            TailEvent::Record { .. } => {}
            // Without any record, wait for a second tick: on a busy cluster, the first records can be slow.
            TailEvent::Nothing => (self.is_started, self.has_ticked) = (self.has_ticked || self.count > 0, true),
            TailEvent::Skipped => self.has_gaps = true,
        }
        if self.requested.elapsed() < IDLE_TIMEOUT { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    }

    /// Whether a record matches the key and partition filters. An undecodable key might match, so it is included.
    fn is_selected(&self, record: &Value) -> bool {
        let ScanRequest { key, partitions, .. } = &self.request;
        (key.is_empty()
            || is_key(&record["key"], key)
            || record[DETAILS]["key_alias"] == *key
            || record["unreadable"]["key"]["bytes"].as_str().is_some_and(|bytes| !bytes.is_empty()))
            && (partitions.is_empty() || partitions.iter().any(|partition| record["partition"] == *partition))
    }

    fn insert(&mut self, record: Value, bytes: usize) {
        // The initial records arrive partition by partition, so they are sorted by timestamp.
        let is_newer = |(_, other): &(usize, Arc<Value>)| other["timestamp"].as_str() > record["timestamp"].as_str();
        let index = if self.is_started { 0 } else { self.records.partition_point(is_newer) };
        self.records.insert(index, (bytes, Arc::new(record)));
        self.count += 1;
        while self.records.len() > self.request.limit || (self.bytes() > MAX_BYTES && self.records.len() > 1) {
            self.records.pop_back();
        }
    }

    fn bytes(&self) -> usize {
        self.records.iter().map(|(bytes, _)| bytes).sum()
    }

    fn snapshot(&self) -> Result<TailSnapshot, String> {
        if let Some(Err(why)) = &self.result {
            return Err(why.clone());
        }
        let gaps =
            if self.has_gaps { " Some records were skipped, because they arrive too fast to display." } else { "" };
        let note = format!(
            "Started at {} UTC; {} so far. Showing the last {}, newest first.{gaps}",
            units::clock(self.started_at),
            units::count(self.count),
            self.records.len()
        );
        let records = self.records.iter().map(|(_, record)| Arc::clone(record)).collect();
        Ok(TailSnapshot { result: SearchResult { records, note: Some(note) }, started_at: self.started_at })
    }
}
