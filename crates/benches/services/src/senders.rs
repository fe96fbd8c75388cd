//! Runs many tasks that each await the acknowledgement of every record, as the handlers of an HTTP server do.

use std::ops::Range;

use tokio::runtime::Runtime;
use tokio::task::JoinSet;
use topology_bench::meter::Meter;

use crate::events::COUNT;

/// The number of tasks, and therefore of calls in flight.
pub(crate) const TASKS: u32 = 1000;

/// The runtime that `#[tokio::main]` creates.
pub(crate) fn runtime() -> Runtime {
    Runtime::new().expect("a runtime can be created")
}

/// Divides the order numbers among the tasks, and reports the cost of sending all orders.
pub(crate) async fn measure<F: Future<Output = ()> + Send + 'static>(send: impl Fn(Range<u32>) -> F) {
    let (meter, share) = (Meter::begin(std::process::id()), *COUNT / TASKS);
    let tasks: JoinSet<()> = (0..TASKS).map(|task| send(task * share..(task + 1) * share)).collect();
    tasks.join_all().await;
    meter.report();
}
