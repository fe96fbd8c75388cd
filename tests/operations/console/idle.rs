//! Checks that the console fetches no record twice, while its counts follow every change of the log.

use std::ops::Range;
use std::time::{Duration, Instant};

use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, TopicReplication};
use rdkafka::client::DefaultClientContext;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::{Offset, TopicPartitionList};
use serde_json::json;
use topology_tests::cluster::Cluster;
use topology_tests::network::{Delays, Network};
use topology_tests::{admin, poll, project};

use super::Console;
use super::lag::wait_for;

const VALUE: [u8; 1000] = [b'x'; 1000];

/// Longer than the console trusts the lag on a compacted topic without a size.
const QUIET: Duration = Duration::from_secs(15);

/// Writes each key to both partitions.
fn send(cluster: &Cluster, topic: &str, keys: Range<u32>) {
    let producer: BaseProducer = cluster.client_config().create().expect("a valid client config");
    for key in keys.map(|key| key.to_string()) {
        for partition in 0..2 {
            let record = BaseRecord::to(topic).partition(partition).key(&key).payload(&VALUE[..]);
            producer.send(record).expect("the queue has room");
        }
    }
    producer.flush(Duration::from_secs(30)).expect("the records are delivered");
}

fn create(cluster: &Cluster, name: &str, policy: &str) {
    let topic = NewTopic::new(name, 2, TopicReplication::Fixed(3)).set("cleanup.policy", policy);
    admin::create_topics(&cluster.client_config(), &[topic]);
    send(cluster, name, 0..50);
}

fn stock_at(offset: i64) -> TopicPartitionList {
    let mut offsets = TopicPartitionList::new();
    offsets.add_partition_range("stock", 0, 1);
    offsets.set_all_offsets(Offset::Offset(offset)).expect("a valid offset");
    offsets
}

#[test]
fn nothing_is_fetched_again_until_records_are_removed() {
    let cluster = Cluster::start();
    create(&cluster, "stock", "compact,delete");
    create(&cluster, "picker-dead-letters", "delete");
    let network = Network::new(Delays::default());
    let servers = network.kafka(&cluster.servers);
    let manifest = json!({
        "topology": "depot",
        "version": 1,
        "environments": { "test": { "cluster": { "provider": "external", "bootstrap_servers": servers } } },
        "topics": { "stock": { "external": true, "key": "string", "value": "string" } },
        "consumers": { "picker": { "group": "picker", "topics": ["stock"], "start": "latest" } },
    });
    let project = project::manifest(&format!("{manifest:#}"));
    let console = Console::start_in(project.path(), &[], &[]);
    let expect = |topic: &str, records: u32| {
        let fields = json!({ "records": records, "accuracy": "exact" });
        wait_for(&console, &format!("/api/topics/{topic}/count"), "/count", &fields);
    };
    let fetched = || network.take_traffic().received_by_api.get("Fetch").copied().unwrap_or_default();
    expect("stock", 100);
    expect("picker-dead-letters", 100);
    assert!(fetched() > 300_000, "both topics are counted, and the dead letters are read");

    let group: BaseConsumer = cluster.client_config().set("group.id", "picker").create().expect("a valid config");
    group.commit(&stock_at(0), CommitMode::Sync).expect("the commit succeeds");
    // A write between the requests for the offsets and the sizes would look like compaction.
    poll::until("the sizes have just been read", 90, || {
        let age = console.document("/api/topics/stock/count")["freshness"]["layout"]["age_ms"].as_u64();
        age.filter(|age| *age < 2_000).ok_or_else(String::new)
    });
    send(&cluster, "stock", 0..5);
    expect("stock", 110);
    let start = Instant::now();
    poll::until("the console has polled for a while", 90, || {
        (start.elapsed() > QUIET).then_some(()).ok_or_else(String::new)
    });
    wait_for(&console, "/api/groups/picker", "/group", &json!({ "lag": 110, "lag_accuracy": "exact" }));
    let bytes = fetched();
    assert!(bytes < 20_000, "{bytes} bytes were fetched for ten new records");

    // The log grows by more than compaction removes.
    cluster.fault(&["clean"]);
    send(&cluster, "stock", 50..60);
    expect("stock", 120);

    let client: AdminClient<DefaultClientContext> = cluster.client_config().create().expect("a valid client config");
    admin::block_on(client.delete_records(&stock_at(20), &AdminOptions::new())).expect("the cluster responds");
    expect("stock", 90);
    admin::block_on(client.delete_topics(&["stock"], &AdminOptions::new())).expect("the cluster responds");
    create(&cluster, "stock", "compact");
    expect("stock", 100);
}
