//! DescribeConfigs, and the requests that the scenarios of `alter_configs` share with it.

use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::describe_configs_response::DescribeConfigsResult;
use kafka_protocol::messages::{
    DescribeConfigsRequest, DescribeConfigsResponse, IncrementalAlterConfigsRequest,
    incremental_alter_configs_request as incremental,
};

use crate::Scenario;
use crate::recording_client::{RecordingClient, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("describe configs: of a topic in every version", topic_in_every_version),
    ("describe configs: every config of a topic", every_topic_config),
    ("describe configs: every config of a broker", every_broker_config),
    ("describe configs: keys", keys),
    ("describe configs: synonyms of each source", synonyms),
    ("describe configs: of unknown resources", unknown_resources),
    ("describe configs: of the wrong broker", wrong_broker),
    ("describe configs: of a group", group_configs),
    ("describe configs: of client metrics", client_metrics_configs),
    ("describe configs: documentation", documentation),
];

pub(super) const TOPIC: i8 = 2;
pub(super) const BROKER: i8 = 4;
pub(super) const LOGGER: i8 = 8;
pub(super) const METRICS: i8 = 16;
pub(super) const GROUP: i8 = 32;

/// The configs with a broker's addresses, directories and identity, which differ between any two clusters.
const INSTANCE_CONFIGS: &[&str] = &[
    "advertised.listeners",
    "controller.listener.names",
    "controller.quorum.voters",
    "inter.broker.listener.name",
    "listener.security.protocol.map",
    "listeners",
    "log.dir",
    "log.dirs",
    "metadata.log.dir",
    "process.roles",
    "sasl.enabled.mechanisms",
];

/// The configs that the harness sets to keep Apache Kafka's processes small, or that an external cluster may override.
const SIZING_CONFIGS: &[&str] = &[
    "background.threads",
    "log.cleaner.dedupe.buffer.size",
    "log.cleaner.threads",
    "num.io.threads",
    "num.network.threads",
    "num.replica.fetchers",
    "num.recovery.threads.per.data.dir",
    "log.segment.bytes",
];

pub(super) fn resource(kind: i8, name: &str, keys: Option<&[&str]>) -> DescribeConfigsResource {
    let keys = keys.map(|keys| keys.iter().copied().map(text).collect());
    DescribeConfigsResource::default()
        .with_resource_type(kind)
        .with_resource_name(text(name))
        .with_configuration_keys(keys)
}

pub(super) fn describe(resources: Vec<DescribeConfigsResource>) -> DescribeConfigsRequest {
    DescribeConfigsRequest::default().with_resources(resources).with_include_synonyms(true)
}

/// Kafka orders configs by hash.
fn sort(response: &mut DescribeConfigsResponse) {
    response.results.sort_by_key(|result| (result.resource_type, result.resource_name.clone()));
    for result in &mut response.results {
        result.configs.sort_by_key(|config| config.name.clone());
    }
}

/// One line for each config, with its value, source, type and synonyms.
fn table(result: &DescribeConfigsResult) -> Vec<String> {
    let line = |config: &kafka_protocol::messages::describe_configs_response::DescribeConfigsResourceResult| {
        let synonyms = config.synonyms.iter().map(|s| {
            format!("{}={}/{}", s.name.as_str(), s.value.as_ref().map_or("(none)", |value| value.as_str()), s.source)
        });
        format!(
            "{} = {:?}, source {}, type {}{}{} <- {}",
            config.name.as_str(),
            config.value.as_ref().map(kafka_protocol::protocol::StrBytes::as_str),
            config.config_source,
            config.config_type,
            if config.read_only { ", read only" } else { "" },
            if config.is_sensitive { ", sensitive" } else { "" },
            synonyms.collect::<Vec<_>>().join(" ")
        )
    };
    result.configs.iter().map(line).collect()
}

