//! Runs the futures behind the blocking methods of this module, also if the test itself is asynchronous.

use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

use tokio::runtime::{Builder, Handle, Runtime};
use tokio::task::coop::unconstrained;

/// How long a blocking call may hold up the runtime of an asynchronous test.
const BLOCKING_LIMIT: Duration = Duration::from_secs(20);

/// A Tokio runtime for handlers and producers under test. Unlike Tokio's own, it can be used and dropped inside another.
pub(super) struct Executor(Option<Runtime>);

struct Unpark(Thread);

impl Executor {
    pub(super) fn new() -> Self {
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build();
        Self(Some(runtime.expect("the test can start a Tokio runtime")))
    }

    /// Panics instead of hanging if the future needs the runtime that this call blocks.
    pub(super) fn block_on<T>(&self, future: impl Future<Output = T>) -> T {
        let runtime = self.0.as_ref().expect("only `drop` takes the runtime");
        if Handle::try_current().is_err() {
            return runtime.block_on(future);
        }
        // The body of a test is not a task. A task may come from `spawn_blocking`, and then holds up nothing.
        let limit = if tokio::task::try_id().is_some() { Duration::MAX } else { BLOCKING_LIMIT };
        let _entered = runtime.enter();
        let (waker, start) = (Waker::from(Arc::new(Unpark(thread::current()))), Instant::now());
        // The calling task cannot yield, so it would never get a new budget.
        let mut future = pin!(unconstrained(future));
        loop {
            if let Poll::Ready(output) = future.as_mut().poll(&mut Context::from_waker(&waker)) {
                return output;
            }
            assert!(
                start.elapsed() < limit,
                "this call has blocked the test's Tokio runtime for {BLOCKING_LIMIT:?}, and may be waiting for one of its \
                 tasks\n  help: in an asynchronous test, await `send_async`, or give a producer's function `in_memory()`"
            );
            thread::park_timeout(BLOCKING_LIMIT);
        }
    }
}

impl Drop for Executor {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take_if(|_| Handle::try_current().is_ok()) {
            runtime.shutdown_background();
        }
    }
}

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}
