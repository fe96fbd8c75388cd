//! The librdkafka properties of consumers.

use auth::kafka::ClientConfig;

use super::{common, instance_name, overridden};
use crate::service::Service;
use crate::service::group_protocol::GroupProtocol;

/// The properties of a consumer that is a member of `group`.
pub(crate) fn consumer_config(service: &Service, group: &str) -> ClientConfig {
    let mut config = common(service);
    config
        .set("group.id", group)
        // Partitions that stay with a member keep running through a rebalance.
        .set("partition.assignment.strategy", "cooperative-sticky")
        // Only the offsets of processed records are stored. They are committed every second, so a crash repeats about
        // one second of records.
        .set("enable.auto.offset.store", "false")
        .set("enable.auto.commit", "true")
        .set("auto.commit.interval.ms", "1000")
        // Applies only if retention has deleted the committed offset. `Start::Latest` instead commits the end offsets
        // at the first start.
        .set("auto.offset.reset", "earliest")
        // The partitions of a killed member are reassigned after this time. The 45 s default of Kafka and librdkafka
        // allows for long pauses in polling, which our members never make. Most brokers allow 6 s to 30 min.
        .set("session.timeout.ms", "10000")
        .set("heartbeat.interval.ms", "3000")
        // librdkafka's default. Handlers may exceed it, because the polling thread does not wait for them.
        .set("max.poll.interval.ms", "300000")
        // Brokers answer a fetch at once if there is data, so this is only the maximum wait without data. A partition
        // with a full prefetch queue is left out of fetches, and must wait for the fetch in flight once its queue
        // drains. Next to idle topics, such as retry topics, a wait of 500 ms would cost most of the throughput.
        .set("fetch.wait.max.ms", "50")
        // Fetch again soon after an empty or failed fetch: the default of 500 ms would become the latency of an idle
        // topic.
        .set("fetch.error.backoff.ms", "100")
        // Check a full prefetch queue again soon, because a task can drain it in a millisecond. A longer pause limits the
        // throughput, and a larger queue would cost memory for every partition. The default is 1 s.
        .set("fetch.queue.backoff.ms", "2")
        // These fixed limits apply to each partition, unless `Prefetch` adapts them. librdkafka's defaults (100,000
        // records, 64 MiB and a fetch size of 1 MiB) assume one shared queue. A larger record is still fetched, on its own.
        .set("queued.min.messages", "1000")
        .set("queued.max.messages.kbytes", "512")
        .set("fetch.message.max.bytes", "131072");
    if let Some(session_timeout) = service.settings().rejoin_within() {
        // Static membership: the partitions stay assigned until a process with the same instance id rejoins.
        config
            .set("group.instance.id", instance_name(service))
            .set("session.timeout.ms", session_timeout.as_millis().to_string())
            .set("max.poll.interval.ms", session_timeout.as_millis().max(300_000).to_string());
    }
    GroupProtocol::of(service.settings()).adapt(&mut config);
    overridden(config, service.settings())
}

/// Adjusts the fixed limits for a consumer of co-partitioned topics. A table rarely has new records, so a fetch for the
/// table alone blocks for `fetch.wait.max.ms`. The other topics need enough prefetched records to cover that wait.
pub(crate) fn for_group_member(mut config: ClientConfig, service: &Service) -> ClientConfig {
    config.set("queued.min.messages", "6000");
    overridden(config, service.settings())
}
