//! AlterConfigs, IncrementalAlterConfigs and ListConfigResources.

use kafka_protocol::messages::{
    AlterConfigsRequest, IncrementalAlterConfigsRequest, ListConfigResourcesRequest, alter_configs_request,
};

use super::configs::{
    BROKER, GROUP, LOGGER, METRICS, TOPIC, await_value, change, describe, incremental, record_table, resource,
};
use crate::Scenario;
use crate::recording_client::{RecordingClient, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("alter configs: a topic", alter_a_topic),
    ("alter configs: invalid requests", alter_invalid_requests),
    ("alter configs: validate only", alter_validate_only),
    ("incremental alter configs: set and delete", set_and_delete),
    ("incremental alter configs: append and subtract", append_and_subtract),
    ("incremental alter configs: invalid requests", incremental_invalid_requests),
    ("incremental alter configs: invalid topic values", invalid_topic_values),
    ("incremental alter configs: duplicates in one request", incremental_duplicates),
    ("incremental alter configs: validate only", incremental_validate_only),
    ("incremental alter configs: brokers", incremental_brokers),
    ("incremental alter configs: invalid broker values", invalid_broker_values),
    ("incremental alter configs: a group", incremental_group),
    ("incremental alter configs: client metrics", incremental_client_metrics),
    ("list config resources: each type", list_resources),
];

fn alter(kind: i8, name: &str, configs: &[(&str, Option<&str>)]) -> AlterConfigsRequest {
    let configs = configs.iter().map(|(key, value)| {
        alter_configs_request::AlterableConfig::default().with_name(text(key)).with_value(value.map(text))
    });
    let resource = alter_configs_request::AlterConfigsResource::default()
        .with_resource_type(kind)
        .with_resource_name(text(name))
        .with_configs(configs.collect());
    AlterConfigsRequest::default().with_resources(vec![resource])
}

fn alter_a_topic(client: &mut RecordingClient) {
    client.create("orders", &[&[1]], &[("segment.ms", "77000"), ("retention.ms", "5000")]);
    let name = client.name("orders");
    for version in 0..=2 {
        let value = format!("{}", 6000 + i32::from(version));
        client.request(1, version, &alter(TOPIC, &name, &[("retention.ms", Some(&value))]));
        await_value(client, 1, TOPIC, &name, "retention.ms", Some(&value));
    }
    // Configs that the request omits return to their defaults.
    record_table(client, 1, TOPIC, &name, Some(&["retention.ms", "segment.ms"]));
    client.request(1, 2, &alter(TOPIC, &name, &[]));
    await_value(client, 1, TOPIC, &name, "retention.ms", Some("604800000"));
}

fn alter_invalid_requests(client: &mut RecordingClient) {
    client.create("orders", &[&[1]], &[]);
    let name = client.name("orders");
    let wrong: [&[(&str, Option<&str>)]; 6] = [
        &[("no.such.config", Some("1"))],
        &[("retention.ms", Some("soon"))],
        &[("retention.ms", None)],
        &[("retention.ms", Some("1")), ("retention.ms", Some("2"))],
        &[("cleanup.policy", Some("burn"))],
        &[("min.insync.replicas", Some("0"))],
    ];
    for configs in wrong {
        client.request(1, 2, &alter(TOPIC, &name, configs));
    }
    client.request(1, 2, &alter(TOPIC, "nowhere", &[("retention.ms", Some("1"))]));
    client.request(1, 2, &alter(TOPIC, "", &[("retention.ms", Some("1"))]));
    client.request(1, 2, &alter(BROKER, "9", &[("log.retention.ms", Some("1000"))]));
    client.request(1, 2, &alter(BROKER, "x", &[("log.retention.ms", Some("1000"))]));
    client.request(1, 2, &alter(LOGGER, "1", &[("root", Some("INFO"))]));
    client.request(1, 2, &alter(99, "1", &[("root", Some("INFO"))]));
    client.request(1, 2, &AlterConfigsRequest::default());
}

fn alter_validate_only(client: &mut RecordingClient) {
    client.create("orders", &[&[1]], &[]);
    let name = client.name("orders");
    for value in ["1", "x"] {
        let request = alter(TOPIC, &name, &[("retention.ms", Some(value))]).with_validate_only(true);
        client.request(1, 2, &request);
    }
    record_table(client, 1, TOPIC, &name, Some(&["retention.ms"]));
}

