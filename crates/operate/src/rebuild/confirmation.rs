//! Lets the user decide on a rebuild after the comparison, when its effects are known and no instance has stopped.

use std::fmt::Debug;
use std::panic::RefUnwindSafe;

use codec::admin::internal::CheckedMessage;

use super::{Rebuild, RebuildReport};
use crate::event::{Event, Observer};

/// Asks whether to replace the state despite warnings or losses.
pub trait Confirmation: Debug + Sync + RefUnwindSafe {
    /// Returns whether to continue. It must return soon after `is_cancelled` becomes true.
    fn confirm(&self, report: &RebuildReport, is_cancelled: &dyn Fn() -> bool) -> bool;
}

/// Makes a rebuild ask before a swap with warnings or losses. Otherwise it only reports them.
pub fn require_confirmation<'a>(rebuild: &mut Rebuild<'a>, confirmation: &'a dyn Confirmation) {
    rebuild.confirmation = Some(confirmation);
}

/// Shows the effects that a comparison has found.
pub(super) fn announce(message: &CheckedMessage, observer: &dyn Observer) {
    for loss in message.losses.iter().chain(&message.risks) {
        observer.notify(Event::Warning(&format!("warning: {loss}")));
    }
    for effect in &message.downstream {
        observer.notify(Event::Notice(&format!("note: {effect}")));
    }
}

impl RebuildReport {
    pub(super) fn is_accepted(&self, confirmation: Option<&dyn Confirmation>, is_cancelled: &dyn Fn() -> bool) -> bool {
        // A full replay only notes the effects on other processors, as it always has.
        let repeats = self.is_deployed.is_some() && !self.downstream.is_empty();
        let is_safe = !repeats && self.cautions.is_empty() && self.losses.is_empty();
        is_safe || confirmation.is_none_or(|confirmation| confirmation.confirm(self, is_cancelled))
    }
}
