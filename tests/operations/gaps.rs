//! Checks that `offsets` reports records that were deleted unread, and preserves a stateful processor's checkpoint.

use std::time::Duration;

use rdkafka::admin::{AdminClient, AdminOptions};
use rdkafka::client::DefaultClientContext;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::{Offset, TopicPartitionList};
use topology_tests::admin::block_on;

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
    list.add_partition_offset("orders", 0, Offset::Offset(offset)).expect("a valid offset");
    list
}

#[test]
fn a_gap_is_reported_and_only_a_processor_reset_retires_its_changelogs() {
    let project = TestProject::start();
    project.redeclare(&[("consumers:\n", PROCESSOR)]);
    project.run(&["topic", "produce", "orders", "--sample", "10", "--partition", "0"]).expect_code(0);
    let mut config = project.client();
    let admin: AdminClient<DefaultClientContext> = config.create().expect("a valid client config");
    let group: BaseConsumer = config.set("group.id", "shop-count").create().expect("a valid client config");
    let offset = at(2);
    offset.elements()[0].set_metadata(METADATA);
    group.commit(&offset, CommitMode::Sync).expect("the group has no members");
    block_on(admin.delete_records(&at(6), &AdminOptions::new())).expect("the records are deleted");
    let metadata = || {
        let committed = group.committed_offsets(at(0), Duration::from_secs(30)).expect("the cluster responds");
        committed.elements()[0].metadata().to_owned()
    };

    let show = || project.run(&["offsets", "show", "count"]).expect_code(0).stdout;
    assert!(show().contains("warning: offsets 2 to 5 of orders:0 were deleted before they were read"), "{}", show());
    project
        .run(&["offsets", "reset", "count", "--topic", "orders", "--partition", "0", "--to", "earliest"])
        .expect_code(0);
    assert!(!show().contains("warning"), "{}", show());
    project.run(&["offsets", "skip", "count", "orders:0:6"]).expect_code(0);
    assert_eq!(metadata(), METADATA);
    project.run(&["processors", "reset", "count", "--yes"]).expect_code(0);
    assert_eq!(metadata(), " changelogs1= retired1=0123456789abcdef");
}
