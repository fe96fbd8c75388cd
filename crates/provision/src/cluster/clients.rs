//! Shared requests and errors for users and quotas.

use krafka::error::{ErrorCode, KrafkaError, ProtocolErrorKind};

use super::{Cluster, ItemResponse, failed};
use crate::desired::DesiredAccess;
use crate::error::Error;
use crate::observed::{ObservedClients, Reply};

impl Cluster {
    /// What there is of the kinds of things that are declared.
    pub(crate) async fn clients(&self, declared: Option<&DesiredAccess>) -> Result<ObservedClients, Error> {
        let mut clients = ObservedClients::default();
        if declared.is_some_and(|access| !access.users.is_empty()) {
            clients.users = self.users().await?;
        }
        if declared.is_some_and(|access| !access.quotas.is_empty()) {
            clients.quotas = self.quotas().await?;
        }
        Ok(clients)
    }

    /// Every user and every quota.
    pub(crate) async fn all_clients(&self) -> Result<ObservedClients, Error> {
        Ok(ObservedClients { users: self.users().await?, quotas: self.quotas().await? })
    }
}

/// Converts an error response to [`Reply::Withheld`]. Other failures, such as a timeout, remain errors.
pub(super) fn withheld<T>(error: KrafkaError, action: &'static str) -> Result<Reply<T>, Error> {
    Ok(Reply::Withheld(match error {
        KrafkaError::Broker { code: ErrorCode::ClusterAuthorizationFailed, .. } => {
            "this principal needs Describe and DescribeConfigs on the cluster to list them".to_owned()
        }
        KrafkaError::Broker { code, .. } => format!("the cluster refused to list them ({code:?})"),
        KrafkaError::Protocol { kind: ProtocolErrorKind::UnknownApiVersion, .. } => {
            "the cluster does not support this API".to_owned()
        }
        error => return Err(failed(action, error)),
    }))
}

/// Converts the result of a change that needs permissions on the cluster. `resources` names their kind for the message.
pub(super) fn response_of(outcome: Result<(), KrafkaError>, resources: &str) -> ItemResponse {
    match outcome {
        Err(KrafkaError::Broker { code: ErrorCode::ClusterAuthorizationFailed, .. }) => ItemResponse::Rejected {
            why: format!("this principal is not authorized to change {resources}"),
            help: "grant this principal Alter and AlterConfigs on the cluster, or use another principal".to_owned(),
        },
        outcome => ItemResponse::of(outcome),
    }
}
