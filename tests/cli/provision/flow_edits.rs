//! Tests `plan` and `apply` for an edited flow whose internal topics already exist.

use std::time::Duration;

use broker::Cluster;
use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::{Offset, TopicPartitionList};
use tempfile::TempDir;
use topology_tests::binary::{self, Outcome};
use topology_tests::project;

const MANIFEST: &str = "\
topology: shop
version: 1
environments: { local: { cluster: { provider: external, bootstrap_servers: [SERVERS], brokers: 1 }, registry: none } }
defaults: { topics: { replication_factor: 1 } }
topics:
  clicks: { key: string, value: long, partitions: 4 }
  counts: { key: string, value: long, partitions: 1, cleanup: compact }
processors:
  report:
    flow:
      all: { source: clicks }
      totals: { from: all, aggregate: count(), into: long }
      out: { from: totals, sink: counts }
";

const TIMEOUT: Duration = Duration::from_secs(30);

/// A project whose manifest is applied.
struct Shop {
    folder: TempDir,
    cluster: Cluster,
}

impl Shop {
    fn new() -> Self {
        let cluster = Cluster::builder().brokers(1).start().expect("a cluster starts");
        let folder = project::manifest(&MANIFEST.replace("SERVERS", &format!("\"{}\"", cluster.bootstrap_servers())));
        let shop = Self { folder, cluster };
        shop.apply().expect_code(0);
        shop
    }

    fn edit(&self, old: &str, new: &str) {
        project::edit(&self.folder.path().join("topology.yaml"), old, new);
    }

    fn apply(&self) -> Outcome {
        binary::run(self.folder.path(), &["apply", "--yes"])
    }

    fn config(&self) -> ClientConfig {
        let mut config = ClientConfig::new();
        config.set("bootstrap.servers", self.cluster.bootstrap_servers());
        config
    }

    fn consumer(&self) -> BaseConsumer {
        self.config().set("group.id", "shop-report").create().expect("a valid client config")
    }

    fn partitions(&self, topic: &str) -> usize {
        let metadata = self.consumer().fetch_metadata(Some(topic), TIMEOUT).expect("the cluster responds");
        metadata.topics()[0].partitions().len()
    }
}

#[test]
fn a_new_internal_topic_gets_the_partition_count_of_its_sub_topology() {
    let shop = Shop::new();
    shop.edit("partitions: 4", "partitions: 6");
    shop.edit("totals: { from: all,", "keyed: { from: all, key_by: key }\n      totals: { from: keyed,");
    shop.apply().expect_code(0);
    let stages = "sums: { from: keyed, aggregate: sum(event), into: long }\n      \
                  other: { from: all, key_by: event.to_string() }\n      \
                  names: { to_table: other }\n      out:";
    shop.edit("out:", stages);
    shop.apply().expect_code(0);
    let topics = ["keyed-repartition", "totals-changelog", "sums-changelog", "other-repartition"];
    assert_eq!(topics.map(|topic| shop.partitions(&format!("shop-report-{topic}"))), [4, 4, 4, 6]);

    shop.edit("out:", "both: { from: sums, join: names, map: other, into: long }\n      seen: { from: both, peek: event }\n      out:");
    let refused = shop.apply().expect_code(1).transcript();
    assert!(refused.contains("`shop-report-other-repartition` of `report` has 6 partitions"), "{refused}");
}

#[test]
fn an_edit_that_would_drop_results_needs_a_migration_after_the_source_is_renamed() {
    let shop = Shop::new();
    let producer: BaseProducer = shop.config().create().expect("a valid client config");
    for topic in ["clicks", "shop-report-totals-changelog"] {
        producer.send(BaseRecord::to(topic).partition(0).key("a").payload(&[0; 8])).expect("the queue has room");
    }
    producer.flush(TIMEOUT).expect("the records are written");
    let mut offsets = TopicPartitionList::new();
    let mut offset = offsets.add_partition("clicks", 0);
    offset.set_offset(Offset::Offset(1)).expect("a valid offset");
    offset.set_metadata("host - changelogs1= pending2=counts:the rows of stage `totals`,");
    shop.consumer().commit(&offsets, CommitMode::Sync).expect("the group has no members");

    shop.edit("clicks: {", "visits: { was: clicks,");
    shop.edit("source: clicks", "source: visits");
    shop.apply().expect_code(0);
    binary::run(shop.folder.path(), &["plan"]).expect_code(0);
    shop.edit("from: totals, sink", "from: all, sink");
    let plan = binary::run(shop.folder.path(), &["plan"]).expect_code(0).stdout;
    binary::assert_contains(
        &plan,
        &["Stage `totals` of processor report needs a migration", "rows for `counts`: drop"],
    );
}
