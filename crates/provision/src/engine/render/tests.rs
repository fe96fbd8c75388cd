//! Tests the text of plans.

use std::collections::BTreeMap;

use schema::compatibility::Level;

use super::markdown::Review;
use crate::engine::plan::plan;
use crate::resource::state::{Desired, Observed};
use crate::resource::subject::model::{
    DesiredSubject, Earlier, ObservedRegistry, ObservedSubject, Registered, Subject,
};
use crate::resource::topic::model::{DesiredTopic, ObservedTopic};
use crate::text;

const ORDER_1: &str = r#"{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"string"},
    {"name":"amount","type":"int"},{"name":"note","type":["null","string"],"default":null}]}"#;

const ORDER_2: &str = r#"{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"string"},
    {"name":"amount","type":"long"},{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},
    {"name":"lines","type":{"type":"array","items":{"type":"record","name":"Line","fields":[
        {"name":"kind","type":{"type":"enum","name":"Kind","symbols":["A","B"]}},{"name":"next","type":["null","Line"]}]}}}]}"#;

fn subject(name: &str) -> Subject {
    Subject::try_from(name.to_owned()).unwrap()
}

fn texts(entries: &[(&str, &str)]) -> BTreeMap<String, String> {
    entries.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
}

fn desired() -> Desired {
    let topic = |partitions, replication_factor, config| DesiredTopic {
        partitions,
        keeps_partitions: false,
        replication_factor,
        config,
    };
    let schema =
        |text: &str, compatibility| DesiredSubject { compatibility, ..DesiredSubject::new(schema::Format::Avro, text) };
    Desired {
        topics: BTreeMap::from([
            (
                "orders".parse().unwrap(),
                topic(12, 3, texts(&[("retention.ms", "604800000"), ("min.insync.replicas", "2")])),
            ),
            ("payments".parse().unwrap(), topic(6, 3, texts(&[("retention.ms", "86400000")]))),
            ("same".parse().unwrap(), topic(1, 1, texts(&[]))),
        ])
        .into(),
        subjects: BTreeMap::from([
            (subject("orders-value"), schema(ORDER_1, None)),
            (subject("payments-value"), schema(ORDER_2, Some(Level::None))),
        ]),
        ..Desired::default()
    }
}

fn observed() -> Observed {
    let topic = |partitions, replication_factor, config| ObservedTopic {
        partitions,
        replication_factor,
        config,
        ..ObservedTopic::default()
    };
    let earlier = Earlier {
        version: 2,
        format: schema::Format::Avro,
        schema: ORDER_1.into(),
        references: Vec::new(),
        properties: BTreeMap::new(),
    };
    let payments = ObservedSubject {
        earlier: vec![earlier],
        latest: Some(Registered { id: 7, version: 2, schema: ORDER_1.into(), metadata: None, rules: None }),
        ..ObservedSubject::default()
    };
    Observed {
        cluster_id: "c1".into(),
        brokers: 3,
        topics: BTreeMap::from([
            ("payments".into(), topic(3, 3, texts(&[("retention.ms", "604800000"), ("cleanup.policy", "compact")]))),
            ("same".into(), topic(1, 1, texts(&[]))),
            ("left-over".into(), topic(1, 1, texts(&[]))),
        ]),
        registry: Some(ObservedRegistry {
            url: "http://127.0.0.1:8081".into(),
            compatibility: Level::Backward,
            policy: schema::compatibility::Policy::Strict,
            subjects: BTreeMap::from([(subject("payments-value"), payments)]),
        }),
        ..Observed::default()
    }
}

#[test]
fn a_plan_is_formatted_like_terraform() {
    insta::assert_snapshot!(plan(&desired(), &observed()).to_text(false));
}

#[test]
fn a_blocked_plan_shows_the_problems_and_the_rest() {
    let mut observed = observed();
    observed.brokers = 2;
    observed.topics.get_mut("payments").unwrap().partitions = 9;
    insta::assert_snapshot!(plan(&desired(), &observed).to_text(false));
}

#[test]
fn an_empty_plan_says_so() {
    let observed = Observed { cluster_id: "c1".into(), brokers: 1, ..Observed::default() };
    let text = plan(&Desired::default(), &observed).to_text(false);
    assert_eq!(text, "No changes: 0 topics and subjects are as declared.\n");
}

#[test]
fn colour_changes_nothing_but_colour() {
    let reviewed = plan(&desired(), &observed());
    let colored = reviewed.to_text(true);
    assert!(colored.contains('\u{1b}'));
    let without =
        ["32", "33", "31", "0"].iter().fold(colored, |text, code| text.replace(&format!("\u{1b}[{code}m"), ""));
    assert_eq!(without, reviewed.to_text(false));
}

#[test]
fn foreign_topics_are_counted_and_only_json_lists_them() {
    let mut observed = observed();
    observed.topics.extend((0..20).map(|index| (format!("x{index:02}"), observed_topic())));
    let plan = plan(&desired(), &observed);
    let text = plan.to_text(false);
    assert!(text.contains("Ignored: 21 topics") && !text.contains("x00"), "{text}");
    assert!(plan.to_json().contains("x19"));
    assert!(!plan.to_markdown(Review { manifest: "shop", affected: &[], cost: None }).contains("Ignored"));
}

#[test]
fn long_lists_of_names_are_truncated() {
    let names: Vec<String> = (0..21).map(|index| format!("x{index:02}")).collect();
    assert!(text::in_line(&names).ends_with("x08, x09 and 11 more"));
}

fn observed_topic() -> ObservedTopic {
    ObservedTopic { partitions: 1, replication_factor: 1, ..ObservedTopic::default() }
}
