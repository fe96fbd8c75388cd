//! What earlier flows and deleted topics have left in the offsets and checkpoints causes no refusal and no silent loss.

use std::time::Duration;

use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::message::{Message as _, OwnedMessage};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::topic_partition_list::TopicPartitionList;
use topology_tests::{binary, poll};

use super::{COPY, COUNT, Declaration, Shop, processor, with};
use crate::admin;

const RETAINED: &str = "shop-p-middle-changelog";
const REMOVED: &str = "shop-p-once-changelog";

fn one_store() -> [Declaration; 1] {
    [processor("p", "a", COUNT, "x")]
}

fn two_stores() -> [Declaration; 1] {
    one_store().map(|one| with(one, "      once: { from: all, dedupe: 1m }\n      seen: { from: once, peek: event }\n"))
}

impl Shop {
    /// Removes one of two stores. The offset and the checkpoint stay those of the earlier flow, as in a partition whose
    /// task has not committed before the new flow stops.
    fn after_a_removal() -> Self {
        let shop = Self::after(&two_stores());
        let consumer: BaseConsumer = admin::client(&shop.cluster, &[("group.id", "shop-p")]);
        let mut request = TopicPartitionList::new();
        request.add_partition("a", 0);
        let offset = consumer.committed_offsets(request, Duration::from_secs(30)).expect("the cluster responds");
        let checkpoint = shop.last_checkpoint();
        shop.declare(&one_store(), "");
        let service = shop.start("p", &[]);
        poll::until("the new flow has committed", 60, || {
            if shop.last_checkpoint().payload() == checkpoint.payload() { Err(service.output()) } else { Ok(()) }
        });
        service.stop();
        admin::copy(&shop.cluster, &[checkpoint], RETAINED);
        consumer.commit(&offset, CommitMode::Sync).expect("the group has no members");
        shop
    }

    fn last_checkpoint(&self) -> OwnedMessage {
        let mut records = admin::committed_messages(&self.cluster, RETAINED).into_iter();
        records.rfind(|record| record.key() == Some(b"\xff\xfftopology-offsets")).expect("the store has a checkpoint")
    }
}

pub(crate) fn an_accepted_removal_outlives_the_offsets() {
    let shop = Shop::after_a_removal();
    shop.expire_offsets("shop-p");
    shop.run(&["plan"]).expect_code(0);
    shop.process_record("p");
    assert_eq!(shop.last_count(), 2);
}

pub(crate) fn a_stage_whose_changelog_was_deleted_returns_with_empty_state() {
    for has_offsets in [true, false] {
        let shop = Shop::after_a_removal();
        admin::delete(&shop.cluster, REMOVED);
        if !has_offsets {
            shop.expire_offsets("shop-p");
        }
        shop.declare(&two_stores(), "");
        shop.run(&["apply", "--yes"]).expect_code(0);
        // The result is the smaller count of the two stores.
        for count in 1..=2 {
            shop.process_record("p");
            assert_eq!(shop.last_count(), count);
        }
        // The stage has state again, whose loss is refused.
        admin::delete(&shop.cluster, REMOVED);
        admin::create(&shop.cluster, REMOVED, 1, &[("cleanup.policy", "compact")]);
        shop.expect_exit("p", &["was deleted and recreated"]);
    }
}

pub(crate) fn a_source_that_is_replaced_during_an_upgrade_needs_offsets() {
    let shop = Shop::after(&one_store());
    // An earlier release writes checkpoints, but no flow record.
    let producer: BaseProducer = admin::client(&shop.cluster, &[]);
    let tombstone = BaseRecord::<[u8], [u8]>::to(RETAINED).key(b"\xff\xfftopology-offsets-flow");
    producer.send(tombstone).expect("the queue has room");
    producer.flush(Duration::from_secs(30)).expect("the record is written");
    shop.declare(&[processor("p", "b", COUNT, "x")], "");
    shop.expect_exit("p", &["has offsets for `b`", "replaces a source"]);
    shop.run(&["offsets", "reset", "p", "--topic", "b", "--to", "earliest"]).expect_code(0);
    shop.process_record("p");
    assert_eq!(shop.last_count(), 2);
}

pub(crate) fn a_migration_ends_the_wait_of_an_added_path() {
    let shop = Shop::after(&one_store());
    shop.write("b", 2);
    shop.declare(&[processor("q", "b", COPY, "a"), processor("p", "a", COUNT, "x")], "");
    let writer = shop.start("q", &[]);
    writer.wait_for("run `topology migrate`", 1);
    shop.run(&["migrate", "q", "--yes"]).expect_code(0);
    admin::wait_caught_up(&shop.cluster, "shop-q", "b");
    writer.stop();
    assert_eq!(admin::committed_pairs(&shop.cluster, "a").len(), 3);
}

pub(crate) fn a_refusal_names_the_deletion_of_a_leftover_changelog() {
    let copier = processor("q", "a", COPY, "y");
    let shop = Shop::after(&[copier.clone(), processor("p", "y", COUNT, "x")]);
    shop.declare(&[with(copier, "    group: fresh\n"), processor("p", "y", COPY, "x")], "");
    shop.run(&["plan"]).expect_code(0);
    shop.expect_exit("q", &["If `p` no longer has stage `middle`", "topology apply --delete"]);
    shop.run(&["apply", "--delete", "--accept-loss", RETAINED, "--yes"]).expect_code(0);
    shop.process_record("q");
}

pub(crate) fn a_replay_after_a_recreated_source_requires_confirmation() {
    const WARNING: &str = "`a` was deleted and recreated after it was read";
    let shop = Shop::after(&one_store());
    let replay = |arguments: &[&str]| {
        let mut replay = shop.start("p", &[&["admin", "replay"], arguments].concat());
        (replay.wait_exit(), replay.final_output().contains(WARNING))
    };
    // In the second round, the service has not seen the new topic.
    for restarts in [2, 0] {
        admin::delete(&shop.cluster, "a");
        admin::create(&shop.cluster, "a", 1, &[]);
        shop.write("a", 1);
        (0..restarts).for_each(|_| shop.process_record("p"));
        binary::assert_contains(&shop.run(&["replay", "p"]).stderr, &[WARNING, "--yes"]);
        assert_eq!(replay(&[]), (3, true));
        assert_eq!(replay(&["--yes"]), (0, true));
        assert_eq!(replay(&[]), (0, false));
    }
}
