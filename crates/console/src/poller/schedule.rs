//! Runs each poll on its own thread whenever `freshness` says that it is due, and lets requests wait for results.

use std::sync::{Arc, Mutex, MutexGuard, OnceLock, Weak};
use std::thread::{self, Thread};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::timeout_at;

use super::{NOT_READ_YET, PolledState, lock};
use crate::freshness::{Freshness, Source};
use crate::internal::system::System;

/// How long a starting console waits for its first polls before it responds.
const START_TIMEOUT: Duration = Duration::from_secs(10);

/// The longest sleep of a polling thread, after which it notices that the poller was dropped.
const MAX_SLEEP: Duration = Duration::from_secs(5);

/// A system and its latest poll results.
pub(crate) struct Poller {
    pub(crate) system: Box<dyn System>,
    polled: Mutex<PolledState>,
    threads: OnceLock<[Thread; Source::ALL.len()]>,
    /// Notified whenever a poll ends.
    progress: Notify,
    /// Held while the muted groups are saved, so that an older list cannot replace a newer one.
    pub(super) saving: Mutex<()>,
}

impl std::fmt::Debug for Poller {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Poller").finish_non_exhaustive()
    }
}

impl Poller {
    /// Restores the saved history and waits for the first polls. Polling continues until the poller is dropped.
    pub(crate) async fn start(system: Box<dyn System>) -> Arc<Self> {
        let restore = move || {
            let mut polled = PolledState::new(Err(NOT_READ_YET.to_owned()));
            system.recall(&mut |line| polled.restore(line));
            (polled.topology, polled.freshness) = (system.topology(), Freshness::default());
            (system, Mutex::new(polled))
        };
        let (system, polled) = super::run_detached(restore).await;
        let (threads, progress, saving) = Default::default();
        let poller = Arc::new(Self { system, polled, threads, progress, saving });
        let spawn = |source| {
            let poller = Arc::downgrade(&poller);
            thread::spawn(move || repeat(&poller, source)).thread().clone()
        };
        poller.threads.get_or_init(|| Source::ALL.map(spawn));
        poller.wait_for(&Source::ALL, START_TIMEOUT).await;
        poller
    }

    pub(crate) fn polled(&self) -> MutexGuard<'_, PolledState> {
        lock(&self.polled)
    }

    /// Notes that a page is open, which ends an idle period.
    pub(crate) fn note_request(&self) {
        if self.polled().freshness.note_request() {
            self.reschedule();
        }
    }

    /// Polls a source at once if its last poll ended longer ago than `pause`.
    pub(crate) fn request(&self, source: Source, pause: Duration) {
        self.polled().freshness.request(source, pause);
        self.reschedule();
    }

    /// Waits for the results of `sources` that are wanted. The limit counts from when a result was first wanted, so a
    /// poll that hangs delays only the first requests.
    pub(crate) async fn wait_for(&self, sources: &[Source], limit: Duration) {
        for &source in sources {
            let Some(since) = self.polled().freshness.wanted_since(source) else { continue };
            loop {
                let progress = self.progress.notified();
                let is_done = self.polled().freshness.wanted_since(source).is_none();
                if is_done || timeout_at((since + limit).into(), progress).await.is_err() {
                    break;
                }
            }
        }
    }

    /// Makes every thread check whether its poll is due.
    fn reschedule(&self) {
        self.threads.get().into_iter().flatten().for_each(Thread::unpark);
    }
}

fn repeat(poller: &Weak<Poller>, source: Source) {
    while let Some(poller) = poller.upgrade() {
        let mut polled = poller.polled();
        let pause = polled.freshness.pause(source);
        if pause.is_zero() {
            polled.freshness.begin(source);
            drop(polled);
            let outcome = poller.poll(source);
            poller.polled().freshness.end(source, outcome);
            poller.progress.notify_waiters();
            poller.reschedule();
        } else {
            drop(polled);
            drop(poller);
            thread::park_timeout(pause.min(MAX_SLEEP));
        }
    }
}
