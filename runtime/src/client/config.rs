//! The librdkafka properties of the runtime's clients, and the callbacks that they share.
//!
//! Every property that differs from librdkafka's default is set here, with its reason. `TOPOLOGY_KAFKA_*` variables are
//! applied last and take precedence, except for those that [`settings`](crate::service::settings) rejects. Both modules
//! use the [`canonical`](crate::service::settings::properties::canonical) name of a property.

mod consumer;

use std::time::Duration;

use auth::kafka::ClientConfig;
use rdkafka::client::{Client, ClientContext};
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::statistics::Statistics;

use crate::librdkafka::TopicConfig;
use crate::schema::topic::Partitioner;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::backoff::Backoff;
use crate::service::readiness::{Need, Readiness};
use crate::service::settings::Settings;
use crate::service::{Service, ServiceError};

pub(crate) use consumer::{consumer_config, for_group_member};

/// How often librdkafka reports its statistics, which provide the consumer lag and the broker states.
const STATISTICS_INTERVAL: Duration = Duration::from_secs(2);
/// The brokers' default `max.message.bytes`, for topics that do not set one.
pub(crate) const MAX_MESSAGE_BYTES: u32 = 1_048_588;
/// The maximum batch size if the topics allow it: librdkafka's default.
pub(crate) const BATCH_BYTES: u32 = 1_000_000;
/// The capacity of a producer's queue, in records and in KiB. librdkafka's defaults are 100,000 records and 1 GiB.
pub(crate) const QUEUED_RECORDS: usize = 50_000;
const QUEUED_KILOBYTES: u32 = 32 << 10;
/// A transactional producer has a smaller queue, because the records are also buffered until their commit.
pub(crate) const TRANSACTION_QUEUED_RECORDS: usize = 20_000;
pub(crate) const IN_FLIGHT: &str = "max.in.flight.requests.per.connection";
pub(crate) const STICKY_LINGER: &str = "sticky.partitioning.linger.ms";
const TRANSACTION_LINGER_MS: usize = 500;
pub(crate) const NO_BROKER: &str = "no broker responded";
const METADATA_TIMEOUT: Duration = Duration::from_secs(5);

/// The `max.message.bytes` of each topic.
fn limits(topics: &[TopicSchemas]) -> impl Iterator<Item = u32> {
    topics.iter().map(|topic| topic.max_message_bytes.unwrap_or(MAX_MESSAGE_BYTES))
}

/// The largest `max.message.bytes` of the topics, clamped to the range that librdkafka accepts.
pub(crate) fn largest_record(topics: &[TopicSchemas]) -> u32 {
    limits(topics).max().unwrap_or(MAX_MESSAGE_BYTES).clamp(1000, 1_000_000_000)
}

/// The properties of a producer that application code uses to write to `topics`.
pub(crate) fn producer_config(service: &Service, topics: &[TopicSchemas]) -> ClientConfig {
    let largest = largest_record(topics);
    // `producer::gate` has to choose the partitions, and the time for which it holds a record can add to its timeout.
    let allows_gate = !is_overridden(service, STICKY_LINGER) && !is_overridden(service, "message.timeout.ms");
    let mut config = common(service);
    config
        // Implies acks=all and at most five requests in flight: no duplicates and no reordering by retries.
        .set("enable.idempotence", "true")
        .set("acks", "all")
        // The Java client's partitioner, so that topics written by either client are co-partitioned.
        .set("partitioner", "murmur2_random")
        // Waiting 5 ms fills batches and adds little latency.
        .set("linger.ms", "5")
        // librdkafka sends a request for each partition, and idempotence allows five. That is safe only behind the gate.
        .set(IN_FLIGHT, if allows_gate { "5" } else { "1" })
        // Costs a third more client CPU than no compression, and halves the bytes on disk and in replication.
        .set("compression.type", "lz4")
        // A broker rejects a whole batch that exceeds its topic's limit, so batches are sized for the smallest limit. A
        // single record may be as large as the largest limit; the broker decides whether its topic accepts it.
        .set("batch.size", limits(topics).min().map_or(BATCH_BYTES, |limit| limit.min(BATCH_BYTES)).to_string())
        .set("message.max.bytes", largest.to_string())
        // The queue's capacity. A service that sends faster gets backpressure. The largest record must fit.
        .set("queue.buffering.max.messages", QUEUED_RECORDS.to_string())
        .set("queue.buffering.max.kbytes", QUEUED_KILOBYTES.max(largest / 1000 * 2).to_string())
        // As Java's delivery.timeout.ms; librdkafka's default is 5 minutes.
        .set("message.timeout.ms", "120000");
    overridden(config, service.settings())
}