/// Describes a resource, and records its configs as a table.
pub(super) fn record_table(client: &mut RecordingClient, broker: i32, kind: i8, name: &str, keys: Option<&[&str]>) {
    let mut response = client.unrecorded(broker, 4, &describe(vec![resource(kind, name, keys)]));
    sort(&mut response);
    for result in &response.results {
        client.record(&format!("{kind} {name}"), &(result.error_code, &result.error_message, table(result)));
    }
}

/// Waits until a broker reports this value, because a change reaches Kafka's brokers with a delay.
pub(super) fn await_value(
    client: &mut RecordingClient,
    broker: i32,
    kind: i8,
    name: &str,
    key: &str,
    value: Option<&str>,
) {
    let request = describe(vec![resource(kind, name, Some(&[key]))]);
    client.until(&format!("{key} of {name}"), |client| {
        let response = client.unrecorded(broker, 4, &request);
        let configs = &response.results[0].configs;
        let now = configs.first().and_then(|config| config.value.clone());
        (now.as_deref() == value).then_some(())
    });
}

fn topic_in_every_version(client: &mut RecordingClient) {
    client.create("orders", &[&[1]], &[("retention.ms", "1000"), ("cleanup.policy", "compact,delete")]);
    let name = client.name("orders");
    for version in 1..=4 {
        let keys: &[&str] = &["retention.ms", "cleanup.policy", "min.insync.replicas", "segment.bytes"];
        client.request_sorted(1, version, &describe(vec![resource(TOPIC, &name, Some(keys))]), sort);
        let plain = describe(vec![resource(TOPIC, &name, Some(keys))]).with_include_synonyms(false);
        client.request_sorted(1, version, &plain, sort);
    }
}

fn every_topic_config(client: &mut RecordingClient) {
    client.create("orders", &[&[1]], &[("max.message.bytes", "5000"), ("flush.ms", "7")]);
    let name = client.name("orders");
    record_table(client, 2, TOPIC, &name, None);
}

fn every_broker_config(client: &mut RecordingClient) {
    for broker in ["2", ""] {
        let mut response = client.unrecorded(2, 4, &describe(vec![resource(BROKER, broker, None)]));
        sort(&mut response);
        for result in &mut response.results {
            result.configs.retain(|config| {
                let own = INSTANCE_CONFIGS.contains(&&*config.name) || config.name.starts_with("listener.name.");
                !own && !SIZING_CONFIGS.contains(&&*config.name)
            });
            let lines = table(result);
            client.record(&format!("broker {broker}"), &(result.error_code, &result.error_message, lines));
        }
    }
}

fn keys(client: &mut RecordingClient) {
    client.create("orders", &[&[1]], &[]);
    let name = client.name("orders");
    let none: &[&str] = &[];
    for keys in [none, &["no.such.key"], &["retention.ms", "no.such.key", "retention.ms"], &["RETENTION.MS"], &[""]] {
        record_table(client, 1, TOPIC, &name, Some(keys));
    }
    record_table(client, 1, BROKER, "1", Some(&["log.retention.ms", "log.retention.hours", "broker.rack", "node.id"]));
    record_table(client, 1, BROKER, "1", Some(&["super.users", "ssl.keystore.password", "no.such.key"]));
    record_table(client, 1, BROKER, "", Some(&["log.retention.ms"]));
}

fn synonyms(client: &mut RecordingClient) {
    client.create("orders", &[&[1]], &[("segment.ms", "77000")]);
    let name = client.name("orders");
    incremental(client, 1, BROKER, "1", &[("log.roll.ms", 0, Some("88000"))]);
    incremental(client, 1, BROKER, "", &[("log.roll.ms", 0, Some("99000"))]);
    await_value(client, 1, BROKER, "", "log.roll.ms", Some("99000"));
    await_value(client, 1, BROKER, "1", "log.roll.ms", Some("88000"));
    record_table(client, 1, TOPIC, &name, Some(&["segment.ms", "min.insync.replicas"]));
    record_table(client, 1, BROKER, "1", Some(&["log.roll.ms", "log.roll.hours"]));
    record_table(client, 1, BROKER, "", Some(&["log.roll.ms", "log.roll.hours"]));
    incremental(client, 1, BROKER, "1", &[("log.roll.ms", 1, None)]);
    incremental(client, 1, BROKER, "", &[("log.roll.ms", 1, None)]);
    await_value(client, 1, BROKER, "1", "log.roll.ms", None);
    await_value(client, 1, BROKER, "", "log.roll.ms", None);
    record_table(client, 1, BROKER, "1", Some(&["log.roll.ms"]));
}

