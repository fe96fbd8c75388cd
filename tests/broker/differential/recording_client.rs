//! The client of a scenario: it sends requests to one cluster, and records the responses in a transcript.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::time::{Duration, Instant};

use kafka_protocol::messages::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig,
};
use kafka_protocol::messages::{BrokerId, CreateTopicsRequest, MetadataRequest, TopicName};
use kafka_protocol::protocol::{Request, StrBytes};
use topology_tests::protocol::Connection;
use uuid::Uuid;

use crate::clusters::Addresses;
use crate::java;
use crate::normalize::Names;

/// The connections and the transcript of one scenario on one cluster.
pub(crate) struct RecordingClient {
    /// The prefix of every name that the scenario creates, which isolates it from other scenarios.
    pub(crate) prefix: String,
    addresses: Vec<String>,
    sasl_addresses: Vec<String>,
    connections: BTreeMap<i32, Connection>,
    users: BTreeMap<(String, i32), Connection>,
    names: Names,
    transcript: String,
}

pub(crate) fn text(text: &str) -> StrBytes {
    StrBytes::from_string(text.to_owned())
}

impl RecordingClient {
    pub(crate) fn new(scenario: &str, attempt: u32, addresses: &Addresses) -> Self {
        let mut names = Names::default();
        for (id, address) in (1..).zip(&addresses.plaintext).chain((1..).zip(&addresses.sasl)) {
            let port = address.rsplit(':').next().unwrap_or_default();
            names.fix(port.to_owned(), &format!("port of {id}"));
        }
        // The cluster may still have the topics of an earlier run or attempt, so the prefix is unique to this one.
        let run = format!("{:07x}{attempt}", std::process::id());
        let prefix = format!("{}-{run}-", scenario.replace([' ', ':', '_'], "-"));
        names.fix(run, "run");
        Self {
            prefix,
            addresses: addresses.plaintext.clone(),
            sasl_addresses: addresses.sasl.clone(),
            connections: BTreeMap::new(),
            users: BTreeMap::new(),
            names,
            transcript: String::new(),
        }
    }

    pub(crate) fn transcript(&self) -> String {
        self.transcript.clone()
    }

    /// Every broker's address, comma-separated.
    pub(crate) fn bootstrap_servers(&self) -> String {
        self.addresses.join(",")
    }

