//! Describes, creates and deletes ACLs.
//!
//! The client library numbers pattern types differently from Kafka, and would change the wrong ACLs. The request bodies
//! are therefore encoded in `wire`, and the library only frames them.

use std::time::Duration;

use bytes::{BufMut as _, Bytes};
use krafka::__private::network::BrokerConnection;
use krafka::__private::protocol::ApiKey;
use krafka::error::{ErrorCode, KrafkaError};
use tokio::time::{Instant, sleep};

use super::{Cluster, ItemResponse, failed};
use crate::error::Error;
use crate::observed::{NO_AUTHORIZER, ObservedAccess, ObservedRight};

mod resource_ids;
mod wire;
mod authorized;

pub(crate) use authorized::Operations;

/// How long to wait until every broker has an ACL change.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

impl Cluster {
    /// Lists all ACLs, or returns the reason why the cluster refuses.
    pub(crate) async fn access(&self) -> Result<ObservedAccess, Error> {
        self.access_naming(|_| false).await
    }

    /// Like [`Self::access`]. `is_named` selects the Confluent Cloud principals that the caller refers to by numeric
    /// ID.
    pub(crate) async fn access_naming(&self, is_named: impl Fn(&str) -> bool) -> Result<ObservedAccess, Error> {
        let code = match self.acls(is_named).await {
            Ok(acls) => return Ok(ObservedAccess::Told(acls)),
            Err(KrafkaError::Broker { code, .. }) => code,
            Err(error) => return Err(failed("return its ACLs", error)),
        };
        Ok(ObservedAccess::Withheld(match code {
            ErrorCode::SecurityDisabled => NO_AUTHORIZER.to_owned(),
            ErrorCode::ClusterAuthorizationFailed => {
                "this principal needs Describe on the cluster to list ACLs".to_owned()
            }
            code => format!("the cluster refused to list ACLs ({code:?})"),
        }))
    }

    async fn acls(&self, is_named: impl Fn(&str) -> bool) -> Result<Vec<ObservedRight>, KrafkaError> {
        let unfiltered =
            wire::decode_described(&mut self.send_to_any(ApiKey::DescribeAcls, &wire::describe_all()).await?)?;
        if !unfiltered.iter().any(resource_ids::has_numeric_id) {
            return Ok(unfiltered);
        }
        match wire::decode_described(&mut self.send_to_any(ApiKey::DescribeAcls, &resource_ids::request()).await?) {
            Ok(translated) => Ok(resource_ids::merged(unfiltered, translated, is_named)),
            // Some implementations reject principal types that they do not know.
            Err(KrafkaError::Broker { code: ErrorCode::InvalidRequest | ErrorCode::InvalidPrincipalType, .. }) => {
                Ok(unfiltered)
            }
            Err(error) => Err(error),
        }
    }

    /// Creates ACLs in one request, which the caller keeps below the controller's limit. Returns one result per ACL.
    pub(crate) async fn create_acls(&self, acls: &[&ObservedRight]) -> Vec<ItemResponse> {
        self.change(ApiKey::CreateAcls, acls, wire::decode_created).await
    }

    /// Deletes exactly these ACLs. A missing ACL is not an error.
    pub(crate) async fn delete_acls(&self, acls: &[&ObservedRight]) -> Vec<ItemResponse> {
        self.change(ApiKey::DeleteAcls, acls, wire::decode_deleted).await
    }

    async fn change(&self, api: ApiKey, acls: &[&ObservedRight], read: wire::ReadOutcomes) -> Vec<ItemResponse> {
        let outcomes = match wire::encode_acls(acls) {
            Ok(request) => self.send_to_any(api, &request).await.and_then(|mut response| read(&mut response)),
            Err(error) => Err(error),
        };
        match outcomes {
            Ok(outcomes) if outcomes.len() == acls.len() => outcomes.into_iter().map(response_of).collect(),
            Ok(_) => vec![response_of(Err(KrafkaError::timeout("a result for each ACL"))); acls.len()],
            Err(error) => vec![response_of(Err(error)); acls.len()],
        }
    }

    /// Waits until every live broker reports the ACL as present or as absent, according to `should_exist`.
    pub(crate) async fn wait_for_acl(&self, acl: &ObservedRight, should_exist: bool) {
        let deadline = Instant::now() + PROPAGATION_TIMEOUT;
        let Ok(request) = wire::describe_one(acl) else { return };
        while !self.is_acl_propagated(&request, should_exist).await && Instant::now() < deadline {
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn is_acl_propagated(&self, request: &[u8], should_exist: bool) -> bool {
        let pool = krafka::__private::kafka_pool(&self.kafka);
        for broker in krafka::__private::kafka_metadata(&self.kafka).brokers() {
            let Ok(connection) = pool.get_connection(broker.address()).await else { continue };
            let reply = send(&connection, ApiKey::DescribeAcls, request).await;
            let response = reply.and_then(|mut reply| wire::decode_described(&mut reply));
            if response.is_ok_and(|acls| acls.is_empty() == should_exist) {
                return false;
            }
        }
        true
    }

    /// Sends a request to the first reachable broker. Every broker has all ACLs, and forwards changes to the
    /// controller.
    async fn send_to_any(&self, api: ApiKey, request: &[u8]) -> Result<Bytes, KrafkaError> {
        send(&*self.any_broker().await?, api, request).await
    }
}

async fn send(connection: &BrokerConnection, api: ApiKey, request: &[u8]) -> Result<Bytes, KrafkaError> {
    let write = |buffer: &mut bytes::BytesMut| {
        buffer.put_slice(request);
        Ok(())
    };
    connection.send_request(api, wire::VERSION, write).await
}

fn response_of(outcome: Result<(), KrafkaError>) -> ItemResponse {
    match outcome {
        Err(KrafkaError::Broker { code: ErrorCode::ClusterAuthorizationFailed, .. }) => ItemResponse::Rejected {
            why: "this principal is not authorized to change ACLs".to_owned(),
            help: "grant this principal Alter on the cluster, or use another principal".to_owned(),
        },
        outcome => ItemResponse::of(outcome),
    }
}
