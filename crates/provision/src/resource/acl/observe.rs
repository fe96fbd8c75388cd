//! Lists ACLs, and finds out how the cluster's authorizer treats resources without ACLs.

use bytes::{BufMut as _, Bytes};
use krafka::__private::network::BrokerConnection;
use krafka::__private::protocol::ApiKey;
use krafka::admin::{ConfigResource, DescribeConfigsOptions};
use krafka::error::{ErrorCode, KrafkaError};
use topology::internal::access::{Acl, Operation, Right};

use super::index::AclIndex;
use super::model::{NO_AUTHORIZER, ObservedAccess, ObservedAuthorizer};
use super::resource_ids;
use super::wire::{self, VERSION};
use crate::client::cluster::Cluster;
use crate::client::cluster::errors::failed;
use crate::model::error::Error;

const ALLOW_EVERYONE: &str = "allow.everyone.if.no.acl.found";

/// A topic name that no ACL is expected to match. Its metadata is requested; it is never created.
const UNMATCHED_TOPIC: &str = "__topology_no_acl";

impl Cluster {
    /// Lists all ACLs, or returns the reason why the cluster refuses.
    pub(crate) async fn access(&self) -> Result<ObservedAccess, Error> {
        self.access_naming(|_| false).await
    }

    /// Like [`Self::access`]. `is_named` selects the Confluent Cloud principals that the caller names by numeric ID.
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

    async fn acls(&self, is_named: impl Fn(&str) -> bool) -> Result<Vec<Acl>, KrafkaError> {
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

    /// Sends a request to the first reachable broker. Each has all ACLs, and forwards changes to the controller.
    pub(super) async fn send_to_any(&self, api: ApiKey, request: &[u8]) -> Result<Bytes, KrafkaError> {
        send_request(&*self.any_broker().await?, api, request).await
    }

    /// Determines how the authorizer behaves. Sends no request unless `access` has the cluster's ACLs.
    pub(crate) async fn authorizer(&self, access: Option<&ObservedAccess>) -> ObservedAuthorizer {
        let Some(ObservedAccess::Told(acls)) = access else { return ObservedAuthorizer::default() };
        let may_allow_everyone = match self.allows_everyone().await {
            Some(allows) => allows,
            None => !self.denies_without_acl(&AclIndex::of(acls)).await,
        };
        let reported = if self.may_be_mapped { self.reported_principal().await } else { None };
        let principal = reported.or_else(|| Some(self.principal.clone()));
        ObservedAuthorizer { principal, may_allow_everyone }
    }

    /// The value of `allow.everyone.if.no.acl.found`; `None` if the broker hides it or its configs cannot be described.
    async fn allows_everyone(&self) -> Option<bool> {
        let broker = krafka::__private::kafka_metadata(&self.kafka).brokers().first()?.id();
        let options = DescribeConfigsOptions::default().config_names(vec![ALLOW_EVERYONE.to_owned()]);
        let request = self.admin.describe_configs([ConfigResource::broker(broker)], options);
        let mut response = tokio::time::timeout(self.timeouts.request, request).await.ok()?.ok()?;
        let entries = response.drain().next()?.1.ok()?;
        match entries.into_iter().find(|entry| entry.name == ALLOW_EVERYONE) {
            Some(entry) => entry.value?.trim().to_ascii_lowercase().parse().ok(),
            None => Some(false),
        }
    }

    /// Whether this principal is denied a topic that no ACL matches. Being allowed proves nothing: it may be a super user.
    async fn denies_without_acl(&self, acls: &AclIndex<'_>) -> bool {
        !acls.covers(&Right::topic(Operation::Describe, &UNMATCHED_TOPIC))
            && self.hidden_topics(&[UNMATCHED_TOPIC]).await.is_ok_and(|hidden| !hidden.is_empty())
    }
}

pub(super) async fn send_request(
    connection: &BrokerConnection,
    api: ApiKey,
    request: &[u8],
) -> Result<Bytes, KrafkaError> {
    let write = |buffer: &mut bytes::BytesMut| {
        buffer.put_slice(request);
        Ok(())
    };
    connection.send_request(api, VERSION, write).await
}