fn set_and_delete(client: &mut RecordingClient) {
    client.create("orders", &[&[1]], &[("segment.ms", "77000")]);
    let name = client.name("orders");
    incremental(client, 1, TOPIC, &name, &[("retention.ms", 0, Some("9000")), ("segment.ms", 1, None)]);
    await_value(client, 1, TOPIC, &name, "retention.ms", Some("9000"));
    record_table(client, 1, TOPIC, &name, Some(&["retention.ms", "segment.ms"]));
    incremental(client, 2, TOPIC, &name, &[("retention.ms", 1, Some("ignored")), ("flush.ms", 1, None)]);
    await_value(client, 1, TOPIC, &name, "retention.ms", Some("604800000"));
    client.request(1, 0, &change(TOPIC, &name, &[]));
}

fn append_and_subtract(client: &mut RecordingClient) {
    client.create("orders", &[&[1]], &[]);
    let name = client.name("orders");
    let steps: [(&str, i8, &str, &str); 6] = [
        ("cleanup.policy", 2, "compact", "delete,compact"),
        ("cleanup.policy", 2, "compact", "delete,compact"),
        ("cleanup.policy", 3, "delete", "compact"),
        ("cleanup.policy", 3, "nothing", "compact"),
        ("leader.replication.throttled.replicas", 2, "0:1,0:2", "0:1,0:2"),
        ("leader.replication.throttled.replicas", 3, "0:1", "0:2"),
    ];
    for (key, operation, value, expected) in steps {
        incremental(client, 1, TOPIC, &name, &[(key, operation, Some(value))]);
        await_value(client, 1, TOPIC, &name, key, Some(expected));
    }
    for (key, operation, value) in [
        ("retention.ms", 2, Some("1")),
        ("retention.ms", 3, Some("1")),
        ("cleanup.policy", 2, Some("burn")),
        ("cleanup.policy", 3, Some("compact")),
        ("cleanup.policy", 2, None),
        ("no.such.config", 2, Some("x")),
    ] {
        incremental(client, 1, TOPIC, &name, &[(key, operation, value)]);
    }
    record_table(client, 1, TOPIC, &name, Some(&["cleanup.policy", "leader.replication.throttled.replicas"]));
}

fn incremental_invalid_requests(client: &mut RecordingClient) {
    client.create("orders", &[&[1]], &[]);
    let name = client.name("orders");
    for (kind, resource) in [
        (TOPIC, "nowhere"),
        (TOPIC, ""),
        (TOPIC, "a b"),
        (BROKER, "9"),
        (BROKER, "x"),
        (BROKER, "-1"),
        (LOGGER, "9"),
        (LOGGER, ""),
        (0, "x"),
        (1, "x"),
        (99, "x"),
    ] {
        incremental(client, 1, kind, resource, &[("retention.ms", 0, Some("1000"))]);
    }
    for (key, operation, value) in [
        ("retention.ms", 4, Some("1")),
        ("retention.ms", -1, Some("1")),
        ("retention.ms", 0, None),
        ("no.such.config", 0, Some("1")),
        ("no.such.config", 1, None),
        ("", 0, Some("1")),
    ] {
        incremental(client, 1, TOPIC, &name, &[(key, operation, value)]);
    }
    client.request(1, 1, &IncrementalAlterConfigsRequest::default());
}

fn invalid_topic_values(client: &mut RecordingClient) {
    client.create("orders", &[&[1]], &[]);
    let name = client.name("orders");
    for (key, value) in [
        ("cleanup.policy", "burn"),
        ("cleanup.policy", "delete,delete"),
        ("compression.gzip.level", "0"),
        ("compression.lz4.level", "18"),
        ("compression.type", "rar"),
        ("compression.zstd.level", "100"),
        ("delete.retention.ms", "-1"),
        ("file.delete.delay.ms", "-1"),
        ("flush.messages", "0"),
        ("flush.ms", "-1"),
        ("follower.replication.throttled.replicas", "x"),
        ("index.interval.bytes", "-1"),
        ("leader.replication.throttled.replicas", "0-1"),
        ("local.retention.bytes", "-3"),
        ("local.retention.ms", "-3"),
        ("local.retention.ms", "99999999999"),
        ("max.compaction.lag.ms", "0"),
        ("max.message.bytes", "-1"),
        ("message.timestamp.after.max.ms", "-1"),
        ("message.timestamp.before.max.ms", "x"),
        ("message.timestamp.type", "Never"),
        ("min.cleanable.dirty.ratio", "-0.1"),
        ("min.cleanable.dirty.ratio", "x"),
        ("min.compaction.lag.ms", "-1"),
        ("min.insync.replicas", "0"),
        ("min.insync.replicas", "2147483648"),
        ("preallocate", "yes"),
        ("remote.storage.enable", "true"),
        ("remote.log.copy.disable", "true"),
        ("remote.log.delete.on.disable", "maybe"),
        ("retention.bytes", "x"),
        ("retention.ms", "-2"),
        ("segment.bytes", "1048575"),
        ("segment.index.bytes", "3"),
        ("segment.jitter.ms", "-1"),
        ("segment.ms", "0"),
        ("unclean.leader.election.enable", "1"),
    ] {
        incremental(client, 1, TOPIC, &name, &[(key, 0, Some(value))]);
    }
    // Spaces around a number are ignored.
    incremental(client, 1, TOPIC, &name, &[("retention.ms", 0, Some(" 7000 "))]);
    let request = describe(vec![resource(TOPIC, &name, Some(&["retention.ms"]))]);
    let described = client.until("retention.ms", |client| {
        let response = client.unrecorded(1, 4, &request);
        (response.results[0].configs[0].config_source == 1).then_some(response)
    });
    client.record("retention.ms", &described);
}

