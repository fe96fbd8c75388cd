//! Caches the replica layout, because reading it queries every broker about every partition.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use provision::Layout;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use crate::poller::{BACKOFF_FACTOR, Poller, lock, run_detached};

/// How long a cached layout is reused.
const MAX_AGE: Duration = Duration::from_secs(5);

/// The minimum interval between background refreshes while a page is open.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(10);
const IDLE_SAMPLE_INTERVAL: Duration = Duration::from_mins(1);
const MAX_SAMPLE_INTERVAL: Duration = Duration::from_mins(5);

/// The background refresh interval as a multiple of the duration of the last refresh.
const SAMPLE_BACKOFF: u32 = 500;

/// How long a page waits for a layout that it can render without.
const LAYOUT_TIMEOUT: Duration = Duration::from_millis(150);

/// A shared layout, or why it is unavailable.
pub(crate) type SharedLayout = Arc<Result<Layout, String>>;

/// The cache of the latest layout.
#[derive(Debug)]
pub(crate) struct Layouts {
    poller: Arc<Poller>,
    last: Mutex<Option<Entry>>,
    /// Lets one request read the layout while the others wait for its result.
    refresh: Semaphore,
}

#[derive(Clone, Debug)]
struct Entry {
    layout: SharedLayout,
    since: Instant,
    took: Duration,
}

impl Layouts {
    /// Creates the cache and a task that refreshes it for the throughput charts. The task ends with the cache.
    pub(crate) fn start(poller: &Arc<Poller>) -> Arc<Self> {
        let layouts = Arc::new(Self { poller: Arc::clone(poller), last: Mutex::default(), refresh: Semaphore::new(1) });
        let weak = Arc::downgrade(&layouts);
        tokio::spawn(async move {
            loop {
                tokio::time::sleep(MAX_AGE).await;
                let Some(layouts) = weak.upgrade() else { break };
                let min = if layouts.poller.has_open_page() { SAMPLE_INTERVAL } else { IDLE_SAMPLE_INTERVAL };
                let pause = |last: &Entry| (last.took * SAMPLE_BACKOFF).clamp(min, MAX_SAMPLE_INTERVAL);
                if layouts.last().is_none_or(|last| last.since.elapsed() >= pause(&last)) {
                    layouts.fresh().await;
                }
            }
        });
        layouts
    }

    /// A layout that is at most a few seconds old.
    pub(crate) async fn fresh(&self) -> SharedLayout {
        let _permit = self.refresh.acquire().await.expect("the semaphore is never closed");
        if let Some(last) = self.last().filter(|last| last.since.elapsed() < MAX_AGE) {
            return last.layout;
        }
        let (poller, started) = (Arc::clone(&self.poller), Instant::now());
        let layout = Arc::new(run_detached(move || poller.system.layout()).await);
        if let Ok(layout) = &*layout {
            self.poller.lock().record_layout(layout);
        }
        let last = Entry { layout: Arc::clone(&layout), since: Instant::now(), took: started.elapsed() };
        *lock(&self.last) = Some(last);
        layout
    }

    /// Returns the latest layout without a long wait, for pages that stay open. Slow responses delay the next refresh.
    pub(crate) async fn latest(self: &Arc<Self>) -> Option<SharedLayout> {
        let is_due = self.last().is_none_or(|last| last.since.elapsed() >= MAX_AGE.max(last.took * BACKOFF_FACTOR));
        if is_due && self.refresh.available_permits() > 0 {
            let layouts = Arc::clone(self);
            drop(timeout(LAYOUT_TIMEOUT, tokio::spawn(async move { layouts.fresh().await })).await);
        }
        self.last().map(|last| last.layout)
    }

    /// The last layout, without a request to the brokers.
    pub(crate) fn cached(&self) -> Option<SharedLayout> {
        self.last().map(|last| last.layout)
    }

    fn last(&self) -> Option<Entry> {
        lock(&self.last).clone()
    }
}
