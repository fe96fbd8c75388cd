//! Fills a cluster that no manifest owns, and checks access with a plain consumer.

use std::fmt::Write as _;
use std::time::Duration;

use rdkafka::admin::{AdminClient, AdminOptions, NewPartitions, NewTopic, TopicReplication};
use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::{Offset, TopicPartitionList};
use topology_tests::admin::{block_on, create_topics};
use topology_tests::poll;
use topology_tests::registry::Registry;
use topology_tests::scenarios::permissions::Listeners;
use topology_tests::team::Team;

pub(super) const EVENT: &str = r#"{"type":"record","name":"NAME","fields":[{"name":"type","type":"string"}]}"#;

const TIMEOUT: Duration = Duration::from_secs(30);
const TOPICS_OF_TEAM: usize = 16;

/// Eight topics share each schema, and the settings that lint reports are frequent.
pub(super) fn seed(servers: &str, registry: &Registry, teams: usize) {
    let mut random = fastrand::Rng::with_seed(89);
    let name = |index: usize| format!("team-{}.events-{}", index / TOPICS_OF_TEAM, index % TOPICS_OF_TEAM);
    let names: Vec<String> = (0..teams * TOPICS_OF_TEAM).map(name).collect();
    let topics = names.iter().map(|name| {
        let topic = NewTopic::new(name, 1, TopicReplication::Fixed(1));
        match random.u8(..4) {
            0 => topic.set("cleanup.policy", "compact").set("retention.ms", "-1"),
            1 => topic.set("retention.ms", "2592000000").set("min.insync.replicas", "2"),
            _ => topic,
        }
    });
    create_topics(&config(servers), &topics.collect::<Vec<_>>());
    let producer: BaseProducer = config(servers).set("acks", "1").create().expect("a valid client config");
    for (index, name) in names.iter().enumerate() {
        let id = registry.register(&format!("{name}-value"), &EVENT.replace("NAME", &format!("Event{}", index / 8)));
        let value = [&[0][..], &u32::try_from(id).expect("a small id").to_be_bytes(), b"\x02a"].concat();
        producer.send(BaseRecord::to(name).key("customer-1").payload(&value)).expect("the queue has room");
    }
    producer.flush(TIMEOUT).expect("the records are written");

    let mut acls =
        "access:\n  acls:\n    - { principal: \"User:bob\", allow: read, topic: team-0.events-0 }\n".to_owned();
    for (team, topics) in names.chunks(TOPICS_OF_TEAM).enumerate() {
        let topics = topics.join(", ");
        for (role, operation) in [("reader", "read"), ("writer", "write")] {
            let principal = format!("principal: \"User:team-{team}-{role}\"");
            let groups: Vec<String> = (0..5).map(|number| format!("team-{team}-{role}-{number}")).collect();
            let entries = [
                format!("allow: [{operation}, describe], topic: [{topics}]"),
                format!("allow: read, group: [{}]", groups.join(", ")),
            ];
            for entry in entries {
                writeln!(acls, "    - {{ {principal}, {entry} }}").expect("it is a string");
            }
        }
    }
    // librdkafka's Rust client cannot create ACLs.
    let operator = Team::new("operator", servers, &acls);
    operator.expect(&["apply", "--yes"], 0, &[]);
    operator.wait_for(&["plan"], "No changes");
    operator.expect(&["release", "--all", "--yes"], 0, &["more, which `--verbose` lists"]);
}

pub(super) fn add_partitions(servers: &str, topic: &str, count: usize) {
    let admin: AdminClient<_> = config(servers).create().expect("a valid client config");
    let done = block_on(admin.create_partitions([&NewPartitions::new(topic, count)], &AdminOptions::new()));
    done.expect("the cluster responds").remove(0).expect("the partitions are added");
    poll::until("the broker has the partitions", 30, || {
        let metadata = admin.inner().fetch_metadata(Some(topic), TIMEOUT).map_err(|error| error.to_string())?;
        (metadata.topics()[0].partitions().len() == count).then_some(()).ok_or_else(String::new)
    });
}

/// Waits until a user can fetch the record of a topic, or until the broker refuses that.
#[track_caller]
pub(super) fn expect_access(listeners: Listeners<'_>, user: &str, topic: &str, is_allowed: bool) {
    poll::until(&format!("access of {user} to {topic} is {is_allowed}"), 60, || {
        let mut config = config(listeners.sasl);
        config.set("security.protocol", "sasl_plaintext").set("sasl.mechanism", "PLAIN").set("sasl.username", user);
        config.set("sasl.password", format!("{user}-secret")).set("group.id", user).set("enable.auto.commit", "false");
        let consumer: BaseConsumer = config.create().expect("a valid client config");
        let mut partitions = TopicPartitionList::new();
        partitions.add_partition_offset(topic, 0, Offset::Offset(0)).expect("a valid offset");
        consumer.assign(&partitions).expect("the partition can be assigned");
        let refused = RDKafkaErrorCode::TopicAuthorizationFailed;
        let metadata = consumer.fetch_metadata(Some(topic), TIMEOUT).map_err(|error| error.to_string())?;
        let was_allowed = if metadata.topics()[0].error().is_some_and(|error| refused == error.into()) {
            Some(false)
        } else {
            (0..50).find_map(|_| match consumer.poll(Duration::from_millis(100))? {
                Ok(_) => Some(true),
                Err(error) => (error == KafkaError::MessageConsumption(refused)).then_some(false),
            })
        };
        (was_allowed == Some(is_allowed)).then_some(()).ok_or_else(|| format!("{was_allowed:?}"))
    });
}

fn config(servers: &str) -> ClientConfig {
    ClientConfig::new().set("bootstrap.servers", servers).clone()
}
