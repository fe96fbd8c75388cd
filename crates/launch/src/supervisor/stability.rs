//! Distinguishes a stable service from one that is briefly ready before each crash.

use std::time::{Duration, Instant, SystemTime};

use super::{Changes, Kind, Supervisor};
use crate::Error;
use crate::state::{ProcessRecord, State};

/// How long a newly started service must stay ready.
const AFTER_START: Duration = Duration::from_secs(1);
/// How long a service that crashed recently must stay ready.
const AFTER_CRASH: Duration = Duration::from_secs(5);

impl Supervisor {
    /// Waits until the named processes are ready, and the services among them have stayed ready for a short period.
    ///
    /// # Errors
    ///
    /// Like [`wait_ready`](Self::wait_ready). A service that crashes each time it becomes ready is reported as
    /// crash-looping.
    pub async fn wait_stable(&self, names: &[String], changes: &Changes, limit: Duration) -> Result<(), Error> {
        let deadline = Instant::now() + limit;
        self.wait_ready(names, limit).await?;
        loop {
            let mut states = self.inner.shared.state.subscribe();
            let before = self.inner.shared.state.snapshot();
            let named = || names.iter().filter_map(|name| before.processes.get(name));
            let services = || named().filter(|record| record.kind == Kind::Service);
            let Some(period) = services().filter_map(|service| self.stability_period(service, changes)).max() else {
                return Ok(());
            };
            let has_crashed = |state: &State| {
                services().any(|was| {
                    let is_healthy = |now: &ProcessRecord| now.is_settled() && now.restarts == was.restarts;
                    !state.processes.get(&was.name).is_some_and(is_healthy)
                })
            };
            if tokio::time::timeout(period, states.wait_for(has_crashed)).await.is_err() {
                return Ok(());
            }
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() {
                let state = self.inner.shared.state.snapshot();
                let unstable = services().filter(|service| self.stability_period(service, changes).is_some());
                let why = |service: &ProcessRecord| {
                    self.why_not_ready(&service.name, state.processes.get(&service.name), limit)
                };
                return Err(Error::NotReady { processes: unstable.map(why).collect() });
            }
            self.wait_ready(names, left).await?;
        }
    }

    /// How long a service must stay ready. Returns `None` if it is already considered stable or has finished.
    fn stability_period(&self, service: &ProcessRecord, changes: &Changes) -> Option<Duration> {
        let started = SystemTime::UNIX_EPOCH + Duration::from_millis(service.started_at?);
        let is_recent = started.elapsed().unwrap_or_default() < self.inner.shared.settings.crash_loop_window;
        if service.has_finished() {
            None
        } else if service.restarts > 0 && is_recent {
            Some(AFTER_CRASH)
        } else {
            (changes.started.contains(&service.name) || changes.restarted.contains(&service.name))
                .then_some(AFTER_START)
        }
    }
}
