//! Tests of the topic findings from a comparison of two revisions.

use crate::internal::compatibility::{Promise, against};
use crate::testing::load_section;

const MANIFEST: &str = "\
defaults: { topics: { partitions: 4 } }
topics:
  readings: { key: string, value: string, retention: 35d }
  prices: { key: string, value: long, cleanup: compact }
producers: { gateway: { topics: [readings, prices] } }
consumers: { monitor: { topics: [readings, prices] } }
environments:
  local: { cluster: { provider: embedded } }
  prod:
    cluster: { provider: external, bootstrap_servers: [b1:9092] }
    topics: { readings: { partitions: 24 } }
";

/// The messages of the findings after these replacements.
fn messages(edits: &[(&str, &str)]) -> Vec<String> {
    messages_since(MANIFEST, edits)
}

fn messages_since(manifest: &str, edits: &[(&str, &str)]) -> Vec<String> {
    let edited = edits.iter().fold(manifest.to_owned(), |text, (old, new)| {
        assert!(text.contains(old), "{old}");
        text.replace(old, new)
    });
    let [new, old] =
        [edited.as_str(), manifest].map(|text| load_section(text).topology.expect("the manifest is a mapping"));
    against(&new, &old, Promise::default(), &mut |file| file).into_iter().map(|found| found.message).collect()
}

const NONE: [&str; 0] = [];

#[test]
fn fewer_partitions_are_reported_for_the_environments_that_have_them() {
    let in_prod = |count| {
        [format!("the partition count of topic `readings` is reduced from 24 to {count} in environment `prod`")]
    };
    assert_eq!(messages(&[("24", "6")]), in_prod(6));
    assert_eq!(messages(&[("    topics: { readings: { partitions: 24 } }\n", "")]), in_prod(4));
    assert_eq!(
        messages(&[("partitions: 4", "partitions: 2")]),
        [
            "the partition count of topics `readings` and `prices` is reduced from 4 to 2 in environment `local`",
            "the partition count of topic `prices` is reduced from 4 to 2 in environment `prod`",
        ]
    );
    assert_eq!(messages(&[("24", "48")]), NONE);
    assert_eq!(messages(&[("24", "6"), ("35d", "35d, allow: { topic::fewer-partitions: never applied }")]), NONE);
}

#[test]
fn a_renamed_environment_is_compared_and_one_on_another_cluster_is_not() {
    assert_eq!(messages(&[("24", "6"), ("prod:", "live:")]).len(), 1);
    assert_eq!(messages(&[("24", "6"), ("prod:", "test:"), ("b1:9092", "b2:9092")]), NONE);
}

#[test]
fn renamed_environments_on_one_cluster_are_paired_by_their_prefixes_or_else_in_order() {
    let dev = "  dev: { cluster: {}, prefix: dev. }\n";
    let renames = [("prod:", "live:"), ("dev:", "test:"), ("[dev]", "[test]"), ("partitions: 8", "partitions: 6")];
    let expected = ["the partition count of topic `orders` is reduced from 8 to 6 in environment `live`"];
    assert_eq!(messages_since(SHARED, &renames), expected);
    assert_eq!(messages_since(&SHARED.replace(", prefix: dev.", ""), &renames), expected);
    let last = format!("{dev}topics:\n");
    let moved = [(dev, ""), ("topics:\n", last.as_str())];
    assert_eq!(messages_since(SHARED, &[&moved[..], &renames[..]].concat()), expected);
}

#[test]
fn every_reduction_of_retention_is_reported() {
    for (old, new, expected) in [
        ("35d", "1h", "the retention of topic `readings` is reduced from 35d to 1h"),
        ("24", "24, retention: 1h", "is reduced from 35d to 1h in environment `prod`"),
        (", retention: 35d", "", "from 35d to the broker's default (7d in Kafka)"),
        ("35d", "35d, config: { retention.bytes: 1000 }", "from unlimited to 1000 bytes"),
        ("cleanup: compact", "cleanup: [compact, delete], retention: 1d", "`prices` is reduced from unlimited to 1d"),
        ("retention: 35d", "cleanup: compact", "gains compaction, which deletes the older records of each key"),
    ] {
        let found = messages(&[(old, new)]);
        assert!(matches!(&found[..], [only] if only.ends_with(expected)), "{new}: {found:?}");
    }
    for (old, new) in [("35d", "forever"), ("35d", "5w"), ("cleanup: compact", "retention: forever")] {
        assert_eq!(messages(&[(old, new)]), NONE, "{new}");
    }
}

