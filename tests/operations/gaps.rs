//! What `offsets` shows of deleted records, and what it leaves of a stateful processor's checkpoint.

use std::time::Duration;

use rdkafka::admin::{AdminClient, AdminOptions};
use rdkafka::client::DefaultClientContext;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::{ClientConfig, Offset, TopicPartitionList};

use crate::project::TestProject;

const PROCESSOR: &str = "\
processors:
  count:
    flow:
      orders: { source: orders }
      counts: { from: orders, aggregate: count(), into: long }
consumers:
";
const METADATA: &str = "host - changelogs1=0123456789abcdef";

fn at(offset: i64) -> TopicPartitionList {
    let mut list = TopicPartitionList::new();
    list.add_partition_offset("orders", 0, Offset::Offset(offset)).expect("it is an offset");
    list
}

#[test]
fn a_gap_is_shown_and_only_a_reset_of_the_processor_forgets_its_changelogs() {
    let project = TestProject::start();
    project.redeclare(&[("consumers:\n", PROCESSOR)]);
    project.run(&["topic", "produce", "orders", "--sample", "10", "--partition", "0"]).expect_code(0);
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", &project.servers);
    let admin: AdminClient<DefaultClientContext> = config.create().expect("a client can be created");
    let group: BaseConsumer = config.set("group.id", "shop-count").create().expect("a client can be created");
    let offset = at(2);
    offset.elements()[0].set_metadata(METADATA);
    group.commit(&offset, CommitMode::Sync).expect("the group has no members");
    let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime can be created");
    runtime.block_on(admin.delete_records(&at(6), &AdminOptions::new())).expect("the cluster deletes them");
    let metadata = || {
        let committed = group.committed_offsets(at(0), Duration::from_secs(30)).expect("the cluster answers");
        committed.elements()[0].metadata().to_owned()
    };

    let shown = || project.run(&["offsets", "show", "count"]).expect_code(0).stdout;
    assert!(shown().contains("warning: offsets 2 to 5 of orders:0 were deleted before they were read"), "{}", shown());
    project
        .run(&["offsets", "reset", "count", "--topic", "orders", "--partition", "0", "--to", "earliest"])
        .expect_code(0);
    assert!(!shown().contains("warning"), "{}", shown());
    project.run(&["offsets", "skip", "count", "orders:0:6"]).expect_code(0);
    assert_eq!(metadata(), METADATA);
    project.run(&["processors", "reset", "count", "--yes"]).expect_code(0);
    assert_eq!(metadata(), " changelogs1= retired1=0123456789abcdef");
}
