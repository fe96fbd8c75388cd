//! Checks the timeline of a key without a manifest.

use rdkafka::Offset;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use serde_json::json;
use topology_tests::poll;

use super::{Fixture, at, record, send, topic};

#[test]
fn a_timeline_shows_gaps_and_which_groups_have_consumed_each_record() {
    let fixture = Fixture::start(&[topic("orders", 2), topic("payments", 1)]);
    let start = 1_700_000_000_000;
    let orders = [(0, 0), (0, 40), (1, 134_040)];
    send(
        &fixture.producer,
        orders.map(|(partition, time)| record("orders", "<k>").partition(partition).timestamp(start + time)),
    );
    send(&fixture.producer, [record("payments", "<k>").timestamp(start + 7_334_040)]);
    let group: BaseConsumer =
        fixture.cluster.client_config().set("group.id", "billing").create().expect("a valid client config");
    group.commit(&at("orders", Offset::Offset(1)), CommitMode::Sync).expect("the group has no members");

    let billing = |state: &str| json!([{ "group": "billing", "state": state }]);
    poll::until("the group has been polled", 60, || {
        let consumers = fixture.search("/api/follow?key=%3Ck%3E")["consumers"].take();
        let expected = json!([billing("consumed"), billing("pending"), billing("no_commit"), []]);
        if consumers == expected { Ok(()) } else { Err(consumers.to_string()) }
    });
    let page = fixture.page("/follow?key=%3Ck%3E&topic=orders,pay*");
    for text in ["+40 ms", "2 min 14 s later", "2 h later", "not consumed", "No consumer group reads this topic"] {
        assert!(page.contains(text), "{text}: {page}");
    }
    assert!(!page.contains("<k>"), "{page}");
    assert_eq!(fixture.search("/api/follow?key=k&topic=none*")["error"], "no topic of the cluster matches `none*`");
}

#[test]
fn a_full_timeline_has_the_newest_records_even_if_timestamps_are_out_of_order() {
    let fixture = Fixture::start(&[topic("orders", 3)]);
    let age = |index: i32| i64::from(index * 37 % 130);
    let aged = |index| record("orders", "k").partition(index % 3).timestamp(1_700_000_000_000 - age(index) * 1000);
    send(&fixture.producer, (0..130).map(aged));
    let scan = fixture.search("/api/follow?key=k&topic=orders");
    let index =
        |record: &serde_json::Value| i32::try_from(record["offset"].as_i64()? * 3 + record["partition"].as_i64()?).ok();
    let ages: Vec<_> = scan["records"].as_array().into_iter().flatten().filter_map(index).map(age).collect();
    assert_eq!((ages, &scan["is_complete"]), ((0..100).rev().collect(), &json!(false)));
}
