//! Reads and changes SCRAM users. A cluster returns names and mechanisms, and stores only salted hashes of passwords.

use std::collections::BTreeMap;
use std::time::Duration;

use krafka::__private::protocol::{
    ApiKey, DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse, VersionedDecode as _,
    VersionedEncode as _,
};
use krafka::admin::{
    AlterUserScramCredentialsOptions, DescribeUserScramCredentialsOptions, ScramCredentialDeletion,
    ScramCredentialUpsertion,
};
use krafka::error::{ErrorCode, KrafkaError};
use pbkdf2::pbkdf2_hmac;
use sha2::{Sha256, Sha512};
use tokio::time::{Instant, sleep};
use topology::ir::{Credentials, ScramMechanism};

use super::clients::{response_of, withheld};
use super::{Cluster, ItemResponse};
use crate::error::Error;
use crate::observed::Reply;

/// The length of the random salt in bytes.
const SALT_BYTES: usize = 32;

/// How long to wait until every broker has a change to a user.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A change to one SCRAM credential of a user.
#[derive(Clone, Copy)]
pub(crate) enum Credential<'p> {
    /// Sets the password for a mechanism.
    Set { mechanism: ScramMechanism, iterations: u32, password: &'p str },
    /// Removes the credential of a mechanism.
    Remove(ScramMechanism),
}

/// A user name, and a change to one of that user's credentials.
pub(crate) type CredentialChange<'a> = (&'a str, Credential<'a>);

impl Cluster {
    /// Lists all SCRAM users with their mechanisms and iterations.
    pub(crate) async fn users(&self) -> Result<Reply<BTreeMap<String, Credentials>>, Error> {
        // A null list also means all users, but Apache Kafka then sends no response instead of an authorization error.
        let all_users = Some(Vec::new());
        let request =
            self.admin.describe_user_scram_credentials(all_users, DescribeUserScramCredentialsOptions::default());
        let response = match request.await {
            Ok(response) => response,
            Err(error) => return withheld(error, "list its SCRAM users"),
        };
        let credentials = |(name, infos): (String, Result<Vec<krafka::admin::ScramCredentialInfo>, KrafkaError>)| {
            let known = infos.ok()?.into_iter().filter_map(|info| {
                Some((mechanism(info.mechanism)?, u32::try_from(info.iterations).unwrap_or_default()))
            });
            Some((name, known.collect()))
        };
        Ok(Reply::Told(response.into_iter().filter_map(credentials).collect()))
    }

    /// Changes one credential of each of these users in one request, and returns a response for each. Removing a
    /// missing credential is not an error.
    pub(crate) async fn change_credentials(&self, changes: &[CredentialChange<'_>]) -> Vec<ItemResponse> {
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
        changes.iter().map(|(user, _)| response_of(outcome(user), "users")).collect()
    }
}

impl Cluster {
    /// Waits until every live broker reports the user as present or as absent, according to `should_exist`.
    pub(crate) async fn wait_for_user(&self, user: &str, should_exist: bool) {
        let deadline = Instant::now() + PROPAGATION_TIMEOUT;
        while !self.is_user_propagated(user, should_exist).await && Instant::now() < deadline {
            sleep(POLL_INTERVAL).await;
        }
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

/// `None` for a mechanism of a newer Kafka version.
fn mechanism(mechanism: krafka::auth::ScramMechanism) -> Option<ScramMechanism> {
    match mechanism {
        krafka::auth::ScramMechanism::Sha256 => Some(ScramMechanism::Sha256),
        krafka::auth::ScramMechanism::Sha512 => Some(ScramMechanism::Sha512),
        _ => None,
    }
}