#[test]
fn a_rename_needs_was() {
    let rename = ("readings", "samples");
    let expected = ["topic `samples` appears to be `readings`, renamed without `was`"];
    assert_eq!(messages(&[rename]), expected);
    assert_eq!(messages(&[rename, ("35d", "35d, was: raedings")]), expected);
    assert_eq!(messages(&[rename, ("35d", "35d, was: readings")]), NONE);
    assert_eq!(
        messages(&[rename, ("35d", "1d, was: readings")]),
        ["the retention of topic `samples` is reduced from 35d to 1d"]
    );
    let retype = ("value: string", "value: int");
    assert_eq!(
        messages(&[rename, retype]),
        ["topic `samples` appears to replace `readings`, which has different key or value types"]
    );
    assert_eq!(messages(&[rename, retype, ("monitor: { topics: [samples, ", "monitor: { topics: [")]), NONE);
    assert_eq!(
        messages(&[rename, retype, ("35d", "35d, was: readings")]),
        ["the value format of topic `samples` has changed"]
    );
    assert_eq!(messages(&[("[readings, prices]", "[prices]"), ("readings:", "unrelated:")]), NONE);
}

#[test]
fn a_renamed_topic_is_compared_with_the_schemas_of_the_old_topic() {
    for strategy in ["", ", subject_name_strategy: topic_record"] {
        let manifest = format!("schemas: {{ place: home.avsc }}\ntopics: {{ old: {{ value: place{strategy} }} }}\n");
        let found = |edit| messages_since(&manifest, &[("old: {", "new: { was: old,"), edit]);
        assert_eq!(found(("place", "address")), NONE);
        assert_ne!(found(("home.avsc", "work.avsc")), NONE);
    }
    let manifest = "schemas: { place: home.avsc }\ntopics: { old: { value: place } }\n";
    let untyped = [("old: { value: place", "new: { was: old, value: string")];
    assert_eq!(
        messages_since(manifest, &untyped),
        ["subject `old-value` is no longer declared", "values of topic `new` lose their schema id"]
    );
}

#[test]
fn an_error_neither_hides_a_change_nor_counts_as_one() {
    for broken in [("35d", "soon"), ("retention", "retension"), ("value: long", "value: nope")] {
        assert_eq!(messages(&[broken]), NONE, "{broken:?}");
        assert_eq!(messages(&[broken, ("24", "6")]).len(), 1, "{broken:?}");
    }
    for broken in [("24", "many"), ("partitions: 4", "partitions: x"), ("external", "elsewhere"), ("  prod", "\tprod")]
    {
        assert_eq!(messages(&[broken]), NONE, "{broken:?}");
    }
}

#[test]
fn a_broken_schema_hides_no_other_change_of_its_topic() {
    let schemas = ("producers:", "schemas: { broken: broken.avsc }\nproducers:");
    for value in ["value: nope", "value: broken"] {
        let found = |edit| messages(&[schemas, ("value: string", value), edit]);
        assert_eq!(
            found(("24", "6")),
            ["the partition count of topic `readings` is reduced from 24 to 6 in environment `prod`"]
        );
        assert_eq!(found(("35d", "1h")), ["the retention of topic `readings` is reduced from 35d to 1h"]);
        assert_eq!(found(("24", "many")), NONE);
    }
    let earlier = MANIFEST.replace("value: string", "value: nope");
    assert_eq!(messages_since(&earlier, &[("nope", "string"), ("24", "6")]).len(), 1);
    let allowed = earlier.replace("35d", "35d, allow: { topic::fewer-partitions: never applied }");
    assert_eq!(messages_since(&allowed, &[("24", "6")]), NONE);
}

const SHARED: &str = "\
environments:
  dev: { cluster: {}, prefix: dev. }
  prod: { cluster: {}, topics: { orders: { partitions: 8 } } }
