//! Reports what the principal was not allowed to read, so that a plan never passes it off as unchanged.

use super::Plan;
use super::findings::{Findings, Notice};
use crate::claims::{Claimed, Claims};
use crate::desired::Desired;
use crate::observed::{NO_AUTHORIZER, Observed, ObservedAccess, Reply};

impl Plan {
    /// Whether something could not be read, in which case a plan without steps does not prove that the cluster matches
    /// the manifest. The [notices](Plan::notices) have the details.
    pub fn is_incomplete(&self) -> bool {
        let limits_deletion =
            |notice: &Notice| matches!(notice, Notice::ClaimsNotKnown { .. } | Notice::ReadersNotKnown { .. });
        self.skips_resources() || self.notices.iter().any(limits_deletion)
    }

    /// Whether the current state of a resource could not be read, so that `apply` cannot bring it to its declared state.
    pub fn skips_resources(&self) -> bool {
        self.notices.iter().any(|notice| match notice {
            Notice::AccessNotCompared { why } => why != NO_AUTHORIZER,
            Notice::TopicsNotVisible { .. }
            | Notice::SettingsNotCompared { .. }
            | Notice::SubjectsNotCompared { .. }
            | Notice::UsersNotCompared { .. }
            | Notice::PasswordsNotCompared { .. }
            | Notice::QuotasNotCompared { .. } => true,
            _ => false,
        })
    }
}

/// Adds a notice for each read that was denied, including those for resources that are only to be deleted or reverted.
pub(super) fn report(desired: &Desired, observed: &Observed, claims: &Claims, findings: &mut Findings) {
    let mut notices = Vec::new();
    if !observed.hidden_topics.is_empty() {
        notices.push(Notice::TopicsNotVisible { topics: observed.hidden_topics.iter().cloned().collect() });
    }
    if let Some(ObservedAccess::Withheld(why)) = &observed.access {
        notices.push(Notice::AccessNotCompared { why: why.clone() });
    }
    let left = || claims.log.removed(desired).map(|(claimed, _)| claimed);
    if let Reply::Withheld(why) = &observed.clients.users
        && left().any(|claimed| matches!(claimed, Claimed::User(_)))
    {
        notices.push(Notice::UsersNotCompared { why: why.clone() });
    }
    if let Reply::Withheld(why) = &observed.clients.quotas
        && left().any(|claimed| matches!(claimed, Claimed::Quota(_)))
    {
        notices.push(Notice::QuotasNotCompared { why: why.clone() });
    }
    notices.retain(|notice| !findings.notices.contains(notice));
    findings.notices.extend(notices);
}
