//! Buffers the newest records of a live tail, for pages that are fetched every second.
//!
//! Pages with the same request share one consumer, which runs for as long as any of them is open. A page is rendered
//! from the buffer, so it works without JavaScript too.

use std::collections::VecDeque;
use std::ops::ControlFlow;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use monitoring::SearchResult;
use monitoring::search::{SearchRequest, TailStatus, TailUpdate};
use serde_json::Value;

use crate::clock::now;
use crate::poller::{Poller, lock};
use crate::units;
use crate::zone::Zone;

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
    /// The records, newest first.
    pub(crate) records: Vec<Arc<Value>>,
    pub(crate) status: TailStatus,
    /// The number of matches so far.
    count: u64,
    /// When the tail's consumer started, in milliseconds since 1970. If this changes, a page may have missed records.
    pub(crate) started_at: u64,
}

/// The buffer of one tail.
#[derive(Debug)]
struct Tail {
    request: SearchRequest,
    /// The records with their sizes, newest first.
    records: VecDeque<(usize, Arc<Value>)>,
    count: u64,
    started_at: u64,
    /// Whether the records that existed at the start have arrived.
    is_started: bool,
    /// Whether the consumer has sent its first status.
    has_ticked: bool,
    status: TailStatus,
    /// The result of the consumer, once it has stopped.
    result: Option<Result<(), String>>,
    /// Whether a page has received that result.
    is_reported: bool,
    requested: Instant,
}

impl Tails {
    /// The newest records of the request's topic. The first call starts the tail.
    pub(crate) async fn records(&self, poller: &Arc<Poller>, request: SearchRequest) -> Result<TailSnapshot, String> {
        let tail = self.find_or_start(poller, request)?;
        let start = Instant::now();
        while !lock(&tail).is_started && start.elapsed() < STARTUP_TIMEOUT {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        let mut tail = lock(&tail);
        tail.requested = Instant::now();
        tail.is_reported = tail.result.is_some();
        tail.snapshot()
    }

    fn find_or_start(&self, poller: &Arc<Poller>, request: SearchRequest) -> Result<Arc<Mutex<Tail>>, String> {
        let mut tails = lock(&self.0);
        tails.retain(|tail| !lock(tail).is_expired());
        if let Some(tail) = tails.iter().find(|tail| lock(tail).request == request) {
            return Ok(Arc::clone(tail));
        }
        if tails.len() >= MAX_TAILS {
            return Err(format!("{MAX_TAILS} other live tails are running; close one of those pages"));
        }
        let tail = Arc::new(Mutex::new(Tail::new(request.clone())));
        tails.push(Arc::clone(&tail));
        let (poller, running) = (Arc::clone(poller), Arc::clone(&tail));
        thread::spawn(move || {
            let result = poller.system.tail(&request, &mut |update| lock(&running).handle(update));
            let mut tail = lock(&running);
            (tail.result, tail.is_started) = (Some(result), true);
        });
        Ok(tail)
    }
}

impl Tail {
    fn new(request: SearchRequest) -> Self {
        let (records, requested) = (VecDeque::new(), Instant::now());
        let (is_started, has_ticked, status) = (false, false, TailStatus::default());
        Self {
            request,
            records,
            count: 0,
            started_at: now(),
            is_started,
            has_ticked,
            status,
            result: None,
            is_reported: false,
            requested,
        }
    }

    /// Whether no page is open, or a page has seen the tail end and the next request should start a new one.
    fn is_expired(&self) -> bool {
        let idle = self.requested.elapsed();
        idle >= IDLE_TIMEOUT || (self.is_reported && idle >= POLL_INTERVAL)
    }

    fn handle(&mut self, update: TailUpdate) -> ControlFlow<()> {
        match update {
            TailUpdate::Record { record, bytes } => self.insert(record, bytes),
            // Without any record, wait for a second tick: on a busy cluster, the first records can be slow.
            TailUpdate::Status(status) => {
                (self.is_started, self.has_ticked, self.status) = (self.has_ticked || self.count > 0, true, status);
            }
        }
        if self.requested.elapsed() < IDLE_TIMEOUT { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    }

    fn insert(&mut self, record: Value, bytes: usize) {
        // The initial records arrive partition by partition, so they are sorted by timestamp.
        let is_newer = |(_, other): &(usize, Arc<Value>)| other["timestamp"].as_str() > record["timestamp"].as_str();
        let index = if self.is_started { 0 } else { self.records.partition_point(is_newer) };
        self.records.insert(index, (bytes, Arc::new(record)));
        self.count += 1;
        while self.records.len() > self.request.scan.limit || (self.bytes() > MAX_BYTES && self.records.len() > 1) {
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
        let records = self.records.iter().map(|(_, record)| Arc::clone(record)).collect();
        Ok(TailSnapshot { records, status: self.status.clone(), started_at: self.started_at, count: self.count })
    }
}

impl TailSnapshot {
    pub(crate) fn summary(&self, zone: &Zone) -> String {
        let start = zone.format(self.started_at.cast_signed()) + if zone.is_utc() { " UTC" } else { "" };
        let (count, shown) = (units::count(self.count), self.records.len());
        format!("Started at {start}; {count} so far. Showing the last {shown}, newest first.")
    }

    /// The records, with a note that says what is missing.
    pub(crate) fn into_result(self) -> Result<SearchResult, String> {
        let missing = self.status.omissions.iter().filter(|omission| omission.may_hide_matches);
        let note = missing.fold(self.summary(&Zone::default()), |note, omission| note + " " + &omission.message);
        self.status.filter_error.map_or(Ok(SearchResult { records: self.records, note: Some(note) }), Err)
    }
}
