//! Keeps a pipeline from reverting a newer commit, and from deleting records without a review.

use provision::Plan;
use provision::internal::{self, Ancestry, Observed, Relation, Revision};

use super::PlanRequest;
use crate::failure::Failure;
use crate::git;

/// The checkout that a request applies.
#[derive(Clone, Debug)]
pub(super) struct Checkout {
    revision: Option<Revision>,
    /// The leading digits of the applied commit that the user wants to replace.
    supersedes: Option<String>,
}

/// Makes the plans of a request compare `revision` with the last applied commit.
pub fn track_revision(request: &mut PlanRequest<'_>, revision: Option<Revision>, supersedes: Option<String>) {
    request.checkout = Some(Checkout { revision, supersedes });
}

/// Fails if `--strict` refuses a fresh plan.
pub fn require_strict(plan: &Plan, saved: Option<&Plan>) -> Result<(), Failure> {
    internal::ancestry(plan).map(Ancestry::require_current).transpose()?;
    let losses = internal::unreviewed_losses(plan, saved);
    if losses.is_empty() {
        return Ok(());
    }
    let losses: Vec<String> = losses.iter().map(|loss| format!("`{}` can delete {}", loss.step, loss.why)).collect();
    let message =
        format!("no saved plan has shown this loss of records, so nothing was changed: {}", losses.join("; "));
    Err(Failure::findings(message).help(
        "save the same plan with `topology plan --output plan.json`, have it reviewed, and run `topology apply --strict \
         plan.json`",
    ))
}

/// `None` if the request does not track its revision, or neither it nor the cluster has one.
pub(super) fn ancestry(request: &PlanRequest<'_>, observed: &Observed, plan: &Plan) -> Option<Ancestry> {
    let checkout = request.checkout.as_ref().filter(|_| !plan.destroys)?;
    let last = internal::last_applied(observed, request.environment.name.as_str());
    let relation = match (&checkout.revision, last) {
        (None, None) => return None,
        (None, Some(_)) => Relation::Unversioned,
        (Some(_), None) => Relation::Contains,
        (Some(current), Some(last)) => git::ancestry::relation(request.root, &current.commit, last),
    };
    let mut ancestry = Ancestry::new(last.cloned(), relation);
    let named = last.zip(checkout.supersedes.as_deref());
    ancestry.is_superseded = named.is_some_and(|(last, digits)| last.as_str().starts_with(digits));
    // A branch that was applied and then squashed leaves nothing to revert.
    if relation == Relation::Diverged && plan.is_empty() {
        ancestry.risk = None;
    }
    Some(ancestry)
}
