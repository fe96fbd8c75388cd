//! Sends the requests that `controller_mutation_rate` limits: CreateTopics, CreatePartitions and DeleteTopics (KIP-599).
//!
//! A broker mutes a throttled connection, possibly for longer than a lease lasts. The library's admin client shares its
//! connection with the producer that renews the lease, and counts the throttle time against its deadline. These requests
//! therefore use the pool's second connection to the controller, and wait without a deadline.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use krafka::__private::network::BrokerConnection;
use krafka::__private::protocol::{
    ApiKey, CreatableTopic, CreatePartitionsRequest, CreatePartitionsResponse, CreatePartitionsTopic,
    CreateTopicsRequest, CreateTopicsResponse, DeleteTopicState, DeleteTopicsRequest, DeleteTopicsResponse,
    VersionedDecode, VersionedEncode, versions,
};
use krafka::error::{ErrorCode, KrafkaError};
use tokio::time::{sleep, timeout};

use super::Cluster;
use crate::client::poll::Polling;

const RETRY_INTERVAL: Duration = Duration::from_millis(100);
const MAX_RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Called before each wait for the quota, with the number of remaining topics and the throttle time.
pub(crate) type OnThrottle<'a> = &'a (dyn Fn(usize, Duration) + Send + Sync);

/// Whether changes are made, and what happens to those that exceed the quota.
#[derive(Clone, Copy)]
pub(super) enum MutationMode<'a> {
    /// Only validates. Validation uses up the quota too, so it does not wait for more.
    Validate,
    /// Waits and sends them again, until all are made.
    Complete(OnThrottle<'a>),
    /// Waits, and returns them as throttled.
    Once(OnThrottle<'a>),
}

/// The change to one topic in a request.
pub(super) trait Mutation: Clone {
    type Request: VersionedEncode;
    type Response: VersionedDecode;
    /// The API, with its oldest and its newest version.
    const API: (ApiKey, i16, i16);

    fn topic(&self) -> &str;
    fn request(topics: Vec<Self>, timeout_ms: i32, validate_only: bool) -> Self::Request;
    fn results(response: Self::Response) -> TopicResults;
}

type TopicResults = HashMap<String, (ErrorCode, Option<String>)>;

impl Cluster {
    /// Sends changes to the controller, and returns a result for each. Only a change that is known not to have been made
    /// is sent again.
    pub(super) async fn mutate<M: Mutation>(
        &self,
        changes: &[M],
        mode: MutationMode<'_>,
    ) -> Vec<Result<(), KrafkaError>> {
        let validate_only = matches!(mode, MutationMode::Validate);
        let limit = if validate_only { self.timeouts.request } else { self.timeouts.call };
        let retries = || Polling::backoff(RETRY_INTERVAL, MAX_RETRY_INTERVAL).timeout(limit);
        let mut polling = retries();
        let mut results = vec![Ok(()); changes.len()];
        let mut pending: Vec<usize> = (0..changes.len()).collect();
        while !pending.is_empty() {
            let controller = match self.controller_connection(&mut polling).await {
                Ok(controller) => controller,
                Err(error) => {
                    for index in pending {
                        results[index] = Err(error.clone());
                    }
                    break;
                }
            };
            let topics = pending.iter().map(|index| changes[*index].clone()).collect();
            let request = M::request(topics, i32::try_from(limit.as_millis()).unwrap_or(i32::MAX), validate_only);
            let mut response = exchange::<M>(&controller, &request).await;
            for index in &pending {
                results[*index] = result_of(changes[*index].topic(), &mut response);
            }
            pending.retain(|index| may_be_repeated(&results[*index]));
            let throttle = controller.throttle_remaining();
            match (throttle.filter(|_| pending.iter().any(|index| is_throttled(&results[*index]))), mode) {
                (Some(_), MutationMode::Validate) => break,
                (Some(time), MutationMode::Complete(notify) | MutationMode::Once(notify)) => {
                    notify(pending.len(), time);
                    sleep(time).await;
                    if matches!(mode, MutationMode::Once(_)) {
                        break;
                    }
                    polling = retries();
                }
                (None, _) => {
                    if pending.is_empty() || !polling.wait().await {
                        break;
                    }
                    self.refresh_controller().await;
                }
            }
        }
        results
    }

    async fn controller_connection(&self, polling: &mut Polling) -> Result<Arc<BrokerConnection>, KrafkaError> {
        let pool = krafka::__private::kafka_pool(&self.kafka);
        loop {
            let error = match krafka::__private::kafka_metadata(&self.kafka).controller() {
                Some(controller) => match pool.get_coordinator_connection(controller.address()).await {
                    Err(error) if error.is_retriable() => error,
                    connected => return connected,
                },
                None => KrafkaError::broker(ErrorCode::NotController, "the cluster has no active controller"),
            };
            if !polling.wait().await {
                return Err(error);
            }
            self.refresh_controller().await;
        }
    }

    async fn refresh_controller(&self) {
        let metadata = krafka::__private::kafka_metadata(&self.kafka);
        // After a failure, the next attempt uses the known controller again.
        drop(timeout(self.timeouts.request, metadata.force_refresh(Some(&[]))).await);
    }
}

async fn exchange<M: Mutation>(
    controller: &BrokerConnection,
    request: &M::Request,
) -> Result<TopicResults, KrafkaError> {
    let (api, oldest, newest) = M::API;
    let unsupported =
        || KrafkaError::broker(ErrorCode::UnsupportedVersion, format!("the cluster does not support {api:?}"));
    let version = controller.negotiate_api_version(api, newest, oldest).ok_or_else(unsupported)?;
    let mut response =
        controller.send_request(api, version, |buffer| request.encode_versioned(version, buffer)).await?;
    M::Response::decode_versioned(version, &mut response).map(M::results)
}

fn result_of(topic: &str, response: &mut Result<TopicResults, KrafkaError>) -> Result<(), KrafkaError> {
    match response.as_mut().map_err(|error| error.clone())?.remove(topic) {
        Some((code, _)) if code.is_ok() => Ok(()),
        Some((code, message)) => Err(KrafkaError::broker(code, message.unwrap_or_else(|| format!("{code:?}")))),
        None => Err(KrafkaError::broker(ErrorCode::UnknownServerError, "the controller returned no result for it")),
    }
}

pub(super) fn is_throttled(result: &Result<(), KrafkaError>) -> bool {
    matches!(result, Err(KrafkaError::Broker { code: ErrorCode::ThrottlingQuotaExceeded, .. }))
}

fn may_be_repeated(result: &Result<(), KrafkaError>) -> bool {
    is_throttled(result)
        || matches!(
            result,
            Err(KrafkaError::Broker { code: ErrorCode::NotController | ErrorCode::LeaderNotAvailable, .. })
        )
}

impl Mutation for CreatableTopic {
    type Request = CreateTopicsRequest;
    type Response = CreateTopicsResponse;
    const API: (ApiKey, i16, i16) = (ApiKey::CreateTopics, versions::CREATE_TOPICS_MIN, versions::CREATE_TOPICS_MAX);

    fn topic(&self) -> &str {
        &self.name
    }

    fn request(topics: Vec<Self>, timeout_ms: i32, validate_only: bool) -> Self::Request {
        CreateTopicsRequest { topics, timeout_ms, validate_only }
    }

    fn results(response: Self::Response) -> TopicResults {
        response.topics.into_iter().map(|it| (it.name, (it.error_code, it.error_message))).collect()
    }
}

impl Mutation for CreatePartitionsTopic {
    type Request = CreatePartitionsRequest;
    type Response = CreatePartitionsResponse;
    const API: (ApiKey, i16, i16) =
        (ApiKey::CreatePartitions, versions::CREATE_PARTITIONS_MIN, versions::CREATE_PARTITIONS_MAX);

    fn topic(&self) -> &str {
        &self.name
    }

    fn request(topics: Vec<Self>, timeout_ms: i32, validate_only: bool) -> Self::Request {
        CreatePartitionsRequest { topics, timeout_ms, validate_only }
    }

    fn results(response: Self::Response) -> TopicResults {
        response.results.into_iter().map(|it| (it.name, (it.error_code, it.error_message))).collect()
    }
}

impl Mutation for DeleteTopicState {
    type Request = DeleteTopicsRequest;
    type Response = DeleteTopicsResponse;
    const API: (ApiKey, i16, i16) = (ApiKey::DeleteTopics, versions::DELETE_TOPICS_MIN, versions::DELETE_TOPICS_MAX);

    fn topic(&self) -> &str {
        self.name.as_deref().unwrap_or_default()
    }

    fn request(topics: Vec<Self>, timeout_ms: i32, validate_only: bool) -> Self::Request {
        assert!(!validate_only, "Kafka cannot validate a deletion");
        let topic_names = topics.iter().map(|topic| topic.topic().to_owned()).collect();
        DeleteTopicsRequest { topic_names, topics, timeout_ms }
    }

    fn results(response: Self::Response) -> TopicResults {
        let code = |code| if code == ErrorCode::UnknownTopicOrPartition { ErrorCode::None } else { code };
        let results = response.responses.into_iter();
        results.map(|it| (it.name.unwrap_or_default(), (code(it.error_code), it.error_message))).collect()
    }
}
