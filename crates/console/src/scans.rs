//! Runs topic scans in the background, so that a page can show their progress and cancel them.
//!
//! A page's URL describes its scan completely. The scan id only lets later requests find the running scan; an unknown
//! id starts a new one. A scan stops by itself when no page polls it any more.

use std::ops::ControlFlow;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use launch::proc::identity::RunId;
use monitoring::messages::{DETAILS, TopicReport};
use monitoring::search::{SearchReport, SearchRequest};
use serde::Serialize;
use serde_json::Value;

use crate::poller::{Poller, lock};

/// The maximum number of concurrent scans. Each has its own connections.
const MAX_RUNNING: usize = 8;

/// The maximum number of ended scans whose results are retained for downloads.
const MAX_RETAINED: usize = 32;
const MAX_RETAINED_BYTES: u64 = 24_000_000;
const RETENTION: Duration = Duration::from_mins(10);

/// A scan stops if no page has polled it for this long. Browsers run the timers of hidden tabs only once a minute.
const IDLE_TIMEOUT: Duration = Duration::from_secs(90);

/// At `MAX_RUNNING`, a new scan cancels one that no page has polled for this long.
const PREEMPTION_TIMEOUT: Duration = Duration::from_secs(5);

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The running and the recently ended scans, oldest first.
#[derive(Debug, Default)]
pub(crate) struct Scans(Mutex<Vec<Arc<Scan>>>);

#[derive(Debug)]
pub(crate) struct Scan {
    request: SearchRequest,
    state: Mutex<ScanState>,
}

#[derive(Debug)]
struct ScanState {
    snapshot: Snapshot,
    requested: Instant,
}

/// A scan at one moment.
#[derive(Clone, Debug)]
pub(crate) struct Snapshot {
    pub(crate) id: String,
    pub(crate) started: Instant,
    pub(crate) status: ScanStatus,
    pub(crate) report: SearchReport,
    /// Why the scan failed as a whole.
    pub(crate) error: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ScanStatus {
    Running,
    Finished,
    /// Stopped by the user, or because no page polled the scan.
    Cancelled,
    Failed,
}

impl Scans {
    /// The scan with this id, if it is retained and belongs to this request.
    pub(crate) fn find(&self, id: &str, request: &SearchRequest) -> Option<Arc<Scan>> {
        lock(&self.0).iter().find(|scan| scan.request == *request && lock(&scan.state).snapshot.id == id).cloned()
    }

    pub(crate) fn start(&self, poller: &Arc<Poller>, request: SearchRequest) -> Result<Arc<Scan>, String> {
        let mut scans = lock(&self.0);
        merge_if_full(&mut scans)?;
        let id = RunId::new().map_err(|error| error.to_string())?.as_str().to_owned();
        let (started, report) = (Instant::now(), SearchReport::default());
        let snapshot = Snapshot { id, started, status: ScanStatus::Running, report, error: None };
        let scan = Arc::new(Scan { request, state: Mutex::new(ScanState { snapshot, requested: started }) });
        scans.push(Arc::clone(&scan));
        let (poller, running) = (Arc::clone(poller), Arc::clone(&scan));
        let worker =
            thread::spawn(move || poller.system.search(&running.request, &mut |report| running.update(report)));
        let ending = Arc::clone(&scan);
        // A panic must not leave the page waiting forever.
        thread::spawn(move || ending.end(worker.join().unwrap_or_else(|_| Err("the scan crashed".to_owned()))));
        Ok(scan)
    }
}

/// Drops old results, and cancels an idle scan if that is needed to start another. Fails if no scan is idle.
fn merge_if_full(scans: &mut Vec<Arc<Scan>>) -> Result<(), String> {
    let (mut count, mut bytes) = (0, 0);
    scans.reverse();
    scans.retain(|scan| {
        let ScanState { snapshot, requested } = &*lock(&scan.state);
        count += 1;
        bytes += snapshot.records().filter_map(|record| record[DETAILS]["bytes"].as_u64()).sum::<u64>();
        let fits = count < MAX_RETAINED && bytes <= MAX_RETAINED_BYTES && requested.elapsed() < RETENTION;
        // Keep a recently polled scan even over the limits: its page may not have fetched the result yet.
        fits || snapshot.status == ScanStatus::Running || requested.elapsed() < PREEMPTION_TIMEOUT
    });
    scans.reverse();
    let running: Vec<_> = scans.iter().filter(|scan| scan.is_running()).collect();
    if running.len() >= MAX_RUNNING {
        let idle = running.iter().find(|scan| lock(&scan.state).requested.elapsed() >= PREEMPTION_TIMEOUT);
        idle.ok_or_else(|| format!("{MAX_RUNNING} other scans are running; cancel one or try again later"))?.cancel();
    }
    Ok(())
}

impl Scan {
    /// Waits until the scan has ended, or at most for `timeout`.
    pub(crate) async fn wait(&self, timeout: Duration) -> Snapshot {
        let start = Instant::now();
        loop {
            lock(&self.state).requested = Instant::now();
            if !self.is_running() || start.elapsed() >= timeout {
                return lock(&self.state).snapshot.clone();
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    pub(crate) fn cancel(&self) {
        let status = &mut lock(&self.state).snapshot.status;
        if *status == ScanStatus::Running {
            *status = ScanStatus::Cancelled;
        }
    }

    fn is_running(&self) -> bool {
        lock(&self.state).snapshot.status == ScanStatus::Running
    }

    fn update(&self, report: SearchReport) -> ControlFlow<()> {
        let ScanState { snapshot, requested } = &mut *lock(&self.state);
        if snapshot.status != ScanStatus::Running {
            return ControlFlow::Break(());
        }
        snapshot.report = report;
        if requested.elapsed() >= IDLE_TIMEOUT {
            snapshot.status = ScanStatus::Cancelled;
            return ControlFlow::Break(());
        }
        ControlFlow::Continue(())
    }

    fn end(&self, result: Result<(), String>) {
        let snapshot = &mut lock(&self.state).snapshot;
        if snapshot.status == ScanStatus::Running {
            snapshot.status = if result.is_ok() { ScanStatus::Finished } else { ScanStatus::Failed };
            snapshot.error = result.err();
        }
    }
}

impl Snapshot {
    pub(crate) fn topics(&self) -> &[TopicReport] {
        &self.report.scan.topics
    }

    /// The matching records, topic by topic.
    pub(crate) fn records(&self) -> impl Iterator<Item = &Value> {
        self.topics().iter().flat_map(|topic| &topic.records).map(AsRef::as_ref)
    }

    /// The matching records of all topics, oldest first. Records with equal timestamps are in the order of the topics.
    pub(crate) fn timeline(&self) -> Vec<&Value> {
        let mut records: Vec<&Value> = Vec::new();
        for topic in self.topics() {
            let first = records.len();
            records.extend(topic.records.iter().map(AsRef::as_ref));
            if self.report.scan.is_backward {
                records[first..].reverse();
            }
        }
        records.sort_by_key(|record| record["timestamp"].as_str());
        records
    }

    /// Whether the result contains every matching record in the requested range.
    pub(crate) fn is_complete(&self) -> bool {
        self.status == ScanStatus::Finished
            && !self.report.omissions.iter().any(|omission| omission.may_hide_matches)
            && self.topics().iter().all(|topic| topic.is_finished && topic.next.is_none() && topic.undecodable == 0)
    }
}
