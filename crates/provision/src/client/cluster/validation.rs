//! Sends topic changes with `validate_only`: the controller checks them, including its policies, and changes nothing.

use std::collections::HashMap;

use krafka::admin::{ConfigResource, IncrementalAlterConfigsOptions};
use krafka::error::{ErrorCode, KrafkaError};

use super::Cluster;
use super::errors::{ItemResponse, result_for};
use super::mutation::MutationMode;
use super::topics::{ConfigChanges, TopicToCreate, new_partitions, operations};

/// The result of validating a change without making it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Validation {
    Accepted,
    /// The change would be rejected for any principal.
    Rejected {
        why: String,
        help: String,
    },
    /// The change was not checked, for this reason.
    Unchecked(String),
}

impl Cluster {
    pub(crate) async fn validate_topics(&self, topics: &[TopicToCreate<'_>]) -> Vec<Validation> {
        self.send_topics(topics, MutationMode::Validate).await.into_iter().map(Validation::of).collect()
    }

    pub(crate) async fn validate_partitions(&self, totals: &[(&str, u32)]) -> Vec<Validation> {
        self.mutate(&new_partitions(totals), MutationMode::Validate).await.into_iter().map(Validation::of).collect()
    }

    pub(crate) async fn validate_configs(&self, topics: &[(&str, ConfigChanges<'_>)]) -> Vec<Validation> {
        let options = IncrementalAlterConfigsOptions::default().validate_only(true).timeout(self.timeouts.request);
        let changes = topics.iter().map(|(name, changes)| (ConfigResource::topic(*name), operations(changes)));
        let mut result = self.admin.incremental_alter_configs(changes, options).await.map(|items| {
            items.into_iter().map(|(resource, result)| (resource.name, result)).collect::<HashMap<_, _>>()
        });
        topics.iter().map(|(name, _)| Validation::of(result_for(name, &mut result))).collect()
    }
}

impl Validation {
    fn of(result: Result<(), KrafkaError>) -> Self {
        let code = if let Err(KrafkaError::Broker { code, .. }) = &result { Some(*code) } else { None };
        match (ItemResponse::of(result), code) {
            (ItemResponse::Done | ItemResponse::AlreadyExists, _) => Self::Accepted,
            (_, Some(ErrorCode::TopicAuthorizationFailed | ErrorCode::ClusterAuthorizationFailed)) => {
                Self::Unchecked("this principal is not authorized to make these changes".to_owned())
            }
            (_, Some(ErrorCode::ThrottlingQuotaExceeded)) => {
                Self::Unchecked("the quota `controller_mutation_rate` is used up; `apply` waits for it".to_owned())
            }
            (ItemResponse::Rejected { why, help }, Some(code)) if is_rejection(code) => Self::Rejected { why, help },
            (ItemResponse::Rejected { why, .. } | ItemResponse::Unknown { why, .. }, _) => Self::Unchecked(why),
        }
    }
}

/// Whether an error is caused by the change itself, and not by missing permissions or a transient condition.
fn is_rejection(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::InvalidConfig
            | ErrorCode::PolicyViolation
            | ErrorCode::InvalidPartitions
            | ErrorCode::InvalidReplicationFactor
            | ErrorCode::InvalidReplicaAssignment
            | ErrorCode::InvalidTopic
            | ErrorCode::InvalidRequest
    )
}
