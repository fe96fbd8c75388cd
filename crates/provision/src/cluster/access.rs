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

use super::{Answer, Cluster, failed};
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
            Ok(rights) => return Ok(ObservedAccess::Told(rights)),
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
        let unfiltered = wire::told(&mut self.ask(ApiKey::DescribeAcls, &wire::about_all()).await?)?;
        if !unfiltered.iter().any(resource_ids::has_numeric_id) {
            return Ok(unfiltered);
        }
        match wire::told(&mut self.ask(ApiKey::DescribeAcls, &resource_ids::request()).await?) {
            Ok(translated) => Ok(resource_ids::merged(unfiltered, translated, is_named)),
            // Some implementations reject principal types that they do not know.
            Err(KrafkaError::Broker { code: ErrorCode::InvalidRequest | ErrorCode::InvalidPrincipalType, .. }) => {
                Ok(unfiltered)
            }
            Err(error) => Err(error),
        }
    }

    /// Creates ACLs in one request, which the caller keeps below the controller's limit. Returns one result per ACL.
    pub(crate) async fn grant(&self, rights: &[&ObservedRight]) -> Vec<Answer> {
        self.change(ApiKey::CreateAcls, rights, wire::granted).await
    }

    /// Deletes exactly these ACLs. A missing ACL is not an error.
    pub(crate) async fn revoke(&self, rights: &[&ObservedRight]) -> Vec<Answer> {
        self.change(ApiKey::DeleteAcls, rights, wire::revoked).await
    }

    async fn change(&self, api: ApiKey, rights: &[&ObservedRight], read: wire::ReadOutcomes) -> Vec<Answer> {
        let outcomes = match wire::about_each(rights) {
            Ok(question) => self.ask(api, &question).await.and_then(|mut answer| read(&mut answer)),
            Err(error) => Err(error),
        };
        match outcomes {
            Ok(outcomes) if outcomes.len() == rights.len() => outcomes.into_iter().map(answer_of).collect(),
            Ok(_) => vec![answer_of(Err(KrafkaError::timeout("a result for each ACL"))); rights.len()],
            Err(error) => vec![answer_of(Err(error)); rights.len()],
        }
    }

    /// Waits until every live broker reports the ACL as present or as absent, according to `should_exist`.
    pub(crate) async fn wait_until_known(&self, right: &ObservedRight, is_there: bool) {
        let deadline = Instant::now() + PROPAGATION_TIMEOUT;
        let Ok(question) = wire::about(right) else { return };
        while !self.is_known(&question, is_there).await && Instant::now() < deadline {
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn is_known(&self, question: &[u8], is_there: bool) -> bool {
        let pool = krafka::__private::kafka_pool(&self.kafka);
        for broker in krafka::__private::kafka_metadata(&self.kafka).brokers() {
            let Ok(connection) = pool.get_connection(broker.address()).await else { continue };
            let answer = send(&connection, ApiKey::DescribeAcls, question).await;
            let told = answer.and_then(|mut answer| wire::told(&mut answer));
            if told.is_ok_and(|rights| rights.is_empty() == is_there) {
                return false;
            }
        }
        true
    }

    /// Sends a request to the first reachable broker. Every broker has all ACLs, and forwards changes to the
    /// controller.
    async fn ask(&self, api: ApiKey, question: &[u8]) -> Result<Bytes, KrafkaError> {
        send(&*self.any_broker().await?, api, question).await
    }
}

async fn send(connection: &BrokerConnection, api: ApiKey, question: &[u8]) -> Result<Bytes, KrafkaError> {
    let write = |buffer: &mut bytes::BytesMut| {
        buffer.put_slice(question);
        Ok(())
    };
    connection.send_request(api, wire::VERSION, write).await
}

fn answer_of(outcome: Result<(), KrafkaError>) -> Answer {
    match outcome {
        Err(KrafkaError::Broker { code: ErrorCode::ClusterAuthorizationFailed, .. }) => Answer::Refused {
            why: "this principal is not authorized to change ACLs".to_owned(),
            help: "grant this principal Alter on the cluster, or use another principal".to_owned(),
        },
        outcome => Answer::of(outcome),
    }
}
