//! Tests metadata, partition pagination, feature updates and telemetry.

use kafka_protocol::messages::describe_topic_partitions_request::{Cursor, TopicRequest};
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::update_features_request::FeatureUpdateKey;
use kafka_protocol::messages::{
    DescribeTopicPartitionsRequest, GetTelemetrySubscriptionsRequest, MetadataRequest, PushTelemetryRequest,
    ResponseKind, TopicName, UpdateFeaturesRequest,
};

use super::world::{World, topic};
use crate::api::admin::features::update_features;
use crate::api::admin::metadata::metadata;
use crate::api::admin::telemetry::{get_subscriptions, push};
use crate::api::admin::topic_partitions::describe_topic_partitions;
use crate::protocol::text;
use crate::storage::metadata::ConfigResource;
use crate::storage::metadata::change::Change;

/// Requests a topic's metadata, and returns its error code and its number of partitions.
fn request_metadata(world: &mut World, name: &str) -> (i16, usize) {
    let requested = MetadataRequestTopic::default().with_name(Some(TopicName(text(name))));
    let request = MetadataRequest::default().with_topics(Some(vec![requested])).with_allow_auto_topic_creation(true);
    match metadata(&mut world.machine, &World::cx(13), &request).unwrap_reply() {
        ResponseKind::Metadata(response) => (response.topics[0].error_code, response.topics[0].partitions.len()),
        other => panic!("{other:?}"),
    }
}

#[test]
fn metadata_request_creates_a_topic_if_auto_creation_is_enabled() {
    let mut world = World::new();
    assert_eq!(request_metadata(&mut world, "auto"), (3, 0));
    assert_eq!(request_metadata(&mut world, "auto"), (3, 0));
    world.machine.settings.configs.insert("auto.create.topics.enable".to_owned(), "true".to_owned());
    assert_eq!(request_metadata(&mut world, "a b"), (17, 0));
    assert_eq!(request_metadata(&mut world, "auto"), (3, 0));
    assert_eq!(request_metadata(&mut world, "auto"), (0, 3));
}

#[test]
fn describe_topic_partitions_is_paginated() {
    let mut world = World::new();
    world.create_all(vec![topic("a", 3, 1), topic("b", 2, 1)]);
    let names = || ["b", "a"].map(|name| TopicRequest::default().with_name(TopicName(text(name)))).to_vec();
    let mut cursor: Option<Cursor> = None;
    let mut pages = Vec::new();
    loop {
        let request = DescribeTopicPartitionsRequest::default()
            .with_topics(names())
            .with_response_partition_limit(2)
            .with_cursor(cursor);
        let outcome = describe_topic_partitions(&mut world.machine, &World::cx(0), &request);
        let ResponseKind::DescribeTopicPartitions(response) = outcome.unwrap_reply() else {
            panic!("wrong response type")
        };
        let result = |topic: &kafka_protocol::messages::describe_topic_partitions_response::DescribeTopicPartitionsResponseTopic| {
            let name = topic.name.as_ref().map_or_default(|name| name.to_string());
            (name, topic.partitions.iter().map(|partition| partition.partition_index).collect::<Vec<_>>())
        };
        pages.push(response.topics.iter().map(result).collect::<Vec<_>>());
        let Some(next) = response.next_cursor else { break };
        cursor = Some(Cursor::default().with_topic_name(next.topic_name).with_partition_index(next.partition_index));
    }
    let page = |topics: &[(&str, &[i32])]| -> Vec<(String, Vec<i32>)> {
        topics.iter().map(|(name, indexes)| ((*name).to_owned(), indexes.to_vec())).collect()
    };
    assert_eq!(pages, [page(&[("a", &[0, 1])]), page(&[("a", &[2]), ("b", &[0])]), page(&[("b", &[1])])]);
}

#[test]
fn feature_updates_follow_kafkas_rules() {
    let mut world = World::new();
    let mut update = |name: &str, level: i16, upgrade_type: i8| {
        let key = FeatureUpdateKey::default()
            .with_feature(text(name))
            .with_max_version_level(level)
            .with_upgrade_type(upgrade_type);
        let request = UpdateFeaturesRequest::default().with_feature_updates(vec![key]);
        match update_features(&mut world.machine, &World::cx(2), request).unwrap_reply() {
            ResponseKind::UpdateFeatures(response) => {
                let message = response.error_message.as_deref().unwrap_or_default();
                (response.error_code, message.rsplit(": ").next().unwrap_or_default().to_owned())
            }
            other => panic!("{other:?}"),
        }
    };
    let error_result =
        |name: &str, level: i16, why: &str| (95, format!("Invalid update version {level} for feature {name}. {why}"));
    assert_eq!(update("transaction.version", 2, 1).0, 0);
    let why = "Local controller 1 only supports versions 0-2";
    assert_eq!(update("transaction.version", 3, 1), error_result("transaction.version", 3, why));
    let why = "Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe \
               downgrade.";
    assert_eq!(update("transaction.version", 0, 1), error_result("transaction.version", 0, why));
    assert_eq!(update("transaction.version", 0, 2).0, 0);
    let why = "Local controller 1 does not support this feature.";
    assert_eq!(update("bogus", 1, 1), error_result("bogus", 1, why));
}

#[test]
fn telemetry_pushes_follow_the_subscription_and_its_interval() {
    let mut world = World::new();
    let resource = ConfigResource { kind: ConfigResource::CLIENT_METRICS, name: "subscription".to_owned() };
    for (key, value) in [("metrics", "org.a"), ("interval.ms", "100"), ("match", "client_id=te.*")] {
        let (key, value) = (key.to_owned(), Some(value.to_owned()));
        world.machine.commit(vec![Change::ConfigChanged { resource: resource.clone(), key, value }]).unwrap();
    }
    let cx = |now| crate::api::machine::Context { now, ..World::cx(0) };
    let outcome = get_subscriptions(&mut world.machine, &cx(0), &GetTelemetrySubscriptionsRequest::default());
    let ResponseKind::GetTelemetrySubscriptions(result) = outcome.unwrap_reply() else { panic!("wrong response type") };
    assert_eq!((result.push_interval_ms, result.requested_metrics.as_slice()), (100, [text("org.a")].as_slice()));
    let mut pushed = |now, subscription: i32, terminating| {
        let request = PushTelemetryRequest::default()
            .with_client_instance_id(result.client_instance_id)
            .with_subscription_id(subscription)
            .with_terminating(terminating);
        match push(&mut world.machine, &cx(now), &request).unwrap_reply() {
            ResponseKind::PushTelemetry(response) => response.error_code,
            other => panic!("{other:?}"),
        }
    };
    let id = result.subscription_id;
    assert_eq!(pushed(100, id, false), 0);
    assert_eq!(pushed(150, id, false), 89);
    assert_eq!(pushed(300, id.wrapping_add(1), false), 117);
    assert_eq!(pushed(400, id, true), 0);
    assert_eq!(pushed(500, id, false), 42);
}
