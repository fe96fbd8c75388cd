//! Keeps an instance out of its group while a command changes its state or its offsets, and decides whether it returns.
//!
//! An instance whose flow was replaced does not exit, because its supervisor would start the same flow again. It returns
//! if a later migration goes back to its flow, because an undone rollout does not replace it.

use std::sync::atomic::Ordering;

use super::SavepointExchange;
use crate::record::error::Chain;
use crate::service::readiness::Need;
use crate::service::{Service, ServiceError};

/// Whether an instance may be in its group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Presence {
    Member,
    /// A command has told it to leave.
    Absent,
    /// That command has ended, and the startup checks have to be repeated.
    Returning,
    /// That command has replaced the flow.
    Retired,
}

impl SavepointExchange {
    /// Whether the consumer may be subscribed, which it then is.
    pub(crate) fn admits_member(&self) -> bool {
        let is_admitted = *self.presence.borrow() == Presence::Member;
        self.has_joined.fetch_or(is_admitted, Ordering::Relaxed);
        is_admitted
    }

    /// Whether a command keeps the instance out of its group.
    pub(crate) fn is_absent(&self) -> bool {
        *self.presence.borrow() != Presence::Member
    }

    /// Whether the instance is in its group, and no command has paused it.
    pub(crate) fn is_processing(&self) -> bool {
        self.has_joined.load(Ordering::Relaxed) && self.request.borrow().is_none() && self.admits_member()
    }

    /// Lets the instance return after each absence, if `check` passes. Ends only if a starting instance is refused.
    pub(crate) async fn readmit<F>(&self, service: &Service, check: impl Fn() -> F) -> ServiceError
    where
        F: Future<Output = Result<(), ServiceError>>,
    {
        let mut changes = self.presence.subscribe();
        let mut stall = None;
        loop {
            let presence = *changes.borrow_and_update();
            let refusal = match presence {
                Presence::Member => None,
                Presence::Absent => {
                    let reason = "waiting outside the group while a migration runs";
                    tracing::info!("{reason}");
                    service.set_waiting_quietly(Need::Group, reason);
                    None
                }
                Presence::Returning => match check().await {
                    Ok(()) => {
                        if stall.is_some() {
                            service.set_waiting_quietly(Need::Group, "rejoining the group after a rollback");
                        }
                        self.presence.send_if_modified(|presence| {
                            // Another command may have come and gone during the check.
                            let is_current = matches!(changes.has_changed(), Ok(false));
                            *presence = if is_current { Presence::Member } else { *presence };
                            is_current
                        });
                        None
                    }
                    Err(error) if self.has_joined.load(Ordering::Relaxed) => Some(Chain(&error).to_string()),
                    Err(error) => return error,
                },
                Presence::Retired => Some("a migration has replaced its flow".to_owned()),
            };
            drop(stall.take());
            if let Some(reason) = refusal {
                let stopped = "this instance has stopped processing, and must be replaced by the new version";
                service.readiness().mark_met(Need::Group);
                stall = Some(service.readiness().stall(format!("{stopped}: {reason}")));
            }
            changes.changed().await.ok();
        }
    }
}
