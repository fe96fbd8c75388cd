//! Caches the replica layout, because reading it queries every broker about every partition.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use provision::Layout;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use crate::watch::{REST, Watch, apart};

/// A layout is reused for this long.
const FRESH: Duration = Duration::from_secs(5);

/// The interval of the background refresh while a page is open, while none is, and after slow responses.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(10);
const IDLE_SAMPLE_INTERVAL: Duration = Duration::from_mins(1);
const MAX_SAMPLE_INTERVAL: Duration = Duration::from_mins(5);

/// The background refresh waits this many times as long as the last request took.
const SAMPLE_BACKOFF: u32 = 500;

/// A page that can do without a layout waits this long for one.
const LAYOUT_TIMEOUT: Duration = Duration::from_millis(150);

/// A shared layout, or why it is unavailable.
pub(crate) type Known = Arc<Result<Layout, String>>;

/// The latest layout of a system.
#[derive(Debug)]
pub(crate) struct Layouts {
    watch: Arc<Watch>,
    last: Mutex<Option<Last>>,
    /// One request reads the layout, and the others wait for its result.
    turn: Semaphore,
}

#[derive(Clone, Debug)]
struct Last {
    layout: Known,
    since: Instant,
    took: Duration,
}

impl Layouts {
    /// Creates the cache, and refreshes it in the background for the throughput charts until it is dropped.
    pub(crate) fn start(watch: &Arc<Watch>) -> Arc<Self> {
        let layouts = Arc::new(Self { watch: Arc::clone(watch), last: Mutex::default(), turn: Semaphore::new(1) });
        let weak = Arc::downgrade(&layouts);
        tokio::spawn(async move {
            loop {
                tokio::time::sleep(FRESH).await;
                let Some(layouts) = weak.upgrade() else { break };
                let least = if layouts.watch.is_attended() { SAMPLE_INTERVAL } else { IDLE_SAMPLE_INTERVAL };
                let pause = |last: &Last| (last.took * SAMPLE_BACKOFF).clamp(least, MAX_SAMPLE_INTERVAL);
                if layouts.last().is_none_or(|last| last.since.elapsed() >= pause(&last)) {
                    layouts.fresh().await;
                }
            }
        });
        layouts
    }

    /// A layout that is at most a few seconds old.
    pub(crate) async fn fresh(&self) -> Known {
        let _turn = self.turn.acquire().await.expect("nobody closes it");
        if let Some(last) = self.last().filter(|last| last.since.elapsed() < FRESH) {
            return last.layout;
        }
        let (watch, begun) = (Arc::clone(&self.watch), Instant::now());
        let layout = Arc::new(apart(move || watch.system.layout()).await);
        if let Ok(layout) = &*layout {
            self.watch.lock().see_layout(layout);
        }
        let last = Last { layout: Arc::clone(&layout), since: Instant::now(), took: begun.elapsed() };
        *self.last.lock().unwrap_or_else(PoisonError::into_inner) = Some(last);
        layout
    }

    /// The latest layout, for a page that must be quick and may stay open for days. Its refresh backs off after slow responses.
    pub(crate) async fn at_hand(self: &Arc<Self>) -> Option<Known> {
        let is_due = self.last().is_none_or(|last| last.since.elapsed() >= FRESH.max(last.took * REST));
        if is_due && self.turn.available_permits() > 0 {
            let layouts = Arc::clone(self);
            drop(timeout(LAYOUT_TIMEOUT, tokio::spawn(async move { layouts.fresh().await })).await);
        }
        self.last().map(|last| last.layout)
    }

    /// The last layout, without a request to the brokers.
    pub(crate) fn cached(&self) -> Option<Known> {
        self.last().map(|last| last.layout)
    }

    fn last(&self) -> Option<Last> {
        self.last.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
