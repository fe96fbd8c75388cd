//! The steps of a plan, and the collector to which each `diff` adds its results.

use serde::{Deserialize, Serialize};

use super::acl;
use super::change::Change;
use super::notice::Notice;
use super::ownership::ClaimRepair;
use super::ownership::external::ExternalUses;
use super::subject::differences::Difference;
use crate::model::problem::Problem;

/// The reason of a step that deletes a resource which the manifest no longer declares.
pub(crate) const REMOVED: &str = "it was removed from the manifest";

/// The reason of a step that releases a resource that is now external. Unlike other changes of owner, it needs no
/// `--delete`.
pub(crate) const EXTERNAL: &str = "it is declared as external";

/// The start of the reason of a deletion that `defaults.apply` permits, and that therefore needs no `--delete`.
pub(crate) const WITHDRAWN: &str = "it is no longer declared";

/// The start of the risk of a step that restores what was last applied.
pub(crate) const MANUAL_CHANGE: &str = "This reverts a manual change";

/// One change that `apply` makes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step {
    /// Its id in this plan, such as `topic/orders/create`.
    pub id: String,
    /// Why the step is needed.
    pub reason: String,
    /// Whether applying the old manifest again would fail to restore the old state.
    pub irreversible: bool,
    /// What may go wrong for data or services, in full sentences.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub risks: Vec<String>,
    /// The schema diff; empty for other steps and for the first schema of a subject.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub differences: Vec<Difference>,
    /// The change.
    #[serde(flatten)]
    pub change: Change,
}

impl Step {
    /// A reversible step without risks.
    pub(crate) fn new(id: String, reason: impl Into<String>, change: Change) -> Self {
        Self { id, reason: reason.into(), irreversible: false, risks: Vec::new(), differences: Vec::new(), change }
    }

    /// Whether the step reverts a removed declaration, without `--delete`.
    pub(crate) fn withdraws(&self) -> bool {
        self.reason.starts_with(WITHDRAWN)
    }

    /// Whether this step makes the same change as a reviewed step, which another release may have worded differently.
    pub fn does_as_reviewed(&self, reviewed: &Self) -> bool {
        self.id == reviewed.id && self.change.is_covered_by(&reviewed.change) && !acl::risk::exceeds(self, reviewed)
    }
}

/// Collects the steps, problems and notices of a plan while it is computed.
#[derive(Debug, Default)]
pub(crate) struct Findings {
    pub(crate) steps: Vec<Step>,
    pub(crate) problems: Vec<Problem>,
    pub(crate) notices: Vec<Notice>,
    pub(crate) repairs: Vec<ClaimRepair>,
    pub(crate) external_uses: ExternalUses,
    pub(crate) unchanged: usize,
    pub(crate) unchanged_acls: usize,
    pub(crate) unchanged_clients: usize,
}

impl Findings {
    /// Runs `compare`, and counts its resource as unchanged if it adds neither a step nor a problem.
    pub(super) fn count_unchanged(&mut self, compare: impl FnOnce(&mut Self)) {
        let before = (self.steps.len(), self.problems.len());
        compare(self);
        self.unchanged += usize::from(before == (self.steps.len(), self.problems.len()));
    }
}
