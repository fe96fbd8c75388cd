//! Checks that this build knows which dead letters a release has replayed, in both encodings of that set.

use std::path::Path;
use std::time::Duration;

use rdkafka::message::{Header, OwnedHeaders};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use serde_json::Value;
use topology_tests::cluster::Cluster;
use topology_tests::{binary, released};

use super::servers::start_cluster;
use crate::folder;

const MANIFEST: &str = r"topology: shop
version: 2
environments: { local: { cluster: { provider: embedded, brokers: 1 } } }
defaults:
  topics: { partitions: 1, replication_factor: 1 }
  internal_topics: { dead_letter: { retention: forever }, retry: { retention: forever } }
topics: { orders: { key: string, value: string } }
consumers:
  billing: { topics: [orders], on_error: { then: dead_letter } }
  mailer: { topics: [orders], on_error: { then: dead_letter } }
";

/// The number of dead letters of each service. The offsets of so many are stored as a bitmap.
const QUEUES: [(&str, u64); 2] = [("billing", 6), ("mailer", 800)];

#[test]
fn dead_letters_that_a_release_has_replayed_are_not_replayed_again() {
    released::sample("dead-letters.tar.gz", record, |folder| {
        let cluster = start_cluster(&folder.join("cluster"));
        for (service, count) in QUEUES {
            let run = |command: &str| run(folder, &cluster, command);
            let listed = run(&format!("dlq list {service} --format json"));
            let letters = listed.lines().map(|line| line.parse::<Value>().expect("valid JSON"));
            let replayed = letters.filter(|it| it["replayed"] == true).filter_map(|it| it["offset"].as_u64());
            assert_eq!(Vec::from_iter(replayed), Vec::from_iter((0..count).step_by(2)), "{service}");

            run(&format!("dlq replay {service}"));
            let retried = run(&format!("topic tail shop-{service}-retry --from earliest --until-end --format json"));
            assert_eq!(retried.lines().count() as u64, count, "{service}");
        }
        cluster.stop();
    });
}

fn record(folder: &Path) {
    folder::write(folder, "topology.yaml", MANIFEST);
    let cluster = start_cluster(&folder.join("cluster"));
    run(folder, &cluster, "apply --yes");
    for (service, count) in QUEUES {
        write(&cluster, service, count);
        run(folder, &cluster, &format!("dlq replay {service} --kind poison"));
    }
    cluster.stop();
}

fn run(folder: &Path, cluster: &Cluster, command: &str) -> String {
    let arguments: Vec<&str> = command.split(' ').chain(["--bootstrap-servers", &cluster.servers]).collect();
    binary::run(folder, &arguments).expect_code(0).stdout
}

/// Writes records with the headers that a service gives dead letters. Those with even offsets are poison records.
pub(super) fn write(cluster: &Cluster, service: &str, count: u64) {
    let producer: BaseProducer = cluster.client_config().create().expect("a valid client config");
    let queue = format!("shop-{service}-dead-letters");
    for offset in 0..count {
        let headers = [
            ("topology-topic", "orders"),
            ("topology-partition", "0"),
            ("topology-offset", &offset.to_string()),
            ("topology-timestamp", "1767225600000"),
            ("topology-tries", "1"),
            ("topology-kind", if offset % 2 == 0 { "poison" } else { "failed" }),
            ("topology-error", "not Avro"),
            ("topology-service", service),
            ("topology-failed-at", "1767225601000"),
        ];
        let add = |all: OwnedHeaders, &(key, value)| all.insert(Header { key, value: Some::<&str>(value) });
        let record = BaseRecord::to(&queue).key("o-1").payload("tea");
        let record = record.headers(headers.iter().fold(OwnedHeaders::new(), add));
        producer.send(record).map_err(|(error, _)| error).expect("the queue has room");
    }
    producer.flush(Duration::from_secs(20)).expect("the cluster responds");
}
