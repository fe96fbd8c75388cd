//! Creates, updates and deletes SCRAM users.

use std::collections::VecDeque;

use super::Outcome;
use super::batch::batches;
use super::journal::Journal;
use crate::cluster::{Cluster, Credential, CredentialChange, ItemResponse};
use crate::passwords::Passwords;
use crate::plan::{SetUser, Step};

/// Applies changes to users. The controller accepts one change per user in a request, so a user with two mechanisms
/// takes two requests.
pub(super) async fn carry_out<'a>(
    cluster: &Cluster,
    passwords: &Passwords,
    steps: Vec<(&'a Step, &'a SetUser)>,
    journal: &mut Journal<'a>,
) {
    for batch in batches(steps, |_| 1) {
        journal.start(batch.iter().map(|(step, _)| *step)).await;
        let mut pending: Vec<(&Step, &SetUser, VecDeque<Credential<'_>>)> =
            batch.into_iter().map(|(step, change)| (step, change, credentials(change, passwords))).collect();
        let mut done = Vec::new();
        while !pending.is_empty() {
            let changes: Vec<CredentialChange<'_>> = pending
                .iter_mut()
                .filter_map(|(_, change, credentials)| Some((change.user.as_str(), credentials.pop_front()?)))
                .collect();
            let mut responses = cluster.change_credentials(&changes).await.into_iter();
            pending.retain(|(step, change, credentials)| match responses.next() {
                Some(failure @ (ItemResponse::Rejected { .. } | ItemResponse::Unknown { .. })) => {
                    journal.respond(step, failure);
                    false
                }
                _ if credentials.is_empty() => {
                    done.push((*step, *change));
                    false
                }
                _ => true,
            });
        }
        // Brokers apply metadata changes in order, so waiting for the last one is enough. A changed password is not
        // observable.
        if let Some((_, last)) = done.iter().rfind(|(_, change)| change.adds() || change.destroys()) {
            cluster.wait_for_user(&last.user, !last.destroys()).await;
        }
        for (step, _) in done {
            journal.finish(step, Outcome::Done { note: None });
        }
    }
}

/// The credential changes of a user, in order. New credentials are set before old ones are removed, so valid clients
/// can always authenticate.
fn credentials<'p>(change: &SetUser, passwords: &'p Passwords) -> VecDeque<Credential<'p>> {
    let password = change.password.as_ref().and_then(|_| passwords.get(&change.user));
    let set = change.credentials.iter().filter_map(|(mechanism, iterations)| {
        Some(Credential::Set { mechanism: *mechanism, iterations: *iterations, password: password? })
    });
    set.chain(change.lost().map(Credential::Remove)).collect()
}
