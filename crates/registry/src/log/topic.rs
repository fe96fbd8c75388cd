//! Creates the schemas topic, or verifies that the existing topic cannot lose schemas.
//!
//! A topic with several partitions has no total order, and time-based retention deletes schemas. Both mistakes have
//! destroyed production registries. Neither is repaired automatically, because the topic's owner must decide what
//! happens to its data.

use std::time::Duration;

use auth::kafka::Authenticated;
use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, ResourceSpecifier, TopicReplication};
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use tokio::time::{Instant, sleep};

use super::diagnosis::{self, Diagnosis};
use super::{QuietContext, client_config};
use crate::{Error, ServerConfig};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// Short, so that the registry quickly detects a starting cluster and quickly reports an unavailable cluster.
const METADATA_TIMEOUT: Duration = Duration::from_secs(2);
/// The first backoff between attempts, which doubles up to the maximum. It is short because the embedded cluster
/// creates topics immediately.
const INITIAL_BACKOFF: Duration = Duration::from_millis(10);
const MAX_BACKOFF: Duration = Duration::from_millis(500);

/// How long to retry when the broker returns no configuration for the topic, before skipping the verification. The
/// client library does not distinguish a broker that does not know a new topic yet from a missing `DescribeConfigs`
/// ACL.
const DESCRIBE_CONFIGS_TIMEOUT: Duration = Duration::from_secs(5);

enum Attempt {
    Done,
    /// The attempt must be retried, for the given reason.
    Retry(String),
    /// The topic exists, but the broker did not return its configuration.
    ConfigUnavailable,
}

/// Waits for the cluster, then creates or verifies the topic. Fails if the cluster is unavailable for
/// `config.startup_timeout`, or if the topic could lose schemas.
pub(crate) async fn prepare(config: &ServerConfig) -> Result<(), Error> {
    let deadline = Instant::now() + config.startup_timeout;
    let mut last_logged = String::new();
    let mut backoff = INITIAL_BACKOFF;
    let mut unavailable_since: Option<Instant> = None;
    loop {
        let reason = match attempt(config).await? {
            Attempt::Done => return Ok(()),
            Attempt::Retry(reason) => reason,
            Attempt::ConfigUnavailable
                if unavailable_since.get_or_insert_with(Instant::now).elapsed() >= DESCRIBE_CONFIGS_TIMEOUT =>
            {
                tracing::warn!(
                    topic = %config.topic,
                    "cannot read the configuration of the schemas topic: make sure that its cleanup.policy is \
                     compact, and allow this registry the operation DescribeConfigs"
                );
                return Ok(());
            }
            Attempt::ConfigUnavailable => format!("the cluster returned no configuration for topic {}", config.topic),
        };
        if Instant::now() >= deadline {
            let bootstrap_servers = config.bootstrap_servers.clone();
            return Err(Error::ClusterUnavailable { bootstrap_servers, waited: config.startup_timeout, reason });
        }
        if reason != last_logged {
            tracing::info!(bootstrap_servers = %config.bootstrap_servers, "waiting for the Kafka cluster: {reason}");
            last_logged = reason;
        }
        sleep(backoff).await;
        backoff = (backoff * 2).min(MAX_BACKOFF);
    }
}

async fn attempt(config: &ServerConfig) -> Result<Attempt, Error> {
    let config_error = |error| Error::settings(config, error);
    let admin: Authenticated<AdminClient<QuietContext>> =
        client_config(config).create_with_context(QuietContext).map_err(config_error)?;
    let topic = config.topic.clone();
    let task = tokio::task::spawn_blocking(move || (observe(&admin, &topic), admin)).await;
    let (observed, admin) = task.expect("the metadata request does not panic");
    let ClusterMetadata { brokers, topic } = match observed {
        Ok(cluster) => cluster,
        Err(KafkaError::MetadataFetch(code)) => return diagnose_timeout(config, code).await,
        Err(error) => return retry_or_fail(config, &error),
    };
    match topic {
        Some(TopicLayout { partitions: 1, replicas }) => verify_settings(config, &admin, replicas, brokers).await,
        Some(TopicLayout { partitions, .. }) => Err(Error::WrongPartitions { topic: config.topic.clone(), partitions }),
        None => create(config, &admin, brokers).await,
    }
}

/// Determines why no broker responded to the metadata request.
async fn diagnose_timeout(config: &ServerConfig, code: RDKafkaErrorCode) -> Result<Attempt, Error> {
    let config_copy = config.clone();
    let diagnosis = tokio::task::spawn_blocking(move || diagnosis::diagnose(&config_copy, METADATA_TIMEOUT)).await;
    match diagnosis.expect("the diagnosis does not panic") {
        Diagnosis::Permanent(error) => Err(*error),
        Diagnosis::Transient(reason) => Ok(Attempt::Retry(match reason {
            Some(reason) => format!("no broker answers: {reason}"),
            None => format!("no broker answers: {code}"),
        })),
    }
}

struct ClusterMetadata {
    brokers: usize,
    /// `None` if the topic does not exist.
    topic: Option<TopicLayout>,
}

struct TopicLayout {
    partitions: usize,
    replicas: usize,
}

fn observe(admin: &AdminClient<QuietContext>, topic: &str) -> Result<ClusterMetadata, KafkaError> {
    let metadata = admin.inner().fetch_metadata(None, METADATA_TIMEOUT)?;
    let topic =
        metadata.topics().iter().find(|metadata_topic| metadata_topic.name() == topic).map(|topic| TopicLayout {
            partitions: topic.partitions().len(),
            replicas: topic.partitions().first().map_or(0, |partition| partition.replicas().len()),
        });
    Ok(ClusterMetadata { brokers: metadata.brokers().len(), topic })
}

