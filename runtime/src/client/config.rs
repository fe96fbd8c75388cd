//! The librdkafka properties of our clients, and what is the same for all of them.
//!
//! Every property that differs from librdkafka's default is set here with its reason. `TOPOLOGY_KAFKA_*` variables
//! come last and win, except for those that [`settings`](crate::service::settings) refuses. A property has one name, here and there:
//! [`canonical`](crate::service::settings::properties::canonical).

use std::time::Duration;

use rdkafka::client::{Client, ClientContext};
use rdkafka::config::{ClientConfig, RDKafkaLogLevel};
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::statistics::Statistics;

use crate::schema::topic_schemas::TopicSchemas;
use crate::service::backoff::Backoff;
use crate::service::readiness::{Need, Readiness};
use crate::service::settings::Settings;
use crate::service::{Service, ServiceError};

/// How often librdkafka tells its statistics, from which lag and broker states come.
const STATISTICS_INTERVAL: Duration = Duration::from_secs(2);
/// `max.message.bytes` of a topic that does not say: that of brokers.
pub(crate) const MAX_MESSAGE_BYTES: u32 = 1_048_588;
/// The largest batch where topics allow it: librdkafka's default.
const BATCH_BYTES: u32 = 1_000_000;
/// How many records a producer queues, and how many bytes of them. Default: 100,000 records, 1 GiB.
pub(crate) const QUEUED_RECORDS: usize = 50_000;
const QUEUED_KILOBYTES: u32 = 32 << 10;
/// How long one question for a topic's metadata may take.
const METADATA_TIMEOUT: Duration = Duration::from_secs(5);

/// The properties of a consumer that is a member of `group`.
pub(crate) fn consumer_config(service: &Service, group: &str) -> ClientConfig {
    let mut config = common(service);
    config
        .set("group.id", group)
        // Partitions that stay with a member keep running through a rebalance.
        .set("partition.assignment.strategy", "cooperative-sticky")
        // Only what was handled is stored, and what is stored is committed every second: that much a crash repeats.
        .set("enable.auto.offset.store", "false")
        .set("enable.auto.commit", "true")
        .set("auto.commit.interval.ms", "1000")
        // For offsets that retention has deleted. `Start::Latest` is a position committed at the first start.
        .set("auto.offset.reset", "earliest")
        // A killed member's partitions move after this time. Kafka's and librdkafka's default of 45 s is made for
        // members that stop polling for long; ours never do. Range of most brokers: 6 s to 30 min.
        .set("session.timeout.ms", "10000")
        .set("heartbeat.interval.ms", "3000")
        // librdkafka's default, named because handlers may exceed it: the polling thread does not wait for them.
        .set("max.poll.interval.ms", "300000")
        // Brokers answer a fetch at once when there is data; this is only the longest wait without. A partition of which
        // enough was fetched ahead is in no fetch, and has to wait for the one that is under way once there is room again:
        // beside topics where nothing comes, as retry topics are, half a second would cost most of the rate.
        .set("fetch.wait.max.ms", "50")
        // After an empty or failed fetch, ask again soon: the default of 500 ms would be the latency of a quiet topic.
        .set("fetch.error.backoff.ms", "100")
        // When enough is fetched ahead, look again soon: the default of 1 s would be a stall under load.
        .set("fetch.queue.backoff.ms", "20")
        // What is fetched ahead of each partition, and how much of it comes at once. librdkafka's defaults of 100,000
        // records, 64 MiB and 1 MiB are for all partitions together: here each has a queue of its own, and a record of
        // 100 bytes takes 500 there. A larger record still comes, alone.
        .set("queued.min.messages", "1000")
        .set("queued.max.messages.kbytes", "512")
        .set("fetch.message.max.bytes", "131072");
    if let Some(within) = service.settings().rejoin_within() {
        // A static member: its partitions wait for whoever comes with the same name.
        config
            .set("group.instance.id", instance_name(service))
            .set("session.timeout.ms", within.as_millis().to_string())
            .set("max.poll.interval.ms", within.as_millis().max(300_000).to_string());
    }
    overridden(config, service.settings())
}