    /// A name with the scenario's prefix.
    pub(crate) fn name(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    /// A topic name with the scenario's prefix.
    pub(crate) fn topic(&self, name: &str) -> TopicName {
        TopicName(text(&self.name(name)))
    }

    /// Opens a connection to a broker, by its id from 1 to 3.
    pub(crate) fn connect(&self, broker: i32) -> Connection {
        let index = usize::try_from(broker - 1).expect("brokers count from 1");
        Connection::connect(&self.addresses[index], "differential")
    }

    /// Opens an unauthenticated connection to the SASL listener of a broker.
    pub(crate) fn connect_sasl(&self, broker: i32) -> Connection {
        let index = usize::try_from(broker - 1).expect("brokers count from 1");
        Connection::connect(&self.sasl_addresses[index], "differential")
    }

    /// Opens a connection to a broker, and authenticates as a user whose password is `<user>-secret`.
    pub(crate) fn login(&self, user: &str, broker: i32) -> Connection {
        let mut connection = self.connect_sasl(broker);
        let outcome = connection.authenticate(user, &format!("{user}-secret"));
        assert_eq!(outcome.map(|outcome| outcome.error_code), Some(0), "{user} authenticates");
        connection
    }

    /// Like [`request`](Self::request), on the connection of this user.
    pub(crate) fn request_as<R: Request + Debug>(
        &mut self,
        user: &str,
        broker: i32,
        version: i16,
        request: &R,
    ) -> R::Response
    where
        R::Response: Debug,
    {
        let key = (user.to_owned(), broker);
        if !self.users.contains_key(&key) {
            self.users.insert(key.clone(), self.login(user, broker));
        }
        let connection = self.users.get_mut(&key).expect("the connection was just inserted");
        let response = connection.request(version, request);
        let response = response.unwrap_or_else(|| panic!("{} v{version}: the connection was closed", api::<R>()));
        self.record(&format!("{user}: {} v{version}", api::<R>()), &response);
        response
    }

    /// The scenario's connection to a broker.
    pub(crate) fn connection(&mut self, broker: i32) -> &mut Connection {
        if !self.connections.contains_key(&broker) {
            let connection = self.connect(broker);
            self.connections.insert(broker, connection);
        }
        self.connections.get_mut(&broker).expect("the connection was just inserted")
    }

    /// Sends a request to a broker, and records and returns the response.
    pub(crate) fn request<R: Request + Debug>(&mut self, broker: i32, version: i16, request: &R) -> R::Response
    where
        R::Response: Debug,
    {
        self.request_sorted(broker, version, request, |_| {})
    }

    /// Like [`request`](Self::request), but `sort` first normalizes the unordered or cluster-specific parts.
    pub(crate) fn request_sorted<R: Request + Debug>(
        &mut self,
        broker: i32,
        version: i16,
        request: &R,
        sort: impl FnOnce(&mut R::Response),
    ) -> R::Response
    where
        R::Response: Debug,
    {
        let mut response = self.unrecorded(broker, version, request);
        sort(&mut response);
        self.record(&format!("{} v{version}", api::<R>()), &response);
        response
    }

    /// Sends a request without recording the response. It retries for a while if the coordinator is loading or
    /// unavailable, because Kafka's startup time is not compared.
    pub(crate) fn unrecorded<R: Request + Debug>(&mut self, broker: i32, version: i16, request: &R) -> R::Response
    where
        R::Response: Debug,
    {
        let deadline = Instant::now() + Duration::from_secs(5);
        loop {
            let response = self.connection(broker).request(version, request);
            let response = response.unwrap_or_else(|| panic!("{} v{version}: the connection was closed", api::<R>()));
            // Finds `COORDINATOR_LOAD_IN_PROGRESS` and `COORDINATOR_NOT_AVAILABLE` at any depth of the response.
            let text = format!("{response:?}");
            let is_loading = text.contains("error_code: 14,") || text.contains("error_code: 15,");
            if !is_loading || Instant::now() > deadline {
                return response;
            }
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    /// Appends a value, with all its fields, to the transcript.
    pub(crate) fn record(&mut self, about: &str, value: &dyn Debug) {
        let value = self.names.apply(&format!("{value:#?}"));
        self.transcript += &format!("## {about}\n{value}\n");
    }

    /// Runs a scenario of the Java harness, and appends its transcript.
    pub(crate) fn java(&mut self, scenario: &str) {
        let transcript = java::run(&self.bootstrap_servers(), &self.prefix, scenario);
        self.transcript += &self.names.apply(&transcript);
    }

    /// Records `value` as `<name>` from now on.
    pub(crate) fn alias(&mut self, value: &str, name: &str) {
        self.names.fix(value.to_owned(), name);
    }

    /// Creates a topic with these replicas for each partition, and waits until every broker has its metadata.
    pub(crate) fn create(&mut self, name: &str, partitions: &[&[i32]], configs: &[(&str, &str)]) -> Uuid {
        let assignments = (0..).zip(partitions).map(|(index, replicas)| {
            CreatableReplicaAssignment::default()
                .with_partition_index(index)
                .with_broker_ids(replicas.iter().copied().map(BrokerId).collect())
        });
        let configs = configs
            .iter()
            .map(|(key, value)| CreatableTopicConfig::default().with_name(text(key)).with_value(Some(text(value))));
        let topic = CreatableTopic::default()
            .with_name(self.topic(name))
            .with_num_partitions(-1)
            .with_replication_factor(-1)
            .with_assignments(assignments.collect())
            .with_configs(configs.collect());
        let request = CreateTopicsRequest::default().with_topics(vec![topic]).with_timeout_ms(10_000);
        let response = self.unrecorded(1, 7, &request);
        assert_eq!(response.topics[0].error_code, 0, "{:?}", response.topics[0].error_message);
        let id = response.topics[0].topic_id;
        for broker in 1..=3 {
            self.wait_for_topic(broker, name);
        }
        for (index, replicas) in (0..).zip(partitions) {
            self.wait_for_leader(replicas[0], name, index);
        }
        id
    }

    /// Waits until a partition's leader serves requests, which can be slightly later than the metadata names it.
    fn wait_for_leader(&mut self, leader: i32, name: &str, index: i32) {
        use kafka_protocol::messages::ListOffsetsRequest;
        use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
        let partition = ListOffsetsPartition::default().with_partition_index(index).with_timestamp(-1);
        let partition = partition.with_current_leader_epoch(-1);
        let topic = ListOffsetsTopic::default().with_name(self.topic(name)).with_partitions(vec![partition]);
        let request = ListOffsetsRequest::default().with_replica_id((-1).into()).with_topics(vec![topic]);
        self.until(&format!("the leader of {name}-{index}"), |client| {
            let response = client.unrecorded(leader, 7, &request);
            (response.topics[0].partitions[0].error_code == 0).then_some(())
        });
    }

    /// Waits until a broker has the metadata of a topic, with a leader for every partition.
    pub(crate) fn wait_for_topic(&mut self, broker: i32, name: &str) {
        use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
        let topic = MetadataRequestTopic::default().with_name(Some(self.topic(name)));
        let request = MetadataRequest::default().with_topics(Some(vec![topic])).with_allow_auto_topic_creation(false);
        self.until(&format!("{name} at broker {broker}"), |client| {
            let response = client.unrecorded(broker, 12, &request);
            let topic = &response.topics[0];
            let has_leader = topic.partitions.iter().all(|partition| partition.leader_id.0 > 0);
            (topic.error_code == 0 && has_leader).then_some(())
        });
    }

    /// Retries until `attempt` returns a value, for at most 20 seconds.
    pub(crate) fn until<T>(&mut self, what: &str, mut attempt: impl FnMut(&mut Self) -> Option<T>) -> T {
        let deadline = Instant::now() + Duration::from_secs(20);
        loop {
            if let Some(value) = attempt(self) {
                return value;
            }
            assert!(Instant::now() < deadline, "{what}: not within 20 s");
            std::thread::sleep(Duration::from_millis(20));
        }
    }
}

/// The name of a request type's API, such as `CreateTopics` for `kafka_protocol::messages::CreateTopicsRequest`.
fn api<R>() -> &'static str {
    let name = std::any::type_name::<R>();
    name.rsplit("::").next().unwrap_or(name).trim_end_matches("Request")
}