topics:
  orders: { key: string, value: string, partitions: 4, retention: 9d }
  traces: { value: string, partitions: 2, environments: [dev] }
producers: { web: { topics: [orders] } }
consumers: { log: { topics: [orders], on_error: { then: dead_letter } } }
";

#[test]
fn only_existing_topics_are_compared_and_findings_have_their_declared_names() {
    let found = |edits: &[(&str, &str)]| messages_since(SHARED, edits);
    assert_eq!(found(&[("9d", "1d")]), ["the retention of topic `orders` is reduced from 9d to 1d"]);
    assert_eq!(found(&[("orders", "sales")]), ["topic `sales` appears to be `orders`, renamed without `was`"]);
    assert_eq!(found(&[("partitions: 4", "partitions: many")]), NONE);
    assert_eq!(found(&[(", environments: [dev]", ""), ("8 }", "8 }, traces: { partitions: 1 }")]), NONE);
}

#[test]
fn another_prefix_is_one_finding() {
    for (old, new, expected) in [
        ("prefix: dev.", "prefix: qa.", "environment `dev` had the prefix `dev.` and now has the prefix `qa.`"),
        (", prefix: dev.", "", "environment `dev` had the prefix `dev.` and now has no prefix"),
        ("{}, topics", "{}, prefix: live., topics", "environment `prod` had no prefix and now has the prefix `live.`"),
        (
            "prefix: dev.",
            "prefix: dev., topics: { orders: { prefixed: false } }",
            "the name of topic `orders` on the cluster changes from `dev.orders` to `orders` in environment `dev`",
        ),
    ] {
        assert_eq!(messages_since(SHARED, &[(old, new)]), [expected]);
        let allow = ("producers:", "allow: { environment::prefix-changed: moving }\nproducers:");
        assert_eq!(messages_since(SHARED, &[(old, new), allow]), NONE, "{new}");
    }
    for harmless in
        [("prefix: dev.", "prefix: dev"), ("prefix: dev.", "prefix: dev., topics: { orders: { prefixed: true } }")]
    {
        assert_eq!(messages_since(SHARED, &[harmless]), NONE, "{harmless:?}");
    }
}

#[test]
fn leaving_an_environment_is_reported() {
    let found = |old, new| messages_since(SHARED, &[(old, new)]);
    assert_eq!(found("[dev]", "[prod]"), ["topic `traces` is no longer deployed in environment `dev`"]);
    assert_eq!(
        found("log: {", "log: { environments: [dev],"),
        ["consumer `log` is no longer deployed in environment `prod`"]
    );
    assert_eq!(found("[dev]", "[dve]"), NONE);
}

#[test]
fn a_shorter_retention_of_dead_letters_is_reported() {
    let with = |retention: &str| {
        format!("defaults: {{ internal_topics: {{ dead_letter: {{ retention: {retention} }} }} }}\nproducers:")
    };
    let found = |retention: &str| messages_since(SHARED, &[("producers:", with(retention).as_str())]);
    let reduced = "the retention of dead-letter topic `shop-log-dead-letters` is reduced from";
    assert_eq!(found("1h"), [format!("{reduced} 30d to 1h")]);
    assert_eq!(found("90d"), NONE);
    let forever = SHARED.replace("producers:", &with("forever"));
    assert_eq!(
        messages_since(&forever, &[(with("forever").as_str(), "producers:")]),
        [format!("{reduced} unlimited to 30d")]
    );
    assert_eq!(messages_since(&forever, &[("forever", "soon")]), NONE);
}

#[test]
fn values_may_gain_a_protobuf_message_but_not_lose_one() {
    let manifest = "\
schemas:
  customer: shop/customer.proto
  gone: { file: shop/customer.proto, type: shop.Gone }
topics: { people: { key: string, value: customer } }
";
    let lost = "values of topic `people` lose the message `shop.Customer`".to_owned();
    assert!(messages_since(manifest, &[("value: customer", "value: gone")]).contains(&lost));
    assert!(!messages_since(manifest, &[("value: customer", "value: [gone, customer]")]).contains(&lost));
}