/// The same for a consumer that reads partitions together. A table mostly has nothing new, so a fetch that is left with it waits for
/// `fetch.wait.max.ms`: enough of the others has to be there to work on meanwhile.
pub(crate) fn reading_together(mut config: ClientConfig, service: &Service) -> ClientConfig {
    config.set("queued.min.messages", "6000");
    overridden(config, service.settings())
}

/// The `max.message.bytes` of topics.
fn limits(topics: &[TopicSchemas]) -> impl Iterator<Item = u32> {
    topics.iter().map(|topic| topic.max_message_bytes.unwrap_or(MAX_MESSAGE_BYTES))
}

/// The largest of them, within what the client takes.
pub(crate) fn largest_record(topics: &[TopicSchemas]) -> u32 {
    limits(topics).max().unwrap_or(MAX_MESSAGE_BYTES).clamp(1000, 1_000_000_000)
}

/// The properties of a producer that a person calls, for records to `topics`.
pub(crate) fn producer_config(service: &Service, topics: &[TopicSchemas]) -> ClientConfig {
    let largest = largest_record(topics);
    let mut config = common(service);
    config
        // Implies acks=all and at most five requests in flight: no duplicates and no reordering by retries.
        .set("enable.idempotence", "true")
        .set("acks", "all")
        // Java's partitioner for keys, so that topics written from both sides can be joined.
        .set("partitioner", "murmur2_random")
        // 5 ms of patience make batches at little latency.
        .set("linger.ms", "5")
        // Apache Kafka answers the requests of a connection one after the other anyway, and what waits here grows into
        // larger batches. More than that: an idempotent client has one batch of a partition on its way, and polls without
        // a pause until the next may follow, unless a request to the same broker waits for its turn.
        .set("max.in.flight.requests.per.connection", "1")
        // A third more client CPU than none for half the bytes on disk and on every replica's wire.
        .set("compression.type", "lz4")
        // A broker refuses a batch above its topic's limit with all records in it, so batches fit into every topic. A
        // record may be as large as the largest limit; a broker decides whether its own topic takes it.
        .set("batch.size", limits(topics).min().map_or(BATCH_BYTES, |limit| limit.min(BATCH_BYTES)).to_string())
        .set("message.max.bytes", largest.to_string())
        // What waits for the brokers at most; a service that sends faster waits with it. The largest record has to fit.
        .set("queue.buffering.max.messages", QUEUED_RECORDS.to_string())
        .set("queue.buffering.max.kbytes", QUEUED_KILOBYTES.max(largest / 1000 * 2).to_string())
        // As Java's delivery.timeout.ms; librdkafka's default is 5 minutes.
        .set("message.timeout.ms", "120000");
    overridden(config, service.settings())
}

/// The properties of a processor's producer: like any, but an outage of the brokers is waited out, however long.
pub(crate) fn processor_config(service: &Service, topics: &[TopicSchemas]) -> ClientConfig {
    let mut config = producer_config(service, topics);
    config
        .set("message.timeout.ms", "0")
        // The records that these follow from wait in memory too.
        .set("queue.buffering.max.messages", "20000");
    overridden(config, service.settings())
}

/// The properties of a producer for commands that somebody waits for.
pub(crate) fn caller_config(service: &Service, topics: &[TopicSchemas]) -> ClientConfig {
    let mut config = producer_config(service, topics);
    // Whoever waits is gone by then.
    config.set("linger.ms", "0").set("message.timeout.ms", "10000").set("max.in.flight.requests.per.connection", "5");
    overridden(config, service.settings())
}

