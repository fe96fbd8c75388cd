//! Creates SCRAM credentials, and handles the APIs that describe and alter them (KIP-554).

pub(crate) mod exchange;
pub(crate) mod hash;

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::alter_user_scram_credentials_request::ScramCredentialUpsertion;
use kafka_protocol::messages::alter_user_scram_credentials_response::AlterUserScramCredentialsResult;
use kafka_protocol::messages::describe_user_scram_credentials_response::{
    CredentialInfo, DescribeUserScramCredentialsResult,
};
use kafka_protocol::messages::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, DescribeUserScramCredentialsRequest,
    DescribeUserScramCredentialsResponse,
};
use kafka_protocol::protocol::StrBytes;

use self::hash::Hash;
use crate::api::machine::{Context, Machine, Outcome};
use crate::protocol::api_error::ApiError;
use crate::storage::metadata::acl::{CLUSTER, Operation, ResourceType};
use crate::storage::metadata::change::Change;
use crate::storage::metadata::scram::ScramCredential;

const MIN_ITERATIONS: i32 = 4096;
const MAX_ITERATIONS: i32 = 16384;

impl ScramCredential {
    /// Derives a credential from a salted password.
    fn new(hash: Hash, iterations: i32, salt: &[u8], salted_password: &[u8]) -> Self {
        let stored_key = hash.digest(&hash.hmac(salted_password, b"Client Key"));
        let server_key = hash.hmac(salted_password, b"Server Key");
        Self { iterations, salt: salt.to_vec(), stored_key, server_key }
    }

    /// Derives a credential from a plain password, with a random salt.
    pub(crate) fn of_password(hash: Hash, password: &str) -> Self {
        let salt = uuid::Uuid::new_v4();
        let salted = hash.salted_password(password.as_bytes(), salt.as_bytes(), MIN_ITERATIONS);
        Self::new(hash, MIN_ITERATIONS, salt.as_bytes(), &salted)
    }
}

/// Returns the changes that add missing SCRAM credentials for the users in the cluster's settings.
pub(crate) fn of_users(machine: &Machine) -> Vec<Change> {
    let hashes = [Hash::Sha256, Hash::Sha512];
    let wanted = machine.settings.users.iter().flat_map(|user| hashes.map(|hash| (user, hash)));
    let missing =
        wanted.filter(|((user, _), hash)| !machine.metadata.scram.contains_key(&((*user).clone(), *hash as i8)));
    missing
        .map(|((user, password), hash)| Change::ScramChanged {
            user: user.clone(),
            mechanism: hash as i8,
            credential: Some(ScramCredential::of_password(hash, &password.0)),
        })
        .collect()
}

/// Handles `DescribeUserScramCredentials`, which returns mechanisms and iteration counts, but never keys.
pub(crate) fn describe(machine: &mut Machine, cx: &Context, request: &DescribeUserScramCredentialsRequest) -> Outcome {
    let response = DescribeUserScramCredentialsResponse::default();
    if !cx.is_authorized(machine, Operation::Describe, ResourceType::Cluster, CLUSTER) {
        let denied = ResponseError::ClusterAuthorizationFailed;
        return response.with_error_code(denied.code()).with_error_message(None).into();
    }
    let requested = request.users.as_ref().filter(|users| !users.is_empty());
    let mut users: BTreeMap<String, usize> = BTreeMap::new();
    match requested {
        Some(requested) => requested.iter().for_each(|user| *users.entry(user.name.to_string()).or_default() += 1),
        None => users.extend(machine.metadata.scram.keys().map(|(user, _)| (user.clone(), 1))),
    }
    let results = users.into_iter().map(|(user, times)| described(machine, user, times)).collect();
    response.with_results(results).into()
}

fn described(machine: &Machine, user: String, times: usize) -> DescribeUserScramCredentialsResult {
    let known = machine.metadata.scram.range((user.clone(), i8::MIN)..=(user.clone(), i8::MAX));
    let info = |((_, mechanism), credential): (&(String, i8), &ScramCredential)| {
        CredentialInfo::default().with_mechanism(*mechanism).with_iterations(credential.iterations)
    };
    let infos: Vec<CredentialInfo> = known.map(info).collect();
    let error = if times > 1 {
        let what = "Cannot describe SCRAM credentials for the same user twice in a single request";
        Some(ApiError::new(ResponseError::DuplicateResource, format!("{what}: {user}")))
    } else if infos.is_empty() {
        let what = "Attempt to describe a user credential that does not exist";
        Some(ApiError::new(ResponseError::ResourceNotFound, format!("{what}: {user}")))
    } else {
        None
    };
    let result = DescribeUserScramCredentialsResult::default().with_user(StrBytes::from_string(user));
    match error {
        None => result.with_credential_infos(infos),
        Some(why) => result.with_error_code(why.code()).with_error_message(why.text()),
    }
}

