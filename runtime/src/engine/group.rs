//! A member of a consumer group: one thread that owns the client, and one task for each assigned partition.
//!
//! The thread always polls, so that slow handlers never make the group consider the member dead. It receives only
//! events: records go from the client straight to the partition's task, which takes no more than it can process. The
//! thread commits the offsets that tasks report. A task whose partition was revoked cannot commit anything.

mod ambiguous;
mod assignment;
mod balance;
mod callbacks;
pub(crate) mod checkpointer;
mod co_partitioning;
mod fetch_watch;
pub(crate) mod handle;
mod member;
mod owner_watch;
mod positions;
mod purge;
pub(crate) mod recreated;
pub(crate) mod serving;
mod start;

use std::future::pending;
use std::sync::Arc;

use tokio::time::sleep;

use super::Route;
use crate::service::{Service, ServiceError, ShutdownDeadline};

pub(crate) use member::{GroupHooks, Membership};

/// Joins the group and processes records until the service shuts down.
///
/// The last commit and leaving the group wait for the coordinator without a timeout, so they are abandoned at a
/// deadline. After a savepoint, the member repeats its startup checks and `check_state` before it joins again.
pub(crate) async fn run<F: Future<Output = Result<(), ServiceError>>>(
    service: &Service,
    membership: Membership,
    routes: Vec<Arc<dyn Route>>,
    check_state: impl Fn() -> F,
) -> Result<(), ServiceError> {
    let (group, shutdown) = (membership.group, service.shutdown().clone());
    // Run the timer on the `watch` runtime, because blocking handlers can stall the timers of their own runtime.
    let overdue = service.watch().spawn(async move {
        shutdown.wait().await;
        sleep(ShutdownDeadline::GROUP).await;
    });
    let GroupHooks { savepoint, checkpointer, .. } = membership.hooks.clone();
    let flow_check = membership.flow_check.clone();
    let check = || async {
        check_state().await?;
        if let Some(flow_check) = &flow_check {
            flow_check.admit(service, group).await?;
        }
        start::verify(service, checkpointer.as_ref()).await.map(drop)
    };
    let readmission = Box::pin(async {
        if let Some(savepoint) = &savepoint {
            service.shutdown().fail(savepoint.readmit(service, check).await);
        }
        pending().await
    });
    tokio::select! {
        never = readmission => never,
        outcome = member::run(service, membership, routes) => outcome,
        _ = overdue => {
            tracing::warn!(
                group,
                "the group coordinator is not responding; uncommitted records are processed again after a restart"
            );
            Ok(())
        }
    }
}
