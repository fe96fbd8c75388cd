//! Reports what the principal was not allowed to read, so that a plan never presents it as unchanged.

use super::Plan;
use crate::model::reply::Reply;
use crate::resource::acl::model::ObservedAccess;
use crate::resource::notice::Notice;
use crate::resource::ownership::Claims;
use crate::resource::state::{Desired, Observed};
use crate::resource::step::Findings;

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
        self.notices.iter().any(Notice::skips_resources)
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
    for (claimed, _) in claims.log.removed(desired) {
        if let Reply::Withheld(why) = claimed.listing(observed) {
            notices.extend(claimed.not_compared(why));
        }
    }
    // Resources are sorted by kind, so the notices of one kind are adjacent.
    notices.dedup();
    notices.retain(|notice| !findings.notices.contains(notice));
    findings.notices.extend(notices);
}
