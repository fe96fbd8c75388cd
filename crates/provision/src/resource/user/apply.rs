//! Creates, updates and deletes SCRAM users.

use std::collections::VecDeque;
use std::time::Duration;

use krafka::__private::protocol::{
    ApiKey, DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse, VersionedDecode as _,
    VersionedEncode as _,
};
use krafka::admin::{AlterUserScramCredentialsOptions, ScramCredentialDeletion, ScramCredentialUpsertion};
use krafka::error::{ErrorCode, KrafkaError};
use pbkdf2::pbkdf2_hmac;
use sha2::{Sha256, Sha512};
use topology::internal::ir::ScramMechanism;

use super::model::SetUser;
use crate::client::cluster::Cluster;
use crate::client::cluster::batch::batches;
use crate::client::cluster::errors::{ItemResponse, cluster_response};
use crate::client::connection::Passwords;
use crate::client::poll::Polling;
use crate::model::run::Outcome;
use crate::resource::journal::Journal;
use crate::resource::step::Step;

const SALT_BYTES: usize = 32;

/// How long to wait until every broker has a change to a user.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Applies changes to users. The controller accepts one change per user in a request, so a user with two mechanisms
/// takes two requests.
pub(crate) async fn apply<'a>(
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
        // Brokers apply metadata changes in order, so only the last is awaited. A changed password is not observable.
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

/// A change to one SCRAM credential of a user.
#[derive(Clone, Copy)]
pub(crate) enum Credential<'p> {
    Set { mechanism: ScramMechanism, iterations: u32, password: &'p str },
    Remove(ScramMechanism),
}

pub(crate) type CredentialChange<'a> = (&'a str, Credential<'a>);

impl Cluster {
    /// Changes one credential of each of these users in one request, and returns a response for each. Removing a
    /// missing credential is not an error.
    async fn change_credentials(&self, changes: &[CredentialChange<'_>]) -> Vec<ItemResponse> {
        let (mut deletions, mut upsertions) = (Vec::new(), Vec::new());
        for (user, credential) in changes {
            let name = (*user).to_owned();
            match credential {
                Credential::Set { mechanism, iterations, password } => {
                    match salted(*mechanism, *iterations, password) {
                        Ok((salt, salted_password)) => upsertions.push(ScramCredentialUpsertion {
                            name,
                            mechanism: to_client_mechanism(*mechanism),
                            iterations: i32::try_from(*iterations).unwrap_or(i32::MAX),
                            salt: salt.into(),
                            salted_password: salted_password.into(),
                        }),
                        Err(error) => return vec![rng_failure(error); changes.len()],
                    }
                }
                Credential::Remove(mechanism) => {
                    deletions.push(ScramCredentialDeletion { name, mechanism: to_client_mechanism(*mechanism) });
                }
            }
        }
        let options = AlterUserScramCredentialsOptions::default();
        let result = self.admin.alter_user_scram_credentials(deletions, upsertions, options).await;
        let outcome = |user: &str| match &result {
            Ok(items) => match items.get(user) {
                Some(Err(KrafkaError::Broker { code: ErrorCode::ResourceNotFound, .. })) => Ok(()),
                Some(outcome) => outcome.clone(),
                None => Err(KrafkaError::timeout("a result for each user")),
            },
            Err(error) => Err(error.clone()),
        };
        changes.iter().map(|(user, _)| cluster_response(outcome(user), "users")).collect()
    }

    /// Waits until every live broker reports the user as present or as absent, according to `should_exist`.
    async fn wait_for_user(&self, user: &str, should_exist: bool) {
        let mut polling = Polling::every(POLL_INTERVAL).timeout(PROPAGATION_TIMEOUT);
        while !self.is_user_propagated(user, should_exist).await && polling.wait().await {}
    }

    async fn is_user_propagated(&self, user: &str, should_exist: bool) -> bool {
        let request = DescribeUserScramCredentialsRequest { users: Some(vec![user.to_owned()]) };
        let pool = krafka::__private::kafka_pool(&self.kafka);
        for broker in krafka::__private::kafka_metadata(&self.kafka).brokers() {
            let Ok(connection) = pool.get_connection(broker.address()).await else { continue };
            let write = |buffer: &mut bytes::BytesMut| request.encode_versioned(0, buffer);
            let reply = connection.send_request(ApiKey::DescribeUserScramCredentials, 0, write).await;
            let response =
                reply.and_then(|mut reply| DescribeUserScramCredentialsResponse::decode_versioned(0, &mut reply));
            let knows = |response: &DescribeUserScramCredentialsResponse| {
                response.results.iter().any(|user| user.error_code.is_ok())
            };
            if response.is_ok_and(|response| knows(&response) != should_exist) {
                return false;
            }
        }
        true
    }
}

/// Generates a salt, and returns it with the salted password that SCRAM stores (RFC 5802).
fn salted(mechanism: ScramMechanism, iterations: u32, password: &str) -> Result<(Vec<u8>, Vec<u8>), getrandom::Error> {
    let mut salt = vec![0; SALT_BYTES];
    getrandom::fill(&mut salt)?;
    let password = password.as_bytes();
    let salted = match mechanism {
        ScramMechanism::Sha256 => {
            let mut salted = vec![0; 32];
            pbkdf2_hmac::<Sha256>(password, &salt, iterations, &mut salted);
            salted
        }
        ScramMechanism::Sha512 => {
            let mut salted = vec![0; 64];
            pbkdf2_hmac::<Sha512>(password, &salt, iterations, &mut salted);
            salted
        }
    };
    Ok((salt, salted))
}

fn rng_failure(error: getrandom::Error) -> ItemResponse {
    ItemResponse::Rejected {
        why: format!("cannot get random numbers from the operating system: {error}"),
        help: "run `apply` again, or on another machine".to_owned(),
    }
}

fn to_client_mechanism(mechanism: ScramMechanism) -> krafka::auth::ScramMechanism {
    match mechanism {
        ScramMechanism::Sha256 => krafka::auth::ScramMechanism::Sha256,
        ScramMechanism::Sha512 => krafka::auth::ScramMechanism::Sha512,
    }
}
