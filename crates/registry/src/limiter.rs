//! Limits concurrent CPU-bound work, with a bounded queue.
//!
//! The task holds the permits, not the caller. A client that disconnects does not cancel its blocking task, so it must
//! not free capacity for more tasks.

use std::sync::Arc;

use tokio::sync::Semaphore;

/// Runs blocking tasks, with limits on the numbers of running and queued tasks.
#[derive(Debug)]
pub(crate) struct ConcurrencyLimiter {
    running: Arc<Semaphore>,
    admitted: Arc<Semaphore>,
    max_running: usize,
    max_queued: usize,
}

/// Why a task has no result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LimiterError {
    /// The task was rejected without running, because the queue is full.
    QueueFull {
        running: usize,
        queued: usize,
    },
    Panicked,
}

impl ConcurrencyLimiter {
    /// Creates a limiter. `max_running` is raised to at least 1.
    pub(crate) fn new(max_running: usize, max_queued: usize) -> Self {
        let max_running = max_running.max(1);
        let semaphore = |permits: usize| Arc::new(Semaphore::new(permits.min(Semaphore::MAX_PERMITS)));
        Self {
            running: semaphore(max_running),
            admitted: semaphore(max_running.saturating_add(max_queued)),
            max_running,
            max_queued,
        }
    }

    /// Runs `work` on the blocking thread pool once a permit is free. Fails immediately if the queue is full.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, LimiterError> {
        let queue_full = LimiterError::QueueFull { running: self.max_running, queued: self.max_queued };
        let queue_permit = Arc::clone(&self.admitted).try_acquire_owned().map_err(|_| queue_full)?;
        let run_permit = Arc::clone(&self.running).acquire_owned().await.map_err(|_| queue_full)?;
        let task = move || {
            let _permits = (queue_permit, run_permit);
            work()
        };
        tokio::task::spawn_blocking(task).await.map_err(|_| LimiterError::Panicked)
    }
}

/// The number of CPUs that are available to this process.
pub(crate) fn cpu_count() -> usize {
    std::thread::available_parallelism().map_or(2, std::num::NonZero::get)
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::sync::mpsc;

    use super::*;

    #[tokio::test]
    async fn a_rejected_task_never_runs() {
        let limiter = ConcurrencyLimiter::new(1, 1);
        let (end, ended) = mpsc::channel::<()>();
        let has_run = Arc::new(AtomicBool::new(false));
        let runs = Arc::clone(&has_run);
        let (first, second, third, ()) = tokio::join!(
            limiter.run(move || ended.recv().is_ok()),
            limiter.run(|| true),
            limiter.run(move || runs.store(true, Ordering::SeqCst)),
            async { end.send(()).unwrap() },
        );
        assert_eq!((first, second), (Ok(true), Ok(true)));
        assert_eq!(third, Err(LimiterError::QueueFull { running: 1, queued: 1 }));
        assert!(!has_run.load(Ordering::SeqCst));
        assert_eq!(limiter.run(|| 1).await, Ok(1), "the permits are released");
    }

    #[tokio::test]
    async fn a_cancelled_caller_does_not_release_the_permit_of_a_running_task() {
        let limiter = ConcurrencyLimiter::new(1, 0);
        let (end, ended) = mpsc::channel::<()>();
        let (begin, mut started) = tokio::sync::mpsc::channel(1);
        let work = limiter.run(move || {
            begin.blocking_send(()).unwrap();
            ended.recv().unwrap();
        });
        tokio::select! {
            _ = work => panic!("the task must still be blocked"),
            _ = started.recv() => {}
        }
        assert!(matches!(limiter.run(|| ()).await, Err(LimiterError::QueueFull { .. })));
        end.send(()).unwrap();
        while limiter.run(|| ()).await.is_err() {
            tokio::task::yield_now().await;
        }
    }

    #[tokio::test]
    async fn a_task_that_panics_releases_its_permit() {
        let limiter = ConcurrencyLimiter::new(1, 0);
        assert_eq!(limiter.run(|| panic!("simulated bug")).await, Err::<(), _>(LimiterError::Panicked));
        assert_eq!(limiter.run(|| 1).await, Ok(1));
    }
}
