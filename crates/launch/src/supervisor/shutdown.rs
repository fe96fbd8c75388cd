//! Stops all processes in reverse dependency order, and reports which processes are still running.

use std::sync::PoisonError;
use std::time::Duration;

use tokio::sync::watch;

use super::runner::Order;
use super::{Event, StopState, Supervisor, Urgency, order};

const REPORT_INTERVAL: Duration = Duration::from_secs(1);

/// Stops every process, and then releases the project's lock.
pub(super) async fn run(supervisor: Supervisor) {
    let mut stop = supervisor.inner.stop.subscribe();
    // The flag only improves the messages of other commands, so a failed write must not prevent the shutdown.
    drop(supervisor.shared().state.change(|state| state.is_stopping = true));
    // A reconciliation in progress may still start processes, so wait for it before computing the levels.
    let graceful = async {
        let _guard = supervisor.inner.reconciling.lock().await;
        for level in order::stop_levels(&supervisor.current_specs()) {
            stop_level(&supervisor, &level, Order::Terminate).await;
        }
    };
    tokio::select! {
        () = graceful => {}
        () = killed(&mut stop) => {
            let everything: Vec<String> = supervisor.current_specs().into_keys().collect();
            stop_level(&supervisor, &everything, Order::Kill).await;
        }
    }
    supervisor.inner.runners.lock().unwrap_or_else(PoisonError::into_inner).clear();
    drop(supervisor.inner.run.lock().unwrap_or_else(PoisonError::into_inner).take());
    supervisor.inner.stop.send_replace(StopState::Stopped);
}

async fn killed(stop: &mut watch::Receiver<StopState>) {
    if stop.wait_for(|state| *state == StopState::Stopping(Urgency::Kill)).await.is_err() {
        std::future::pending::<()>().await;
    }
}

/// Stops the named processes concurrently, and waits until all have exited.
pub(super) async fn stop_level(supervisor: &Supervisor, names: &[String], order: Order) {
    let mut waiting = Vec::new();
    {
        let runners = supervisor.inner.runners.lock().unwrap_or_else(PoisonError::into_inner);
        for name in names {
            if let Some(runner) = runners.get(name) {
                runner.order(order);
                waiting.push((name.clone(), runner.ended()));
            }
        }
    }
    loop {
        waiting.retain(|(_, ended)| !*ended.borrow());
        let Some((_, next)) = waiting.first() else { return };
        let names = waiting.iter().map(|(name, _)| name.clone()).collect();
        drop(supervisor.shared().events.send(Event::WaitingFor { names }));
        let mut next = next.clone();
        // Waits only for the first process. The exit of another process is noticed by the next report at the latest.
        drop(tokio::time::timeout(REPORT_INTERVAL, next.wait_for(|ended| *ended)).await);
    }
}
