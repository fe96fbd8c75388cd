//! Derives the ACLs of connectors, and of the workers that the exports deploy.

use super::{Need, Operation, Resource, Right};
use crate::internal::ir::{Connector, ConnectorKind, SourceTopicRole, TopicId, Topology};
use crate::name::PrincipalName;
use crate::source::Location;

pub(super) fn add(topology: &Topology, needs: &mut Vec<Need>) {
    for connector in topology.existing_connectors() {
        let principal = topology.connector_principal(connector);
        for (right, activity, place) in of_connector(topology, connector) {
            needs.push(need(&principal, right, format!("connector `{}` {activity}", connector.name), place));
        }
    }
    let image = topology.selected_connect().and_then(|connect| connect.image.as_ref());
    let Some(image) = image.filter(|_| topology.existing_connectors().next().is_some()) else { return };
    let principal = topology.worker_principal();
    for (right, activity) in of_workers(topology) {
        needs.push(need(&principal, right, format!("the Connect workers {activity}"), image.location));
    }
}

fn need(principal: &PrincipalName, right: Right, reason: String, place: Location) -> Need {
    Need { principal: principal.clone(), right, service: None, reason, place }
}

fn of_connector(topology: &Topology, connector: &Connector) -> Vec<(Right, &'static str, Location)> {
    let mut acls = Vec::new();
    for topic in connector.reads() {
        acls.push((Right::topic(Operation::Read, &topology[topic.value].name), "consumes the topic", topic.location));
    }
    for topic in connector.writes() {
        let right = Right::topic(Operation::Write, &topology[topic.value].name);
        acls.push((right, "produces to the topic", topic.location));
    }
    let place = connector.declared;
    for helper in topology.source_helpers(connector) {
        acls.extend(
            of_helper(topology, connector, helper).into_iter().map(|(right, activity)| (right, activity, place)),
        );
    }
    if let Some(group) = connector.consumer_group() {
        acls.push((Right::group(Operation::Read, &group), "uses the consumer group", place));
        acls.push((Right::group(Operation::Delete, &group), "deletes the group when its offsets are reset", place));
    }
    if connector.kind == ConnectorKind::Source && topology.has_transactional_sources() {
        // Each task has the transactional id `GROUP-CONNECTOR-TASK`. A reset of offsets uses `GROUP-CONNECTOR`.
        let id = format!("{}-{}", property(topology, "group.id", topology.worker_group()), connector.name);
        acls.push((
            Right::of(Resource::TransactionalId, &id, Operation::Write),
            "resets offsets in a transaction",
            place,
        ));
        let tasks = Right::of(Resource::TransactionalId, &format!("{id}-"), Operation::Write).prefixed();
        acls.push((tasks, "uses transactions", place));
        let [_, offsets, _] = topology.worker_topics();
        let offsets = property(topology, "offset.storage.topic", offsets);
        for operation in [Operation::Read, Operation::Write] {
            acls.push((Right::topic(operation, &offsets), "commits its offsets in its transactions", place));
        }
    }
    acls
}

/// What a source needs besides Write for a helper topic that it reads.
fn of_helper(
    topology: &Topology,
    source: &Connector,
    (topic, role): (TopicId, SourceTopicRole),
) -> Vec<(Right, &'static str)> {
    let setting = |key: &str| source.setting(key).map(|value| value.trim().to_owned());
    let (activity, group) = match role {
        SourceTopicRole::History => {
            let group = setting("schema.history.internal.consumer.group.id")
                .or_else(|| setting("schema.history.internal.name"));
            ("reads its schema history", group.or_else(|| Some(setting("topic.prefix")? + "-schemahistory")))
        }
        SourceTopicRole::Signals => {
            let group = setting("signal.consumer.group.id").or_else(|| setting("signal.kafka.groupId"));
            ("reads its signals", Some(group.unwrap_or_else(|| "kafka-signal".to_owned())))
        }
        SourceTopicRole::Offsets => ("reads its offsets", None),
        _ => return Vec::new(),
    };
    let name = &topology[topic].name;
    let mut acls = vec![Right::topic(Operation::Read, name)];
    acls.extend((role != SourceTopicRole::Signals).then(|| Right::topic(Operation::DescribeConfigs, name)));
    // In an ACL, `*` would be every group.
    let group = group.filter(|group| !group.is_empty() && group != "*" && !group.contains("${"));
    acls.extend(group.map(|group| Right::group(Operation::Read, &group)));
    acls.into_iter().map(|right| (right, activity)).collect()
}

fn of_workers(topology: &Topology) -> Vec<(Right, &'static str)> {
    let group = property(topology, "group.id", topology.worker_group());
    let mut acls = vec![(Right::group(Operation::Read, &group), "form the group")];
    let keys = ["config.storage.topic", "offset.storage.topic", "status.storage.topic"];
    for (key, topic) in keys.into_iter().zip(topology.worker_topics()) {
        let topic = property(topology, key, topic);
        let operations = [Operation::Read, Operation::Write, Operation::Create, Operation::DescribeConfigs];
        acls.extend(operations.map(|operation| (Right::topic(operation, &topic), "own the internal topic")));
    }
    if topology.has_transactional_sources() {
        let id = format!("connect-cluster-{group}");
        acls.push((Right::of(Resource::TransactionalId, &id, Operation::Write), "use transactions"));
    }
    acls
}

fn property(topology: &Topology, key: &str, default: String) -> String {
    topology.worker_property(key).map_or(default, str::to_owned)
}