/// The properties in which a topic differs from the producer that has `config`.
pub(crate) fn topic_config(service: &Service, config: &ClientConfig, topic: &TopicSchemas) -> TopicConfig {
    let crc32 = if config.get("partitioner") == Some("murmur2") { c"consistent" } else { c"consistent_random" };
    let partitioner = (topic.partitioner == Partitioner::Crc32).then_some((c"partitioner", crc32));
    let compression = topic.compression.filter(|_| !is_overridden(service, "compression.type"));
    let compression = compression.map(|compression| (c"compression.codec", compression.codec()));
    TopicConfig { name: topic.topic, properties: partitioner.into_iter().chain(compression).collect() }
}

/// The properties of a processor's producer, which waits out a broker outage of any length.
pub(crate) fn processor_config(service: &Service, topics: &[TopicSchemas]) -> ClientConfig {
    let mut config = producer_config(service, topics);
    config.set("message.timeout.ms", "0");
    overridden(config, service.settings())
}

/// The properties of a producer of commands whose sender waits for the reply.
pub(crate) fn caller_config(service: &Service, topics: &[TopicSchemas]) -> ClientConfig {
    let mut config = producer_config(service, topics);
    // The sender of a command times out after 10 s, so a later delivery is useless.
    config.set("linger.ms", "0").set("message.timeout.ms", "10000");
    overridden(config, service.settings())
}

/// The properties of a transactional producer, whose records are committed together with the input offsets.
pub(crate) fn transactional_config(service: &Service, topics: &[TopicSchemas], group: &str) -> ClientConfig {
    let mut config = processor_config(service, topics);
    config
        // A process that replaces this one has the same id, and aborts the transaction that was left open. Other
        // instances have different ids.
        .set("transactional.id", format!("{group}-{}", instance_name(service)))
        // No gate is needed, because a lost first batch aborts the transaction.
        .set(IN_FLIGHT, if is_overridden(service, STICKY_LINGER) { "1" } else { "5" })
        .set("queue.buffering.max.messages", TRANSACTION_QUEUED_RECORDS.to_string())
        // If a process disappears permanently, its open transaction blocks `read_committed` consumers for this long.
        // The records of a transaction that times out are written again in the next one.
        .set("transaction.timeout.ms", "30000")
        // The client looks up the group coordinator again only when a connection opens or closes. If the coordinator
        // has died and no other connection changes, a commit hangs forever (librdkafka #5511). Closing idle connections
        // triggers the lookup in time.
        .set("connections.max.idle.ms", "10000");
    let mut config = within_transaction_timeout(overridden(config, service.settings()));
    if !is_overridden(service, "linger.ms") {
        // Records become visible only with the commit, which sends them at once. A partial batch that left earlier would
        // make the rest wait for its acknowledgement.
        let limit = number(&config, "message.timeout.ms").map_or(usize::MAX, |timeout| timeout / 10);
        config.set("linger.ms", TRANSACTION_LINGER_MS.min(limit).to_string());
    }
    config
}

/// Whether a `TOPOLOGY_KAFKA_*` variable sets this property.
pub(crate) fn is_overridden(service: &Service, property: &str) -> bool {
    service.settings().kafka().any(|(name, _)| name == property)
}

/// The value of a property, if it is set to an integer.
pub(crate) fn number(config: &ClientConfig, property: &str) -> Option<usize> {
    config.get(property)?.parse().ok()
}

/// Caps the delivery timeout at the transaction timeout, as librdkafka requires.
fn within_transaction_timeout(mut config: ClientConfig) -> ClientConfig {
    let timeouts =
        ["message.timeout.ms", "transaction.timeout.ms"].map(|property| config.get(property)?.parse::<u32>().ok());
    // 0 means no timeout.
    if let Some(shortest) = timeouts.into_iter().flatten().filter(|timeout| *timeout > 0).min() {
        config.set("message.timeout.ms", shortest.to_string());
    }
    config
}

/// A name that is unique among the instances, and stable when this process is replaced.
fn instance_name(service: &Service) -> String {
    format!("{}-{}", host_name(), service.settings().instance())
}

pub(crate) fn host_name() -> String {
    let name = crate::librdkafka::host_name().or_else(|| std::env::var("HOSTNAME").ok()).unwrap_or_default();
    if name.trim().is_empty() { "host".to_owned() } else { name.trim().to_owned() }
}

/// The properties of a client that only makes admin requests.
pub(crate) fn client_config(service: &Service) -> ClientConfig {
    overridden(common(service), service.settings())
}

