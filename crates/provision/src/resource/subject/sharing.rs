//! Decides who manages a subject that several manifests use. Its ownership record does, and never the use itself.

use super::model::Subject;
use crate::resource::Claimed;
use crate::resource::ownership::Claims;
use crate::resource::state::Desired;

/// Whether both own and external topics use a subject, and this manifest is not known to own it. It is then treated as
/// external.
pub(crate) fn is_left_to_others(name: &Subject, desired: &Desired, claims: &Claims) -> bool {
    desired.external.subjects.contains_key(name) && is_own(name, desired, claims) != Some(true)
}

/// Whether this manifest or another owns a subject; `None` if no owner is known.
pub(super) fn is_own(name: &Subject, desired: &Desired, claims: &Claims) -> Option<bool> {
    let claim = claims.log.available()?.get(&Claimed::Subject(name.to_string()))?;
    Some(claim.manifest == desired.claimant.as_ref()?.manifest)
}
