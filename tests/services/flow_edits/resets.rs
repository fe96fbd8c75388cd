//! `processors reset` and `plan` name what a remedy would lose or repeat.

use rdkafka::Offset;
use topology_tests::binary;

use super::{COPY, COUNT, Shop, processor};
use crate::admin;

pub(crate) fn a_reset_names_the_stores_that_would_count_again() {
    let shop =
        Shop::after(&[processor("q", "a", COPY, "y"), processor("r", "y", COPY, "z"), processor("p", "z", COUNT, "x")]);
    let expected = ["`y` will get the results of 1 offset of `a` again", "stage `middle` of `p` will process", "--yes"];
    binary::assert_contains(&shop.run(&["processors", "reset", "q"]).expect_code(2).stderr, &expected);
    assert_eq!(admin::committed_offset(&shop.cluster, "shop-q", "a", 0), Some(1));
    let harmless = shop.run(&["processors", "reset", "q", "--to", "latest", "--format", "json"]).expect_code(0);
    assert_eq!(harmless.json()["warnings"], serde_json::json!([]));
    shop.run(&["processors", "reset", "q", "--yes"]).expect_code(0);
    assert_eq!(admin::committed_offset(&shop.cluster, "shop-q", "a", 0), Some(0));
}

pub(crate) fn a_reset_needs_no_confirmation_if_the_stores_ignore_repeats() {
    let maximum = processor("p", "y", "aggregate: max(event), into: long", "x");
    let shop = Shop::after(&[processor("q", "a", COPY, "y"), maximum]);
    let reset = shop.run(&["processors", "reset", "q"]).expect_code(0);
    binary::assert_contains(&reset.stderr, &["`y` will get the results of 1 offset of `a` again"]);
    assert_eq!(admin::committed_offset(&shop.cluster, "shop-q", "a", 0), Some(0));
}

pub(crate) fn a_plan_and_a_reset_count_the_deleted_records_of_a_source() {
    const LOST: &str = "has lost its earliest records (1 of its offsets)";
    let shop = Shop::after(&[processor("p", "a", COUNT, "x")]);
    shop.process_record("p");
    shop.write("a", 3);
    admin::truncate(&shop.cluster, "a", 0, Offset::Offset(1));
    let reset = shop.run(&["processors", "reset", "p", "--to", "latest", "--dry-run"]).expect_code(0);
    let expected = [
        "will lack 1 offset of `a` that the topic no longer has",
        "will lack 1 offset of `a` before `--to`",
        "3 offsets of `a` will never be processed",
    ];
    binary::assert_contains(&reset.stderr, &expected);
    shop.declare(&[processor("p", "a", "aggregate: sum(event), into: long", "x")], "");
    // The values of a stand-in are not those of the declared stage, so the plan recommends a replay.
    binary::assert_contains(&shop.run(&["plan"]).stdout, &["topology replay p", LOST]);
    shop.run(&["processors", "reset", "p", "--yes"]).expect_code(0);
    assert!(!shop.run(&["plan"]).expect_code(0).stdout.contains(LOST));
}