/// Handles `AlterUserScramCredentials`. Each user succeeds or fails independently.
pub(crate) fn alter(machine: &mut Machine, cx: &Context, request: &AlterUserScramCredentialsRequest) -> Outcome {
    let names: BTreeSet<String> = request.deletions.iter().map(|deletion| deletion.name.to_string()).collect();
    let mut order: Vec<String> = names.into_iter().collect();
    for upsertion in &request.upsertions {
        if !order.iter().any(|name| *name == *upsertion.name) {
            order.push(upsertion.name.to_string());
        }
    }
    let allowed = cx.is_authorized(machine, Operation::Alter, ResourceType::Cluster, CLUSTER);
    let mut outcomes = if allowed { validate(machine, request) } else { BTreeMap::new() };
    let mut changes = Vec::new();
    let mut results = Vec::new();
    for user in order {
        let result = AlterUserScramCredentialsResult::default().with_user(StrBytes::from_string(user.clone()));
        results.push(
            match outcomes.remove(&user).unwrap_or_else(|| Err(ResponseError::ClusterAuthorizationFailed.into())) {
                Ok(change) => {
                    changes.push(change);
                    result.with_error_message(None)
                }
                Err(why) => {
                    result.with_error_code(why.code()).with_error_message(why.text().filter(|text| !text.is_empty()))
                }
            },
        );
    }
    if machine.commit(changes).is_err() {
        return Outcome::Close;
    }
    AlterUserScramCredentialsResponse::default().with_results(results).into()
}

/// Validates the request, and returns a change or an error for each user. A user may appear only once.
fn validate(
    machine: &Machine,
    request: &AlterUserScramCredentialsRequest,
) -> BTreeMap<String, Result<Change, ApiError>> {
    let mut outcomes: BTreeMap<String, Result<Change, ApiError>> = BTreeMap::new();
    let deletions = request.deletions.iter().map(|deletion| {
        let change = check(&deletion.name, deletion.mechanism).and_then(|_| {
            let user = deletion.name.to_string();
            if !machine.metadata.scram.contains_key(&(user.clone(), deletion.mechanism)) {
                let message = "Attempt to delete a user credential that does not exist";
                return Err(ApiError::new(ResponseError::ResourceNotFound, message));
            }
            Ok(Change::ScramChanged { user, mechanism: deletion.mechanism, credential: None })
        });
        (deletion.name.to_string(), change)
    });
    let upsertions = request.upsertions.iter().map(|upsertion| (upsertion.name.to_string(), upserted(upsertion)));
    for (user, change) in deletions.chain(upsertions) {
        let twice = "A user credential cannot be altered twice in the same request";
        match outcomes.get(&user) {
            None => outcomes.insert(user, change),
            Some(Ok(_)) => outcomes.insert(user, Err(ApiError::new(ResponseError::DuplicateResource, twice))),
            Some(Err(_)) => None,
        };
    }
    outcomes
}

fn upserted(upsertion: &ScramCredentialUpsertion) -> Result<Change, ApiError> {
    let hash = check(&upsertion.name, upsertion.mechanism)?;
    let unacceptable = |message: &str| Err(ApiError::new(ResponseError::UnacceptableCredential, message));
    if upsertion.iterations < MIN_ITERATIONS {
        return unacceptable("Too few iterations");
    }
    if upsertion.iterations > MAX_ITERATIONS {
        return unacceptable("Too many iterations");
    }
    if upsertion.salted_password.is_empty() {
        // Kafka rejects an empty salted password with `UNKNOWN_SERVER_ERROR` and no message.
        return Err(ApiError::new(ResponseError::UnknownServerError, ""));
    }
    let credential = ScramCredential::new(hash, upsertion.iterations, &upsertion.salt, &upsertion.salted_password);
    let (user, mechanism) = (upsertion.name.to_string(), upsertion.mechanism);
    Ok(Change::ScramChanged { user, mechanism, credential: Some(credential) })
}

fn check(name: &str, mechanism: i8) -> Result<Hash, ApiError> {
    if name.is_empty() {
        return Err(ApiError::new(ResponseError::UnacceptableCredential, "Username must not be empty"));
    }
    let unknown = || ApiError::new(ResponseError::UnsupportedSaslMechanism, "Unknown SCRAM mechanism");
    Hash::from_code(mechanism).ok_or_else(unknown)
}