fn incremental_duplicates(client: &mut RecordingClient) {
    client.create("orders", &[&[1]], &[]);
    client.create("bills", &[&[1]], &[]);
    let (orders, bills) = (client.name("orders"), client.name("bills"));
    incremental(client, 1, TOPIC, &orders, &[("flush.ms", 0, Some("1")), ("flush.ms", 0, Some("2"))]);
    incremental(client, 1, TOPIC, &orders, &[("flush.ms", 0, Some("1")), ("flush.ms", 1, None)]);
    let resource_of = |name: &str, value| change(TOPIC, name, &[("flush.ms", 0, Some(value))]).resources[0].clone();
    let resources =
        vec![resource_of(&orders, "1"), resource_of(&bills, "2"), resource_of(&orders, "3"), resource_of(&bills, "x")];
    let sort = |response: &mut kafka_protocol::messages::IncrementalAlterConfigsResponse| {
        response.responses.sort_by_key(|result| (result.resource_name.clone(), result.error_code));
    };
    client.request_sorted(1, 1, &IncrementalAlterConfigsRequest::default().with_resources(resources), sort);
    let resources = vec![resource_of(&orders, "5"), resource_of(&bills, "x"), resource_of("nowhere", "5")];
    client.request_sorted(1, 1, &IncrementalAlterConfigsRequest::default().with_resources(resources), sort);
    await_value(client, 1, TOPIC, &orders, "flush.ms", Some("5"));
}

fn incremental_validate_only(client: &mut RecordingClient) {
    client.create("orders", &[&[1]], &[]);
    let name = client.name("orders");
    for value in ["1000", "x"] {
        client.request(1, 1, &change(TOPIC, &name, &[("retention.ms", 0, Some(value))]).with_validate_only(true));
    }
    client.request(1, 1, &change(BROKER, "1", &[("log.retention.ms", 0, Some("1000"))]).with_validate_only(true));
    client.request(1, 1, &change(BROKER, "", &[("log.retention.ms", 0, Some("x"))]).with_validate_only(true));
    record_table(client, 1, TOPIC, &name, Some(&["retention.ms"]));
}

fn incremental_brokers(client: &mut RecordingClient) {
    incremental(client, 2, BROKER, "2", &[("log.cleaner.backoff.ms", 0, Some("16000"))]);
    await_value(client, 2, BROKER, "2", "log.cleaner.backoff.ms", Some("16000"));
    record_table(client, 2, BROKER, "2", Some(&["log.cleaner.backoff.ms"]));
    // Broker 1 cannot describe the configs of broker 2.
    record_table(client, 1, BROKER, "2", Some(&["log.cleaner.backoff.ms"]));
    incremental(client, 2, BROKER, "2", &[("log.cleaner.backoff.ms", 1, None)]);
    await_value(client, 2, BROKER, "2", "log.cleaner.backoff.ms", Some("15000"));
}

fn invalid_broker_values(client: &mut RecordingClient) {
    for (broker, key, value) in [
        ("1", "node.id", "7"),
        ("1", "log.dirs", "/x"),
        ("1", "num.io.threads", "0"),
        ("1", "num.io.threads", "1000"),
        ("1", "log.retention.ms", "x"),
        ("1", "log.cleanup.policy", "burn"),
        ("1", "compression.type", "rar"),
        ("1", "no.such.config", "1"),
        ("1", "max.connections", "-1"),
        ("1", "min.insync.replicas", "2"),
        ("", "min.insync.replicas", "0"),
        ("", "log.segment.bytes", "1"),
        ("", "auto.create.topics.enable", "true"),
        ("", "broker.rack", "x"),
        ("", "message.max.bytes", "x"),
        ("", "advertised.listeners", "PLAINTEXT://x:1"),
    ] {
        client.record("setting", &(broker, key, value));
        let request = change(BROKER, broker, &[(key, 0, Some(value))]).with_validate_only(true);
        client.request(1, 1, &request);
    }
}

