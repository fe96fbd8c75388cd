//! Converts the desired state of an environment into the input of the exports.

use export::resources::{Resources, SubjectSpec, TopicSpec};
use provision::desired::{DesiredSubject, Partitioning};
use provision::internal::Desired;
use provision::registry::{NewSchema, SchemaReference};
use serde_json::{Value, json};
use topology::internal::ir::{Cluster, Environment, Topic, Topology};

/// The topics and subjects that `apply` would create.
pub(super) fn of(topology: &Topology, environment: &Environment) -> Resources {
    let Desired { topics, subjects, partitioning, external, .. } = Desired::for_environment(topology, environment);
    let topics = topics.iter().map(|(name, topic)| TopicSpec {
        name: name.to_string(),
        partitions: topic.partitions,
        replication_factor: topic.replication_factor,
        config: topic.config.clone(),
    });
    // Without the ownership records, a type that external topics use too counts as another team's.
    let subjects = subjects.iter().filter(|(name, _)| !external.subjects.contains_key(*name));
    let subjects = subjects.map(|(name, subject)| (name.to_string(), spec(subject)));
    let pins = partitioning.pins.iter().flat_map(|(pin, subjects)| {
        subjects.iter().map(move |subject| (pin.as_str().to_owned(), subject.as_str().to_owned()))
    });
    Resources {
        topics: topics.collect(),
        subjects: subjects.collect(),
        pins: pins.collect(),
        pin_schema: Partitioning::pin_schema("ID"),
    }
}

/// Like [`of`], but if the export creates the cluster, adds stand-ins for the external topics and their subjects, as
/// `up` does.
pub(super) fn with_stand_ins(topology: &Topology, environment: &Environment) -> Resources {
    let mut resources = of(topology, environment);
    let brokers = match &environment.cluster {
        Cluster::Embedded(cluster) => cluster.brokers.value.get(),
        Cluster::Kafka(cluster) => cluster.brokers.value.get(),
        Cluster::External(_) => return resources,
    };
    let mut owned = topology.with_environment(Some(environment.name.as_str())).into_owned();
    let external = Desired::of(&owned).external;
    for (name, subject) in &Desired::subject_stand_ins(&owned).subjects {
        resources.subjects.entry(name.to_string()).or_insert_with(|| spec(subject));
    }
    owned.topics.iter_mut().for_each(|topic| topic.external = None);
    let topics = of(&owned, environment).topics;
    for mut topic in topics.into_iter().filter(|topic| external.has_topic(&topic.name)) {
        topic.replication_factor = topic.replication_factor.min(brokers);
        topic.config.retain(|key, _| Topic::CLIENT_CONFIG.contains(&key.as_str()));
        // An aggregate requires unlimited retention for its event topic.
        topic.config.insert("retention.ms".to_owned(), "-1".to_owned());
        resources.topics.push(topic);
    }
    resources
}

fn spec(subject: &DesiredSubject) -> SubjectSpec {
    SubjectSpec { config: config(subject), version: json!(version(subject)) }
}

fn version(subject: &DesiredSubject) -> NewSchema {
    let references = subject.references.iter().map(|to| SchemaReference {
        name: to.name.clone(),
        subject: to.subject.as_str().to_owned(),
        // Unless it is pinned, the latest version; referenced subjects are registered first.
        version: to.subject.pin().map_or(-1, u32::cast_signed),
    });
    NewSchema {
        schema: subject.schema.clone(),
        schema_type: Some(subject.format.as_str().to_owned()),
        references: references.collect(),
        metadata: subject.metadata.as_ref().map(|metadata| json!(metadata)),
        rule_set: subject.rules.as_ref().map(|rules| json!(rules)),
        ..NewSchema::default()
    }
}

/// The subject-level config, if the manifest declares any.
fn config(subject: &DesiredSubject) -> Option<Value> {
    let declared = [
        ("compatibility", subject.compatibility.map(|level| json!(level))),
        ("compatibilityPolicy", subject.policy.map(|policy| json!(policy))),
        ("compatibilityGroup", subject.group.as_ref().map(|group| json!(group))),
        ("normalize", subject.normalize.map(|normalize| json!(normalize))),
    ];
    let declared: serde_json::Map<String, Value> =
        declared.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect();
    (!declared.is_empty()).then(|| declared.into())
}
