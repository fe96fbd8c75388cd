//! Assesses whether a change to a user locks out its clients.

use super::model::SetUser;
use crate::model::risk::Risk;
use crate::resource::state::Observed;

pub(crate) fn lockout(change: &SetUser, observed: &Observed) -> Option<Risk> {
    let name = &change.user;
    observed.clients.users.available()?.get(name)?;
    if change.destroys() {
        let text = format!("Clients can no longer authenticate as `{name}`.");
        return Some(Risk::lockout(format!("user `{name}` is deleted"), text));
    }
    let text = format!("Clients that authenticate as `{name}` with its current password are rejected.");
    change.adds().then(|| Risk::lockout(format!("user `{name}` exists, and its password would be replaced"), text))
}