fn common(service: &Service) -> ClientConfig {
    let settings = service.settings();
    let mut config = ClientConfig::with_credentials(settings.security().credentials.clone());
    config
        .set("bootstrap.servers", settings.bootstrap_servers())
        // Used in broker logs and for quotas.
        .set("client.id", format!("{}-{}", service.context().service().name, settings.instance()))
        // Reconnect to a restarted broker within a second; the default maximum is 10 s.
        .set("reconnect.backoff.ms", "100")
        .set("reconnect.backoff.max.ms", "1000")
        .set("socket.keepalive.enable", "true")
        // `topology apply` creates topics. By default a producer would create them too, with the broker's settings
        // instead of the manifest's, and would recreate deleted topics.
        .set("allow.auto.create.topics", "false")
        // New partitions are discovered after this time; the default is 5 minutes. `metadata.max.age.ms` is set to its
        // usual value, because librdkafka would derive it as three refresh intervals, and the cache would expire in an
        // outage.
        .set("topic.metadata.refresh.interval.ms", "5000")
        .set("metadata.max.age.ms", "900000")
        .set("statistics.interval.ms", STATISTICS_INTERVAL.as_millis().to_string());
    let security = settings.security();
    let properties = [
        ("security.protocol", security.protocol.as_deref()),
        ("sasl.mechanism", security.mechanism.as_deref()),
        ("sasl.username", security.username.as_deref()),
        ("sasl.password", security.password.as_ref().map(crate::service::settings::Secret::reveal)),
        ("ssl.ca.location", security.credentials.ca_file()),
    ];
    for (property, value) in properties {
        if let Some(value) = value {
            config.set(property, value);
        }
    }
    config
}

fn overridden(mut config: ClientConfig, settings: &Settings) -> ClientConfig {
    for (property, value) in settings.kafka() {
        config.set(property, value);
    }
    config
}

pub(crate) fn topic_state<C: ClientContext>(client: &Client<C>, topic: &str) -> TopicState {
    partition_count(client, topic).map_or_else(TopicState::Unknown, |_| TopicState::Exists)
}

/// The partition count of a topic, or the reason why the topic cannot be used yet.
fn partition_count<C: ClientContext>(client: &Client<C>, topic: &str) -> Result<i32, String> {
    partition_leaders(client, topic).map(|leaders| i32::try_from(leaders.len()).unwrap_or(i32::MAX))
}

