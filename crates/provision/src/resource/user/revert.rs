//! The inverse of a change to a user. Only a creation has one, because passwords cannot be read.

use super::model::SetUser;
use crate::resource::change::Change;
use crate::resource::revert::{Reversal, RevertState, compared, unreadable};
use crate::resource::state::Observed;

pub(crate) fn reversal(change: &SetUser) -> Reversal {
    if !change.adds() {
        return Reversal::never("The old password cannot be read, so it cannot be restored.");
    }
    let (user, earlier, credentials) = (change.user.clone(), change.credentials.clone(), [].into());
    Reversal::by(Change::SetUser(SetUser { user, earlier, credentials, password: None, revision: None }))
}

pub(crate) fn check(change: &SetUser, observed: &Observed) -> RevertState {
    let Some(users) = observed.clients.users.available() else { return unreadable() };
    let now = users.get(&change.user).cloned().unwrap_or_default();
    compared(&now, &change.earlier, &change.credentials, Change::SetUser(change.clone()))
}