/// The properties of a producer whose records are committed together with the offsets of what they follow from.
pub(crate) fn transactional_config(service: &Service, topics: &[TopicSchemas], group: &str) -> ClientConfig {
    let mut config = processor_config(service, topics);
    config
        // The same for a process that takes this one's place, which then ends what was left open; another for any other.
        .set("transactional.id", format!("{group}-{}", instance_name(service)))
        // Who reads only what is committed waits for so long when a process vanishes for good. Records that cannot be written
        // by then are written again in the next transaction.
        .set("transaction.timeout.ms", "30000")
        // The client asks anew who coordinates the group only when some connection comes or goes. When the coordinator has
        // died and no other does, a commit would hang for good (librdkafka #5511): idle ones go in time for that.
        .set("connections.max.idle.ms", "10000");
    within_transaction_timeout(overridden(config, service.settings()))
}

/// Limits the delivery timeout to that of a transaction, as librdkafka demands.
fn within_transaction_timeout(mut config: ClientConfig) -> ClientConfig {
    let timeouts =
        ["message.timeout.ms", "transaction.timeout.ms"].map(|property| config.get(property)?.parse::<u32>().ok());
    // 0 is no limit.
    if let Some(shortest) = timeouts.into_iter().flatten().filter(|timeout| *timeout > 0).min() {
        config.set("message.timeout.ms", shortest.to_string());
    }
    config
}

/// What tells this process from the other instances, and stays when another one takes its place.
fn instance_name(service: &Service) -> String {
    format!("{}-{}", host_name(), service.settings().instance())
}

/// What this machine or container is called.
pub(crate) fn host_name() -> String {
    let told =
        std::fs::read_to_string("/proc/sys/kernel/hostname").or_else(|_| std::fs::read_to_string("/etc/hostname"));
    let name = told.ok().or_else(|| std::env::var("HOSTNAME").ok()).unwrap_or_default();
    if name.trim().is_empty() { "host".to_owned() } else { name.trim().to_owned() }
}