fn unknown_resources(client: &mut RecordingClient) {
    for (kind, name) in [
        (TOPIC, "nowhere"),
        (TOPIC, ""),
        (TOPIC, "a b"),
        (TOPIC, ".."),
        (0, "x"),
        (1, "x"),
        (3, "x"),
        (7, "x"),
        (64, ""),
    ] {
        let mut connection = client.connect(1);
        let response = connection.request(4, &describe(vec![resource(kind, name, None)]));
        client.record(&format!("{kind} {name:?}"), &response);
    }
    client.request(1, 4, &describe(Vec::new()));
}

fn wrong_broker(client: &mut RecordingClient) {
    for name in ["2", "9", "-1", "one", "1.0", " 1"] {
        for kind in [BROKER, LOGGER] {
            let mut response = client.unrecorded(1, 4, &describe(vec![resource(kind, name, None)]));
            response.results.iter_mut().for_each(|result| result.configs.clear());
            client.record(&format!("{kind} {name}"), &response);
        }
    }
    let mut response = client.unrecorded(1, 4, &describe(vec![resource(LOGGER, "", None)]));
    response.results.iter_mut().for_each(|result| result.configs.clear());
    client.record("loggers of none", &response);
}

fn group_configs(client: &mut RecordingClient) {
    let name = client.name("group");
    record_table(client, 1, GROUP, &name, None);
    record_table(client, 1, GROUP, &name, Some(&["consumer.session.timeout.ms"]));
    record_table(client, 1, GROUP, "", None);
}

fn client_metrics_configs(client: &mut RecordingClient) {
    let name = client.name("metrics");
    record_table(client, 1, METRICS, &name, None);
    record_table(client, 1, METRICS, &name, Some(&["interval.ms"]));
    record_table(client, 1, METRICS, "", None);
}

fn documentation(client: &mut RecordingClient) {
    client.create("orders", &[&[1]], &[]);
    let name = client.name("orders");
    for (kind, name) in [(TOPIC, name.as_str()), (BROKER, "1")] {
        let request = describe(vec![resource(kind, name, Some(&["compression.type", "min.insync.replicas"]))]);
        let mut response = client.unrecorded(1, 4, &request.with_include_documentation(true));
        sort(&mut response);
        let documented = response.results[0].configs.iter();
        let documented: Vec<_> = documented.map(|config| (&config.name, config.documentation.is_some())).collect();
        client.record("documented", &documented);
    }
}

/// An IncrementalAlterConfigs request for one resource. Each entry is a key, an operation and a value.
pub(super) fn change(kind: i8, name: &str, configs: &[(&str, i8, Option<&str>)]) -> IncrementalAlterConfigsRequest {
    let configs = configs.iter().map(|(key, operation, value)| {
        incremental::AlterableConfig::default()
            .with_name(text(key))
            .with_config_operation(*operation)
            .with_value(value.map(text))
    });
    let resource = incremental::AlterConfigsResource::default()
        .with_resource_type(kind)
        .with_resource_name(text(name))
        .with_configs(configs.collect());
    IncrementalAlterConfigsRequest::default().with_resources(vec![resource])
}

pub(super) fn incremental(
    client: &mut RecordingClient,
    broker: i32,
    kind: i8,
    name: &str,
    configs: &[(&str, i8, Option<&str>)],
) {
    client.request(broker, 1, &change(kind, name, configs));
}