/// As [`partition_count`], but returns each partition with its leader, or -1.
pub(crate) fn partition_leaders<C: ClientContext>(client: &Client<C>, topic: &str) -> Result<Vec<(i32, i32)>, String> {
    let metadata = client.fetch_metadata(Some(topic), METADATA_TIMEOUT);
    let metadata = metadata.map_err(|error| format!("{NO_BROKER}: {error}"))?;
    let found = metadata.topics().iter().find(|found| found.name() == topic);
    match found.map(|found| (found.error().map(RDKafkaErrorCode::from), found.partitions())) {
        Some((None, partitions @ [_, ..])) => Ok(partitions.iter().map(|one| (one.id(), one.leader())).collect()),
        None | Some((None | Some(RDKafkaErrorCode::UnknownTopicOrPartition | RDKafkaErrorCode::UnknownTopic), _)) => {
            Err(format!("topic `{topic}` does not exist on the cluster; `topology apply` creates it"))
        }
        Some((Some(code), _)) => Err(format!("topic `{topic}` cannot be used: {code}")),
    }
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum TopicState {
    Exists,
    /// The topic cannot be used yet, for this reason.
    Unknown(String),
}

/// Waits until all `topics` exist, or the service shuts down. Meanwhile `/ready` shows the reason.
pub(crate) async fn await_topics<F>(service: &Service, topics: Vec<&'static str>, state: F) -> Result<(), ServiceError>
where
    F: Fn(&str) -> TopicState + Clone + Send + 'static,
{
    service.set_waiting_quietly(Need::Topics, "fetching topic metadata from the cluster");
    for topic in topics {
        let mut backoff = Backoff::startup();
        while !service.shutdown().is_set() {
            let state = state.clone();
            let result = tokio::task::spawn_blocking(move || state(topic)).await.map_err(ServiceError::client)?;
            let TopicState::Unknown(reason) = result else { break };
            // A failed login makes the request time out without a reason; the reason arrives as a client error.
            let login = service.readiness().login_failure().filter(|_| reason.starts_with(NO_BROKER));
            let login = login.map(|failure| service.settings().security().credentials.explain(&failure));
            service.set_waiting(Need::Topics, &login.unwrap_or(reason));
            service.pause(backoff.pause()).await;
        }
    }
    service.readiness().mark_met(Need::Topics);
    Ok(())
}

/// Updates the readiness from a client's broker connections. An idle client does not reconnect after an outage, so its
/// report counts only while no other client of the service is connected.
pub(crate) fn note_brokers(statistics: &Statistics, readiness: &Readiness) {
    /// A broker with an outstanding request is unreachable after this many microseconds without a response.
    const UNRESPONSIVE_MICROS: i64 = 15_000_000;
    let mut brokers = statistics.brokers.values().filter(|broker| broker.nodeid >= 0).peekable();
    // A client knows no broker at startup, or right after it has bootstrapped again following an outage.
    if brokers.peek().is_none() {
        return;
    }
    if brokers.any(|broker| broker.state == "UP" && (broker.waitresp_cnt == 0 || broker.rxidle < UNRESPONSIVE_MICROS)) {
        readiness.note_connection();
        if readiness.mark_met(Need::Brokers) {
            tracing::info!("connected to the cluster again");
        }
    } else if !readiness.was_connected(STATISTICS_INTERVAL * 3 / 2) {
        note_unreachable(readiness);
    }
}

/// Records an error that a client reports. Transient errors are logged only with `TOPOLOGY_LOG=kafka=debug`, because a
/// cluster restart would flood the log.
pub(crate) fn note_client_error(error: &KafkaError, reason: &str, readiness: &Readiness) {
    use RDKafkaErrorCode::{AllBrokersDown, BrokerTransportFailure, OperationTimedOut};
    match error.rdkafka_error_code() {
        Some(AllBrokersDown) => note_unreachable(readiness),
        _ if is_login_failure(error, reason) => note_login_failure(reason, readiness),
        Some(BrokerTransportFailure | OperationTimedOut) => tracing::debug!(target: "kafka", "{reason}"),
        _ => {
            readiness.note_error(reason);
            tracing::warn!(target: "kafka", "{reason}");
        }
    }
}

/// Whether an error that a client reports is about its credentials or its TLS handshake.
pub(crate) fn is_login_failure(error: &KafkaError, reason: &str) -> bool {
    use RDKafkaErrorCode::{Authentication, BrokerTransportFailure, SSL};
    match error.rdkafka_error_code() {
        // With TLS 1.3, the rejection of a client certificate arrives after the handshake, as a read error.
        Some(BrokerTransportFailure) => reason.contains(" alert ") && !reason.contains("user cancel"),
        code => matches!(code, Some(Authentication | SSL)),
    }
}

/// Logs a failed login once, although every client repeats it every second with every broker.
fn note_login_failure(reason: &str, readiness: &Readiness) {
    // librdkafka writes `ssl://host:9093/1: CAUSE (after 3ms in state UP)`.
    let cause = reason.split_once(": ").filter(|(broker, _)| broker.contains("://")).map_or(reason, |(_, cause)| cause);
    let cause = cause.rsplit_once(" (after ").map_or(cause, |(cause, _)| cause);
    readiness.note_error(reason);
    if readiness.note_login_failure(cause) {
        tracing::warn!(target: "kafka", "{reason}");
    }
}

fn note_unreachable(readiness: &Readiness) {
    if readiness.set_waiting(Need::Brokers, "no broker can be reached") {
        tracing::warn!("no broker can be reached; retrying");
    }
}

/// Forwards a line of librdkafka's log at a lower level, because it logs errors that it then recovers from.
pub(crate) fn log_line(level: RDKafkaLogLevel, facility: &str, line: &str) {
    use RDKafkaLogLevel::{Alert, Critical, Debug, Emerg};
    match level {
        Emerg | Alert | Critical => tracing::error!(target: "kafka", "{facility}: {line}"),
        Debug => tracing::trace!(target: "kafka", "{facility}: {line}"),
        _ => tracing::debug!(target: "kafka", "{facility}: {line}"),
    }
}

#[cfg(test)]
mod tests {
    use rdkafka::statistics::Broker;

    use super::*;

    fn reported(state: &str) -> Statistics {
        let broker = Broker { nodeid: 1, state: state.to_owned(), ..Broker::default() };
        Statistics { brokers: [("1".to_owned(), broker)].into(), ..Statistics::default() }
    }

    #[test]
    fn the_delivery_timeout_fits_into_any_transaction_timeout() {
        for (delivery, transaction, expected) in
            [("0", "120000", "120000"), ("120000", "30000", "30000"), ("900", "30000", "900")]
        {
            let mut config = ClientConfig::new();
            config.set("message.timeout.ms", delivery).set("transaction.timeout.ms", transaction);
            assert_eq!(within_transaction_timeout(config).get("message.timeout.ms"), Some(expected));
        }
    }

    #[test]
    fn outage_requires_all_clients_to_be_disconnected() {
        let readiness = Readiness::new();
        note_brokers(&reported("INIT"), &readiness);
        assert!(readiness.mark_met(Need::Brokers), "the only client's report counts");
        note_brokers(&reported("UP"), &readiness);
        note_brokers(&reported("INIT"), &readiness);
        assert!(!readiness.mark_met(Need::Brokers));
    }
}