fn common(service: &Service) -> ClientConfig {
    let settings = service.settings();
    let mut config = ClientConfig::new();
    config
        .set("bootstrap.servers", settings.bootstrap_servers())
        // What brokers log, and what quotas go by.
        .set("client.id", format!("{}-{}", service.context().service().name, settings.instance()))
        // A broker that restarts is back within a second of being up; the default maximum is 10 s.
        .set("reconnect.backoff.ms", "100")
        .set("reconnect.backoff.max.ms", "1000")
        .set("socket.keepalive.enable", "true")
        // `topology apply` creates topics. A producer would by default, with the broker's settings in place of the
        // manifest's, and so bring back what was deleted.
        .set("allow.auto.create.topics", "false")
        // New partitions are seen after this time; the default is 5 minutes. What is known stays valid as long as by
        // default: it would be three of these intervals, less than an outage can take.
        .set("topic.metadata.refresh.interval.ms", "5000")
        .set("metadata.max.age.ms", "900000")
        .set("statistics.interval.ms", STATISTICS_INTERVAL.as_millis().to_string());
    let security = settings.security();
    let properties = [
        ("security.protocol", security.protocol.as_deref()),
        ("sasl.mechanism", security.mechanism.as_deref()),
        ("sasl.username", security.username.as_deref()),
        ("sasl.password", security.password.as_ref().map(crate::service::settings::Secret::reveal)),
        ("ssl.ca.location", security.ca_file.as_deref()),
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

/// Whether the cluster knows a topic.
pub(crate) fn topic_state<C: ClientContext>(client: &Client<C>, topic: &str) -> TopicState {
    partition_count(client, topic).map_or_else(TopicState::Unknown, |_| TopicState::Exists)
}

/// How many partitions a topic has, or why it cannot be used yet.
pub(crate) fn partition_count<C: ClientContext>(client: &Client<C>, topic: &str) -> Result<i32, String> {
    let metadata = client.fetch_metadata(Some(topic), METADATA_TIMEOUT);
    let metadata = metadata.map_err(|error| format!("no broker answers: {error}"))?;
    let found = metadata.topics().iter().find(|found| found.name() == topic);
    match found.map(|found| (found.error().map(RDKafkaErrorCode::from), found.partitions().len())) {
        Some((None, count @ 1..)) => Ok(i32::try_from(count).unwrap_or(i32::MAX)),
        None | Some((None | Some(RDKafkaErrorCode::UnknownTopicOrPartition | RDKafkaErrorCode::UnknownTopic), _)) => {
            Err(format!("topic `{topic}` does not exist on the cluster; `topology apply` creates it"))
        }
        Some((Some(code), _)) => Err(format!("topic `{topic}` cannot be used: {code}")),
    }
}

/// What the cluster says about a topic.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum TopicState {
    Exists,
    /// It cannot be used yet, for this reason.
    Unknown(String),
}

/// Waits until all `topics` exist, or the service ends. The reason is visible in `/ready` meanwhile.
pub(crate) async fn await_topics<F>(service: &Service, topics: Vec<&'static str>, state: F) -> Result<(), ServiceError>
where
    F: Fn(&str) -> TopicState + Clone + Send + 'static,
{
    service.waits_quietly(Need::Topics, "asking the cluster for its topics");
    for topic in topics {
        let mut backoff = Backoff::startup();
        while !service.ending().is_set() {
            let state = state.clone();
            let asked = tokio::task::spawn_blocking(move || state(topic)).await.map_err(ServiceError::client)?;
            let TopicState::Unknown(reason) = asked else { break };
            service.waits(Need::Topics, &reason);
            service.pause(backoff.pause()).await;
        }
    }
    service.readiness().met(Need::Topics);
    Ok(())
}

/// Keeps the readiness honest about the connections to brokers. A client that has nothing to do does not connect again after an
/// outage, so its word counts only while no other client of the service has a connection.
pub(crate) fn note_brokers(statistics: &Statistics, readiness: &Readiness) {
    /// After how many microseconds without a response a broker that owes one counts as unreachable.
    const SILENCE: i64 = 15_000_000;
    let mut brokers = statistics.brokers.values().filter(|broker| broker.nodeid >= 0).peekable();
    // A client knows no broker at first, and again when it has bootstrapped after an outage.
    if brokers.peek().is_none() {
        return;
    }
    if brokers.any(|broker| broker.state == "UP" && (broker.waitresp_cnt == 0 || broker.rxidle < SILENCE)) {
        readiness.note_connection();
        if readiness.met(Need::Brokers) {
            tracing::info!("connected to the cluster again");
        }
    } else if !readiness.was_connected(STATISTICS_INTERVAL * 3 / 2) {
        note_unreachable(readiness);
    }
}

/// Takes note of what a client reports about itself. What passes by itself is for `TOPOLOGY_LOG=kafka=debug`: a
/// cluster that restarts would fill the log.
pub(crate) fn note_client_error(error: &KafkaError, reason: &str, readiness: &Readiness) {
    use RDKafkaErrorCode::{AllBrokersDown, BrokerTransportFailure, OperationTimedOut};
    match error.rdkafka_error_code() {
        Some(AllBrokersDown) => note_unreachable(readiness),
        Some(BrokerTransportFailure | OperationTimedOut) => tracing::debug!(target: "kafka", "{reason}"),
        _ => {
            readiness.note_error(reason);
            tracing::warn!(target: "kafka", "{reason}");
        }
    }
}

fn note_unreachable(readiness: &Readiness) {
    if readiness.waits(Need::Brokers, "no broker can be reached") {
        tracing::warn!("no broker can be reached; trying again until one can");
    }
}

/// Passes librdkafka's own log on, one level lower: it reports as errors what it then repairs.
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

    fn told(state: &str) -> Statistics {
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
    fn a_client_without_a_connection_is_no_outage_while_another_has_one() {
        let readiness = Readiness::new();
        note_brokers(&told("INIT"), &readiness);
        assert!(readiness.met(Need::Brokers), "alone, it is believed");
        note_brokers(&told("UP"), &readiness);
        note_brokers(&told("INIT"), &readiness);
        assert!(!readiness.met(Need::Brokers));
    }
}
