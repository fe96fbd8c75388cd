//! Which broker has what, asked only when a page needs it: it is a question to all brokers about every partition.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use provision::Layout;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use crate::system::System;
use crate::watch::{REST, Watch, apart};

/// For so long nobody asks the brokers again what they have.
const FRESH: Duration = Duration::from_secs(5);

/// A page that can do without a layout waits for so long for one.
const LAYOUT_TIMEOUT: Duration = Duration::from_millis(150);

/// What several requests are answered with; or, for people, why it is not known.
pub(crate) type Known = Arc<Result<Layout, String>>;

/// The layout of a system, as it was last asked.
#[derive(Debug)]
pub(crate) struct Layouts<S> {
    watch: Arc<Watch<S>>,
    last: Mutex<Option<Last>>,
    /// One asks, and the others wait for that answer.
    turn: Semaphore,
}

#[derive(Clone, Debug)]
struct Last {
    layout: Known,
    since: Instant,
    took: Duration,
}

impl<S: System> Layouts<S> {
    pub(crate) fn new(watch: &Arc<Watch<S>>) -> Arc<Self> {
        Arc::new(Self { watch: Arc::clone(watch), last: Mutex::default(), turn: Semaphore::new(1) })
    }

    /// As it was a moment ago.
    pub(crate) async fn fresh(&self) -> Known {
        let _turn = self.turn.acquire().await.expect("nobody closes it");
        if let Some(last) = self.last().filter(|last| last.since.elapsed() < FRESH) {
            return last.layout;
        }
        let (watch, begun) = (Arc::clone(&self.watch), Instant::now());
        let layout = Arc::new(apart(move || watch.system.layout()).await);
        let last = Last { layout: Arc::clone(&layout), since: Instant::now(), took: begun.elapsed() };
        *self.last.lock().unwrap_or_else(PoisonError::into_inner) = Some(last);
        layout
    }

    /// As it is known, for a page that must be quick and may stay open for days. It is renewed so seldom that brokers hardly notice.
    pub(crate) async fn at_hand(self: &Arc<Self>) -> Option<Known> {
        let is_due = self.last().is_none_or(|last| last.since.elapsed() >= FRESH.max(last.took * REST));
        if is_due && self.turn.available_permits() > 0 {
            let layouts = Arc::clone(self);
            drop(timeout(LAYOUT_TIMEOUT, tokio::spawn(async move { layouts.fresh().await })).await);
        }
        self.last().map(|last| last.layout)
    }

    fn last(&self) -> Option<Last> {
        self.last.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