fn incremental_group(client: &mut RecordingClient) {
    let group = client.name("group");
    incremental(client, 1, GROUP, &group, &[("consumer.session.timeout.ms", 0, Some("46000"))]);
    await_value(client, 1, GROUP, &group, "consumer.session.timeout.ms", Some("46000"));
    record_table(client, 1, GROUP, &group, None);
    for (key, value) in [
        ("consumer.session.timeout.ms", "1"),
        ("consumer.session.timeout.ms", "99999999"),
        ("consumer.session.timeout.ms", "x"),
        ("consumer.heartbeat.interval.ms", "1"),
        ("consumer.heartbeat.interval.ms", "50000"),
        ("share.auto.offset.reset", "middle"),
        ("share.isolation.level", "read_none"),
        ("share.record.lock.duration.ms", "1"),
        ("streams.num.standby.replicas", "-1"),
        ("no.such.config", "1"),
    ] {
        incremental(client, 1, GROUP, &group, &[(key, 0, Some(value))]);
    }
    incremental(client, 1, GROUP, "", &[("consumer.session.timeout.ms", 0, Some("46000"))]);
    incremental(client, 1, GROUP, &group, &[("consumer.session.timeout.ms", 1, None)]);
    await_value(client, 1, GROUP, &group, "consumer.session.timeout.ms", Some("45000"));
}

fn incremental_client_metrics(client: &mut RecordingClient) {
    let name = client.name("metrics");
    let all = [
        ("interval.ms", 0, Some("1000")),
        ("metrics", 0, Some("org.apache.kafka.producer,org.apache.kafka.consumer")),
        ("match", 0, Some("client_id=nobody")),
    ];
    incremental(client, 1, METRICS, &name, &all);
    await_value(client, 1, METRICS, &name, "interval.ms", Some("1000"));
    record_table(client, 1, METRICS, &name, None);
    for (key, value) in [
        ("interval.ms", "1"),
        ("interval.ms", "x"),
        ("interval.ms", "99999999"),
        ("match", "nothing"),
        ("match", "shoe_size=7"),
        ("match", "client_id=("),
        ("no.such.config", "1"),
    ] {
        incremental(client, 1, METRICS, &name, &[(key, 0, Some(value))]);
    }
    incremental(client, 1, METRICS, "", &[("interval.ms", 0, Some("1000"))]);
    incremental(client, 1, METRICS, &name, &[("interval.ms", 1, None), ("metrics", 1, None), ("match", 1, None)]);
    await_value(client, 1, METRICS, &name, "interval.ms", Some("300000"));
    record_table(client, 1, METRICS, &name, None);
}

fn list_resources(client: &mut RecordingClient) {
    client.create("orders", &[&[1]], &[]);
    let metrics = client.name("metrics");
    let group = client.name("group");
    incremental(client, 1, METRICS, &metrics, &[("interval.ms", 0, Some("1000"))]);
    incremental(client, 1, GROUP, &group, &[("consumer.session.timeout.ms", 0, Some("46000"))]);
    await_value(client, 1, METRICS, &metrics, "interval.ms", Some("1000"));
    await_value(client, 1, GROUP, &group, "consumer.session.timeout.ms", Some("46000"));
    let types: [&[i8]; 10] =
        [&[], &[TOPIC], &[BROKER], &[LOGGER], &[METRICS], &[GROUP], &[0], &[1], &[99], &[TOPIC, TOPIC]];
    for types in types {
        let request = ListConfigResourcesRequest::default().with_resource_types(types.to_vec());
        let mut response = client.unrecorded(1, 1, &request);
        let prefix = client.prefix.clone();
        response.config_resources.retain(|resource| {
            resource.resource_name.starts_with(&prefix) || [BROKER, LOGGER].contains(&resource.resource_type)
        });
        response.config_resources.sort_by_key(|found| (found.resource_type, found.resource_name.clone()));
        client.record(&format!("{types:?}"), &response);
    }
    let mut response = client.unrecorded(1, 0, &ListConfigResourcesRequest::default());
    let prefix = client.prefix.clone();
    response.config_resources.retain(|resource| resource.resource_name.starts_with(&prefix));
    client.record("v0", &response);
    incremental(client, 1, METRICS, &metrics, &[("interval.ms", 1, None)]);
    incremental(client, 1, GROUP, &group, &[("consumer.session.timeout.ms", 1, None)]);
}
