//! Rejects changes of the cluster's membership, because its brokers and its quorum are fixed at startup.

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::{
    AddRaftVoterRequest, AddRaftVoterResponse, RemoveRaftVoterRequest, RemoveRaftVoterResponse,
    UnregisterBrokerRequest, UnregisterBrokerResponse,
};

use crate::api::machine::{Context, Machine, Outcome};
use crate::protocol::api_error::ApiError;
use crate::storage::metadata::acl::{CLUSTER, Operation, ResourceType};

fn allowed(machine: &Machine, cx: &Context) -> Result<(), ApiError> {
    if cx.is_authorized(machine, Operation::Alter, ResourceType::Cluster, CLUSTER) {
        Ok(())
    } else {
        Err(ResponseError::ClusterAuthorizationFailed.into())
    }
}

/// Handles `UnregisterBroker`, which always fails.
pub(crate) fn unregister_broker(machine: &mut Machine, cx: &Context, request: &UnregisterBrokerRequest) -> Outcome {
    let id = request.broker_id.0;
    let why = allowed(machine, cx).err().unwrap_or_else(|| {
        if machine.metadata.brokers.contains_key(&id) {
            let message =
                format!("Broker {id} cannot be unregistered, because an embedded cluster has a fixed set of brokers");
            return ApiError::new(ResponseError::InvalidRequest, message);
        }
        ApiError::new(ResponseError::BrokerIdNotRegistered, format!("Broker ID {id} is not currently registered"))
    });
    UnregisterBrokerResponse::default().with_error_code(why.code()).with_error_message(why.text()).into()
}

fn quorum_is_static(machine: &Machine, cx: &Context, what: &str) -> ApiError {
    let message = format!("Cluster doesn't support {what} voter because the kraft.version feature is 0");
    allowed(machine, cx).err().unwrap_or_else(|| ApiError::new(ResponseError::UnsupportedVersion, message))
}

/// Handles `AddRaftVoter`, which always fails.
pub(crate) fn add_raft_voter(machine: &mut Machine, cx: &Context, _: &AddRaftVoterRequest) -> Outcome {
    let why = quorum_is_static(machine, cx, "adding");
    AddRaftVoterResponse::default().with_error_code(why.code()).with_error_message(why.text()).into()
}

/// Handles `RemoveRaftVoter`, which always fails.
pub(crate) fn remove_raft_voter(machine: &mut Machine, cx: &Context, _: &RemoveRaftVoterRequest) -> Outcome {
    let why = quorum_is_static(machine, cx, "removing");
    RemoveRaftVoterResponse::default().with_error_code(why.code()).with_error_message(why.text()).into()
}