async fn create(config: &ServerConfig, admin: &AdminClient<QuietContext>, brokers: usize) -> Result<Attempt, Error> {
    let factor = i32::from(config.replication_factor.unwrap_or_else(|| u16::try_from(brokers.min(3)).unwrap_or(3)));
    let min_insync = if factor > 2 { "2" } else { "1" };
    let topic = NewTopic::new(&config.topic, 1, TopicReplication::Fixed(factor))
        .set("cleanup.policy", "compact")
        .set("min.insync.replicas", min_insync);
    match admin.create_topics(&[topic], &options()).await {
        Ok(results) => match results.into_iter().next() {
            None | Some(Ok(_)) => {
                tracing::info!(topic = %config.topic, replication_factor = factor, "created the schemas topic");
                Ok(Attempt::Retry("the schemas topic has just been created".to_owned()))
            }
            Some(Err((_, RDKafkaErrorCode::TopicAlreadyExists))) => {
                Ok(Attempt::Retry("another registry is creating the schemas topic".to_owned()))
            }
            Some(Err((_, RDKafkaErrorCode::InvalidReplicationFactor))) => Ok(Attempt::Retry(format!(
                "topic {} needs {factor} replicas, and {brokers} brokers are up",
                config.topic
            ))),
            Some(Err((_, code))) if diagnosis::advice(config, code).is_some() => {
                let advice = diagnosis::advice(config, code).unwrap_or_default();
                Err(Error::Denied(format!("topic {} does not exist or is not visible, and {advice}", config.topic)))
            }
            Some(Err((_, code))) if is_permanent(code) => {
                Err(Error::CreateTopic { topic: config.topic.clone(), source: KafkaError::AdminOp(code) })
            }
            Some(Err((_, code))) => Ok(Attempt::Retry(format!("topic {} cannot be created: {code}", config.topic))),
        },
        Err(error) => retry_or_fail(config, &error),
    }
}

async fn verify_settings(
    config: &ServerConfig,
    admin: &AdminClient<QuietContext>,
    replicas: usize,
    brokers: usize,
) -> Result<Attempt, Error> {
    let topic = &config.topic;
    let results = match admin.describe_configs([&ResourceSpecifier::Topic(topic)], &options()).await {
        Ok(results) => results,
        Err(error) => return retry_or_fail(config, &error),
    };
    let topic_config = results.into_iter().next().and_then(Result::ok);
    let setting = |name| topic_config.as_ref()?.get(name)?.value.clone();
    let Some(policy) = setting("cleanup.policy") else { return Ok(Attempt::ConfigUnavailable) };
    if policy != "compact" {
        return Err(Error::WrongCleanupPolicy { topic: topic.clone(), policy });
    }
    if let Some(advice) = advice(replicas, brokers, &setting("min.insync.replicas").unwrap_or_default()) {
        tracing::warn!(%topic, replicas, "{advice}");
    }
    Ok(Attempt::Done)
}

/// Returns a warning if the failure of one broker could lose schemas or block writes.
fn advice(replicas: usize, brokers: usize, min_insync: &str) -> Option<String> {
    let min_insync: usize = min_insync.parse().unwrap_or(1);
    if brokers > 1 && replicas == 1 {
        let remedy = "reassign it to three (kafka-reassign-partitions) and set min.insync.replicas=2";
        return Some(format!(
            "the schemas topic has one replica on a cluster of {brokers} brokers, so one disk failure loses it; {remedy}"
        ));
    }
    if replicas > 2 && min_insync < 2 {
        let remedy = "kafka-configs --alter --add-config min.insync.replicas=2";
        return Some(format!(
            "writes to the schemas topic are acknowledged by only one broker, and can be lost if it \
            fails; {remedy}"
        ));
    }
    if min_insync >= replicas && replicas > 1 {
        let remedy = format!("set it to {}", replicas - 1);
        return Some(format!(
            "with min.insync.replicas={min_insync}, schemas cannot be written while any replica is down; {remedy}"
        ));
    }
    None
}

/// Whether a retry cannot fix this error of `CreateTopics`.
fn is_permanent(code: RDKafkaErrorCode) -> bool {
    use RDKafkaErrorCode as Code;
    matches!(code, Code::PolicyViolation | Code::InvalidTopic)
}

fn retry_or_fail(config: &ServerConfig, error: &KafkaError) -> Result<Attempt, Error> {
    match error {
        KafkaError::ClientConfig(..) | KafkaError::ClientCreation(_) => Err(Error::settings(config, error.clone())),
        other => Ok(Attempt::Retry(other.to_string())),
    }
}

fn options() -> AdminOptions {
    AdminOptions::new().request_timeout(Some(REQUEST_TIMEOUT)).operation_timeout(Some(REQUEST_TIMEOUT))
}

#[cfg(test)]
mod tests {
    use super::advice;

    #[test]
    fn warns_if_one_broker_failure_can_lose_schemas_or_block_writes() {
        assert!(advice(1, 3, "1").unwrap().contains("one disk failure"));
        assert!(advice(3, 3, "1").unwrap().contains("acknowledged by only one broker"));
        assert!(advice(3, 3, "3").unwrap().contains("set it to 2"));
    }

    #[test]
    fn safe_replication_settings_get_no_warning() {
        assert_eq!(advice(3, 3, "2"), None);
        assert_eq!(advice(1, 1, "1"), None);
        assert_eq!(advice(2, 2, "1"), None);
    }
}
