//! What `plan` learns from records: of what processors keep, and of where keys are.

use topology_tests::project::edit;

use crate::site::Site;

/// It keeps the notes, and puts orders beside them.
const PROCESSOR: &str = "\
processors:
  match:
    flow:
      notes:  { table: notes }
      orders: { source: orders }
      noted:  { from: orders, join: notes, into: string, map: other }
      seen:   { from: noted, peek: event }
consumers:
";

fn site() -> Site {
    let site = Site::start();
    site.redeclare(&[("consumers:\n", PROCESSOR), ("cleanup: compact,", "cleanup: compact, partitions: 2,")]);
    site
}

#[test]
fn a_plan_names_a_joined_topic_whose_keys_are_in_other_partitions() {
    let site = site();
    let order = r#"{"id": "o1", "amount": 1}"#;
    site.run(&["topic", "produce", "notes", "--key", "tea", "green"]).expect_code(0);
    site.run(&["topic", "produce", "orders", "--key", "tea", order]).expect_code(0);
    assert!(!site.run(&["plan"]).expect_code(0).stdout.contains("will miss"));
    site.run(&["topic", "produce", "orders", "--key", "tea", "--partition", "1", order]).expect_code(0);
    let plan = site.run(&["plan"]).expect_code(0).stdout;
    assert!(plan.contains("Processor match will miss records of topic orders"), "{plan}");
}

#[test]
fn a_plan_names_a_stage_that_cannot_read_what_is_kept_for_it() {
    let site = site();
    let changelog = ["topic", "produce", "shop-match-notes-changelog", "--key", "tea", "of another flow"];
    assert!(!site.run(&["plan"]).expect_code(0).stdout.contains("will not start"));
    site.run(&changelog).expect_code(0);
    let plan = site.run(&["plan"]).expect_code(0).stdout;
    assert!(plan.contains("Processor match will not start: stage notes keeps another schema"), "{plan}");
    edit(&site.path().join("topology.yaml"), "notes:  { table: notes }", "notes:  { table: notes, was: other }");
    assert!(!site.run(&["plan"]).expect_code(0).stdout.contains("will not start"));
}
